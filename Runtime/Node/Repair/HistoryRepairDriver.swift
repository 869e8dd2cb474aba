// Runs the repair of history and evidence (Cluster's HistoryRepair) on the node loop.
//
// When the suppression records of a peer have been compared, the report passes through here and is
// completed with the comparison of these tables. Manual repair, scheduled repair and the check of a
// joining node therefore all cover them.

import AdminAPI
import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import NodeConfig
import Storage
import Suppression

/// The store, as `HistoryRepair` reads it.
private struct StoredHistory: HistoryTables {
    let store: Store

    func historySummary(
        of range: HistoryRange,
        rowsCount: Int
    ) throws -> (summary: HistorySummary, hasDamage: Bool) {
        try store.historySummary(of: range, rowsCount: rowsCount)
    }

    func historyRows(
        in range: HistoryRange,
        bytes: Int
    ) throws -> (rows: [HistoryRow], end: [UInt8], hasDamage: Bool) {
        try store.historyRows(in: range, bytes: bytes)
    }

    func checkpointedWrites() throws -> HeldSet { try store.checkpointedWrites() }

    func historyFromMillis() throws -> UInt64? { try store.historyFromMillis() }
}

/// Carries out the effects of `HistoryRepair`.
final class HistoryRepairDriver {
    private unowned let node: NodeLoop
    private var machine: HistoryRepair = HistoryRepair()
    /// The report on the records, and who gets it once the running comparison has ended.
    private var waiting: (report: RepairReport, began: RunningTime, done: (RepairReport) -> Void)?
    /// When to examine the gaps of the history, after a comparison that a peer runs.
    private var closeGapsAt: RunningTime?

    /// Nanoseconds without a request after which a peer's comparison has probably ended.
    private static let quietNanos: UInt64 = 500_000_000

    init(on node: NodeLoop) { self.node = node }

    /// Compares history and evidence with the peer of `report`, and adds the result to the report.
    func compare(
        after report: RepairReport,
        for order: RepairOrder?,
        then done: @escaping (RepairReport) -> Void
    ) {
        guard let order, report.failure == nil || report.failure == .incomplete else {
            return done(report)
        }
        let isScheduled: Bool = order.exchange == nil && !order.isForJoining
        // A damaged node retries every second, and its suppression records come first.
        if isScheduled, node.core.isDamaged { return done(report) }
        let share: Int = Cluster.Limits.historyScheduledRowsCount / max(order.all.count, 1)
        waiting = (report, node.now().running, done)
        machine.begin(with: report.peer, isDry: order.isDry, rowsCount: isScheduled ? share : nil)
        node.loop.again()
    }

    func received(_ message: HistoryMessage, number: UInt32, from peer: NodeID) {
        machine.received(message, number: number, from: peer)
        if case .compare(_, isDry: false) = message { closeGapsSoon() }
    }

    func unlinked(_ peer: NodeID) { machine.unlinked(peer) }

    func merged(ticket: UInt64, _ counts: HistoryCounts?) { machine.merged(ticket: ticket, counts) }

    /// Once a turn, after the events of the store and of peers.
    func turn() {
        if let due = closeGapsAt, node.now().running >= due { closeGaps() }
        guard !machine.isIdle else { return }
        let now: RunningTime = node.now().running
        let tables = StoredHistory(store: node.store)
        let (held, lines): (HeldSet, Lines) = (node.core.held, node.core.lines)
        for effect in machine.work(tables, committed: held, lines: lines, now: now) {
            execute(effect)
        }
    }

    private func execute(_ effect: HistoryEffect) {
        switch effect {
        case .send(let peer, let number, let message):
            node.peers.send(.history(number, message), to: peer)
        case .checkpoint: node.store.requestCheckpoint()
        case .merge(let ticket, let rows, let isDry):
            let horizons: [TenantID: [Reason: UInt64]] = node.catalog.horizons(
                nowMillis: node.now().wallMillis
            )
            let erased: Set<TenantID> = tenantsWithoutHistory
            let rule: HistoryChange.Rule = { offered, own in
                if erased.contains(own.key.person.tenant) { return ([], HistoryCounts()) }
                let key: MarkKey = own.key.feedbackSubject ?? own.key
                let horizon: UInt64 = horizons[key.person.tenant]?[key.reason] ?? 0
                let merge = HistoryMerge(offered, into: own, horizonMillis: horizon)
                return (merge.rows, merge.counts)
            }
            let known: [HistoryRow] = rows.filter { $0.position[0] != HistoryRow.settingsTable }
            node.store.change(.merge(ticket: ticket, known, isDry: isDry, rule))
            if !isDry { closeGapsSoon() }
        case .deleteDamaged(let range):
            node.log.warning(
                "deleting history rows with a wrong checksum; repair copies those that peers have"
            )
            node.store.change(.deleteDamaged(range))
        case .extend(let from, let to): node.store.change(.extend(fromMillis: from, toMillis: to))
        case .again: node.loop.again()
        case .report(let history): finish(history)
        }
    }

    private var tenantsWithoutHistory: Set<TenantID> {
        node.catalog.purgedTenants.union(node.catalog.tenants(.erased).map(\.id))
    }

    private func closeGapsSoon() { closeGapsAt = node.now().running + Self.quietNanos }

    /// Restores the time from which the history is complete, as far as no row is missing.
    private func closeGaps() {
        closeGapsAt = nil
        guard !node.core.isDamaged else { return }
        let horizons: [TenantID: [Reason: UInt64]] = node.catalog.horizons(
            nowMillis: node.now().wallMillis
        )
        let erased: Set<TenantID> = tenantsWithoutHistory
        let rule: HistoryChange.GapRule = { gap, own, held in
            let tenant: TenantID = gap.key.person.tenant
            let horizon: UInt64 = horizons[tenant]?[gap.key.reason] ?? 0
            return erased.contains(tenant)
                || HistoryGapRule().closes(gap, in: own, held: held, horizonMillis: horizon)
        }
        node.store.change(.closeGaps(rule))
    }

    private func finish(_ history: HistoryComparison) {
        if !history.isDry { closeGaps() }
        guard let (records, began, done) = waiting.take() else { return }
        var report: RepairReport = records
        report.history = history
        report.isEqual = records.isEqual && history.isEqual
        // A joining node accepts `incomplete`, so a worse failure must not hide behind it.
        report.failure = history.failure ?? records.failure
        report.nanoseconds += node.now().running.nanos(since: began)
        if history.differences > 0 {
            node.log.notice(
                "history and evidence differed from a peer's",
                [
                    "peer.id": hexText(records.peer.raw),
                    "repair.differences": "\(history.differences)",
                    "repair.conflicts": "\(history.here.conflicts)",
                ]
            )
        }
        // A new row can show that older ones have expired.
        if history.pulled > 0 { node.sweeper.expireSoon() }
        done(report)
    }
}
