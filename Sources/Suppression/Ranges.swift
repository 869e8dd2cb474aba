// Numbers that come from elsewhere, a peer, a disk or a signed setting, and are counted on from:
// one range each, checked where bytes become numbers.
//
// Behind the check `+ 1` cannot trap. A number near 2^64 is malformed, as a name that is too long
// is: added to, it would end every node that hears of it, and each of them again at its next start.

extension Limits {
    /// Sequence numbers, of one life's writes and of the own log, end below this.
    ///
    /// That is 890 years at 10,000 a second. 65,536 intervals of that length still have a sum below
    /// 2^64.
    public static let sequencesEnd: UInt64 = 1 << 48
    /// Generations of a register end below this.
    ///
    /// The high half is left to whoever numbers eras by
    /// seconds, until the year 2106; 2^32 generations of the last one stay free.
    public static let generationsEnd: UInt64 = 0xFFFF_FFFF_0000_0000
}

extension ByteCursor {
    /// Reads the number of a write; 0 names none.
    public mutating func sequence(_ bytes: Span<UInt8>) throws(DecodeError) -> UInt64 {
        try u64(bytes, below: Limits.sequencesEnd)
    }

    /// Reads the generation of a register; 0 comes before the first.
    public mutating func generation(_ bytes: Span<UInt8>) throws(DecodeError) -> UInt64 {
        try u64(bytes, below: Limits.generationsEnd)
    }

    /// Reads a number that must be smaller than `end`.
    public mutating func u64(
        _ bytes: Span<UInt8>,
        below end: UInt64
    ) throws(DecodeError) -> UInt64 {
        let number = try u64(bytes)
        guard number < end else { throw .malformed }
        return number
    }
}
