// Bounds of the code that both loops use: unit in the name, derivation beside it.

import Cluster
import Storage
import Suppression

package enum Limits {
    /// Tags of one tenant that a node accepts in a UTC day; a tag for each recipient would grow
    /// the table of counts without limit.
    package static let tagsPerDayCount: Int = 1_000
    /// Bounces that one write puts on probation, two changes each: half of what a write takes.
    package static let bouncesPerWriteCount: Int = 256
    /// Changes of all tenants that one reader looks at in a turn: 50 us.
    static let feedLooksCount = 2_048
    /// Marks of the newest changes that a loop with readers keeps: 2 MiB of lists, and of single
    /// opt-outs as much as an overlay has anyway.
    static let feedTailCount = 65_536
    /// Changes that the feed keeps however few marks there are: at most 40 MB.
    static let feedKeptCount: UInt64 = 1_000_000
    /// Consents repeated in one turn of the node loop, once a majority is back: some 10 ms.
    static let feedRepeatsCount = 1_024
    /// Single opt-outs that a reader far behind is told ahead of their turn: a tenth of an answer.
    static let feedHastenedCount = 1_024
    /// Nanoseconds behind the end of the feed after which a reader is far behind.
    static let feedBehindNanos: UInt64 = 250_000_000
    /// Descriptors that we assume where the system does not say: POSIX's usual soft limit.
    static let descriptorsAtLeast = 1_024
    /// Descriptors that we ask for at most: Linux's fs.nr_open, above which no process gets more.
    static let descriptorsAtMost = 1_048_576
    /// Nanoseconds between two notes of a node's life: one small commit, and how exact its next
    /// life knows when it ended.
    package static let noteNanos: UInt64 = 10_000_000_000
    /// Nanoseconds after which a serving loop stops waiting for the node loop: the gate's deadline
    /// and as much again for a stalled disk.
    package static let answerDeadlineNanos = 2 * Cluster.Limits.acknowledgeDeadlineNanos
    /// Sweeps of a worker thread that may pass without news from the node loop.
    ///
    /// The fourth makes 2 s, after which a write times out.
    package static let silentSweeps: UInt64 = 3
    /// Imported changes that may wait for the state at once; then imports pause.
    ///
    /// Two runs of the checkpointer: one is being written while the next gathers. In the log they
    /// are 150 MB.
    static let recentChangesCount = 1_048_576
    /// Scopes and reasons of imports that are told apart until the state has them: each costs a
    /// look at a cached line for each person whom a cache node asks about meanwhile.
    static let recentSubjectsCount = 64
    /// Changes in an overlay from which on imported ones go into `recent` instead: a quarter of
    /// what it holds, so that a small import shows its reasons at once and a large one leaves room.
    static let overlayImportCount = Suppression.Limits.overlayFullCount / 4
    /// Changes in an overlay at which bulk undos wait.
    ///
    /// It is above what imports fill, so that they cannot starve an undo, and it leaves room for
    /// 16,384 writes of the API.
    static let overlayUndoCount: Int = Suppression.Limits.overlayFullCount * 3 / 8
    /// Checks of a batch answered in one turn: about 0.5 ms.
    package static let checksPerTurnCount = 512
    /// The fewest lookups that are made together; preparing that costs about one lookup.
    static let batchedLookupsCount: Int = 8
    /// The most lookups between two looks at the clock; a cold disk reads that many in parallel.
    static let lookupsPerGroupCount: Int = 64
    /// Nanoseconds after which a piece of a batch stops reading from the disk: twice what 512
    /// lookups take in the page cache.
    static let coldPieceNanos: UInt64 = 2_000_000
    /// Questions of cache nodes that a serving loop reads for at once: 512 people each, some 2 ms.
    static let readingsPerLoopCount = 8
    /// Nanoseconds after which the node loop reads for a question that a serving loop did not.
    static let readingAwayNanos: UInt64 = 200_000_000
    /// Orders that wait for the thread of functions' state: a turn of each of 256 loops, frames.
    static let stateOrdersCount = 1_024
    /// Nanoseconds after which a question that nobody has answered means no: a hundred times what
    /// it takes, on a machine that is busy.
    package static let countNanos: UInt64 = 500_000_000
    /// Scopes that a check without a topic probes in the filter, about 10 ns each.
    ///
    /// The background verification alone covers a tenant's further topics.
    static let crossCheckedScopesCount = 256
    /// Partitions that a loop verifies in one turn: half a millisecond each among 10 M records.
    static let partitionsPerTurnCount = 8
    /// Partitions that are verified for one page of a pull; the next pull asks for the rest.
    static let lostPerPageCount = 64
    /// Nanoseconds for which a collision is remembered.
    ///
    /// The recipient may opt out later, and that record may become corrupt, so this stays below the
    /// smallest staleness bound.
    static let collisionMemoryNanos: UInt64 = 1_000_000_000
    /// Collisions that a loop remembers; one occurs in about 10^8 checks.
    static let collisionsCount = 64
}
