// A version on one loop: keeps what calls share, and keeps them apart.
//
//     strict   a store, an instance and their end for each call
//     reset    one instance; before each call its memory is put back to what it was when it was
//              made
//     warm     the same instance, put back only when the call before was another tenant's, or
//              nobody's
//
// A script starts from the image that its top level left, and `strict` is served by `reset`: a
// fresh instance of the JavaScript engine costs ten times as much and has the same content.
//
// After any failure the instance is thrown away: a trap leaves half of a call behind.

import CWasmtime
import FunctionKit

/// One version, ready to be called from one thread.
@safe public final class Guest {
    /// Which one.
    public let version: FunctionVersion
    private let linkage: Linkage
    private let kind: Int32
    private let limits: CallLimits
    private let window: Window
    private let mayShare: Bool
    private let calls: CallCount
    private let values: UnsafeMutablePointer<wasmtime_val_raw_t>
    private var resident: Instance?
    private var image = MemoryImage([])
    private var residentCalls = 0
    private var lastTenant: UInt64 = 0
    private let isScript: Bool
    /// Limits the instances of this guest and others together; nil if it has a slot of its own.
    public var budget: InstanceBudget?
    /// What a rule gets with each batch; nil for other kinds, and for a rule without variables.
    private var ruleVariables: NamedValues?
    private var batch: [UInt8] = []
    /// False if its failures are no part of the version's record.
    var keepsFaults: Bool = true
    /// What a script threw in the latest call that failed; nil if that call ended otherwise.
    private(set) var exception: ScriptException?

    /// Links the version for this thread, and makes the instance that calls share.
    init(_ version: FunctionVersion, deadlineMillis: Int? = nil) throws(LoadError) {
        self.version = version
        kind = Int32(version.spec.kind.rawValue)
        let usual = CallLimits(version.spec)
        limits = deadlineMillis.map(usual.lasting) ?? usual
        isScript = version.script != nil
        if let script = version.script { image = script.image }
        window = version.window
        // The scan has looked for what outlives a call only where calls were to share.
        mayShare = version.spec.isolation != .strict
        calls = version.module.engine.ticker.watch()
        linkage = try Linkage(version.module, version.spec, version.log, tables: version.tables)
        linkage.host.script = version.script
        linkage.host.debugLog = version.debugLog
        unsafe values = .allocate(capacity: 2)
        unsafe values.initialize(repeating: wasmtime_val_raw_t(), count: 2)
        useRuleVariables(of: version.grants)
    }

    func useRuleVariables(of grants: Grants) {
        guard version.spec.kind == .check, !grants.variables.isEmpty else { return }
        ruleVariables = grants.variables(with: NamedValues())
    }

    deinit {
        version.module.engine.ticker.forget(calls)
        unsafe values.deallocate()
    }

    /// One call.
    ///
    /// - Parameters:
    ///   - request: of the version's kind, encoded.
    ///   - isolation: the version's own; one made for `strict` is called so whatever stands here.
    ///   - tenant: whose request it is; `warm` shares nothing between two. 0: nobody knows, and
    ///     the next such request may be somebody else's, so it shares with none.
    ///   - response: replaced by the answer; undefined after a failure.
    public func call(
        _ request: [UInt8],
        _ isolation: Isolation,
        tenant: UInt64,
        into response: inout [UInt8]
    ) throws(CallFailure) {
        guard request.count <= requestBytesMost else { throw .unavailable }
        calls.bump()
        if isolation == .strict || !mayShare, !isScript {
            let instance = try Instance(linkage, limits)
            try run(instance, request, into: &response)
            return
        }
        var instance = try taken()
        let isShared = isolation == .warm && mayShare && tenant != 0 && tenant == lastTenant
        if residentCalls > 0, !isShared { try instance.reset(to: image) }
        lastTenant = tenant
        residentCalls += 1
        try run(instance, request, into: &response)
        if residentCalls < Limits.residentCallsCount { resident = consume instance }
    }

    /// How far into its memory a call of its own instance reaches; nil where the guest does not
    /// tell, or the call fails.
    func peak(of request: [UInt8]) -> Int? {
        var response: [UInt8] = []
        do throws(CallFailure) {
            let instance = try Instance(linkage, limits)
            if isScript { try instance.start(from: image) }
            try run(instance, request, into: &response)
            let place = Int(try instance.number("quell_io", limits))
            let image = instance.image()
            guard place >= 0, place <= image.count - 32 else { return nil }
            let used = (0..<4).reduce(0) { $0 | Int(image[place + 24 + $1]) << (8 * $1) }
            return used > 0 && used <= image.count ? used : nil
        } catch { return nil }
    }

    /// Where the latest call that failed was. Places in the JavaScript engine help no author.
    var places: [Int] { isScript ? [] : linkage.host.places }

    /// A failure of the latest call in words; a script's exception with its file and line.
    package func words(for failure: CallFailure) -> String {
        (failure == exception?.failure ? exception?.summary : nil) ?? failure.word
    }

    /// Keeps a failure for whoever wrote the function, unless it is the node's.
    func note(_ failure: CallFailure, _ request: @autoclosure () -> String, at millis: UInt64) {
        guard failure != .unavailable, keepsFaults else { return }
        let hasPlace = failure != .badResponse
        let detail: String? = hasPlace ? exception?.summary : oversizeCause
        if hasPlace, let exception { version.debugLog?.append(exception) }
        version.faults.note(failure, hasPlace ? places : [], detail, request(), at: millis)
    }

    /// Does something of which nothing gets into the function's log.
    func quietly<Value>(_ body: () -> Value) -> Value {
        linkage.host.keepsLines = false
        defer { linkage.host.keepsLines = true }
        return body()
    }

    /// Bytes of a request for which there is room.
    var requestBytesMost: Int {
        min(limits.requestBytes, window.requestBytes) - (ruleVariables?.bytes.count ?? 0)
    }

    /// After a bad response: whether the guest said that its answer has no room, as FunctionKit
    /// does (Door.swift).
    var saysTooMuch: Bool { unsafe values[0].i32 == -4 }

    /// After a bad response: the limit that it exceeded, if that was the cause.
    var oversizeCause: String? {
        guard saysTooMuch else { return nil }
        let most: Int = FunctionSpec.windowsMost(version.spec.kind).response
        // FunctionKit reports too many suppressions in the same way.
        let other: String =
            isScript || version.spec.stagedEffects == 0 ? "" : "`staged_effects` or "
        return "the response exceeds \(other)`response_bytes`, which is \(limits.responseBytes)"
            + (limits.responseBytes < most ? "; raise it in function.yaml, up to \(most)" : "")
    }

    private func run(
        _ instance: borrowing Instance,
        _ request: [UInt8],
        into response: inout [UInt8]
    ) throws(CallFailure) {
        let limits = scaledLimits(for: request)
        do throws(CallFailure) {
            // A fixture brings its own variables.
            if let ruleVariables, request.count >= Abi.requestHeaderBytes,
                request[Abi.flagsOffset] & Abi.variablesFlag == 0
            {
                batch.removeAll(keepingCapacity: true)
                batch += request
                batch.append(ruleVariables: ruleVariables)
                unsafe try instance.call(kind, batch, window, limits, values, into: &response)
            } else {
                unsafe try instance.call(kind, request, window, limits, values, into: &response)
            }
        } catch {
            let threw = unsafe error == .badResponse && values[0].i32 == Script.threw
            exception = threw ? version.script?.exception(in: instance) : nil
            throw exception?.failure ?? error
        }
    }

    /// The limits of a call with this request.
    func scaledLimits(for request: [UInt8]) -> CallLimits {
        limits.scaled(toRequestBytes: request.count, scriptChecks: checks(in: request))
    }

    /// The number of messages in a request to a JavaScript check; 0 for other functions.
    private func checks(in request: [UInt8]) -> Int {
        guard isScript, version.spec.kind == .check, request.count >= Abi.requestHeaderBytes else {
            return 0
        }
        // Docs/reference/abi.md: the count is at offset 44.
        return min(Int(request[44]) | Int(request[45]) << 8, FunctionKit.Limits.checkBatchCount)
    }

    /// Frees the shared instance; the next call makes a new one.
    func dropInstance() { resident = nil }

    /// The shared instance, out of its place, so that a failure cannot put it back.
    private func taken() throws(CallFailure) -> Instance {
        if let instance = resident.take() { return instance }
        budget?.admit(self)
        let instance = try Instance(linkage, limits)
        if image.bytesCount == 0 { image = MemoryImage(instance.image()) }
        if isScript { try instance.start(from: image) }
        residentCalls = 0
        return instance
    }
}
