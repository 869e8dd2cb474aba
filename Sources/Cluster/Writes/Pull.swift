// One pull from one donor, over one connection.
//
//     due ──► asked ──page──► storing ──committed──► due (next page)
//               │                └──── last page, committed ──► closing ──committed──► over
//               └─ no page in time, or the connection ends: the previous page was the last
//
// The held set rises by a `holds` record that is handed to the log only when every entry of the
// pages that it covers is committed. Any sooner, a crash or a full disk would leave writes "held"
// that are nowhere.
//
// A pull can end after any page. A page has every write that is in its `held` set and lies between
// the previous page's position and its own. `wanted` is reduced to the `held` set of every page, so
// all of `wanted` up to the position has been delivered. The position ends with the pull.

import Suppression

/// The state of one pull.
struct Pull: Sendable {
    enum Phase: Equatable {
        /// The next page will be asked for when there is room and the last ones are paid for.
        case due
        case asked(at: RunningTime)
        case storing(through: UInt64, isLast: Bool)
        case closing(through: UInt64)
    }

    let donor: NodeID
    let number: UInt64
    var phase: Phase = .due
    private(set) var wanted: HeldSet
    /// What the donor has beyond this pull; the next pull continues with it.
    var remaining: HeldSet
    /// The position at which the previous page ended.
    private(set) var after: Dot?
    /// How long the line has delayed a page; nil unless that was `Limits.slowPageNanos` or more.
    var slowNanos: UInt64?
    /// Whether another peer offered the page's writes while the line was still carrying them.
    var isOvertaken: Bool = false

    /// Begins with at most `writesCount` of the writes that the donor has and this node lacks.
    init(_ missing: HeldSet, from donor: NodeID, number: UInt64, writesCount: UInt64) {
        self.donor = donor
        self.number = number
        wanted = missing.prefix(intervals: Limits.pullIntervalsCount, writes: writesCount)
        remaining = missing.subtracting(wanted)
    }

    var isSlow: Bool { slowNanos != nil }

    /// All writes that this node expects from the donor.
    var expected: HeldSet {
        var all: HeldSet = wanted
        all.formUnion(remaining)
        return all
    }

    /// Moves the position past a page, and returns false if it is not the page that was asked for.
    mutating func take(_ page: Page) -> Bool {
        guard case .asked = phase, page.number == number else { return false }
        guard page.isLast || isBeyond(page.reached) else { return false }
        let known: HeldSet = wanted
        guard page.entries.allSatisfy({ $0.dots.allSatisfy(known.contains) }) else { return false }
        wanted = wanted.intersection(page.held)
        after = page.reached ?? after
        return true
    }

    private func isBeyond(_ reached: Dot?) -> Bool {
        guard let reached else { return false }
        return after.map { $0 < reached } ?? true
    }

    /// Makes the latest page the last, and moves the writes beyond it to `remaining`.
    ///
    /// - Returns: false, without a change, if the pages so far have delivered no write.
    mutating func endAtPosition(bugs: SeededBugs) -> Bool {
        let through: UInt64
        switch phase {
        case .due, .asked: through = 0  // every page so far is committed
        case .storing(let sequence, isLast: false): through = sequence
        case .storing, .closing: return true
        }
        guard let after else { return false }
        let delivered: HeldSet =
            bugs.has(.interruptedPullHoldsAll) ? wanted : wanted.prefix(through: after)
        guard !delivered.isEmpty else { return false }
        remaining.formUnion(wanted.subtracting(delivered))
        wanted = delivered
        phase = .storing(through: through, isLast: true)
        return true
    }
}

extension HeldSet {
    /// The writes up to and including this one, in the order in which pages deliver them.
    fileprivate func prefix(through last: Dot) -> HeldSet {
        var part: HeldSet = HeldSet()
        for entry in entries where entry.origin <= last.origin {
            let end: UInt64 = entry.origin == last.origin ? last.sequence : .max
            for interval in entry.intervals where interval.first <= end {
                let kept: SequenceInterval = SequenceInterval(
                    first: interval.first,
                    last: Swift.min(interval.last, end)
                )
                part.insert(kept, of: entry.origin)
            }
        }
        return part
    }
}
