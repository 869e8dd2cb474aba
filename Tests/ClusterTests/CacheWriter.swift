// A cache node that takes writes, for the stories of CacheWritesTests and OutboxTests.

import Suppression

@testable import Cluster

/// A cache node with two upstream nodes; times are in milliseconds.
struct CacheWriter {
    static let key = MarkKey(
        person: Person(tenant: TenantID(raw: 7), recipient: Recipient(high: 0, low: 1)),
        scope: .tenant,
        reason: .unsubscribe
    )
    static let query = Query(person: key.person, stream: .any, topic: .any, streamClass: .marketing)
    static let dots = DotRange(
        origin: Origin(node: NodeID(raw: 9), epoch: Epoch(raw: 1)),
        interval: SequenceInterval(first: 4, last: 4)
    )

    var cache: Cache
    private var all: [CacheEffect] = []
    var promises: [CachePromise] = []
    /// Milliseconds by which steps have set the lease clock ahead.
    var steppedMillis: UInt64 = 0

    init(links: ClosedRange<UInt64> = 1...2, bounds: CacheBounds = CacheBounds()) {
        cache = Cache(bounds: bounds, bugs: CacheBugsTests.planted)
        for link in links {
            _ = step(.linked(CacheLink(raw: link), NodeID(raw: link)), at: 0)
            _ = hears(.registers(count: 0, [], isLast: true), over: link, at: 0)
            answers(over: link, at: 0)
        }
    }

    /// A holder answers what it was asked last, which was about nobody.
    mutating func answers(over link: UInt64, renewed: UInt64 = 0, at millis: UInt64) {
        var number: UInt64?
        for case .send(CacheLink(raw: link), .lookup(let asked, _)) in all { number = asked }
        guard let number else { return }
        let answer = CacheAnswer(
            number: number,
            stalenessNanos: (millis - renewed) * 1_000_000,
            bootNanos: millis * 1_000_000,
            wallMillis: 1_700_000_000_000,
            peopleCount: 0,
            marks: []
        )
        _ = hears(.marks(answer), over: link, at: millis)
    }

    /// What follows from one event; what the other loops hear stands in `promises`.
    mutating func step(_ event: CacheEvent, at millis: UInt64) -> [CacheEffect] {
        all.removeAll()
        let now: Instant = Instant(
            bootNanos: (millis + steppedMillis) * 1_000_000,
            wallMillis: 0,
            running: RunningTime(nanos: millis * 1_000_000)
        )
        cache.step(event, now: now, into: &all)
        for case .promise(let promise) in all { promises.append(promise) }
        return all.filter { effect in
            switch effect {
            case .promise: false
            // How old a lease is.
            case .send(_, .lookup(_, let people)): !people.isEmpty
            default: true
            }
        }
    }

    mutating func hears(
        _ message: CacheMessage,
        over link: UInt64 = 1,
        at millis: UInt64
    ) -> [CacheEffect] {
        step(.received(CacheLink(raw: link), message), at: millis)
    }

    /// An upstream node reports a lease that it renewed at this time.
    mutating func beats(over link: UInt64, renewed: UInt64, at millis: UInt64) {
        let age = (millis - renewed) * 1_000_000
        let beat = CacheBeat(count: 0, bootNanos: millis * 1_000_000, stalenessNanos: age, load: 1)
        _ = hears(.beat(beat), over: link, at: millis)
    }

    var denies: Bool { cache.answer(Self.query, now: 0)?.verdict.decision == .deny }
}
