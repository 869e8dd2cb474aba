// The donors behind slow lines, for as long as this node lacks the writes that they offered.
//
// Such a line should carry each write once. A donor that another peer has overtaken is therefore
// paused while its writes keep arriving from elsewhere: of three voters that pull from one site,
// one continues, and the others pull from that one. Repair over the line waits too, because it
// would send the same records again, at several times their size.

import Suppression

/// What a node remembers of its slow pulls.
struct SlowDonors: Sendable {
    private struct Donor {
        let node: NodeID
        var lacking: HeldSet
        /// When a page was last on its way, or some of the writes arrived.
        var advancedAt: RunningTime
        /// For how long after `advancedAt` the donor is not asked for those writes.
        var pauseNanos: UInt64 = 0
        /// Whether the writes have filled more than one page.
        var hasBacklog: Bool = false
    }

    private var donors: [Donor] = []

    var isEmpty: Bool { donors.isEmpty }

    /// Notes a pull that waits for a slow page.
    mutating func waiting(_ pull: Pull, now: RunningTime) {
        if let at: Int = donors.firstIndex(where: { $0.node == pull.donor }) {
            (donors[at].lacking, donors[at].advancedAt) = (pull.expected, now)
        } else if donors.count < Limits.peersCount {
            donors.append(Donor(node: pull.donor, lacking: pull.expected, advancedAt: now))
        }
    }

    /// Notes a slow pull whose page is committed, and pauses its donor if it was overtaken.
    mutating func finished(_ pull: Pull, now: RunningTime) {
        guard let at: Int = donors.firstIndex(where: { $0.node == pull.donor }) else { return }
        let pageNanos: UInt64 = pull.isOvertaken ? pull.slowNanos ?? 0 : 0
        donors[at].pauseNanos = Limits.pausedPagesCount * pageNanos
        donors[at].advancedAt = now
        if !pull.remaining.isEmpty { donors[at].hasBacklog = true }
    }

    /// Forgets the donors whose writes have all arrived, or have stopped arriving.
    mutating func tick(arrived: HeldSet, now: RunningTime) {
        for at in donors.indices {
            if now >= donors[at].advancedAt + donors[at].pauseNanos { donors[at].pauseNanos = 0 }
            let lacking: HeldSet = donors[at].lacking.subtracting(arrived)
            if lacking != donors[at].lacking { donors[at].advancedAt = now }
            donors[at].lacking = lacking
        }
        donors.removeAll { $0.lacking.isEmpty || now >= $0.advancedAt + Limits.slowDonorNanos }
    }

    /// Ends all pauses, because the pull that they waited for may have failed.
    mutating func resumeAll() {
        for at in donors.indices { donors[at].pauseNanos = 0 }
    }

    /// The writes for which a peer is not asked now.
    func paused(at peer: NodeID) -> HeldSet? {
        donors.first { $0.node == peer && $0.pauseNanos > 0 }?.lacking
    }

    /// Whether a peer is a slow donor with a backlog, or may be behind the same line as one.
    ///
    /// A single page does not count, because repair's own traffic can have delayed it.
    func sharesLine(with peer: NodeID, _ lines: Lines) -> Bool {
        donors.contains { $0.hasBacklog && !lines.isNearer(peer, than: $0.node) }
    }
}
