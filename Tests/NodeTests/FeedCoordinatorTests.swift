// What the node loop has readers told of a consent that a single disk may have.

import Cluster
import Storage
import Suppression
import Testing

@testable import Node
@testable import NodeShared

private func origin(_ node: UInt64) -> Origin {
    Origin(node: NodeID(raw: node), epoch: Epoch(raw: 1))
}

private func dot(_ node: UInt64, _ sequence: UInt64) -> Dot {
    Dot(origin: origin(node), sequence: sequence)
}

private func mark(_ dot: Dot) -> Mark {
    Mark(SuppressingDot(dot: dot, time: HybridTime(raw: 1), source: .page))
}

private let key = MarkKey(
    person: Person(tenant: TenantID(raw: 7), recipient: Recipient(high: 1, low: 0)),
    scope: .tenant,
    reason: .unsubscribe
)

private let voters = VoterSet(
    generation: 1,
    slots: (1...3).map {
        VoterSlot(name: "n\($0)", node: NodeID(raw: $0), lowestEpoch: Epoch(raw: 1), zone: "z\($0)")
    }
)

private func said(_ last: UInt64, counter: UInt64) -> Cluster.Confirmation {
    var held = HeldSet()
    held.insert(SequenceInterval(first: 1, last: last), of: origin(2))
    return Cluster.Confirmation(
        nonce: Nonce(high: 0, low: 0),
        generation: 1,
        since: 0,
        counter: counter,
        delta: held
    )
}

@Suite struct FeedCoordinatorTests {
    /// An edge node, which has no vote.
    private func desk() -> FeedCoordinator {
        FeedCoordinator(own: origin(9), cuts: FeedCuts(), late: [], start: 0, last: 0)
    }

    private func pull(_ desk: inout FeedCoordinator, at sequence: UInt64, before: Mark?) {
        var lifted = mark(dot(2, 1))
        lifted.merge(Mark(covering: [dot(2, 1)]))
        let note = Change.note(.merged(Merged(.mark(key, lifted), dots: [dot(2, 1), dot(2, 2)])))
        desk.persist(sequence, note, isJoining: false, among: { voters }, before: { _ in before })
        desk.commit(through: sequence)
    }

    @Test("a consent that came with a pulled mark waits for a majority like any other")
    func pulled() throws {
        var desk = desk()
        desk.follow(0, true)
        desk.heard(said(2, counter: 1), by: origin(1))
        pull(&desk, at: 1, before: mark(dot(2, 1)))
        let news = desk.news()
        #expect(news?.late[key]?.before == mark(dot(2, 1)))
        var held = HeldSet()
        held.insert(SequenceInterval(first: 1, last: 2), of: origin(2))
        #expect(desk.due(held: held, among: voters).isEmpty, "one voter of three has it")
        desk.heard(said(2, counter: 1), by: origin(2))
        let consent = try #require(desk.due(held: held, among: voters).first)
        #expect(consent == LateConsent(dot: dot(2, 2), key: key))
        // Its repetition, as the Core writes it.
        let lifted = Mark(covering: [dot(2, 1)])
        let again = Change.note(.merged(Merged(.mark(key, lifted), dots: [consent.dot])))
        desk.persist(2, again, isJoining: false, among: { voters }, before: { _ in nil })
        desk.repeated(consent, at: 2)
        desk.commit(through: 2)
        let later = desk.news()
        #expect(later?.late.isEmpty == true)
    }

    @Test("one that a majority has is told at once")
    func sure() {
        var desk = desk()
        desk.follow(0, true)
        for node in 1...2 as ClosedRange<UInt64> {
            desk.heard(said(2, counter: 1), by: origin(node))
        }
        pull(&desk, at: 1, before: mark(dot(2, 1)))
        let news = desk.news()
        #expect(news?.late.isEmpty == true)
    }

    @Test("after hours without a majority they are repeated some at a time, and each once")
    func many() throws {
        var desk = desk()
        desk.follow(0, true)
        let count: UInt64 = 3_000
        for n in 1...count {
            let person = Person(tenant: TenantID(raw: 7), recipient: Recipient(high: n, low: 0))
            let key = MarkKey(person: person, scope: .tenant, reason: .unsubscribe)
            let consent = Change(
                dot: dot(2, n),
                time: HybridTime(raw: 1),
                body: .consent(key, covers: [], evidence: [])
            )
            desk.persist(n, consent, isJoining: false, among: { voters }) { _ in Mark() }
        }
        desk.commit(through: count)
        desk.heard(said(count, counter: 1), by: origin(1))
        desk.heard(said(count, counter: 1), by: origin(2))
        var held = HeldSet()
        held.insert(SequenceInterval(first: 1, last: count), of: origin(2))
        var place = count
        var turns = 0
        while case let due = desk.due(held: held, among: voters), !due.isEmpty {
            for consent in due {
                place += 1
                desk.repeated(consent, at: place)
            }
            turns += 1
        }
        #expect(turns == 3 && place == 2 * count)
        desk.commit(through: place - 1)
        let before = desk.news()
        #expect(before?.late.count == 1)
        desk.commit(through: place)
        let news = desk.news()
        #expect(news?.late.isEmpty == true)
    }

    @Test("an opt-out between two consents stands until the second is sure")
    func between() {
        var desk = desk()
        desk.follow(0, true)
        for (sequence, standing) in [(1, 1), (3, 5)] as [(UInt64, UInt64)] {
            let consent = Change(
                dot: dot(2, sequence + 1),
                time: HybridTime(raw: 1),
                body: .consent(key, covers: [dot(2, standing)], evidence: [])
            )
            desk.persist(sequence, consent, isJoining: false, among: { voters }) { _ in
                mark(dot(2, standing))
            }
        }
        let news = desk.news()
        #expect(news?.late[key]?.before == mark(dot(2, 5)))
    }
}
