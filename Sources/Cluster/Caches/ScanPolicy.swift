// Chooses between a scan and a lookup for the queries that a request has missed.
//
// A lookup creates entries. It costs both nodes many times more than a scan, and pays off only for
// recipients who are checked again within the two seconds of an entry. So batches are scanned until
// most of their recipients have been missed several times, and they never get entries that would
// evict others. Single checks are looked up while memory is less than half full.
//
// Either choice gives a correct verdict, so a collision in the table of counts costs only time.

public import Suppression

/// Counts recent misses, and advises for or against a scan.
public struct ScanPolicy: Sendable {
    /// A request with at least this many misses is a batch.
    static let batchCount: Int = 8
    /// The number of misses after which a recipient is worth caching.
    ///
    /// It is high enough that a list which is checked for a few topics, or checked and then
    /// prepared, is still scanned.
    static let repeatsCount: UInt16 = 4
    /// Slots of the table: 32 KiB, which recognises a working set of a few thousand recipients.
    private static let slotsCount: Int = 1 << 14

    /// Each slot has a fingerprint of thirteen bits, and a count of three bits.
    private var slots: [UInt16] = []
    private var clearedNanos: UInt64 = 0

    /// A policy that has seen no miss.
    public init() {}

    /// Counts the misses of a request.
    ///
    /// - Parameters:
    ///   - queries: those of the request.
    ///   - missed: the positions that `cache` could not answer.
    ///   - cache: the entries that a lookup would add to.
    ///   - now: CLOCK_BOOTTIME.
    /// - Returns: true to scan them, false to look up their records.
    public mutating func choosesScan(
        _ queries: [Query?],
        missed: [Int],
        in cache: Cache,
        now: UInt64
    ) -> Bool {
        let room: Int = cache.bounds.entriesCount - cache.peopleCount
        if missed.count < Self.batchCount, room > cache.peopleCount { return false }
        // A recipient may need a second entry, for the domain.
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
