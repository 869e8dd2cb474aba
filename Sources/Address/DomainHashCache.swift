// Remembers the hashes of recent domains. Most addresses of a list share a few domains, and hashing
// one costs as much as hashing the address.

public import Suppression

/// A small cache for one thread; it compares whole domains, so it never returns a wrong hash.
public struct DomainHashCache: ~Copyable {
    /// A domain of up to 32 bytes, padded with zeros.
    fileprivate typealias Name = (UInt64, UInt64, UInt64, UInt64)

    private struct Entry {
        var name: Name = (0, 0, 0, 0)
        var generation: UInt64 = 0
        var hash: Recipient = Recipient(high: 0, low: 0)
    }

    /// 256 entries, 14 KiB; allocated on first use.
    private var entries: [Entry] = []
    private var digester: Digester?
    /// Increases when the hashing key changes, which invalidates every entry.
    private var generation: UInt64 = 0

    /// An empty cache.
    public init() {}

    /// The same as `digester.domain(of: address)`.
    public mutating func hash(of address: borrowing CanonicalAddress, _ digester: Digester)
        -> Recipient
    {
        guard let name = address.shortDomain() else { return digester.domain(of: address) }
        if digester !== self.digester {
            if entries.isEmpty { entries = Array(repeating: Entry(), count: 256) }
            self.digester = digester
            generation += 1
        }
        let slot: Int = Int(((name.0 &+ name.1 &+ name.2) &* 0x9E37_79B9_7F4A_7C15) >> 56)
        let found: Entry = entries[slot]
        if found.generation == generation, found.name == name { return found.hash }
        let hash: Recipient = digester.domain(of: address)
        entries[slot] = Entry(name: name, generation: generation, hash: hash)
        return hash
    }
}

extension CanonicalAddress {
    /// The domain as a key of the cache; nil if it is too long.
    @inline(__always)
    fileprivate func shortDomain() -> DomainHashCache.Name? {
        let range: Range<Int> = domainRange
        guard range.count <= MemoryLayout<DomainHashCache.Name>.size else { return nil }
        // The 32-byte load stays inside the block, even after the longest local part.
        let all: SIMD4<UInt64> = unsafe block.span.bytes.unsafeLoadUnaligned(
            fromByteOffset: range.lowerBound,
            as: SIMD4<UInt64>.self
        )
        @inline(__always)
        func word(_ at: Int) -> UInt64 {
            let bits: Int = 8 * max(range.count - 8 * at, 0)
            return all[at].littleEndian & (bits >= 64 ? .max : ~(UInt64.max &<< bits))
        }
        return (word(0), word(1), word(2), word(3))
    }
}
