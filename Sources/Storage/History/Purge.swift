// Deletes the rows of purged tenants, and keeps new ones out of the state.
//
//     registers                   by name, and first: without them no tenant has partial records
//     feed, counts, events, history, evidence, aside, marks          by the tenant's ID
//     meta                        history gaps, and consents that the feed has yet to report
//     index                       later, in the background (IndexRows.swift)
//     prints                      unsealed, so that the next start writes the table again
//
// The table `held` and the audit log stay. The table `requests` has only keyed digests, which
// expire after a day.
//
// The node decides when a purge may begin (Cluster's `PurgeProgress`), and the store also requires
// that it has the order. Progress is not stored: the node asks again after each start.

public import Suppression

/// The checkpointer's progress with purges.
struct Purge {
    /// The tenants whose content is dropped when it arrives.
    fileprivate(set) var orders: PurgeOrders = PurgeOrders()
    /// The tenants that may still have rows.
    fileprivate(set) var pending: Set<TenantID> = []
    fileprivate var mayHaveSettings: Bool = false
    /// The index may name a tenant even if no other table does.
    fileprivate var owesSweep: Bool = false

    /// The changes as the checkpoint stores them.
    func filtered(_ changes: ArraySlice<LoggedChange>) -> ArraySlice<LoggedChange> {
        guard !orders.isEmpty else { return changes }
        let kept: [LoggedChange] = changes.map { logged in
            guard let change = orders.replacement(of: logged.change) else { return logged }
            return LoggedChange(sequence: logged.sequence, change: change)
        }
        return kept[...]
    }

    func filtered(_ change: CountChange) -> CountChange {
        guard !orders.isEmpty, case .merge(let rows) = change else { return change }
        return .merge(rows.filter { !orders.contains(ownerOfRow: $0.key) })
    }

    func filtered(_ change: HistoryChange) -> HistoryChange {
        guard !orders.isEmpty else { return change }
        switch change {
        case .merge(let ticket, let rows, let isDry, let rule):
            let kept: [HistoryRow] = rows.filter {
                !orders.contains(ownerOfRow: Array($0.position.dropFirst()))
            }
            return .merge(ticket: ticket, kept, isDry: isDry, rule)
        case .settings(.add(let all)): return .settings(.add(all.filter(keeps(setting:))))
        case .settings(.rewrite(let all)): return .settings(.rewrite(all.filter(keeps(setting:))))
        case .settings(.verify), .deleteDamaged, .extend, .closeGaps: return change
        }
    }

    private func keeps(setting: Register) -> Bool {
        orders.purgedOwner(ofSetting: setting.name) == nil
    }
}

extension Checkpoint {
    /// Makes the replay drop what the stored orders purge; the first catalog will have them all.
    mutating func readPurgeOrders() throws(StorageError) {
        let transaction = try WriteTransaction(environment)
        var start: [UInt8] = PurgeOrders.namePrefix
        while let name = try transaction.firstKey(from: start, in: tables.registers),
            name.starts(with: PurgeOrders.namePrefix), !name.lexicographicallyPrecedes(start)
        {
            start = name + [0]
            guard let tenant = PurgeOrders.tenant(orderedBy: name) else { continue }
            if try transaction.hasPurgeOrder(of: tenant, tables) { purge.orders.insert(tenant) }
        }
    }

    /// Begins to purge those of the tenants whose order the state has.
    mutating func beginPurge(of tenants: [TenantID]) throws(StorageError) {
        let transaction = try WriteTransaction(environment)
        for tenant in tenants {
            guard try transaction.hasPurgeOrder(of: tenant, tables) else { continue }
            if purge.orders.insert(tenant) { purge.owesSweep = true }
            purge.pending.insert(tenant)
            purge.mayHaveSettings = true
        }
    }

    /// Deletes at most `limit` rows in one transaction.
    ///
    /// - Returns: the tenants that have no rows left, and the counter `erasures`.
    mutating func purgeRows(
        limit: Int = Limits.erasedRowsCount
    ) throws(StorageError) -> (emptied: [TenantID], erasuresCount: UInt64) {
        let orders: PurgeOrders = purge.orders
        let others: [Table] = [
            tables.feed, tables.counts, tables.events, tables.history, tables.evidence,
            tables.aside,
        ]
        var toggles: MarkToggles = tally.toggles
        var (left, marksCount, corruptCount): (Int, Int, Int) = (limit, 0, 0)
        var emptied: [TenantID] = []
        let transaction = try WriteTransaction(environment)
        if purge.mayHaveSettings {
            left -= try transaction.deleteSettings(purgedBy: orders, limit: left, tables)
        }
        let mayHaveSettings: Bool = left == 0
        for tenant in purge.pending.sorted() where left > 0 {
            left -= try transaction.deleteRows(of: tenant, in: others, limit: left)
            let deleted = try transaction.deleteMarks(of: tenant, limit: left, &toggles, tables)
            left -= deleted.count
            marksCount += deleted.count
            corruptCount += deleted.corruptCount
            guard left > 0 else { break }
            try transaction.deleteGaps(withPrefix: tenant.key, tables)
            emptied.append(tenant)
        }
        let keptLate: [Dot: MarkKey] = late.filter { !orders.contains($0.value.person.tenant) }
        if keptLate.count < late.count { try write(late: keptLate, transaction) }
        if let written = tally.written(after: toggles) {
            try transaction.set(written, in: tables.meta)
        }
        if marksCount > 0 { try transaction.unsealPrints(tables) }
        if left < limit || purge.owesSweep { try transaction.countErasure(tables) }
        let erasuresCount: UInt64 = try transaction.number(.erasures, in: tables.meta) ?? 0
        try transaction.commit()
        tally.apply(&toggles)
        // A corrupt row may have been another tenant's, so repair must compare the records.
        if corruptCount > 0 {
            tally.deletedCount += corruptCount
            tally.distrust()
        }
        late = keptLate
        purge.pending.subtract(emptied)
        purge.mayHaveSettings = mayHaveSettings
        purge.owesSweep = false
        return (emptied, erasuresCount)
    }
}

extension WriteTransaction {
    fileprivate func hasPurgeOrder(
        of tenant: TenantID,
        _ tables: StateTables
    ) throws(StorageError) -> Bool {
        // Only the name counts, because an earlier release's `restore` rewrites the order.
        let name: [UInt8] = PurgeOrders.order(for: tenant).name
        var buffer: Unsealed = Unsealed()
        return try read(name, in: tables.registers, into: &buffer) == .intact
    }

    /// Returns how many it has deleted; a corrupt row is left to the repair of settings.
    fileprivate func deleteSettings(
        purgedBy orders: PurgeOrders,
        limit: Int,
        _ tables: StateTables
    ) throws(StorageError) -> Int {
        var rows: [(name: [UInt8], checksum: UInt64)] = []
        do {
            var buffer: Unsealed = Unsealed()
            func take(_ key: Span<UInt8>, _ value: Span<UInt8>) {
                let name: [UInt8] = key.copied
                guard orders.purgedOwner(ofSetting: name) != nil,
                    (try? buffer.open(key: key, value: value)) != nil
                else { return }
                rows.append((name, value.word(at: value.count - 8)))
            }
            let all = try cursor(tables.registers)
            var isThere: Bool = try all.first(take)
            while isThere, rows.count < limit { isThere = try all.next(take) }
        }
        guard !rows.isEmpty else { return 0 }
        let sum: UInt64? = try settingsSum(tables)
        var (count, deletedSum): (Int, UInt64) = (0, 0)
        for row in rows {
            guard try delete(row.name, in: tables.registers) else { continue }
            count += 1
            deletedSum &+= row.checksum
        }
        if let sum { try set(.settingsSum, to: sum &- deletedSum, in: tables.meta) }
        return count
    }

    /// A corrupt row leaves the digest as it is, as in Mending.swift.
    fileprivate func deleteMarks(
        of tenant: TenantID,
        limit: Int,
        _ toggles: inout MarkToggles,
        _ tables: StateTables
    ) throws(StorageError) -> (count: Int, corruptCount: Int) {
        var row: Unsealed = Unsealed()
        var corruptCount: Int = 0
        let count: Int = try deleteRows(of: tenant, in: [tables.marks], limit: limit) {
            if RowPlace($0, $1).hasRecordSize, (try? row.open(key: $0, value: $1)) != nil {
                toggles.add(row.bytes.span, count: row.bytes.count)
            } else {
                corruptCount += 1
            }
        }
        return (count, corruptCount)
    }
}

extension Store {
    /// Drops these tenants' late writes and deletes their rows; answered by `purged`.
    ///
    /// Call it only when every worker thread knows the orders. A tenant is ignored unless the state
    /// has its order.
    public func purge(_ tenants: [TenantID]) { handover.ask(.purge(tenants)) }
}

extension PurgeOrders {
    /// What replaces an index entry that leads to a purged tenant; nil for any other entry.
    package func replacement(of target: DotTarget, at dot: Dot) -> Change? {
        guard !isEmpty else { return nil }
        let owner: TenantID?
        switch target {
        case .mark(let key): owner = key.person.tenant
        case .register(let name): owner = PurgeOrders.owner(ofSetting: name)
        case .whole(let bytes):
            guard let change = try? Change(decoding: bytes.span) else { return nil }
            return replacement(of: change)
        case .damaged: owner = nil
        }
        guard let owner, contains(owner) else { return nil }
        let order: Register = PurgeOrders.order(for: owner)
        return Change(dot: dot, time: HybridTime(raw: 0), body: .register(order))
    }
}
