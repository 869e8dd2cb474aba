// Stories of a holder: what it tells cache nodes, in which order, and what it leaves out.

import Suppression
import Testing

@testable import Cluster

private let ms: UInt64 = 1_000_000

private let person = Person(tenant: TenantID(raw: 7), recipient: Recipient(high: 0, low: 1))

private func change(_ sequence: UInt64, _ body: Change.Body? = nil) -> Change {
    let dot = Dot(
        origin: Origin(node: NodeID(raw: 9), epoch: Epoch(raw: 1)),
        sequence: sequence
    )
    let key = MarkKey(person: person, scope: .tenant, reason: .unsubscribe)
    let suppression = SuppressingDot(dot: dot, time: HybridTime(raw: 1), source: .page)
    return Change(dot: dot, time: HybridTime(raw: 1), body: body ?? .suppress(key, suppression))
}

private func setting(_ generation: UInt64) -> Register {
    Register(
        name: [115],
        generation: generation,
        final: false,
        value: [],
        author: [],
        signature: []
    )
}

/// A holder and what leaves it.
private struct Door {
    var holder = Holder(bugs: CacheBugsTests.planted)
    private var effects: [HolderEffect] = []

    /// What follows from one event.
    mutating func step(_ event: HolderEvent, at millis: UInt64) -> [HolderEffect] {
        effects.removeAll()
        let now = Instant(bootNanos: millis * ms, wallMillis: 1_700_000_000_000)
        holder.step(event, now: now, into: &effects)
        return effects
    }

    /// Somebody asks about the person, and is answered.
    mutating func asked(_ link: CacheLink, at millis: UInt64) {
        let effects = step(.received(link, .lookup(number: 1, [person])), at: millis)
        if case .read(let number, _)? = effects.first {
            _ = step(.read(number, [nothing]), at: millis)
        }
    }

    /// The count of each news that a change makes.
    mutating func tells(_ change: Change, at millis: UInt64) -> [UInt64] {
        step(.did(.show(sequence: 1, change)), at: millis).compactMap {
            if case .send(_, .news(let count, _)) = $0 { count } else { nil }
        }
    }
}

/// What is found of somebody without marks.
private let nothing = PersonReading(marks: [], isWhole: true)

@Suite struct HolderTests {
    private let link = CacheLink(raw: 1)

    @Test("a link begins with all registers, and later ones go out at once")
    func registers() {
        var door = Door()
        let first = door.step(.linked(link, [setting(1)]), at: 0)
        #expect(first == [.send(link, .registers(count: 0, [setting(1)], isLast: true))])
        let later = door.step(.did(.show(sequence: 1, change(1, .register(setting(2))))), at: 1)
        #expect(later == [.send(link, .registers(count: 0, [setting(2)], isLast: true))])
    }

    @Test("thousands of registers leave in parts, and nothing is said before the last of them")
    func manyRegisters() {
        var door = Door()
        let all = (1...5_000).map { UInt64($0) }.map(setting)
        var (said, parts) = ([Register](), 0)
        var effects = door.step(.linked(link, all), at: 0)
        while case .send(_, .registers(_, let some, let isLast))? = effects.first {
            #expect(effects.count == 1)
            said += some
            parts += 1
            guard !isLast else { break }
            #expect(door.step(.filled(link, true), at: 1).isEmpty)
            #expect(door.step(.ticked, at: 300).isEmpty, "neither a part nor a beat")
            effects = door.step(.filled(link, false), at: 301)
        }
        #expect(said == all && parts > 5)
        #expect(door.step(.filled(link, false), at: 302).isEmpty)
        #expect(door.step(.ticked, at: 303).count == 1, "a beat")
    }

    @Test("a register waits for room, ahead of all else; news are left out, and counted")
    func fullLink() {
        var door = Door()
        _ = door.step(.linked(link, []), at: 0)
        door.asked(link, at: 1)
        #expect(door.tells(change(1), at: 2) == [1])
        _ = door.step(.filled(link, true), at: 3)
        #expect(door.tells(change(2), at: 4).isEmpty)
        for n in 2...3 as ClosedRange<UInt64> {
            let shown = Effect.show(sequence: 1, change(n + 1, .register(setting(n))))
            #expect(door.step(.did(shown), at: 5).isEmpty)
        }
        let late = CacheMessage.registers(count: 2, [setting(2), setting(3)], isLast: true)
        #expect(door.step(.filled(link, false), at: 6) == [.send(link, late)])
        #expect(door.tells(change(4), at: 7) == [3])
    }

    @Test("the lease is taken when the question comes, and the marks are read after that")
    func leaseFirst() throws {
        var door = Door()
        _ = door.step(.linked(link, []), at: 0)
        _ = door.step(.did(.vouch(Lease(asOfNanos: 10 * ms, generation: 1))), at: 20)
        let reading = door.step(.received(link, .lookup(number: 5, [person])), at: 30)
        #expect(reading == [.read(1, [person])])
        _ = door.step(.did(.vouch(Lease(asOfNanos: 90 * ms, generation: 1))), at: 95)
        let answer = door.step(.read(1, [nothing]), at: 100)
        guard case .send(_, .marks(let said))? = answer.first else {
            Issue.record("no answer")
            return
        }
        #expect(said.stalenessNanos == 20 * ms)
    }

    @Test("of whom not all marks could be found, nothing is proved, and of the others all is")
    func parts() {
        var door = Door()
        _ = door.step(.linked(link, []), at: 0)
        _ = door.step(.did(.vouch(Lease(asOfNanos: 10 * ms, generation: 1))), at: 20)
        let other = Person(tenant: person.tenant, recipient: Recipient(high: 0, low: 99))
        _ = door.step(.received(link, .lookup(number: 5, [person, other])), at: 30)
        let partly = PersonReading(marks: [], isWhole: false)
        let answer = door.step(.read(1, [nothing, partly]), at: 31)
        guard case .send(_, .marks(let said))? = answer.first else {
            Issue.record("no answer")
            return
        }
        #expect(said.stalenessNanos == 20 * ms && said.partial == [1])
    }

    @Test("tells of a write between noting and reading, and of nobody who was not asked about")
    func interest() {
        var door = Door()
        _ = door.step(.linked(link, []), at: 0)
        #expect(door.tells(change(1), at: 1).isEmpty)
        _ = door.step(.received(link, .lookup(number: 5, [person])), at: 2)
        #expect(door.tells(change(2), at: 3) == [1])
        #expect(door.tells(change(3), at: 2_400) == [2])
        #expect(door.tells(change(4), at: 2_700).isEmpty, "2.5 s and two units of 67 ms")
    }

    @Test("a beat four times a second carries the count and the age of the lease")
    func beats() {
        var door = Door()
        _ = door.step(.linked(link, []), at: 1_000)
        _ = door.step(.did(.vouch(Lease(asOfNanos: 1_000 * ms, generation: 1))), at: 1_001)
        let beat = CacheBeat(
            count: 0,
            bootNanos: 1_010 * ms,
            stalenessNanos: 10 * ms,
            load: 1
        )
        #expect(door.step(.ticked, at: 1_010) == [.send(link, .beat(beat))])
        #expect(door.step(.ticked, at: 1_259).isEmpty)
        #expect(door.step(.ticked, at: 1_260).count == 1)
    }

    @Test("a person of four links, and whoever finds no room in a line, is told of to all")
    func interestRunsOver() {
        var interest = Interest(linesCount: 1)
        var links: [Int] = []
        for link in 0..<3 { interest.note(person, link: link, now: 0, untilNanos: 2_500 * ms) }
        let isForAll = interest.isForAll(person, now: 0, links: &links)
        #expect(!isForAll && links == [0, 1, 2])
        interest.note(person, link: 3, now: 0, untilNanos: 2_500 * ms)
        #expect(interest.isForAll(person, now: 0, links: &links))
        for low in 10..<30 as Range<UInt64> {
            let other = Person(
                tenant: person.tenant,
                recipient: Recipient(high: low << 32 | low, low: low)
            )
            interest.note(other, link: 1, now: 0, untilNanos: 2_500 * ms)
            let isForAll = interest.isForAll(other, now: 0, links: &links)
            #expect(isForAll || links == [1])
        }
        #expect(interest.isForAll(person, now: 0, links: &links))
    }
}
