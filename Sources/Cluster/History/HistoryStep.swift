// What one step of history repair reads and returns, and the waiting that both sides share.

public import Suppression

/// Read access to a node's tables.
///
/// Each call is bounded and returns at once.
public protocol HistoryTables {
    /// Summarizes the first rows of a range.
    ///
    /// The summary's range ends at the next row.
    func historySummary(
        of range: HistoryRange,
        rowsCount: Int
    ) throws -> (summary: HistorySummary, hasDamage: Bool)
    /// Reads about `bytes` of the first rows of a range, and says where it stopped.
    func historyRows(
        in range: HistoryRange,
        bytes: Int
    ) throws -> (rows: [HistoryRow], end: [UInt8], hasDamage: Bool)
    /// The writes that the tables show.
    func checkpointedWrites() throws -> HeldSet
    /// The time from which the history is complete.
    func historyFromMillis() throws -> UInt64?
}

/// How the comparison of history and evidence with one peer ended.
public struct HistoryComparison: Equatable, Sendable {
    /// The merge of the peer's rows on this node.
    public var here: HistoryCounts = HistoryCounts()
    /// The merge of this node's rows on the peer.
    public var there: HistoryCounts = HistoryCounts()
    /// Nothing was written.
    public let isDry: Bool
    /// Why the comparison stopped early, or why its counts may include writes in flight.
    public var failure: RepairFailure?

    /// Nothing compared yet.
    public init(isDry: Bool) { self.isDry = isDry }

    /// Rows that one of the nodes lacked, or on which they contradict each other.
    public var differences: UInt64 { here.missing + there.missing + here.conflicts }

    /// Rows written on this node.
    public var pulled: UInt64 { isDry ? 0 : here.written }

    /// Rows written on the peer.
    public var pushed: UInt64 { isDry ? 0 : there.written }

    /// Whether no difference remains.
    public var isEqual: Bool { failure == nil && (isDry ? differences : here.conflicts) == 0 }

    /// Adds a second comparison with the same peer.
    public mutating func join(_ next: HistoryComparison) {
        here.conflicts = 0
        here.add(next.here)
        there.add(next.there)
        failure = next.failure
    }
}

/// What the node must do for history repair, in this order.
public enum HistoryEffect: Equatable, Sendable {
    /// Send a request or an answer.
    case send(to: NodeID, number: UInt32, HistoryMessage)
    /// Checkpoint what the log has committed.
    case checkpoint
    /// Merge rows by `HistoryMerge`, then call `merged`.
    case merge(ticket: UInt64, [HistoryRow], isDry: Bool)
    /// Delete the rows of this range that have a wrong checksum, before any later merge.
    case deleteDamaged(HistoryRange)
    /// The history is now complete from `toMillis`, if it is still complete from `fromMillis`.
    case extend(fromMillis: UInt64, toMillis: UInt64)
    /// There is more to read: call `work` after serving other requests.
    case again
    /// The comparison that `begin` started has ended.
    case report(HistoryComparison)
}

/// The inputs and the collected effects of one step.
struct HistoryStep {
    let tables: any HistoryTables
    /// The writes that the log has committed.
    let committed: HeldSet
    let lines: Lines
    let now: RunningTime
    var lastTicket: UInt64
    var effects: [HistoryEffect] = []

    mutating func summary(
        of range: HistoryRange,
        rowsCount: Int,
        isDry: Bool
    ) throws -> HistorySummary {
        let read = try tables.historySummary(of: range, rowsCount: rowsCount)
        if read.hasDamage, !isDry { effects.append(.deleteDamaged(read.summary.range)) }
        return read.summary
    }

    /// One message's worth of the rows of ascending ranges, and the position where they end.
    mutating func rows(
        in ranges: [HistoryRange],
        isDry: Bool
    ) throws -> (rows: [HistoryRow], end: [UInt8]) {
        var rows: [HistoryRow] = []
        var end: [UInt8] = HistoryRange.all.start
        var left: Int = Limits.historyRowsBytes
        for range in ranges where left > 0 {
            let read = try tables.historyRows(in: range, bytes: left)
            if read.hasDamage, !isDry {
                effects.append(.deleteDamaged(HistoryRange(start: range.start, end: read.end)))
            }
            rows += read.rows
            end = read.end
            left -= read.rows.reduce(0) { $0 + $1.byteCount }
            if end != range.end { break }
        }
        return (rows, end)
    }

    /// The writes from which the rows that were read so far can stem.
    func shownWrites() throws -> HeldSet {
        try tables.checkpointedWrites().prefix(intervals: Limits.historyHeldIntervalsCount)
    }

    /// Orders a merge and returns its ticket.
    mutating func merge(_ rows: [HistoryRow], isDry: Bool) -> UInt64 {
        lastTicket += 1
        effects.append(.merge(ticket: lastTicket, rows, isDry: isDry))
        return lastTicket
    }
}

/// Waits until the tables show a fixed set of writes.
///
/// A peer's row stems from writes that the peer has. If this node has them too and still lacks the
/// row, the row is missing and not merely in flight.
struct HistoryWait: Sendable {
    private var writes: HeldSet
    private let end: RunningTime
    private var isCheckpointOrdered: Bool = false
    /// False once the wait has given up on some writes.
    private(set) var isExact: Bool = true

    /// The writes may arrive in the log until `end`.
    init(for writes: HeldSet, until end: RunningTime) {
        self.writes = writes
        self.end = end
    }

    mutating func isOver(_ step: inout HistoryStep) throws -> Bool {
        if !step.committed.isSuperset(of: writes) {
            guard step.now >= end else { return false }
            writes = writes.intersection(step.committed)
            isExact = false
        }
        if try step.tables.checkpointedWrites().isSuperset(of: writes) { return true }
        if !isCheckpointOrdered { step.effects.append(.checkpoint) }
        isCheckpointOrdered = true
        guard step.now >= end + Limits.historyCheckpointNanos else { return false }
        isExact = false
        return true
    }
}
