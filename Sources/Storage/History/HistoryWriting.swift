// Writes what repair has found to the tables `history` and `evidence`.
//
// These changes run on the checkpointer's thread, the only writer of the state, so no erasure can
// come between the decision about a row and its write. They bypass the log: they are no writes of a
// client, and the log would keep a copy of the evidence that an erasure does not delete.

public import Suppression

/// A change that repair makes to the two tables, or to the settings.
public enum HistoryChange: Sendable {
    /// Chooses the rows to write, given a peer's rows of one group and this node's.
    public typealias Rule =
        @Sendable ([HistoryRow], HistoryGroup) -> (rows: [HistoryRow], counts: HistoryCounts)
    /// Says whether a gap is closed, given this node's rows of its record and its writes.
    public typealias GapRule = @Sendable (HistoryGap, HistoryGroup, HeldSet) -> Bool

    /// Merges a peer's rows, or only counts them; answered by `historyMerged`.
    case merge(ticket: UInt64, [HistoryRow], isDry: Bool, Rule)
    /// Deletes the rows of a range that have a wrong checksum.
    case deleteDamaged(HistoryRange)
    /// Moves `history_from` back, unless it has changed since repair read it.
    case extend(fromMillis: UInt64, toMillis: UInt64)
    /// Moves `history_from` back over the gaps that are closed.
    case closeGaps(GapRule)
    /// Verifies or mends the settings.
    case settings(SettingsChange)

    /// Makes the change.
    ///
    /// Without disk space it is dropped, and the next repair finds it again.
    func run(_ state: StateFile) throws(StorageError) -> [StoreEvent] {
        do throws(StorageError) {
            switch self {
            case .merge(let ticket, let rows, let isDry, let rule):
                let merged = try state.decide(rows, by: rule)
                let done: StoreEvent = .historyMerged(ticket: ticket, merged.counts)
                guard !isDry, !merged.rows.isEmpty else { return [done] }
                let raised: [CountRow] = try state.write(merged.rows)
                return raised.isEmpty ? [done] : [.counted(raised), done]
            case .deleteDamaged(let range): try state.deleteDamaged(in: range)
            case .extend(let from, let to): try state.extendHistory(from: from, to: to)
            case .closeGaps(let rule): try state.closeGaps(by: rule)
            case .settings(let change):
                return [.settingsStored(damagedCount: try change.run(state))]
            }
        } catch {
            guard !error.latches else { throw error }
            if case .settings = self { return [.settingsStored(damagedCount: nil)] }
            if case .merge(let ticket, _, _, _) = self {
                return [.historyMerged(ticket: ticket, nil)]
            }
        }
        return []
    }
}

extension Store {
    /// Queues a change; changes run in the order of these calls.
    public func change(_ change: HistoryChange) { handover.ask(.history(change)) }
}

extension StateFile {
    fileprivate func decide(
        _ offered: [HistoryRow],
        by rule: HistoryChange.Rule
    ) throws(StorageError) -> (rows: [HistoryRow], counts: HistoryCounts) {
        let snapshot = try Snapshot(environment)
        var rows: [HistoryRow] = []
        var counts: HistoryCounts = HistoryCounts()
        var rest: ArraySlice<HistoryRow> = offered[...]
        while let first = rest.first {
            let group: [HistoryRow] = Array(rest.prefix { $0.group == first.group })
            rest = rest.dropFirst(group.count)
            let merged = rule(group, try snapshot.group(of: first, tables))
            rows += merged.rows
            counts.add(merged.counts)
        }
        return (rows, counts)
    }

    /// Returns the counts that the rows have raised.
    fileprivate func write(_ rows: [HistoryRow]) throws(StorageError) -> [CountRow] {
        let transaction = try WriteTransaction(environment)
        var added: [MarkKey: [PastSuppression]] = [:]
        for row in rows {
            let record = Record(key: Array(row.position.dropFirst()), value: row.value)
            if row.kind == .pastSuppression, let past = try transaction.listPast(record, tables) {
                added[past.key, default: []].append(past)
            }
            try transaction.put(record, in: row.position[0] == 0 ? tables.history : tables.evidence)
        }
        var counts: CountBatch = CountBatch(tables)
        for (key, past) in added { try counts.add(repaired: past, of: key, transaction) }
        let raised: [CountRow] = try counts.write(transaction)
        try transaction.commit()
        return raised
    }

    fileprivate func deleteDamaged(in range: HistoryRange) throws(StorageError) {
        let transaction = try WriteTransaction(environment)
        for part in range.parts(tables) {
            let cursor = try transaction.cursor(part.table)
            _ = try cursor.walk(part, deletesDamaged: true) { _, _ in true }
        }
        try transaction.commit()
    }

    fileprivate func extendHistory(from: UInt64, to: UInt64) throws(StorageError) {
        let transaction = try WriteTransaction(environment)
        guard try transaction.number(.historyFrom, in: tables.meta) == from else { return }
        try transaction.set(.historyFrom, to: to, in: tables.meta)
        try transaction.keepFloor(from: from, to: to, tables)
        try transaction.commit()
    }
}
