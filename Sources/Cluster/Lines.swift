// What the pings of each peer connection reveal about the line that carries it.
//
// A connection delivers in order. Once a ping has been answered, the peer has read everything sent
// before it, and its immediate responses have arrived. The *lag* of a connection is the time from
// sending the newest answered ping to receiving the latest byte. A deadline for a response is
// extended by the lag (Docs/decisions/0100):
//
//     the response is on its way       bytes arrive, and pings wait behind it     the lag grows
//     the peer is frozen               no bytes arrive                            the lag stays
//     the peer does not respond        pings are answered                         the lag stays
//
// These values only decide how long a node waits and which peer it asks, never what it holds.

public import Suppression

/// The measurements of this node's peer connections; the shell renews them at every tick.
public struct Lines: Sendable {
    private var lines: [NodeID: (lagNanos: UInt64, roundTripNanos: UInt64?)] = [:]

    /// No measurements, so that every deadline has its shortest length.
    public init() {}

    /// Records a connection's lag and its shortest round trip, which is nil before the first.
    public mutating func measured(_ peer: NodeID, lagNanos: UInt64, roundTripNanos: UInt64?) {
        lines[peer] = (min(lagNanos, Limits.longestLagNanos), roundTripNanos)
    }

    /// The nanoseconds to add to a deadline for a response of this peer.
    func lagNanos(of peer: NodeID) -> UInt64 { lines[peer]?.lagNanos ?? 0 }

    /// Whether a peer is in another region, and over twice as far away as another peer.
    func isDistant(_ peer: NodeID, beside other: NodeID) -> Bool {
        guard let nanos: UInt64 = lines[peer]?.roundTripNanos else { return false }
        return nanos / 2 >= Limits.localRoundTripNanos && isNearer(other, than: peer)
    }

    /// Whether a peer is so much nearer than another that it is not behind the same slow line.
    ///
    /// Short round trips do not reveal which peer is behind the line, so each of those peers counts
    /// as nearer: a page that comes twice costs less than a lost lease.
    func isNearer(_ peer: NodeID, than other: NodeID) -> Bool {
        guard peer != other, let nanos: UInt64 = lines[peer]?.roundTripNanos else { return false }
        let otherNanos: UInt64 = lines[other]?.roundTripNanos ?? .max
        return nanos < max(Limits.localRoundTripNanos, otherNanos / 2)
    }
}
