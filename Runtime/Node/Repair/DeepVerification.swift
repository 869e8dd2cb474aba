// `quell repair --deep`: every node verifies all its records at full speed, at the same time.
//
// A request is answered by a pass that began after it arrived. Requests that arrive during a pass
// share the next one.

import AdminAPI
import Cluster
import EventLoop
import NodeCatalog
import NodeConfig
import NodeShared
import Storage
import Suppression

/// Runs this node's passes for itself and for its peers, and collects theirs.
final class DeepVerification {
    private struct Request {
        let number: UInt32
        let deadline: Deadline
        var own: Audit?
        var awaited: Set<NodeID>
        var silent: Set<NodeID> = []
        var peers: [NodeID: Audit] = [:]
    }

    private unowned let node: NodeLoop
    private var request: Request?
    private var requestsCount: UInt32 = 0
    /// The number of each node's request that waits for the next pass; this node's own too.
    private var waiting: [NodeID: UInt32] = [:]
    /// Those that the running pass answers; nil while none runs.
    private var served: [NodeID: UInt32]?
    /// What the last verification of all pages found outside `marks`, by table.
    private(set) var corruptRows: [String: Int] = [:]

    init(on node: NodeLoop) { self.node = node }

    /// Asks this node and these peers, on the first call; nil until all have answered.
    func result(among peers: [KnownPeer]) -> DeepResult? {
        let now = node.now().running
        guard let request else {
            begin(peers, now: now)
            return nil
        }
        guard let own = request.own, request.awaited.isEmpty || request.deadline.hasPassed(at: now)
        else {
            return nil
        }
        self.request = nil
        let silent = request.silent.union(request.awaited)
        return DeepResult(own: own, peers: request.peers, silent: silent)
    }

    private func begin(_ peers: [KnownPeer], now: RunningTime) {
        requestsCount += 1
        request = Request(
            number: requestsCount,
            deadline: Deadline(after: Limits.deepVerificationNanos, from: now),
            awaited: Set(peers.filter(\.isLinked).map(\.node)),
            silent: Set(peers.filter { !$0.isLinked }.map(\.node))
        )
        for peer in peers where peer.isLinked {
            node.peers.send(.repair(requestsCount, .verify), to: peer.node)
        }
        waiting[node.identity.nodeID] = requestsCount
        beginPass()
    }

    /// Takes a peer's request or answer.
    func heard(_ message: RepairMessage, number: UInt32, from peer: NodeID) {
        switch message {
        case .verify:
            waiting[peer] = number
            beginPass()
        case .verified(let damagedCount, let isEqual):
            guard request?.number == number, request?.awaited.remove(peer) != nil else { return }
            request?.peers[peer] = Audit(damagedCount: Int(damagedCount), isEqual: isEqual)
        default: break
        }
    }

    /// The request or the answer may have been lost with the connection.
    func relinked(_ peer: NodeID) {
        if request?.awaited.remove(peer) != nil { request?.silent.insert(peer) }
    }

    /// Begins a pass if a request waits for one; also once a tick.
    func beginPass() {
        guard served == nil, !waiting.isEmpty else { return }
        (served, waiting) = (waiting, [:])
        node.store.audit()
    }

    /// All pages were verified, in the background or as the first part of a pass.
    func found(corruptRows rows: [String: Int]) {
        for (table, count) in rows where count > corruptRows[table] ?? 0 {
            node.metrics.corruptionFound.add(1)
            node.log.warning(
                "a table has corrupt rows; check the disk, and run quell repair --deep",
                ["table": table, "rows.count": "\(count)"]
            )
        }
        corruptRows = rows
    }

    /// The pass has ended; nil if it could not begin, because the sketch is still being read.
    func audited(_ records: Audit?) {
        guard let served = served.take() else { return }
        guard let records else { return waiting.merge(served) { newer, _ in newer } }
        let damagedCount: Int = corruptRows.values.reduce(records.damagedCount, +)
        let audit = Audit(damagedCount: damagedCount, isEqual: records.isEqual)
        for (asker, number) in served {
            if asker == node.identity.nodeID {
                request?.own = audit
                continue
            }
            let count = UInt64(audit.damagedCount)
            let answer = RepairMessage.verified(damagedCount: count, isEqual: audit.isEqual)
            node.peers.send(.repair(number, answer), to: asker)
        }
    }
}
