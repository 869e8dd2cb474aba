// Members of the cluster: one that went wrong says anything, and the machines of a healthy node
// take it as they take everything.
//
//     "peer"       messages, each behind its length (u16), to the Core, Repair and Rollout of n1,
//                  one voter of five; n2 says them all
//     "register"   one register, taken as if it were shown: its voters come into force, its
//                  function is wanted, and the next generation is asked for
//     "member"     packets, each behind its length, to the Membership of n1
//
// What must hold: no number ends the node (each machine is stepped on through time afterwards), and
// no single voter makes n1 believe what takes three of five: that a write is durable, that a lease
// holds, that its marks are whole, or that other voters are in force.

import Cluster
import Suppression

enum FuzzPeer {
    private static let second: UInt64 = 1_000_000_000
    private static let own = origin(1)

    static func origin(_ node: UInt64) -> Origin {
        Origin(node: NodeID(raw: node), epoch: Epoch(counter: 1, random: 1))
    }

    static let voters = VoterSet(
        generation: 1,
        slots: (1...5).map { number in
            VoterSlot(
                name: "n\(number)",
                node: NodeID(raw: number),
                lowestEpoch: origin(number).epoch,
                zone: "z\(number)"
            )
        }
    )

    /// An opt-out that somebody waits for.
    private static var request: WriteRequest {
        let person = Person(tenant: TenantID(raw: 5), recipient: Recipient(high: 1, low: 2))
        let key = MarkKey(person: person, scope: .tenant, reason: .unsubscribe)
        let draft = Draft.stated(key, source: .oneClick)
        return WriteRequest(ticket: Ticket(raw: 1), drafts: [draft], policy: .strict)
    }

    /// The parts of an input, each behind its length; the last may be cut short.
    static func parts(of bytes: [UInt8]) -> [[UInt8]] {
        var parts: [[UInt8]] = []
        var at = 0
        while at + 2 <= bytes.count, parts.count < 16 {
            let count = Int(bytes[at]) << 8 | Int(bytes[at + 1])
            parts.append(Array(bytes[(at + 2)...].prefix(count)))
            at += 2 + count
        }
        return parts
    }

    // MARK: messages

    static func messages(_ bytes: [UInt8]) -> String? {
        let messages = parts(of: bytes).compactMap { part -> Message? in
            do { return try Message(decoding: part.span) } catch { return nil }
        }
        guard !messages.isEmpty else { return nil }
        // An undo reads the notes of repeated imports that a peer has sent.
        for case .changes(let changes) in messages {
            for change in changes { _ = try? ImportRepeats(change) }
        }
        return core(messages) ?? beside(messages) ?? FuzzHistory.messages(messages)
            ?? handover(messages)
    }

    /// The same messages from an evicted node, which can add suppressions and nothing else.
    private static func handover(_ messages: [Message]) -> String? {
        for case .departure(.offer(_, let changes)) in messages {
            let decision = HandoverDecision(changes, from: NodeID(raw: 2)) { _ in Mark() }
            if decision.accepted.contains(where: { !$0.onlyDenies }) {
                return "an evicted node does more than suppress"
            }
        }
        return nil
    }

    /// The Core hears it all, and then the time goes by.
    private static func core(_ messages: [Message]) -> String? {
        var boot = Boot(own: own, voters: voters, held: HeldSet(), nextLocalSequence: 1)
        boot.bounds = Bounds()
        var core = Core(boot)
        var now = Instant(bootNanos: 10 * second, wallMillis: 1_800_000_000_000)
        var effects: [Effect] = []
        for slot in voters.slots.dropFirst() {
            let life = origin(slot.node.raw)
            let peer = Peer(origin: life, name: slot.name, zone: slot.zone, holds: .all)
            core.step(.linked(peer), now: now, into: &effects)
        }
        core.step(.requested(request), now: now, into: &effects)
        core.step(.ticked, now: now, into: &effects)
        var persisted: UInt64 = 0
        for round in 0..<4 {
            if round < 2 {
                for message in messages {
                    core.step(.received(from: NodeID(raw: 2), message), now: now, into: &effects)
                }
            }
            for case .persist(let sequence, _) in effects { persisted = max(persisted, sequence) }
            if let finding = belief(effects, core) { return finding }
            use(effects, now)
            effects.removeAll(keepingCapacity: true)
            core.step(.committed(through: persisted), now: now, into: &effects)
            core.step(.checkpointed(through: persisted), now: now, into: &effects)
            now = Instant(
                bootNanos: now.bootNanos + second,
                wallMillis: now.wallMillis + 1_000
            )
            core.step(.ticked, now: now, into: &effects)
        }
        return belief(effects, core)
    }

    /// What takes three of five, believed on the word of one.
    private static func belief(_ effects: [Effect], _ core: Core) -> String? {
        for effect in effects {
            if case .acknowledge(_, .quorum, _) = effect { return "one voter makes it durable" }
            if case .vouch(let lease) = effect, lease != .void { return "one voter gives a lease" }
        }
        return core.votersInForce == voters ? nil : "one voter brings other voters into force"
    }

    /// What a check, a page and the next message make of what came.
    private static func use(_ effects: [Effect], _ now: Instant) {
        for effect in effects {
            switch effect {
            case .show(_, let change):
                for nth in 0..<min(change.markCount, 4) {
                    let seconds = now.wallMillis / 1_000
                    for dot in change.mark(nth).suppressions { _ = dot.isLive(atSeconds: seconds) }
                }
                if let register = change.register { _ = settings(register) }
            case .send(_, let message):
                var out: [UInt8] = []
                message.encode(into: &out)
            case .readPage(let request):
                var assembly = PageAssembly(request, held: request.wanted)
                while assembly.next != nil { assembly.skipDamaged() }
            default: break
            }
        }
    }

    private static func at(seconds: UInt64) -> Instant {
        Instant(bootNanos: seconds * second, wallMillis: 0)
    }

    /// Comparisons of marks and function versions, which stand beside the Core.
    private static func beside(_ messages: [Message]) -> String? {
        var repair = Repair(own: own.node, isDamaged: false)
        var rollout = Rollout(own: own.node, voters: voters)
        var (asked, said): ([RepairEffect], [RolloutEffect]) = ([], [])
        let peer = NodeID(raw: 2)
        let near = RepairContext(own: own, held: HeldSet(), others: [(peer, true)])
        var now = RunningTime(nanos: 10 * second)
        var instant: Instant = at(seconds: 10)
        rollout.step(.linked(peer), now: instant, into: &said)
        repair.step(.asked(peer: peer, isDry: false), in: near, now: now, into: &asked)
        for _ in 0..<3 {
            repair.step(.frozen(Sketch(), marksCount: 9), in: near, now: now, into: &asked)
            for message in messages {
                if case .repair(let number, let message) = message {
                    let id = RepairID(peer: peer, number: number)
                    repair.step(.received(id, message), in: near, now: now, into: &asked)
                    repair.step(.frozen(Sketch(), marksCount: 9), in: near, now: now, into: &asked)
                    repair.step(.read(id, [Mark(), nil]), in: near, now: now, into: &asked)
                    repair.step(.stored(id), in: near, now: now, into: &asked)
                }
                if case .rollout(let message) = message {
                    rollout.step(.received(peer, message), now: instant, into: &said)
                }
            }
            now = now + second
            instant = at(seconds: instant.bootNanos / second + 1)
            repair.step(.ticked, in: near, now: now, into: &asked)
            rollout.step(.ticked, now: instant, into: &said)
        }
        // Whoever names an equal digest counts as equal, and for itself alone.
        var unshared = HeldSet()
        _ = unshared.insert(Dot(origin: own, sequence: 1))
        var trust = RepairTrust(held: unshared)
        for case .proved(let node, _) in asked {
            if node != peer { return "one voter speaks for another's marks" }
            trust.proved(node)
        }
        let others = voters.slots.map(\.node).filter { $0 != own.node }
        if trust.isOver(voters, own: own.node, others: others) {
            return "a voter that lacks a write ends the doubt in marks"
        }
        for case .revert in said { return "one voter takes a version back" }
        return nil
    }

    // MARK: registers

    static func register(_ bytes: [UInt8]) -> String? {
        var cursor = ByteCursor()
        do {
            return settings(try Register(bytes.span, at: &cursor))
        } catch { return nil }
    }

    /// Whatever a node does with a setting that it believes.
    private static func settings(_ register: Register) -> String? {
        let setting: Setting?
        do { setting = try Setting(register) } catch { return nil }
        switch setting {
        case .voters(let set): return use(set)
        case .function(let activation): return use(activation, register.generation)
        default: return nil
        }
    }

    /// A generation of the voters, at a start and while the node runs.
    private static func use(_ set: VoterSet) -> String? {
        let boot = Boot(own: own, voters: set, held: HeldSet(), nextLocalSequence: 1)
        let running = Boot(own: own, voters: voters, held: HeldSet(), nextLocalSequence: 1)
        for (boot, isNew) in [(boot, false), (running, true)] {
            var core = Core(boot)
            var effects: [Effect] = []
            var now = Instant(bootNanos: 10 * second, wallMillis: 1_800_000_000_000)
            if isNew { core.step(.voters(set), now: now, into: &effects) }
            for slot in set.slots where slot.node != own.node {
                let life = Origin(node: slot.node, epoch: slot.lowestEpoch)
                let peer = Peer(origin: life, name: slot.name, zone: slot.zone, holds: .all)
                core.step(.linked(peer), now: now, into: &effects)
            }
            let candidates = [Candidate(name: "n9", origin: origin(9), zone: "z9")]
            for slot in set.slots {
                do throws(VoterChangeError) {
                    let change = VoterChange.replace(slot: slot.name, by: "n9")
                    let next = try core.votersInForce.changed(change, among: candidates)
                    core.step(.proposed(Ticket(raw: 2), next), now: now, into: &effects)
                } catch { continue }
            }
            for _ in 0..<4 {
                now = Instant(bootNanos: now.bootNanos + second, wallMillis: now.wallMillis)
                core.step(.ticked, now: now, into: &effects)
            }
        }
        return nil
    }

    /// A function's register, and what an operator and the voters may want next.
    private static func use(_ activation: Activation, _ generation: UInt64) -> String? {
        let alone = VoterSet(generation: 1, slots: [voters.slots[0]])
        var rollout = Rollout(own: own.node, voters: alone)
        var effects: [RolloutEffect] = []
        rollout.step(
            .registered(activation, generation: generation),
            now: at(seconds: 1),
            into: &effects
        )
        rollout.step(.vouched(asOfNanos: 2 * second), now: at(seconds: 2), into: &effects)
        rollout.step(
            .asked(ticket: 1, name: activation.name, .endTrial),
            now: at(seconds: 3),
            into: &effects
        )
        if let trial = activation.trial {
            var report = TrialReport(
                name: activation.name,
                generation: generation,
                digest: trial.digest
            )
            report.isBroken = true
            rollout.step(.observed([report]), now: at(seconds: 4), into: &effects)
        }
        rollout.step(.ticked, now: at(seconds: 5), into: &effects)
        return nil
    }

    // MARK: membership

    static func packets(_ bytes: [UInt8]) -> String? {
        let parts = parts(of: bytes)
        var book: MemberBook?
        if let first = parts.first {
            do { book = try MemberBook(decoding: first.span) } catch { book = nil }
        }
        var machine = Membership(own: facts(1), book: book, seed: 1)
        var effects: [MemberEffect] = []
        var now = RunningTime(nanos: 10 * second)
        for node in 2...5 as ClosedRange<UInt64> {
            machine.linked(facts(node), now: now, into: &effects)
        }
        for _ in 0..<3 {
            for part in parts {
                do {
                    let packet = try MemberPacket(decoding: part.span)
                    machine.received(packet, from: NodeID(raw: 2), now: now, into: &effects)
                } catch { continue }
            }
            now = now + second
            machine.ticked(now: now, into: &effects)
        }
        machine.leave(into: &effects)
        return nil
    }

    static func facts(_ node: UInt64) -> MemberFacts {
        MemberFacts(
            origin: origin(node),
            name: "n\(node)",
            zone: "z\(node)",
            region: "",
            address: "10.0.0.\(node):8103",
            holds: .all
        )
    }
}
