// function.yaml as people write it: every mistake is named by file, line, key and what to write
// instead.
//
//     name version abi kind isolation        what it is
//     limits capabilities routes failure     what it may do, and what happens when it fails
//     smoke build                            what proves it, and what it is made of
//
// What travels is `Manifest` (Runtime/FunctionHost/Manifest.swift); the last two stay at home.

import Foundation
import FunctionHost
import FunctionKit
import NodeConfig
import TextFiles
internal import Yams

/// A manifest with what only its folder needs.
struct ManifestFile {
    /// A request that proves the function, by files beside function.yaml.
    struct Proof {
        let request: String
        let expected: String?
        let line: Int
    }

    let manifest: Manifest
    let smoke: [Proof]
    let tables: [TableFile]
    /// Folder of the Swift sources.
    let sources: String
    /// A module that something else builds, in their place.
    let module: String?
    /// The TypeScript or JavaScript file that exports the function, in their place.
    let entry: String?
    /// The line of `limits.artifact_bytes`, or of the nearest section.
    let sizeLine: Int
    /// Bytes of the guest's own stack.
    let stackBytes: Int
    /// Whether `policy: last-good` is written, and not merely the default.
    let asksForFallback: Bool
    /// Why nodes refuse its `version`, which does not prevent a build.
    let versionProblem: String?

    /// Reads `path`.
    static func read(path: String) throws(ConfigError) -> ManifestFile {
        let text: String
        do { text = try TextFile.read(path, limitBytes: .max) } catch {
            guard error == .unreadable else { throw ConfigError("\(path): \(error)") }
            throw ConfigError("\(path): cannot be read; `quell fn new NAME` makes a folder with it")
        }
        return try parse(text, path: path)
    }

    /// Reads the text of a function.yaml.
    static func parse(_ text: String, path: String) throws(ConfigError) -> ManifestFile {
        let root: Yams.Node? = try YAMLSyntax.parse(text, name: path)
        guard let root else { throw ConfigError("\(path):1: is empty; write `name: NAME` first") }
        let top = try ManifestSection(root, "", path, allowed: topKeys)
        return try ManifestFile(top)
    }

    private static let topKeys = [
        "name", "version", "abi", "kind", "isolation", "limits", "routes", "capabilities",
        "failure", "smoke", "build", "callers", "headers", "variables", "secrets", "state", "sees",
        "classes", "tenant", "requires", "reasons", "tables", "required_variables",
    ]

    private init(_ top: ManifestSection) throws(ConfigError) {
        let name = try top.text("name")
        guard Manifest.isName(name) else {
            throw top.wrong("name", "is `\(name)`", "use 1 to 32 of a-z 0-9 -, a letter first")
        }
        _ = try top.number("abi", 1...1, otherwise: 1)
        let kind = try top.word("kind", FunctionKind.allCases, otherwise: nil)
        if let fix = kind.nameFault(name) { throw top.wrong("name", "is `\(name)`", fix) }
        let fullName: FunctionName = FunctionName(
            tenant: top.has("tenant") ? try top.text("tenant") : nil,
            local: name
        )
        if let fix = fullName.tenantFault(kind) { throw top.wrong("tenant", "is not valid", fix) }
        let isolation = try top.word(
            "isolation",
            [Isolation.strict, .reset, .warm],
            otherwise: kind == .check ? .reset : .strict
        )
        let build = try top.section("build", allowed: ["sources", "wasm", "entry"])
        entry = try build?.optionalText("entry")
        let section = try top.section("limits", allowed: ManifestLimits.keys)
        sizeLine = section?.line(of: "artifact_bytes") ?? top.line(of: "build")
        var limits = try ManifestLimits(section, isScript: entry != nil)
        let isWebhook: Bool = try ManifestFile.stages(top) && kind == .http
        if isWebhook { limits.allowSuppressions() }
        let capabilities = try ManifestFile.capabilities(top, kind, limits, isScript: entry != nil)
        let failure = try ManifestFile.failure(top, kind)
        let routes = try ManifestRoutes(top, kind, name)
        let methods = routes.methods
        var grants = try ManifestGrants.read(top, kind, limits.stagedEffects, routes.own)
        // With `proof: function`, a request reaches the handler before any authentication.
        if isWebhook, grants.callerTenant == nil { limits.allowBatches() }
        try ManifestFile.checkStaging(top, kind, limits, methods, grants)
        // The JavaScript API has names in place of IDs.
        if entry != nil, kind == .check { grants.seesNames = true }
        var manifest = Manifest(
            spec: limits.spec(
                fullName.text,
                kind,
                isolation,
                capabilities,
                stateMinutes: try ManifestFile.stateMinutes(top, kind)
            ),
            kind: kind,
            version: try top.text("version"),
            failure: failure,
            methods: methods,
            grants: grants
        )
        if let fix = manifest.grants.seesConflict(manifest.spec) {
            throw top.wrong("sees", "is not valid", fix)
        }
        if entry != nil { manifest.javaScriptLevel = Manifest.currentJavaScriptLevel }
        self.manifest = manifest
        let label: String = manifest.version
        versionProblem = manifest.versionFault.map {
            top.wrong("version", "is `\(label)`", $0).description
        }
        smoke = try ManifestFile.proofs(top)
        tables = try TableFile.all(in: top)
        module = try build?.optionalText("wasm")
        let folder = try build?.optionalText("sources")
        if let build, module != nil, folder != nil {
            throw build.wrong("wasm", "conflicts with `sources`", "keep one of them")
        }
        if let build, entry != nil, module != nil || folder != nil {
            throw build.wrong("entry", "conflicts with `sources` and `wasm`", "keep one of them")
        }
        sources = folder ?? "Sources"
        stackBytes = limits.stackBytes
        asksForFallback =
            try top.section("failure", allowed: ManifestGrants.failureKeys)?.has("policy") == true
            && failure == .lastGood
    }

    private static func stages(_ top: ManifestSection) throws(ConfigError) -> Bool {
        try top.section("capabilities", allowed: ManifestGrants.capabilityKeys)?
            .list("stage", among: ["suppress"]).isEmpty == false
    }

    private static func capabilities(
        _ top: ManifestSection,
        _ kind: FunctionKind,
        _ limits: ManifestLimits,
        isScript: Bool
    ) throws(ConfigError) -> Set<Capability> {
        let section = try top.section("capabilities", allowed: ManifestGrants.capabilityKeys)
        let stages: Bool = try stages(top)
        if stages, kind == .check || kind == .forward, let section {
            throw section.wrong(
                "stage",
                "is set",
                "a \(kind.rawValue) function cannot stage suppressions; remove it"
            )
        }
        if !stages, limits.stagedEffects > 0 {
            throw top.wrong("limits", "allow effects", "add `capabilities: {stage: [suppress]}`")
        }
        let isUnset = try section?.optionalText("log") == nil
        // `console.log` works by default, except where it could write an address.
        if isScript, isUnset { return try top.texts("sees").contains("address") ? [] : [.log] }
        let logs = try section?.flag("log") ?? false
        return logs ? [.log] : []
    }

    /// How long what a function counts is kept; 0 where it counts nothing.
    private static func stateMinutes(
        _ top: ManifestSection,
        _ kind: FunctionKind
    ) throws(ConfigError) -> Int {
        guard let section = try top.section("state", allowed: ["lifetime"]) else { return 0 }
        guard kind == .check else {
            throw top.wrong("state", "is set", "only kind check can keep state; remove it")
        }
        let text = try section.text("lifetime")
        guard let minutes = TimeSpan(text)?.whole(.minutes),
            FunctionSpec.stateMinutes.contains(minutes)
        else {
            throw section.wrong("lifetime", "is `\(text)`", "write 24h; from 1m to 35d")
        }
        return minutes
    }

    /// How much a function may stage, and for an answer to which requests.
    private static func checkStaging(
        _ top: ManifestSection,
        _ kind: FunctionKind,
        _ limits: ManifestLimits,
        _ methods: [FunctionMethod],
        _ grants: Grants
    ) throws(ConfigError) {
        let windows = FunctionSpec.windowsMost(kind.abi)
        guard limits.requestBytes <= windows.request, limits.responseBytes <= windows.response
        else {
            throw top.wrong(
                "limits",
                "allow more bytes than kind \(kind.rawValue) has",
                "write \(windows.request) and \(windows.response) at most"
            )
        }
        let most = FunctionSpec.stagedEffectsMost(kind.abi)
        guard limits.stagedEffects <= most else {
            throw top.wrong("limits", "allow \(limits.stagedEffects) effects", "write \(most)")
        }
        if kind == .http, limits.stagedEffects > 0, !grants.maySuppress(with: methods) {
            throw top.wrong(
                "routes",
                methods.contains(.post) ? "accept methods other than POST" : "do not accept POST",
                "write `methods: [POST]` to stage; only `proof: function` can add GET and HEAD"
            )
        }
    }

    private static func failure(
        _ top: ManifestSection,
        _ kind: FunctionKind
    ) throws(ConfigError) -> FailurePolicy {
        let allowed: [FailurePolicy] =
            switch kind {
            case .check, .forward: [.closed]
            case .unsubscribe, .preferences: [.builtIn]
            case .http: [.lastGood, .closed]
            }
        guard let section = try top.section("failure", allowed: ManifestGrants.failureKeys)
        else { return allowed[0] }
        return try section.word("policy", allowed, otherwise: allowed[0])
    }

    private static func proofs(_ top: ManifestSection) throws(ConfigError) -> [Proof] {
        let sections = try top.sections("smoke", allowed: ["request", "expect"])
        guard !sections.isEmpty, sections.count <= Artifact.smokeRequestsMost else {
            throw top.wrong(
                "smoke",
                "has \(sections.count) requests",
                "write 1 to \(Artifact.smokeRequestsMost) `- request: fixtures/FILE`"
            )
        }
        var proofs: [Proof] = []
        for section in sections {
            proofs.append(
                Proof(
                    request: try section.text("request"),
                    expected: try section.optionalText("expect"),
                    line: section.line
                )
            )
        }
        return proofs
    }
}

/// The section `limits`.
private struct ManifestLimits {
    static let keys = [
        "artifact_bytes", "memory_pages", "stack_bytes", "deadline_ms", "request_bytes",
        "response_bytes", "host_calls", "staged_effects", "log_bytes",
    ]
    private var values: [String: Int] = [:]
    /// The keys that the file sets.
    private var written: Set<String> = []

    init(_ section: ManifestSection?, isScript: Bool) throws(ConfigError) {
        if isScript, let section, try section.optionalText("stack_bytes") != nil {
            throw section.wrong("stack_bytes", "is set", "JavaScript has a fixed stack; remove it")
        }
        for key in ManifestLimits.keys {
            let (least, most, usual) = ManifestLimits.bounds(key, isScript: isScript)
            values[key] =
                try section?.number(key, least...most, otherwise: usual) ?? usual
            if section?.has(key) == true { written.insert(key) }
        }
    }

    /// Gives an `http` function that can suppress the count and the time of a webhook.
    mutating func allowSuppressions() {
        for key in ["staged_effects", "deadline_ms"] { setDefault(key, FunctionSpec.most(key)) }
    }

    /// Gives it a webhook's sizes too, unless the file limits it to a memory that they would fill.
    mutating func allowBatches() {
        setDefault("memory_pages", FunctionSpec.most("memory_pages"))
        guard values["memory_pages", default: 0] >= Limits.batchLeastPagesCount else { return }
        setDefault("request_bytes", Limits.batchRequestBytes)
        setDefault("response_bytes", FunctionSpec.most("response_bytes"))
    }

    private mutating func setDefault(_ key: String, _ value: Int) {
        if !written.contains(key) { values[key] = value }
    }

    private static func bounds(
        _ key: String,
        isScript: Bool
    ) -> (least: Int, most: Int, usual: Int) {
        let most = FunctionSpec.most(key)
        return switch key {
        case "artifact_bytes" where isScript: (64, most, most)
        case "memory_pages" where isScript:
            (Limits.scriptLeastPagesCount, most, Limits.scriptPagesCount)
        case "artifact_bytes": (64, most, 81_920)
        case "memory_pages": (1, most, 1)
        case "deadline_ms": (1, most, 5)
        case "request_bytes": (64, most, FunctionKit.Limits.requestBytes)
        case "response_bytes": (64, most, FunctionKit.Limits.responseBytes)
        // The stack lies below everything else in the first page.
        case "stack_bytes": (1_024, 32_768, 8_192)
        default: (0, most, 0)
        }
    }

    var stackBytes: Int { values["stack_bytes", default: 0] }
    var stagedEffects: Int { values["staged_effects", default: 0] }
    var requestBytes: Int { values["request_bytes", default: 0] }
    var responseBytes: Int { values["response_bytes", default: 0] }

    func spec(
        _ name: String,
        _ kind: FunctionKind,
        _ isolation: Isolation,
        _ capabilities: Set<Capability>,
        stateMinutes: Int
    ) -> FunctionSpec {
        func value(_ key: String) -> Int { values[key, default: 0] }
        // Whoever asks for a log wants lines in it.
        let (logs, usualLines) = (capabilities.contains(.log), 16)
        return FunctionSpec(
            name: name,
            kind: kind.abi,
            isolation: isolation,
            artifactBytes: value("artifact_bytes"),
            memoryPages: value("memory_pages"),
            deadlineMillis: value("deadline_ms"),
            requestBytes: value("request_bytes"),
            responseBytes: value("response_bytes"),
            hostCalls: value("host_calls") == 0 && logs ? usualLines : value("host_calls"),
            stagedEffects: value("staged_effects"),
            logBytes: value("log_bytes") == 0 && logs ? usualLines * 128 : value("log_bytes"),
            capabilities: capabilities,
            stateMinutes: stateMinutes
        )
    }
}
