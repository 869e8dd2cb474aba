// Real Cores behind their `LeaseGate`, while random nodes are held or evicted.
//
// Messages arrive in random order. These histories share no random numbers with others.

import Suppression
import Testing

@testable import Cluster

/// The first promise that one history breaks.
private func violation(seed: UInt64, bug: LeaseGate.Bug?) -> String? {
    var dice: Dice = Dice(seed: seed)
    let votersCount: Int = dice.one(of: [3, 5])
    let lives: [Origin] = (0...votersCount).map {
        Origin(node: NodeID(raw: UInt64($0 + 1)), epoch: Epoch(raw: 1))
    }
    let slots: [VoterSlot] = lives.dropLast().map {
        VoterSlot(name: "n\($0.node.raw)", node: $0.node, lowestEpoch: $0.epoch, zone: "z")
    }
    let voters: VoterSet = VoterSet(generation: 1, slots: slots)
    var cores: [Core] = []
    var gates: [LeaseGate] = []
    var effects: [Effect] = []
    for life in lives {
        var core: Core = Core(Boot(own: life, voters: voters, held: .init(), nextLocalSequence: 1))
        for other in lives {
            let peer: Peer = Peer(origin: other, name: "n", zone: "z", holds: .all)
            core.step(.linked(peer), now: Instant(bootNanos: 1, wallMillis: 1), into: &effects)
        }
        var gate: LeaseGate = LeaseGate()
        gate.bug = bug
        gate.isHeld = dice.thousandths(400)
        gate.awaitsAcceptance = gate.isHeld
        gate.isEvicted = dice.thousandths(200)
        cores.append(core)
        gates.append(gate)
    }
    let hasMajority: Bool = gates.dropLast().count { !$0.isHeld } > votersCount / 2
    var leased: Set<Int> = []
    for tick in UInt64(1)...6 {
        let now: Instant = Instant(bootNanos: tick * 300 * millisecond, wallMillis: tick)
        var events: [(Int, Cluster.Event)] = lives.indices.map { ($0, Cluster.Event.ticked) }
        for _ in 0..<1_000 where !events.isEmpty {
            let (at, event) = events.remove(at: dice.below(events.count))
            if case .received(_, let message) = event, !gates[at].mayAnswer(message) { continue }
            effects = []
            cores[at].step(event, now: now, into: &effects)
            for case .send(let node, let message) in effects {
                events.append((Int(node.raw) - 1, .received(from: lives[at].node, message)))
            }
            for case .vouch(let lease) in effects {
                if gates[at].admit(lease).asOfNanos != nil { leased.insert(at) }
                if gates[at].isEvicted, gates[at].admitToRollout(lease).asOfNanos != nil {
                    return "an evicted node may activate function versions"
                }
            }
        }
    }
    let healthy: [Int] = gates.indices.filter { !gates[$0].isHeld && !gates[$0].isEvicted }
    if hasMajority { return leased == Set(healthy) ? nil : "the wrong nodes have a lease" }
    return leased.isEmpty ? nil : "a lease rests on a disk that may be an old copy"
}

@Suite struct LeaseGuardTests {
    private func firstViolation(_ bug: LeaseGate.Bug?) -> String? {
        for seed in UInt64(0)..<100 {
            if let found = violation(seed: seed, bug: bug) { return "seed \(seed): \(found)" }
        }
        return nil
    }

    @Test("held voters confirm no lease, and an evicted node uses none")
    func guarded() { #expect(firstViolation(nil) == nil) }

    @Test("a node with outdated voters does not vote, and keeps its promise until it is mended")
    func votes() {
        let life: Origin = Origin(node: NodeID(raw: 1), epoch: Epoch(raw: 1))
        let slots = [VoterSlot(name: "n1", node: life.node, lowestEpoch: life.epoch, zone: "z")]
        let ballot: Ballot = Ballot(round: 5, node: NodeID(raw: 2))
        var gate: LeaseGate = LeaseGate()
        gate.hasDamagedSettings = true
        #expect(!gate.mayAnswer(.prepare(generation: 2, ballot)))
        var promise: Acceptor = Acceptor(generation: 4)
        _ = promise.prepare(ballot)
        let old: VoterSet = VoterSet(generation: 1, slots: slots)
        var boot: Boot = Boot(own: life, voters: old, held: HeldSet(), nextLocalSequence: 1)
        boot.notes = [OwnNote(.ballot, promise.encoded())]
        var core: Core = Core(boot)
        var effects: [Effect] = []
        let now: Instant = Instant(bootNanos: 1, wallMillis: 1)
        core.step(.voters(VoterSet(generation: 3, slots: slots)), now: now, into: &effects)
        #expect(core.choosing.acceptor == promise)
    }

    @Test("each seeded bug is found", arguments: LeaseGate.Bug.allCases)
    func seeded(bug: LeaseGate.Bug) { #expect(firstViolation(bug) != nil) }
}
