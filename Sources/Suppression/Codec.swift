// Integers to bytes and back, big-endian, so that keys sort on disk as the values do.
//
// The reader is an index, not a view: a span cannot be stored without a lifetime, so each call
// borrows the bytes anew and the index moves. Every read is bounds-checked and refuses instead of
// trapping, because all of these bytes once lay on a disk or came from a peer.

/// Why bytes could not be read back.
public enum DecodeError: Error, Equatable {
    /// The bytes end inside a field.
    case truncated
    /// A field holds a value that no writer of any version produces.
    case malformed
    /// The checksum does not match: damage, not a newer version.
    case corrupt
}

/// A position in bytes that are being decoded.
public struct ByteCursor {
    /// Offset of the next unread byte.
    public var offset: Int

    /// Starts at `offset`.
    public init(at offset: Int = 0) { self.offset = offset }

    /// Bytes left to read.
    public func remaining(_ bytes: Span<UInt8>) -> Int { bytes.count - offset }

    /// Reads one byte.
    public mutating func u8(_ bytes: Span<UInt8>) throws(DecodeError) -> UInt8 {
        guard offset < bytes.count else { throw .truncated }
        defer { offset += 1 }
        return bytes[offset]
    }

    /// Reads two bytes, big-endian.
    public mutating func u16(_ bytes: Span<UInt8>) throws(DecodeError) -> UInt16 {
        try number(bytes)
    }

    /// Reads four bytes, big-endian.
    public mutating func u32(_ bytes: Span<UInt8>) throws(DecodeError) -> UInt32 {
        try number(bytes)
    }

    /// Reads eight bytes, big-endian.
    public mutating func u64(_ bytes: Span<UInt8>) throws(DecodeError) -> UInt64 {
        try number(bytes)
    }

    /// Reads a 16-bit length, checked against `limit`, and that many bytes.
    public mutating func field(
        _ bytes: Span<UInt8>,
        limit: Int
    ) throws(DecodeError) -> [UInt8] {
        let count = Int(try u16(bytes))
        guard count <= limit else { throw .malformed }
        return try take(count, of: bytes)
    }

    /// Copies the next `count` bytes out.
    public mutating func take(
        _ count: Int,
        of bytes: Span<UInt8>
    ) throws(DecodeError) -> [UInt8] {
        guard count >= 0, count <= remaining(bytes) else { throw .truncated }
        defer { offset += count }
        return unsafe bytes.extracting(offset..<(offset + count)).withUnsafeBufferPointer {
            unsafe Array($0)
        }
    }

    /// Passes over the next `count` bytes.
    public mutating func skip(_ count: Int, of bytes: Span<UInt8>) throws(DecodeError) {
        guard count >= 0, count <= remaining(bytes) else { throw .truncated }
        offset += count
    }

    @inline(__always)
    private mutating func number<Number: FixedWidthInteger & BitwiseCopyable>(
        _ bytes: Span<UInt8>
    ) throws(DecodeError) -> Number {
        let width = MemoryLayout<Number>.size
        guard remaining(bytes) >= width else { throw .truncated }
        defer { offset += width }
        // Any bytes are a number, and the load looks at its bounds.
        return unsafe Number(
            bigEndian: bytes.bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: Number.self)
        )
    }
}

extension [UInt8] {
    /// Appends a number big-endian, all of its bytes.
    @inlinable
    public mutating func append(bigEndian value: some FixedWidthInteger & BitwiseCopyable) {
        append(atMost: MemoryLayout.size(ofValue: value)) { $0.put(bigEndian: value) }
    }

    /// Appends a 16-bit length and the bytes.
    ///
    /// - Parameter field: at most 65,535 bytes; callers check their own tighter limit first.
    public mutating func append(field: [UInt8]) {
        precondition(field.count <= Int(UInt16.max))
        append(bigEndian: UInt16(field.count))
        append(contentsOf: field)
    }
}
