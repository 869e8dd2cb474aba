// Detects that this machine has lost time, by comparing its boot clock with those of its peers.
//
// This node sends its time s, the peer replies with s and its own time p, and the reply arrives at
// time r. This node's clock is then ahead of the peer's by at least s - p and at most r - p.
//
// A machine that is restored from a memory snapshot continues in the same epoch, and reuses write
// IDs. Peers would take its new writes for duplicates, so an opt-out could be acknowledged while it
// is on only one disk. The machine's own clocks do not reveal the restore, but the node remembers
// their offset from each peer's clock. After such a restore the node must reconnect, and each new
// connection starts with the peer's time. If the offset is now below the remembered lower bound,
// this machine's clock has stopped or gone back.
//
// Only the lower bound is stored. A delayed message can lower that bound but never raise it, so
// neither a slow network nor a stopped process looks like lost time.

public import Suppression

/// The offset of this node's clock from each peer's clock.
public struct PeerClocks: Sendable {
    private struct Known {
        let life: Origin
        /// The time in the peer's latest message.
        var theirNanos: UInt64 = 0
        /// A lower bound on this node's boot clock minus the peer's, in nanoseconds, as of the
        /// local time `ownNanos`.
        var low: Int64?
        var ownNanos: UInt64
        /// Whether the peer has not yet sent its time on the current connection.
        var isFirst = true
    }

    private var known: [NodeID: Known] = [:]

    /// Creates the initial state, before any peer's clock is measured.
    public init() {}

    /// Records a new connection.
    ///
    /// If the peer has restarted, its old offset is discarded, because it may now run on another
    /// machine.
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

    /// Returns the clock message to send to a peer now.
    public func word(to node: NodeID, nowNanos: UInt64, wallMillis: UInt64 = 0) -> Message {
        .clock(nanos: nowNanos, heardNanos: known[node]?.theirNanos ?? 0, wallMillis: wallMillis)
    }

    /// Updates the offset from a peer's clock, and detects whether this machine's clock has stopped
    /// or gone back.
    ///
    /// `nanos` is the peer's boot clock. `heardNanos` echoes the latest reading of this node's boot
    /// clock that the peer has received.
    ///
    /// - Returns: a lower bound on the nanoseconds that this machine's clock has lost, if the loss
    ///   is so large that the node must exit; otherwise nil.
    public mutating func heard(
        _ nanos: UInt64,
        heardNanos: UInt64,
        from node: NodeID,
        nowNanos: UInt64
    ) -> UInt64? {
        guard var peer = known[node] else { return nil }
        // Allow for drift. Each clock is within 1% of real time, so the two diverge by less than
        // 1/49 of the elapsed time.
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
