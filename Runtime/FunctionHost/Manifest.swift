// A function's manifest as it travels: what the host enforces, in one spelling.
//
//     name: greet            one line a member, in this order, each line ended by LF
//     version: 1.0.0
//     ...
//
// People write function.yaml; from it these lines are made, and only these lines are signed. A
// reader takes a manifest only when writing it again gives the same bytes, so that two manifests of
// one meaning cannot have two digests.

public import FunctionKit

/// What a function is for.
public enum FunctionKind: String, CaseIterable, Sendable {
    /// Answers requests to /f/NAME/.
    case http
    /// Has the last word on messages that would be allowed; it can only tighten.
    case check
    /// Shapes the page behind every link.
    case unsubscribe
    /// Shapes the page of what a link offers beyond its one click.
    case preferences
    /// Turns changes into HTTP requests; runs in `quell forward`, and on nodes only for its tests.
    case forward

    /// How it is called.
    public var abi: AbiKind {
        switch self {
        case .http: .http
        case .check: .check
        case .unsubscribe, .preferences: .link
        case .forward: .forward
        }
    }

    /// What to do if a function of this kind cannot have this name; nil if it can.
    public func nameFault(_ name: String) -> String? {
        guard name != rawValue else { return nil }
        if abi == .link { return "a function of kind \(rawValue) is named \(rawValue)" }
        let reserved: [FunctionKind] = [.check, .unsubscribe, .preferences]
        return reserved.contains { $0.rawValue == name } ? "that name belongs to kind \(name)" : nil
    }
}

/// What a request gets when the active version fails.
public enum FailurePolicy: String, CaseIterable, Sendable {
    /// Nothing else is tried: deny, or 503.
    case closed
    /// The version before, if there is one.
    case lastGood = "last-good"
    /// The version before, then what is compiled into the node.
    case builtIn = "built-in"
}

/// A method of HTTP that a function may take.
public enum FunctionMethod: String, CaseIterable, Sendable {
    /// Reads.
    case get = "GET"
    /// The same without the body.
    case head = "HEAD"
    /// Brings a body.
    case post = "POST"
}

/// The signed rules of a function.
public struct Manifest: Equatable, Sendable {
    /// What the host enforces in each call.
    public internal(set) var spec: FunctionSpec
    /// What it is for.
    public let kind: FunctionKind
    /// What its author calls this version; only for people.
    public internal(set) var version: String
    /// What happens when it fails.
    public let failure: FailurePolicy
    /// The methods that it takes; empty for anything but `http`.
    public let methods: [FunctionMethod]
    /// Who may ask and where, and what the handler is told.
    public internal(set) var grants: Grants
    /// What its deployer says of this version; only for people.
    public var message = ""
    /// The level of the JavaScript API that its bundle needs; 0 for a WebAssembly module.
    public var javaScriptLevel = 0
    /// Its lookup tables, in the order in which the artifact has them.
    public internal(set) var tables: [TableEntry] = []

    /// The level of the JavaScript API that this release provides.
    public static let currentJavaScriptLevel = 2

    /// Puts rules together.
    public init(
        spec: FunctionSpec,
        kind: FunctionKind,
        version: String,
        failure: FailurePolicy,
        methods: [FunctionMethod],
        grants: Grants = Grants()
    ) {
        self.spec = spec
        self.kind = kind
        self.version = version
        self.failure = failure
        self.methods = methods
        self.grants = grants
    }

    /// The same with the capabilities that its code uses, and that need no permission.
    ///
    /// A script gets the lowest JavaScript level that it needs.
    public func completed(for code: [UInt8]) -> Manifest {
        var manifest: Manifest = self
        manifest.spec.capabilities.formUnion(
            Capability.used(by: code, isScript: javaScriptLevel > 0)
        )
        if javaScriptLevel > 0 { manifest.javaScriptLevel = ScriptLevel(code).number }
        return manifest
    }

    /// Whether a name may be a function's: 1 to 32 of a-z 0-9 -, a letter first.
    public static func isName(_ text: String) -> Bool {
        let bytes = Array(text.utf8)
        guard let first = bytes.first, bytes.count <= Limits.functionNameBytes,
            (0x61...0x7a).contains(first)
        else { return false }
        return bytes.allSatisfy {
            (0x61...0x7a).contains($0) || (0x30...0x39).contains($0) || $0 == 0x2d
        }
    }

    /// The names of the members, in their order.
    private static let members = [
        "name", "version", "abi", "kind", "isolation", "artifact_bytes", "memory_pages",
        "deadline_ms", "request_bytes", "response_bytes", "host_calls", "staged_effects",
        "log_bytes", "capabilities", "methods", "failure",
    ]

    /// The bytes that are signed.
    public var canonical: [UInt8] {
        let values = [
            spec.name, version, "1", kind.rawValue, spec.isolation.rawValue,
            "\(spec.artifactBytes)", "\(spec.memoryPages)", "\(spec.deadlineMillis)",
            "\(spec.requestBytes)", "\(spec.responseBytes)", "\(spec.hostCalls)",
            "\(spec.stagedEffects)", "\(spec.logBytes)",
            spec.capabilities.map(\.rawValue).sorted().joined(separator: ","),
            methods.map(\.rawValue).joined(separator: ","), failure.rawValue,
        ]
        var lines = zip(Manifest.members, values).map { "\($0): \($1)\n" } + grants.lines
        // First of the optional lines, so that an older release names it when it refuses it.
        if javaScriptLevel > 0 {
            lines.insert("javascript: \(javaScriptLevel)\n", at: Manifest.members.count)
        }
        // Only where it says something: what was signed before has no such line.
        if !message.isEmpty { lines.append("message: \(Grants.encoded(message))\n") }
        if spec.stateMinutes > 0 { lines.append("state: \(spec.stateMinutes)\n") }
        return Array((lines + tables.map(\.line)).joined().utf8)
    }

    /// Reads what `canonical` wrote, and nothing else.
    public init(canonical bytes: [UInt8]) throws(LoadError) {
        let lines = String(decoding: bytes, as: UTF8.self).split(
            separator: "\n",
            omittingEmptySubsequences: false
        )
        guard lines.count > Manifest.members.count else {
            throw .artifact("its manifest has \(lines.count - 1) members")
        }
        var others = lines[Manifest.members.count...].dropLast()
        let level = others.first.flatMap { line in
            line.hasPrefix("javascript: ") ? Int(line.dropFirst(12)) : nil
        }
        if level != nil { others.removeFirst() }
        guard level ?? 0 <= Manifest.currentJavaScriptLevel else {
            throw .artifact("it needs a newer JavaScript API; upgrade Quell")
        }
        var tables: [TableEntry] = []
        while let entry = others.last.flatMap({ TableEntry(line: $0) }) {
            tables.insert(entry, at: 0)
            others.removeLast()
        }
        let state = others.last.flatMap { line in
            line.hasPrefix("state: ") ? Int(line.dropFirst(7)) : nil
        }
        if state != nil { others.removeLast() }
        let message = others.last.flatMap { line in
            line.hasPrefix("message: ") ? Grants.decoded(line.dropFirst(9)) : nil
        }
        if message != nil { others.removeLast() }
        var values: [Substring] = []
        for (name, line) in zip(Manifest.members, lines) {
            guard line.hasPrefix(name + ": ") else {
                throw .artifact("`\(name)` is not where it belongs in its manifest")
            }
            values.append(line.dropFirst(name.utf8.count + 2))
        }
        func number(_ at: Int) throws(LoadError) -> Int {
            guard let number = Int(values[at]), number >= 0 else {
                throw .artifact("`\(Manifest.members[at])` of its manifest is not a number")
            }
            return number
        }
        let capabilities = values[13].split(separator: ",").compactMap {
            Capability(rawValue: String($0))
        }
        let methods = values[14].split(separator: ",").map(String.init)
        guard let kind = FunctionKind(rawValue: String(values[3])),
            let isolation = Isolation(rawValue: String(values[4])),
            let failure = FailurePolicy(rawValue: String(values[15]))
        else { throw .artifact("its manifest has a kind, isolation or policy that is not known") }
        self.init(
            spec: FunctionSpec(
                name: String(values[0]),
                kind: kind.abi,
                isolation: isolation,
                artifactBytes: try number(5),
                memoryPages: try number(6),
                deadlineMillis: try number(7),
                requestBytes: try number(8),
                responseBytes: try number(9),
                hostCalls: try number(10),
                stagedEffects: try number(11),
                logBytes: try number(12),
                capabilities: Set(capabilities),
                stateMinutes: state ?? 0
            ),
            kind: kind,
            version: String(values[1]),
            failure: failure,
            methods: FunctionMethod.allCases.filter { methods.contains($0.rawValue) },
            grants: try Grants(others)
        )
        self.message = message ?? ""
        javaScriptLevel = level ?? 0
        self.tables = tables
        guard canonical == bytes else { throw .artifact("its manifest is not in canonical form") }
        try check()
    }

    /// What no manifest may say, whoever signed it.
    func check() throws(LoadError) {
        let name: FunctionName = FunctionName(spec.name)
        guard Manifest.isName(name.local) else { throw .artifact("invalid function name") }
        guard kind.nameFault(name.local) == nil else {
            throw .artifact("a function of kind \(kind.rawValue) cannot be named \(spec.name)")
        }
        if let fix = name.tenantFault(kind) { throw .artifact(fix) }
        let isFailureRight =
            switch kind {
            case .check, .forward: failure == .closed
            case .unsubscribe, .preferences: failure == .builtIn
            case .http: failure != .builtIn
            }
        guard isFailureRight else {
            throw .artifact("failure policy \(failure.rawValue) for kind \(kind.rawValue)")
        }
        guard methods.isEmpty == (kind != .http) else {
            throw .artifact("`methods` is required for kind http, and not allowed for other kinds")
        }
        if kind == .http, spec.stagedEffects > 0, !grants.maySuppress(with: methods) {
            throw .artifact("a function of kind http that stages suppressions can accept only POST")
        }
        guard
            spec.stateMinutes == 0
                || kind == .check && Limits.stateMinutes.contains(spec.stateMinutes)
        else { throw .artifact("only functions of kind check can keep state, for up to 35 days") }
        if let fault = grants.fault(kind, mayStage: spec.stagedEffects > 0) {
            throw .artifact("`\(fault.line)` of its manifest: \(fault.fix)")
        }
        if let fix = grants.seesConflict(spec) { throw .artifact("`sees` of its manifest: \(fix)") }
        if let fault = Manifest.fault(of: tables, kind) { throw .artifact(fault) }
        guard message.utf8.count <= Limits.messageBytes else {
            throw .artifact("a message of more than \(Limits.messageBytes) bytes")
        }
        if let fix = versionFault { throw .artifact("`version` of its function.yaml: \(fix)") }
    }

    /// What to do about a `version` that nodes refuse; nil if they accept it.
    package var versionFault: String? {
        let isWord: Bool = version.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f }
        if isWord, version.utf8.count <= Limits.versionBytes { return nil }
        return "use up to \(Limits.versionBytes) ASCII characters without spaces, such as 1.0-beta"
    }
}
