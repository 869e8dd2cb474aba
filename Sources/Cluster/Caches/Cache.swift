// The state machine of a cache node, which answers checks without a copy of all records.
//
// If the cache has a fresh entry for the recipient, the node answers at once. Otherwise it fetches
// the records from an upstream node (`Holder`), in one lookup per turn of the event loop. For a
// batch of new recipients, it asks only for verdicts (CacheScans.swift).
//
// Each entry has a time, `asOf`, and contains every write that was durable before it. The upstream
// node reports how old its lease was when the lookup arrived. The cache node subtracts that age
// from the time at which it sent the lookup, so a late answer never looks fresher than it is. It
// returns no `allow` if `asOf` is older than the staleness bound. That guarantee depends neither on
// notifications nor on the order of messages.
//
// The cache node also compares clocks with the upstream node (`HolderClock`), because a machine
// that was paused together with its clock would underestimate the age of its data.
//
// Notifications (`news`) make opt-outs take effect sooner. The upstream node sends one for each
// change to a recently requested recipient, and its heartbeats carry the number of notifications so
// far. If one is missing, or the connection is silent for 600 ms, the entries from that connection
// become invalid, and checks that need them cause new lookups.

public import Suppression

/// The distance between a cache node and an upstream node.
public enum HolderDistance: Comparable, Sendable {
    /// The two nodes are in the same zone of the same region.
    case zone
    /// The two nodes are in different zones of the same region.
    case region
    /// The two nodes are in different regions.
    case far
}

/// An input to a cache node's state machine.
public enum CacheEvent: Sendable {
    /// A connection to an upstream node has opened.
    case linked(CacheLink, NodeID, HolderDistance = .zone)
    /// The connection has closed.
    case unlinked(CacheLink)
    /// These connections share the lookups while their upstream nodes are fresh and responsive.
    case preferred([CacheLink])
    /// The upstream node has sent a message.
    case received(CacheLink, CacheMessage)
    /// A client has requested a write.
    case requested(Ticket, HandedWrite)
    /// The outbox's entries with these IDs are now on this node's disk, or could not be committed.
    case stored(Set<Recipient>, isCommitted: Bool)
    /// At startup, the node has found this entry of the outbox on its disk.
    case found(HandedWrite)
    /// The thread that handles this node's writes reports an acknowledged write, or that such a
    /// write needs no more retries.
    case promised(CachePromise)
    /// A check has no usable entry in the cache.
    case missed(Ticket, Query)
    /// A request needs an upstream node's verdicts for the queries at `positions`, which the cache
    /// could not answer.
    case scan(Ticket, [Query?], positions: [Int], wantsReasons: Bool)
    /// All input of this turn of the event loop has been handled.
    case turned
    /// The timer has fired.
    case ticked
}

/// An action that the runtime must carry out, in the order of the list.
public enum CacheEffect: Equatable, Sendable {
    /// Send a message, or drop it if the connection's buffer is full.
    case send(CacheLink, CacheMessage)
    /// Close a connection, because the node has too many or the peer has violated the protocol.
    case end(CacheLink)
    /// Apply this replicated setting.
    case set(Register)
    /// Answer a check, and report the age of the data behind the verdict.
    ///
    /// The age is nil for `unknown`, and for a denial from data whose freshness the voters have not
    /// confirmed.
    case answer(Ticket, Verdict, stalenessNanos: UInt64?)
    /// The upstream nodes' verdicts for a request are complete: call `judge` again with this
    /// result.
    case scanned(Ticket, ScanResult)
    /// Tell this node's other threads about an acknowledged write, before carrying out any later
    /// effect in the list.
    case promise(CachePromise)
    /// Acknowledge a write; the write IDs are nil if no upstream node has assigned any yet.
    case acknowledge(Ticket, Durability, DotRange?, undoable: [Int] = [])
    /// Refuse a write.
    case refuse(Ticket, Refusal)
    /// Store a write on this node's disk, and then send the event `stored`.
    case keep(HandedWrite)
    /// Delete the write with this ID from this node's disk.
    case forget(Recipient)
}

/// The entries, connections and pending requests of a cache node.
public struct Cache: Sendable {
    struct Link: Sendable {
        let link: CacheLink
        let node: NodeID
        /// Whether the upstream node has sent all replicated settings; only then may this node send
        /// lookups on this connection.
        var isFed = false
        /// The replicated settings received so far in a transfer whose last message has not yet
        /// arrived.
        var arriving: [Register] = []
        /// The number of change notifications on this connection that have arrived or are known to
        /// be lost.
        var count: UInt64 = 0
        var gaps: UInt32 = 0
        var heardNanos: UInt64
        /// Since when this node has been waiting for an answer on this connection; nil if it is not
        /// waiting.
        var askedNanos: UInt64?
        /// The age of the upstream node's lease, as last reported; nil if it has no lease.
        var stalenessNanos: UInt64?
        /// When the upstream node was last known to be up to date, on this node's clock.
        ///
        /// The estimate can be too early, but never too late.
        var asOfNanos: UInt64?
        var clock = HolderClock()
        /// The upstream node's clock reading when this node began to compare their clocks.
        ///
        /// Leases from before that reading are ignored, because the upstream node may have been
        /// paused unnoticed.
        var watchedNanos: UInt64?
        /// Whether the clocks have jumped apart, and no later lease has been reported yet.
        var awaitsLease: Bool = false
        /// When the upstream node last reported a valid lease; if it never has, when it connected
        /// or last sent part of its initial settings.
        var provedNanos: UInt64
        var load: UInt32 = 0
        var distance = HolderDistance.zone
        var isPreferred: Bool = false
        /// The shortest time that an answer has taken on this connection.
        var roundTripNanos: UInt64?

        var voucher: Voucher { Voucher(link: link, node: node, gaps: gaps) }
    }

    struct Question: Sendable {
        let number: UInt64
        /// The recipients to look up; empty if the lookup only asks how old the upstream node's
        /// lease is.
        let people: [Person]
        var sentNanos: UInt64
        /// The connection that carried the lookup, with its count of gaps in change notifications
        /// at the time of sending.
        let voucher: Voucher
        var isHedged: Bool
        let sentAt: RunningTime
    }

    private(set) var entries: PersonTable<CacheEntry> = PersonTable(
        vacant: CacheEntry(bornNanos: 0)
    )
    var links: [Link] = []
    var scans: Scans = Scans()
    /// The clock measurements of recently disconnected upstream nodes, kept so that this node can
    /// trust their answers as soon as they reconnect.
    private var known: [NodeID: (link: Link, endedNanos: UInt64)] = [:]
    private var questions: [Question] = []
    var questionsCount: UInt64 = 0
    /// The number of the latest lookup that had no recipients and asked only for the age of an
    /// upstream node's lease.
    ///
    /// It starts far above the numbers of ordinary lookups, but leaves 10 of a lookup number's 48
    /// bits free, so that the runtime can add the index of the thread that sent the lookup.
    private var proofsCount: UInt64 = 1 << 37
    private var missed: [Person] = []
    /// The recipients to look up again at the next tick.
    private var postponed: [Person] = []
    /// The time of the present step, for timeouts; each `now` is on the lease clock.
    private(set) var runningTime: RunningTime = .distantPast
    /// The writes whose clients wait for a response, oldest first.
    var owed: [OwedWrite] = []
    /// The opt-outs that this node resends until they are durable.
    public internal(set) var outbox: Outbox
    /// Whether an opt-out is acknowledged as `local` once the outbox has committed it.
    public var acknowledgesLocally: Bool = false
    /// The writes that this node has recently acknowledged.
    var promises = Promises()
    /// The cached recipients in the order of their lookups, so that expired entries are found
    /// without a search.
    private var aging: [(person: Person, sentNanos: UInt64)] = []
    private var agedCount = 0
    /// Whether checks may use the upstream nodes' leases.
    public private(set) var isGateOpen: Bool = true
    let bounds: CacheBounds
    let bugs: SeededBugs

    /// Creates an empty cache.
    public init(bounds: CacheBounds = CacheBounds(), bugs: SeededBugs = SeededBugs()) {
        self.bounds = bounds
        self.bugs = bugs
        outbox = Outbox(bounds: bounds, bugs: bugs)
    }

    /// Creates the cache for another thread, with the same connections and acknowledged writes but
    /// no entries.
    ///
    /// - Parameter before: that thread's previous cache, whose lookup numbers must not be reused.
    /// - Returns: the thread's new cache.
    public func sibling(after before: Cache) -> Cache {
        var sibling = Cache(bounds: bounds, bugs: bugs)
        sibling.links = links
        // Do not copy partly received settings: worker threads read settings from the node's
        // catalog.
        for at in links.indices {
            sibling.links[at].arriving = []
            sibling.links[at].askedNanos = nil
        }
        sibling.known = known
        sibling.isGateOpen = before.isGateOpen
        sibling.promises = promises
        sibling.questionsCount = before.questionsCount
        sibling.proofsCount = before.proofsCount
        return sibling
    }

    /// Handles one event, and appends the resulting effects.
    public mutating func step(
        _ event: CacheEvent,
        now instant: Instant,
        into effects: inout [CacheEffect]
    ) {
        let now: UInt64 = instant.bootNanos
        runningTime = instant.running
        switch event {
        case .linked(let link, let node, let distance):
            // One more, because a working connection closes only after its successor serves.
            guard links.count <= Limits.holdersCount else { return effects.append(.end(link)) }
            var fresh = Link(link: link, node: node, heardNanos: now, provedNanos: now)
            fresh.distance = distance
            known = known.filter { now <= $0.value.endedNanos + Limits.clockMemoryNanos }
            if let before = known[node]?.link {
                fresh.clock = before.clock.again
                fresh.watchedNanos = before.watchedNanos
            }
            links.append(fresh)
        case .unlinked(let link): unlinked(link, now)
        case .preferred(let chosen):
            for at in links.indices { links[at].isPreferred = chosen.contains(links[at].link) }
        case .received(let link, let message): received(link, message, now, &effects)
        case .requested(let ticket, let write): requested(ticket, write, now, &effects)
        case .stored(let ids, let isCommitted): stored(ids, isCommitted: isCommitted, now, &effects)
        case .found(let write): found(write, now, &effects)
        case .promised(let promise): take(promise, now)
        case .missed(let ticket, let query): missed(ticket, query, now, &effects)
        case .scan(let ticket, let queries, let positions, let wantsReasons):
            scans.add(ticket, queries, positions, wantsReasons: wantsReasons)
        case .turned:
            ask(now, &effects)
            sendScans(now, &effects)
        case .ticked: ticked(now, &effects)
        }
    }

    /// Applies the holds in the node's settings; call it whenever those change.
    ///
    /// A closing gate invalidates every entry, and no new one is stored until it opens. A cache hit
    /// therefore need not test the gate.
    public mutating func learn(_ eras: Eras) {
        let isOpen: Bool = LeaseGate.ofCacheNode(eras: eras, bugs: bugs).isOpen
        if isGateOpen, !isOpen {
            for at in links.indices { links[at].gaps &+= 1 }
        }
        isGateOpen = isOpen
    }

    // MARK: checks

    /// Answers a check from memory; nil if an upstream node must be asked.
    ///
    /// - Parameters:
    ///   - query: the recipient and the kind of mail.
    ///   - now: CLOCK_BOOTTIME, read after the last byte of the request arrived.
    /// - Returns: the verdict and its age; the age is nil for an opt-out that is not yet durable.
    @inline(__always)
    public func answer(
        _ query: Query,
        now: UInt64
    ) -> (verdict: Verdict, stalenessNanos: UInt64?)? {
        if promises.has(query.person) { return answerByRecords(query, now) }
        guard let at = entries.position(of: query.person) else { return nil }
        guard let last = entries.values[at].lastVerdict, last.isAbout(query),
            !bugs.has(.denyUntilNews)
        else { return answerByRecords(query, now) }
        guard let asOf = entries.values[at].asOfNanos, let voucher = entries.values[at].voucher,
            isLive(asOf, entries.values[at].sentNanos, voucher, now)
        else { return nil }
        return (last.verdict, now - min(now, asOf))
    }

    @inline(never)
    private func answerByRecords(
        _ query: Query,
        _ now: UInt64
    ) -> (verdict: Verdict, stalenessNanos: UInt64?)? {
        if let denial = promises.owedDenial(query) { return (denial, nil) }
        guard let entry = entries[query.person], let asOf = entry.asOfNanos else { return nil }
        let marks = promises.joined(entry.marks, of: query.person)
        let denial = marks.denial(query, atSeconds: entry.wallSeconds)
        if let denial, bugs.has(.denyUntilNews) { return (denial, now - min(now, asOf)) }
        guard isLive(entry, now) else { return nil }
        return (denial ?? .allow, now - min(now, asOf))
    }

    /// Returns the cached record of a key; it is empty if the recipient is not cached.
    public func mark(_ key: MarkKey) -> Mark {
        promises.joined(entries[key.person]?.marks ?? PersonMarks(), of: key.person)[key]
    }

    /// Returns the age of the freshest lease among the responsive upstream nodes; nil for none.
    public func reachNanos(now: UInt64) -> UInt64? {
        links.compactMap { link in
            let silence = now - min(now, link.heardNanos)
            guard link.isFed, silence <= bounds.silenceNanos else { return nil }
            return link.asOfNanos.map { now - min(now, $0) }
        }.min()
    }

    /// The latest time at which any upstream node is known to have been up to date; nil if none has
    /// a lease.
    public var asOfNanos: UInt64? {
        links.filter(\.isFed).compactMap(\.asOfNanos).max()
    }

    /// The freshest lease of the upstream nodes, on this node's clock.
    public var lease: Lease { asOfNanos.map { Lease(asOfNanos: $0, generation: 0) } ?? .void }

    /// Whether the upstream node on this connection has recently reported a valid lease, or has
    /// only just connected.
    public func isProving(_ link: CacheLink, now: UInt64) -> Bool {
        links.contains { $0.link == link && now <= $0.provedNanos + Limits.unprovedNanos }
    }

    /// Returns how far away the upstream node on this connection is; nil unless that node is
    /// responsive and has a fresh lease.
    public func distance(ofServing link: CacheLink, now: UInt64) -> HolderDistance? {
        links.first { $0.link == link && $0.isFed && $0.asOfNanos != nil && !rests($0, now) }?
            .distance
    }

    /// The number of cached recipients.
    public var peopleCount: Int { entries.count }

    /// The maximum age, in nanoseconds, of the data on which this node may base an `allow`.
    public var stalenessBoundNanos: UInt64 { bounds.stalenessNanos }

    /// Whether a recipient without suppressions would be allowed now.
    public func mayAllow(now: UInt64) -> Bool {
        isGateOpen && reachNanos(now: now).map { $0 <= bounds.stalenessNanos } ?? false
    }

    /// Whether an entry is fresh enough to answer checks.
    ///
    /// A cached `deny` expires as quickly as a cached `allow`. Keeping it longer would hide a
    /// consent whose notification was lost, and would add no safety, because senders do not send on
    /// `unknown`.
    func isLive(_ entry: CacheEntry, _ now: UInt64) -> Bool {
        guard let asOf = entry.asOfNanos, let voucher = entry.voucher else { return false }
        return isLive(asOf, entry.sentNanos, voucher, now)
    }

    @inline(__always)
    private func isLive(_ asOf: UInt64, _ sent: UInt64, _ voucher: Voucher, _ now: UInt64) -> Bool {
        now <= sent + bounds.entryNanos && now <= asOf + bounds.stalenessNanos
            && isHeard(voucher, now)
    }

    /// Whether the connection that supplied a cache entry is still open and responsive, and has
    /// lost no change notification since the entry's lookup.
    private func isHeard(_ voucher: Voucher, _ now: UInt64) -> Bool {
        // Iterate by index, because every check runs this code and copying a `Link` would be its
        // largest cost.
        links.indices.contains { at in
            let isSame =
                links[at].link == voucher.link
                || bugs.has(.laterLinkKeepsEntries) && links[at].node == voucher.node
            return isSame && links[at].gaps == voucher.gaps
                && now - min(now, links[at].heardNanos) <= bounds.silenceNanos
        }
    }

    private mutating func missed(
        _ ticket: Ticket,
        _ query: Query,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        if let known = answer(query, now: now) {
            return effects.append(
                .answer(ticket, known.verdict, stalenessNanos: known.stalenessNanos)
            )
        }
        let deadline: Deadline = Deadline(after: bounds.lookupNanos, from: runningTime)
        let waiter = Waiter(ticket: ticket, query: query, deadline: deadline)
        guard links.contains(where: \.isFed), makeRoom(for: query.person) else {
            return effects.append(.answer(ticket, .unknown, stalenessNanos: nil))
        }
        var entry = entries[query.person] ?? CacheEntry(bornNanos: now)
        // If the entry was created longer ago than the staleness bound, replace it with an empty
        // one. The old entry may include a write that the upstream node announced but then failed
        // to store.
        if !entry.isAsked, now > entry.bornNanos + bounds.stalenessNanos {
            entry = CacheEntry(bornNanos: now)
        }
        entry.waiters.append(waiter)
        if !entry.isAsked {
            entry.isMissed = true
            missed.append(query.person)
        }
        entries[query.person] = entry
    }

    /// Evicts the oldest entries until there is room for this recipient's entry, and returns false
    /// if that is impossible.
    ///
    /// An entry with a pending lookup is never evicted.
    private mutating func makeRoom(for person: Person) -> Bool {
        while entries.count >= bounds.entriesCount, entries[person] == nil {
            guard agedCount < aging.count else { return false }
            forgetOldest()
        }
        return true
    }

    private mutating func forgetOldest() {
        let (person, sentNanos) = aging[agedCount]
        agedCount += 1
        if let entry = entries[person], entry.sentNanos <= sentNanos, !entry.isAsked {
            entries[person] = nil
        }
        if agedCount > aging.count / 2, agedCount > 1_024 {
            aging.removeFirst(agedCount)
            agedCount = 0
        }
    }

    // MARK: questions

    /// Chooses the upstream node to ask: fresh and responsive first, then preferred, then nearer,
    /// then less busy.
    func best(except other: CacheLink? = nil, _ now: UInt64) -> Link? {
        links.filter { $0.isFed && $0.link != other }.min { a, b in
            let (restsA, restsB) = (rests(a, now), rests(b, now))
            if !restsA, !restsB, a.isPreferred || b.isPreferred {
                // Strict turns would stay with a slow node, because each repeat takes a number too.
                return a.isPreferred && (!b.isPreferred || SplitMix.mixed(questionsCount) & 1 == 0)
            }
            return restsA == restsB ? (a.distance, a.load) < (b.distance, b.load) : restsB
        }
    }

    /// Whether to avoid this upstream node if another is available, because it is unresponsive or
    /// has no fresh lease.
    func rests(_ link: Link, _ now: UInt64) -> Bool {
        isSilent(link, now) || link.stalenessNanos.map { $0 > Limits.restNanos } ?? true
    }

    /// Whether the upstream node has been silent, or has left a lookup unanswered, for more than
    /// two heartbeats.
    func isSilent(_ link: Link, _ now: UInt64) -> Bool {
        let since = min(link.heardNanos, link.askedNanos ?? .max)
        return now - min(now, since) > bounds.silenceNanos
    }

    /// The measured round trip of a connection; 0 before its first answer.
    public func roundTripNanos(over link: CacheLink) -> UInt64 {
        links.first { $0.link == link }?.roundTripNanos ?? 0
    }

    /// Starts timing the wait for an answer on a connection; passing nil ends the wait.
    mutating func asks(_ link: CacheLink, at now: UInt64?) {
        guard let at = links.firstIndex(where: { $0.link == link }) else { return }
        links[at].askedNanos = now.map { min($0, links[at].askedNanos ?? $0) }
    }

    /// Sends the cache misses of this event loop turn to an upstream node, in as few lookups as
    /// possible.
    private mutating func ask(_ now: UInt64, _ effects: inout [CacheEffect]) {
        guard !missed.isEmpty else { return }
        let link = best(now)
        var people: [Person] = []
        for person in missed {
            entries[person]?.isMissed = false
            // Answer `unknown` to the checks that have waited too long, or to all waiting checks if
            // no upstream connection is usable.
            giveUp(person, onlyOverdue: link != nil, &effects)
            if entries[person]?.waiters.isEmpty == false {
                people.append(person)
            } else {
                forget(person, now)
            }
        }
        missed = []
        guard let link else { return }
        for first in stride(from: 0, to: people.count, by: Limits.lookupPeopleCount) {
            let last = min(first + Limits.lookupPeopleCount, people.count)
            send(Array(people[first..<last]), link, isHedged: false, now, &effects)
        }
    }

    /// Sends a lookup with a new number and time, even if it repeats an earlier lookup.
    private mutating func send(
        _ people: [Person],
        _ link: Link,
        isHedged: Bool,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        questionsCount += 1
        questions.append(
            Question(
                number: questionsCount,
                people: people,
                sentNanos: now,
                voucher: link.voucher,
                isHedged: isHedged,
                sentAt: runningTime
            )
        )
        for person in people { entries[person]?.questionsCount += 1 }
        asks(link.link, at: now)
        effects.append(.send(link.link, .lookup(number: questionsCount, people)))
    }

    /// Asks an upstream node for the age of its lease, unless it has answered recently.
    ///
    /// With `isDoubted`, it asks even after a recent answer, to find out whether that node still
    /// receives messages. It never asks while an earlier such request is pending.
    mutating func askForProof(
        _ at: Int,
        isDoubted: Bool = false,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        let link = links[at]
        let patience = isDoubted ? 0 : Limits.proofNanos
        let isKnown = link.clock.answeredNanos.map { now <= $0 + patience } ?? false
        let isAsked = questions.contains { $0.people.isEmpty && $0.voucher.link == link.link }
        guard link.isFed, !isKnown, !isAsked else { return }
        proofsCount += 1
        questions.append(
            Question(
                number: proofsCount,
                people: [],
                sentNanos: now,
                voucher: link.voucher,
                isHedged: true,
                sentAt: runningTime
            )
        )
        asks(link.link, at: now)
        effects.append(.send(link.link, .lookup(number: proofsCount, [])))
    }

    /// Answers `unknown` to the recipient's waiting checks.
    private mutating func giveUp(
        _ person: Person,
        onlyOverdue: Bool,
        _ effects: inout [CacheEffect]
    ) {
        let now: RunningTime = runningTime
        func isOver(_ waiter: Waiter) -> Bool { !onlyOverdue || waiter.deadline.hasPassed(at: now) }
        for waiter in entries[person]?.waiters ?? [] where isOver(waiter) {
            effects.append(.answer(waiter.ticket, .unknown, stalenessNanos: nil))
        }
        entries[person]?.waiters.removeAll(where: isOver)
    }

    /// Handles the end of a recipient's lookup, and schedules another if checks still wait.
    private mutating func ended(_ person: Person, isPostponed: Bool = false, _ now: UInt64) {
        guard let entry = entries[person], !entry.isAsked else { return }
        if entry.waiters.isEmpty { return forget(person, now) }
        entries[person]?.isMissed = true
        if isPostponed { postponed.append(person) } else { missed.append(person) }
    }

    /// Drops a recipient's entry if it has expired or was never filled, unless a lookup for it is
    /// pending.
    private mutating func forget(_ person: Person, _ now: UInt64) {
        guard let entry = entries[person], !entry.isAsked else { return }
        if entry.asOfNanos == nil || now > entry.sentNanos + bounds.entryNanos {
            entries[person] = nil
        }
    }

    private mutating func end(_ some: [Question], _ now: UInt64) {
        questions.removeAll { question in some.contains { $0.number == question.number } }
        for person in some.flatMap(\.people) {
            entries[person]?.questionsCount -= 1
            ended(person, now)
            // Queue the entry for expiry again, because it may have left the queue while its lookup
            // was pending.
            guard let entry = entries[person], !entry.isAsked else { continue }
            aging.append((person, entry.sentNanos))
        }
    }

    // MARK: messages from upstream nodes

    private mutating func unlinked(_ link: CacheLink, _ now: UInt64) {
        if let gone = links.first(where: { $0.link == link }) { known[gone.node] = (gone, now) }
        links.removeAll { $0.link == link }
        // An answer is valid only on the connection that carried its lookup.
        end(questions.filter { $0.voucher.link == link }, now)
        scans.dropQuestions(over: link)
    }

    private mutating func received(
        _ link: CacheLink,
        _ message: CacheMessage,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        guard let at = links.firstIndex(where: { $0.link == link }) else { return }
        links[at].heardNanos = now
        switch message {
        case .registers(let count, let registers, let isLast):
            counted(count, at)
            // While the upstream node is still sending its initial settings, keep restarting the
            // timeout within which it must report a valid lease.
            if !links[at].isFed { links[at].provedNanos = now }
            links[at].arriving += registers
            // Apply the settings only when all have arrived, because a signed setting can arrive
            // before the setting that holds the key to verify it.
            guard isLast else { return }
            for register in links[at].arriving { effects.append(.set(register)) }
            links[at].arriving = []
            links[at].isFed = true
            askForProof(at, now, &effects)
        case .marks(let answer):
            asks(link, at: nil)
            answered(answer, at, now, &effects)
        case .verdicts(let answer):
            asks(link, at: nil)
            scanned(answer, at, now, &effects)
        case .news(let count, let items):
            counted(count, at, items: UInt64(items.count))
            for item in items { heard(item) }
        case .beat(let beat):
            if !bugs.has(.beatWithoutCount) { counted(beat.count, at) }
            links[at].stalenessNanos = beat.stalenessNanos
            links[at].load = beat.load
            if links[at].clock.heard(beat.bootNanos, now: now) == .own { return stoodStill(now) }
            let madeNanos = links[at].clock.ownNanos(beat.bootNanos)
            prove(beat.stalenessNanos, beat.bootNanos, since: madeNanos, at, now)
        case .written(let id, let outcome, let marks):
            written(id, outcome, marks, at, now, &effects)
        // Other state machines of the node handle these messages.
        case .rollout, .testimony, .counts: break
        case .lookup, .scan, .write: effects.append(.end(link))
        }
    }

    /// Updates the time at which an upstream node was last known to be up to date.
    ///
    /// `stalenessNanos` is the lease age that the upstream node reported. It measured that age at
    /// `holderNanos` on its own clock, which was no earlier than `ownNanos` on this node's clock.
    ///
    /// - Returns: the lease's age, or nil if there is no lease or it cannot be trusted.
    @discardableResult
    mutating func prove(
        _ stalenessNanos: UInt64?,
        _ holderNanos: UInt64,
        since ownNanos: UInt64?,
        _ at: Int,
        _ now: UInt64
    ) -> UInt64? {
        let watchedNanos = links[at].watchedNanos ?? holderNanos
        links[at].watchedNanos = watchedNanos
        let isCompared = !bugs.has(.clocksNotCompared)
        guard let staleness = stalenessNanos,
            !isCompared || holderNanos >= watchedNanos + staleness
        else {
            links[at].asOfNanos = nil
            return nil
        }
        links[at].awaitsLease = false
        guard let ownNanos else { return staleness }
        let asOf = ownNanos - min(ownNanos, staleness)
        links[at].asOfNanos = max(links[at].asOfNanos ?? 0, asOf)
        if now <= asOf + bounds.stalenessNanos { links[at].provedNanos = now }
        return staleness
    }

    /// Invalidates all entries and lookups, because this machine was paused and their ages are
    /// wrong.
    private mutating func stoodStill(_ now: UInt64) {
        for at in links.indices {
            links[at].gaps &+= 1
            links[at].asOfNanos = nil
        }
        end(questions, now)
        scans.dropQuestions()
    }

    /// Compares this node's clock with the upstream node's when an answer arrives, to detect a
    /// paused machine.
    ///
    /// - Returns: false if this machine was paused; the answer must then be dropped.
    mutating func compareClocks(
        _ holderNanos: UInt64,
        sentNanos: UInt64,
        _ at: Int,
        _ now: UInt64
    ) -> Bool {
        links[at].roundTripNanos = min(links[at].roundTripNanos ?? .max, now - min(now, sentNanos))
        switch links[at].clock.answered(holderNanos, sentNanos: sentNanos, now: now) {
        case .own:
            stoodStill(now)
            return false
        case .holder:
            links[at].gaps &+= 1
            links[at].watchedNanos = holderNanos
            links[at].awaitsLease = true
        case .none: break
        }
        return true
    }

    /// Whether an answer from an upstream node with a lease may be too old only because of a pause
    /// or a clock step, so that asking again is better than answering `unknown`.
    func isSpoiledByClock(
        _ stalenessNanos: UInt64?,
        sent: (nanos: UInt64, at: RunningTime),
        _ at: Int,
        _ now: UInt64
    ) -> Bool {
        let waitedNanos: UInt64 = runningTime.nanos(since: sent.at)
        let hasAged: Bool = now > sent.nanos + waitedNanos + bounds.hedgeNanos
        return stalenessNanos != nil && (hasAged || links[at].awaitsLease)
    }

    /// Records that change notifications were lost if the upstream node's total (`count`) differs
    /// from the number that this node has accounted for.
    private mutating func counted(_ count: UInt64, _ at: Int, items: UInt64 = 0) {
        if count != links[at].count &+ items { links[at].gaps &+= 1 }
        links[at].count = count
    }

    /// Merges a changed record from an upstream node into the recipient's cache entry.
    ///
    /// The entry is updated even while its lookup is pending, because the answer may have been read
    /// before the change.
    mutating func heard(_ item: KeyedMark) {
        let person = item.key.person
        guard let entry = entries[person], let mark = item.mark else { return }
        if entry.asOfNanos == nil, bugs.has(.newsWhileAskedDropped) { return }
        entries[person]?.marks.merge(item.key, mark)
    }

    private mutating func answered(
        _ answer: CacheAnswer,
        _ at: Int,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        guard let which = questions.firstIndex(where: { $0.number == answer.number }),
            questions[which].voucher.link == links[at].link
        else { return }
        let holderNanos = answer.bootNanos
        let sentNanos = questions[which].sentNanos
        guard compareClocks(holderNanos, sentNanos: sentNanos, at, now) else { return }
        links[at].clock.read(wallMillis: answer.wallMillis, sentNanos: sentNanos)
        let question = questions.remove(at: which)
        let proved = prove(answer.stalenessNanos, holderNanos, since: sentNanos, at, now)
        links[at].stalenessNanos = proved
        let sent: (nanos: UInt64, at: RunningTime) = (sentNanos, question.sentAt)
        let mayRetry: Bool = isSpoiledByClock(answer.stalenessNanos, sent: sent, at, now)
        let isProof = isGateOpen && proved.map { $0 <= bounds.stalenessNanos } ?? false
        let partial = Set(answer.partial)
        let unproved = question.people.indices.filter { !isProof || partial.contains($0) }
        askOther(unproved.map { question.people[$0] }, question, now, &effects)
        var marks: [Person: [KeyedMark]] = [:]
        for item in answer.marks { marks[item.key.person, default: []].append(item) }
        for (n, person) in question.people.enumerated() {
            entries[person]?.questionsCount -= 1
            if n < answer.peopleCount {
                let staleness = partial.contains(n) || !isGateOpen ? nil : proved
                let seconds = answer.wallMillis / 1_000
                let found = marks[person] ?? []
                take(found, of: person, staleness, seconds, question, at, now, &effects)
                // If no other lookup is pending, the checks that the answer has left undecided
                // get `unknown`.
                if !mayRetry, entries[person]?.isAsked == false {
                    giveUp(person, onlyOverdue: false, &effects)
                }
            }
            ended(person, isPostponed: mayRetry, now)
        }
    }

    /// Repeats a lookup on the other upstream node, for the recipients whose records in the first
    /// answer were stale or incomplete.
    private mutating func askOther(
        _ people: [Person],
        _ question: Question,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        guard !people.isEmpty, !question.isHedged,
            let other = best(except: question.voucher.link, now)
        else { return }
        send(people, other, isHedged: true, now, &effects)
    }

    /// Merges one recipient's records from an answer, and answers the waiting checks.
    private mutating func take(
        _ marks: [KeyedMark],
        of person: Person,
        _ stalenessNanos: UInt64?,
        _ wallSeconds: UInt64,
        _ question: Question,
        _ at: Int,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        guard var entry = entries[person] else { return }
        let before = entry
        if bugs.has(.lastAnswerWins) { entry.marks = PersonMarks() }
        for item in marks { item.mark.map { entry.marks.merge(item.key, $0) } }
        let damaged = marks.filter { $0.mark == nil }.map(\.key)
        guard let staleness = stalenessNanos else {
            // These records may be outdated or incomplete. Use them only to deny waiting checks,
            // and do not cache them.
            entry.marks.damaged += damaged
            entries[person] = before
            return settle(person, entry.marks, wallSeconds, nil, now, &effects)
        }
        let sent = bugs.has(.countedFromArrival) ? now : question.sentNanos
        let asOf = sent - min(sent, bugs.has(.stalenessLeftOut) ? 0 : staleness)
        // Only an answer that is at least as fresh as the entry may replace its list of unreadable
        // records.
        if asOf >= entry.asOfNanos ?? 0 { entry.marks.damaged = damaged }
        entry.asOfNanos = max(asOf, entry.asOfNanos ?? 0)
        entry.sentNanos = sent
        entry.wallSeconds = wallSeconds
        let isWhole = question.voucher.gaps == links[at].gaps
        entry.voucher = isWhole ? question.voucher : nil
        if let query = entry.waiters.first?.query { entry.rememberVerdict(of: query) }
        entries[person] = entry
        aging.append((person, sent))
        settle(person, entry.marks, wallSeconds, entry.asOfNanos, now, &effects)
    }

    /// Answers the recipient's waiting checks that these records can decide.
    private mutating func settle(
        _ person: Person,
        _ marks: PersonMarks,
        _ wallSeconds: UInt64,
        _ asOfNanos: UInt64?,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        let staleness = asOfNanos.map { now - min(now, $0) }
        let marks = promises.joined(marks, of: person)
        let mayAllow = staleness.map { $0 <= bounds.stalenessNanos } ?? false
        var left: [Waiter] = []
        for waiter in entries[person]?.waiters ?? [] {
            if let denial = marks.denial(waiter.query, atSeconds: wallSeconds) {
                effects.append(.answer(waiter.ticket, denial, stalenessNanos: staleness))
            } else if mayAllow {
                effects.append(.answer(waiter.ticket, .allow, stalenessNanos: staleness))
            } else {
                left.append(waiter)
            }
        }
        entries[person]?.waiters = left
    }

    // MARK: time

    private mutating func ticked(_ now: UInt64, _ effects: inout [CacheEffect]) {
        for at in questions.indices where !questions[at].isHedged {
            let question = questions[at]
            let tripNanos: UInt64 = roundTripNanos(over: question.voucher.link)
            guard now > question.sentNanos + tripNanos + bounds.hedgeNanos,
                let other = best(except: question.voucher.link, now)
            else { continue }
            questions[at].isHedged = true
            if bugs.has(.hedgeResetsTime) { questions[at].sentNanos = now }
            send(question.people, other, isHedged: true, now, &effects)
        }
        end(questions.filter { now > $0.sentNanos + bounds.lookupNanos }, now)
        while agedCount < aging.count, now > aging[agedCount].sentNanos + bounds.entryNanos {
            forgetOldest()
        }
        for at in links.indices { askForProof(at, now, &effects) }
        handOver(now, &effects)
        promises.expire(now)
        missed += postponed
        postponed = []
        ask(now, &effects)
        reviewScans(now, &effects)
        sendScans(now, &effects)
    }
}
