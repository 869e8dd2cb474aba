// Chooses how to resolve cache misses: ask an upstream node only for verdicts (a scan), or fetch
// and cache the records (a lookup).
//
// A lookup costs both nodes many times more than a scan, and pays off only if the recipient is
// checked again within an entry's lifetime of 2 s. A batch is therefore looked up only if most of
// its recipients have missed the cache several times, and their entries would evict no others.
// Single checks are looked up while the cache is less than half full.
//
// Either choice gives a correct verdict, so a collision in the table of counts costs only time.

public import Suppression

/// Counts recent cache misses, to decide whether recipients are checked often enough to be cached.
public struct ScanPolicy: Sendable {
    /// A request with fewer cache misses than this is treated like a single check: its recipients
    /// are cached as long as the cache is less than half full.
    static let batchCount: Int = 8
    /// The number of misses after which a recipient is worth caching.
    ///
    /// The threshold keeps the recipients of a mailing list out of the cache if the list is checked
    /// only a few times: once for each of a few topics, or once before it is prepared for sending.
    static let repeatsCount: UInt16 = 4
    /// The number of slots in the table of cache misses: 32 KiB, enough to track a few thousand
    /// recipients.
    private static let slotsCount: Int = 1 << 14

    /// The table of recent cache misses; each slot has 13 bits of a recipient's hash and a 3-bit
    /// count.
    private var slots: [UInt16] = []
    private var clearedNanos: UInt64 = 0

    /// Creates a policy that has counted no cache misses yet.
    public init() {}

    /// Counts a request's cache misses, and chooses between asking an upstream node for verdicts (a
    /// scan) and fetching records to cache (a lookup).
    ///
    /// - Parameters:
    ///   - queries: the request's checks, with nil for each malformed address.
    ///   - missed: the indices of the queries that `cache` could not answer.
    ///   - cache: the entries that a lookup would add to.
    ///   - now: CLOCK_BOOTTIME.
    /// - Returns: true to ask only for verdicts, false to fetch and cache the records.
    public mutating func choosesScan(
        _ queries: [Query?],
        missed: [Int],
        in cache: Cache,
        now: UInt64
    ) -> Bool {
        let room: Int = cache.bounds.entriesCount - cache.peopleCount
        if missed.count < Self.batchCount, room > cache.peopleCount { return false }
        // Do not cache these recipients unless two entries for each would fit, because a recipient
        // may need a second entry for its mail domain.
        if room < 2 * missed.count, !cache.bugs.has(.scanEvicts) { return true }
        if slots.isEmpty || now > clearedNanos + cache.bounds.entryNanos {
            slots = Array(repeating: 0, count: Self.slotsCount)
            clearedNanos = now
        }
        var repeatedCount: Int = 0
        for at in missed {
            guard let bits = queries[at]?.person.mixedBits else { continue }
            let slot: Int = Int(truncatingIfNeeded: bits >> 48) & (Self.slotsCount - 1)
            let fingerprint: UInt16 = UInt16(truncatingIfNeeded: bits >> 32) & ~7
            let before: UInt16 = slots[slot] & ~7 == fingerprint ? slots[slot] & 7 : 0
            slots[slot] = fingerprint | min(before + 1, Self.repeatsCount)
            if before + 1 >= Self.repeatsCount { repeatedCount += 1 }
        }
        return repeatedCount * 2 <= missed.count
    }
}
