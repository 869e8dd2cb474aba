// Bounds of imports: unit in the name, derivation beside it.

enum Limits {
    /// Rows in one part of an import: one record of the log, 8 KB, and 0.1 ms of the node loop.
    static let importPartCount = 512
    /// Rejected rows that an answer lists, 100 bytes each; `invalid` counts all of them.
    static let importRejectedCount = 10_000
    /// Milliseconds between offers of a part that the node loop was too busy for.
    static let importRetryMillis: UInt64 = 20
    /// Nanoseconds without an acknowledged part after which an import is given up: a run of the
    /// checkpointer among 10 M marks takes seconds, a stalled disk tens of them.
    static let importSilenceNanos: UInt64 = 60_000_000_000
    /// Imports at once on one loop; one tenant has 16 of them at most, and fewer beside others.
    ///
    /// Each holds a window of its connection and `importPartsCount` parts of 8 KB at most: 4 MiB in
    /// all.
    static let importsCount = 32
    /// Parts of one tenant's imports on their way, all together.
    ///
    /// Four commits are filled while four are written. Each import has one at the least.
    static let importPartsCount = 8
    /// Rows that one turn of a loop reads, all imports together: about 0.5 ms, which is what a
    /// check of another client may have to wait for.
    static let importRowsPerTurnCount = 512
}
