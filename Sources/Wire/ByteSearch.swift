// Where a byte stands, found eight bytes at a time.

extension Span<UInt8> {
    /// The first place of a byte, at or behind `first`; nil where it stands nowhere.
    @inlinable
    public func offset(of byte: UInt8, from first: Int = 0) -> Int? {
        let ones: UInt64 = 0x0101_0101_0101_0101
        var next: Int = first
        while next + 8 <= count {
            let word = unsafe bytes.unsafeLoadUnaligned(fromByteOffset: next, as: UInt64.self)
            let differences: UInt64 = word.littleEndian ^ (ones &* UInt64(byte))
            // The lowest byte that is zero gets its top bit; a borrow can only mark those above.
            let found: UInt64 = (differences &- ones) & ~differences & (ones << 7)
            if found != 0 { return next + found.trailingZeroBitCount / 8 }
            next += 8
        }
        while next < count, self[next] != byte { next += 1 }
        return next < count ? next : nil
    }
}
