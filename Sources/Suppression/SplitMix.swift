// Chance from a seed: the same numbers on every node and in every run.
//
//     state ──► state + 0x9e37…7c15 ──► mixed(state)      2^64 numbers, then again from the start
//
// SplitMix64: Steele, Lea and Flood, "Fast Splittable Pseudorandom Number Generators" (OOPSLA
// 2014). It spreads bits evenly and keeps no secret. What it gives stands in sketches, in the
// hashes that members compare and in pinned seeds, so it may never give anything else.

/// A source of chance that can be replayed.
public struct SplitMix: RandomNumberGenerator, Sendable {
    @usableFromInline var state: UInt64

    /// Begins anywhere.
    @inlinable public init(seed: UInt64) { state = seed }

    /// The next 64 bits.
    @inlinable public mutating func next() -> UInt64 {
        state &+= 0x9e37_79b9_7f4a_7c15
        return SplitMix.mixed(state)
    }

    /// One of 0 to `count` - 1; `count` is above 0.
    @inlinable public mutating func below(_ count: Int) -> Int { Int(next() % UInt64(count)) }

    /// Spreads the bits of a number evenly, each number to another.
    @inlinable public static func mixed(_ value: UInt64) -> UInt64 {
        var mixed = value
        mixed = (mixed ^ mixed >> 30) &* 0xbf58_476d_1ce4_e5b9
        mixed = (mixed ^ mixed >> 27) &* 0x94d0_49bb_1331_11eb
        return mixed ^ mixed >> 31
    }
}
