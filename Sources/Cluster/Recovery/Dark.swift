// Voters in the dark: off for so long that others may have gone on without them.
//
//     start, long after the last note ──► in the dark: confirms nothing, votes on nothing, and its
//        │                                receipts count for nothing, through restarts as well
//        ├─ every other voter is linked, awake or in the dark too, and what they hold is merged
//        │  here ──► awake: no majority can have lived without one of them
//        ├─ a majority that is awake binds this life anew, and it catches up (Seat.swift)
//        └─ an operator accepts what may be missing ──► a new era binds it as it is (Charter.swift)
//
// Without it n2 and n3, ruled out by `quell recover --from n1`, come back cut off from n1 and allow
// whom n1 has acknowledged. That the others are in the dark they say themselves: `doubted`, of
// their own life.

import Suppression

/// What a voter in the dark has heard of the others.
struct Dark: Sendable {
    private struct Companion {
        let life: Origin
        /// It has said that it is in the dark as well.
        var isDark = false
        /// What it held when it was linked and is not merged here; nil before it has said so.
        var missing: HeldSet?
    }

    private var companions: [Companion] = []
    /// When the others are told next that this one is in the dark.
    var tellNanos: UInt64 = 0

    /// A voter says that it is in the dark.
    mutating func met(_ life: Origin) {
        let at = index(of: life)
        companions[at].isDark = true
    }

    /// A voter says what it holds.
    mutating func told(_ set: HeldSet, by life: Origin, held: HeldSet) {
        let at = index(of: life)
        if companions[at].missing == nil { companions[at].missing = set.subtracting(held) }
    }

    /// More is committed here.
    mutating func advance(held: HeldSet) {
        for at in companions.indices where companions[at].missing?.isEmpty == false {
            companions[at].missing = companions[at].missing?.subtracting(held)
        }
    }

    /// A link went down.
    mutating func left(_ node: NodeID) { companions.removeAll { $0.life.node == node } }

    /// Whether this life is in the dark as well, and all that it held is here.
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
    /// Whether this voter waits for all the others, or for an operator.
    public var isDark: Bool { dark != nil }

    /// A life says of itself that it is in doubt: no lease stands on what it has confirmed.
    mutating func heardDark(_ life: Origin) {
        guard voters.slot(of: life) != nil else { return }
        dark?.met(life)
        freshness.forget(life.node)
    }

    /// A voter has said what it holds.
    mutating func heardHeld(_ set: HeldSet, by life: Origin) {
        if voters.slot(of: life) != nil { dark?.told(set, by: life, held: gate.held) }
    }

    /// Once a tick: all voters may be back.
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
        // Until now they heard that this node speaks under no generation.
        for node in spread.holders { sayHeld(to: node, into: &effects) }
    }

    private mutating func wake(into effects: inout [Effect]) {
        dark = nil
        isDoubted = false
        gate.becomeSure(into: &effects)
    }

    /// An era that an admin has signed binds lives as they are; and who has no seat in later voters
    /// vouches for nothing, and need not wait.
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
