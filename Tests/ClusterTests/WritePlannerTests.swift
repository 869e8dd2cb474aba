// What a node decides about a write, and how often it reads records for that.

import Suppression
import Testing

@testable import Cluster

private let ada = Person(tenant: TenantID(raw: 5), recipient: Recipient(high: 0, low: 1))
private let own = Origin(node: NodeID(raw: 1), epoch: Epoch(raw: 1))
private let stream = Scope(stream: StreamID(raw: 1), topic: .any)

private func topic(_ number: Int) -> Scope {
    Scope(stream: stream.stream, topic: TopicID(raw: UInt32(number)))
}

private func key(_ scope: Scope, _ reason: Reason = .unsubscribe) -> MarkKey {
    MarkKey(person: ada, scope: scope, reason: reason)
}

private func stopped(_ key: MarkKey) -> KeyedMark {
    let (dot, time) = (Dot(origin: own, sequence: 1), HybridTime(raw: 1))
    let body = Change.Body.suppress(key, SuppressingDot(dot: dot, time: time, source: .page))
    return KeyedMark(key: key, mark: Change(dot: dot, time: time, body: body).mark(0))
}

private func newCore() -> Core {
    let slot = VoterSlot(name: "n1", node: own.node, lowestEpoch: own.epoch, zone: "a")
    let voters = VoterSet(generation: 1, slots: [slot])
    return Core(Boot(own: own, voters: voters, held: HeldSet(), nextLocalSequence: 1))
}

private final class Records: RecordSource {
    let all: [KeyedMark]?
    var readsCount = 0

    init(_ all: [KeyedMark]?) { self.all = all }

    func renewSnapshot() {}
    func mayHaveRecord(_ key: MarkKey) -> Bool { all?.isEmpty != true }
    func recentImport(at key: MarkKey) -> RecentImport { .absent }
    func records(of person: Person) -> RecipientRecords? {
        readsCount += 1
        return all.map { RecipientRecords($0, of: person, nowSeconds: 9) }
    }

    func plan(_ scopes: [Scope], by source: Source = .page) -> ([Standing], undoable: [Int]) {
        var planner = WritePlanner(self, nowSeconds: 9)
        let drafts = scopes.map { Draft.stated(key($0), source: source) }
        let plan = planner.plan(drafts, offersUndo: source == .page, core: newCore())
        return (plan.standing, plan.undoable)
    }
}

@Suite struct WritePlannerTests {
    @Test("a write reads its recipient once, and a first one-click opt-out reads nothing")
    func reads() {
        let many = Records((1...100).map { stopped(key(topic($0))) })
        #expect(many.plan((99...102).map(topic)).undoable == [2, 3])
        let none = Records([])
        #expect(none.plan([stream], by: .oneClick).0.isEmpty)
        #expect([many.readsCount, none.readsCount] == [1, 0])
    }

    @Test("a wider record withholds the undo, among few records or many", arguments: [1, 100])
    func wider(count: Int) {
        let others = (1...count).map { stopped(key(topic($0))) }
        for wide in [stream, .tenant] {
            #expect(Records(others + [stopped(key(wide))]).plan([topic(500)]).undoable == [])
        }
        #expect(Records(others).plan([topic(500), stream]).undoable == [0, 1])
    }

    @Test("a site's new records in unknown scopes are bounded, also before they are shown")
    func unknownScopes() {
        var core = newCore()
        func accepts(_ topics: ClosedRange<Int>, after stored: Int) -> Bool {
            let source = Records((0..<stored).map { stopped(key(topic($0 + 1))) })
            var planner = WritePlanner(source, nowSeconds: 9)
            let drafts = topics.map { Draft.stated(key(topic($0)), source: .api) }
            return planner.hasRoom(forSite: drafts, core: core) { $1 == topic(900) }
        }
        #expect(accepts(1...32, after: 0) && !accepts(1...33, after: 0))
        #expect(accepts(32...32, after: 31) && !accepts(33...33, after: 32))
        #expect(accepts(1...100, after: 100) && accepts(900...900, after: 100))
        var effects: [Effect] = []
        let drafts = (1...32).map { Draft.stated(key(topic($0)), source: .api) }
        let request = WriteRequest(ticket: Ticket(raw: 1), drafts: drafts, policy: .strict)
        core.step(.requested(request), now: Instant(bootNanos: 1, wallMillis: 1), into: &effects)
        #expect(accepts(1...32, after: 0) && !accepts(33...33, after: 0))
    }

    @Test("unreadable records withhold the undo")
    func unreadable() { #expect(Records(nil).plan([topic(1)]).undoable == []) }

    @Test("the button for all mail counts once")
    func countsOnce() {
        #expect(Records([]).plan([topic(1), .tenant]).0 == [.unknown, .nothing])
    }
}
