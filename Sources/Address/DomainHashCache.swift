// Remembers the hashes of recent domains. Most addresses of a list share a few domains, and hashing
// one costs as much as hashing the address.

public import Suppression

/// A small cache for one thread; it compares whole domains, so it never returns a wrong hash.
public struct DomainHashCache: ~Copyable {
    /// A domain of up to 32 bytes, padded with zeros.
    private typealias Name = (UInt64, UInt64, UInt64, UInt64)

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
        let start: Int = address.domainStart
        let count: Int = CanonicalAddress.tagBytes + address.count - start
        guard count <= MemoryLayout<Name>.size else { return digester.domain(of: address) }
        if digester !== self.digester {
            if entries.isEmpty { entries = Array(repeating: Entry(), count: 256) }
            self.digester = digester
            generation += 1
        }
        let name: Name = (
            address.word(at: start, bytes: count), address.word(at: start + 8, bytes: count - 8),
            address.word(at: start + 16, bytes: count - 16),
            address.word(at: start + 24, bytes: count - 24)
        )
        let slot: Int = Int(((name.0 &+ name.1 &+ name.2) &* 0x9E37_79B9_7F4A_7C15) >> 56)
        let found: Entry = entries[slot]
        if found.generation == generation, found.name == name { return found.hash }
        let hash: Recipient = digester.domain(of: address)
        entries[slot] = Entry(name: name, generation: generation, hash: hash)
        return hash
    }
}

extension CanonicalAddress {
    /// Up to eight bytes of the block as a number.
    @inline(__always)
    fileprivate func word(at offset: Int, bytes: Int) -> UInt64 {
        let all = unsafe block.span.bytes.unsafeLoadUnaligned(
            fromByteOffset: offset,
            as: UInt64.self
        )
        return all.littleEndian & ~(UInt64.max << (8 * max(bytes, 0)))
    }
}
