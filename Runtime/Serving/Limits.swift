// Bounds of the worker threads: unit in the name, derivation beside it.

import Cluster

enum Limits {
    /// The file of an ACME challenge, which has 87 bytes.
    static let challengeBytes: Int = 4_096
    /// Challenge files that one listener of a worker thread reads at once, each with a thread.
    static let challengeReadsCount: Int = 16
    /// Requests that wait for those reads: an order has up to 100 names.
    static let challengeRequestsCount: Int = 256
    /// How long such a request waits: a busy share may need a few seconds.
    static let challengeNanos: UInt64 = 5_000_000_000
    /// Messages that wait for a serving loop: twice the writes that may wait for an acknowledgment,
    /// because each brings a change and an answer; 16,384 of 200 bytes are 3 MiB.
    static let loopMailboxCount = 2 * Cluster.Limits.waitingWritesCount
    /// Bytes of the stack of a serving loop's thread.
    static let threadStackBytes = 4 * 1_048_576
    /// API keys that a loop recognises without hashing them: senders beside one node are few.
    static let recognisedKeysCount = 8
    /// Milliseconds between looks of a cache node's loop for late answers: less than half of what
    /// it waits before it asks the other holder.
    static let cacheTickMillis: UInt64 = 20
    /// Bytes of a body at /u/: providers send 26 to 300; a valid token is never answered 413, so
    /// there is room for whatever a proxy adds.
    static let optOutBodyBytes = 65_536
    /// The most nanoseconds that one slice counts for when jobs and backlogs share time.
    ///
    /// A click in a backlog can wait that long for the jobs to catch up.
    static let longestLeadNanos: UInt64 = 20_000_000
    /// Milliseconds between looks for callers that the node loop never answered: an eighth of what
    /// they have waited by then.
    static let overdueSweepMillis: UInt64 = 500
}
