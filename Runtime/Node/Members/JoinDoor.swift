// A node that joins, on the node loop: what the machine Joining orders is carried out here.
//
//     held sets, pages ──► Joining        compare ──► an order for the repair desk, two rounds
//     every tick ────────► Joining        joined  ──► Core, repair machine, state.mdb, log
//
// Pulls bring the marks, as they do after any absence (Cluster's Pulling); nothing here moves
// bytes.

import AdminAPI
import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
import Storage
import Suppression
import Wire

/// Drives the `Joining` state machine until this node has caught up with the cluster.
final class JoinDriver {
    private unowned let node: NodeLoop
    private(set) var joining: Joining

    init(on node: NodeLoop, isJoining: Bool) {
        self.node = node
        joining = Joining(isJoining: isJoining)
    }

    /// Once, before the loop runs.
    func begin() {
        if node.core.isJoining { node.desk.step(.joining(true)) }
    }

    /// Once a tick.
    func tick() {
        // A cache node stays as empty as it began: its directory may become a member's one day.
        guard !joining.isOver, !node.config.isCache else { return }
        guard node.core.isJoining else {
            // It founded the cluster, or was there when it was founded.
            joining.end()
            return finishJoining()
        }
        let now = node.now().running
        joining.took(bytes: node.peers.pageBytes)
        // A cluster that nobody has founded yet has no marks to compare.
        let known = node.catalog.registers.isEmpty ? [] : node.repairPeers
        let others = known.map { (node: $0.node, isLinked: $0.isLinked) }
        let step: Joining.Step = joining.ticked(
            held: node.core.held,
            others: others,
            isCatchingUpSlowly: node.core.isCatchingUpSlowly,
            now: now
        )
        switch step {
        case .rest: break
        case .compare(let id): beginComparing(id, now: now)
        case .joined:
            node.step(.joined)
            finishJoining()
            reportMissing()
            node.log.notice("joined: this node has caught up with the cluster", [:])
        }
        reportJoining(now: now)
    }

    /// Notes what a peer's message says about the writes that it has.
    func heard(_ message: Message, from peer: NodeID) {
        if !joining.isOver { joining.heard(message, from: peer, held: node.core.held) }
    }

    private func finishJoining() {
        node.desk.step(.joining(false))
        node.store.joined()
        node.metrics.joiningLeft.set(0)
    }

    private func beginComparing(_ id: NodeID, now: RunningTime) {
        guard let peer = node.repairPeers.first(where: { $0.node == id }) else {
            return joining.compared(id, .failed, now: now)
        }
        var order = RepairOrder(exchange: nil, isDry: false, waiting: [peer], all: [peer])
        order.isForJoining = true
        if !node.desk.begin(order) { joining.compared(id, .failed, now: now) }
    }

    /// A comparison has ended; a peer that was lost meanwhile gives a report too.
    func compared(_ report: RepairReport) {
        let now = node.now().running
        joining.compared(report.peer, report.isWhole ? .whole : .failed, now: now)
    }

    private func reportJoining(now: RunningTime) {
        if let progress = joining.progress {
            node.metrics.joiningLeft.set(Int(clamping: progress.of - progress.held))
        }
        guard let news = joining.news(now: now) else { return }
        node.log.notice(
            "joining",
            [
                "join.percent": "\(news.percent)", "join.writes": "\(news.held) of \(news.of)",
                "join.bytes": "\(news.bytes)", "join.bytes_per_second": "\(news.bytesPerSecond)",
            ]
        )
    }

    private func reportMissing() {
        guard !joining.missing.isEmpty else { return }
        let origins = joining.missing.entries.map { hexText($0.origin.node.raw) }
        node.log.warning(
            "no connected node has these writes; they are fetched when one that does connects",
            [
                "join.missing": "\(joining.missing.count)",
                "origins": Set(origins).sorted().joined(separator: " "),
            ]
        )
    }
}
