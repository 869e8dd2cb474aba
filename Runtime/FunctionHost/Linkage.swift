// A module with the host's functions for one loop: linked once, instantiated many times.
//
// Imports get their context as a plain pointer that is fixed when the linker is made, so each loop
// has a linker of its own; nothing is looked up during a call. A pointer that leaves the guest's
// memory is a trap, an argument that makes no sense is -1, too much is -4 and, the second time, a
// trap.

import CWasmtime
import Glibc

/// What the host's functions know of the call that runs.
@safe final class HostContext {
    /// One value, written once a call: each field of a class is checked for exclusive access.
    @safe private struct Call {
        let base: UnsafeMutablePointer<UInt8>?
        let bytesCount: Int
        var callsLeft: Int
        var logBytesLeft: Int
        var isExceeded = false
        var isLate = false
        /// Processor time of this thread when the deadline passed first; nil before.
        var passedNanos: UInt64?
        let allowance: UInt64
        var extensions = 0
        /// The JavaScript engine's memory, whose size changes during a call.
        var growing: wasmtime_memory_t?
        /// What the guest has passed to the functions of Computations.swift.
        var computedBytes: UInt64 = 0
    }

    private var call = unsafe Call(
        base: nil,
        bytesCount: 0,
        callsLeft: 0,
        logBytesLeft: 0,
        allowance: 0
    )
    private let log: LogRing
    let tables: [LookupTable]
    /// Where the latest call that failed was, in bytes from the module's begin.
    var places: [Int] = []
    /// Off while a version's own requests are asked: nobody sent those.
    var keepsLines = true
    /// The script that runs, which names the positions in its log lines.
    var script: Script?
    /// Where to report that a call has logged more than its limits allow.
    var debugLog: LogRing?

    init(_ log: LogRing, tables: [LookupTable] = []) {
        self.log = log
        self.tables = tables
    }

    /// The guest went on after it had been told to stop.
    var isExceeded: Bool { call.isExceeded }
    /// The guest was ended because its time was over.
    var isLate: Bool { call.isLate }

    /// Before each call.
    func begin(
        _ base: UnsafeMutablePointer<UInt8>,
        _ count: Int,
        _ limits: CallLimits,
        growing: wasmtime_memory_t? = nil
    ) {
        call = unsafe Call(
            base: base,
            bytesCount: count,
            callsLeft: limits.hostCalls,
            logBytesLeft: limits.logBytes,
            allowance: limits.deadlineNanos,
            growing: growing
        )
    }

    /// The memory of the guest that is calling the host.
    func memory(of caller: OpaquePointer?) -> UnsafeMutableRawBufferPointer {
        var count: Int = call.bytesCount
        if var memory = call.growing {
            count = unsafe wasmtime_memory_data_size(wasmtime_caller_context(caller), &memory)
        }
        return unsafe UnsafeMutableRawBufferPointer(start: call.base, count: count)
    }

    /// Charges the call for work in the host, which no deadline interrupts; false if too much.
    func mayCompute(bytes: Int) -> Bool {
        call.computedBytes += UInt64(bytes + Limits.computationBaseBytes)
        return call.computedBytes <= call.allowance
    }

    /// Asked at each tick from about the deadline on: whether the guest may go on.
    ///
    /// A loop that the kernel kept waiting has used none of it, and must not deny mail for that. So
    /// the first time starts a count of processor time, and the guest ends once it has really run
    /// for its whole deadline after that, or has asked too often.
    func mayGoOn() -> Bool {
        let now: UInt64 = nanosecondsNow(CLOCK_THREAD_CPUTIME_ID)
        call.extensions += 1
        let first = call.passedNanos ?? now
        call.passedNanos = first
        call.isLate =
            now - first >= call.allowance
            || call.extensions > Limits.deadlineExtensionsCount
        return !isLate
    }

    /// `log(level, pointer, length)`; the trap to raise, or nil and the result.
    fileprivate func log(_ level: Int32, _ pointer: UInt32, _ count: UInt32) -> (UInt8?, Int32) {
        call.callsLeft -= 1
        if call.callsLeft < -1 {
            call.isExceeded = true
            return (UInt8(QUELL_TRAP_UNREACHABLE), 0)
        }
        if call.callsLeft < 0 { return dropLine(over: "host_calls") }
        guard let base = unsafe call.base,
            UInt64(pointer) + UInt64(count) <= UInt64(call.bytesCount)
        else { return (UInt8(QUELL_TRAP_BOUNDS), 0) }
        guard (0...4).contains(level) else { return (nil, -1) }
        guard Int(count) <= call.logBytesLeft else { return dropLine(over: "log_bytes") }
        call.logBytesLeft -= Int(count)
        guard keepsLines else { return (nil, 0) }
        let text = unsafe UnsafeBufferPointer(start: base + Int(pointer), count: Int(count))
        let line: [UInt8] = unsafe Array(text.prefix(Limits.logLineBytes))
        let memory = unsafe UnsafeBufferPointer(start: base, count: call.bytesCount)
        let placed: [UInt8]? = unsafe script?.logLine(line, memory: memory)
        log.append(level, placed ?? line, most: Limits.placedLogLineBytes)
        return (nil, 0)
    }

    private func dropLine(over limit: String) -> (UInt8?, Int32) {
        if keepsLines {
            debugLog?.note("dropped log lines of a call; raise `limits.\(limit)` in function.yaml")
        }
        return (nil, -4)
    }
}

/// Linker and pre-instance of one version on one thread.
@safe final class Linkage {
    let module: CompiledModule
    let host: HostContext
    private let linker: OpaquePointer
    private let pre: OpaquePointer

    init(_ module: CompiledModule, _ spec: FunctionSpec, _ log: LogRing, tables: [LookupTable])
        throws(LoadError)
    {
        let host = HostContext(log, tables: tables)
        guard let linker = unsafe wasmtime_linker_new(module.engine.shared.pointer) else {
            throw .engine("no linker")
        }
        var pre: OpaquePointer?
        do throws(LoadError) {
            // The JavaScript engine imports all of them, and is told which it may call.
            for capability in Capability.allCases
            where spec.capabilities.contains(capability) || module.runsScripts {
                unsafe try Linkage.define(
                    capability.rawValue,
                    parametersCount: capability.parametersCount,
                    Linkage.callback(of: capability),
                    in: linker,
                    host
                )
            }
            if module.runsScripts {
                unsafe try Linkage.define(
                    "canonical_address",
                    parametersCount: 4,
                    { env, caller, values, _ in unsafe canonicalAddress(env, caller, values) },
                    in: linker,
                    host
                )
            }
            if let failed = unsafe wasmtime_linker_instantiate_pre(
                linker,
                module.shared.pointer,
                &pre
            ) {
                throw .undeclaredImport(unsafe message(taking: failed))
            }
        } catch {
            unsafe wasmtime_linker_delete(linker)
            throw error
        }
        guard let pre = unsafe pre else {
            unsafe wasmtime_linker_delete(linker)
            throw .engine("no pre-instance")
        }
        self.module = module
        self.host = host
        unsafe self.linker = unsafe linker
        unsafe self.pre = unsafe pre
    }

    deinit {
        unsafe wasmtime_instance_pre_delete(pre)
        unsafe wasmtime_linker_delete(linker)
    }

    /// A fresh instance in a store.
    func instantiate(_ context: OpaquePointer) throws(CallFailure) -> wasmtime_instance_t {
        var instance = wasmtime_instance_t()
        var trap: OpaquePointer?
        let failed = unsafe wasmtime_instance_pre_instantiate(pre, context, &instance, &trap)
        if let failed = unsafe failed {
            unsafe wasmtime_error_delete(failed)
            throw .unavailable
        }
        if let trap = unsafe trap {
            unsafe wasm_trap_delete(trap)
            throw .trap
        }
        return instance
    }

    /// Ends the calls of a store whose time is over.
    func watch(_ store: OpaquePointer) {
        let env = unsafe Unmanaged.passUnretained(host).toOpaque()
        unsafe wasmtime_store_epoch_deadline_callback(
            store,
            { _, env, ticks, _ in unsafe deadlinePassed(env, ticks) },
            env,
            nil
        )
    }

    private static func define(
        _ name: String,
        parametersCount: Int,
        _ callback: wasmtime_func_unchecked_callback_t,
        in linker: OpaquePointer,
        _ host: HostContext
    ) throws(LoadError) {
        let type = unsafe functionType(parametersCount: parametersCount)
        defer { unsafe wasm_functype_delete(type) }
        // The linker dies before the context: both belong to one Linkage.
        let env = unsafe Unmanaged.passUnretained(host).toOpaque()
        let failed = unsafe wasmtime_linker_define_func_unchecked(
            linker,
            "quell1",
            6,
            name,
            name.utf8.count,
            type,
            callback,
            env,
            nil
        )
        if let failed = unsafe failed { throw .engine(unsafe message(taking: failed)) }
    }

    private static func callback(of capability: Capability) -> wasmtime_func_unchecked_callback_t {
        switch capability {
        case .log: return { env, _, values, _ in unsafe logCalled(env, values) }
        case .lookup: return { env, caller, values, _ in unsafe lookupCalled(env, caller, values) }
        case .digest:
            return { env, caller, values, _ in unsafe compute(.digest, env, caller, values) }
        case .hmac:
            return { env, caller, values, _ in unsafe compute(.hmac, env, caller, values) }
        case .verify:
            return { env, caller, values, _ in unsafe compute(.verify, env, caller, values) }
        case .classifyBounce:
            return { env, caller, values, _ in
                unsafe compute(.classifyBounce, env, caller, values)
            }
        }
    }

    /// (i32, ...) -> i32
    private static func functionType(parametersCount: Int) -> OpaquePointer? {
        var parameters = unsafe wasm_valtype_vec_t()
        var results = unsafe wasm_valtype_vec_t()
        let kind = UInt8(QUELL_KIND_I32)
        unsafe wasm_valtype_vec_new(
            &parameters,
            parametersCount,
            (0..<parametersCount).map { _ in unsafe wasm_valtype_new(kind) }
        )
        unsafe wasm_valtype_vec_new(&results, 1, [wasm_valtype_new(kind)])
        return unsafe wasm_functype_new(&parameters, &results)
    }
}

/// From wasm into the host: three numbers in, one out.
private func logCalled(
    _ env: UnsafeMutableRawPointer?,
    _ values: UnsafeMutablePointer<wasmtime_val_raw_t>?
) -> OpaquePointer? {
    guard let env = unsafe env, let values = unsafe values else {
        return unsafe wasmtime_trap_new_code(UInt8(QUELL_TRAP_UNREACHABLE))
    }
    let host = unsafe Unmanaged<HostContext>.fromOpaque(env).takeUnretainedValue()
    let (trap, result) = unsafe host.log(
        values[0].i32,
        UInt32(bitPattern: values[1].i32),
        UInt32(bitPattern: values[2].i32)
    )
    if let trap { return unsafe wasmtime_trap_new_code(trap) }
    unsafe values[0].i64 = Int64(UInt32(bitPattern: result))
    return nil
}

/// The deadline of the call that runs has passed; an error ends it.
private func deadlinePassed(
    _ env: UnsafeMutableRawPointer?,
    _ ticks: UnsafeMutablePointer<UInt64>?
) -> OpaquePointer? {
    guard let env = unsafe env, let ticks = unsafe ticks else {
        return unsafe wasmtime_error_new("no context")
    }
    let host = unsafe Unmanaged<HostContext>.fromOpaque(env).takeUnretainedValue()
    guard host.mayGoOn() else { return unsafe wasmtime_error_new("the deadline has passed") }
    unsafe ticks.pointee = 1
    return nil
}
