// Bounds of what a node does for and with its peers.

extension Limits {
    /// Bytes of one message: a frame of a link carries 1 MiB, sealing included.
    public static let messageBytes = 1 << 20
    /// Bytes of a change around what `Suppression.Limits.changeBytes` bounds: header, name, author.
    public static let changeFrameBytes = 1_024
    /// Bytes of changes after which a message ends: half a frame, so that the last one fits too.
    public static let changesMessageBytes = 512 << 10
    /// Changes in one message: a write's most, four times; 512 KiB hold about as many.
    public static let changesPerMessageCount = 4_096
    /// Ranges in one message of receipts, 32 bytes each: 128 KiB.
    public static let rangesPerMessageCount = 4_096
    /// Intervals of a held set in one message, 16 bytes each: 512 KiB, half a frame.
    public static let heldMessageIntervalsCount = 32_768
    /// Node runs in a held set that still fits into a peer message, at 36 bytes each.
    package static let runsCount: Int = 29_000

    /// Changes pushed to one peer and not yet receipted: 0.4 s of 10,000 writes a second, far more
    /// than a round trip and a commit. A peer that is further behind pulls pages instead.
    public static let pushWindowCount = 4_096
    /// Bytes of them: the same window filled with changes of 2 KiB.
    public static let pushWindowBytes = 8 << 20
    /// Changes kept in memory until the checkpoint has them, so that a relay answers a pull at once
    /// and not 100 ms later; at about 200 bytes each, 3 MB. Past it only pages give them.
    public static let recentChangesCount = 16_384

    /// Nanoseconds between two rounds of comparing held sets (DESIGN 7).
    public static let exchangeNanos: UInt64 = 200_000_000
    /// Nanoseconds by which a round may come early: half of the 100 ms between two ticks, so that a
    /// tick a hair before its time does not make a round of 300 ms out of one of 200.
    public static let exchangeSlackNanos: UInt64 = 50_000_000
    /// Nanoseconds without a word after which a linked node counts as out of reach: five exchanges,
    /// and half of the time that an acknowledgment may take.
    public static let silenceNanos: UInt64 = 1_000_000_000
    /// Peers told in one round (DESIGN 7).
    public static let exchangePeersCount = 3
    /// Nanoseconds for which a write of a linked origin may be missing before it is pulled: its
    /// push is most likely on its way, and a round trip with a commit takes far less.
    public static let pushPatienceNanos: UInt64 = 150_000_000

    /// Nanoseconds within which writes that begin to be missed share one moment: with the patience
    /// less than a round of exchanges, so that the next round finds them overdue.
    public static let doubtGrainNanos: UInt64 = 25_000_000
    /// Moments that are told apart; of more the two oldest become one, which makes the older writes
    /// wait a little longer. Sixteen grains are two rounds of exchanges.
    public static let doubtsCount = 16

    /// Writes looked up for one page: 512 KiB of the largest usual marks, about 2.5 us each.
    public static let pageDotsCount = 1_024
    /// Bytes of entries after which a page ends; the entry that crosses it is below 767 KB.
    public static let pageBytes = 256 << 10
    /// Writes that one pull asks for: what it brings counts only when it ends, so a crash repeats
    /// this much: four pages, 0.5 MB. Closing costs one commit more for it.
    public static let pullDotsCount: UInt64 = 4_096
    /// Intervals of the writes that one pull asks for.
    public static let pullIntervalsCount = 4_096
    /// Records that may wait for the checkpoint before the next page is asked for: a quarter of
    /// what Storage's overlay takes, so that opt-outs keep their room while a node catches up.
    public static let pullBacklogCount: UInt64 = 16_384
    /// Further records that a pull may add while no import uses its quarter of the overlay. A merge
    /// rewrites a leaf once for all its new records, so larger merges write less. These take 9 MB,
    /// and keep the backlog one pull below the 32,768 at which `QuellCheckpointLags` fires.
    static let pullBorrowedCount: UInt64 = 12_288
    /// Suppressions of imported lists that may wait for the checkpoint before the next page is
    /// asked for: two runs of the checkpointer, as for an import at this node.
    static let pullImportedCount: Int = 1_048_576
    /// Suppressions in lists that a donor sends from memory beside a pull's first page: 1.5 MB.
    static let pullRecentCount: Int = 65_536
    /// Nanoseconds to wait for a page, beyond the connection's lag, before another donor is tried.
    public static let pageDeadlineNanos: UInt64 = 2_000_000_000
    /// Nanoseconds of waiting and of lag from which a pull is slow. Pings are up to 1.1 s apart, so
    /// a fast line's lag stays below this.
    static let slowPageNanos: UInt64 = 1_500_000_000
    /// `pageDeadlineNanos` for a slow pull. TCP pauses for several round trips after a loss, so the
    /// pull waits as long as a silent connection stays open.
    static let slowPageDeadlineNanos: UInt64 = 5_000_000_000
    /// The most nanoseconds that lag adds to a deadline: a full queue of 2 MiB at 56 kbit/s.
    static let longestLagNanos: UInt64 = 300_000_000_000
    /// A round trip below so many nanoseconds is within one site or region.
    static let localRoundTripNanos: UInt64 = 10_000_000
    /// Pulls at once: from three slow sites, and from one nearby peer.
    static let pullsCount: Int = 4
    /// An overtaken donor resumes when none of its writes has arrived for so many times the
    /// duration of its last page.
    static let pausedPagesCount: UInt64 = 2
    /// Nanoseconds without progress after which a slow donor is forgotten: twice the 15 s in which
    /// a silent connection is closed, dialed again and established.
    static let slowDonorNanos: UInt64 = 30_000_000_000
    /// Pages that may be read for peers at once: one for each of 32 linked peers.
    public static let pageReadsCount = 32

    /// Nanoseconds between two questions to the voters: four fit into the 1 s that is aimed at.
    public static let askNanos: UInt64 = 250_000_000
    /// Questions remembered: 4 s of them; an older answer would prove too little to matter.
    public static let rememberedAsksCount = 16
    /// Answers of one voter that wait until all they name is shown: 2 s of them.
    public static let waitingConfirmationsCount = 8
    /// Steps of a voter's committed set that can be told apart: one an answer, and 32 nodes ask
    /// four times a second, so 4 s. Whoever asks about an older one is told everything.
    public static let heldStepsCount = 512
    /// Milliseconds by which a peer's stamp may lead this node's clock and still move its own.
    public static let stampLeadMillis: UInt64 = 60_000
    /// Nanoseconds within which a peer's time of day must follow this node's clock message: the
    /// second between two messages, and two for the round trip.
    public static let clockAnswerNanos: UInt64 = 3_000_000_000
    /// Milliseconds by which two times of day may differ and still agree: more than a measurement
    /// can be off.
    public static let clockToleranceMillis: UInt64 = 5_000
    /// Peers linked at once (DESIGN 7: above 32, relays).
    public static let peersCount = 64
}

/// The bounds that a simulation makes small, to reach what is behind them.
public struct Bounds: Equatable, Sendable {
    /// As `Limits.pendingChangesCount`.
    public var pendingChangesCount = Limits.pendingChangesCount
    /// As `Limits.pushWindowCount`.
    public var pushWindowCount = Limits.pushWindowCount
    /// As `Limits.pushWindowBytes`.
    public var pushWindowBytes = Limits.pushWindowBytes
    /// As `Limits.recentChangesCount`.
    public var recentChangesCount = Limits.recentChangesCount
    /// As `Limits.pageDotsCount`.
    public var pageDotsCount = Limits.pageDotsCount
    /// As `Limits.pullDotsCount`.
    public var pullDotsCount = Limits.pullDotsCount
    /// As `Limits.pullBacklogCount`.
    public var pullBacklogCount = Limits.pullBacklogCount
    /// As `Limits.pullBorrowedCount`.
    public var pullBorrowedCount: UInt64 = Limits.pullBorrowedCount
    /// As `Limits.pullImportedCount`.
    public var pullImportedCount: Int = Limits.pullImportedCount
    /// As `Limits.pullBytesPerSecond`.
    public var pullBytesPerSecond = Limits.pullBytesPerSecond
    /// As `Limits.heldStepsCount`.
    public var heldStepsCount = Limits.heldStepsCount

    /// The bounds of production.
    public init() {}
}
