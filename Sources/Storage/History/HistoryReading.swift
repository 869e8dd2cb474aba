// Reads the tables `history` and `evidence` for repair, range by range.
//
// A row with a wrong checksum counts as absent. Its key may be the corrupt part, and then it is out
// of order and can mislead LMDB's search. So a walk never trusts such a key, and starts from the
// last intact row before its range.

public import Suppression

extension Store {
    /// Summarizes the first rows of a range.
    ///
    /// The summary's range ends at the next row.
    public func historySummary(
        of range: HistoryRange,
        rowsCount: Int
    ) throws(StorageError) -> (summary: HistorySummary, hasDamage: Bool) {
        let state: StateFile = try openState()
        let snapshot = try Snapshot(state.environment)
        var end: [UInt8] = range.end
        var count: Int = 0
        var digest: UInt64 = 0
        let hasDamage: Bool = try snapshot.walk(range, state.tables) { table, key, value in
            guard count < rowsCount else {
                end = [table] + key.copied
                return false
            }
            count += 1
            digest &+= value.word(at: value.count - 8)
            return true
        }
        let read = HistoryRange(start: range.start, end: end)
        return (HistorySummary(range: read, count: count, digest: digest), hasDamage)
    }

    /// Reads about `bytes` of the first rows of a range, and says where it stopped.
    ///
    /// Rows of erased recipients are left out: release 0.1.0 did not delete them.
    public func historyRows(
        in range: HistoryRange,
        bytes: Int
    ) throws(StorageError) -> (rows: [HistoryRow], end: [UInt8], hasDamage: Bool) {
        let state: StateFile = try openState()
        let snapshot = try Snapshot(state.environment)
        let read = try snapshot.rows(in: range, bytes: bytes, state.tables)
        var rows: [HistoryRow] = []
        for row in read.rows {
            let person: Person = try row.recordKey().person
            guard let erasures = try snapshot.erasures(of: person, state.tables) else { continue }
            rows.append(HistoryRow(position: row.position, value: row.value, erasures: erasures))
        }
        return (rows, read.end, read.hasDamage)
    }

    /// The writes that the state shows, as opposed to those that are only in the log.
    public func checkpointedWrites() throws(StorageError) -> HeldSet {
        try openState().heldSet().0
    }

    /// The time from which this node's history is complete; nil before the first checkpoint.
    public func historyFromMillis() throws(StorageError) -> UInt64? {
        let state: StateFile = try openState()
        var buffer: Unsealed = Unsealed()
        let snapshot = try Snapshot(state.environment)
        let found = try snapshot.read(
            MetaName.historyFrom.key,
            in: state.tables.meta,
            into: &buffer
        )
        return try metaNumber(found, buffer, .historyFrom)
    }

    private func openState() throws(StorageError) -> StateFile {
        guard let files else { throw .unsupported("the store is closed: open it again") }
        return files.state
    }
}

extension Snapshot {
    /// What is stored for the group to which a row belongs.
    func group(of row: HistoryRow, _ tables: StateTables) throws(StorageError) -> HistoryGroup {
        var group = HistoryGroup(key: try row.recordKey())
        for table: UInt8 in 0...1 {
            let range = HistoryRange(prefix: [table] + row.group)
            group.rows += try rows(in: range, bytes: .max, tables).rows
        }
        group.isFull = group.rows.count { $0.kind == .pastSuppression } >= Limits.pastOfMarkCount
        group.erasures = try erasures(of: group.key.person, tables)
        var buffer: Unsealed = Unsealed()
        if try read(Array(row.group), in: tables.marks, into: &buffer) == .intact {
            group.mark = decodedMark(buffer) ?? Mark()
        }
        return group
    }

    /// Nil while an erasure is active, or may be.
    fileprivate func erasures(
        of person: Person,
        _ tables: StateTables
    ) throws(StorageError) -> EndedErasures? {
        var key: [UInt8] = []
        person.erasure.encode(into: &key)
        var buffer: Unsealed = Unsealed()
        let found: Found = try read(key, in: tables.marks, into: &buffer)
        if found == .absent { return EndedErasures() }
        guard found == .intact, let mark = decodedMark(buffer), mark.suppressions.isEmpty else {
            return nil
        }
        var end: UInt64 = 0
        _ = try walk(HistoryRange(prefix: [0] + key), tables) { _, key, value in
            do { try buffer.open(key: key, value: value) } catch { return true }
            end = max(end, PastSuppression(buffer)?.liftedMillis ?? 0)
            return true
        }
        let removed: [UInt8] = mark.covered.flatMap(\.key)
        let fingerprint: UInt64 = SipHash.checksum.hash(removed.span) | 1
        return EndedErasures(fingerprint: fingerprint, endMillis: end > 1 ? end : 0)
    }

    fileprivate func rows(
        in range: HistoryRange,
        bytes: Int,
        _ tables: StateTables
    ) throws(StorageError) -> (rows: [HistoryRow], end: [UInt8], hasDamage: Bool) {
        var rows: [HistoryRow] = []
        var end: [UInt8] = range.end
        var left: Int = bytes
        let hasDamage: Bool = try walk(range, tables) { table, key, value in
            let position: [UInt8] = [table] + key.copied
            guard left > 0 else {
                end = position
                return false
            }
            let row = HistoryRow(position: position, value: Array(value.copied.dropLast(8)))
            rows.append(row)
            left -= row.byteCount
            return true
        }
        return (rows, end, hasDamage)
    }

    /// Calls `body` with table, key and checksummed value of each intact row until it returns
    /// false.
    ///
    /// Returns whether a corrupt row was passed.
    fileprivate func walk(
        _ range: HistoryRange,
        _ tables: StateTables,
        _ body: (UInt8, Span<UInt8>, Span<UInt8>) -> Bool
    ) throws(StorageError) -> Bool {
        var goesOn: Bool = true
        var damagedCount: Int = 0
        for part in range.parts(tables) where goesOn {
            let cursor = try self.cursor(part.table)
            damagedCount += try cursor.walk(part, deletesDamaged: false) { key, value in
                guard HistoryRow.isKnown(table: part.number, keyBytes: key.count) else {
                    return true
                }
                goesOn = body(part.number, key, value)
                return goesOn
            }
        }
        return damagedCount > 0
    }
}

/// The keys of a range that lie in one table.
struct HistoryTablePart {
    let number: UInt8
    let table: Table
    /// Empty for the table's first key.
    let start: [UInt8]
    /// Nil for the table's end.
    let end: [UInt8]?
}

extension HistoryRange {
    /// All positions that begin with `prefix`.
    fileprivate init(prefix: [UInt8]) {
        let rest = [UInt8](repeating: 0xFF, count: HistoryRow.positionBytes + 1 - prefix.count)
        self.init(start: prefix, end: prefix + rest)
    }

    func parts(_ tables: StateTables) -> [HistoryTablePart] {
        let both: [(number: UInt8, table: Table)] = [(0, tables.history), (1, tables.evidence)]
        return both.filter { start[0] <= $0.number && $0.number <= end[0] }.map { number, table in
            HistoryTablePart(
                number: number,
                table: table,
                start: start[0] == number ? Array(start.dropFirst()) : [],
                end: end[0] == number ? Array(end.dropFirst()) : nil
            )
        }
    }
}

extension HistoryRow {
    /// All zeros for an entry of the audit log.
    fileprivate func recordKey() throws(StorageError) -> MarkKey {
        var cursor = ByteCursor(at: 1)
        do { return try MarkKey(position.span, at: &cursor) } catch {
            throw .corrupt("the key of a history row is too short")
        }
    }
}

extension Cursor {
    /// Calls `body` with each intact row until it returns false; returns how many were corrupt.
    func walk(
        _ part: HistoryTablePart,
        deletesDamaged: Bool,
        _ body: (Span<UInt8>, Span<UInt8>) -> Bool
    ) throws(StorageError) -> Int {
        var isDamaged: Bool = false
        var goesOn: Bool = true
        func take(_ key: Span<UInt8>, _ value: Span<UInt8>) {
            isDamaged = !key.matches(checksummed: value)
            if isDamaged || key.precedes(part.start) { return }
            if let end = part.end, !key.precedes(end) {
                goesOn = false
            } else {
                goesOn = body(key, value)
            }
        }
        var damagedCount: Int = 0
        var isThere: Bool = try moveBefore(part.start) ? next(take) : first(take)
        while isThere, goesOn {
            if isDamaged { damagedCount += 1 }
            if isDamaged, deletesDamaged { try delete() }
            isThere = try next(take)
        }
        return damagedCount
    }

    /// Moves to an intact row whose key is below `start`; false if there is none.
    private func moveBefore(_ start: [UInt8]) throws(StorageError) -> Bool {
        guard !start.isEmpty else { return false }
        var isBefore: Bool = false
        func take(_ key: Span<UInt8>, _ value: Span<UInt8>) {
            isBefore = key.precedes(start) && key.matches(checksummed: value)
        }
        var isThere: Bool = try seek(start, take)
        if !isThere { isThere = try last(take) }
        while isThere, !isBefore { isThere = try previous(take) }
        return isThere
    }
}

extension Span<UInt8> {
    fileprivate func precedes(_ other: [UInt8]) -> Bool {
        for i in 0..<Swift.min(count, other.count) where self[i] != other[i] {
            return self[i] < other[i]
        }
        return count < other.count
    }

    /// Whether the checksum at the end of `value` is right for this key.
    func matches(checksummed value: Span<UInt8>) -> Bool {
        let bytes: Int = value.count - 8
        guard bytes >= 0 else { return false }
        return value.word(at: bytes) == SipHash.checksum.hash(self, then: value, count: bytes)
    }
}
