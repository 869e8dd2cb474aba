// An evicted node's connections for handing over its suppressions (Cluster's SuppressionHandover).
//
// Members refuse the node's ordinary peer connections. While it owes writes, the node dials them
// from a second peer server, whose hello says that it only hands over. That server does not listen,
// and nothing that arrives on its connections reaches the Core.

import AdminAPI
import Cluster
import EventLoop
import NodeCatalog
import NodeConfig
import NodeShared
import Servers
import Storage
import Suppression

/// Offers this node's writes to the members, once a tick.
final class HandoverSender: PeerService {
    private struct Receiver {
        let node: NodeID
        var missing = HeldSet()
        /// Where the last page of `missing` ended.
        var after: Dot?
        var isAnswerDue: Bool = false
    }

    private unowned let node: NodeLoop
    private(set) var progress = SuppressionHandover()
    /// Open only while there is something to offer.
    private(set) var server: PeerServer?
    private var receivers: [PeerLinkID: Receiver] = [:]

    init(on node: NodeLoop) { self.node = node }

    func tick() {
        guard node.peers.isEvicted else { return close() }
        let own: HeldSet = node.core.held.written(by: node.identity.nodeID)
        let offer: HeldSet = progress.offer(of: node.core.owed(of: own))
        guard !offer.isEmpty else { return finish() }
        do {
            if server == nil { try open() }
            for (link, receiver) in receivers where !receiver.isAnswerDue {
                try send(offer, to: receiver, over: link)
            }
        } catch { node.log.warning("suppressions cannot be handed over", error) }
    }

    func close() {
        server?.close()
        server = nil
        receivers = [:]
    }

    private func open() throws(LoopError) {
        var identity: PeerIdentity = node.ownIdentity
        identity.isHandingOver = true
        identity.holdsAll = false
        // The node that replaced this one may have the same address.
        identity.address = []
        let server = try PeerServer(
            loop: node.loop,
            identity: identity,
            keys: node.catalog.clusterKeys.links,
            service: self
        )
        self.server = server
        node.log.notice("handing over suppressions that the cluster may lack", [:])
        let others: [MemberRow] = node.memberRows.filter {
            !$0.state.isGone && $0.record.node != identity.node
        }
        let voters: [MemberRow] = others.filter { $0.role == "voter" }
        let rows: [MemberRow] = voters + others.filter { $0.role != "voter" }
        let known: [PeerAddress] = rows.compactMap { PeerAddress($0.record.facts.address) }
        for address in node.config.join + known.prefix(Cluster.Limits.votersCount) {
            try server.dial(host: address.host, port: address.port)
        }
    }

    private func finish() {
        guard server != nil else { return }
        close()
        node.log.notice("handed over all suppressions", [:])
        if progress.droppedCount > 0 {
            node.log.warning(
                "consents, settings and external IDs are not handed over; repeat them elsewhere",
                ["writes": "\(progress.droppedCount)"]
            )
        }
        if !progress.withheld.isEmpty {
            node.log.warning(
                "erasures are not handed over; run `quell erase` again on the cluster",
                ["writes": "\(progress.withheld.count)"]
            )
        }
    }

    private func send(
        _ offer: HeldSet,
        to receiver: Receiver,
        over link: PeerLinkID
    ) throws(StorageError) {
        var changes: [Change] = []
        let wanted: HeldSet = receiver.missing.intersection(offer)
        if !wanted.isEmpty {
            let page: Page = try node.view.page(
                for: SuppressionHandover.request(wanted, for: receiver.node, after: receiver.after),
                isDamaged: node.core.isDamaged
            )
            changes = progress.changes(in: page)
            receivers[link]?.after = page.isLast ? nil : page.reached
        }
        var frame: [UInt8] = []
        Message.departure(.offer(offer, changes)).encode(into: &frame)
        receivers[link]?.isAnswerDue = server?.send(link, frame.span) ?? false
    }

    // MARK: PeerService

    func linked(_ link: PeerLinkID, _ peer: PeerIdentity) {
        receivers[link] = Receiver(node: peer.node)
    }

    func received(_ link: PeerLinkID, _ frame: Span<UInt8>) {
        guard case .departure(.answer(let settled, let missing))? = try? Message(decoding: frame)
        else { return server?.end(link) ?? () }
        progress.settle(settled)
        receivers[link]?.missing = missing
        receivers[link]?.isAnswerDue = false
    }

    func unlinked(_ link: PeerLinkID, _ why: PeerEnd) { receivers[link] = nil }

    // The node's ordinary peer server logs failures for the same addresses.
    func failed(address: [UInt8], _ why: PeerEnd) {}
    func drained(_ link: PeerLinkID) {}
    func datagram(from node: NodeID, _ bytes: Span<UInt8>) {}
    func cloned(_ clone: PeerClone) {}
    func stranger(from address: [UInt8], _ why: PeerEnd) {}
}
