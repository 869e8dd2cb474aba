// Bounds of the routes for records: unit in the name, derivation beside it.

enum Limits {
    /// Nanoseconds for which an undo offers a part again: a checkpoint makes room within seconds.
    static let undoPatienceNanos: UInt64 = 30_000_000_000
    /// Nanoseconds that a request waits without any checkpoint finishing: one among 10 M records
    /// takes seconds, and tens of them on a slow disk.
    static let checkpointSilenceNanos: UInt64 = 60_000_000_000
    /// Marks of an export read in one turn: about 0.5 ms, and 64 KiB of answer.
    static let exportPerTurnCount = 256
    /// Recipients of a tenant's export that one turn reads, with about ten lookups each.
    static let historiesPerTurnCount: Int = 32
    /// Bytes after which a page of that export ends: about 2,000 recipients.
    static let historiesPageBytes: Int = 1 << 20
    /// Records that one page of recipients scans, in about 400 turns.
    static let recipientsScanCount: Int = 100_000
    /// Records after which such a page ends: about 600 KB of JSON.
    static let recipientsRowsCount: Int = 4_000
    /// Records that one request for opt-out totals reads: 1,024 turns, well within a client's 10 s.
    static let totalsPageCount: Int = 262_144
    /// Suppressions that the version of a recipient's preferences names: 45 KB of a PUT's 64 KiB.
    static let versionSuppressionsCount: Int = 1_024
    /// Suppressions that a manage link names: 44 characters each keep a URL below 2,600.
    ///
    /// With more it names records instead: at most 3 reasons in 34 scopes, 23 characters each.
    static let manageLinkSuppressionsCount: Int = 48
    /// Milliseconds for which a manage link works: 24 hours.
    static let manageLinkMillis: UInt64 = 86_400_000
    /// Drafts in one write of a change of preferences: with their evidence, at most 512 KiB.
    static let preferenceDraftsCount: Int = 128
}
