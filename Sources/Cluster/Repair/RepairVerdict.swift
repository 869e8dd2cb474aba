// The end of a conversation: both sides add up what their judges found.
//
//     the side that peels                 the other side
//        done      ──────────────────────►  all my rows are sent
//                  ◄──────────────────────  shared (keys that you may have counted too), verdict
//        verdict   ──────────────────────►  the sum
//
// A key of which both sides lacked something is one difference. That can only be a key for which
// both sent a row, so only those keys travel.

import Suppression

/// How far the two sides are with adding up.
struct RepairTally: Sendable {
    /// `done` was sent, or received.
    var isClosing = false
    /// The side that gives cells has sent its verdict.
    var isTold = false
    /// Digests of the keys whose rows the side that gives cells has sent.
    var sentKeys: Set<UInt64> = []
    /// Those of them of which that side lacked something.
    var sharedKeys: Set<UInt64> = []
    /// The verdict of the side that gives cells.
    var theirs: RepairCounts?
}

extension RepairSession {
    /// Whether all rows that came are judged and stored, and all that this side owes is sent.
    private var isJudged: Bool { isQuiet && judge.isIdle }

    /// The side that gives cells answers `done` once it has judged every row.
    mutating func tellVerdict(_ effects: inout [RepairEffect]) {
        guard phase == .comparing, tally.isClosing, !tally.isTold, isJudged else { return }
        let shared = judge.faults.intersection(tally.sentKeys).sorted()
        tally.sentKeys = []
        for first in stride(from: 0, to: shared.count, by: Limits.repairIDsCount) {
            queue(.shared(Array(shared[first...].prefix(Limits.repairIDsCount))))
        }
        var budget = Limits.repairWindowCount
        guard shared.isEmpty else { return pump(&budget, &effects) }
        var counts = RepairCounts()
        counts.given = UInt64(judge.faults.count)
        counts.floorBytes = judge.faultBytes
        counts.gaps = judge.gaps
        tally.isTold = true
        send(.verdict(counts), &effects)
    }

    /// The peeling side has sent all its rows and has all of the peer's.
    mutating func close(_ peeling: RepairPeeling, _ effects: inout [RepairEffect]) {
        if !tally.isClosing {
            tally.isClosing = true
            send(.done(RepairCounts()), &effects)
        }
        guard isJudged, var counts = tally.theirs else { return }
        counts.got = UInt64(judge.faults.count)
        counts.floorBytes += judge.faultBytes
        counts.differences = counts.given + UInt64(judge.faults.subtracting(tally.sharedKeys).count)
        let exchanged = peeling.exchangedCount
        counts.inFlight = exchanged - min(exchanged, counts.differences)
        counts.gaps.formUnion(judge.gaps)
        counts.gaps.isCapped = counts.gaps.isCapped || peeling.isCapped
        // One more for the wait for the cut, which both sides spend at once.
        counts.roundTrips = roundTrips + 1
        self.counts = counts
        send(.verdict(counts), &effects)
        phase = .ended
    }

    /// Takes the peer's verdict: its part at the peeling side, the sum at the other.
    mutating func take(verdict: RepairCounts, _ effects: inout [RepairEffect]) {
        guard tally.isClosing, peeling != nil || tally.isTold else {
            return end(.confused, &effects)
        }
        guard peeling == nil else { return tally.theirs = verdict }
        counts = verdict
        phase = .ended
    }
}
