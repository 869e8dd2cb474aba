// Pulls over slow lines: how long a node waits, what it keeps, and whom it asks meanwhile.

import Suppression
import Testing

@testable import Cluster

private func origin(_ node: UInt64) -> Origin {
    Origin(node: NodeID(raw: node), epoch: Epoch(raw: 1))
}

/// Writes of node 9, which is not connected.
private func writes(_ range: ClosedRange<UInt64>, of node: UInt64 = 9) -> HeldSet {
    var set = HeldSet()
    set.insert(SequenceInterval(first: range.lowerBound, last: range.upperBound), of: origin(node))
    return set
}

/// Node 1, which is connected to the distant nodes 2 and 3 and to the nearby node 4.
private struct Puller {
    var core: Core
    var millis: UInt64 = 1_000
    /// The pulls that the node has sent.
    var asked: [(node: UInt64, number: UInt64, wanted: HeldSet, after: Dot?)] = []

    init() {
        let slot = VoterSlot(
            name: "n2",
            node: NodeID(raw: 2),
            lowestEpoch: Epoch(raw: 0),
            zone: "z"
        )
        let voters = VoterSet(generation: 1, slots: [slot])
        core = Core(Boot(own: origin(1), voters: voters, held: HeldSet(), nextLocalSequence: 1))
        for node in 2...4 as ClosedRange<UInt64> { link(node) }
    }

    mutating func step(_ event: Event) {
        var effects: [Effect] = []
        core.step(event, now: Instant(bootNanos: millis * 1_000_000, wallMillis: 1), into: &effects)
        for case .send(let node, .pull(let number, let wanted, let after)) in effects {
            asked.append((node.raw, number, wanted, after))
        }
    }

    mutating func link(_ node: UInt64) {
        step(.linked(Peer(origin: origin(node), name: "n", zone: "z", holds: .all)))
    }

    mutating func offer(_ set: HeldSet, by node: UInt64) {
        step(.received(from: NodeID(raw: node), .held(generation: 1, set)))
    }

    /// Lets time pass, with a lag of node 2 that depends on the milliseconds that have passed.
    mutating func wait(millis duration: UInt64, lag: (UInt64) -> UInt64 = { $0 }) {
        for passed in stride(from: 100, through: duration, by: 100) {
            millis += 100
            for (node, roundTrip) in [(2, 600), (3, 600), (4, 1)] as [(UInt64, UInt64)] {
                core.lines.measured(
                    NodeID(raw: node),
                    lagNanos: node == 2 ? lag(passed) * 1_000_000 : 0,
                    roundTripNanos: roundTrip * 1_000_000
                )
            }
            step(.ticked)
        }
    }

    /// Answers a node's latest pull with a page of one write.
    mutating func page(_ sequence: UInt64, from node: UInt64, held: HeldSet? = nil) throws {
        let pull = try #require(asked.last { $0.node == node })
        let dot = Dot(origin: origin(9), sequence: sequence)
        let person = Person(tenant: TenantID(raw: 5), recipient: Recipient(high: 1, low: sequence))
        let key = MarkKey(person: person, scope: .tenant, reason: .unsubscribe)
        let mark = Mark(SuppressingDot(dot: dot, time: HybridTime(raw: 1), source: .oneClick))
        let page = Page(
            number: pull.number,
            entries: [.merged(Merged(.mark(key, mark), dots: [dot]))],
            held: held ?? pull.wanted,
            reached: dot,
            isLast: pull.wanted.first(after: dot) == nil
        )
        step(.received(from: NodeID(raw: node), .page(page)))
    }

    /// Commits until the node has nothing more to store.
    mutating func commit() {
        while !core.pending.isEmpty { step(.committed(through: core.nextLocalSequence - 1)) }
    }
}

@Suite struct SlowPullTests {
    @Test("a page that takes a minute is taken, and its writes are held once it is committed")
    func slowPage() throws {
        var node = Puller()
        node.offer(writes(1...3), by: 2)
        node.wait(millis: 60_000)
        try node.page(1, from: 2)
        node.wait(millis: 100)
        #expect(node.core.held.isEmpty && node.core.pending.count == 1)
        node.commit()
        #expect(node.core.held == writes(1...1))
        #expect(node.asked.map(\.wanted) == [writes(1...3), writes(2...3)])
    }

    @Test("a donor that is frozen, or that only answers pings, is replaced within seconds")
    func frozen() {
        for lag in [{ _ in 1_100 }, { $0 % 1_100 }] as [(UInt64) -> UInt64] {
            var node = Puller()
            node.offer(writes(1...3), by: 2)
            node.wait(millis: 3_100, lag: lag)
            node.offer(writes(1...3), by: 3)
            #expect(node.asked.map(\.node) == [2, 3])
        }
    }

    @Test("after a reset, only the delivered writes are held, and the next donor starts anew")
    func reset() throws {
        var node = Puller()
        node.offer(writes(1...4), by: 2)
        // The donor's first snapshot lacks write 1, so no page has it.
        try node.page(2, from: 2, held: writes(2...4))
        node.commit()
        try node.page(3, from: 2)
        node.step(.unlinked(NodeID(raw: 2)))
        node.wait(millis: 100)
        #expect(node.core.pending.count == 1, "the page is not committed yet")
        node.commit()
        #expect(node.core.held == writes(2...3))
        node.offer(writes(1...4), by: 3)
        #expect(node.asked.last?.wanted == writes(1...4).subtracting(writes(2...3)))
        #expect(node.asked.last?.node == 3 && node.asked.last?.after == nil)
    }

    @Test("a page that the log refuses after a reset is not held")
    func refused() throws {
        var node = Puller()
        node.offer(writes(1...4), by: 2)
        try node.page(1, from: 2)
        node.step(.unlinked(NodeID(raw: 2)))
        node.step(.refused(first: 1, last: 1))
        node.wait(millis: 100)
        node.commit()
        #expect(node.core.held.isEmpty)
    }

    @Test("a node asks for less when a connection does not last for one page")
    func smallerPages() {
        var node = Puller()
        for _ in 0..<3 {
            node.offer(writes(1...100), by: 2)
            node.wait(millis: 4_000)
            node.link(2)
        }
        #expect(node.asked.map(\.wanted.count) == [100, 25, 6])
    }

    @Test("during a slow pull, a nearby peer is asked at once, and a distant one for other origins")
    func otherDonors() {
        var node = Puller()
        node.offer(writes(1...3), by: 2)
        node.wait(millis: 2_000)
        var both = writes(1...5)
        both.formUnion(writes(1...1, of: 8))
        var other = node
        node.offer(both, by: 4)
        #expect(node.asked.last?.wanted == both)
        other.offer(both, by: 3)
        #expect(other.asked.last?.wanted == writes(1...1, of: 8))
    }

    @Test("a nearby peer takes over from a distant donor whose pages are not slow")
    func distantDonor() throws {
        var node = Puller()
        node.offer(writes(1...3), by: 2)
        node.wait(millis: 500)
        node.offer(writes(1...3), by: 3)
        node.offer(writes(1...3), by: 4)
        try node.page(1, from: 2)
        node.commit()
        #expect(node.core.held == writes(1...1))
        node.offer(writes(1...3), by: 2)
        #expect(node.asked.map(\.node) == [2, 4])
    }

    @Test("a page for which the log has no room ends only its own pull")
    func noRoom() throws {
        var node = Puller()
        node.offer(writes(1...3), by: 2)
        node.wait(millis: 2_000)
        node.offer(writes(2...3), by: 4)
        try node.page(1, from: 2)
        node.core.bounds.pendingChangesCount = 1
        try node.page(2, from: 4)
        node.commit()
        #expect(node.core.held == writes(1...1))
    }

    @Test("an overtaken donor pauses until its writes stop arriving, and repair with it waits")
    func overtaken() throws {
        var node = Puller()
        node.offer(writes(1...3), by: 2)
        node.wait(millis: 2_000)
        #expect(node.core.peersOnSlowLines.isEmpty)
        node.offer(writes(1...1), by: 4)
        try node.page(1, from: 4)
        try node.page(1, from: 2)
        node.commit()
        #expect(node.core.peersOnSlowLines.map(\.raw) == [2, 3])
        node.wait(millis: 3_000)
        node.offer(writes(1...3), by: 2)
        #expect(node.asked.map(\.node) == [2, 4])
        node.wait(millis: 1_200)
        node.offer(writes(1...3), by: 2)
        #expect(node.asked.map(\.node) == [2, 4, 2])
        for sequence in 2...3 as ClosedRange<UInt64> {
            try node.page(sequence, from: 2)
            node.commit()
        }
        node.wait(millis: 100)
        #expect(!node.core.isCatchingUpSlowly)
    }

    @Test("a comparison is postponed while the peer's line is needed for catching up")
    func repairWaits() {
        for slow in [2, 3] as [UInt64] {
            var repair = Repair(own: NodeID(raw: 1), isDamaged: false)
            let context = RepairContext(
                own: origin(1),
                held: HeldSet(),
                others: [],
                peersOnSlowLines: [NodeID(raw: slow)]
            )
            let id = RepairID(peer: NodeID(raw: 2), number: 3)
            let state = RepairState(
                digest: MarkDigest(),
                marksCount: 0,
                isDamaged: false,
                isDry: false
            )
            var effects: [RepairEffect] = []
            repair.step(.received(id, .open(state)), in: context, now: .distantPast, into: &effects)
            #expect(effects == [slow == 2 ? .send(id, .refused(.notReady)) : .freeze])
        }
    }

    @Test("a joining node gives up no write while a slow line is delivering")
    func joining() {
        var joining = Joining(isJoining: true)
        joining.told(writes(1...3), by: NodeID(raw: 2))
        func tick(_ seconds: UInt64, isSlow: Bool) -> Joining.Step {
            joining.ticked(
                held: HeldSet(),
                others: [(NodeID(raw: 2), true)],
                isCatchingUpSlowly: isSlow,
                now: RunningTime(nanos: seconds * 1_000_000_000)
            )
        }
        for seconds in 1...60 as ClosedRange<UInt64> {
            #expect(tick(seconds, isSlow: true) == .rest)
        }
        #expect(tick(70, isSlow: false) == .compare(NodeID(raw: 2)))
    }
}
