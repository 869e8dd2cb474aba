// Sends this node's counts for each running shadow to the members, and collects theirs.
//
//     cache node ── own ──► upstream node ── relayed ──► the other members
//
// A node reports in every round, also without news, because silence must never mean agreement.

import Cluster
import FunctionHost
import NodeCatalog
import NodeConfig
import NodeShared
import Servers
import Suppression
import Synchronization

/// Runs the exchange on the node loop.
final class ShadowDriver {
    private unowned let node: NodeLoop
    private(set) var ledger: ShadowLedger = ShadowLedger()
    private let run: UInt64 = UInt64.random(in: .min ... .max)
    private var sequence: UInt64 = 0

    init(on node: NodeLoop) { self.node = node }

    func received(_ report: ShadowReport, isRelayed: Bool) {
        ledger.received(report, now: node.now().running)
        guard report.isCache, !isRelayed else { return }
        node.notices.reports.broadcast(.shadow(report, isRelayed: true))
    }

    /// Reports on each shadow that runs here.
    func report(as id: NodeID) {
        ledger.follow(
            node.catalog.activations.filter { $0.activation.trial?.kind == .shadow }
                .map { ShadowKey(function: $0.activation.name, generation: $0.generation) }
        )
        for state in node.deploys.runtime.states where state.trial?.isCanary == false {
            let key: ShadowKey = ShadowKey(function: state.name, generation: state.generation)
            sequence += 1
            var report: ShadowReport = ShadowReport(
                node: id,
                run: run,
                name: node.config.name,
                isCache: node.config.isCache
            )
            report.shadow = key
            (report.sequence, report.isStopping) = (sequence, node.ending == .signal)
            for door in node.doors {
                report.counts.add(door.metrics.shadows.withLock { $0[key] } ?? ShadowTally())
            }
            ledger.received(report, now: node.now().running)
            node.notices.reports.broadcast(.shadow(report, isRelayed: false))
        }
    }
}
