// POST /v1/members/leave: asks another node to leave, over the peer connections.
//
//     origin ── leave ──► target ── left ──► origin ──► the HTTP response
//
// The target decides, as it does for POST /v1/leave. In a large cluster not all nodes are connected
// to each other, but all are connected to the voters, so a voter relays both messages.

import AdminAPI
import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
import Servers
import Storage
import Suppression
import Wire

/// A request that waits for the target's response.
private struct PendingLeave {
    let request: LeaveRequest
    let name: String
    let exchange: Exchange
    let deadline: Deadline
}

/// Takes this node out of the cluster, and asks other nodes to leave.
final class LeaveCoordinator {
    private unowned let node: NodeLoop
    /// Requests to leave that this node has passed on, oldest first; one for each admin connection.
    private var pendingLeaves: [PendingLeave] = []
    /// When a node that has left ends.
    private(set) var farewellNanos: UInt64?

    init(on node: NodeLoop) { self.node = node }

    /// Makes this node leave, unless it must stay.
    func beginLeaving() -> LeaveOutcome {
        guard node.core.votersInForce.slot(of: node.identity.nodeID) == nil else { return .voter }
        let own: HeldSet = node.core.held.written(by: node.identity.nodeID)
        let owed: UInt64 = node.core.owed(of: own).subtracting(node.handover.progress.settled).count
        guard owed == 0 else { return .owes(owed) }
        guard farewellNanos == nil else { return .left }
        node.peers.members?.leave()
        node.log.notice("this node is leaving the cluster", [:])
        // The word travels with the answers to their probes, one a second from each.
        farewellNanos = Clock.bootNanoseconds() + Limits.farewellNanos
        return .left
    }

    /// Asks another node to leave; its response completes the exchange.
    func ask(_ target: NodeID, name: String, _ exchange: Exchange) {
        let request = LeaveRequest(
            number: node.newTicket().raw,
            origin: node.identity.nodeID,
            target: target
        )
        let deadline = Deadline(
            after: NodeShared.Limits.answerDeadlineNanos,
            from: node.now().running
        )
        pendingLeaves.append(
            PendingLeave(request: request, name: name, exchange: exchange, deadline: deadline)
        )
        let isConnected: Bool = node.peers.peers.contains { $0.node == target }
        for next in isConnected ? [target] : node.core.votersInForce.slots.map(\.node) {
            node.peers.send(.departure(.leave(request)), to: next)
        }
    }

    /// Handles a message from a member: as the target, as the origin, or as the relay.
    func received(_ message: DepartureMessage, from sender: NodeID) {
        switch message {
        case .leave(let request) where request.target == node.identity.nodeID:
            node.peers.send(.departure(.left(request, beginLeaving())), to: sender)
        case .leave(let request) where request.origin == sender:
            node.peers.send(.departure(message), to: request.target)
        case .left(let request, let outcome) where request.origin == node.identity.nodeID:
            guard let at = pendingLeaves.firstIndex(where: { $0.request == request }) else { break }
            let pending: PendingLeave = pendingLeaves.remove(at: at)
            node.complete(pending.exchange) {
                $0.leaving(outcome, name: pending.name, node: request.target)
            }
        case .left(let request, _) where request.target == sender:
            node.peers.send(.departure(message), to: request.origin)
        case .leave, .left, .offer, .answer: break
        }
    }

    /// Once a tick: fails the requests whose target has not responded in time.
    func tick(now: RunningTime) {
        while let pending = pendingLeaves.first, pending.deadline.hasPassed(at: now) {
            pendingLeaves.removeFirst()
            let detail: String = Refused.silent(pending.name).detail
            node.complete(pending.exchange) { $0.unavailable(detail) }
        }
    }
}
