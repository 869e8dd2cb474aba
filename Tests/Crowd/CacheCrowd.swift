// Cache nodes in a crowd: what their holders send and answer, and how soon the last one hears.
//
// People are opted out at random, and cache nodes ask about people at random, each about somebody
// new, as senders do before a message. The machines are those of production, and every message is
// put into its bytes; links are streams inside one zone. Nothing is lost here: the Simulator does
// that.

import Suppression

@testable import Cluster

/// What is asked of a crowd.
struct CacheScenario {
    var caches: Int
    var holders = 5
    var people: UInt64 = 10_000_000
    /// People whom each cache node asks about in a second.
    var misses = 2_000
    /// Opt-outs a second, of the whole cluster.
    var optOuts = 10_000
    var millis: UInt64 = 3_000
    var seed: UInt64 = 1
}

/// Holders, and cache nodes that ask two of them each.
struct CacheCrowd {
    private enum Thing {
        case ask(cache: Int)
        case tick(holder: Int)
        case optOut
        case shown(holder: Int, Change)
        case toCache(Int, CacheLink, CacheMessage)
        case toHolder(Int, CacheLink, CacheMessage)
    }

    private let scenario: CacheScenario
    private var caches: [Cache]
    private var holders: [Holder]
    private var timeline = Timeline<Thing>()
    private var now: UInt64 = second
    private var chance: SplitMix
    private var ticket: UInt64 = 0
    private var sequence: UInt64 = 0
    private var bytes: [UInt8] = []
    /// Opt-outs of somebody whom a cache node would have allowed: when they were shown first.
    private var untold: [Person: (at: UInt64, caches: Set<Int>)] = [:]
    /// Counted from here on.
    private var countedFrom: UInt64 = 0
    private(set) var newsBytes = 0
    private(set) var answerBytes = 0
    private(set) var questions = 0
    /// Nanoseconds until one of them heard.
    private(set) var told: [UInt64] = []

    init(_ scenario: CacheScenario) {
        self.scenario = scenario
        chance = SplitMix(seed: scenario.seed)
        caches = Array(repeating: Cache(), count: scenario.caches)
        holders = Array(repeating: Holder(), count: scenario.holders)
        for holder in holders.indices { timeline.plan(.tick(holder: holder), at: now) }
        for cache in caches.indices {
            for n in 0..<Limits.holdersCount {
                let link = CacheLink(raw: UInt64(cache * Limits.holdersCount + n))
                let holder = holder(of: link)
                step(cache, .linked(link, NodeID(raw: UInt64(holder) + 1)))
                hold(holder, .linked(link, []))
            }
            timeline.plan(.ask(cache: cache), at: now + chance.next() % (20 * millisecond))
        }
        timeline.plan(.optOut, at: now + second)
    }

    /// Two holders next to each other, and others for the next node.
    private func holder(of link: CacheLink) -> Int {
        (Int(link.raw) / Limits.holdersCount + Int(link.raw) % Limits.holdersCount) % holders.count
    }

    private func cache(of link: CacheLink) -> Int { Int(link.raw) / Limits.holdersCount }

    /// Notes live for 2.5 s: the first three seconds fill the tables.
    mutating func run() {
        pass(until: now + 3 * second)
        (newsBytes, answerBytes, questions, told) = (0, 0, 0, [])
        countedFrom = now
        pass(until: now + scenario.millis * millisecond)
    }

    private mutating func pass(until end: UInt64) {
        while let due = timeline.due, due < end, let thing = timeline.next() {
            now = due
            switch thing {
            case .ask(let cache): ask(cache)
            case .tick(let holder):
                let lease = Lease(asOfNanos: now, generation: 1)
                hold(holder, .did(.vouch(lease)))
                hold(holder, .ticked)
                timeline.plan(thing, at: now + 100 * millisecond)
            case .optOut: optOut()
            case .shown(let holder, let change):
                hold(holder, .did(.show(sequence: sequence, change)))
            case .toCache(let cache, let link, let message): hear(message, over: link, at: cache)
            case .toHolder(let holder, let link, let message):
                hold(holder, .received(link, message))
            }
        }
        now = end
    }

    private func person(_ number: UInt64) -> Person {
        var mix = SplitMix(seed: number)
        return Person(
            tenant: TenantID(raw: 7),
            recipient: Recipient(high: mix.next(), low: mix.next())
        )
    }

    // MARK: cache nodes

    /// The misses of a turn: 20 ms of them.
    private mutating func ask(_ cache: Int) {
        for _ in 0..<max(scenario.misses / 50, 1) {
            ticket += 1
            let query = Query(
                person: person(chance.next() % scenario.people),
                stream: .any,
                topic: .any,
                streamClass: .marketing
            )
            step(cache, .missed(Ticket(raw: ticket), query))
        }
        step(cache, .turned)
        step(cache, .ticked)
        timeline.plan(.ask(cache: cache), at: now + 20 * millisecond)
    }

    private mutating func step(_ cache: Int, _ event: CacheEvent) {
        var effects: [CacheEffect] = []
        caches[cache].step(event, now: Instant(bootNanos: now, wallMillis: 0), into: &effects)
        for case .send(let link, let message) in effects {
            timeline.plan(.toHolder(holder(of: link), link, message), at: now + millisecond)
        }
    }

    private mutating func hear(_ message: CacheMessage, over link: CacheLink, at cache: Int) {
        step(cache, .received(link, message))
        guard case .news(_, let items) = message else { return }
        for item in items {
            let person = item.key.person
            guard let known = untold[person], known.caches.contains(cache) else { continue }
            untold[person]?.caches.remove(cache)
            if known.at >= countedFrom { told.append(now - known.at) }
        }
    }

    // MARK: holders

    private mutating func hold(_ holder: Int, _ event: HolderEvent) {
        var events = [event]
        while let next = events.popLast() {
            var effects: [HolderEffect] = []
            let instant = Instant(bootNanos: now, wallMillis: now / millisecond)
            holders[holder].step(next, now: instant, into: &effects)
            for effect in effects {
                switch effect {
                case .send(let link, let message): send(message, over: link)
                case .read(let number, let people):
                    let nobody = PersonReading(marks: [], isWhole: true)
                    events.append(.read(number, people.map { _ in nobody }))
                case .end, .decide, .write: break
                }
            }
        }
    }

    private mutating func send(_ message: CacheMessage, over link: CacheLink) {
        bytes.removeAll(keepingCapacity: true)
        message.encode(into: &bytes)
        if case .marks(let answer) = message {
            answerBytes += bytes.count
            questions += answer.peopleCount
        } else {
            newsBytes += bytes.count
        }
        timeline.plan(.toCache(cache(of: link), link, message), at: now + millisecond)
    }

    /// Each holder shows it when a majority has it, in a few milliseconds.
    private mutating func optOut() {
        timeline.plan(.optOut, at: now + second / UInt64(scenario.optOuts))
        sequence += 1
        let person = person(chance.next() % scenario.people)
        let dot = Dot(
            origin: Origin(node: NodeID(raw: 1), epoch: Epoch(raw: 1)),
            sequence: sequence
        )
        let suppression = SuppressingDot(dot: dot, time: HybridTime(raw: now), source: .oneClick)
        let key = MarkKey(person: person, scope: .tenant, reason: .unsubscribe)
        let change = Change(dot: dot, time: HybridTime(raw: now), body: .suppress(key, suppression))
        let asking = caches.indices.filter { cache in
            caches[cache].entries[person].map { caches[cache].isLive($0, now) } ?? false
        }
        if !asking.isEmpty { untold[person] = (now, Set(asking)) }
        for holder in holders.indices {
            let delay = chance.next() % (3 * millisecond)
            timeline.plan(.shown(holder: holder, change), at: now + delay)
        }
    }

    // MARK: figures

    static let head = """
        | cache nodes | holders | opt-outs/s | misses/s each | a holder sends: news and beats \
        | answers | people a second | a node gets | told after p50 | p99 | last |
        |---|---|---|---|---|---|---|---|---|---|---|
        """

    /// A row of the table.
    var row: String {
        let seconds = Double(scenario.millis) / 1_000
        func rate(_ bytes: Int, by count: Int) -> String {
            "\((Double(bytes) / seconds / Double(count) / 1_000).short) kB/s"
        }
        let sorted = told.sorted()
        func after(_ share: Int) -> String {
            guard !sorted.isEmpty else { return "-" }
            let nanos = sorted[min(sorted.count * share / 100, sorted.count - 1)]
            return "\((Double(nanos) / 1_000_000).short) ms"
        }
        let asked = Int(Double(questions) / seconds) / holders.count
        return "| \(scenario.caches) | \(holders.count) | \(scenario.optOuts) | \(scenario.misses)"
            + " | \(rate(newsBytes, by: holders.count)) | \(rate(answerBytes, by: holders.count))"
            + " | \(asked) | \(rate(newsBytes + answerBytes, by: caches.count))"
            + " | \(after(50)) | \(after(99)) | \(after(100)) |"
    }
}
