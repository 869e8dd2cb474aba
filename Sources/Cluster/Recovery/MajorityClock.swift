// Finds the time of day on which a majority of the voters agrees.
//
// Each clock is stored as its *origin*: its time of day minus this machine's boot clock. An origin
// stays the same while time passes, and a step of this machine's time of day does not change those
// of the peers. So a node that is cut off keeps the majority's time. Nodes send their machine's own
// time, never the corrected one, or a wrong time could outlive the clocks that had it.

public import Suppression

/// The voters' clocks, as one node has measured them.
public struct MajorityClock: Sendable {
    /// The result of a comparison.
    public struct Verdict: Equatable, Sendable {
        /// The origin of the majority's clock; nil if only this machine's clock is usable.
        public var originMillis: Int64?
        /// How far this machine is ahead of the majority.
        ///
        /// If no majority agrees, it is compared with the voter that differs most.
        /// It is 0 within `Limits.clockToleranceMillis`.
        public var offsetMillis: Int64 = 0
        /// Clocks differ and no majority agrees, so nothing may be deleted for its age.
        public var isDisputed: Bool = false
    }

    /// A rule that the simulator leaves out, to show that it notices.
    enum Bug: CaseIterable, Sendable {
        case ownClockWins, oneVoterSuffices, replicasCount, delayIgnored, disputeIgnored
    }

    var bug: Bug?
    private var origins: [NodeID: Int64] = [:]
    private var agreedMillis: Int64?

    /// Creates a value that knows no clock.
    public init() {}

    /// Takes a time of day that a peer read between two readings of this machine's boot clock.
    public mutating func heard(
        wallMillis: UInt64,
        from node: NodeID,
        afterNanos: UInt64,
        nowNanos: UInt64
    ) {
        // A delayed message would look like a clock that is behind.
        let isPrompt: Bool = afterNanos > 0 && nowNanos <= afterNanos + Limits.clockAnswerNanos
        guard wallMillis > 0, isPrompt || bug == .delayIgnored else { return }
        origins[node] = Int64(wallMillis) - Int64(nowNanos / 1_000_000)
    }

    /// Compares this machine's uncorrected clocks, `now`, with those of the voters.
    public mutating func judge(voters: [NodeID], own: NodeID, now: Instant) -> Verdict {
        if bug != .replicasCount { origins = origins.filter { voters.contains($0.key) } }
        var verdict: Verdict = Verdict()
        guard !origins.isEmpty, bug != .ownClockWins else { return verdict }
        let mine: Int64 = Int64(now.wallMillis) - Int64(now.bootNanos / 1_000_000)
        let all: [Int64] = (Array(origins.values) + (voters.contains(own) ? [mine] : [])).sorted()
        let needed: Int = bug == .oneVoterSuffices ? 1 : voters.count / 2 + 1
        let middle: Int64 = all[all.count / 2]
        let isAgreed: Bool = all.count { !MajorityClock.isFar($0 - middle) } >= needed
        if isAgreed { agreedMillis = middle }
        let compared: [Int64] = isAgreed ? [middle] : all
        let offsets: [Int64] = compared.map { mine - $0 }.filter(MajorityClock.isFar)
        verdict.originMillis = agreedMillis
        verdict.offsetMillis = offsets.max { $0.magnitude < $1.magnitude } ?? 0
        verdict.isDisputed = !isAgreed && !offsets.isEmpty && bug != .disputeIgnored
        return verdict
    }

    private static func isFar(_ millis: Int64) -> Bool {
        millis.magnitude > Limits.clockToleranceMillis
    }
}

extension HybridTime {
    /// The date of the next write.
    ///
    /// Dates rise, unless the last one is further ahead than a peer's may be: then the clock was
    /// wrong and has been corrected.
    func nextDate(wallMillis now: UInt64) -> HybridTime {
        let isWrong: Bool = wallMillis > now + Limits.stampLeadMillis
        return (isWrong ? HybridTime(raw: 0) : self).next(wallMillis: now)
    }
}
