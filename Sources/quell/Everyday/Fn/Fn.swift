// `quell fn`: functions, from an empty folder to every node.
//
//     new ─► build ─► test ─► deploy ─► status, logs ─► rollback
//                             deploy --compare: a shadow that is promoted or ended
//                             deploy --canary, --shadow ─► promote
//                             dev: the same on every save

import ArgumentParser
import CommandSupport
import Foundation
import FunctionProjects
import Node
import NodeConfig
import Wire

struct Fn: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "fn",
        abstract: "Write, test and deploy functions in TypeScript, JavaScript or Swift.",
        discussion: """
            EXAMPLE
              quell fn new greet --language ts
              quell fn test greet
              quell fn deploy greet
              curl http://127.0.0.1:8100/f/greet/Ada
            """,
        subcommands: [
            FnBegin.self, FnBuild.self, FnTest.self, FnDev.self, FnPublish.self, FnDeploy.self,
            FnCanary.self, FnShadow.self, FnPromote.self, FnRollback.self, FnRemove.self,
            FnBan.self, FnStatus.self, FnList.self, FnVersions.self, FnLogs.self, FnSecret.self,
            FnPrefix.self, FnGrant.self,
        ]
    )
}

/// The folder of a function.
struct FnFolder: ParsableArguments {
    @Argument(
        help: "Directory that contains function.yaml; publish and deploy also accept a .qfn file."
    )
    var folder: String
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    /// Its manifest; the error names file, line and key.
    func project() throws(Failure) -> FunctionProject {
        do throws(NodeFailure) {
            return try FunctionProject(folder: FnFolder.trimmed(folder))
        } catch { throw Failure(.configuration, error.description) }
    }

    private static func trimmed(_ path: String) -> String {
        path.count > 1 && path.hasSuffix("/") ? String(path.dropLast()) : path
    }
}

/// The flag of the commands that run fixtures.
struct Strictness: ParsableArguments {
    @Flag(
        name: .customLong("strict"),
        inversion: .prefixedNo,
        help: "Fail if a node would discard a suppression, ignore an argument or refuse a status."
    )
    var isStrict: Bool = true

    /// The reports, of which those with a warning have failed unless `--no-strict` was passed.
    func applied(to reports: [FixtureReport]) -> [FixtureReport] {
        guard isStrict else { return reports }
        return reports.map { report in
            var judged: FixtureReport = report
            judged.problem =
                report.problem ?? report.warnings.first.map { "\($0) (--no-strict permits this)" }
            return judged
        }
    }
}

/// A function as the toolchain left it.
struct BuiltFunction {
    let project: FunctionProject
    let wasm: [UInt8]
    let seconds: Double

    /// Builds the folder's sources, or takes the module that its manifest names.
    init(_ project: FunctionProject) throws(Failure) {
        let started = ProcessInfo.processInfo.systemUptime
        if let entry = project.entry {
            wasm = try Bundler.bundle(entry, in: project.folder, as: project.name)
        } else if let module = project.module {
            try Toolchain.make(project.folder + "/.build")
            wasm = try Files.read(module, limitBytes: Toolchain.moduleBytes)
        } else {
            let script: String? = ["src/index.ts", "src/index.js"].first {
                FileManager.default.fileExists(atPath: "\(project.folder)/\($0)")
            }
            if let script, !FileManager.default.fileExists(atPath: project.sources) {
                throw Failure(
                    .configuration,
                    "\(project.folder)/function.yaml: names no entry file; "
                        + "add `build: {entry: \(script)}`"
                )
            }
            wasm = try Toolchain().build(
                folder: DevCluster.absolute(project.folder),
                name: project.name,
                sources: DevCluster.absolute(project.sources),
                stackBytes: project.stackBytes,
                pages: project.memoryPages,
                windows: project.windows,
                limitBytes: project.artifactBytes
            )
        }
        self.project = project
        seconds = ProcessInfo.processInfo.systemUptime - started
    }

    /// For `fn build` and `fn test --no-strict`, which still succeed.
    fileprivate func warnOfManifest() {
        guard let problem = project.manifestProblem(for: wasm) else { return }
        note("warning: nodes will refuse this version: \(problem)")
    }

    /// What `wasm` holds.
    var format: String { project.entry == nil ? "wasm" : "JavaScript" }

    /// The module with its names.
    private var names: String {
        project.module ?? "\(project.folder)/.build/\(project.name).names"
    }

    /// Why a fixture failed, with function and line where its call came to no end; nil: it passed.
    func problem(_ report: FixtureReport) -> String? {
        report.problem.map {
            report.places.isEmpty && project.entry == nil
                ? $0 : FaultNames.words($0, report.places, FaultNames(file: names))
        }
    }

    /// Asks every fixture under the limits of production.
    func tried(withTests: Bool = true) throws(Failure) -> [FixtureReport] {
        do throws(NodeFailure) {
            return try project.tried(
                wasm,
                program: try FunctionKitSources.programOrFail(),
                scratch: DevCluster.absolute(project.folder) + "/.build/code",
                withTests: withTests
            )
        } catch { throw Failure(.configuration, error.description) }
    }

    /// The artifact, signed where a key is given.
    func packed(
        _ deployerKey: [UInt8]?,
        message: String? = nil,
        tenant: String? = nil,
        name: String? = nil,
        variables: [String] = [],
        reports: [FixtureReport]
    ) throws(Failure) -> PackedFunction {
        do throws(NodeFailure) {
            let packed = try project.packed(
                wasm,
                message: message,
                tenant: tenant,
                name: name,
                variables: variables,
                reports: reports,
                deployerKey: deployerKey
            )
            if project.entry == nil { FaultNames.keep(names, of: packed.digest) }
            return packed
        } catch { throw Failure(.configuration, error.description) }
    }
}

struct FnBegin: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "new",
        abstract: "Create the directory of a new function from a template.",
        discussion: """
            By default, the new function handles HTTP requests at /f/NAME/. With --like, it starts \
            as a copy of a function that ships with Quell. TypeScript and JavaScript need no Swift \
            toolchain.

            EXAMPLE
              quell fn new greet --language ts
              quell fn new rules --like role-accounts
              quell fn new our-page --like unsubscribe
            """
    )
    @Argument(
        help: "Name of the function: 1 to 32 characters of a-z 0-9 -, starting with a letter."
    )
    var name: String
    @Option(
        name: .long,
        help: """
            Shipped function to copy. TypeScript: \
            \(ScriptTemplates.examples.joined(separator: ", ")). \
            Swift: cap, check, preferences, unsubscribe or webhook.
            """
    )
    var like: String?
    @Option(name: .long, help: "Language of the function. (default: swift)")
    var language: Language?
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    enum Language: String, CaseIterable, ExpressibleByArgument {
        case ts, js, swift
    }

    /// The files of a TypeScript or JavaScript function; nil for one in Swift.
    private func scriptFiles() throws(Failure) -> ScriptTemplates.Contents? {
        guard let like else {
            guard let language, language != .swift else { return nil }
            return try ScriptTemplates.files(name, isTyped: language == .ts)
        }
        let isExample = ScriptTemplates.examples.contains(like)
        if let language, language != (isExample ? .ts : .swift) {
            let examples = ScriptTemplates.examples.joined(separator: ", ")
            throw Failure(
                .usage,
                "--like \(like) does not exist in \(language.rawValue); in ts there are \(examples)"
            )
        }
        return isExample ? try ScriptTemplates.example(like, as: name) : nil
    }

    func run() throws {
        guard name.range(of: "^[a-z][a-z0-9-]{0,31}$", options: .regularExpression) != nil else {
            throw Failure(.usage, "\(name): use 1 to 32 of a-z 0-9 -, a letter first")
        }
        guard !FileManager.default.fileExists(atPath: name) else {
            throw Failure(.configuration, "\(name): exists; choose another name or remove it")
        }
        // Functions of these names can be nothing else.
        let kinds = ["check", "preferences", "unsubscribe"]
        let model = like ?? (kinds.contains(name) ? name : nil)
        let scripts = try scriptFiles()
        var files =
            try scripts ?? model.map { model throws(Failure) in
                try FunctionKitSources.find().shipped(model, as: name)
            } ?? FnTemplates.http(name)
        // A request's body may be signed, so Git must not convert its line ends.
        files.append((".gitattributes", "fixtures/** -text\n"))
        for (path, text) in files { try write("\(name)/\(path)", text) }
        let (kit, lack) = FnBegin.kit()
        if json {
            let paths = files.map { "\(name)/\($0.path)" }
            print(
                JSONValue(members: [
                    ("name", .string(name)), ("files", .texts(paths)), ("kit", .maybe(kit)),
                ]).text
            )
        } else {
            for (path, _) in files { print("  \(name)/\(path)") }
            if scripts == nil {
                print(
                    kit.map { "What a handler sees is FunctionKit: \($0)" }
                        ?? "It cannot be built here yet: \(lack)"
                )
            }
            let source = files.first {
                $0.path.hasPrefix("Sources/") && !$0.path.hasSuffix("/Entry.swift")
                    || ["src/index.ts", "src/index.js"].contains($0.path)
            }
            print("Edit \(name)/\(source?.path ?? "Sources"), then:")
            print("  quell fn test \(name)")
            print("  quell fn deploy \(name)")
        }
    }

    /// Where FunctionKit's sources are, or why they are not found: the folder is written all the
    /// same, and `fn test` fails with the same words.
    private static func kit() -> (path: String?, lack: String) {
        do throws(Failure) {
            return (try FunctionKitSources.find().functionKit, "")
        } catch { return (nil, error.description) }
    }

    private func write(_ path: String, _ text: String) throws(Failure) {
        let folder = URL(filePath: path).deletingLastPathComponent().path(percentEncoded: false)
        do {
            try FileManager.default.createDirectory(
                atPath: folder,
                withIntermediateDirectories: true
            )
        } catch { throw Failure(.configuration, "\(folder): cannot be created") }
        try Files.create(path, Array(text.utf8), mode: 0o644)
    }
}

struct FnBuild: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "build",
        abstract: "Compile or bundle a function and write an unsigned .qfn file.",
        discussion: """
            With --json, the result has name, digest, wasm_bytes, artifact_bytes, path and millis.

            EXAMPLE
              quell fn build greet
            """
    )
    @OptionGroup var folder: FnFolder

    func run() throws {
        let built = try BuiltFunction(try folder.project())
        built.warnOfManifest()
        // Only the engine finds a syntax error in a file that esbuild has not seen.
        // A module is built also on a machine without the engine.
        let reports: [FixtureReport] =
            built.project.entry != nil
            ? try built.tried(withTests: false) : (try? built.tried(withTests: false)) ?? []
        let packed = try built.packed(nil, reports: reports)
        let name = built.project.name
        let path = "\(built.project.folder)/.build/\(name).qfn"
        try Files.replace(path, packed.bytes, mode: 0o644)
        if folder.json {
            print(
                JSONValue(members: [
                    ("name", .string(name)), ("digest", .string(packed.digest)),
                    ("wasm_bytes", .count(built.wasm.count)),
                    ("artifact_bytes", .count(packed.bytes.count)),
                    ("path", .string(path)), ("millis", .count(Int64(built.seconds * 1_000))),
                ]).text
            )
        } else {
            print(
                "built \(path) with \(built.wasm.count) bytes of \(built.format), "
                    + "version \(packed.digest)",
                piped: "\(path)\t\(built.wasm.count) bytes of \(built.format)\t\(packed.digest)"
            )
        }
    }
}

struct FnTest: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "test",
        abstract: "Build a function and run its fixtures and test files.",
        discussion: """
            Runs every request in fixtures/ under production limits, and every *.test.ts and \
            *.test.js file in the engine that nodes use. Exit code 1: a fixture or test failed.

            With --json, the result has name, wasm_bytes, memory_bytes and fixtures, each with \
            fixture, passed, problem, micros, response_bytes and peak_bytes.

            EXAMPLE
              quell fn test greet
            """
    )
    @OptionGroup var folder: FnFolder
    @OptionGroup var strictness: Strictness

    func run() throws {
        let built = try BuiltFunction(try folder.project())
        if strictness.isStrict, let problem = built.project.manifestProblem(for: built.wasm) {
            throw Failure(.no, "nodes would refuse this version: \(problem)")
        }
        built.warnOfManifest()
        let reports: [FixtureReport] = strictness.applied(to: try built.tried())
        if folder.json {
            let rows = reports.map { report in
                JSONValue(members: [
                    ("fixture", .string(report.name)), ("passed", .bool(report.problem == nil)),
                    ("problem", .maybe(built.problem(report))),
                    ("micros", .count(Int64(report.micros.rounded()))),
                    ("response_bytes", .count(report.responseBytes)),
                    ("peak_bytes", .count(report.peakBytes.map { Int64($0) })),
                ])
            }
            print(
                JSONValue(members: [
                    ("name", .string(built.project.name)),
                    ("wasm_bytes", .count(built.wasm.count)),
                    ("memory_bytes", .count(Int64(built.project.memoryPages * 65_536))),
                    ("fixtures", .array(rows)),
                ]).text
            )
        } else {
            built.report(reports)
        }
        if reports.contains(where: { $0.problem != nil }) { finish(.no) }
    }
}

extension BuiltFunction {
    /// A line a fixture, and one about the module.
    func report(_ reports: [FixtureReport]) {
        var table: Table = Table(["Test", "Result", "Time", "Response", "Memory"])
        for report in reports {
            let time = String(format: "%.1f us", report.micros)
            let failure: String? = problem(report)
            let outcome = failure.map { "FAILED: \($0)" } ?? "passed"
            let peak: [String] =
                report.peakBytes.map { ["\(BuiltFunction.kibibytes($0)) KiB"] } ?? []
            let costs: [String] = [time, "\(report.responseBytes) bytes"] + peak
            // A unit test has no response.
            let shown: [String] = costs.map {
                $0 == "0 bytes" ? "" : $0.replacing(" us", with: " µs")
            }
            table.add(
                [report.name, failure == nil ? "passed" : "FAILED"] + shown,
                piped: ([report.name, outcome] + costs).joined(separator: "\t")
            )
            for line in (failure ?? "").split(separator: "\n") {
                table.add(remark: String(line), piped: nil)
            }
        }
        table.write()
        let failedCount: Int = reports.count { problem($0) != nil }
        if Terminal.isInteractive, failedCount > 0 {
            print("\(failedCount) of \(Terminal.count(reports.count, "test")) FAILED")
        }
        let took = String(format: "%.1f s", seconds)
        let peak = reports.compactMap(\.peakBytes).max().map {
            "peak \(BuiltFunction.kibibytes($0)) of "
        }
        print(
            "\(project.name): \(wasm.count) bytes of \(format), \(peak ?? "")"
                + "\(project.memoryPages * 64) KiB of memory, built in \(took)"
        )
    }

    private static func kibibytes(_ bytes: Int) -> String {
        String(format: "%.1f", Double(bytes) / 1_024)
    }
}

extension FunctionKitSources {
    /// The same with the error of Node, for calls into it.
    static func programOrFail() throws(NodeFailure) -> String {
        do throws(Failure) { return try program() } catch { throw .broken(error.description) }
    }
}
