// Limits for cache nodes and for the upstream nodes that serve them.

/// The limits that a simulation can lower; cache nodes and upstream nodes must use the same ones.
public struct CacheBounds: Equatable, Sendable {
    /// The staleness bound: the greatest age of the data behind an `allow`, in nanoseconds.
    public var stalenessNanos: UInt64 = 60_000_000_000
    /// See `Limits.entryNanos`.
    public var entryNanos = Limits.entryNanos
    /// See `Limits.interestNanos`; 0 turns notifications off.
    public var interestNanos = Limits.interestNanos
    /// See `Limits.feedSilenceNanos`.
    public var silenceNanos = Limits.feedSilenceNanos
    /// See `Limits.hedgeNanos`.
    public var hedgeNanos = Limits.hedgeNanos
    /// See `Limits.lookupNanos`.
    public var lookupNanos = Limits.lookupNanos
    /// See `Limits.handoverNanos`.
    public var handoverNanos = Limits.handoverNanos
    /// See `Limits.handedCount`.
    public var handedCount = Limits.handedCount
    /// See `Limits.copyNanos`.
    public var copyNanos = Limits.copyNanos
    /// See `Limits.entriesCount`.
    public var entriesCount = Limits.entriesCount
    /// See `Limits.interestLinesCount`; a power of two.
    public var interestLinesCount = Limits.interestLinesCount
    /// See `Limits.registersCount`.
    public var registersCount = Limits.registersCount
    /// See `Scan.queriesCount`.
    public var scanQueriesCount: Int = Scan.queriesCount
    /// The number of hashes that scans may have in flight before further ones wait.
    ///
    /// All threads of a node share this window. It is 512 KiB, half of a connection's buffer, so
    /// that opt-outs and lookups still fit.
    public var scanWindowCount: Int = 32_768
    /// Nanoseconds after which a scan is sent once more.
    ///
    /// A full window takes 80 ms if every query needs a database lookup, and a repeat would add to
    /// that load.
    public var scanRepeatNanos: UInt64 = 200_000_000

    /// Creates the production limits.
    public init() {}
}

extension Limits {
    /// Nanoseconds for which an entry is valid, counted from its lookup.
    ///
    /// A recipient who is checked twice within 2 s is answered from memory, and a lost notification
    /// matters for at most 2 s.
    public static let entryNanos: UInt64 = 2_000_000_000
    /// Nanoseconds after a lookup for which an upstream node reports changes to the recipient.
    ///
    /// It covers an entry's lifetime on the slowest permitted clock, 2 s * 1.01 / 0.99, plus a
    /// margin.
    public static let interestNanos: UInt64 = 2_500_000_000
    /// Nanoseconds between heartbeats; with 400 connections they take less than 100 kB/s.
    public static let beatNanos: UInt64 = 250_000_000
    /// Nanoseconds of silence after which a connection's entries are invalid: two heartbeats and
    /// one network delay.
    public static let feedSilenceNanos: UInt64 = 600_000_000
    /// Nanoseconds after which a lookup is also sent to the other upstream node.
    ///
    /// This is far above a round trip within a region, so it affects about one lookup in a
    /// thousand.
    public static let hedgeNanos: UInt64 = 50_000_000
    /// Nanoseconds that a check may wait for a lookup before it gets `unknown`.
    ///
    /// A sender's own timeout for one check is a second or more.
    public static let lookupNanos: UInt64 = 500_000_000
    /// Nanoseconds without any answer after which a cache node asks for the age of the lease.
    ///
    /// In between, clock drift makes heartbeats seem older than they are, by up to 2% of this time.
    public static let proofNanos: UInt64 = 5_000_000_000
    /// Nanoseconds for which a disconnected upstream node's clock is remembered.
    ///
    /// By then, drift could hide a pause of 0.6 s, which equals `feedSilenceNanos`.
    public static let clockMemoryNanos: UInt64 = 30_000_000_000
    /// The age of a lease, in nanoseconds, above which the cache node prefers a fresher upstream
    /// node: eight missed confirmations.
    public static let restNanos: UInt64 = 2_000_000_000
    /// Nanoseconds without a lease after which a cache node replaces an upstream node.
    ///
    /// A starting cluster gets its first lease sooner.
    public static let unprovedNanos: UInt64 = 10_000_000_000
    /// The most entries in one thread's cache; 20,000 misses a second for 2 s need 40,000.
    public static let entriesCount = 131_072
    /// Bytes per entry: a slot in a half-full table, and one record.
    public static let entryBytes = 512
    /// Nanoseconds after which a forwarded write is sent again, and stored on two disks if its
    /// policy permits.
    ///
    /// It is half of the time for which an upstream node waits for the voters.
    ///
    /// After twice this time without an acknowledgment, the write is refused.
    public static let handoverNanos: UInt64 = 1_000_000_000
    /// The most writes without a waiting client that are in flight to one upstream node.
    ///
    /// At about 200 bytes each, they use little of the connection's buffer or the node's write
    /// queue.
    public static let handedCount = 64
    /// Nanoseconds after which a node that keeps a copy of a write submits the write itself.
    ///
    /// It waits this long because submitting can create a duplicate, and a running cache node has
    /// retried ten times by then.
    public static let copyNanos: UInt64 = 10_000_000_000
    /// The most writes, of about 200 bytes each, that a node keeps until they are durable.
    ///
    /// At 100 opt-outs a second that is more than a minute without any voter.
    public static let owedWritesCount = 8_192
    /// The most acknowledged opt-outs that a thread remembers in addition to its entries: 1,000 a
    /// second for a minute.
    public static let promisesCount = 65_536
    /// The number of upstream nodes to which a cache node connects.
    public static let holdersCount = 2
    /// The most recipients in one lookup, at 24 bytes each.
    public static let lookupPeopleCount = 4_096
    /// The most bytes of records in one answer: half a frame, so that the largest record fits too.
    public static let answerBytes = 512 << 10
    /// The most records in one message: a few for each recipient of a lookup.
    public static let keyedMarksCount = 16_384
    /// The most notifications in one message: as many as one write of an import has recipients.
    public static let newsCount = 1_024
    /// The bytes of settings after which a message ends.
    ///
    /// A connection's buffer holds eight such messages, and each turn sends one.
    public static let registersBytes = 128 << 10
    /// The most settings that may wait for one connection: 10 MB, or what a script adds in an hour.
    public static let owedRegistersCount = 32_768
    /// The most settings in one message; each has more than 100 bytes.
    public static let registersCount = 8_192
    /// The most connections from cache nodes that one upstream node accepts.
    ///
    /// Five upstream nodes can thus serve 1,000 cache nodes with two connections each.
    ///
    /// Cache nodes are not members, so they do not count toward `peersCount`.
    public static let guestsCount = 400
    /// The most lookups in progress for one connection; a correct cache node sends one per turn.
    public static let readingsCount = 256
    /// The lines, of eight subscriptions each, in an upstream node's `Interest` table (4 MiB).
    ///
    /// Beyond about 320,000 subscriptions, lines overflow and cause needless notifications.
    public static let interestLinesCount = 1 << 16
    /// The connections for which `interestLinesCount` is enough, at 2,000 misses a second each.
    ///
    /// The table grows with more connections, to 32 MiB for 400.
    public static let interestLinksCount = 64
    /// The exclusive bound of CLOCK_BOOTTIME readings: 146 years, so that sums cannot overflow.
    public static let clockNanosEnd: UInt64 = 1 << 62
    /// The exclusive bound of wall clock readings, the same as for a `HybridTime`'s milliseconds.
    public static let wallMillisEnd: UInt64 = 1 << 48
}
