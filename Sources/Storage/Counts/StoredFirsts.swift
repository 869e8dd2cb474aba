// Reads a record's `KnownFirsts` from the tables, and tracks which ones retention deletes.
//
// A suppression that is in neither the record nor its history has not been counted, unless the node
// has deleted it. An erasure leaves its own record as a trace, and retention leaves a time in
// `meta`. Without that time, a longer retention period would let repair copy a deleted row back
// from a peer, and the node would count it again.

internal import Suppression

extension KnownFirsts {
    /// Takes the times of removal from history rows, where 0 and 1 mean that there is no time.
    init(_ known: [SuppressingDot], timedBy past: [PastSuppression]) {
        let timed: [PastSuppression] = past.filter { $0.liftedMillis > 1 }
        self.init(known, removals: timed.map { (dot: $0.suppression.dot, millis: $0.liftedMillis) })
    }
}

extension WriteTransaction {
    /// The readable history rows of one record.
    func history(of key: MarkKey, _ tables: StateTables) throws(StorageError) -> [PastSuppression] {
        try rows(of: key.bytes, in: tables.history, PastSuppression.init)
    }

    /// What the node knew of a record before the history rows `added`.
    func knownFirsts(
        of key: MarkKey,
        record: Mark,
        past: [PastSuppression],
        added: [PastSuppression],
        _ tables: StateTables
    ) throws(StorageError) -> KnownFirsts {
        var known: KnownFirsts = KnownFirsts(
            record.suppressions + past.map(\.suppression),
            timedBy: past + added
        )
        if record.isEmpty, past.isEmpty { return known }
        var buffer: Unsealed = Unsealed()
        let erasure: Found = try read(key.person.erasure.bytes, in: tables.marks, into: &buffer)
        let isDamaged: Bool = try hasDamagedHistory(key, tables)
        known.isComplete = erasure == .absent && !isDamaged && past.count < Limits.pastOfMarkCount
        known.expiredMillis = countsExpiredMillis(tables)
        return known
    }

    /// Records that retention has deleted a suppression from the history.
    func noteExpired(_ one: SuppressingDot, _ tables: StateTables) throws(StorageError) {
        guard one.label.isFirst, one.time.wallMillis > countsExpiredMillis(tables) else { return }
        try set(.countsExpired, to: one.time.wallMillis, in: tables.meta)
    }

    /// Returns `UInt64.max` if the row is unreadable.
    private func countsExpiredMillis(_ tables: StateTables) -> UInt64 {
        do { return try number(.countsExpired, in: tables.meta) ?? 0 } catch { return .max }
    }

    private func hasDamagedHistory(
        _ key: MarkKey,
        _ tables: StateTables
    ) throws(StorageError) -> Bool {
        let prefix: [UInt8] = key.bytes
        var from: [UInt8] = prefix + [0]
        var buffer: Unsealed = Unsealed()
        while let next = try firstKey(from: from, in: tables.history), next.starts(with: prefix) {
            if try read(next, in: tables.history, into: &buffer) != .intact { return true }
            from = next + [0]
        }
        return false
    }
}
