// Bounds of the feed's cursors.

extension Limits {
    /// Rows that a node keeps for readers that come from others.
    ///
    /// At 36 bytes each, some 300 for a voter that lives for a year; five voters that are started
    /// again each month.
    static let feedCutsCount = 4_096
    /// Rows that are neighbours are apart by one part of so many of their age at most: what is sent
    /// twice to somebody who was away, against how many rows there are.
    static let feedCutAgeShare: UInt64 = 16
    /// Milliseconds after which every node has heard of a voter's life.
    static let feedLifeMillis: UInt64 = 60_000
    /// Places of the feed that are held against what voters say: a voter that lags by more gets no
    /// rows until it has caught up.
    static let feedNotesCount = 64
}
