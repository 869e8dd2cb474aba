// The end of a life whose machine has lost time (Sources/Cluster/Recovery/PeerClocks.swift).
//
// Each link begins with the clock of either end, before anything that counts. A node that finds
// that it has lost time hears nothing more, so no receipt for a number that it has given twice
// acknowledges anything. It ends with 70, and its next life has an epoch of its own.
//
// The same messages carry the time of day, and this process follows that of the majority
// (MajorityClock.swift). A cache node follows its upstream nodes instead.

import AdminAPI
import Cluster
import EventLoop
import NodeCatalog
import NodeConfig
import NodeShared
import Storage
import Suppression

/// Compares this machine's clock with its peers', and stops a node that has lost time.
final class ClockWatch {
    private unowned let node: NodeLoop
    private var known = PeerClocks()
    private var saidNanos: UInt64 = 0
    /// This life is over.
    private(set) var hasLostTime = false
    private(set) var majority = MajorityClock()
    /// Peers whose first clock message on the current connection has yet to arrive.
    private var unanswered: Set<NodeID> = []
    /// The times of day differ, and no majority agrees.
    private(set) var isDisputed = false

    init(on node: NodeLoop) { self.node = node }

    /// Whether what came over a link may be heard.
    ///
    /// By the kernel's clock as it is: what other clocks add to it (Standstill.swift) would hide
    /// here that this machine has lost time, and a step of the time of day would accuse its peers.
    func isOnTime(_ event: Event) -> Bool {
        switch event {
        case .linked(let peer):
            let (id, now) = (peer.origin.node, Clock.kernelNanoseconds())
            known.linked(peer.origin, nowNanos: now)
            unanswered.insert(id)
            send(to: id)
        case .unlinked(let id): unanswered.remove(id)
        case .received(let id, .clock(let nanos, let heardNanos, let wall)) where !hasLostTime:
            let now = Clock.kernelNanoseconds()
            let lost = known.heard(nanos, heardNanos: heardNanos, from: id, nowNanos: now)
            guard let lost else {
                // Answered at once, so that the peer knows this clock before it gets a lease.
                if unanswered.remove(id) != nil, wall > 0 { send(to: id) }
                majority.heard(wallMillis: wall, from: id, afterNanos: heardNanos, nowNanos: now)
                judge(among: node.core.votersInForce.slots.map(\.node))
                return false
            }
            hasLostTime = true
            node.reviewLease()
            node.end(
                .failed(
                    "this machine is \(lost / 1_000_000_000) s behind the clock of a peer: it was "
                        + "paused or resumed from a memory snapshot; restart the node"
                )
            )
        default: break
        }
        return !hasLostTime
    }

    /// Once a tick.
    func tick() {
        let now = Clock.kernelNanoseconds()
        guard now >= saidNanos + Limits.testimonyNanos else { return }
        saidNanos = now
        for peer in node.peers.peers { send(to: peer.node) }
        if !node.config.isCache { judge(among: node.core.votersInForce.slots.map(\.node)) }
    }

    /// On a cache node: an upstream node has answered a lookup that was sent at `sentNanos`.
    func heard(wallMillis: UInt64, fromUpstream id: NodeID, sentNanos: UInt64) {
        let now: UInt64 = Clock.kernelNanoseconds()
        guard now <= sentNanos + Cluster.Limits.clockAnswerNanos else { return }
        majority.heard(wallMillis: wallMillis, from: id, afterNanos: sentNanos, nowNanos: now)
        judge(among: [id])
    }

    private func send(to id: NodeID) {
        let wall: UInt64 = Clock.machineMilliseconds()
        let word = known.word(to: id, nowNanos: Clock.kernelNanoseconds(), wallMillis: wall)
        node.peers.send(word, to: id)
    }

    private func judge(among voters: [NodeID]) {
        let now = Instant(
            bootNanos: Clock.kernelNanoseconds(),
            wallMillis: Clock.machineMilliseconds()
        )
        let verdict = majority.judge(voters: voters, own: node.identity.nodeID, now: now)
        Clock.follow(
            originMillis: verdict.originMillis,
            toleranceMillis: Cluster.Limits.clockToleranceMillis
        )
        isDisputed = verdict.isDisputed
        let seconds: Int = Int((Double(verdict.offsetMillis) / 1_000).rounded())
        if seconds != 0, node.metrics.clockOffsetSeconds.now == 0 {
            node.log.warning(
                "this machine's time of day differs from that of other nodes",
                ["clock.ahead.s": "\(seconds)"]
            )
        }
        node.metrics.clockOffsetSeconds.set(seconds)
    }
}
