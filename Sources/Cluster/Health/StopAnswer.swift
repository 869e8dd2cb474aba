// Decides whether a voter may stop without taking the majority from the others.
//
// No voter counts on a drained one, unless that one is waiting for its own answer (Drain.swift).
// Even then only voters in earlier slots count on it, so two waiting voters never count on each
// other. A voter that was just drained first waits for its report to reach the others and for
// theirs to return, because one of them may have been told meanwhile that it may stop.

internal import Suppression

extension Limits {
    /// Nanoseconds for a report to reach the other voters and for theirs to return: each leaves
    /// within a tick of 100 ms, and the rest is for a slow network or a busy node.
    static let drainNoticeNanos: UInt64 = 2_000_000_000
}

/// Whether a node may stop now, and why.
public enum StopAnswer: Equatable, Sendable {
    case spare, soleVoter, notVoting, majorityLost, allDraining
    /// The other voters may not know yet that this one is draining.
    case announcing
    /// The majority needs this voter, because it cannot count on the named ones.
    case needed(without: [String])
    /// Waiting seems to protect nothing, but the majority needed this voter a moment ago.
    case recentlyNeeded
    /// A full node has just returned, and this node's cache nodes may have no other connection.
    case cachesReconnecting
    /// The majority does not need this node, but so many function calls have yet to run.
    case callsQueued(Int)
    /// So many function calls are still queued, but the wait for them has ended.
    case callsOverdue(Int)

    /// Whether the answer is yes.
    public var mayStop: Bool {
        switch self {
        case .spare, .soleVoter, .notVoting, .majorityLost, .allDraining, .callsOverdue: true
        case .announcing, .needed, .recentlyNeeded, .cachesReconnecting, .callsQueued: false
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
        case .recentlyNeeded: "the majority needed this voter a moment ago, and may recover"
        case .cachesReconnecting: "cache nodes are reconnecting to a node that has just started"
        case .callsQueued(let count): "queued function calls have yet to run (\(count))"
        case .callsOverdue(let count):
            "the wait for queued function calls has ended; a stop may lose those left (\(count))"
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
    /// - Returns: the answer for this moment; `Drain` also considers the earlier ones.
    func stopAnswer(for id: NodeID, drainedNanos: UInt64) -> StopAnswer {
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
            guard states[slot] == .waiting else { return states[slot] == .serving }
            // Count on a waiting voter only if that voter does not count on the judging node.
            return states[own] == .mayStop || states[own] != .serving && slot > own
        }
        let survives: Bool = staying.contains { one in
            isQuorum(staying.filter { !isCut(one, $0) })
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
