// How a cluster comes to be: explicitly, once, and only among nodes that are all there and empty.
//
//     --bootstrap --voters n1        n1 alone mints
//     --bootstrap --voters n1,n2,n3  each dials the others; n1, the first named, mints when it is
//                                    linked to an empty n2 and an empty n3
//     --join HOST:PORT               never mints; gets the registers from whoever has them
//
// "All there and empty" is what keeps two wiped voters from founding a second cluster beside a
// third that is only away (DESIGN 6). The flags may stay in a node's command line: a directory that
// belongs to a cluster ignores them, and an empty one finds that the others are not empty.
// `Founding` in Cluster makes the decision, and this file carries it out.

import AdminAPI
import Cluster
import EventLoop
import Foundation
import NodeCatalog
import NodeConfig
import Servers
import Storage
import Suppression
import Synchronization
import Token

/// Writes the first settings of a new cluster.
final class ClusterBootstrap {
    private unowned let node: NodeLoop
    /// This process has created the cluster.
    private var hasFounded: Bool = false
    /// Nil on a node that never creates a cluster.
    private let founding: Founding?
    /// When this node began to wait for peers.
    private var listeningSince: RunningTime?
    private var hasRefused: Bool = false
    /// The founding marker when the node started.
    private let firstMarkerPath: String?
    /// Nil until this node knows that its cluster exists.
    private var marker: MarkerWriter?

    init(on node: NodeLoop) {
        self.node = node
        founding = node.config.isFounder ? Founding(node.config) : nil
        firstMarkerPath = node.config.isFounder ? FoundingFiles(node.config).markerPath : nil
    }

    /// Whether the cluster has outgrown the configured voters, and no file prevents a second one.
    var mayFoundAgain: Bool {
        marker?.outcome?.permitsFounding == true
            && !Set(node.keepers).isSubset(of: node.config.voters)
    }

    /// Leaves the marker as soon as this node knows that its cluster exists.
    func record() {
        guard founding != nil, marker == nil,
            node.catalog.clusterID != 0 || node.peers.hasMetCluster
        else { return }
        marker = MarkerWriter(node.config, log: node.log)
    }

    /// Founds the cluster, waits or refuses.
    func tick() {
        record()
        guard let founding, !hasFounded, node.firstRegisters.isEmpty, node.ending == nil,
            node.catalog.registers.isEmpty, node.identity.restored == nil,
            node.identity.damage.registers == 0
        else { return }
        let now: RunningTime = node.now().running
        if listeningSince == nil {
            listeningSince = now
            node.log.notice("the data directory is empty; awaiting peers", [:])
        }
        let listenedNanos: UInt64 = now.nanos(since: listeningSince ?? now)
        let linked: [LinkedPeer] = node.peers.peers
        let others: [LinkedPeer] = node.config.voters.dropFirst().compactMap { name in
            linked.first { $0.name == name && $0.isEmpty }
        }
        var peers: Founding.Peers = Founding.Peers()
        peers.hasMetCluster = node.peers.hasMetCluster
        peers.canJoin = linked.contains { !$0.isEmpty }
        peers.emptyVotersCount = others.count
        switch founding.step(peers, listenedNanos: listenedNanos) {
        case .found: found(with: others)
        case .refuse: refuse()
        case .wait: break
        }
    }

    /// A node with addresses in `join` keeps dialing them; any other exits.
    private func refuse() {
        guard !hasRefused else { return }
        hasRefused = true
        let marker: String? = self.marker?.outcome?.path ?? firstMarkerPath
        let cause: String =
            marker != nil || node.peers.hasMetCluster
            ? "this node has belonged to a cluster" : "the permit from `quell init` is gone"
        let parts: [String] = [
            "\(node.config.dataDirectory): is empty, but \(cause), and no peer with data has ",
            "connected. Check that the disk is mounted. To join the cluster, start its other ",
            "nodes and this one, then run `quell voters replace \(node.config.name)`. If no node ",
            "has the data, use `quell restore`. To create a new cluster without any opt-outs, ",
            marker.map { "delete \($0) and " } ?? "", "start with --bootstrap",
        ]
        guard node.config.join.isEmpty else {
            return node.log.warning("no new cluster is created", ["cause": parts.joined()])
        }
        node.end(.refused(parts.joined()))
    }

    private func found(with others: [LinkedPeer]) {
        var slots: [VoterSlot] = [
            VoterSlot(
                name: node.config.name,
                node: node.identity.nodeID,
                lowestEpoch: node.identity.epoch,
                zone: node.config.zone
            )
        ]
        slots += others.map {
            VoterSlot(name: $0.name, node: $0.node, lowestEpoch: $0.epoch, zone: $0.zone)
        }
        let format: UInt16 = others.map(\.format).reduce(node.config.release.format, min)
        do {
            let registers = try Keys.founding(
                node.config,
                slots,
                node.catalog.clusterKeys.current,
                format: format
            )
            hasFounded = true
            node.request(registers.map { .register($0) }, policy: .strict, waiter: .bootstrap)
        } catch { node.end(.refused("\(error)")) }
    }

    /// Mints the cluster's secret, its admin and voters generation 1, in one log transaction.
    func bootstrap() {
        guard !node.firstRegisters.isEmpty else { return }
        node.request(node.firstRegisters.map { .register($0) }, policy: .strict, waiter: .bootstrap)
        node.flushBatch()
    }
}

/// Stores the founding marker on a thread of its own, because its folder may be a network share.
private final class MarkerWriter: Sendable {
    /// What the next start would find.
    typealias Outcome = (path: String?, permitsFounding: Bool)

    private let found: Mutex<Outcome?> = Mutex(nil)

    /// Waits briefly, so that a working disk has the marker before the cluster takes an opt-out.
    init(_ config: Config, log: NodeLog) {
        let done: DispatchSemaphore = DispatchSemaphore(value: 0)
        Thread { [self] in
            defer { done.signal() }
            let files: FoundingFiles = FoundingFiles(config)
            files.noteFounded()
            let result: Outcome = (files.markerPath, files.evidence.permitsFounding)
            found.withLock { $0 = result }
            guard result.permitsFounding else { return }
            log.warning(
                """
                the founding marker cannot be stored outside the data directory; set \
                `bootstrap: false`, or an empty disk may create a second cluster
                """
            )
        }.start()
        _ = done.wait(timeout: .now() + Limits.markerWaitSeconds)
    }

    /// Nil until the folders have responded.
    var outcome: Outcome? { found.withLock { $0 } }
}
