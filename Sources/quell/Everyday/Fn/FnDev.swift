// `quell fn dev DIR`: on every save, build, ask the fixtures and deploy; whatever fails, the
// version that serves goes on.
//
// It looks at the folder's files a few times a second, by size and time: a save is noticed within
// that, whichever editor and whichever file system.

import ArgumentParser
import Client
import CommandSupport
import Foundation
import FunctionProjects
import Node
import Wire

struct FnDev: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dev",
        abstract: "Build, test and deploy a function each time you save a file.",
        discussion: """
            The command uses the cluster of `quell dev` in this directory, unless --cluster or \
            --context names another. If the build or a fixture fails, the active version \
            keeps serving. The command prints the function's log lines and failed calls on \
            standard error. With the nodes of `quell dev`, it adds each exception's message, \
            except for a rule that sees addresses. Press Ctrl-C to exit; the last deployed version \
            stays active.

            EXAMPLE
              quell dev --detach
              quell fn dev greet
            """
    )
    @OptionGroup var folder: FnFolder
    @OptionGroup var options: DeployOptions
    @Option(name: .long, help: "Exit after this many deploy attempts; 0 means never.")
    var rounds = 0
    @Option(name: .long, help: "Name of the function in the cluster. (default: from function.yaml)")
    var name: String?
    @Option(name: .long, help: "Tenant that owns the function; * means all.")
    var tenant: String?
    @OptionGroup var variables: VariableOptions

    func run() throws {
        var options: DeployOptions = options
        if try options.target.selectLocalCluster(), options.deployerKey == nil {
            // QUELL_DEPLOYER_KEY belongs to the cluster that the other variables name.
            options.deployerKey = ".quell/dev/keys/deployer.key"
        }
        let doors = try options.target.adminDoors()
        let key = try options.key()
        var seen: [String] = []
        var done = 0
        var hasDeployed: Bool = false
        var output: FunctionOutput?
        while rounds == 0 || done < rounds {
            seen = awaitChange(from: seen, printing: &output)
            done += 1
            do throws(Failure) {
                let built = try BuiltFunction(try folder.project())
                let reports = try built.tried()
                if !folder.json { built.report(reports) }
                let packed = try built.proved(
                    key,
                    tenant: tenant,
                    name: name,
                    variables: variables.values,
                    reports: reports
                )
                try packed.requireTenantChoice(tenant, on: options.target)
                if !hasDeployed {
                    try DeployPreview(
                        packed: packed,
                        isTrial: false,
                        isShipped: false,
                        isForced: true
                    ).report(doors, isDryRun: false)
                }
                if output?.name != packed.name { output = FunctionOutput(packed.name, doors) }
                let forced: ActivationOptions = ActivationOptions(requiresSecrets: false)
                let deployment = try Deployer(doors).deploy(packed, options: forced)
                hasDeployed = true
                let digest = String(packed.digest.prefix(12))
                print(
                    folder.json
                        ? deployment.json
                        : "serves \(digest), generation \(deployment.activated.generation)"
                )
            } catch { say(error) }
            fflush(nil)
        }
    }

    /// Returns the folder's state once it differs from `seen`.
    private func awaitChange(from seen: [String], printing output: inout FunctionOutput?)
        -> [String]
    {
        var now: [String] = seen
        for (number, _) in Polling(every: .milliseconds(200)).enumerated() {
            now = state()
            if now != seen { break }
            if number.isMultiple(of: 2) { output?.printNews() }
        }
        return now
    }

    private func say(_ failure: Failure) {
        let line =
            folder.json
            ? JSONValue(members: [("error", .string(failure.description))]).text
            : "\(failure.description)\nthe version that served goes on"
        print(line)
    }

    /// Every file of the folder but what the build makes, by size and time.
    private func state() -> [String] {
        let root = folder.folder
        guard let paths = FileManager.default.enumerator(atPath: root) else { return [] }
        var lines: [String] = []
        while let path = paths.nextObject() as? String {
            if path == ".build" || path == "node_modules" { paths.skipDescendants() }
            if path.hasPrefix(".build") { continue }
            do {
                let facts = try FileManager.default.attributesOfItem(atPath: "\(root)/\(path)")
                let time = (facts[.modificationDate] as? Date)?.timeIntervalSince1970 ?? 0
                lines.append("\(path) \(facts[.size] ?? 0) \(time)")
            } catch {
                // Gone between the two looks: the next one sees it gone.
                lines.append("\(path) gone")
            }
        }
        return lines.sorted()
    }
}
