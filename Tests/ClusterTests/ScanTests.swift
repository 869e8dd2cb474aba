// Scans: what a cache node sends for a batch, and when it believes the verdicts.
//
// The clock is in milliseconds, and all clocks show the same time.

import Suppression
import Testing

@testable import Cluster

private let ms: UInt64 = 1_000_000

private func person(_ number: UInt64) -> Person {
    Person(tenant: TenantID(raw: 7), recipient: Recipient(high: 0, low: number))
}

private func query(_ number: UInt64, topic: UInt32 = 1, domain: UInt64? = nil) -> Query {
    Query(
        person: person(number),
        stream: StreamID(raw: 1),
        topic: TopicID(raw: topic),
        streamClass: .marketing,
        domain: domain.map { person($0).recipient }
    )
}

private func batch(_ numbers: Range<UInt64>) -> [Query?] { numbers.map { query($0) } }

/// One cache node and what it has sent and reported.
private struct Node {
    var cache: Cache
    /// Milliseconds by which steps have set the lease clock ahead.
    var steppedMillis: UInt64 = 0
    var sent: [(link: UInt64, number: UInt64, scan: Scan)] = []
    var lookups: [(number: UInt64, count: Int)] = []
    var results: [ScanResult] = []
    var endedCount: Int = 0
    private var ticketsCount: UInt64 = 0

    /// Linked to so many upstream nodes since the time 0.
    init(links: UInt64 = 1, _ change: (inout CacheBounds) -> Void = { _ in }) {
        var bounds: CacheBounds = CacheBounds()
        bounds.stalenessNanos = 1_000 * ms
        change(&bounds)
        cache = Cache(bounds: bounds, bugs: CacheBugsTests.planted)
        for link in 1...links {
            step(.linked(CacheLink(raw: link), NodeID(raw: link)), at: 0)
            hear(.registers(count: 0, [], isLast: true), over: link, at: 0)
            answerLookup(over: link, at: 0)
        }
    }

    func instant(_ millis: UInt64) -> Instant {
        let running: RunningTime = RunningTime(nanos: millis * ms)
        return Instant(bootNanos: (millis + steppedMillis) * ms, wallMillis: 0, running: running)
    }

    mutating func step(_ event: CacheEvent, at millis: UInt64) {
        var effects: [CacheEffect] = []
        cache.step(event, now: instant(millis), into: &effects)
        cache.step(.turned, now: instant(millis), into: &effects)
        for effect in effects {
            switch effect {
            case .send(let link, .scan(let number, let scan)): sent.append((link.raw, number, scan))
            case .send(_, .lookup(let number, let people)): lookups.append((number, people.count))
            case .scanned(_, let result): results.append(result)
            case .end: endedCount += 1
            default: break
            }
        }
    }

    mutating func hear(_ message: CacheMessage, over link: UInt64, at millis: UInt64) {
        step(.received(CacheLink(raw: link), message), at: millis)
    }

    mutating func answerLookup(over link: UInt64 = 1, at millis: UInt64) {
        guard let (number, count) = lookups.popLast() else { return }
        let answer = CacheAnswer(
            number: number,
            stalenessNanos: 0,
            bootNanos: millis * ms,
            wallMillis: 1,
            peopleCount: count,
            marks: []
        )
        hear(.marks(answer), over: link, at: millis)
    }

    mutating func lookUp(_ numbers: Range<UInt64>, at millis: UInt64) {
        for number in numbers {
            step(.missed(Ticket(raw: 1_000 + number), query(number)), at: millis)
            answerLookup(at: millis)
        }
    }

    mutating func scan(_ queries: [Query?], at millis: UInt64) {
        ticketsCount += 1
        let missed: [Int] = cache.judge(queries, wantsReasons: true, now: millis * ms).missed
        let ticket: Ticket = Ticket(raw: ticketsCount)
        step(.scan(ticket, queries, positions: missed, wantsReasons: true), at: millis)
    }

    /// Answers the scan at this position of `sent`; recipients whose number ends in 0 are denied.
    mutating func answer(_ at: Int, stale: UInt64? = 0, at millis: UInt64) throws {
        try #require(at < sent.count)
        let (link, number, scan) = sent[at]
        var verdicts: VerdictList = VerdictList(scan.queries.map { _ in .allow })
        for (n, query) in scan.queries.enumerated() where query.person.recipient.low % 10 == 0 {
            verdicts[n] = Verdict(decision: .deny, reason: .complaint, since: HybridTime(raw: 5))
        }
        let answer = ScanAnswer(
            number: number,
            stalenessNanos: stale.map { $0 * ms },
            bootNanos: millis * ms,
            verdicts: verdicts
        )
        hear(.verdicts(answer), over: link, at: millis)
    }

    /// Judges a request by the last result.
    func judged(_ queries: [Query?], at millis: UInt64) throws -> CachedVerdicts {
        let result: ScanResult = try #require(results.last)
        return cache.judge(queries, scan: result, wantsReasons: true, now: millis * ms)
    }
}

@Suite struct ScanTests {
    @Test("sends only what entries do not answer, and stores nothing")
    func storesNothing() throws {
        var node = Node()
        node.lookUp(1..<2, at: 1)
        let queries: [Query?] = [query(1), nil, query(10), query(11)]
        node.scan(queries, at: 2)
        #expect(node.sent.map(\.scan.queries) == [[query(10), query(11)]])
        try node.answer(0, at: 3)
        let found = try node.judged(queries, at: 3)
        #expect(found.verdicts.decisions == [.allow, .deny, .deny, .allow])
        #expect(found.verdicts[2].reason == .complaint && found.verdicts[2].since?.raw == 5)
        #expect(found.missed.isEmpty && node.cache.peopleCount == 1)
        #expect(node.cache.answer(query(11), now: 3 * ms) == nil)
    }

    @Test("an allow is as old as its question and the lease, and ends at the bound")
    func age() throws {
        var node = Node()
        node.scan(batch(10..<12), at: 900)
        try node.answer(0, stale: 700, at: 1_100)
        let found = try node.judged(batch(10..<12), at: 1_200)
        #expect(found.verdicts.decisions == [.deny, .allow] && found.stalenessNanos == 1_000 * ms)
        #expect(try node.judged(batch(10..<12), at: 1_201).verdicts.decisions == [.deny, .unknown])
    }

    @Test("without a lease only denials count, and the other upstream node is asked at once")
    func withoutLease() throws {
        var alone = Node()
        alone.scan(batch(10..<12), at: 1)
        try alone.answer(0, stale: nil, at: 2)
        let found = try alone.judged(batch(10..<12), at: 2)
        #expect(found.verdicts.decisions == [.deny, .unknown] && found.stalenessNanos == nil)

        var node = Node(links: 2)
        node.scan(batch(10..<12), at: 1)
        try node.answer(0, stale: nil, at: 2)
        #expect(node.results.isEmpty && node.sent.map(\.link) == [1, 2])
        try node.answer(1, at: 3)
        #expect(try node.judged(batch(10..<12), at: 3).verdicts.decisions == [.deny, .allow])
    }

    @Test("a recipient whose opt-out this node has acknowledged needs a lookup")
    func ownOptOuts() throws {
        var node = Node()
        let queries: [Query?] = [query(1), query(2), query(3, domain: 1)]
        node.scan(queries, at: 1)
        let key = MarkKey(person: person(1), scope: .tenant, reason: .unsubscribe)
        let write = HandedWrite(
            stamp: RequestStamp(id: Recipient(high: 3, low: 4), body: 5),
            drafts: [.stated(key, source: .oneClick)]
        )
        let origin = Origin(node: NodeID(raw: 2), epoch: Epoch(raw: 1))
        let dots = DotRange(origin: origin, interval: SequenceInterval(first: 1, last: 1))
        node.step(.promised(.written(write, dots, [])), at: 2)
        try node.answer(0, at: 3)
        let found = try node.judged(queries, at: 3)
        #expect(
            found.verdicts.decisions == [.unknown, .allow, .unknown] && found.missed == [0, 2]
        )
    }

    @Test("the result does not count once domain rules have changed the queries")
    func changedQueries() throws {
        var node = Node()
        node.scan([query(1)], at: 1)
        try node.answer(0, at: 2)
        let found = try node.judged([query(1, domain: 9)], at: 2)
        #expect(found.missed == [0] && !found.isScanned)
    }

    @Test("a long queue is no reason for unknown while answers arrive")
    func window() throws {
        var node = Node { ($0.scanQueriesCount, $0.scanWindowCount) = (4, 8) }
        node.scan(batch(0..<40), at: 0)
        for at in 0..<10 {
            #expect(node.sent.count == min(at + 2, 10) && node.results.isEmpty)
            node.step(.ticked, at: UInt64(at + 1) * 90)
            try node.answer(at, at: UInt64(at + 1) * 90)
        }
        let expected: [Decision] = (0..<40).map { $0 % 10 == 0 ? .deny : .allow }
        #expect(try node.judged(batch(0..<40), at: 900).verdicts.decisions == expected)
        #expect(node.cache.scanningCount == 0)
    }

    @Test("requests that wait share a message, and each gets its own verdicts")
    func sharedMessage() throws {
        var node = Node { $0.scanWindowCount = 1 }
        for first in [1, 9, 20] as [UInt64] { node.scan(batch(first..<first + 2), at: 1) }
        try node.answer(0, at: 2)
        try node.answer(1, at: 3)
        let said: [[Decision]] = node.results.map(\.verdicts.decisions)
        #expect(node.sent.count == 2)
        #expect(said == [[.allow, .allow], [.allow, .deny], [.deny, .allow]])
    }

    @Test("tenants take turns, however many requests each has")
    func tenants() throws {
        var node = Node { ($0.scanQueriesCount, $0.scanWindowCount) = (4, 4) }
        for first in 0..<10 as Range<UInt64> { node.scan(batch(first * 8..<first * 8 + 8), at: 1) }
        for number in 1...6 as ClosedRange<UInt64> {
            let other = Query(
                person: Person(tenant: TenantID(raw: 8), recipient: person(number).recipient),
                stream: StreamID(raw: 1),
                topic: TopicID(raw: 1),
                streamClass: .marketing,
                domain: nil
            )
            node.scan([other, other], at: 1)
        }
        for at in 0..<6 { try node.answer(at, at: 2) }
        let tenants = node.sent.map { Set($0.scan.queries.map(\.person.tenant.raw)) }
        #expect(tenants == [[7], [7], [8], [7], [8], [7], [8]])
    }

    @Test("a silent upstream node is asked twice; then all that waits is unknown")
    func silence() throws {
        var node = Node { ($0.scanQueriesCount, $0.scanWindowCount) = (4, 4) }
        node.scan(batch(0..<12), at: 0)
        for millis in [100, 201, 450] as [UInt64] { node.step(.ticked, at: millis) }
        #expect(node.sent.count == 2 && node.results.isEmpty)
        node.step(.ticked, at: 501)
        #expect(Set(try node.judged(batch(0..<12), at: 501).verdicts.decisions) == [.unknown])
        try node.answer(0, at: 502)
        #expect(node.results.count == 1 && node.cache.scanningCount == 0)
    }

    @Test("when a connection closes, the other upstream node gets its scans")
    func closed() throws {
        var node = Node(links: 2)
        node.scan(batch(1..<3), at: 1)
        node.step(.unlinked(CacheLink(raw: 1)), at: 2)
        #expect(node.sent.map(\.link) == [1, 2])
        node.step(.unlinked(CacheLink(raw: 2)), at: 3)
        #expect(try node.judged(batch(1..<3), at: 3).verdicts.decisions == [.unknown, .unknown])
    }

    @Test("an answer of another length ends the connection")
    func wrongLength() throws {
        var node = Node()
        node.scan(batch(1..<3), at: 1)
        let answer = ScanAnswer(
            number: try #require(node.sent.first).number,
            stalenessNanos: 0,
            bootNanos: ms,
            verdicts: VerdictList([.allow])
        )
        node.hear(.verdicts(answer), over: 1, at: 2)
        #expect(node.endedCount == 1 && node.results.isEmpty)
    }

    @Test("batches are scanned until they repeat; single checks are looked up")
    func policy() {
        let cache: Cache = Node().cache
        var policy: ScanPolicy = ScanPolicy()
        func scans(_ numbers: Range<UInt64>, at millis: UInt64) -> Bool {
            let missed: [Int] = Array(0..<numbers.count)
            return policy.choosesScan(batch(numbers), missed: missed, in: cache, now: millis * ms)
        }
        #expect(!scans(0..<7, at: 0))
        #expect((1...4).map { scans(0..<64, at: $0) } == [true, true, true, false])
        #expect(scans(100..<164, at: 5))
        #expect(scans(0..<64, at: 2_002))
    }

    @Test("neither repeated batches nor new single recipients evict entries")
    func neverEvicts() throws {
        var node = Node { $0.entriesCount = 20 }
        node.lookUp(100..<110, at: 1)
        var policy: ScanPolicy = ScanPolicy()
        let missed: [Int] = Array(0..<16)
        let choices: [Bool] = (0..<6).map { _ in
            policy.choosesScan(batch(0..<16), missed: missed, in: node.cache, now: ms)
        }
        let single: Bool = policy.choosesScan(batch(50..<51), missed: [0], in: node.cache, now: ms)
        #expect(!choices.contains(false) && single)
    }

    @Test("an upstream node takes its lease before it decides, and sends no news afterwards")
    func upstreamTakesLeaseFirst() throws {
        var holder = Holder(bugs: CacheBugsTests.planted)
        var effects: [HolderEffect] = []
        func step(_ event: HolderEvent, at millis: UInt64) {
            effects = []
            holder.step(event, now: Instant(bootNanos: millis * ms, wallMillis: 1), into: &effects)
        }
        let link: CacheLink = CacheLink(raw: 1)
        let scan: Scan = Scan(queries: [query(1)], wantsReasons: false)
        step(.linked(link, []), at: 0)
        step(.did(.vouch(Lease(asOfNanos: 10 * ms, generation: 1))), at: 10)
        step(.received(link, .scan(number: 4, scan)), at: 50)
        #expect(effects == [.decide(1, scan)])
        step(.did(.vouch(Lease(asOfNanos: 60 * ms, generation: 1))), at: 60)
        let verdicts: VerdictList = VerdictList([.allow])
        step(.decided(1, verdicts), at: 61)
        let answer = ScanAnswer(
            number: 4,
            stalenessNanos: 40 * ms,
            bootNanos: 50 * ms,
            verdicts: verdicts
        )
        #expect(effects == [.send(link, .verdicts(answer))])
        let key = MarkKey(person: person(1), scope: .tenant, reason: .unsubscribe)
        let dot = Dot(origin: Origin(node: NodeID(raw: 2), epoch: Epoch(raw: 1)), sequence: 1)
        let body = Change.Body.consent(key, covers: [dot], evidence: [])
        let change = Change(dot: dot, time: HybridTime(raw: 1), body: body)
        step(.did(.show(sequence: 1, change)), at: 62)
        #expect(effects.isEmpty)
    }

    @Test("both messages read back, and no shortened one does")
    func bytes() throws {
        var verdicts: VerdictList = VerdictList([.allow, .deny, .unknown, .deny, .deny])
        verdicts[1] = Verdict(decision: .deny, reason: .legal, since: HybridTime(raw: 9))
        verdicts[4] = Verdict(decision: .deny, reason: .pause)
        let queries: [Query] = [query(1), query(2), query(3, topic: 0), query(4, domain: 5)]
        let messages: [CacheMessage] = [
            .scan(number: 3, Scan(queries: queries, wantsReasons: true)),
            .verdicts(ScanAnswer(number: 3, stalenessNanos: 1, bootNanos: 2, verdicts: verdicts)),
        ]
        for message in messages {
            var bytes: [UInt8] = []
            message.encode(into: &bytes)
            let again = try CacheMessage(decoding: bytes.span)
            #expect(again == message)
            for count in bytes.indices {
                let short: [UInt8] = Array(bytes[..<count])
                #expect(throws: DecodeError.self) { try CacheMessage(decoding: short.span) }
            }
        }
    }

    @Test("the table of entries behaves as a dictionary does")
    func table() {
        var table: PersonTable<UInt64> = PersonTable(vacant: 0)
        var model: [Person: UInt64] = [:]
        var chance: SplitMix = SplitMix(seed: 1)
        let people: [Person] = (0..<120).map { _ in person(chance.next()) }
        for round in 0..<3_000 as Range<UInt64> {
            let who: Person = people[Int(chance.next() % 120)]
            let value: UInt64? = chance.next() % 2 == 0 ? nil : round
            table[who] = value
            model[who] = value
            table[who]? += 1
            model[who]? += 1
            guard round % 20 == 0 else { continue }
            #expect(table.count == model.count && people.allSatisfy { table[$0] == model[$0] })
        }
    }

    @Test("after a clock step a waiting scan is repeated, and the old answer allows nothing")
    func clockStep() throws {
        var node = Node()
        let queries: [Query?] = [query(10), query(11)]
        node.scan(queries, at: 2)
        node.steppedMillis = 40_000
        node.step(.ticked, at: 3)
        try node.answer(0, at: 4)
        node.step(.ticked, at: 220)
        try node.answer(1, stale: 100, at: 221)
        #expect(node.results.isEmpty)
        node.step(.ticked, at: 240)
        try node.answer(2, at: 241)
        #expect(try node.judged(queries, at: 40_241).verdicts.decisions == [.deny, .allow])
    }
}
