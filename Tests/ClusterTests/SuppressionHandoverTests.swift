// What an evicted node hands over, and what a member accepts from it.

import Suppression
import Testing

@testable import Cluster

private func origin(_ node: UInt64, epoch: UInt64 = 10) -> Origin {
    Origin(node: NodeID(raw: node), epoch: Epoch(raw: epoch))
}

private let evicted: Origin = origin(4)
private let person = Person(tenant: TenantID(raw: 5), recipient: Recipient(high: 1, low: 2))
private let key = MarkKey(person: person, scope: .tenant, reason: .unsubscribe)
private let erasure = MarkKey(person: person, scope: .tenant, reason: .erasure)
private let time = HybridTime(raw: 77)
private let register = Register(
    name: [1],
    generation: 1,
    final: false,
    value: [2],
    author: [3],
    signature: [4]
)

private func dot(_ sequence: UInt64, of origin: Origin = evicted) -> Dot {
    Dot(origin: origin, sequence: sequence)
}

private func writes(_ sequences: UInt64...) -> HeldSet {
    var set = HeldSet()
    for sequence in sequences { set.insert(dot(sequence)) }
    return set
}

private func suppress(_ dot: Dot, _ place: MarkKey = key, until: UInt64 = 0) -> Change {
    let suppression = SuppressingDot(dot: dot, time: time, source: .oneClick, expiresSeconds: until)
    return Change(dot: dot, time: time, body: .suppress(place, suppression))
}

private func list(_ dot: Dot, _ reason: Reason) -> Change {
    let list = SuppressionList(
        tenant: person.tenant,
        scope: .tenant,
        reason: reason,
        source: .imported,
        recipients: [person.recipient]
    )
    return Change(dot: dot, time: time, body: .list(list))
}

private func decide(_ changes: [Change], stored: Mark? = Mark()) -> HandoverDecision {
    HandoverDecision(changes, from: evicted.node) { _ in stored }
}

@Suite struct SuppressionHandoverTests {
    @Test("a member accepts the sender's suppressions and lists, from any of its epochs")
    func accepted() {
        let changes: [Change] = [
            suppress(dot(1)), list(dot(2), .imported), suppress(dot(1, of: origin(4, epoch: 9))),
        ]
        #expect(decide(changes).accepted == changes)
        let stamp = RequestStamp(id: person.recipient, body: 1)
        let stamped = Change(dot: dot(1), time: time, request: stamp, body: changes[0].body)
        #expect(decide([stamped]).accepted == [changes[0]])
    }

    @Test("a member refuses everything else")
    func refused() {
        let bodies: [Change.Body] = [
            .consent(key, covers: [dot(1)], evidence: []), .register(register),
            .opaque(kind: 90, [1]), .holds(writes(1)), .own(OwnNote(.ballot, [1])),
            .merged(Merged(.mark(key, Mark(covering: [dot(1)])), dots: [dot(1)])),
        ]
        let changes: [Change] =
            bodies.map { Change(dot: dot(2), time: time, body: $0) } + [
                suppress(dot(3), erasure), list(dot(4), .erasure),
                suppress(dot(5, of: origin(1))),
            ]
        let decision: HandoverDecision = decide(changes)
        #expect(decision.accepted.isEmpty && decision.refusedCount == changes.count)
    }

    @Test("an expiring suppression never replaces a longer one")
    func expiring() {
        let pause: Change = suppress(dot(3), until: 100)
        for until in [0, 101] as [UInt64] {
            let decision = decide([pause], stored: suppress(dot(1), until: until).mark(0))
            #expect(decision.accepted.isEmpty && decision.redundant == writes(3))
        }
        #expect(decide([pause], stored: suppress(dot(1), until: 99).mark(0)).accepted == [pause])
        #expect(
            decide([pause], stored: suppress(dot(1, of: origin(1))).mark(0)).accepted == [pause]
        )
        #expect(decide([pause], stored: nil) == decide([]), "an unreadable record decides nothing")
    }

    @Test("the sender rebuilds suppressions, drops other writes, and keeps owing erasures")
    func sender() {
        let entries: [PageEntry] = [
            // Write 2 replaced write 1.
            .merged(Merged(.mark(key, suppress(dot(2)).mark(0)), dots: [dot(1), dot(2)])),
            .merged(Merged(.register(register), dots: [dot(3)])),
            .merged(Merged(.mark(erasure, suppress(dot(4)).mark(0)), dots: [dot(4)])),
            .merged(Merged(.mark(key, Mark(covering: [dot(9, of: origin(1))])), dots: [dot(5)])),
            .change(list(dot(6), .imported)),
        ]
        let all: HeldSet = writes(1, 2, 3, 4, 5, 6)
        let page = Page(number: 0, entries: entries, held: all, reached: dot(6), isLast: true)
        var handover = SuppressionHandover()
        let changes: [Change] = handover.changes(in: page)
        #expect(changes == [suppress(dot(2)), list(dot(6), .imported)])
        #expect(handover.offer(of: all) == writes(2, 6))
        handover.settle(writes(2, 6))
        #expect(handover.offer(of: all).isEmpty && handover.droppedCount == 3)
        #expect(all.subtracting(handover.settled) == writes(4))
    }

    @Test("a write is settled only once a majority of the voters has it")
    func member() {
        let slots: [VoterSlot] = (1...3 as ClosedRange<UInt64>).map {
            VoterSlot(
                name: "n\($0)",
                node: NodeID(raw: $0),
                lowestEpoch: evicted.epoch,
                zone: "z\($0)"
            )
        }
        let voters = VoterSet(generation: 1, slots: slots)
        var core = Core(Boot(own: origin(1), voters: voters, held: HeldSet(), nextLocalSequence: 1))
        let now = Instant(bootNanos: 1, wallMillis: 1)
        let decision: HandoverDecision = decide([suppress(dot(1))])
        var effects: [Effect] = []
        for _ in 0..<2 { core.step(.handedOver(decision.accepted), now: now, into: &effects) }
        let change: Change = suppress(dot(1))
        #expect(effects == [.persist(sequence: 1, change), .show(sequence: 1, change)])
        core.step(.committed(through: 1), now: now, into: &effects)
        let early: DepartureMessage = core.answer(offer: writes(1, 2), decision)
        #expect(early == .answer(settled: HeldSet(), missing: writes(2)))
        let peer = Peer(origin: origin(2), name: "n2", zone: "z2", holds: .all)
        core.step(.linked(peer), now: now, into: &effects)
        let held = Message.held(generation: 1, writes(1))
        core.step(.received(from: peer.origin.node, held), now: now, into: &effects)
        let late: DepartureMessage = core.answer(offer: writes(1, 2), decision)
        #expect(late == .answer(settled: writes(1), missing: writes(2)))
    }

    @Test("the messages read back, and only in version 4")
    func codec() throws {
        let request = LeaveRequest(number: 7, origin: NodeID(raw: 1), target: NodeID(raw: 4))
        let messages: [DepartureMessage] = [
            .offer(writes(1, 3), []), .offer(writes(1), [suppress(dot(1))]),
            .answer(settled: HeldSet(), missing: writes(3)), .leave(request), .left(request, .left),
            .left(request, .voter), .left(request, .owes(3)),
        ]
        for message in messages.map(Message.departure) {
            var bytes: [UInt8] = []
            message.encode(into: &bytes)
            let cut: [UInt8] = Array(bytes.dropLast())
            let read: Message = try Message(decoding: bytes.span)
            let short: Message? = try? Message(decoding: cut.span)
            #expect(read == message && short == nil)
        }
    }
}
