// The gaps of the history (Suppression's HistoryGap.swift) in the table `meta`, since format 7.
//
//     history_floor                                       floor u64 | `history_from` u64 | gaps u64
//     history_gap/ | mark key 33 B | dot 24 B | flag u8   when it was found u64
//
// The floor counts only while `history_from` has the value that it names. So whatever else changes
// or deletes that value also voids the floor and its gaps, and needs no knowledge of them.

internal import Suppression

/// The row `history_floor`.
private struct StoredFloor {
    /// The most gaps that a node lists: 6 MB, and about a second to examine them.
    static let gapsLimit: UInt64 = 65_536
    static let gapPrefix: [UInt8] = Array("history_gap/".utf8)

    var floor: HistoryFloor
    /// How many gap rows there must be.
    var gapsCount: UInt64
}

extension HistoryGap {
    fileprivate var rowKey: [UInt8] {
        var bytes: [UInt8] = StoredFloor.gapPrefix
        key.encode(into: &bytes)
        return bytes + dot.key + [isRemoval ? 1 : 0]
    }

    fileprivate init?(_ row: Unsealed) {
        do {
            let span = row.bytes.span
            var cursor = ByteCursor(at: StoredFloor.gapPrefix.count)
            let key = try MarkKey(span, at: &cursor)
            let dot = try Dot(span, at: &cursor)
            let flag: UInt8 = try cursor.u8(span)
            self.init(key: key, dot: dot, isRemoval: flag == 1, foundMillis: try cursor.u64(span))
        } catch { return nil }
    }
}

extension MarkPassage {
    /// The gaps that the merged records among the arrivals leave; nil if they cannot be listed.
    func gaps(held: HeldSet, nowMillis: () -> UInt64) -> [HistoryGap]? {
        guard arrivals.contains(where: { $0.change.isNote }) else { return [] }
        var seen: Mark = before
        var direct: Set<Dot> = []
        for (change, nth) in arrivals where !change.isNote {
            seen.merge(change.mark(nth))
            direct.insert(change.dot)
        }
        var gaps: [HistoryGap] = []
        for (change, nth) in arrivals {
            guard case .merged(let merged) = change.body else { continue }
            let left: [HistoryGap]? = HistoryGap.all(
                leftBy: merged,
                in: seen,
                held: held,
                direct: direct,
                nowMillis: nowMillis()
            )
            guard let left else { return nil }
            gaps += left
            seen.merge(change.mark(nth))
        }
        return gaps
    }
}

extension WriteTransaction {
    /// Lists gaps while `history_from` changes from one value to the other.
    ///
    /// `unlistedMillis` is the time up to which further changes may be missing; 0 if none are.
    func keep(
        _ gaps: [HistoryGap],
        moving time: (from: UInt64, to: UInt64),
        unlistedMillis: UInt64,
        _ tables: StateTables
    ) throws(StorageError) {
        let found: StoredFloor? = try storedFloor(tables)
        var stored = StoredFloor(
            floor: HistoryFloor(floorMillis: time.from, fromMillis: time.from),
            gapsCount: 0
        )
        if let found, found.floor.fromMillis == time.from {
            stored = found
        } else {
            _ = try deleteGapRows(withPrefix: [], tables)
        }
        stored.floor.fromMillis = time.to
        stored.floor.raise(to: unlistedMillis)
        for gap in gaps {
            guard try !isErased(gap.key.person, tables) else { continue }
            guard stored.gapsCount < StoredFloor.gapsLimit else {
                stored.floor.raise(to: gap.foundMillis)
                continue
            }
            var value: [UInt8] = []
            value.append(bigEndian: gap.foundMillis)
            let record = Record(key: gap.rowKey, value: value)
            if try putIfAbsent(record, in: tables.meta) { stored.gapsCount += 1 }
        }
        try store(stored, tables)
    }

    /// Deletes the gaps of an erased recipient, whose earlier history is gone on purpose.
    func deleteGaps(of person: Person, _ tables: StateTables) throws(StorageError) {
        var prefix: [UInt8] = []
        person.encode(into: &prefix)
        try deleteGaps(withPrefix: prefix, tables)
    }

    /// Deletes the gaps of the records whose keys begin with these bytes.
    func deleteGaps(withPrefix prefix: [UInt8], _ tables: StateTables) throws(StorageError) {
        let count: UInt64 = try deleteGapRows(withPrefix: prefix, tables)
        guard count > 0, var stored = try storedFloor(tables) else { return }
        stored.gapsCount &-= count
        try store(stored, tables)
    }

    /// Keeps the floor when a peer's time is adopted, unless that time is as early.
    func keepFloor(from: UInt64, to: UInt64, _ tables: StateTables) throws(StorageError) {
        guard var stored = try storedFloor(tables) else { return }
        guard stored.floor.fromMillis == from, stored.floor.floorMillis < to else {
            return try deleteFloor(tables)
        }
        stored.floor.fromMillis = to
        try store(stored, tables)
    }

    /// Nil if the row is missing or damaged.
    fileprivate func storedFloor(_ tables: StateTables) throws(StorageError) -> StoredFloor? {
        var buffer = Unsealed()
        guard try read(MetaName.historyFloor.key, in: tables.meta, into: &buffer) == .intact else {
            return nil
        }
        do {
            let span = buffer.bytes.span
            var cursor = buffer.cursor
            let floorMillis: UInt64 = try cursor.u64(span)
            let floor = HistoryFloor(floorMillis: floorMillis, fromMillis: try cursor.u64(span))
            return StoredFloor(floor: floor, gapsCount: try cursor.u64(span))
        } catch { return nil }
    }

    fileprivate func store(_ stored: StoredFloor, _ tables: StateTables) throws(StorageError) {
        var value: [UInt8] = []
        value.append(bigEndian: stored.floor.floorMillis)
        value.append(bigEndian: stored.floor.fromMillis)
        value.append(bigEndian: stored.gapsCount)
        try put(Record(key: MetaName.historyFloor.key, value: value), in: tables.meta)
    }

    fileprivate func deleteFloor(_ tables: StateTables) throws(StorageError) {
        _ = try deleteGapRows(withPrefix: [], tables)
        try delete(MetaName.historyFloor.key, in: tables.meta)
    }

    private func deleteGapRows(
        withPrefix start: [UInt8],
        _ tables: StateTables
    ) throws(StorageError) -> UInt64 {
        let prefix: [UInt8] = StoredFloor.gapPrefix + start
        var count: UInt64 = 0
        while let key = try firstKey(from: prefix, in: tables.meta), key.starts(with: prefix),
            try delete(key, in: tables.meta)
        {
            count += 1
        }
        return count
    }
}

extension StateFile {
    /// Deletes the gaps that are closed, and moves `history_from` back as far as the rest permit.
    func closeGaps(by rule: HistoryChange.GapRule) throws(StorageError) {
        guard var (stored, gaps) = try listedGaps() else { return }
        let before: HistoryFloor = stored.floor
        let open: [HistoryGap] = try openGaps(among: gaps, after: before.floorMillis, by: rule)
        stored.floor.restore(open: open)
        guard stored.floor != before || open.count < gaps.count else { return }
        let transaction = try WriteTransaction(environment)
        let kept: Set<HistoryGap> = Set(open)
        gaps.removeAll { kept.contains($0) }
        for gap in gaps { try transaction.delete(gap.rowKey, in: tables.meta) }
        stored.gapsCount = UInt64(open.count)
        try transaction.store(stored, tables)
        try transaction.set(.historyFrom, to: stored.floor.fromMillis, in: tables.meta)
        try transaction.commit()
    }

    /// Nil without a floor; deletes one that is void, or has lost a gap.
    private func listedGaps() throws(StorageError) -> (StoredFloor, [HistoryGap])? {
        let transaction = try WriteTransaction(environment)
        guard let stored = try transaction.storedFloor(tables) else { return nil }
        let gaps: [HistoryGap] = try transaction.rows(
            of: StoredFloor.gapPrefix,
            keyBytes: StoredFloor.gapPrefix.count + Proof.keyBytes + 1,
            in: tables.meta
        ) { HistoryGap($0) }
        let from: UInt64? = try transaction.number(.historyFrom, in: tables.meta)
        if from == stored.floor.fromMillis, UInt64(gaps.count) == stored.gapsCount {
            return (stored, gaps)
        }
        try transaction.deleteFloor(tables)
        try transaction.commit()
        return nil
    }

    private func openGaps(
        among gaps: [HistoryGap],
        after floorMillis: UInt64,
        by rule: HistoryChange.GapRule
    ) throws(StorageError) -> [HistoryGap] {
        guard !gaps.isEmpty else { return [] }
        let held: HeldSet = try heldSet().0
        let snapshot = try Snapshot(environment)
        var open: [HistoryGap] = []
        for gap in gaps where gap.foundMillis > floorMillis {
            var position: [UInt8] = [0]
            gap.key.encode(into: &position)
            let row = HistoryRow(position: position + gap.dot.key, value: [])
            let group: HistoryGroup = try snapshot.group(of: row, tables)
            if !rule(gap, group, held) { open.append(gap) }
        }
        return open
    }
}
