// The checks of one serving loop on a node that keeps no marks.
//
//     judge the request ──► everybody is known: answer, in this turn
//                       ──► somebody is not:    ask, wait, and judge all of it again
//
// So the code that answers is that of any other node, and asks a cache that never waits. What a
// holder says goes through the node loop, whose mailbox is a link like any other: it keeps order,
// and what finds no room there is missed, noticed by its count, and asked for anew.
//
// A request that misses many recipients is scanned instead: an upstream node decides it, and the
// verdicts are kept only until the request has been judged again (CacheScans.swift).
//
// An answer is for those who wait even where nothing may be kept of it, as when a holder has no
// lease. Hence the answers of each request beside the entries of all.

package import Cluster
package import EventLoop
package import Suppression

/// A request that waits for an upstream node.
package protocol CacheWaiter: AnyObject {
    var caller: Caller { get }
}

/// A single check that waits for an upstream node, without the bookkeeping of a batch.
package final class CacheMiss {
    package let query: Query
    fileprivate let resume: (CacheMiss) -> Void
    fileprivate var scan: ScanResult?
    fileprivate var own: LoopCache.Heard?
    fileprivate var domain: LoopCache.Heard?

    fileprivate init(_ query: Query, _ resume: @escaping (CacheMiss) -> Void) {
        self.query = query
        self.resume = resume
    }
}

/// The machine of one loop, and who waits for it.
package final class LoopCache {
    /// Nanoseconds after which a scan is dropped whose request never came back for it.
    private static let scanKeptNanos: UInt64 = 10_000_000_000

    fileprivate struct Heard {
        let verdict: Verdict
        /// Of this node's CLOCK_BOOTTIME; nil where nothing is proved.
        let asOfNanos: UInt64?
    }

    private enum MissPart { case own, domain, scan }

    private struct Asking {
        var heard: [Query: Heard] = [:]
        var missingCount = 0
    }

    private let loop: Int
    private let node: Mailbox<NodeMessage>
    private let metrics: LoopMetrics
    private let clock: RunningClock
    private var machine: Cache
    private var effects: [CacheEffect] = []
    private var askings: [Caller: Asking] = [:]
    private var tickets: [Ticket: (caller: Caller, query: Query)] = [:]
    private var ticketsCount: UInt64 = 0
    private var policy: ScanPolicy = ScanPolicy()
    /// The requests whose scan has not ended.
    private var scanning: Set<Caller> = []
    private var scanTickets: [Ticket: Caller] = [:]
    private var scanned: [Caller: (result: ScanResult, at: RunningTime)] = [:]
    private var waiting: [Caller: any CacheWaiter] = [:]
    /// Those who have heard about everybody.
    private var ready: [Caller] = []
    private var misses: [Ticket: (miss: CacheMiss, part: MissPart)] = [:]
    private var readyMisses: [CacheMiss] = []
    // The request that is judged now.
    private var asker: Caller?
    private var missed: Set<Query> = []
    private var oldestNanos: UInt64 = 0
    private var isProved = true
    private var knownCount: UInt64 = 0

    package init(
        loop: Int,
        _ node: Mailbox<NodeMessage>,
        _ metrics: LoopMetrics,
        _ bounds: CacheBounds,
        _ clock: RunningClock
    ) {
        self.loop = loop
        self.node = node
        self.metrics = metrics
        self.clock = clock
        machine = Cache(bounds: bounds)
    }

    /// Takes the cluster's restore generations.
    package func adopt(_ eras: Eras) { machine.learn(eras) }

    /// Checks of a large batch to judge in one turn.
    ///
    /// Each piece waits for a round trip, and hashing this many takes under a millisecond.
    package var scanPieceCount: Int { 2 * Scan.queriesCount }

    // MARK: judging

    /// What the entries say about a single check; nil if it must be judged with `begin`.
    package func hit(_ query: Query, now: Instant) -> CacheHit? {
        machine.hit(query, now: now.bootNanos)
    }

    /// A request is judged from here on, for the first time or again.
    package func begin(_ caller: Caller) {
        asker = caller
        missed.removeAll(keepingCapacity: true)
        oldestNanos = 0
        isProved = true
        knownCount = 0
    }

    /// The verdict about one query, by its records; it is never scanned.
    package func verdict(_ query: Query, now: Instant) -> Verdict {
        guard let domain = query.ofDomain else { return verdict(ofOneHash: query, &machine, now) }
        return DomainRules.verdict(
            own: verdict(ofOneHash: query.ofRecipient, &machine, now),
            domain: verdict(ofOneHash: domain, &machine, now)
        )
    }

    /// `machine` is `inout` only because the compiler would otherwise copy all of it.
    private func verdict(ofOneHash query: Query, _ machine: inout Cache, _ now: Instant) -> Verdict
    {
        if let known = machine.answer(query, now: now.bootNanos) {
            note(known.stalenessNanos)
            knownCount += 1
            return known.verdict
        }
        guard let heard = asker.flatMap({ askings[$0]?.heard[query] }) else {
            missed.insert(query)
            return .unknown
        }
        let (verdict, staleness) = aged(heard, &machine, now)
        note(staleness)
        return verdict
    }

    /// An answer as it counts now: an allow needs a lease within the staleness bound.
    private func aged(_ heard: Heard, _ machine: inout Cache, _ now: Instant) -> CacheHit {
        let staleness = heard.asOfNanos.map { now.bootNanos - min(now.bootNanos, $0) }
        let isOld =
            !machine.isGateOpen || staleness.map { $0 > machine.stalenessBoundNanos } ?? true
        return (isOld && heard.verdict.decision == .allow ? .unknown : heard.verdict, staleness)
    }

    /// Begins to judge a request; its verdicts count only if `asks` then returns false.
    ///
    /// - Returns: nil if the request must wait for a scan.
    package func begin(
        _ caller: Caller,
        judging queries: [Query?],
        wantsReasons: Bool,
        now: Instant
    ) -> VerdictList? {
        guard !scanning.contains(caller) else { return nil }
        begin(caller)
        var found: CachedVerdicts = machine.judge(
            queries,
            scan: scanned[caller]?.result,
            wantsReasons: wantsReasons,
            now: now.bootNanos
        )
        note(found.stalenessNanos)
        knownCount += UInt64(found.hitsCount)
        let positions: [Int] = found.missed
        guard !positions.isEmpty else { return found.verdicts }
        // What a scan has left open, and what was looked up before, needs the records.
        guard !found.isScanned, askings[caller] == nil,
            policy.choosesScan(queries, missed: positions, in: machine, now: now.bootNanos)
        else {
            for at in positions {
                if let query = queries[at] { found.verdicts[at] = verdict(query, now: now) }
            }
            return found.verdicts
        }
        ticketsCount += 1
        let ticket: Ticket = Ticket(raw: ticketsCount)
        scanTickets[ticket] = caller
        scanning.insert(caller)
        metrics.cacheMisses.add(UInt64(positions.count))
        metrics.cacheScanned.add(UInt64(positions.count))
        take(.scan(ticket, queries, positions: positions, wantsReasons: wantsReasons))
        asker = nil
        return nil
    }

    package func mayAllow(_ now: Instant) -> Bool { machine.mayAllow(now: now.bootNanos) }

    /// The freshest lease of the upstream nodes.
    package var lease: Lease { machine.lease }

    /// Of the oldest answer in the request; nil where one of them has no proof.
    package func stalenessNanos(now: Instant) -> UInt64? { isProved ? oldestNanos : nil }

    /// What was heard of a key lately.
    package func mark(_ key: MarkKey) -> Mark { machine.mark(key) }

    private func note(_ stalenessNanos: UInt64?) {
        guard let stalenessNanos else { return isProved = false }
        oldestNanos = max(oldestNanos, stalenessNanos)
    }

    /// Asks about everybody who was missed since `begin`; false when there is nobody to wait for.
    package func asks(for caller: Caller) -> Bool {
        asker = nil
        guard !missed.isEmpty else {
            if askings[caller] == nil, scanned[caller] == nil {
                metrics.cacheHits.add(knownCount)
            } else {
                forget(caller)
            }
            return false
        }
        let now: Instant = clock.instant
        metrics.cacheMisses.add(UInt64(missed.count))
        askings[caller, default: Asking()].missingCount = missed.count
        for query in missed {
            ticketsCount += 1
            let ticket = Ticket(raw: ticketsCount)
            tickets[ticket] = (caller, query)
            step(.missed(ticket, query), now)
        }
        guard askings[caller]?.missingCount == 0 else { return true }
        // Without a holder everybody is `unknown`, which is what the verdicts say already.
        ready.removeAll { $0 == caller }
        forget(caller)
        isProved = false
        return false
    }

    /// Keeps a request until then.
    package func wait(_ request: any CacheWaiter) { waiting[request.caller] = request }

    // MARK: single checks

    /// Asks about a check that `hit` has missed; `resume` is called in a later turn.
    package func ask(_ query: Query, now: Instant, resume: @escaping (CacheMiss) -> Void) {
        let miss: CacheMiss = CacheMiss(query, resume)
        let queries: [Query?] = [query]
        guard policy.choosesScan(queries, missed: [0], in: machine, now: now.bootNanos)
        else { return lookUp(miss, now) }
        metrics.cacheMisses.add()
        metrics.cacheScanned.add()
        let ticket: Ticket = newTicket(for: miss, .scan)
        step(.scan(ticket, queries, positions: [0], wantsReasons: true), now)
    }

    /// Gets a recipient's records for `mark`; calls `then` later, and only if they were missing.
    package func fetch(_ person: Person, then: @escaping () -> Void) {
        let now: Instant = clock.instant
        let query: Query = Query(person: person, stream: .any, topic: .any, streamClass: .marketing)
        if hit(query, now: now) == nil { lookUp(CacheMiss(query, { _ in then() }), now) }
    }

    /// Resumes the checks whose answers have arrived.
    package func resumeMisses() {
        guard !readyMisses.isEmpty else { return }
        let resumed: [CacheMiss] = readyMisses
        readyMisses = []
        for miss in resumed { miss.resume(miss) }
    }

    /// The verdict of a resumed check; nil if its scan left it open, and it will be resumed again.
    package func result(of miss: CacheMiss, now: Instant) -> CacheHit? {
        if let heard = miss.own {
            // An entry is newer than the answer, and includes this node's own writes.
            let own: CacheHit = hit(miss.query.ofRecipient, now: now) ?? aged(heard, &machine, now)
            guard let query = miss.query.ofDomain else { return own }
            guard let other = miss.domain else { return (.unknown, nil) }
            let domain: CacheHit = hit(query, now: now) ?? aged(other, &machine, now)
            return (
                DomainRules.verdict(own: own.verdict, domain: domain.verdict),
                own.stalenessNanos.flatMap { nanos in domain.stalenessNanos.map { max(nanos, $0) } }
            )
        }
        let found: CachedVerdicts = machine.judge(
            [miss.query],
            scan: miss.scan,
            wantsReasons: true,
            now: now.bootNanos
        )
        if found.missed.isEmpty { return (found.verdicts[0], found.stalenessNanos) }
        lookUp(miss, now)
        return nil
    }

    private func lookUp(_ miss: CacheMiss, _ now: Instant) {
        step(.missed(newTicket(for: miss, .own), miss.query.ofRecipient), now)
        guard let domain = miss.query.ofDomain else { return metrics.cacheMisses.add() }
        step(.missed(newTicket(for: miss, .domain), domain), now)
        // A hash that has an entry was answered at once.
        metrics.cacheMisses.add(miss.own == nil && miss.domain == nil ? 2 : 1)
    }

    private func newTicket(for miss: CacheMiss, _ part: MissPart) -> Ticket {
        ticketsCount += 1
        let ticket: Ticket = Ticket(raw: ticketsCount)
        misses[ticket] = (miss, part)
        return ticket
    }

    // MARK: the machine

    package func take(_ event: CacheEvent) { step(event, clock.instant) }

    /// Something that the node loop had for this one found no room.
    package func resume(after other: Cache) {
        machine = other.sibling(after: machine)
        for ticket in tickets.keys { heard(ticket, .unknown, nil) }
        for ticket in misses.keys { heard(ticket, .unknown, nil) }
        // Their scans are lost; when they are judged again, they start new ones.
        ready += scanning
        scanning = []
        scanTickets = [:]
    }

    package func tick() {
        let now: Instant = clock.instant
        step(.ticked, now)
        if !scanned.isEmpty {
            scanned = scanned.filter { now.running < $1.at + Self.scanKeptNanos }
        }
    }

    /// Whoever was missed in this turn is asked about together.
    ///
    /// - Returns: true when some request can go on at once.
    package func endTurn() -> Bool {
        step(.turned, clock.instant)
        let singlesCount: Int = misses.values.count(where: { $0.part != .scan })
        metrics.cacheWaiting.set(tickets.count + singlesCount + machine.scanningCount)
        metrics.cachePeople.set(machine.peopleCount)
        return !ready.isEmpty || !readyMisses.isEmpty
    }

    /// Nobody waits for this request any more.
    package func forget(_ caller: Caller) {
        askings[caller] = nil
        scanned[caller] = nil
    }

    private func step(_ event: CacheEvent, _ now: Instant) {
        effects.removeAll(keepingCapacity: true)
        machine.step(event, now: now, into: &effects)
        for effect in effects {
            switch effect {
            case .send(let link, .lookup(let number, let people)):
                // Without room the question is lost, as on any link: the other holder is asked.
                _ = node.post(.lookup(loop: loop, link, number: number, people))
            case .send(let link, .scan(let number, let scan)):
                _ = node.post(.scan(loop: loop, link, number: number, scan))
            case .scanned(let ticket, let result):
                if let miss = misses.removeValue(forKey: ticket)?.miss {
                    miss.scan = result
                    readyMisses.append(miss)
                }
                guard let caller = scanTickets.removeValue(forKey: ticket) else { continue }
                scanning.remove(caller)
                scanned[caller] = (result, now.running)
                ready.append(caller)
            case .answer(let ticket, let verdict, let staleness):
                heard(ticket, verdict, staleness.map { now.bootNanos - min(now.bootNanos, $0) })
            // The node loop hears the same messages, and has a machine for these.
            case .send, .end, .set, .promise, .acknowledge, .refuse, .keep, .forget: break
            }
        }
    }

    private func heard(_ ticket: Ticket, _ verdict: Verdict, _ asOfNanos: UInt64?) {
        if let (miss, part) = misses.removeValue(forKey: ticket) {
            switch part {
            case .own: miss.own = Heard(verdict: verdict, asOfNanos: asOfNanos)
            case .domain: miss.domain = Heard(verdict: verdict, asOfNanos: asOfNanos)
            case .scan: return readyMisses.append(miss)  // lost; `result` starts a lookup
            }
            let isComplete: Bool = miss.own != nil && (miss.domain != nil || !miss.query.hasDomain)
            if isComplete { readyMisses.append(miss) }
            return
        }
        guard let (caller, query) = tickets.removeValue(forKey: ticket) else { return }
        askings[caller]?.heard[query] = Heard(verdict: verdict, asOfNanos: asOfNanos)
        askings[caller]?.missingCount -= 1
        if askings[caller]?.missingCount == 0 { ready.append(caller) }
    }

    /// Requests that can be judged again; nil for a batch, which goes on with the loop's jobs.
    package func takeReady() -> [(caller: Caller, request: (any CacheWaiter)?)] {
        guard !ready.isEmpty else { return [] }
        defer { ready.removeAll(keepingCapacity: true) }
        return ready.map { ($0, waiting.removeValue(forKey: $0)) }
    }
}
