// The import `lookup(name, length, key, length, value, capacity)`, with which a guest queries the
// tables of its version. Docs/reference/abi.md specifies the results.
//
// A rule calls it for each message, so it allocates nothing. Its time is bounded by the length of a
// key, and counts toward the call's deadline like the guest's own.

import CWasmtime

/// The results other than a value's length.
private enum LookupResult {
    static let absent: Int = -1
    static let noSuchTable: Int = -2
    static let noValues: Int = -3
}

/// Runs the import; returns the trap to raise, or nil.
func lookupCalled(
    _ env: UnsafeMutableRawPointer?,
    _ caller: OpaquePointer?,
    _ values: UnsafeMutablePointer<wasmtime_val_raw_t>?
) -> OpaquePointer? {
    guard let env = unsafe env, let values = unsafe values else {
        return unsafe wasmtime_trap_new_code(UInt8(QUELL_TRAP_UNREACHABLE))
    }
    let host: HostContext = unsafe Unmanaged<HostContext>.fromOpaque(env).takeUnretainedValue()
    let memory: UnsafeMutableRawBufferPointer = unsafe host.memory(of: caller)
    func range(_ index: Int) -> Range<Int> {
        let start: Int = unsafe Int(UInt32(bitPattern: values[index].i32))
        let count: Int = unsafe Int(UInt32(bitPattern: values[index + 1].i32))
        return start..<start + count
    }
    let (name, key, out): (Range<Int>, Range<Int>, Range<Int>) = (range(0), range(2), range(4))
    guard max(name.upperBound, key.upperBound, out.upperBound) <= memory.count else {
        return unsafe wasmtime_trap_new_code(UInt8(QUELL_TRAP_BOUNDS))
    }
    let all: UnsafeBufferPointer<UInt8> = unsafe UnsafeBufferPointer(
        memory.assumingMemoryBound(to: UInt8.self)
    )
    var result: Int = LookupResult.noSuchTable
    for table in host.tables {
        guard unsafe table.isNamed(all.span.extracting(name)) else { continue }
        if !out.isEmpty, !table.hasValues {
            result = LookupResult.noValues
        } else if let slot = unsafe table.slot(of: all.span.extracting(key)) {
            guard let value = out.isEmpty ? [] : table.value(in: slot) else {
                return unsafe wasmtime_trap_new_code(UInt8(QUELL_TRAP_UNREACHABLE))
            }
            unsafe UnsafeMutableRawBufferPointer(rebasing: memory[out])
                .copyBytes(from: value.prefix(out.count))
            result = value.count
        } else {
            result = LookupResult.absent
        }
        break
    }
    unsafe values[0].i64 = Int64(UInt32(truncatingIfNeeded: result))
    return nil
}
