// Purges in a simulated cluster: an operator purges three of four tenants under the usual load.
//
// Clients go on writing for the purged tenants, as outboxes and replicas would. The product's
// `PurgeProgress`, `PurgeOrders`, `PageAssembly`, `Repair` and `Holder` decide; this file models
// the storage around them. The ledger judges every check and write as in any other world, except
// that a purge order on a disk stands for each of its tenant's records.

import Suppression

@testable import Cluster

/// A rule that the simulated storage or node loop breaks, to show that the invariants notice.
enum PurgeMistake: CaseIterable {
    case lateWriteRefused, dropsOnlyOwnWrites, digestNotUpdated, damagedNodeWaits, indexNotSwept
}

extension Swarm {
    /// Seeds below this one keep the worlds that other tests rely on.
    static let firstSeedWithPurges: UInt64 = 200_000

    /// Whether tenants are purged.
    var purges: Bool { !purgeMillis.isEmpty }

    /// Adds purges to a quarter of the new seeds, and to every seed with one of their bugs.
    mutating func drawPurges(_ seed: UInt64) {
        var dice: Dice = Dice(seed: seed, .purge, 0)
        // Seeds with a seeded bug, and those that failed once, have no running clocks.
        let isNew: Bool = seed >= Self.firstSeedWithPurges && hasRunningClocks
        let hasBug: Bool = bugs.contains(where: SeededBugs.Bug.ofPurges.contains)
        if hasBug || isNew && dice.thousandths(250) { addPurges(seed) }
    }

    mutating func addPurges(_ seed: UInt64) {
        var dice: Dice = Dice(seed: seed, .purge, 1)
        let millis: UInt64 = Swarm(seed: seed).runMillis
        purgeMillis = World.purgedTenants.map { _ in dice.within(millis / 3...millis * 9 / 10) }
        purgedRowsCount = dice.one(of: [1, 2, 50])
        // An undo is judged by the records that it leaves.
        undoes = false
    }
}

extension SeededBugs.Bug {
    /// Rules of purges.
    static let ofPurges: [Self] = [
        .purgesBeforeOrderStored, .purgesBeforeWorkersKnow, .purgesOnlyOnArrival,
        .comparesWhilePurging, .comparesAcrossOrders, .comparisonOutlivesOrder, .pullBlanksPurged,
        .pullSkipsPurged, .purgedTenantVouched,
    ]
}

extension Change {
    /// The tenant that this change purges, if it is an order.
    var purgedTenant: TenantID? { register.flatMap { PurgeOrders.tenant(orderedBy: $0.name) } }
}

extension Tables {
    /// The tenant among `orders` whose content an entry of the index leads to.
    fileprivate static func owner(of target: Target, among orders: PurgeOrders) -> TenantID? {
        switch target {
        case .mark(let key): orders.contains(key.person.tenant) ? key.person.tenant : nil
        case .register(let name): orders.purgedOwner(ofSetting: name)
        case .whole(let change): orders.replacement(of: change)?.purgedTenant
        }
    }

    fileprivate mutating func sweepIndex(_ orders: PurgeOrders) {
        for (dot, target) in index {
            guard let tenant = Tables.owner(of: target, among: orders) else { continue }
            index[dot] = .register(PurgeOrders.order(for: tenant).name)
        }
    }

    fileprivate mutating func deleteSettings(of tenant: TenantID) {
        registers = registers.filter { PurgeOrders.owner(ofSetting: $0.key) != tenant }
    }

    fileprivate func hasRows(of tenant: TenantID) -> Bool {
        marks.keys.contains { $0.person.tenant == tenant }
            || registers.keys.contains { PurgeOrders.owner(ofSetting: $0) == tenant }
    }
}

extension Disk {
    /// A change as the checkpoint stores it.
    func filtered(_ change: Change) -> Change {
        if dropsOnlyOwnWrites, change.dot.origin.node != node { return change }
        return dropped.replacement(of: change) ?? change
    }

    /// Whether the disk has an opt-out, or the order that takes its place.
    func accounts(for dot: Dot, of key: MarkKey) -> Bool {
        truth.marks[key]?.hasSeen(dot) == true || truth.purged.contains(key.person.tenant)
    }

    /// Deletes up to `count` records of a tenant, the oldest recipients first, then its settings.
    fileprivate mutating func delete(_ count: Int, of tenant: TenantID, updatesDigest: Bool) {
        let keys: [MarkKey] = truth.marks.keys.filter { $0.person.tenant == tenant }
            .sorted { ($0.person.recipient.low, $0) < ($1.person.recipient.low, $1) }
        for key in keys.prefix(count) { replace(key, by: Mark(), isWritten: updatesDigest) }
        guard keys.count <= count else { return }
        state.deleteSettings(of: tenant)
        truth.deleteSettings(of: tenant)
    }
}

extension World {
    static let keptTenant: TenantID = TenantID(raw: 7)
    static let purgedTenants: [TenantID] = [8, 9, 10].map { TenantID(raw: $0) }

    /// The tenant of the n-th recipient or setting.
    func tenant(_ n: Int) -> TenantID {
        swarm.purges && n % 2 == 1 ? Self.purgedTenants[n / 2 % 3] : Self.keptTenant
    }

    // MARK: the operator

    /// Runs `quell tenant purge` at some node, while slow checks of that tenant are under way.
    func order(_ tenant: TenantID) {
        guard !isHealing else { return }
        dice = Dice(seed: seed ^ now, .purge, Int(tenant.raw))
        guard let shell = someNode(), takesWrites(shell) else {
            return timeline.at(now + 50 * millisecond, .order(tenant))
        }
        beginSlowChecks(of: tenant)
        request(shell, [.register(PurgeOrders.order(for: tenant))], .strict)
    }

    /// Repeats each purge that some node lacks, because its order may have been on a lost disk.
    func repeatPurges(at shell: Shell) {
        for tenant in Self.purgedTenants where swarm.purges && takesWrites(shell) {
            guard shells.contains(where: { !$0.disk.truth.purged.contains(tenant) }) else {
                continue
            }
            request(shell, [.register(PurgeOrders.order(for: tenant))], .strict)
        }
    }

    private func takesWrites(_ shell: Shell) -> Bool {
        shell.isUp && now >= shell.pausedUntil && stopping != shell.index
    }

    /// Every node finds the tenant of a check now, and reads the records much later.
    private func beginSlowChecks(of tenant: TenantID) {
        let optOut: OptOut? = ledger.optOuts.first {
            $0.key.person.tenant == tenant && $0.durableNanos != nil && !ledger.isNamed($0)
        }
        guard let key = optOut?.key else { return }
        let query: Query = question(0, about: key)
        for shell in shells where shell.isUp && now >= shell.pausedUntil {
            guard now >= shell.loops[0].stalledUntil else { continue }
            drain(shell, 0)
            let read: UInt64 = now + dice.within(150...450) * millisecond
            shell.loops[0].stalledUntil = read
            timeline.at(read, .slowCheck(shell.index, life: shell.life, query, askedNanos: now))
        }
        for cache in caches where cache.knows(tenant) {
            let read: UInt64 = now + dice.within(300...900) * millisecond
            timeline.at(read, .cache(.scan(cache.index, [query], askedNanos: now)))
            timeline.at(read, .cache(.check(cache.index, query, askedNanos: now)))
        }
    }

    // MARK: a node

    /// A start has read the orders.
    func openPurges(_ shell: Shell) {
        let found: PurgeOrders = shell.disk.state.purged
        shell.purges = PurgeProgress(found: found, bugs: SeededBugs(swarm.bugs))
        shell.swept = PurgeOrders()
        for loop in shell.loops.indices { shell.loops[loop].purged = found }
        if found.tenants.contains(where: shell.disk.state.hasRows(of:)) { reach(.purgeResumed) }
    }

    /// The node loop applies a committed change.
    func learnPurge(from change: Change, _ shell: Shell) {
        guard let tenant = change.purgedTenant else { return }
        if change.isNote, !shell.purges.orders.contains(tenant) { reach(.orderPulled) }
        shell.purges.learn(PurgeOrders(shell.purges.orders.tenants.union([tenant])))
    }

    /// Once a tick.
    func tickPurges(_ shell: Shell) {
        guard shell.isUp, !shell.purges.orders.isEmpty, !shell.isDiskFull else { return }
        for tenant in shell.purges.unfinished {
            if shell.disk.state.purged.contains(tenant) { shell.purges.orderStored(tenant) }
            if shell.loops.allSatisfy({ $0.purged.contains(tenant) }) {
                shell.purges.workersKnow(tenant)
            }
        }
        if swarm.purgeMistake == .damagedNodeWaits, shell.core?.isDamaged == true { return }
        for tenant in shell.purges.due where shell.isUp { deleteSome(of: tenant, shell) }
        let finished: Set<TenantID> = shell.purges.orders.tenants
            .subtracting(shell.purges.unfinished)
        if finished.contains(where: shell.disk.state.hasRows(of:)) {
            ledger.fail("purge: \(shell.name) has finished, and has rows of the tenant")
        }
        // The sweep of the index is slow, so that pulls meet entries of deleted records.
        guard finished != shell.swept.tenants, swarm.purgeMistake != .indexNotSwept,
            shell.dice.thousandths(isHealing ? 500 : 100)
        else { return }
        shell.swept = PurgeOrders(finished)
        shell.disk.state.sweepIndex(shell.swept)
        shell.disk.truth.sweepIndex(shell.swept)
    }

    private func deleteSome(of tenant: TenantID, _ shell: Shell) {
        shell.disk.dropped.insert(tenant)
        shell.disk.dropsOnlyOwnWrites = swarm.purgeMistake == .dropsOnlyOwnWrites
        if shell.disk.corrupt.keys.contains(where: { $0.person.tenant == tenant }) {
            return verify(shell)
        }
        let (storedCount, wasDamaged) = (shell.disk.state.marks.count, shell.disk.isDamaged)
        shell.disk.delete(
            isHealing ? 50 : swarm.purgedRowsCount,
            of: tenant,
            updatesDigest: swarm.purgeMistake != .digestNotUpdated
        )
        // A backup reads the state file alone.
        if shell.disk.state.marks.count < storedCount, !shell.disk.state.purged.contains(tenant) {
            ledger.fail("purge: the state of \(shell.name) has neither a record nor the order")
        }
        if shell.disk.isDamaged, !wasDamaged {
            ledger.fail("purge: \(shell.name) takes its own deletion for damage")
        }
        guard !shell.disk.truth.hasRows(of: tenant) else { return }
        shell.purges.emptied(tenant)
        reach(.purgeFinished)
    }

    // MARK: what must hold

    /// Repair never counts the records of a purged tenant as missing.
    func checkPurged(among rows: [RepairRow], _ shell: Shell) {
        guard rows.contains(where: { shell.purges.orders.contains($0.key.person.tenant) }) else {
            return
        }
        ledger.fail("purge: repair finds that \(shell.name) lacks a purged record")
    }

    /// Whether a write lost its only record before a purge, which some nodes have yet to learn of.
    func mayBeLostBeforePurge(_ dot: Dot) -> Bool {
        outcome.faults[.damage] != nil && shells.contains { ledger.isPurged(dot, on: $0.disk) }
    }

    /// What keeps the purges from being complete; nil when nothing does.
    func purgesDifference() -> String? {
        guard swarm.purges else { return nil }
        let all: PurgeOrders = PurgeOrders(Self.purgedTenants)
        for shell in shells {
            let state: Tables = shell.disk.state
            if state.purged != all { return "\(shell.name) lacks a purge order" }
            if all.tenants.contains(where: state.hasRows(of:)) || !shell.purges.unfinished.isEmpty {
                return "\(shell.name) has not finished a purge"
            }
            if state.index.values.contains(where: { Tables.owner(of: $0, among: all) != nil }) {
                return "the index of \(shell.name) leads to a purged tenant"
            }
        }
        return nil
    }
}

extension CacheShell {
    /// Whether a new request finds the tenant in this node's catalog.
    func knows(_ tenant: TenantID) -> Bool {
        tenant == World.keptTenant || registers[PurgeOrders.order(for: tenant).name] == nil
    }
}
