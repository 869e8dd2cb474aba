// The canonical form c1 of an address, in the very block that is hashed.
//
//     0   2                         2+count
//     +---+-------------------------+----+-- ... --+-----------+
//     |c1 | canonical address       | 80 | zeros   | bits, u64 |     whole blocks of 64 bytes
//     +---+-------------------------+----+-- ... --+-----------+
//
// Two spellings of one mailbox must give one digest, or an opt-out under one is ignored under the
// other; so c1 folds case (RFC 5321 forbids it, every provider does it: it over-suppresses, the
// safe side), normalises Unicode and writes domains as A-labels. What cannot be made canonical
// safely is refused, and refused means deny. Tags (`+x`) and dots are kept: they are other
// mailboxes somewhere.
//
// The scratch already carries SHA-256's padding, because the digest is the cost of a check: the
// HMAC of an address of up to 53 bytes is then two calls of the compression function and no copy.
// `bits` counts the key block of 64 bytes that HMAC hashes first.

/// Scratch that holds the canonical form of the last address read; the first `read` allocates it.
///
/// One per serving loop, reused for every address.
public struct CanonicalAddress: ~Copyable {
    /// Bytes of "c1" in front of the address.
    static let tagBytes = 2

    /// Not an `InlineArray`, which the compiler copies whole each time that it is borrowed.
    private(set) var block: [UInt8] = []
    /// Octets of the canonical address; 0 before the first `read` and after one that threw.
    public private(set) var count = 0

    /// Holds nothing yet.
    public init() {}

    /// Whole 64-byte blocks that the padded message fills.
    var blockCount: Int { (CanonicalAddress.tagBytes + count + 9 + 63) / 64 }

    /// One of them.
    @inline(__always)
    func words(ofBlock number: Int) -> SIMD16<UInt32> {
        // Any bytes are words, and the load looks at its bounds.
        unsafe block.span.bytes.unsafeLoadUnaligned(
            fromByteOffset: 64 * number,
            as: SIMD16<UInt32>.self
        )
    }

    /// Reads an address as a caller spelled it; strips blanks around it and one pair of `<>`.
    ///
    /// A plain ASCII address allocates nothing after the first call.
    /// - Throws: why there is no canonical form; every case means `invalid`, and so deny.
    public mutating func read(_ raw: Span<UInt8>) throws(AddressError) {
        count = 0
        if block.isEmpty {
            block = Array(repeating: 0, count: Limits.blockBytes)
            block[0] = 0x63
            block[1] = 0x31
        }
        let bounds = try CanonicalAddress.trim(raw)
        if let plain = PlainAddress.write(raw, bounds, into: &block) {
            count = plain
        } else {
            let bytes = try UnusualAddress.canonical(raw, bounds)
            precondition(bytes.count <= Limits.addressBytes)
            for i in 0..<bytes.count { block[CanonicalAddress.tagBytes + i] = bytes[i] }
            count = bytes.count
        }
        pad()
    }

    /// A copy of the canonical address: for tests and for tenants that keep addresses, never for a
    /// log.
    public func copy() -> [UInt8] {
        var out: [UInt8] = []
        for i in 0..<count { out.append(block[CanonicalAddress.tagBytes + i]) }
        return out
    }

    /// An address as the caller spelled it, without the blanks and `<>` that `read` strips.
    public static func spelling(of raw: Span<UInt8>) throws(AddressError) -> [UInt8] {
        try trim(raw).map { raw[$0] }
    }

    /// Appends the canonical address, for a function that may see it.
    public func append(to bytes: inout [UInt8]) {
        let own: Span<UInt8> = block.span.extracting(droppingFirst: CanonicalAddress.tagBytes)
        unsafe own.extracting(first: count).withUnsafeBufferPointer {
            unsafe bytes.append(contentsOf: $0)
        }
    }

    /// The position of the domain in `block`.
    @inline(__always)
    var domainRange: Range<Int> {
        let end: Int = CanonicalAddress.tagBytes + count
        var start: Int = end
        while start > CanonicalAddress.tagBytes, block[start - 1] != 0x40 { start -= 1 }
        return start..<end
    }

    private mutating func pad() {
        let used = CanonicalAddress.tagBytes + count
        let end = blockCount * 64
        var bytes = block.mutableSpan
        var raw = unsafe bytes.mutableBytes
        // By words; the last may reach into the length, which is written after it.
        for at in stride(from: used, to: end - 8, by: 8) {
            let word: UInt64 = at == used ? 0x80 : 0
            raw.storeBytes(of: word.littleEndian, toByteOffset: at, as: UInt64.self)
        }
        let bits = UInt64(64 + used) * 8
        raw.storeBytes(of: bits.bigEndian, toByteOffset: end - 8, as: UInt64.self)
    }

    private static func trim(_ raw: Span<UInt8>) throws(AddressError) -> Range<Int> {
        guard raw.count <= Limits.rawBytes else { throw .tooLong }
        var bounds = unblank(raw, 0..<raw.count)
        if bounds.count >= 2, raw[bounds.lowerBound] == 0x3c, raw[bounds.upperBound - 1] == 0x3e {
            bounds = unblank(raw, (bounds.lowerBound + 1)..<(bounds.upperBound - 1))
        }
        guard !bounds.isEmpty else { throw .empty }
        return bounds
    }

    private static func unblank(_ raw: Span<UInt8>, _ bounds: Range<Int>) -> Range<Int> {
        var low = bounds.lowerBound
        var high = bounds.upperBound
        while low < high, isBlank(raw[low]) { low += 1 }
        while low < high, isBlank(raw[high - 1]) { high -= 1 }
        return low..<high
    }

    private static func isBlank(_ byte: UInt8) -> Bool {
        byte == 0x20 || byte == 0x09 || byte == 0x0d || byte == 0x0a
    }
}
