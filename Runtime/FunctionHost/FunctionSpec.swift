// What a function may do and how much: the part of its manifest that the host enforces.
//
// The functions that ship with Quell have theirs here as well as in Functions/*/function.yaml;
// a test compares the two.

public import FunctionKit

/// How much of one call the next one may see.
public enum Isolation: String, Sendable {
    /// A fresh instance from the pool for each call.
    case strict
    /// One instance; the host restores its memory after each call.
    case reset
    /// One instance as it was left; its arena is reset by the guest.
    case warm
}

/// What a function may import from the module `quell1`.
public enum Capability: String, CaseIterable, Sendable {
    /// `log(level, pointer, length)`: a line into the function's log.
    case log
    /// The SHA-1 or SHA-2 hash of some bytes.
    case digest
    /// The HMAC of some bytes; a script with this capability has `crypto.subtle`.
    case hmac
    /// Whether a public key has signed some bytes.
    case verify
    /// What a failed delivery says about its recipient.
    case classifyBounce = "classify_bounce"
    /// A query of the version's lookup tables.
    case lookup
}

/// The rules of one function.
public struct FunctionSpec: Equatable, Sendable {
    /// Its name, which is also the module's file name.
    public internal(set) var name: String
    /// What it is asked.
    public let kind: AbiKind
    /// How its calls are kept apart.
    public let isolation: Isolation
    /// Bytes of its module.
    public let artifactBytes: Int
    /// Pages of its memory.
    public let memoryPages: Int
    /// Milliseconds of one call.
    public let deadlineMillis: Int
    /// Bytes of a request.
    public let requestBytes: Int
    /// Bytes of a response.
    public let responseBytes: Int
    /// Calls of the host in one call.
    public let hostCalls: Int
    /// Effects of one call.
    public let stagedEffects: Int
    /// Bytes that one call may log.
    public let logBytes: Int
    /// What it may import.
    public internal(set) var capabilities: Set<Capability>
    /// Minutes for which what it counts is kept; 0: it keeps nothing.
    public let stateMinutes: Int

    /// Puts rules together; every one is bounded by the host's own limit as well.
    public init(
        name: String,
        kind: AbiKind,
        isolation: Isolation,
        artifactBytes: Int,
        memoryPages: Int = 1,
        deadlineMillis: Int,
        requestBytes: Int = FunctionKit.Limits.requestBytes,
        responseBytes: Int = FunctionKit.Limits.responseBytes,
        hostCalls: Int = 0,
        stagedEffects: Int = 0,
        logBytes: Int = 0,
        capabilities: Set<Capability> = [],
        stateMinutes: Int = 0
    ) {
        self.name = name
        self.kind = kind
        self.isolation = isolation
        self.artifactBytes = min(artifactBytes, Limits.moduleBytes)
        self.memoryPages = min(memoryPages, Limits.memoryPagesCount)
        self.deadlineMillis = min(max(deadlineMillis, 1), Limits.deadlineMillis)
        let windows = FunctionSpec.windowsMost(kind)
        self.requestBytes = min(requestBytes, windows.request)
        self.responseBytes = min(responseBytes, windows.response)
        self.hostCalls = hostCalls
        self.stagedEffects = min(stagedEffects, FunctionSpec.stagedEffectsMost(kind))
        self.logBytes = logBytes
        self.capabilities = capabilities
        self.stateMinutes = stateMinutes
    }

    /// Bytes of a request and of a response, by what a function is asked: services report many
    /// people at once, a link is about one.
    public static func windowsMost(_ kind: AbiKind) -> (request: Int, response: Int) {
        kind == .http
            ? (
                request: FunctionKit.Limits.largeRequestBytes,
                response: FunctionKit.Limits.largeResponseBytes
            )
            : (
                request: FunctionKit.Limits.requestBytes,
                response: kind == .link
                    ? FunctionKit.Limits.largePageBytes : FunctionKit.Limits.responseBytes
            )
    }

    /// Effects of one call, by what it is asked: a check has nobody to act for.
    public static func stagedEffectsMost(_ kind: AbiKind) -> Int {
        switch kind {
        case .check, .forward: 0
        case .link: FunctionKit.Limits.stagedEffectsCount
        case .http: FunctionKit.Limits.addressEffectsCount
        }
    }

    /// The same rules under another isolation, for tests and measurements.
    func under(_ isolation: Isolation) -> FunctionSpec {
        FunctionSpec(
            name: name,
            kind: kind,
            isolation: isolation,
            artifactBytes: artifactBytes,
            memoryPages: memoryPages,
            deadlineMillis: deadlineMillis,
            requestBytes: requestBytes,
            responseBytes: responseBytes,
            hostCalls: hostCalls,
            stagedEffects: stagedEffects,
            logBytes: logBytes,
            capabilities: capabilities,
            stateMinutes: stateMinutes
        )
    }

    /// The page behind every link.
    public static let unsubscribe = FunctionSpec(
        name: "unsubscribe",
        kind: .link,
        isolation: .strict,
        artifactBytes: 81_920,
        deadlineMillis: 5,
        stagedEffects: 8
    )

    /// The page of what a link offers beyond its one click.
    public static let preferences = FunctionSpec(
        name: "preferences",
        kind: .link,
        isolation: .strict,
        artifactBytes: 81_920,
        memoryPages: 2,
        deadlineMillis: 5,
        stagedEffects: 8
    )

    /// The last word on messages that the node would allow.
    public static let check = FunctionSpec(
        name: "check",
        kind: .check,
        isolation: .reset,
        artifactBytes: 8_192,
        deadlineMillis: 2
    )
}

/// What one call may use: numbers alone, since every call takes them along.
struct CallLimits: Sendable {
    let memoryBytes: Int
    let requestBytes: Int
    let responseBytes: Int
    let hostCalls: Int
    let logBytes: Int
    private(set) var deadlineNanos: UInt64
    private(set) var deadlineTicks: UInt64

    init(_ spec: FunctionSpec) {
        memoryBytes = spec.memoryPages * 65_536
        requestBytes = spec.requestBytes
        responseBytes = spec.responseBytes
        hostCalls = spec.hostCalls
        logBytes = spec.logBytes
        deadlineNanos = UInt64(spec.deadlineMillis) * 1_000_000
        // About the deadline; processor time is counted from then on, so no call ends early.
        deadlineTicks = UInt64(spec.deadlineMillis) / Limits.tickMillis + 1
    }

    /// The same limits with another deadline.
    func lasting(millis: Int) -> CallLimits {
        var longer = self
        longer.deadlineNanos = UInt64(millis) * 1_000_000
        longer.deadlineTicks = UInt64(millis) / Limits.tickMillis + 1
        return longer
    }

    /// The limits for one request. A large batch gets the deadline once for each part of it.
    ///
    /// `scriptChecks` is the number of messages if the call is a JavaScript check.
    func scaled(toRequestBytes bytes: Int, scriptChecks: Int = 0) -> CallLimits {
        let bySize: Int = max(bytes - 1, 0) / Limits.deadlineRequestBytes
        let byCount: Int = max(scriptChecks - 1, 0) / Limits.deadlineScriptChecksCount
        let parts = UInt64(max(bySize, byCount) + 1)
        var scaled = self
        scaled.deadlineNanos *= parts
        scaled.deadlineTicks *= parts
        return scaled
    }
}

extension FunctionSpec {
    /// Minutes that `state` may ask for.
    public static var stateMinutes: ClosedRange<Int> { Limits.stateMinutes }

    /// The most that a manifest may ask for, by the key of function.yaml.
    public static func most(_ key: String) -> Int {
        switch key {
        case "artifact_bytes": Limits.moduleBytes
        case "memory_pages": Limits.memoryPagesCount
        case "deadline_ms": Limits.deadlineMillis
        case "request_bytes": FunctionKit.Limits.largeRequestBytes
        case "response_bytes": FunctionKit.Limits.largeResponseBytes
        case "staged_effects": FunctionKit.Limits.addressEffectsCount
        case "host_calls": Limits.hostCallsCount
        case "log_bytes": Limits.logBytes
        default: 0
        }
    }
}
