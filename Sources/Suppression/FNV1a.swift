// The 64-bit FNV-1a hash, for names and checksums that need not resist an attacker. Import
// journals, Redis and forwarders' IDs store its results, so they must never change.

/// The hash of the bytes that were added so far.
public struct FNV1a {
    @usableFromInline var state: UInt64 = 0xCBF2_9CE4_8422_2325

    /// The hash of no bytes.
    @inlinable public init() {}

    /// The hash of these bytes.
    @inlinable public init(_ bytes: some Sequence<UInt8>) { for byte in bytes { add(byte) } }

    /// The hash.
    @inlinable public var value: UInt64 { state }

    /// Appends a byte.
    @inlinable public mutating func add(_ byte: UInt8) {
        state = (state ^ UInt64(byte)) &* 0x100_0000_01B3
    }
}
