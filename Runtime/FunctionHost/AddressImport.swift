// The import with which `message()` of "quell:test" spells an address as a node does.
//
// Only the JavaScript engine is linked to it, and only the test library calls it.

import Address
import CWasmtime

/// `canonical_address(pointer, length, output, capacity)`: the length written, or -1.
///
/// Returns the trap to raise, or nil.
func canonicalAddress(
    _ env: UnsafeMutableRawPointer?,
    _ caller: OpaquePointer?,
    _ values: UnsafeMutablePointer<wasmtime_val_raw_t>?
) -> OpaquePointer? {
    guard let env = unsafe env, let values = unsafe values else {
        return unsafe wasmtime_trap_new_code(UInt8(QUELL_TRAP_UNREACHABLE))
    }
    let host: HostContext = unsafe Unmanaged<HostContext>.fromOpaque(env).takeUnretainedValue()
    let memory: UnsafeMutableRawBufferPointer = unsafe host.memory(of: caller)
    let numbers: [Int] = (0..<4).map { unsafe Int(UInt32(bitPattern: values[$0].i32)) }
    let input: Range<Int> = numbers[0]..<numbers[0] + numbers[1]
    let output: Range<Int> = numbers[2]..<numbers[2] + numbers[3]
    let size: Int = unsafe host.memory(of: caller).count
    guard max(input.upperBound, output.upperBound) <= size else {
        return unsafe wasmtime_trap_new_code(UInt8(QUELL_TRAP_BOUNDS))
    }
    let given: [UInt8] = unsafe Array(memory[input])
    var address: CanonicalAddress = CanonicalAddress()
    var result: [UInt8] = []
    // The test's error names the address, so the cause is of no use.
    if (try? address.read(given.span)) != nil { result = address.copy() }
    let fits: Bool = !result.isEmpty && result.count <= output.count
    if fits {
        unsafe UnsafeMutableRawBufferPointer(rebasing: memory[output]).copyBytes(from: result)
    }
    unsafe values[0].i64 = Int64(fits ? UInt32(result.count) : UInt32.max)
    return nil
}
