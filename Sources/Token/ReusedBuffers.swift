// What lets links be made without allocating, and without retaining an object that threads share.

import Suppression

extension [UInt8] {
    /// Replaces the contents with what `body` writes, and keeps the capacity.
    @inline(__always)
    mutating func rewrite(atMost most: Int, _ body: (inout ByteWriter) -> Void) {
        removeAll(keepingCapacity: true)
        append(atMost: most, body)
    }
}

extension StaticString {
    /// One letter of an alphabet.
    @inline(__always)
    func byte(at index: Int) -> UInt8 {
        precondition(index >= 0 && index < utf8CodeUnitCount)
        return unsafe utf8Start[index]
    }
}
