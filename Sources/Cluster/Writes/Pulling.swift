// Pulling: which donors are asked for the writes that this node lacks, and when.
//
// A node usually runs one pull (Pull.swift), and at most `Limits.pullsCount`. A page is asked for
// when the bytes that came before it are paid for: a node that takes in a million marks leaves the
// line, and its donor's time, to those who opt out meanwhile. If a page is not there in time
// (Lines.swift), the donor is passed over for a while. A refused record ends every pull; what they
// brought stays, and counts for nothing.
//
// A pull whose page the line delays is *slow*. It ends after that page, so that its writes count at
// once, and it does not keep other donors waiting:
//
//     a nearer peer is asked for anything, because a lease may depend on it
//     any other peer is asked for the writes of other origins, so the line carries nothing twice
//     a peer that offers the delayed writes overtakes the donor (SlowDonors.swift)
//
// A pull from a distant donor does not keep a nearer peer waiting either, even if it is not slow.

import Suppression

/// The pulls of one node.
struct Pulling: Sendable {
    /// What a pull does next.
    enum Step: Equatable {
        /// Wait.
        case rest
        /// Ask the donor for the page behind the last one.
        case ask(NodeID, number: UInt64, HeldSet, after: Dot?)
        /// All pages are committed: write down that these writes are held.
        case close(NodeID, HeldSet)
        /// The pull is over, and its donor has these further writes.
        case more(NodeID, HeldSet)
    }

    /// At most one for each donor.
    private var pulls: [Pull] = []
    private(set) var slowDonors: SlowDonors = SlowDonors()
    private var number: UInt64 = 0
    /// Writes that a pull asks for at most; lowered when a connection does not last for one page.
    private var writesLimit: UInt64 = Limits.pullDotsCount
    private var avoided = NodeID(raw: 0)
    private var avoidedUntil: RunningTime = .distantPast
    private var pace = Pace()
    private let bugs: SeededBugs

    init(bugs: SeededBugs) { self.bugs = bugs }

    /// Whether nothing is being pulled.
    var isIdle: Bool { pulls.isEmpty }

    /// Whether a page waits for room or for the rate limit.
    var isDue: Bool { pulls.contains { $0.phase == .due } }

    var donors: [NodeID] { pulls.map(\.donor) }

    /// The writes that the running pulls may make held.
    var wanted: HeldSet { pulls.reduce(into: HeldSet()) { $0.formUnion($1.wanted) } }

    private func index(of donor: NodeID) -> Int? { pulls.firstIndex { $0.donor == donor } }

    // MARK: choosing donors

    /// Takes a peer's offer of writes that have not arrived, and returns those to pull from it now.
    mutating func choose(
        from offer: HeldSet,
        of peer: NodeID,
        arrived: HeldSet,
        lines: Lines,
        now: RunningTime
    ) -> HeldSet {
        let mayAsk: Bool = pulls.allSatisfy { pull in
            pull.donor != peer && (pull.isSlow || lines.isDistant(pull.donor, beside: peer))
        }
        guard mayAsk, peer != avoided || now >= avoidedUntil else { return HeldSet() }
        let usable: HeldSet = slowDonors.paused(at: peer).map(offer.withoutOrigins(of:)) ?? offer
        var chosen: HeldSet = usable
        for at in pulls.indices {
            if case .asked = pulls[at].phase,
                let next: Dot = pulls[at].wanted.subtracting(arrived).first(after: pulls[at].after),
                usable.contains(next)
            {
                pulls[at].isOvertaken = true
            }
            if !lines.isNearer(peer, than: pulls[at].donor) {
                chosen = chosen.withoutOrigins(of: pulls[at].expected)
            }
        }
        return pulls.count < Limits.pullsCount ? chosen : HeldSet()
    }

    /// Finds the pulls that are slow.
    mutating func tick(lines: Lines, arrived: HeldSet, now: RunningTime) {
        for at in pulls.indices {
            guard case .asked(let askedAt) = pulls[at].phase else { continue }
            let nanos: UInt64 = min(now.nanos(since: askedAt), lines.lagNanos(of: pulls[at].donor))
            guard nanos >= Limits.slowPageNanos, !bugs.has(.slowPageDiscarded) else { continue }
            pulls[at].slowNanos = max(nanos, pulls[at].slowNanos ?? 0)
            slowDonors.waiting(pulls[at], now: now)
        }
        slowDonors.tick(arrived: arrived, now: now)
    }

    // MARK: running a pull

    /// Begins, and says what to ask.
    ///
    /// - Parameters:
    ///   - missing: everything that the donor has and this node lacks.
    ///   - writes: how many of them one pull asks for.
    ///   - hasRoom: whether the first page may be asked for now.
    mutating func begin(
        _ missing: HeldSet,
        from donor: NodeID,
        writes: UInt64,
        hasRoom: Bool,
        bytesPerSecond: UInt64 = .max,
        now: RunningTime
    ) -> Step {
        precondition(index(of: donor) == nil, "one pull for each donor")
        number += 1
        let count: UInt64 = min(writes, writesLimit)
        pulls.append(Pull(missing, from: donor, number: number, writesCount: count))
        return hasRoom ? ask(pulls.count - 1, bytesPerSecond, now: now) : .rest
    }

    private mutating func ask(_ at: Int, _ bytesPerSecond: UInt64, now: RunningTime) -> Step {
        guard pace.isPaid(bytesPerSecond, now: now) else { return .rest }
        pulls[at].phase = .asked(at: now)
        let pull: Pull = pulls[at]
        return .ask(pull.donor, number: pull.number, pull.wanted, after: pull.after)
    }

    /// A page came. Returns its entries when they belong to the page that was asked for.
    mutating func take(_ page: Page, from peer: NodeID) -> [PageEntry]? {
        guard let at: Int = index(of: peer), pulls[at].take(page) else { return nil }
        pace.spend(page.approximateBytes)
        return page.entries
    }

    /// The entries of a donor's page are on their way to the log.
    mutating func stored(from donor: NodeID, through sequence: UInt64, isLast: Bool) {
        guard let at: Int = index(of: donor) else { return }
        pulls[at].phase = .storing(through: sequence, isLast: isLast)
        if pulls[at].isSlow || pulls[at].isOvertaken { _ = pulls[at].endAtPosition(bugs: bugs) }
    }

    /// The record that closes the pull from a donor is on its way to the log.
    mutating func closed(from donor: NodeID, at sequence: UInt64) {
        if let at: Int = index(of: donor) { pulls[at].phase = .closing(through: sequence) }
    }

    /// Goes on with the pull from a donor if what was handed to the log is committed.
    ///
    /// - Parameters:
    ///   - settled: local sequence up to which the log is on disk, or was refused; a refusal ends
    ///     the pull, so what a pull of now handed to the log is on disk.
    ///   - hasRoom: whether the state keeps up with the log.
    mutating func advance(
        from donor: NodeID,
        settled: UInt64,
        hasRoom: Bool,
        lines: Lines,
        bytesPerSecond: UInt64 = .max,
        now: RunningTime
    ) -> Step {
        guard let at: Int = index(of: donor) else { return .rest }
        switch pulls[at].phase {
        case .due: return hasRoom ? ask(at, bytesPerSecond, now: now) : .rest
        case .asked(let askedAt):
            let nanos: UInt64 =
                pulls[at].isSlow ? Limits.slowPageDeadlineNanos : Limits.pageDeadlineNanos
            let lagNanos: UInt64 = bugs.has(.slowPageDiscarded) ? 0 : lines.lagNanos(of: donor)
            if now >= askedAt + (nanos + lagNanos) {
                avoided = donor
                avoidedUntil = now + Limits.pageDeadlineNanos
                interrupt(at)
            }
            return .rest
        case .storing(let through, let isLast):
            guard settled >= through else { return .rest }
            if isLast {
                if pulls[at].wanted.isEmpty {
                    // The donor could give nothing: somebody else may.
                    avoided = donor
                    avoidedUntil = now + Limits.exchangeNanos
                    pulls.remove(at: at)
                    return .rest
                }
                return .close(donor, pulls[at].wanted)
            }
            pulls[at].phase = .due
            return hasRoom ? ask(at, bytesPerSecond, now: now) : .rest
        case .closing(let through):
            return settled >= through ? finish(pulls.remove(at: at), now: now) : .rest
        }
    }

    // MARK: ending a pull

    private mutating func finish(_ pull: Pull, now: RunningTime) -> Step {
        writesLimit = min(2 * writesLimit, Limits.pullDotsCount)
        if pull.isSlow { slowDonors.finished(pull, now: now) }
        return pull.isOvertaken ? .rest : .more(pull.donor, pull.remaining)
    }

    /// Ends a pull whose next page will not come. The pages that came are kept.
    private mutating func interrupt(_ at: Int) {
        switch pulls[at].phase {
        case .storing(_, isLast: true), .closing: return
        case .asked where pulls[at].isSlow: writesLimit = max(1, pulls[at].wanted.count / 4)
        case .due, .asked, .storing: break
        }
        slowDonors.resumeAll()
        pulls[at].isOvertaken = false
        if !bugs.has(.slowPageDiscarded), pulls[at].endAtPosition(bugs: bugs) {
            pulls[at].remaining = HeldSet()
        } else {
            pulls.remove(at: at)
        }
    }

    /// Ends all pulls; what they brought stays and counts for nothing.
    mutating func abandon() { pulls = [] }

    /// Ends one pull in the same way, because the log has no room for its page.
    mutating func abandon(from donor: NodeID) { pulls.removeAll { $0.donor == donor } }

    /// A link went down.
    mutating func unlinked(_ peer: NodeID) {
        if let at: Int = index(of: peer) { interrupt(at) }
    }
}

extension HeldSet {
    /// Leaves out every origin that another set names.
    ///
    /// Pulls thereby bring the earlier writes of an origin first, on which history relies.
    fileprivate func withoutOrigins(of other: HeldSet) -> HeldSet {
        other.entries.reduce(self) { $0.subtracting($0.only($1.origin)) }
    }
}

/// Bytes that came, against bytes that may come: a bucket of one second's worth.
private struct Pace: Sendable {
    private var debt: UInt64 = 0
    private var paidAt: RunningTime = .distantPast

    mutating func spend(_ bytes: Int) { debt += UInt64(bytes) }

    /// Whether less than a second's worth is owed now.
    mutating func isPaid(_ bytesPerSecond: UInt64, now: RunningTime) -> Bool {
        guard bytesPerSecond < .max else { return true }
        // A second pays all that is ever owed: a page may cross the line, a second one not.
        let nanos = min(now.nanos(since: paidAt), 1_000_000_000)
        let paid = bytesPerSecond * nanos / 1_000_000_000
        guard paid > 0 else { return debt < bytesPerSecond }
        debt -= min(debt, paid)
        paidAt = now
        return debt < bytesPerSecond
    }
}

extension Page {
    /// Bytes on the wire, near enough to pace pulls.
    public var approximateBytes: Int {
        entries.reduce(0) { sum, entry in
            switch entry {
            case .merged(let merged): sum + merged.approximateBytes
            case .change(let change): sum + change.approximateBytes
            }
        }
    }
}

extension PageEntry {
    /// The writes that the entry stands for.
    var dots: [Dot] {
        switch self {
        case .merged(let merged): merged.dots
        case .change(let change): [change.dot]
        }
    }
}
