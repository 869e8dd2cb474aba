// Finds the time of day on which a majority of the voters agrees.
//
// Each voter's clock is stored as an offset, called its *origin*: the voter's time of day minus
// this machine's boot clock. The offsets stay valid as time passes, even if this machine's time of
// day is changed, so a node that is cut off still knows the majority's time. Each node sends its
// own clock's time, not the majority's. Otherwise nodes could keep passing a wrong time around
// after their clocks were fixed.

public import Suppression

/// The voters' clocks, as one node has measured them.
public struct MajorityClock: Sendable {
    /// The result of comparing this machine's clock with the voters' clocks.
    public struct Verdict: Equatable, Sendable {
        /// The milliseconds to add to this machine's boot clock to get the majority's time of day;
        /// nil if only this machine's clock is usable.
        public var originMillis: Int64?
        /// How many milliseconds this machine's clock is ahead of the majority's.
        ///
        /// If no majority agrees, the offset is from the voter whose clock differs most. Offsets
        /// within `Limits.clockToleranceMillis` are reported as 0.
        public var offsetMillis: Int64 = 0
        /// Whether the voters' clocks disagree and have no majority, in which case the node must
        /// not delete data because of its age.
        public var isDisputed: Bool = false
    }

    /// A bug that tests enable on purpose, to show that the simulator detects it.
    enum Bug: CaseIterable, Sendable {
        case ownClockWins, oneVoterSuffices, replicasCount, delayIgnored, disputeIgnored
    }

    var bug: Bug?
    private var origins: [NodeID: Int64] = [:]
    private var agreedMillis: Int64?

    /// Creates the initial state, before any voter's clock is measured.
    public init() {}

    /// Records a peer's time of day, which the peer read between `afterNanos` and `nowNanos` on
    /// this machine's boot clock.
    public mutating func heard(
        wallMillis: UInt64,
        from node: NodeID,
        afterNanos: UInt64,
        nowNanos: UInt64
    ) {
        // Ignore a delayed message, because it would make the peer's clock seem to be behind.
        let isPrompt: Bool = afterNanos > 0 && nowNanos <= afterNanos + Limits.clockAnswerNanos
        guard wallMillis > 0, isPrompt || bug == .delayIgnored else { return }
        origins[node] = Int64(wallMillis) - Int64(nowNanos / 1_000_000)
    }

    /// Compares this machine's time of day with the voters' clocks; `now` must come from the system
    /// clocks, without any correction toward the majority's time.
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

    /// The voters whose clocks agree with this machine's, which shows `wallMillis` at `nowNanos`.
    func agreeing(withMillis wallMillis: UInt64, nowNanos: UInt64) -> [NodeID] {
        let mine: Int64 = Int64(wallMillis) - Int64(nowNanos / 1_000_000)
        return origins.filter { !MajorityClock.isFar($0.value - mine) }.map(\.key)
    }

    private static func isFar(_ millis: Int64) -> Bool {
        millis.magnitude > Limits.clockToleranceMillis
    }
}

extension HybridTime {
    /// Returns the timestamp for the next write, which is normally later than this one.
    ///
    /// If this timestamp is too far in the future, the clock was wrong and has been corrected, so
    /// timestamps restart from the current time.
    func nextDate(wallMillis now: UInt64) -> HybridTime {
        let isWrong: Bool = wallMillis > now + Limits.stampLeadMillis
        return (isWrong ? HybridTime(raw: 0) : self).next(wallMillis: now)
    }
}
