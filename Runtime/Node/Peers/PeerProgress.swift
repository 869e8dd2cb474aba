// What the other nodes are known to hold, for status and metrics; it decides nothing.
//
//     link up ──► nothing is known      receipts, held, confirm ──► known grows
//     heldHash equal to ours ──► all that we hold      link down ──► known stays as it was
//
//     behind(peer)   committed here, and the peer is not known to hold it
//     lacking(peer)  the peer's own writes, which somebody linked holds and we have not committed
//     spread         from the mint of one of our writes until our log and every linked holder
//                    hold it; "hold" comes after "show" there, so it is visible at least as soon
//
// A few of our writes are watched at a time, which bounds the cost of a turn; what is minted while
// so many are under way is not.

import Cluster
import EventLoop
import NodeShared
import Storage
import Suppression

/// Held sets of the peers, as far as they told us.
struct PeerProgress {
    private struct Watched {
        let sequence: UInt64
        let mintedNanos: UInt64
    }

    private let own: Origin
    private var known: [NodeID: HeldSet] = [:]
    /// Linked nodes that keep all.
    private var holders: Set<NodeID> = []
    private var watched: [Watched] = []
    /// Writes that this node said to have committed, and that others said of this node's.
    private(set) var receiptsSent = 0
    private(set) var receiptsReceived = 0

    /// The writes that this node lacked when it last advanced.
    private var awaited: HeldSet = HeldSet()
    /// Where each page with such writes has ended; an empty or repeated page adds nothing.
    private var pageEnds: Set<Dot> = []
    private var catchUp: StallDetector = StallDetector(limitTicks: Limits.notAdvancingChecksCount)

    /// Begins with nothing known.
    init(own: Origin) { self.own = own }

    // MARK: what links say

    /// A link to some life of a node came up: what an earlier one held, its disk may have lost.
    mutating func linked(_ node: NodeID, holdsAll: Bool) {
        if known[node] == nil, known.count >= Cluster.Limits.peersCount,
            let stranger = known.keys.first(where: { !holders.contains($0) })
        {
            known[stranger] = nil
        }
        known[node] = HeldSet()
        if holdsAll { holders.insert(node) }
    }

    /// A link went down; what the node held it still holds, as far as anybody knows.
    mutating func unlinked(_ node: NodeID) { holders.remove(node) }

    /// A linked node said something.
    ///
    /// - Parameter held: what this node has committed.
    mutating func heard(_ message: Message, from node: NodeID, held: HeldSet) {
        guard known[node] != nil else { return }
        switch message {
        case .receipts(_, let ranges):
            for range in ranges { known[node]?.insert(range.interval, of: range.origin) }
            receiptsReceived &+= ranges.reduce(0) { $0 &+ $1.count }
        case .held(_, let set): known[node]?.formUnion(set)
        case .confirm(let answer): known[node]?.formUnion(answer.delta)
        case .heldHash(let hash):
            if known[node] != held, hash == held.fingerprint() { known[node] = held }
        case .page(let page):
            if let end: Dot = page.reached, awaited.contains(end) { pageEnds.insert(end) }
        case .changes, .ask, .pull, .prepare, .promised, .accept, .accepted, .declined,
            .doubted, .repair, .rollout, .relay, .clock, .history, .departure, .counts:
            break
        }
    }

    /// This node said something to a linked one.
    mutating func said(_ message: Message) {
        if case .receipts(_, let ranges) = message {
            receiptsSent += ranges.reduce(0) { $0 + $1.count }
        }
    }

    /// What came over a link.
    ///
    /// - Parameter held: what this node has committed.
    mutating func heard(_ event: Event, held: HeldSet) {
        switch event {
        case .linked(let peer): linked(peer.origin.node, holdsAll: peer.holds == .all)
        case .unlinked(let node): unlinked(node)
        case .received(let node, let message): heard(message, from: node, held: held)
        default: break
        }
    }

    // MARK: who lacks what

    /// Writes committed here that the node is not known to hold.
    func behind(_ node: NodeID, held: HeldSet) -> Int {
        Int(clamping: held.subtracting(known[node] ?? HeldSet()).count)
    }

    /// Writes that some linked node holds and this one has not committed, by their origin.
    func lacking(held: HeldSet) -> [NodeID: Int] {
        var missing = HeldSet()
        for node in holders {
            if let theirs = known[node] { missing.formUnion(theirs.subtracting(held)) }
        }
        var counts: [NodeID: Int] = [:]
        for entry in missing.entries {
            let count = Int(clamping: missing.only(entry.origin).count)
            counts[entry.origin.node, default: 0] += count
        }
        return counts
    }

    /// Everything that this node or a linked one is known to hold.
    func union(held: HeldSet) -> HeldSet {
        var all = held
        for node in holders { if let theirs = known[node] { all.formUnion(theirs) } }
        return all
    }

    /// The same with what nodes have said that are gone now.
    func everything(held: HeldSet) -> HeldSet {
        known.values.reduce(into: held) { $0.formUnion($1) }
    }

    /// How many of these writes a node is not known to hold.
    func lack(of node: NodeID, in all: HeldSet) -> UInt64 {
        all.subtracting(known[node] ?? HeldSet()).count
    }

    /// Whether this node has long lacked writes of a connected peer, and none of them arrives.
    var isNotAdvancing: Bool { catchUp.isStalled }

    /// Once a second. Newer writes are no progress, because they also reach a node that is stuck.
    mutating func checkAdvance(held: HeldSet) {
        let missing: HeldSet = union(held: held).subtracting(held)
        let isWaiting: Bool = awaited.count > 0 && awaited.subtracting(missing).count == 0
        if !isWaiting { (awaited, pageEnds) = (missing, []) }
        catchUp.tick(progress: UInt64(pageEnds.count), hasWork: isWaiting)
    }

    // MARK: how soon

    /// A write was minted or came in; one of our own is watched if there is room.
    mutating func persisted(_ change: Change, now: () -> UInt64) {
        guard change.dot.origin == own, !holders.isEmpty,
            watched.count < Limits.watchedWritesCount
        else { return }
        watched.append(Watched(sequence: change.dot.sequence, mintedNanos: now()))
    }

    /// Our log refused something: what never was cannot be waited for.
    mutating func refused() { watched.removeAll(keepingCapacity: true) }

    /// Whether a turn must look.
    var isWatching: Bool { !watched.isEmpty }

    /// Records each watched write that our log and every linked holder have by now.
    mutating func settle(held: HeldSet, now: UInt64, into spread: Histogram) {
        if holders.isEmpty { return watched.removeAll(keepingCapacity: true) }
        var kept = 0
        for at in watched.indices {
            let one = watched[at]
            let dot = Dot(origin: own, sequence: one.sequence)
            let isSpread =
                held.contains(dot) && holders.allSatisfy { known[$0]?.contains(dot) ?? false }
            if isSpread {
                spread.record(nanoseconds: now - min(now, one.mintedNanos))
            } else {
                watched[kept] = one
                kept += 1
            }
        }
        watched.removeSubrange(kept...)
    }

    /// Age of the oldest of our writes that a linked holder is not known to hold; 0 when none.
    func unseenNanos(now: UInt64) -> UInt64 {
        watched.map(\.mintedNanos).min().map { now - min(now, $0) } ?? 0
    }
}
