// Dark voters: voters that were offline for so long that the cluster may have continued without
// them.
//
// A voter that starts after a long downtime is dark. Its confirmations, votes and acknowledgments
// do not count, even after a restart, until one of four things happens:
// - The voter connects to every other voter, dark or not, and merges their writes. Any majority
//   that continued must have included one of those voters. A learner counts only if this disk
//   remembers its admission.
// - The clock is corrected, and shows that the downtime was short (Downtime.swift).
// - A majority of active voters readmits the voter, which then catches up (Seat.swift).
// - An operator accepts the possible loss, and signs a new voter list (Charter.swift).
//
// Suppose that `quell recover --from n1` has excluded n2 and n3. Without this rule, those two could
// return while cut off from n1, form a majority, and allow mail to a recipient whose opt-out n1 has
// acknowledged. A voter announces that it is dark by sending `doubted` with its own epoch.

import Suppression

/// What a voter that returns from a long downtime has learned from the other voters.
struct Dark: Sendable {
    private struct Companion {
        let life: Origin
        /// Whether the other voter has announced that it also returned from a long downtime.
        var isDark = false
        /// The writes that the other voter had when it connected and that this node still lacks;
        /// nil until the voter has listed its writes.
        var missing: HeldSet?
    }

    private var companions: [Companion] = []
    /// When this node next tells the voters that it has returned from a long downtime.
    var tellNanos: UInt64 = 0
    /// The vote that was on the disk when the node started.
    var storedVote: Acceptor?

    /// Records that another voter has also returned from a long downtime.
    mutating func met(_ life: Origin) {
        let at = index(of: life)
        companions[at].isDark = true
    }

    /// Records which writes this node lacks, from the first list of writes that a voter sends;
    /// `held` lists this node's writes.
    mutating func told(_ set: HeldSet, by life: Origin, held: HeldSet) {
        let at = index(of: life)
        if companions[at].missing == nil { companions[at].missing = set.subtracting(held) }
    }

    /// Removes newly committed writes from those that this node still lacks.
    mutating func advance(held: HeldSet) {
        for at in companions.indices where companions[at].missing?.isEmpty == false {
            companions[at].missing = companions[at].missing?.subtracting(held)
        }
    }

    /// Forgets a voter whose connection has closed.
    mutating func left(_ node: NodeID) { companions.removeAll { $0.life.node == node } }

    /// Whether this node has all the writes that a voter reported, and that voter either returned
    /// from a long downtime too or is a learner that counts.
    func hasMerged(_ life: Origin, isCountedLearner: Bool) -> Bool {
        companions.contains {
            $0.life == life && ($0.isDark || isCountedLearner) && $0.missing?.isEmpty == true
        }
    }

    /// Whether a slot was admitted as a learner by `recover accept`, or before this disk's last
    /// vote.
    ///
    /// The learner's former disk may have held the only other copy of a write. A returning voter
    /// cannot vote, so its stored vote proves that its own disk is no snapshot from before that
    /// loss. Its stored voter list proves nothing, because peers update it.
    func knowsAdmission(of slot: VoterSlot) -> Bool {
        guard slot.since > 1 else { return false }
        if slot.since == Era(of: slot.since).base + 1 { return true }
        guard let storedVote else { return false }
        let accepted: [VoterSlot] = storedVote.accepted?.voters.slots ?? []
        return storedVote.generation > slot.since
            || accepted.contains { $0.on(slot.side) == slot }
    }

    private mutating func index(of life: Origin) -> Int {
        if let at = companions.firstIndex(where: { $0.life == life }) { return at }
        left(life.node)
        companions.append(Companion(life: life))
        return companions.count - 1
    }
}

extension Core {
    /// Whether this voter has returned from a long downtime and may not vote yet.
    ///
    /// It waits until it has heard from all other voters, a majority readmits it, or an operator
    /// starts a recovery.
    public var isDark: Bool { dark != nil }

    /// Handles another voter's announcement that it has returned from a long downtime, and stops
    /// counting that voter's earlier confirmations toward this node's lease.
    mutating func heardDark(_ life: Origin) {
        guard voters.slot(of: life) != nil else { return }
        dark?.met(life)
        freshness.forget(life.node)
    }

    /// Notes which writes another voter has, if this node is still waiting after a long downtime.
    mutating func heardHeld(_ set: HeldSet, by life: Origin) {
        if voters.slot(of: life) != nil { dark?.told(set, by: life, held: gate.held) }
    }

    /// Tells its peers that this node returned from a long downtime, and resumes voting once
    /// it has heard from all other voters.
    ///
    /// Called on every tick.
    mutating func wakeTogether(now: Instant, into effects: inout [Effect]) {
        guard let tellNanos = dark?.tellNanos else { return }
        if now.bootNanos >= tellNanos {
            dark?.tellNanos = now.bootNanos + Limits.darkWordNanos
            for node in spread.holders { effects.append(.send(to: node, .doubted(own))) }
        }
        dark?.advance(held: gate.held)
        guard voters.slots.indices.allSatisfy(hasHeard) || bugs.has(.darkBelieved) else { return }
        resumeVoting(into: &effects)
    }

    /// Whether a returning voter has all that it needs from the voter in a slot.
    private func hasHeard(_ at: Int) -> Bool {
        let slot: VoterSlot = voters.slots[at]
        guard let dark, slot.node != own.node else { return true }
        guard let life = spread.peer(slot.node)?.origin else {
            return bugs.has(.emptyVoterCounts) && spread.peers.contains { $0.name == slot.name }
        }
        guard voters.slot(of: life) == at, !lives.isDoubted(life) else { return false }
        let counts: Bool = dark.knowsAdmission(of: slot) || bugs.has(.learnerAlwaysCounts)
        return freshness.confirmed.contains(at) || dark.hasMerged(life, isCountedLearner: counts)
    }

    /// Ends the wait of a returning voter.
    mutating func resumeVoting(into effects: inout [Effect]) {
        wake(into: &effects)
        // Tell the peers again which writes this node has. While the node could not vote, those
        // messages carried no voter list version, so peers did not count them as acknowledgments.
        for node in spread.holders { sayHeld(to: node, into: &effects) }
    }

    private mutating func wake(into effects: inout [Effect]) {
        dark = nil
        isDoubted = false
        gate.becomeSure(into: &effects)
    }

    /// Stops treating this node's disk as possibly outdated, if the new voter list `next` makes
    /// that safe.
    ///
    /// There are two safe cases: an admin's recovery names this running node as a voter, or the
    /// node returned from a long downtime and is no longer a voter.
    mutating func endDoubt(by next: VoterSet, into effects: inout [Effect]) {
        guard isDoubted else { return }
        let isLaterEra = Era(of: voters.generation) < Era(of: next.generation)
        let slot = next.slots.first { $0.node == own.node }
        if isLaterEra, let slot, slot.since == 1, slot.lowestEpoch == own.epoch {
            persist(OwnNote(.doubt, []), into: &effects)
            wake(into: &effects)
        } else if dark != nil, slot == nil {
            wake(into: &effects)
        }
    }

    /// Clears the stored doubt of a node that is no voter, once a lease proves that it has every
    /// acknowledged write.
    mutating func endDoubtOfReplica(into effects: inout [Effect]) {
        guard isDoubted, voters.slot(of: own.node) == nil,
            lease.asOfNanos != nil || bugs.has(.doubtEndsWithoutLease), pendingDoubt == nil
        else { return }
        hasClearedDoubt = true
        persist(OwnNote(.doubt, []), into: &effects)
    }

    /// Restores that doubt if a later voter list shows that the node was a voter before this start,
    /// because its disk may then have lost votes.
    mutating func renewDoubtOfVoter(into effects: inout [Effect]) {
        guard hasClearedDoubt, voters.slot(of: own.node) != nil else { return }
        hasClearedDoubt = false
        guard !isBoundAsIs else { return }
        isDoubted = false
        becomeDoubted(into: &effects)
    }

    /// The newest note about the doubt that is on its way to the log.
    var pendingDoubt: OwnNote? {
        for one in pending.reversed() {
            if case .own(let note) = one.change.body, note.kind == .doubt { return note }
        }
        return nil
    }
}
