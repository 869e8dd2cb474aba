// Many small pieces into an array, with one question for room.
//
// Each `append` of an array asks whether it is shared and whether it is full, which costs more than
// writing a word. An answer or a record has dozens of pieces, and its length is known beforehand.

/// Room that was asked for at the end of an array; writing past it traps.
@safe public struct ByteWriter: ~Copyable {
    @usableFromInline let room: UnsafeMutableRawBufferPointer
    /// Bytes written so far.
    public var count: Int { written }
    @usableFromInline var written: Int = 0

    @inlinable
    init(_ room: UnsafeMutableRawBufferPointer) { unsafe self.room = room }

    /// Writes one byte.
    @inlinable @inline(__always)
    public mutating func put(byte: UInt8) { put(littleEndian: byte) }

    /// Writes a number, its highest byte first.
    @inlinable @inline(__always)
    public mutating func put(bigEndian number: some FixedWidthInteger & BitwiseCopyable) {
        put(littleEndian: number.byteSwapped)
    }

    /// Writes a number, its lowest byte first.
    @inlinable @inline(__always)
    public mutating func put<Number: FixedWidthInteger & BitwiseCopyable>(
        littleEndian number: Number
    ) {
        unsafe claim(MemoryLayout<Number>.size).storeBytes(of: number.littleEndian, as: Number.self)
    }

    /// Writes text that the program knows.
    @inlinable @inline(__always)
    public mutating func put(_ text: StaticString) {
        let length: Int = text.utf8CodeUnitCount
        unsafe claim(length).copyMemory(from: text.utf8Start, byteCount: length)
    }

    /// Writes bytes.
    @inlinable @inline(__always)
    public mutating func put(_ bytes: Span<UInt8>) {
        let place: UnsafeMutableRawPointer = unsafe claim(bytes.count)
        unsafe bytes.withUnsafeBytes { source in
            guard let start = source.baseAddress else { return }
            unsafe place.copyMemory(from: start, byteCount: source.count)
        }
    }

    /// Writes a number in decimal: 20 digits at most.
    @inlinable
    public mutating func put(digitsOf number: UInt64) {
        var (length, rest): (Int, UInt64) = (1, number)
        while rest >= 10 { (length, rest) = (length + 1, rest / 10) }
        let place: UnsafeMutableRawPointer = unsafe claim(length)
        rest = number
        for at in (0..<length).reversed() {
            unsafe place.storeBytes(of: 0x30 + UInt8(rest % 10), toByteOffset: at, as: UInt8.self)
            rest /= 10
        }
    }

    @inlinable @inline(__always)
    mutating func claim(_ length: Int) -> UnsafeMutableRawPointer {
        guard let start = unsafe room.baseAddress, unsafe length <= room.count - written else {
            preconditionFailure("more was written than there is room for")
        }
        defer { written += length }
        return unsafe start + written
    }
}

extension [UInt8] {
    /// Appends what `body` writes, which is `most` bytes or fewer.
    @inlinable @inline(__always)
    public mutating func append(atMost most: Int, _ body: (inout ByteWriter) -> Void) {
        append(addingCapacity: most) { added in
            unsafe added.withUnsafeMutableBufferPointer { room, count in
                var writer: ByteWriter = unsafe ByteWriter(UnsafeMutableRawBufferPointer(room))
                body(&writer)
                count = writer.count
            }
        }
    }
}
