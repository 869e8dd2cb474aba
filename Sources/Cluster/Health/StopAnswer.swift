// Decides whether a voter may stop without taking the majority from the others.
//
//     serving ──SIGUSR1──► waiting ──told "may stop"──► released
//
// A draining voter reports its state as a note in its health report, which earlier releases only
// display. No voter counts on a released one. Among waiting voters, each counts only on those in
// later slots, so of two that drain together exactly one stops. A voter that has just begun to
// drain first lets the reports cross, because another voter may have been released meanwhile.

public import Suppression

extension Limits {
    /// Nanoseconds for a report to reach the other voters and for theirs to return: each leaves
    /// within a tick of 100 ms, and the rest is for a slow network or a busy node.
    static let drainNoticeNanos: UInt64 = 2_000_000_000
}

/// How far a voter has come on its way to a stop.
public enum DrainState: Sendable {
    /// It has not been drained.
    case serving
    /// It was drained, and keeps voting until it is told that it may stop.
    case waiting
    /// It was told that it may stop.
    case released

    /// The note by which a voter reports this state; nil while it serves.
    public func note(of name: String) -> HealthFinding? {
        guard self != .serving else { return nil }
        let (cause, state): (String, String) =
            self == .waiting
            ? ("draining", "still votes") : ("may_stop", "was told that it may stop")
        let next: String = "restart it when `/readyz?for=stop` on \(name) returns 200"
        return HealthFinding(
            .note,
            cause,
            node: name,
            "\(name) is drained and \(state)",
            next: next
        )
    }

    fileprivate init(of member: ClusterHealth.Member) {
        let own: [HealthFinding] = member.report?.findings.filter { $0.node == member.name } ?? []
        if own.contains(where: { $0.cause == "draining" }) {
            self = .waiting
            return
        }
        // A drained voter of an earlier release sends no note, and does not wait.
        let isReleased: Bool = own.contains {
            $0.cause == "may_stop" || $0.problem.hasSuffix("drained by SIGUSR1")
        }
        self = isReleased ? .released : .serving
    }
}

/// Whether a node may stop now, and why.
public enum StopAnswer: Equatable, Sendable {
    case spare, soleVoter, notVoting, majorityLost, allDraining
    /// The other voters may not know yet that this one is draining.
    case announcing
    /// The majority needs this voter, because it cannot count on the named ones.
    case needed(without: [String])

    /// Whether the answer is yes.
    public var mayStop: Bool {
        switch self {
        case .spare, .soleVoter, .notVoting, .majorityLost, .allDraining: true
        case .announcing, .needed: false
        }
    }

    /// The reason, for the operator.
    public var reason: String {
        switch self {
        case .spare: "the other voters are a majority"
        case .soleVoter: "this is the only voter"
        case .notVoting: "this node does not vote"
        case .majorityLost: "the majority is already lost"
        case .allDraining: "every reachable voter is draining"
        case .announcing: "the other voters are being told that this one is draining"
        case .needed([]): "the other voters are not connected to each other; see `quell status`"
        case .needed(let names):
            "the majority needs this voter while it cannot count on "
                + names.joined(separator: ", ")
        }
    }
}

extension ClusterHealth {
    /// Whether the judging node may stop.
    ///
    /// - Parameters:
    ///   - id: the judging node.
    ///   - drainedNanos: the time since it was drained; ignored while it serves.
    /// - Returns: the answer. A drained node that passes on a yes must then report `released`.
    public func stopAnswer(for id: NodeID, drainedNanos: UInt64) -> StopAnswer {
        guard let own: Int = voters.slot(of: id), votes(own) else { return .notVoting }
        guard voters.slots.count > 1 else { return .soleVoter }
        // A suspicion is often wrong, and must not pass for a lost majority.
        let reachable: [Member] = members.filter {
            voters.slot(of: $0.id) != nil && $0.isConnected
                && ($0.state == .alive || $0.state == .suspect)
        }
        guard mayHaveQuorum(reachable) else { return .majorityLost }
        let states: [DrainState?] = living.map { $0.map(DrainState.init(of:)) }
        if states[own] != .serving, drainedNanos < Limits.drainNoticeNanos { return .announcing }
        if reachable.allSatisfy({ DrainState(of: $0) != .serving }) { return .allDraining }
        // Where voters send reports, one that has sent none yet may be draining.
        let expectsReports: Bool = reachable.contains { $0.id != id && $0.report != nil }
        let others: [Int] = voters.slots.indices.filter { $0 != own }
        let staying: [Int] = others.filter { slot in
            guard votes(slot), living[slot]?.report != nil || !expectsReports else { return false }
            // A waiting voter does not count on this one if it comes later, or this is released.
            let yields: Bool = states[own] == .released || states[own] == .waiting && slot > own
            return states[slot] == .serving || states[slot] == .waiting && yields
        }
        let survives: Bool = staying.contains { one in isQuorum(staying.filter { !isCut(one, $0) })
        }
        let absent: [String] = others.filter { !staying.contains($0) }.map(name(inSlot:))
        return survives ? .spare : .needed(without: absent)
    }

    /// Counts the reachable voters that vote, and those that only another voter reaches.
    private func mayHaveQuorum(_ reachable: [Member]) -> Bool {
        let possible: [Int] = voters.slots.indices.filter { slot in
            let id: NodeID = voters.slots[slot].node
            if let member: Member = reachable.first(where: { $0.id == id }) {
                return member.report?.votingGeneration != 0
            }
            return reachable.contains { $0.report?.connectedVoters.contains(id) == true }
        }
        return isQuorum(possible)
    }

    private func isQuorum(_ slots: [Int]) -> Bool {
        var mask: SlotMask = SlotMask()
        for slot in slots { mask.insert(slot) }
        return voters.isQuorum(mask)
    }
}
