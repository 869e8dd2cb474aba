// Bounds of the feed of changes, as the shell tells it.

extension Limits {
    /// Answers that follow the feed on one loop; each costs its place and what its client has not
    /// read, at most 256 KiB.
    static let followersCount = 256
    /// Lines of one answer, and then the reader asks again: 3 MB.
    static let feedLinesCount = 10_000
    /// Entries of one reply over RESP: 300 KB.
    static let feedEntriesCount = 1_000
    /// Marks told in one turn, all readers together: about 1 ms.
    static let feedTurnCount = 512
    /// Changes of all tenants that one reader looks at in a turn: 50 us.
    static let feedLooksCount = 2_048
    /// Marks of the newest changes that a loop with readers keeps: 2 MiB of lists, and of single
    /// opt-outs as much as an overlay has anyway.
    static let feedTailCount = 65_536
    /// Changes that the feed keeps however few marks there are: at most 40 MB.
    static let feedKeptCount: UInt64 = 1_000_000
    /// Steps for one command of RESP in a turn: to its place, then through what is not told.
    static let feedStepsCount = 8
    /// Consents repeated in one turn of the node loop, once a majority is back: some 10 ms.
    static let feedRepeatsCount = 1_024
    /// Single opt-outs that a reader far behind is told ahead of their turn: a tenth of an answer.
    static let feedHastenedCount = 1_024
    /// Nanoseconds behind the end of the feed after which a reader is far behind.
    static let feedBehindNanos: UInt64 = 250_000_000
    /// Seconds that an answer may stay for more: proxies cut what is silent for longer.
    static let feedWaitSeconds: UInt64 = 300
    /// Nanoseconds between two words to somebody who takes events that nothing has changed.
    static let feedFreshNanos: UInt64 = 1_000_000_000
    /// Nanoseconds between two looks at readers who were told everything: how late an answer ends.
    static let feedLookNanos: UInt64 = 50_000_000
    /// Nanoseconds for a reader to get its place: ten rounds of questions to the voters.
    static let feedArrivalNanos: UInt64 = 5_000_000_000
    /// Nanoseconds without a reader after which a loop hears no more news.
    static let feedIdleNanos: UInt64 = 60_000_000_000
}
