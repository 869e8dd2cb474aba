// `quell fn canary|shadow|promote`: a version beside the one that serves, and what becomes of it.
//
//     deploy DIR --canary 10 ─► canary NAME 50 ─► promote NAME
//                                     └─► voters take it back by themselves when it breaks
//     shadow DIR ─► status: compared, differing ─► promote NAME, refused while it would allow more

import ArgumentParser
import Client
import CommandSupport
import Foundation
import FunctionProjects
import Node

/// Options of verbs that change what serves.
struct FnChange: ParsableArguments {
    @OptionGroup var options: DeployOptions
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    /// Does it, and proves it on every node.
    ///
    /// - Parameter conflict: the exit code for what the nodes refuse as things are (409), where it
    ///   has one of its own.
    func run(
        conflict: FailureCode? = nil,
        _ body: (QuellClient) throws(ClientError) -> ActivatedFunction
    ) throws {
        let deployer = Deployer(try options.target.adminDoors())
        var refusal: String?
        let done: Deployment
        do throws(Failure) {
            done = try deployer.change { client throws(ClientError) in
                do throws(ClientError) {
                    return try body(client)
                } catch {
                    if case .refused(409, _, let detail) = error { refusal = detail }
                    throw error
                }
            }
        } catch {
            guard let refusal, let conflict else { throw error }
            throw Failure(conflict, refusal)
        }
        done.report(isJSON: json)
    }
}

struct FnCanary: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "canary",
        abstract: "Set the percentage of the traffic that a canary version serves.",
        discussion: """
            A rule or page divides the traffic by recipient, and an http function by path, query \
            and body. What is on the canary stays on it as the percentage grows. If a canary call \
            fails, the active version handles the same request, unless the function can suppress. \
            If a majority of voters finds the canary broken, they roll it back automatically.

            With --json, the result has the fields that `quell fn deploy --help` lists.

            EXAMPLE
              quell fn canary greet 50
            """
    )
    @Argument(help: "Name of the function.")
    var name: String
    @Argument(help: "Percentage of the traffic; 0 stops the canary.")
    var percent: Int
    @Option(
        name: .long,
        help: "Digest of a published version. (default: the current canary or shadow)"
    )
    var digest: String?
    @Option(
        name: .long,
        help: "Region whose nodes run the canary; '*' for all. (default: unchanged)"
    )
    var region: String?
    @OptionGroup var change: FnChange

    func run() throws {
        try change.run { client throws(ClientError) in
            try client.startCanary(name, percent: percent, digest: digest, region: region)
        }
    }
}

struct FnShadow: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "shadow",
        abstract: "Run a version alongside the active one and compare the results.",
        discussion: """
            The shadow's responses are compared with those of the active version and then \
            discarded, along with its writes. `quell fn status` shows the number of differences.

            With --json, the result has the fields that `quell fn deploy --help` lists.

            EXAMPLE
              quell fn shadow check ./check
              quell fn shadow check 5c0e... --percent 50
            """
    )
    @Argument(help: "Name of the function.")
    var name: String
    @Argument(
        help: "Directory that contains function.yaml, or at least 8 digits of a version's digest."
    )
    var version: String?
    @Option(name: .long, help: "Percentage of requests; 0 stops the shadow.")
    var percent = 10
    @OptionGroup var strictness: Strictness
    @OptionGroup var variables: VariableOptions
    @OptionGroup var change: FnChange

    func run() throws {
        if let version,
            !version.allSatisfy(\.isHexDigit) || FileManager.default.fileExists(atPath: version)
        {
            let folder = try FnFolder.parse([version]).project()
            guard folder.name == name else {
                throw Failure(
                    .usage,
                    "\(version): is \(folder.name), not \(name); to give it that name, run "
                        + "`quell fn deploy \(version) --name \(name) --shadow \(percent)`"
                )
            }
            let built: BuiltFunction = try BuiltFunction(folder)
            let reports: [FixtureReport] = strictness.applied(to: try built.tried())
            let key: [UInt8] = try change.options.key()
            let packed = try built.proved(key, variables: variables.values, reports: reports)
            let deployer = Deployer(try change.options.target.adminDoors())
            return try deployer.deploy(packed, (kind: .shadow, percent: percent))
                .report(isJSON: change.json)
        }
        guard variables.values.isEmpty else {
            throw Failure(.usage, "--var needs a directory; an uploaded version keeps its values")
        }
        try change.run { client throws(ClientError) in
            try client.tryFunction(name, .shadow, percent: percent, digest: version)
        }
    }
}

struct FnPromote: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "promote",
        abstract: "Make the canary or shadow the active version.",
        discussion: """
            Exit code 1: nothing was changed, because the shadow allowed mail that the active \
            version denied, because the version is broken on some node or answered most calls \
            with 5xx, or because another activation is in progress. Cache nodes count too.

            With --json, the result has the fields that `quell fn deploy --help` lists.

            EXAMPLE
              quell fn promote greet
            """
    )
    @Argument(help: "Name of the function.")
    var name: String
    @Flag(name: .long, help: "Promote a version that is broken, allowed more, or lacks a secret.")
    var force: Bool = false
    @OptionGroup var grant: GrantOption
    @OptionGroup var change: FnChange

    func run() throws {
        try change.run(conflict: .no) { client throws(ClientError) in
            let row: ActivationRow? = try client.functions().activations.first { $0.name == name }
            let done: ActivatedFunction =
                try client.promoteFunction(
                    name,
                    isForced: force,
                    ActivationOptions(
                        requiresSecrets: !force,
                        keepsGrant: grant.choice(mustMove: row?.granted != nil)
                    )
                )
            if let row, !row.reports.contains(where: { $0.digest == done.digest && $0.calls > 0 }) {
                note("warning: no node had reported a call of this version")
            }
            row?.warnOfWorseTrial()
            if let missing = row?.unreported, !missing.isEmpty {
                note("warning: the results lack the calls on \(missing.joined(separator: ", "))")
            }
            return done
        }
    }
}
