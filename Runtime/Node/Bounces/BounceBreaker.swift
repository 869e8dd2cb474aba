// Notices a provider that calls everybody unknown (Docs/decisions/0024).
//
//     closed ── so many people of one domain in ten minutes ──► open ── an hour of fewer ──► closed
//
// It hears every reported bounce that this node shows, whichever node took it, so all nodes open
// within moments of each other without a word between them. Those that opened it were written for
// good already: they are handed back as suspects. A plain value, on the wall clock of the marks.

import NodeShared
import Suppression

/// The breakers of all domains.
struct BounceBreaker {
    /// A hard bounce that belongs on probation.
    struct Suspect: Equatable {
        let bounce: ReportedBounce
        fileprivate var dueMillis: UInt64
        fileprivate var triesLeft: Int = Limits.probationTriesCount
    }

    var mostCount: Int
    private let own: NodeID
    /// Oldest first, one for each person and scope.
    private var recent: ArraySlice<ReportedBounce> = []
    private var people: [DomainTag: Set<MarkKey>] = [:]
    private var openUntilMillis: [DomainTag: UInt64] = [:]
    private var suspects: [Suspect] = []

    /// - Parameters:
    ///   - mostCount: people of one domain who open its breaker; 0 for never.
    ///   - own: this node, which sees to its own writes first.
    init(mostCount: Int, own: NodeID) {
        self.mostCount = mostCount
        self.own = own
    }

    /// Domains on probation.
    var openCount: Int { openUntilMillis.count }

    func isOpen(_ domain: DomainTag) -> Bool { openUntilMillis[domain] != nil }

    /// A bounce is shown here.
    ///
    /// People count, not bounces: one person cannot open it.
    mutating func saw(_ bounce: ReportedBounce, nowMillis now: UInt64) {
        guard mostCount > 0, bounce.millis + Limits.bounceWindowMillis > now else { return }
        forget(now)
        let domain = bounce.domain
        let wasOpen = isOpen(domain)
        if wasOpen { suspect(bounce, now) }
        guard people[domain, default: []].insert(bounce.key.probation).inserted else { return }
        recent.append(bounce)
        guard people[domain]?.count ?? 0 >= mostCount else { return }
        openUntilMillis[domain] = now + Limits.bounceCalmMillis
        guard !wasOpen else { return }
        for earlier in recent where earlier.domain == domain { suspect(earlier, now) }
    }

    /// Time went by.
    ///
    /// - Returns: the suspects to look at now; each comes again, for a write may be refused.
    mutating func ticked(nowMillis now: UInt64) -> [ReportedBounce] {
        forget(now)
        if openCount > 0 { openUntilMillis = openUntilMillis.filter { $0.value > now } }
        var due: [ReportedBounce] = []
        for at in suspects.indices where suspects[at].dueMillis <= now {
            guard due.count < NodeShared.Limits.bouncesPerWriteCount else { break }
            due.append(suspects[at].bounce)
            suspects[at].dueMillis = now + Limits.probationRetryMillis
            suspects[at].triesLeft -= 1
        }
        if !due.isEmpty { suspects.removeAll { $0.triesLeft == 0 } }
        return due
    }

    /// Another node's are left to it, unless it does not get round to them.
    private mutating func suspect(_ bounce: ReportedBounce, _ now: UInt64) {
        guard bounce.key.reason == .hardBounce, suspects.count < Limits.recentBouncesCount
        else { return }
        let wait = bounce.node == own ? 0 : Limits.probationRetryMillis
        suspects.append(Suspect(bounce: bounce, dueMillis: now + wait))
    }

    private mutating func forget(_ now: UInt64) {
        while let oldest = recent.first,
            oldest.millis + Limits.bounceWindowMillis <= now
                || recent.count >= Limits.recentBouncesCount
        {
            recent.removeFirst()
            people[oldest.domain]?.remove(oldest.key.probation)
            if people[oldest.domain]?.isEmpty == true { people[oldest.domain] = nil }
        }
    }
}
