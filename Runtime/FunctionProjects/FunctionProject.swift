// A function's folder, as the command line works with it: read, packed, signed, tried.
//
//     function.yaml ─► project ─┬─► sources for the toolchain (Toolchain.swift)
//     fixtures ─────────────────┤
//     wasm ─────────────────────┴─► artifact ─► tried as a node would, under its limits ─► signed

import CommandSupport
import Foundation
import FunctionHost
import FunctionKit
public import NodeConfig
import Suppression
import Token
import Wire

/// What came of one fixture.
public struct FixtureReport: Sendable {
    /// The fixture's file name.
    public let name: String
    /// Why it failed; nil when it passed.
    public package(set) var problem: String?
    /// Microseconds of one call.
    public let micros: Double
    /// Bytes of the answer.
    public let responseBytes: Int
    /// Bytes of memory that the call took, stack and constants included; nil where the module does
    /// not tell.
    public let peakBytes: Int?
    /// Where in the module the call ended, the innermost function first; empty where it came to its
    /// end.
    public let places: [Int]
    /// The suppressions and arguments that a node would not store, and a status that it refuses.
    package var warnings: [String] = []
    /// An unexpected 5xx status; unlike `warnings`, it fails no fixture.
    fileprivate var serverError: UInt16?
    /// The response, if it matches the expected text only apart from blank space.
    fileprivate var exactResponse: [UInt8]?

    fileprivate init(_ outcome: SmokeOutcome, prefix: String = "") {
        exactResponse = outcome.exactResponse
        name = prefix + outcome.name
        problem = outcome.problem
        micros = Double(outcome.nanoseconds) / 1_000
        responseBytes = outcome.responseBytes
        peakBytes = outcome.peakBytes
        places = outcome.places
        warnings = outcome.warnings
        serverError = outcome.serverError
        if let status = outcome.status, HTTPStatus(code: Int(status)) == nil {
            let usual: String = status < 300 ? "200" : status < 400 ? "303" : "400 or 500"
            warnings.append("nodes refuse the status \(status), so the call fails; use \(usual)")
        }
    }

    /// For a file that cannot be run.
    fileprivate init(name: String, problem: String) {
        self.name = name
        self.problem = problem
        (micros, responseBytes, peakBytes, places) = (0, 0, nil, [])
    }
}

/// A signed artifact.
public struct PackedFunction: Sendable {
    private var artifact: Artifact

    fileprivate init(_ artifact: Artifact) { self.artifact = artifact }

    /// The whole file.
    public var bytes: [UInt8] { artifact.bytes }
    /// The size of that file.
    public var bytesCount: Int { artifact.bytesCount }
    /// Its identity in hexadecimal digits.
    public var digest: String { hexText(artifact.digest) }
    /// Its name in the cluster.
    package var name: String { artifact.manifest.spec.name }
    /// Whether it is of kind `check`.
    package var isRule: Bool { artifact.manifest.kind == .check }
    /// Whether it is of kind `http`.
    package var isHTTP: Bool { artifact.manifest.kind == .http }
    /// Whether it is of kind `forward`.
    package var isForwarder: Bool { artifact.manifest.kind == .forward }
    /// Its manifest as it is signed.
    package var manifestText: String {
        String(decoding: artifact.manifest.canonical, as: UTF8.self)
    }
    /// Somebody vouches for it.
    public var isSigned: Bool { !artifact.signatures.isEmpty }

    /// Takes a file that was built before, as it is.
    public init(prebuilt path: String) throws(NodeFailure) {
        guard let file = FileManager.default.contents(atPath: path) else {
            throw .configuration("\(path): cannot be read; `quell fn build DIR` makes one")
        }
        do throws(LoadError) {
            artifact = try Artifact(bytes: Array(file))
        } catch { throw .configuration("\(path): \(error.description)") }
    }

    /// Runs the fixtures of a rule, or of a function that can suppress, that was read from `path`.
    ///
    /// A machine without the engine can still deploy the file, which the nodes verify.
    ///
    /// - Returns: the fixtures that pass with a warning, of which nodes take no notice.
    package func tried(path: String) -> [FixtureReport] {
        guard isRule || isHTTP && artifact.manifest.spec.stagedEffects > 0 else { return [] }
        let scratch: String = NSTemporaryDirectory() + "/quell-" + UUID().uuidString
        defer { try? FileManager.default.removeItem(atPath: scratch) }
        let isScript: Bool = artifact.manifest.javaScriptLevel > 0
        do {
            let workshop: Workshop = try Workshop.local(
                program: try FunctionKitSources.program(),
                cache: isScript ? Toolchain.cache(scratch) + "/code" : scratch
            )
            let guest: Guest? = try workshop.untried(artifact).guest()
            if let warning = guest?.fullBatchWarning() { note("\(path): \(warning)") }
            guard isHTTP, let guest else { return [] }
            return guest.measuredOutcomes(rounds: 1).map { FixtureReport($0) }
                .filter { $0.problem == nil && !$0.warnings.isEmpty }
        } catch {
            note("\(path): was not tested\(isRule ? " with a full batch" : ""): \(error)")
            return []
        }
    }

    /// Says something of this version to people; it has another digest from then on.
    public mutating func say(_ message: String) throws(NodeFailure) {
        do throws(LoadError) { try artifact.say(message) } catch {
            throw .configuration("the message is not valid: \(error.description)")
        }
    }

    /// Applies the `NAME=VALUE` of each `--var`; it has another digest from then on.
    package mutating func set(variables: [String]) throws(NodeFailure) {
        for text in variables {
            let parts: [String] = text.unicodeScalars
                .split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
                .map { String($0) }
            guard parts.count == 2 else { throw .configuration("--var \(text): write NAME=VALUE") }
            do { try artifact.set(Variable(name: parts[0], value: parts[1])) } catch {
                let why: String = error.description.replacing("not an artifact: ", with: "")
                throw .configuration("--var \(parts[0]): \(why)")
            }
        }
    }

    /// Marks it as a shipped function of this release; it has another digest from then on.
    mutating func label(asShipped name: String) {
        artifact.label(ShippedOrigin(name: name, release: Version.number).label)
    }

    /// Makes it a function of one tenant; it has another digest from then on.
    public mutating func assign(to tenant: String) throws(NodeFailure) {
        do throws(LoadError) { try artifact.assign(to: tenant) } catch {
            if case .artifact(let why) = error {
                throw .configuration("--tenant \(tenant) cannot apply to this function: \(why)")
            }
            throw .configuration("--tenant \(tenant): \(error.description)")
        }
    }

    /// Replaces the name in its function.yaml; it has another digest from then on.
    package mutating func rename(to name: String) throws(NodeFailure) {
        do throws(LoadError) { try artifact.rename(to: name) } catch {
            if case .artifact(let why) = error { throw .configuration("--name \(name): \(why)") }
            throw .configuration("--name \(name): \(error.description)")
        }
    }

    /// Signs it with the text of deployer.key.
    public mutating func sign(_ deployerKey: [UInt8]) throws(NodeFailure) {
        do throws(LoadError) {
            guard let key = DeployerKey(hex: deployerKey) else {
                throw .untrusted("the deployer key is not 64 hexadecimal digits")
            }
            try artifact.sign(key)
        } catch { throw .configuration(error.description) }
    }
}

/// A folder with a function.yaml that can be read.
public struct FunctionProject {
    /// The folder.
    public let folder: String
    private let file: ManifestFile
    private let tables: [LookupTable]

    /// The function's name, without its tenant.
    public var name: String { FunctionName(file.manifest.spec.name).local }
    /// What its author calls this version.
    public var version: String { file.manifest.version }
    /// Folder of its Swift sources.
    public var sources: String { folder + "/" + file.sources }
    /// Path of a module that something else builds; nil where Quell builds the sources.
    public var module: String? { file.module.map { folder + "/" + $0 } }
    /// Its TypeScript or JavaScript entry file, inside the folder; nil for other languages.
    package var entry: String? { file.entry }
    /// Bytes of the guest's stack.
    public var stackBytes: Int { file.stackBytes }
    /// Pages of 64 KiB of its memory.
    public var memoryPages: Int { file.manifest.spec.memoryPages }
    /// Bytes of a request and of a response for which it has room.
    public var windows: (request: Int, response: Int) {
        (file.manifest.spec.requestBytes, file.manifest.spec.responseBytes)
    }
    /// The same of a function that asks for none.
    static var usualWindows: (request: Int, response: Int) {
        (FunctionKit.Limits.requestBytes, FunctionKit.Limits.responseBytes)
    }
    /// Bytes that its module may have.
    public var artifactBytes: Int { file.manifest.spec.artifactBytes }

    /// Reads a folder's manifest; the error names file, line, key and the fix.
    public init(folder: String) throws(NodeFailure) {
        self.folder = folder
        do throws(ConfigError) {
            file = try ManifestFile.read(path: folder + "/function.yaml")
            tables = try TableFile.tables(file.tables, in: folder, for: file.manifest.kind)
        } catch { throw .configuration(error.description) }
    }

    /// Why every node would refuse the manifest of this code; nil if they accept it.
    package func manifestProblem(for wasm: [UInt8]) -> String? {
        if let problem = file.versionProblem { return problem }
        let manifest: Manifest = file.manifest.completed(for: wasm)
        let whole: Artifact = Artifact(manifest: manifest, wasm: wasm, smoke: [], tables: tables)
        do throws(LoadError) {
            _ = try Manifest(canonical: whole.manifest.canonical)
            return nil
        } catch {
            return "\(folder)/function.yaml: "
                + error.description.replacing("not an artifact: ", with: "")
        }
    }

    /// Puts module and fixtures together, unsigned.
    private func artifact(
        _ wasm: [UInt8],
        reports: [FixtureReport] = []
    ) throws(NodeFailure) -> Artifact {
        if entry != nil, wasm.count > artifactBytes {
            let (source, lines) = SourceLines.split(wasm)
            let place: String = lines.position(after: source.prefix(artifactBytes))
            let most = FunctionSpec.most("artifact_bytes")
            throw .configuration(
                "\(folder)/function.yaml:\(file.sizeLine): limits.artifact_bytes: is "
                    + "\(artifactBytes) and the bundle has \(wasm.count) bytes; "
                    + "it passes the limit at \(place); make it smaller"
                    + (wasm.count <= most ? " or raise the limit" : "")
                    + BundleInputs(of: "\(folder)/.build/\(name).js").largest
            )
        }
        guard wasm.count <= artifactBytes else {
            throw .configuration(
                "\(folder)/function.yaml: limits.artifact_bytes: is \(artifactBytes) and the "
                    + "module has \(wasm.count) bytes; make it smaller or raise the limit"
            )
        }
        var smoke: [SmokeRequest] = []
        for (index, proof) in file.smoke.enumerated() {
            let made: SmokeRequest = try request(proof)
            // Nodes of the previous release compare byte for byte.
            let exact: [UInt8]? = reports.dropFirst(index).first?.exactResponse
            let expected: [UInt8] = exact ?? made.expected
            smoke.append(SmokeRequest(name: made.name, request: made.request, expected: expected))
        }
        return Artifact(
            manifest: file.manifest.completed(for: wasm),
            wasm: wasm,
            smoke: smoke,
            tables: tables
        )
    }

    private func request(_ proof: ManifestFile.Proof) throws(NodeFailure) -> SmokeRequest {
        let request = try read(proof.request, proof.line)
        let expected = try proof.expected.map { path throws(NodeFailure) in
            try read(path, proof.line)
        }
        let isText = proof.request.hasSuffix(file.manifest.kind == .forward ? ".json" : ".http")
        if isText, file.manifest.kind == .check,
            let fault = FixtureText.unknownParameter(inCheck: request)
        {
            throw .configuration("\(folder)/\(proof.request): \(fault)")
        }
        do throws(ConfigError) {
            return SmokeRequest(
                name: proof.request,
                request: isText
                    ? try FixtureText.request(request, of: file.manifest) : request,
                expected: try expected.map { bytes throws(ConfigError) in
                    isText ? try FixtureText.answer(bytes, of: file.manifest.kind) : bytes
                } ?? []
            )
        } catch {
            throw .configuration("\(folder)/\(proof.request): \(error.description)")
        }
    }

    private func read(_ path: String, _ line: Int) throws(NodeFailure) -> [UInt8] {
        guard let bytes = FileManager.default.contents(atPath: "\(folder)/\(path)"),
            bytes.count <= FunctionKit.Limits.requestBytes
        else {
            throw .configuration(
                "\(folder)/function.yaml:\(line): smoke.request: \(path) cannot be read, or is "
                    + "over \(FunctionKit.Limits.requestBytes) bytes; name a file in fixtures/"
            )
        }
        return Array(bytes)
    }

    /// Makes the artifact and signs it.
    ///
    /// - Parameters:
    ///   - message: what is to be said of this version.
    ///   - reports: the result of `tried`.
    ///   - deployerKey: the text of deployer.key; nil leaves it unsigned.
    public func packed(
        _ wasm: [UInt8],
        message: String? = nil,
        tenant: String? = nil,
        name: String? = nil,
        variables: [String] = [],
        reports: [FixtureReport] = [],
        deployerKey: [UInt8]?
    ) throws(NodeFailure) -> PackedFunction {
        var packed = PackedFunction(try artifact(wasm, reports: reports))
        if let name { try packed.rename(to: name) }
        if let tenant { try packed.assign(to: tenant) }
        if let message { try packed.say(message) }
        try packed.set(variables: variables)
        if let deployerKey { try packed.sign(deployerKey) }
        return packed
    }

    /// Runs every fixture and every test file, in the host that nodes use.
    ///
    /// - Parameters:
    ///   - program: absolute path of this program, for its children.
    ///   - scratch: a folder for compiled code.
    ///   - withTests: false runs only the smoke requests.
    public func tried(
        _ wasm: [UInt8],
        program: String,
        scratch: String,
        withTests: Bool = true
    ) throws(NodeFailure) -> [FixtureReport] {
        let artifact = try artifact(wasm)
        for table in tables where withTests {
            note("\(folder): the table \(table.entry.name) has \(table.keysCount) keys")
        }
        if entry != nil, file.manifest.kind.abi == .link, !file.manifest.grants.hasForms,
            String(decoding: wasm, as: UTF8.self).contains("quell-form")
        {
            note(
                "\(folder): the script mentions `quell-form`, and nodes will refuse that form; "
                    + "add `capabilities: {forms: true}` to function.yaml"
            )
        }
        if entry != nil, file.manifest.grants.seesAddress, let place = ConsoleUse.first(in: wasm) {
            note(
                "\(folder)/\(place): warning: `console` writes nothing in a rule that sees "
                    + "addresses; to tell its decisions apart, deny with `reasons`"
            )
        }
        do throws(LoadError) {
            // All scripts share the engine's code, which takes a second to compile.
            let cache: String = entry == nil ? scratch : Toolchain.cache(scratch) + "/code"
            let workshop = try Workshop.local(program: program, cache: cache)
            guard let guest = try workshop.untried(artifact).guest() else {
                throw LoadError.engine("no memory for an instance")
            }
            let (others, unreadable) = withTests ? unlistedFixtures() : ([], [])
            let outcomes: [SmokeOutcome] =
                guest.measuredOutcomes(rounds: Limits.fixtureRoundsCount, others: others)
            for outcome in outcomes where withTests {
                for line in outcome.log { note("\(folder)/\(outcome.name): \(line)") }
            }
            var reports = outcomes.map { FixtureReport($0) } + unreadable
            if withTests, let warning = guest.fullBatchWarning(others: others) {
                note("\(folder)/\(warning)")
            }
            if file.asksForFallback, guest.version.isPinned {
                note(
                    "\(folder)/function.yaml: `policy: last-good` has no effect on a function that "
                        + "can suppress; remove it, or add `use_previous: true` beside it"
                )
            }
            if entry != nil, withTests {
                for path in testFiles() { reports += testReports(path, workshop) }
            }
            for report in reports where withTests {
                for warning in report.warnings { note("\(folder)/\(report.name): \(warning)") }
                guard let status = report.serverError,
                    !others.contains(where: { $0.name.hasPrefix(report.name + " against ") })
                else { continue }
                note(
                    "\(folder)/\(report.name): warning: the response has status \(status); if that "
                        + "is intended, add the expected response to the fixture"
                )
            }
            return reports
        } catch { throw .configuration("\(folder): \(error.description)") }
    }

    /// The requests in fixtures/ that `smoke` does not name.
    ///
    /// NAME.txt is the answer to NAME.http. A request that `smoke` names without `expect` is among
    /// them if it has such an answer.
    private func unlistedFixtures() -> (requests: [SmokeRequest], unreadable: [FixtureReport]) {
        let paths = Set(FileManager.default.subpaths(atPath: folder + "/fixtures") ?? [])
        let listed = Set(file.smoke.map { $0.request.trimmingPrefix("./") })
        let compared: Set<Substring> = Set(
            file.smoke.filter { $0.expected != nil }.map { $0.request.trimmingPrefix("./") }
        )
        var requests: [SmokeRequest] = []
        var unreadable: [FixtureReport] = []
        for path in paths.sorted() where !compared.contains("fixtures/\(path)") {
            guard path.hasSuffix(file.manifest.kind == .forward ? ".json" : ".http") else {
                continue
            }
            let answer = path.dropLast(5) + ".txt"
            let proof = ManifestFile.Proof(
                request: "fixtures/\(path)",
                expected: paths.contains(String(answer)) ? "fixtures/\(answer)" : nil,
                line: 1
            )
            let isListed: Bool = listed.contains("fixtures/\(path)")
            if isListed, proof.expected == nil { continue }
            do throws(NodeFailure) {
                let made: SmokeRequest = try request(proof)
                let name: String = isListed ? "\(made.name) against \(answer)" : made.name
                requests.append(
                    SmokeRequest(name: name, request: made.request, expected: made.expected)
                )
            } catch {
                unreadable.append(FixtureReport(name: proof.request, problem: error.description))
            }
        }
        return (requests, unreadable)
    }

    /// The `*.test.ts` and `*.test.js` files, outside node_modules and hidden folders.
    private func testFiles(below path: String = "") -> [String] {
        let files = FileManager.default
        // A file has no entries.
        let names = (try? files.contentsOfDirectory(atPath: "\(folder)/\(path)")) ?? []
        return names.sorted().filter { !$0.hasPrefix(".") && $0 != "node_modules" }.flatMap {
            name in
            if name.hasSuffix(".test.ts") || name.hasSuffix(".test.js") { return [path + name] }
            let isLink =
                (try? files.destinationOfSymbolicLink(atPath: "\(folder)/\(path)\(name)")) != nil
            return isLink ? [] : testFiles(below: path + name + "/")
        }
    }

    private func testReports(_ path: String, _ workshop: Workshop) -> [FixtureReport] {
        let problem: String
        do {
            let bundle = try Bundler.bundle(path, in: folder, as: name + ".test", warns: false)
            let outcomes = try workshop.testOutcomes(
                of: bundle,
                memoryPages: memoryPages,
                tables: tables,
                for: file.manifest
            ) {
                note("\(path): \($0)")
            }
            if !outcomes.isEmpty { return outcomes.map { FixtureReport($0, prefix: path + ": ") } }
            problem = "defines no test; call test() from \"quell:test\""
        } catch { problem = "\(error)" }
        return [FixtureReport(name: path, problem: problem)]
    }

    /// The public half of a deployer key, as hexadecimal digits; nil for what is none.
    public static func publicKey(of deployerKey: [UInt8]) -> String? {
        DeployerKey(hex: deployerKey).map { hexText($0.publicKey) }
    }
}

extension Workshop {
    /// The engine for trying functions on this machine.
    fileprivate static func local(program: String, cache: String) throws(LoadError) -> Workshop {
        if let library = FunctionEngine.library(beside: program) {
            try FunctionEngine.verify(library)
        }
        return try Workshop(
            FunctionSettings(
                program: program,
                engineOverride: ProcessInfo.processInfo.environment["QUELL_WASM_ENGINE"],
                modules: nil,
                cache: cache,
                // Nobody else reads this folder's code; the key only tells whole from cut.
                cacheKey: [UInt8](repeating: 0, count: 32),
                loops: 1
            )
        )
    }
}
