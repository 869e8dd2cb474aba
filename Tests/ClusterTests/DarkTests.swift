// Voters that were off for long: what wakes them, and what an operator does where nothing can.

import Suppression
import Testing

@testable import Cluster

@Suite("Voters in the dark")
struct DarkTests {
    private let era = Era(number: 1_700_000_000)

    @Test("all voters that come back after a long night serve at once")
    func all() {
        var cluster = trio()
        for n in 0..<3 { cluster.stop(n) }
        for n in 0..<2 { cluster.start(n, counter: 2, dark: true) }
        cluster.run(millis: 8_000)
        #expect(!cluster.mayAllow(0) && !cluster.mayAllow(1), "the third may have gone on")
        cluster.write(0, 1, optOut(1))
        cluster.run(millis: 500)
        #expect(cluster.members[0].acknowledged == [], "nor do their receipts count")
        #expect(cluster.members[0].core.isDark)
        cluster.start(2, counter: 2, dark: true)
        cluster.run(millis: 4_000)
        for n in 0..<3 { #expect(cluster.mayAllow(n) && !cluster.members[n].core.isDark) }
    }

    @Test("one that was off alone wakes by the others, and misses nothing then")
    func one() {
        var cluster = trio()
        cluster.stop(2)
        cluster.write(0, 1, optOut(1))
        cluster.run(millis: 500)
        cluster.start(2, counter: 2, dark: true)
        cluster.run(millis: 4_000)
        #expect(cluster.mayAllow(2))
        #expect(cluster.members[2].core.held == cluster.members[0].core.held)
        #expect(cluster.generations() == [1])
    }

    @Test("with a voter missing, a majority that is awake binds it anew")
    func bound() {
        var cluster = trio(5, voters: 5)
        cluster.stop(3)
        cluster.stop(4)
        cluster.start(3, counter: 2, dark: true)
        cluster.run(millis: 3_000)
        #expect(!cluster.members[3].core.isSeated)
        cluster.run(millis: 12_000)
        #expect(cluster.members[3].core.isSeated)
        #expect(cluster.generations() == [2])
    }

    @Test("one goes on alone; who comes back is merged, and alone with its like allows nobody")
    func alone() throws {
        var cluster = trio()
        cluster.stop(0)
        cluster.write(1, 1, optOut(1))
        cluster.run(millis: 500)
        #expect(cluster.members[1].acknowledged == [Ticket(raw: 1)])
        cluster.stop(1)
        cluster.stop(2)
        cluster.start(0, counter: 2)
        cluster.run(millis: 1_000)
        #expect(!cluster.mayAllow(0))
        let own = try #require(cluster.candidates.first)
        cluster.write(0, 2, forced(.alone(own, in: era)))
        cluster.run(millis: 1_000)
        #expect(cluster.members[0].acknowledged == [Ticket(raw: 2)])
        #expect(cluster.mayAllow(0))
        cluster.write(0, 3, optOut(2))
        cluster.run(millis: 500)

        cluster.cuts = [[0, 1], [1, 0], [0, 2], [2, 0]]
        for n in 1..<3 { cluster.start(n, counter: 2, dark: true) }
        cluster.run(millis: 8_000)
        #expect(!cluster.mayAllow(1) && !cluster.mayAllow(2), "n1 has acknowledged others")
        cluster.cuts = []
        for n in 1..<3 { cluster.link(0, n) }
        cluster.run(millis: 6_000)
        #expect(cluster.generations() == [era.base + 1])
        #expect(cluster.holdsEverywhere(cluster.members[1].core.held))
        #expect(cluster.members[0].core.held == cluster.members[2].core.held)
        for n in 0..<3 { #expect(cluster.mayAllow(n)) }
        try cluster.change(0, 4, .add(["n2", "n3"]))
        cluster.run(millis: 10_000)
        #expect(cluster.generations() == [era.base + 3])
        #expect(cluster.members[1].core.isSeated && cluster.members[2].core.isSeated)
    }

    @Test("a lease that is kept across a change of voters serves reads and no removal")
    func keptLease() throws {
        var cluster = trio(5, voters: 3)
        let before: Lease = cluster.members[0].core.lease
        cluster.drops = { _, _, message in
            if case .confirm = message { true } else { false }
        }
        try cluster.change(0, 1, .add(["n4", "n5"]))
        cluster.run(millis: 600)
        let kept: Lease = cluster.members[0].lease
        #expect(cluster.generations() == [2] && kept.isKept && kept.asOfNanos == before.asOfNanos)
        #expect(kept.current == .void && !kept.isInContact(now: cluster.nanos))
        var ignored: [Effect] = []
        cluster.members[0].core.accuseVoters(into: &ignored)
        #expect(cluster.members[0].core.readLease == .void, "a new doubt discards it")
    }

    @Test("a replica that cleared its doubt takes it back if it turns out to have been a voter")
    func doubtReturns() throws {
        var cluster = trio(4, voters: 3)
        let earlier: VoterSet = try cluster.members[0].core.votersInForce.changed(
            .replace(slot: "n3", by: "n4"),
            among: cluster.candidates
        )
        cluster.stop(3)
        cluster.start(3, counter: 2, restored: true)
        cluster.run(millis: 1_000)
        #expect(!cluster.members[3].core.isDoubted)
        cluster.step(3, .voters(earlier))
        cluster.run(millis: 200)
        #expect(cluster.members[3].core.isDoubted)
        #expect(cluster.members[3].notes[.doubt]?.bytes.isEmpty == false)
    }

    @Test("copies of all voters go on as they are once an operator has bound them")
    func copies() throws {
        var cluster = trio()
        for n in 0..<3 { cluster.stop(n) }
        for n in 0..<2 { cluster.start(n, counter: 2, restored: true) }
        cluster.run(millis: 8_000)
        #expect(!cluster.mayAllow(0) && cluster.generations() == [1])
        let again = cluster.members[0].core.votersInForce.again(among: cluster.candidates, in: era)
        cluster.write(0, 1, forced(again))
        cluster.run(millis: 4_000)
        #expect(cluster.mayAllow(0) && cluster.mayAllow(1))
        #expect(cluster.members[1].notes[.doubt]?.bytes == [])
        cluster.start(2, counter: 2, restored: true)
        cluster.run(millis: 8_000)
        #expect(cluster.mayAllow(2) && cluster.members[2].core.isSeated, "it has caught up")
    }
}
