// Whether this machine has lost time, by the boot clocks of its peers.
//
//     this node reads s ──► the peer reads p, and says both ──► here it is r
//                                                               s - p <= own - peer's <= r - p
//
// A machine that is put back with its memory goes on in the same life, and gives the numbers of its
// writes again: peers "have" them already, and an opt-out would be acknowledged on one disk. Its
// own clocks cannot tell, but it remembers how far they were from those of its peers. Its links are
// gone, and each new one begins with the peer's clock: a difference below all that was possible
// before means that the own clock has stood, or gone back.
//
// Only the lower bound is kept. A word that was late makes it lower than it could be, never higher,
// so neither a slow network nor a stopped process looks like lost time.

public import Suppression

/// What is known of the clocks of peers; a plain value.
public struct PeerClocks: Sendable {
    private struct Known {
        let life: Origin
        /// What it read last.
        var theirNanos: UInt64 = 0
        /// The own clock is at least so far ahead, as of `ownNanos`.
        var low: Int64?
        var ownNanos: UInt64
        /// Nothing was said on its present link yet.
        var isFirst = true
    }

    private var known: [NodeID: Known] = [:]

    /// Knows none.
    public init() {}

    /// A link came up; of another life nothing carries over, as its machine may be another.
    public mutating func linked(_ life: Origin, nowNanos: UInt64) {
        guard known[life.node]?.life != life else {
            known[life.node]?.isFirst = true
            return
        }
        if known.count >= Limits.peersCount,
            let oldest = known.min(by: { $0.value.ownNanos < $1.value.ownNanos })
        {
            known[oldest.key] = nil
        }
        known[life.node] = Known(life: life, ownNanos: nowNanos)
    }

    /// What to say to a peer now.
    public func word(to node: NodeID, nowNanos: UInt64) -> Message {
        .clock(nanos: nowNanos, heardNanos: known[node]?.theirNanos ?? 0)
    }

    /// A peer has said its clock, and what it had last heard of this one.
    ///
    /// - Returns: how much time this machine has lost at least, where that must end its life.
    public mutating func heard(
        _ nanos: UInt64,
        heardNanos: UInt64,
        from node: NodeID,
        nowNanos: UInt64
    ) -> UInt64? {
        guard var peer = known[node] else { return nil }
        // Both clocks are within 1 % of real time: 1.01 / 0.99 is less than 1 + 1/49.
        let drift = Int64((nowNanos - min(nowNanos, peer.ownNanos)) / 49)
        var low = peer.low.map { $0 - drift }
        let highest = Int64(nowNanos) - Int64(nanos)
        if peer.isFirst, let low, low - highest > Int64(Limits.lostClockNanos) {
            return UInt64(low - highest)
        }
        if heardNanos > 0 {
            let least = Int64(heardNanos) - Int64(nanos)
            low = min(max(low ?? least, least), highest)
        }
        (peer.theirNanos, peer.low, peer.ownNanos, peer.isFirst) = (nanos, low, nowNanos, false)
        known[node] = peer
        return nil
    }
}
