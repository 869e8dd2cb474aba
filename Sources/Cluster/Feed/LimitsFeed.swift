// Bounds of the feed's cursors.

extension Limits {
    /// The most rows, of 36 bytes each, that a node keeps for readers from other nodes.
    ///
    /// A voter that runs for a year needs about 300. The limit allows for five voters that restart
    /// every month.
    static let feedCutsCount = 4_096
    /// Neighbouring rows are at most their age divided by this number apart.
    ///
    /// A larger number needs more rows, and repeats fewer entries to a reader that was away.
    static let feedCutAgeShare: UInt64 = 16
    /// Milliseconds after which every node has heard of a voter's new run.
    static let feedLifeMillis: UInt64 = 60_000
    /// The number of recent held sets that a node keeps to compare with the voters' sets.
    ///
    /// A voter that lags further behind gets no rows until it has caught up.
    static let feedNotesCount = 64
}
