// Erasure: while a mark of that reason stands against somebody, nothing is kept but their marks.
//
//     the mark comes     their rows of `evidence`, `history` and `events` go, in that transaction
//     while it stands    no such row is written, whoever brings it
//
// The mark is the order. It reaches every node as marks do, by push, pull, repair or a restore, so
// a node that was off erases when it learns of it, and no list of people to forget has to travel.
// A deleted tenant is erased as a whole by a replicated setting (see TenantErasure.swift).
// The index is swept afterwards, in the background: IndexRows.swift.
// What the files still hold in pages and sectors that are no longer used: Scrub.swift.

public import Suppression

extension Person {
    /// The mark that says that they asked to be forgotten.
    public var erasure: MarkKey { MarkKey(person: self, scope: .tenant, reason: .erasure) }
}

extension WriteTransaction {
    /// Whether an erasure stands; a damaged mark says no, as nothing erased comes back.
    func isErased(_ person: Person, _ tables: StateTables) throws(StorageError) -> Bool {
        try erasure(of: person, tables)?.suppressions.isEmpty == false
    }

    private func erasure(of person: Person, _ tables: StateTables) throws(StorageError) -> Mark? {
        var key: [UInt8] = []
        person.erasure.encode(into: &key)
        var buffer = Unsealed()
        guard case .intact = try read(key, in: tables.marks, into: &buffer) else { return nil }
        return decodedMark(buffer)
    }

    /// Erases where a person's erasure mark has changed from one state to the other.
    ///
    /// A node that was off may learn of an erasure and of its end at once; it erases as well.
    ///
    /// - Returns: whether it has erased.
    func erase(
        _ person: Person,
        _ passage: (before: Mark, after: Mark),
        _ tables: StateTables
    ) throws(StorageError) -> Bool {
        let wasMissed = passage.after.covered.contains { !passage.before.hasSeen($0) }
        guard wasMissed || !passage.after.suppressions.isEmpty else { return false }
        try countErasure(tables)
        try deleteEvents(of: person, tables)
        try deleteGaps(of: person, tables)
        try deleteRows(of: person, in: tables.evidence)
        try deleteRows(of: person, in: tables.history)
        return true
    }

    /// Erases everybody against whom an erasure stands: sources of a restore may differ in age.
    ///
    /// Where several were merged, an erasure that has ended takes what is dated before its end.
    func eraseAll(_ tables: StateTables, isMerged: Bool) throws(StorageError) {
        var buffer = Unsealed()
        for table in [tables.evidence, tables.history] {
            var start: [UInt8] = [0]
            while let key = try firstKey(from: start, in: table) {
                start = key + [0]
                guard key.count >= MarkKey.encodedBytes else { continue }
                var place = ByteCursor()
                let person: Person
                do { person = try MarkKey(key.span, at: &place).person } catch { continue }
                guard let mark = try erasure(of: person, tables) else { continue }
                if !mark.suppressions.isEmpty {
                    try deleteRows(of: person, in: table)
                } else if isMerged, case .intact = try read(key, in: table, into: &buffer) {
                    let millis = writtenMillis(buffer, isPast: table.dbi == tables.history.dbi)
                    if try millis < endOfErasure(of: person, tables) { try delete(key, in: table) }
                }
            }
        }
    }

    /// When a row of `history` or `evidence` was written, at the earliest.
    private func writtenMillis(_ row: Unsealed, isPast: Bool) -> UInt64 {
        if isPast {
            guard let past = PastSuppression(row) else { return 0 }
            return max(past.suppression.time.wallMillis, past.liftedMillis)
        }
        if row.keyCount == MarkKey.encodedBytes { return KeptRef(row)?.time.wallMillis ?? 0 }
        return Proof(row)?.millis ?? 0
    }

    /// When a consent ended the last erasure; the end of time where no source saw that.
    private func endOfErasure(
        of person: Person,
        _ tables: StateTables
    ) throws(StorageError) -> UInt64 {
        var prefix: [UInt8] = []
        person.erasure.encode(into: &prefix)
        var start = prefix
        var end: UInt64 = 0
        var buffer = Unsealed()
        while let key = try firstKey(from: start, in: tables.history), key.starts(with: prefix) {
            start = key + [0]
            guard case .intact = try read(key, in: tables.history, into: &buffer) else { continue }
            end = max(end, PastSuppression(buffer)?.liftedMillis ?? 0)
        }
        return end > 1 ? end : .max
    }

    private func deleteRows(of person: Person, in table: Table) throws(StorageError) {
        var prefix: [UInt8] = []
        person.encode(into: &prefix)
        while let key = try firstKey(from: prefix, in: table), key.starts(with: prefix) {
            try delete(key, in: table)
        }
    }

    func firstKey(from start: [UInt8], in table: Table) throws(StorageError) -> [UInt8]? {
        var found: [UInt8]?
        let cursor = try self.cursor(table)
        _ = try cursor.seek(start) { key, _ in found = key.copied }
        return found
    }
}

extension StateFile {
    /// Deletes some rows of a tenant's history, evidence and events; true while more may be left.
    func eraseRows(of tenant: TenantID) throws(StorageError) -> Bool {
        let transaction = try WriteTransaction(environment)
        let count: Int = try transaction.deleteRows(
            of: tenant,
            in: [tables.history, tables.evidence, tables.events],
            limit: Limits.erasedRowsCount
        )
        try transaction.countErasure(tables)
        try transaction.commit()
        return count == Limits.erasedRowsCount
    }
}

extension Store {
    /// Deletes a tenant's evidence, external IDs and history when no checkpoint is due.
    public func erase(_ tenant: TenantID) { handover.ask(.erase(tenant)) }
}

extension ReadTransaction {
    /// Whether `evidence`, `history` or `events` has a row of one of the tenant's recipients.
    public func hasPersonalRows(of tenant: TenantID) throws(StorageError) -> Bool {
        var prefix: [UInt8] = []
        prefix.append(bigEndian: tenant.raw)
        var hasRows: Bool = false
        for table in [\StateTables.evidence, \StateTables.history, \StateTables.events] {
            _ = try walk(table, after: prefix) { key, _ in
                if key.copied.starts(with: prefix) { hasRows = true }
                return false
            }
        }
        return hasRows
    }

    /// Whether an erasure stands in the state, and the state has nothing but marks of the person.
    public func isErased(_ person: Person) throws(StorageError) -> Bool {
        guard case .present(let mark) = try mark(person.erasure), !mark.suppressions.isEmpty
        else { return false }
        var prefix: [UInt8] = []
        person.encode(into: &prefix)
        var hasRows = false
        for table in [\StateTables.evidence, \StateTables.history] {
            _ = try walk(table, after: prefix) { key, _ in
                if person.starts(key) { hasRows = true }
                return false
            }
        }
        return !hasRows
    }

    /// The tenants that have marks.
    public func tenants() throws(StorageError) -> [TenantID] {
        var all: [TenantID] = []
        var next: UInt64? = 0
        while let lowest = next.take() {
            var start: [UInt8] = []
            start.append(bigEndian: lowest)
            try walkMarks(from: start) { key, _ in
                guard key.count >= 8 else { return true }
                let id: UInt64 = key.copied.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
                all.append(TenantID(raw: id))
                if id < .max { next = id + 1 }
                return false
            }
        }
        return all
    }
}

extension Span<UInt8> {
    /// The bytes, to keep beyond their transaction.
    var copied: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(count)
        for i in indices { bytes.append(self[i]) }
        return bytes
    }
}
