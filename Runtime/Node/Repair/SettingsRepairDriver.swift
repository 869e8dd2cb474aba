// Runs the repair of settings and function artifacts on the node loop.
//
// A running node has both in memory, so it mends its own disk without a peer. A node that started
// with damaged settings compares them with one peer after another until they are whole. It does not
// wait for the repair of records, which needs some of those settings.

import AdminAPI
import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
import Storage
import Suppression

/// Carries out the steps of `SettingsRepair`.
final class SettingsRepairDriver {
    private unowned let node: NodeLoop
    var machine: SettingsRepair
    /// The running comparison, then at most one that waits.
    private var comparisons: [(peer: NodeID, isDry: Bool, done: (HistoryComparison) -> Void)] = []
    /// What follows each change that the store has yet to answer.
    private var storing: [(Int?) -> Void] = []
    /// A report that waits for artifacts to arrive.
    private var waiting: (report: RepairReport, deadline: Deadline, done: (RepairReport) -> Void)?
    private var isVerifying: Bool = false
    private var retryNanos: UInt64 = 0
    private var retriesCount: Int = 0

    init(on node: NodeLoop) {
        self.node = node
        machine = SettingsRepair(isDamaged: node.identity.damage.registers > 0)
    }

    /// Whether no other node has a setting that this node has lost.
    var hasAllSettings: Bool {
        let all: [NodeID] = node.repairPeers.map(\.node) + node.core.votersInForce.slots.map(\.node)
        return machine.hasAllSettings(of: all.filter { $0 != node.identity.nodeID })
    }

    /// Compares settings and artifacts with the peer of `records`, and adds the result.
    func compare(
        after records: RepairReport,
        for order: RepairOrder?,
        then done: @escaping (RepairReport) -> Void
    ) {
        // Two nodes do not compare records until both have the same purge orders.
        let passes: [RepairFailure?] = [nil, .incomplete, .notReady]
        guard let order, passes.contains(records.failure) else { return done(records) }
        compare(with: records.peer, isDry: order.isDry) { [unowned self] settings in
            var report: RepairReport = records
            report.settings = settings
            report.isEqual = records.isEqual && settings.isEqual
            if records.failure != .notReady { report.failure = settings.failure ?? records.failure }
            node.metrics.repairDifferences.add(settings.differences)
            if order.isForJoining || report.failure != nil { return done(report) }
            let now: RunningTime = node.now().running
            waiting = (report, Deadline(after: Cluster.Limits.repairCatchUpNanos, from: now), done)
        }
    }

    private func compare(
        with peer: NodeID,
        isDry: Bool,
        then done: @escaping (HistoryComparison) -> Void
    ) {
        comparisons.append((peer, isDry, done))
        if comparisons.count == 1 { beginNext() }
    }

    private func beginNext() {
        guard let next = comparisons.first else { return }
        machine.begin(with: next.peer, isDry: next.isDry)
        if !node.peers.peers.contains(where: { $0.node == next.peer }) {
            machine.unlinked(next.peer)
        }
        node.loop.again()
    }

    /// Once a tick.
    func tick(now: UInt64) {
        guard machine.isDamaged, comparisons.isEmpty, now >= retryNanos else { return }
        let linked: [NodeID] = node.peers.peers.map(\.node).sorted { $0.raw < $1.raw }
        guard !linked.isEmpty else { return }
        retryNanos = now + Limits.damagedRetryNanos
        retriesCount += 1
        compare(with: linked[retriesCount % linked.count], isDry: false) { _ in }
    }

    /// Once a turn, after the events of the store and of peers.
    func turn() {
        if !machine.isIdle {
            let steps: [SettingsRepair.Step] = machine.work(
                node.signatories,
                writes: (node.core.held, node.core.shownOrArriving),
                lines: node.core.lines,
                now: node.now().running
            ) { $0.isWhollySigned }
            for step in steps { execute(step) }
        }
        // The rollout fetches artifacts by itself; repair reports those that do not arrive.
        guard let (compared, deadline, done) = waiting else { return }
        var report: RepairReport = compared
        report.artifactsCount = node.deploys.machine.differingArtifactsCount(with: report.peer)
        guard report.artifactsCount == 0 || deadline.hasPassed(at: node.now().running) else {
            return
        }
        report.isEqual = report.isEqual && report.artifactsCount == 0
        waiting = nil
        done(report)
    }

    private func execute(_ step: SettingsRepair.Step) {
        switch step {
        case .send(let peer, let message): node.peers.send(message, to: peer)
        case .store(let ticket, let registers, let counts):
            change(.add(filed(registers))) { [unowned self] result in
                if result != nil { node.adopt(repaired: registers) }
                machine.stored(ticket: ticket, result == nil ? nil : counts)
            }
        case .mended:
            node.log.notice("the damaged settings were fetched from a peer", [:])
            rewrite()
        case .again: node.loop.again()
        case .report(let report):
            let ended = comparisons.removeFirst()
            beginNext()
            if report.differences > 0 {
                node.log.warning(
                    "settings differed from a peer's",
                    [
                        "peer.name": node.name(of: ended.peer),
                        "repair.differences": "\(report.differences)",
                        "repair.conflicts": "\(report.here.conflicts)",
                    ]
                )
            }
            ended.done(report)
        }
    }

    // MARK: this node's disk

    /// Takes damaged settings as they are now, because no node has better ones.
    func accept() {
        guard machine.isDamaged else { return }
        machine.accept()
        rewrite()
    }

    /// Starts `verify`, unless the last one is still running.
    func verifyInBackground() {
        guard !isVerifying else { return }
        isVerifying = true
        verify { [unowned self] _ in isVerifying = false }
    }

    /// Rereads the stored settings and artifacts, mends them, and reports whether all were intact.
    func verify(then done: @escaping (Bool) -> Void) {
        change(.verify) { [unowned self] damagedCount in
            if damagedCount ?? 0 > 0, !machine.isDamaged {
                node.log.warning("stored settings were damaged; writing them again")
                node.metrics.corruptionFound.add(1)
                rewrite()
            }
            node.deploys.verifyFiles { areIntact in done(areIntact && damagedCount == 0) }
        }
    }

    /// The store has answered the oldest change.
    func stored(damagedCount: Int?) {
        let done: (Int?) -> Void = storing.removeFirst()
        done(damagedCount)
    }

    private func rewrite() { change(.rewrite(filed(node.signatories.all))) { _ in } }

    private func change(_ change: SettingsChange, then done: @escaping (Int?) -> Void) {
        storing.append(done)
        node.store.change(HistoryChange.settings(change))
    }

    private func filed(_ registers: [Register]) -> [Register] {
        // The stored name depends on the founder, whose setting may be one of these.
        var known: Signatories = node.signatories
        for register in registers where known.founder == nil { known.keep(register) }
        return registers.map { known.filed($0, hasOthers: node.peers.seesCluster) }
    }
}
