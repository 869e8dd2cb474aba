// Finds the state of distrust that a node should report, from what it knows of each voter.
//
// Readmitting or replacing a voter needs a majority that can vote, and enough trusted voters to
// catch up from (Seat.swift). With fewer, an operator must decide.

package import Suppression

/// What a node knows about distrust, apart from what its Core knows.
package struct Diagnosis: Sendable {
    private enum Condition {
        case absent, empty, outdated, distrusted, learner, trusted
        /// Connected, and not voting for a cause that is no distrust, such as a repair.
        case busy
    }

    /// Peers that have just announced that they are distrusted or held.
    package var waiting: Set<NodeID> = []
    /// Whether each peer that reports its health votes under the current voter list.
    package var isVoting: [NodeID: Bool] = [:]
    /// The current voters have confirmed a lease within the staleness bound.
    package var hasLease: Bool = false
    package var isCloned: Bool = false
    package var hasProvenLoss: Bool = false
    /// The cluster was restored or is held.
    package var awaitsAcceptance: Bool = false
    /// This node was offline for long, and is configured to wait for an operator.
    package var isHeld: Bool = false
    package var isWitnessOverdue: Bool = false
    /// This node is damaged, and no healthy node exists.
    package var isStranded: Bool = false
    package var hasUnconfirmedDowntime: Bool = false
    /// The command that restores a cluster from this node's disk; nil if it has no full copy.
    package var restoreCommand: String?
    private let name: String

    /// Describes the healthy node of this name.
    package init(name: String) { self.name = name }

    /// The most urgent state of distrust; nil if there is none.
    package func distrust(of core: Core) -> Distrust? {
        let voters: VoterSet = core.voters
        let conditions: [Condition] = voters.slots.indices.map { condition(of: $0, core) }
        func slots(_ wanted: Condition...) -> SlotMask {
            var mask: SlotMask = SlotMask()
            for at in conditions.indices where wanted.contains(conditions[at]) { mask.insert(at) }
            return mask
        }
        func names(_ mask: SlotMask) -> [String] {
            voters.slots.indices.filter(mask.contains).map { voters.slots[$0].name }
        }
        let donors: SlotMask = slots(.trusted).intersection(voters.outgoing)
        let canReadmit: Bool =
            voters.isMajority(slots(.trusted, .learner, .busy))
            && donors.count >= VoterSet.blocking(voters.outgoing)
        let doubtedCount: Int = slots(.distrusted, .outdated).count
        let lacksDonors: Bool = slots(.learner).count > 0 && slots(.absent, .empty).count > 0
        // No other change can be chosen before one that a voter has accepted.
        let begun: VoterSet? = core.choosing.acceptor.accepted?.voters ?? core.choosing.unfinished
        let spentDonors: Int =
            begun.map { voters.rebinds(in: $0).count(where: donors.contains) } ?? 0
        let isBlocked: Bool =
            spentDonors > 0 && donors.count - spentDonors < VoterSet.blocking(voters.outgoing)
            && slots(.empty, .distrusted, .outdated).count > 0
        let isStuck: Bool =
            hasProvenLoss || isBlocked
            || !hasLease && !canReadmit && (doubtedCount > 0 || lacksDonors)
        let present: SlotMask = slots(.outdated, .distrusted, .learner, .trusted, .busy)
        let survivors: [String] = names(slots(.trusted)) + names(present)
        let restore: String? = survivors.isEmpty ? restoreCommand : nil
        let survivor: String =
            survivors.contains(name) || restore != nil ? name : survivors.first ?? "NAME"
        let isMajorityLost: Bool = !voters.slots.isEmpty && !voters.isMajority(present)
        let isVoter: Bool = voters.slot(of: core.own.node) != nil

        func subject(of state: Distrust.State) -> String? {
            switch state {
            case .clone: isCloned ? name : nil
            case .majorityLost: isMajorityLost ? survivor : nil
            case .provenLoss: hasProvenLoss ? name : nil
            case .tooFewTrusted: isStuck ? name : nil
            case .held: awaitsAcceptance || isHeld ? name : nil
            case .damagedEverywhere: isStranded ? name : nil
            case .emptyVoter: canReadmit ? names(slots(.empty)).first : nil
            case .outdatedCopy: canReadmit ? names(slots(.outdated)).first : nil
            case .unreadWitness: core.awaitsWitness ? name : nil
            case .damaged: core.isDamaged ? name : nil
            case .distrustedVoter: names(slots(.distrusted)).first
            case .learner: names(slots(.learner)).first
            case .copiedReplica: core.isDoubted && !isVoter ? name : nil
            case .unconfirmedDowntime: hasUnconfirmedDowntime ? name : nil
            }
        }
        for state in Distrust.State.allCases {
            guard let node: String = subject(of: state) else { continue }
            return Distrust(
                state: state,
                node: node,
                absent: names(slots(.absent)),
                isStuck: isStuck,
                suggestsHold: hasProvenLoss || doubtedCount > 1,
                restoreCommand: restore
            )
        }
        return nil
    }

    private func condition(of at: Int, _ core: Core) -> Condition {
        let slot: VoterSlot = core.voters.slots[at]
        let isOwn: Bool = slot.node == core.own.node
        guard let life: Origin = isOwn ? core.own : core.spread.peer(slot.node)?.origin else {
            let hasNamesake: Bool =
                slot.name == name || core.spread.peers.contains { $0.name == slot.name }
            return hasNamesake ? .empty : .absent
        }
        if life.epoch < slot.lowestEpoch { return .outdated }
        let isDistrusted: Bool =
            isOwn
            ? core.isDoubted || isHeld || isWitnessOverdue
            : waiting.contains(slot.node) || core.lives.isDoubted(life)
        if isDistrusted { return .distrusted }
        // Voters do not answer a node that they distrust, so it relies on their reports.
        let votes: Bool =
            isOwn
            ? core.isSeated
            : core.hasConfirmed(slot: at) || isVoting[slot.node] ?? (slot.since == 1)
        if votes { return .trusted }
        return slot.since > 1 ? .learner : .busy
    }
}
