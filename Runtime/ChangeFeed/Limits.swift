// Bounds of the change feed: unit in the name, derivation beside it.

enum Limits {
    /// Answers that follow the feed on one loop; each costs its place and what its client has not
    /// read, at most 256 KiB.
    static let followersCount = 256
    /// Lines of one answer, and then the reader asks again: 3 MB.
    static let feedLinesCount = 10_000
    /// Entries of one reply over RESP that has no COUNT: 300 KB without feedback.
    static let feedEntriesCount = 1_000
    /// Bytes of all RESP replies of one worker thread, above which no reply may grow beyond
    /// `feedEntriesCount`: about 200,000 entries.
    static let feedRepliesBytes: Int = 64 << 20
    /// Marks told in one turn, all readers together: about 1 ms.
    static let feedTurnCount = 512
    /// Steps for one command of RESP in a turn: to its place, then through what is not told.
    static let feedStepsCount = 8
    /// Seconds that an answer may stay for more: proxies cut what is silent for longer.
    static let feedWaitSeconds: UInt64 = 300
    /// Nanoseconds between two words to somebody who takes events that nothing has changed.
    static let feedFreshNanos: UInt64 = 1_000_000_000
    /// Nanoseconds between two looks at readers who were told everything: how late an answer ends.
    static let feedLookNanos: UInt64 = 50_000_000
    /// Nanoseconds for a reader to get its place: ten rounds of questions to the voters.
    static let feedArrivalNanos: UInt64 = 5_000_000_000
    /// Nanoseconds that a tenant's settings may take to become durable and reach a worker thread.
    static let feedUnknownTenantNanos: UInt64 = 2_000_000_000
    /// Nanoseconds without a reader after which a loop hears no more news.
    static let feedIdleNanos: UInt64 = 60_000_000_000
    /// Bytes behind a cursor that are looked at: a dot, and 60 bytes as hexadecimal digits.
    static let cursorSealBytes = 121
}
