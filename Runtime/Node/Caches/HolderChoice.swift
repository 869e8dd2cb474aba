// Which of the nodes in `--join` a cache node asks: two of them, in the order of the list.
//
//     a, b, c, d      a and b are linked; b ends ──► 1 s later c is dialed in its place
//
// The list is the operator's word for what is near. A holder that is back is not taken again before
// another one fails: moving to and fro would void what is known of everybody.

import Cluster

/// Addresses that are dialed, and those in reserve; a plain value.
struct HolderChoice {
    private(set) var dialed: [PeerAddress]
    private var reserve: [PeerAddress]
    private var downNanos: [UInt64?]

    init(_ join: [PeerAddress]) {
        dialed = Array(join.prefix(Cluster.Limits.holdersCount))
        reserve = Array(join.dropFirst(Cluster.Limits.holdersCount))
        downNanos = Array(repeating: nil, count: dialed.count)
    }

    /// Puts the next one in the place of one that has had no link for a while.
    ///
    /// - Parameters:
    ///   - isUp: for each of `dialed`.
    ///   - now: CLOCK_BOOTTIME.
    /// - Returns: who rests, and who is dialed in its place; nil while nobody needs to.
    mutating func replaced(
        _ isUp: [Bool],
        now: UInt64
    ) -> (old: PeerAddress, next: PeerAddress)? {
        for at in dialed.indices {
            guard !isUp[at] else {
                downNanos[at] = nil
                continue
            }
            guard let since = downNanos[at] else {
                downNanos[at] = now
                continue
            }
            guard now >= since + Limits.holderDownNanos, !reserve.isEmpty else { continue }
            let old = dialed[at]
            dialed[at] = reserve.removeFirst()
            reserve.append(old)
            downNanos[at] = now
            return (old, dialed[at])
        }
        return nil
    }
}
