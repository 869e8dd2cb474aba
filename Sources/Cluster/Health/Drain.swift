// A voter's way from SIGUSR1 to its stop, as it reports it to the other voters.
//
//     serving ──SIGUSR1──► drained ──"must not stop"──► waiting ──"may stop"──► mayStop
//                             └─────────────────────"may stop"─────────────────────┘
//
// The state travels as a note in the health report. A voter is `waiting` only once its script has
// asked: one that never asks will stop regardless.

public import Suppression

extension Limits {
    /// Nanoseconds that a needed voter waits for a lost majority to return: Kubernetes restarts
    /// another voter's container after 10 s, and the rest is for that node's start.
    static let majorityReturnNanos: UInt64 = 30_000_000_000
    /// Nanoseconds that a drained or stopping node waits for its queued function calls.
    ///
    /// A drained node may keep receiving new ones, and a service manager needs a bound.
    static let queuedCallsNanos: UInt64 = 120_000_000_000
    /// Nanoseconds for a cache node to dial a node that has returned, and to receive a lease.
    static let cacheReconnectNanos: UInt64 = 2_000_000_000
}

/// How far a voter has come on its way to a stop; the raw value is the cause of its note.
public enum DrainState: String, Sendable {
    /// It has not been drained.
    case serving
    /// It was drained, and has not asked whether it may stop.
    case drained
    /// It was told that it must not stop, and keeps running until that changes.
    case waiting = "waits_to_stop"
    /// It was told that it may stop.
    case mayStop = "may_stop"

    /// The note by which a voter reports this state; nil while it serves.
    public func note(of name: String) -> HealthFinding? {
        let problem: String
        switch self {
        case .serving: return nil
        case .drained: problem = "\(name) is drained, and has not asked whether it may stop"
        case .waiting: problem = "\(name) is drained, and waits until it may stop"
        case .mayStop: problem = "\(name) is drained, and was told that it may stop"
        }
        let next: String = "restart it only when `/readyz?for=stop` on \(name) returns 200"
        return HealthFinding(.note, rawValue, node: name, problem, next: next)
    }

    init(of member: ClusterHealth.Member) {
        let own: [HealthFinding] = member.report?.findings.filter { $0.node == member.name } ?? []
        self = own.compactMap { DrainState(rawValue: $0.cause) }.first ?? .serving
    }
}

/// What a node remembers between the requests that ask whether it may stop.
public struct Drain: Sendable {
    /// The state to report to the other voters.
    public private(set) var state: DrainState = .serving
    private var drainedAt: RunningTime = .distantPast
    private var majorityReturn: Deadline?
    private var callsEnd: Deadline?
    private var returned: (voting: Set<UInt64>, ready: Set<UInt64>) = ([], [])
    private var cachesReconnect: Deadline?

    /// A node that serves.
    public init() {}

    /// Records SIGUSR1; a repeated signal changes nothing.
    public mutating func drained(at now: RunningTime) {
        if state == .serving { (state, drainedAt) = (.drained, now) }
    }

    /// Notes the connections to other voters that vote, and to full nodes that are ready.
    ///
    /// After a new one, a node with cache nodes stays until they have had time to connect there.
    public mutating func observe(
        voting: Set<UInt64>,
        ready: Set<UInt64>,
        hasCaches: Bool,
        at now: RunningTime
    ) {
        if hasCaches, !voting.isSubset(of: returned.voting) || !ready.isSubset(of: returned.ready) {
            cachesReconnect = Deadline(after: Limits.cacheReconnectNanos, from: now)
        }
        returned = (voting, ready)
    }

    /// Turns a yes into a no while function calls are queued on a drained node.
    ///
    /// A queued call may be an opt-out that its caller does not repeat, and a stop would lose it.
    public mutating func delaying(
        _ answer: StopAnswer,
        forCalls count: Int,
        at now: RunningTime
    ) -> StopAnswer {
        guard answer.mayStop, state != .serving, count > 0 else { return answer }
        let deadline: Deadline = callsEnd ?? Deadline(after: Limits.queuedCallsNanos, from: now)
        callsEnd = deadline
        return deadline.hasPassed(at: now) ? .callsOverdue(count) : .callsQueued(count)
    }

    /// Answers whether the node `id` may stop, and advances its state if it was drained.
    public mutating func asked(
        of id: NodeID,
        in health: ClusterHealth,
        queuedCalls: Int,
        at now: RunningTime
    ) -> StopAnswer {
        let nanos: UInt64 = now.nanos(since: drainedAt)
        var answer: StopAnswer = health.stopAnswer(for: id, drainedNanos: nanos)
        switch answer {
        case .needed: majorityReturn = Deadline(after: Limits.majorityReturnNanos, from: now)
        case .majorityLost, .notVoting:
            // A dropped connection or a slow disk must not end a long wait for good.
            if majorityReturn?.hasPassed(at: now) == false { answer = .recentlyNeeded }
        case .spare, .soleVoter, .allDraining: majorityReturn = nil
        case .announcing, .recentlyNeeded, .cachesReconnecting, .callsQueued, .callsOverdue: break
        }
        let isFree: Bool = [.spare, .soleVoter, .notVoting].contains(answer)
        if isFree, cachesReconnect?.hasPassed(at: now) == false {
            answer = .cachesReconnecting
        }
        answer = delaying(answer, forCalls: queuedCalls, at: now)
        if state == .drained || state == .waiting { state = answer.mayStop ? .mayStop : .waiting }
        return answer
    }
}
