// Dark voters: voters that were offline for so long that the cluster may have continued without
// them.
//
// A voter that starts after a long downtime is dark. Its confirmations, votes and acknowledgments
// do not count, even after a restart, until one of three things happens:
// - The voter connects to every other voter, dark or not, and merges their writes. Any majority
//   that continued must have included one of those voters.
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

    /// Whether the given voter also returned from a long downtime, and this node has all the writes
    /// that it reported.
    func hasMerged(_ life: Origin) -> Bool {
        companions.contains { $0.life == life && $0.isDark && $0.missing?.isEmpty == true }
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

    /// Tells the other voters that this node returned from a long downtime, and resumes voting once
    /// it has heard from all of them.
    ///
    /// Called on every tick.
    mutating func wakeTogether(now: Instant, into effects: inout [Effect]) {
        guard let tellNanos = dark?.tellNanos else { return }
        if now.bootNanos >= tellNanos {
            dark?.tellNanos = now.bootNanos + Limits.darkWordNanos
            for slot in voters.slots where slot.node != own.node {
                effects.append(.send(to: slot.node, .doubted(own)))
            }
        }
        dark?.advance(held: gate.held)
        let isEverybody = voters.slots.indices.allSatisfy { at in
            let node = voters.slots[at].node
            guard node != own.node else { return true }
            guard let life = spread.peer(node)?.origin, voters.slot(of: life) == at,
                !lives.isDoubted(life)
            else { return false }
            return freshness.confirmed.contains(at) || dark?.hasMerged(life) ?? false
        }
        guard isEverybody || bugs.has(.darkBelieved) else { return }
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
}
