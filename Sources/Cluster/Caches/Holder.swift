// The state machine of an upstream node: it answers cache nodes, and notifies them of changes.
//
// The upstream node handles five kinds of event:
// - For a new connection, it sends the cache node all replicated settings, in parts. Only then can
//   lookups arrive.
// - For a lookup, it subscribes the cache node to the recipients, notes the age of its own lease,
//   reads the records and answers.
// - For a scan, it notes the lease's age, decides the checks and answers, without a subscription.
// - When `Core` applies a change, the upstream node notifies the subscribed cache nodes, or all of
//   them if a setting has changed. When `Core` renews the lease, the node records the new lease.
// - On a timer, it sends heartbeats with the notification count and the lease's age.
//
// `Core` is the node's replication state machine. The runtime passes each effect of `Core` to this
// state machine, in the order in which it carries them out. A cache node therefore never learns of
// a change that this node's own checks do not see. It also gets a setting before any lease that
// covers that setting.
//
// A lookup or scan may have left a cache node before a purge order reached it. The records of that
// tenant may be deleted by now, so the answer never lets the cache node allow its recipients.

public import Suppression

/// An input to an upstream node's state machine.
public enum HolderEvent: Equatable, Sendable {
    /// A cache node has connected; the array holds all of this node's replicated settings, to be
    /// sent to the cache node.
    case linked(CacheLink, [Register])
    /// A node of a site has connected; the array holds what `SiteSettings` offers to it.
    case linkedSite(CacheLink, [Register], SiteTenants)
    /// `SiteSettings` offers these changed settings to a site.
    case offered(CacheLink, [Register])
    /// The connection has closed.
    case unlinked(CacheLink)
    /// The connection's buffer has become full (true), or has room again (false).
    case filled(CacheLink, Bool)
    /// The cache node has sent a message.
    case received(CacheLink, CacheMessage)
    /// The runtime has carried out this effect of `Core`, the node's replication state machine.
    case did(Effect)
    /// The result of the effect `read`: each recipient's records, in the requested order.
    case read(UInt64, [PersonReading])
    /// The result of the effect `decide`: the verdicts for a cache node's batch of checks.
    case decided(UInt64, VerdictList)
    /// The outcome of the effect `write`.
    case wrote(UInt64, HandedOutcome)
    /// The timer has fired.
    case ticked
}

/// The records that an upstream node has found for one recipient.
public struct PersonReading: Equatable, Sendable {
    /// The records, with their keys.
    public let marks: [KeyedMark]
    /// Whether these are all the recipient's records.
    ///
    /// Records of a large import cannot be looked up until they are merged into the database.
    public let isWhole: Bool

    /// Creates the result of reading one recipient's records.
    public init(marks: [KeyedMark], isWhole: Bool) {
        self.marks = marks
        self.isWhole = isWhole
    }
}

/// An action that the runtime must carry out, in the order of the list.
public enum HolderEffect: Equatable, Sendable {
    /// Send a message.
    case send(CacheLink, CacheMessage)
    /// Close a connection.
    case end(CacheLink)
    /// Read these recipients' current records, not an earlier snapshot, and return them in the
    /// event `read`.
    case read(UInt64, [Person])
    /// Decide these checks from the current records, not an earlier snapshot, and return the
    /// verdicts in the event `decided`.
    case decide(UInt64, Scan)
    /// Pass this write to `Core` under its request ID, and report the outcome in the event `wrote`.
    ///
    /// The runtime decides whether a repeated request needs a new write (`needsRewrite`).
    case write(UInt64, HandedWrite, isAgain: Bool)
}

/// The state of an upstream node's connections to cache nodes.
public struct Holder: Sendable {
    private struct Guest {
        let link: CacheLink
        /// Nil for a cache node that has the cluster key.
        let site: SiteTenants?
        let linkedNanos: UInt64
        /// The number of change notifications for this cache node so far, including those dropped
        /// instead of sent.
        var count: UInt64 = 0
        var isFull = false
        var beatNanos: UInt64 = 0
        var readingsCount = 0
        /// The replicated settings that must be sent to the cache node before any other message;
        /// nil if all have been sent.
        var owed: [Register]?
        /// The number of queued settings (`owed`) that have been sent.
        var leftCount = 0
        /// The number of queued settings (`owed`) that were written after the connection opened.
        var laterCount = 0

        /// Whether messages to this cache node are being dropped, because the buffer is full or
        /// settings must be sent first; settings are queued, never dropped.
        var isHeld: Bool { isFull || owed != nil }
    }

    private struct Reading {
        let link: CacheLink
        let number: UInt64
        let people: [Person]
        let stalenessNanos: UInt64?
        var bootNanos: UInt64 = 0
        /// The checks of a scan.
        var queries: [Query] = []
        /// The write's ID and outcome, if the records are read to answer a write; nil for a lookup.
        var written: (id: Recipient, outcome: HandedOutcome)?
    }

    /// The connections from cache nodes; each keeps its index while it is open, because
    /// subscriptions refer to that index.
    private var guests: [Guest?] = []
    private var readings: [UInt64: Reading] = [:]
    private var readingsCount: UInt64 = 0
    /// The cache nodes' writes whose outcome `Core` has not yet reported.
    var handed: [UInt64: (link: CacheLink, write: HandedWrite)] = [:]
    var handedCount: UInt64 = 0
    private var interest: Interest?
    private var lease = Lease.void
    private var purged: PurgeOrders = PurgeOrders()
    /// The time of the previous event; it is read only when the simulator injects a deliberate bug.
    private var beforeNanos: UInt64 = 0
    /// Settings held back until the next heartbeat; always empty unless the simulator injects a
    /// deliberate bug.
    private var late: [Register] = []
    let bounds: CacheBounds
    let bugs: SeededBugs

    /// Creates the state of a node without connections from cache nodes.
    public init(bounds: CacheBounds = CacheBounds(), bugs: SeededBugs = SeededBugs()) {
        self.bounds = bounds
        self.bugs = bugs
    }

    /// The number of connections from cache nodes.
    public var linksCount: Int { guests.count { $0 != nil } }

    /// Whether a connection still waits for the effect `read` or `decide` with this number.
    public func awaitsReading(_ number: UInt64) -> Bool { readings[number] != nil }

    /// Handles one event, and appends the resulting effects.
    public mutating func step(
        _ event: HolderEvent,
        now: Instant,
        into effects: inout [HolderEffect]
    ) {
        defer { beforeNanos = now.bootNanos }
        switch event {
        case .linked(let link, let registers): linked(link, registers, site: nil, now, &effects)
        case .linkedSite(let link, let registers, let site):
            linked(link, registers, site: site, now, &effects)
        case .offered(let link, let registers):
            if let at = place(link) { queue(registers, at, &effects) }
        case .unlinked(let link): unlinked(link)
        case .filled(let link, let isFull):
            guard let at = place(link) else { return }
            guests[at]?.isFull = isFull
            feed(at, &effects)
        case .received(let link, let message): received(link, message, now, &effects)
        case .did(let effect): did(effect, now, &effects)
        case .read(let number, let found): answer(number, found, now, &effects)
        case .decided(let number, let verdicts): answer(number, verdicts, now, &effects)
        case .wrote(let number, let outcome): wrote(number, outcome, &effects)
        case .ticked: ticked(now, &effects)
        }
    }

    private func place(_ link: CacheLink) -> Int? { guests.firstIndex { $0?.link == link } }

    // MARK: links

    private mutating func linked(
        _ link: CacheLink,
        _ registers: [Register],
        site: SiteTenants?,
        _ now: Instant,
        _ effects: inout [HolderEffect]
    ) {
        for register in registers { notePurge(register) }
        // The limit applies to sites and to other cache nodes separately, so that sites cannot use
        // up all connections.
        let sitesCount: Int = guests.count { $0?.site != nil }
        let openCount: Int = site == nil ? linksCount - sitesCount : sitesCount
        guard openCount < Limits.guestsCount else { return effects.append(.end(link)) }
        var notes = interest.take() ?? Interest(linesCount: bounds.interestLinesCount)
        let tables = linksCount / Limits.interestLinksCount + 1
        while notes.linesCount < tables * bounds.interestLinesCount { notes.grow() }
        interest = notes
        var guest = Guest(link: link, site: site, linkedNanos: now.bootNanos)
        guest.owed = registers.filter { !$0.isSiteKey }
        let at = guests.firstIndex { $0 == nil } ?? guests.count
        if at == guests.count { guests.append(guest) } else { guests[at] = guest }
        feed(at, &effects)
    }

    private mutating func notePurge(_ register: Register) {
        guard let tenant = PurgeOrders.tenant(orderedBy: register.name),
            !bugs.has(.purgedTenantVouched)
        else { return }
        purged.insert(tenant)
    }

    /// Sends the next part of the settings that a cache node lacks, if the connection has room.
    ///
    /// A cache node with outdated settings could allow mail that newer settings forbid. The cache
    /// node therefore sends no lookup until it has all settings, and this node sends waiting
    /// settings before any other message.
    private mutating func feed(_ at: Int, _ effects: inout [HolderEffect]) {
        guard let guest = guests[at], let owed = guest.owed, !guest.isFull else { return }
        var (last, bytes) = (guest.leftCount, 0)
        while last < owed.count, bytes < Limits.registersBytes,
            last - guest.leftCount < bounds.registersCount
        {
            bytes += 256 + owed[last].value.count
            last += 1
        }
        let some = Array(owed[guest.leftCount..<last])
        let isLast = last == owed.count
        guests[at]?.leftCount = isLast ? 0 : last
        if isLast {
            guests[at]?.owed = nil
            guests[at]?.laterCount = 0
        }
        effects.append(
            .send(guest.link, .registers(count: guest.count, some, isLast: isLast))
        )
    }

    private mutating func unlinked(_ link: CacheLink) {
        guard let at = place(link) else { return }
        guests[at] = nil
        readings = readings.filter { $0.value.link != link }
        if linksCount == 0 {
            guests = []
            interest = nil
        }
    }

    // MARK: questions

    private mutating func received(
        _ link: CacheLink,
        _ message: CacheMessage,
        _ now: Instant,
        _ effects: inout [HolderEffect]
    ) {
        guard let at = place(link) else { return }
        switch message {
        case .lookup(let number, let people):
            guard beginReading(number, people, at, now) else { return }
            // Subscribe the cache node to these recipients' changes before reading their records,
            // or it would miss a write between the two steps.
            if !bugs.has(.interestAfterReading) { note(people, at, now) }
            effects.append(.read(readingsCount, people))
        case .scan(let number, let scan):
            guard beginReading(number, [], at, now) else { return }
            readings[readingsCount]?.queries = scan.queries
            effects.append(.decide(readingsCount, scan))
        case .write(let write, let isAgain): hand(write, isAgain: isAgain, link, &effects)
        // Other state machines of the node handle these messages.
        case .rollout, .counts: break
        case .testimony: break  // for the node's Hearing
        case .marks, .verdicts, .news, .registers, .beat, .written: effects.append(.end(link))
        }
    }

    /// Records a cache node's request as in progress, keyed by the incremented `readingsCount`;
    /// returns false if the connection already has too many.
    private mutating func beginReading(
        _ number: UInt64,
        _ people: [Person],
        _ at: Int,
        _ now: Instant
    ) -> Bool {
        guard let guest = guests[at], guest.readingsCount < Limits.readingsCount else {
            return false
        }
        // Note the lease's age before reading the records. A lease that was renewed after the read
        // would make the records seem fresher than they are.
        let clock = bugs.has(.clockOfTurnBefore) ? beforeNanos : now.bootNanos
        readingsCount += 1
        guests[at]?.readingsCount += 1
        readings[readingsCount] = Reading(
            link: guest.link,
            number: number,
            people: people,
            stalenessNanos: lease.stalenessNanos(now: clock),
            bootNanos: now.bootNanos
        )
        return true
    }

    private mutating func note(_ people: [Person], _ at: Int, _ now: Instant) {
        guard bounds.interestNanos > 0 else { return }
        let nanos = bugs.has(.interestEndsEarly) ? bounds.entryNanos / 8 : bounds.interestNanos
        for person in people {
            interest?.note(
                person,
                link: at,
                now: now.bootNanos,
                untilNanos: now.bootNanos + nanos
            )
        }
    }

    /// Reads the current records of a write's recipients, to send them with its outcome.
    ///
    /// A site with too many reads in progress gets no answer, and repeats the write.
    mutating func readWritten(
        _ id: Recipient,
        _ outcome: HandedOutcome,
        _ people: [Person],
        _ link: CacheLink,
        _ effects: inout [HolderEffect]
    ) {
        guard let at = place(link), let guest = guests[at],
            guest.site == nil || guest.readingsCount < Limits.readingsCount
        else { return }
        readingsCount += 1
        guests[at]?.readingsCount += 1
        var reading = Reading(link: link, number: 0, people: people, stalenessNanos: nil)
        reading.written = (id, outcome)
        readings[readingsCount] = reading
        effects.append(.read(readingsCount, people))
    }

    private mutating func answer(
        _ number: UInt64,
        _ read: [PersonReading],
        _ now: Instant,
        _ effects: inout [HolderEffect]
    ) {
        guard let reading = readings.removeValue(forKey: number), let at = place(reading.link)
        else { return }
        guests[at]?.readingsCount -= 1
        if bugs.has(.interestAfterReading) { note(reading.people, at, now) }
        var marks: [KeyedMark] = []
        var bytes = 0
        var peopleCount = 0
        var partial: [Int] = []
        for found in read.prefix(reading.people.count) {
            let size = found.marks.reduce(0) { $0 + $1.approximateBytes }
            let isFull =
                bytes + size > Limits.answerBytes
                || marks.count + found.marks.count > Limits.keyedMarksCount
            if peopleCount > 0, isFull { break }
            // Omit a recipient's records if they do not fit into one message. They can grow that
            // large if they were written across thousands of node restarts.
            let fits: Bool = size <= Limits.answerBytes
            if fits { marks += found.marks }
            // Mark incomplete records as partial, so that the cache node does not allow the
            // recipient.
            let tenant: TenantID = reading.people[peopleCount].tenant
            let isWhole: Bool = found.isWhole && !purged.contains(tenant)
            if !isWhole || !fits, !bugs.has(.partsVouched) { partial.append(peopleCount) }
            bytes += size
            peopleCount += 1
        }
        if let (id, outcome) = reading.written {
            return send(.written(id, outcome, marks), at, &effects)
        }
        let staleness =
            bugs.has(.marksBeforeLease)
            ? lease.stalenessNanos(now: now.bootNanos) : reading.stalenessNanos
        let answer = CacheAnswer(
            number: reading.number,
            stalenessNanos: staleness,
            bootNanos: reading.bootNanos,
            wallMillis: now.wallMillis,
            peopleCount: peopleCount,
            partial: partial,
            marks: marks
        )
        send(.marks(answer), at, &effects)
    }

    private mutating func answer(
        _ number: UInt64,
        _ verdicts: VerdictList,
        _ now: Instant,
        _ effects: inout [HolderEffect]
    ) {
        guard let reading = readings.removeValue(forKey: number), let at = place(reading.link)
        else { return }
        guests[at]?.readingsCount -= 1
        var verdicts: VerdictList = verdicts
        if !purged.isEmpty { withholdAllows(&verdicts, of: reading.queries) }
        let staleness: UInt64? =
            bugs.has(.scanBeforeLease)
            ? lease.stalenessNanos(now: now.bootNanos) : reading.stalenessNanos
        let answer: ScanAnswer = ScanAnswer(
            number: reading.number,
            stalenessNanos: staleness,
            bootNanos: reading.bootNanos,
            verdicts: verdicts
        )
        send(.verdicts(answer), at, &effects)
    }

    /// Replaces the allows of purged tenants with `unknown`; a run of one tenant costs one lookup.
    private func withholdAllows(_ verdicts: inout VerdictList, of queries: [Query]) {
        var kept: TenantID?
        for at in 0..<min(queries.count, verdicts.decisions.count)
        where queries[at].person.tenant != kept {
            if !purged.contains(queries[at].person.tenant) {
                kept = queries[at].person.tenant
            } else if verdicts.decisions[at] == .allow {
                verdicts.set(.unknown, at: at)
            }
        }
    }

    // MARK: what the Core does

    private mutating func did(
        _ effect: Effect,
        _ now: Instant,
        _ effects: inout [HolderEffect]
    ) {
        switch effect {
        case .show(_, let change):
            guard !guests.isEmpty else { return }
            tell(change, now, &effects)
            guard let register = change.register else { return }
            notePurge(register)
            if !register.isSiteKey { tell(register, &effects) }
        case .vouch(let lease): self.lease = lease
        case .persist(_, let change):
            // This bug, which only tests enable, reports a consent before its commit, although a
            // crash could still lose it.
            if bugs.has(.toldBeforeCommit) { tell(change, now, &effects) }
        case .acknowledge, .refuse, .halt, .send, .readPage: break
        }
    }

    /// Sends a change to each connection that has recently looked up one of its recipients.
    ///
    /// A subscription for all connections does not show that a site has asked about the recipient.
    /// The site gets a gap in its notifications instead of the record, and so drops its entries.
    private mutating func tell(
        _ change: Change,
        _ now: Instant,
        _ effects: inout [HolderEffect]
    ) {
        guard let interest else { return }
        var items: [Int: [KeyedMark]] = [:]
        var withheld: Set<Int> = []
        var links: [Int] = []
        for n in 0..<change.markCount {
            let key = change.markKey(n)
            let isForAll = interest.isForAll(key.person, now: now.bootNanos, links: &links) { at in
                guard at < guests.count, let guest = guests[at], guest.site != nil else {
                    return nil
                }
                let end: UInt64 = guest.linkedNanos + bounds.interestNanos
                return end > now.bootNanos ? end : nil
            }
            for at in isForAll ? Array(guests.indices) : links {
                // A subscription can outlive its connection, or match another tenant's recipient.
                guard at < guests.count, guests[at]?.site?.contains(key.person.tenant) != false
                else { continue }
                if isForAll, guests[at]?.site != nil {
                    withheld.insert(at)
                } else {
                    items[at, default: []].append(KeyedMark(key: key, mark: change.mark(n)))
                }
            }
        }
        for at in withheld.sorted() {
            guests[at]?.count += 1
            beat(at, now, &effects)
        }
        for at in guests.indices {
            guard var guest = guests[at], let all = items[at] else { continue }
            for first in stride(from: 0, to: all.count, by: Limits.newsCount) {
                let some = Array(all[first..<min(first + Limits.newsCount, all.count)])
                // Dropped notifications are counted too, so that the cache node notices the gap.
                if !guest.isFull || !bugs.has(.skippedNewsUncounted) {
                    guest.count += UInt64(some.count)
                }
                guests[at] = guest
                send(.news(count: guest.count, some), at, &effects)
            }
        }
    }

    /// Sends a changed setting to all cache nodes, before any message that tells them that they are
    /// up to date.
    private mutating func tell(_ register: Register, _ effects: inout [HolderEffect]) {
        if bugs.has(.registersOvertaken) { return late.append(register) }
        for at in guests.indices where guests[at]?.site == nil { queue([register], at, &effects) }
    }

    private mutating func queue(
        _ registers: [Register],
        _ at: Int,
        _ effects: inout [HolderEffect]
    ) {
        guard let guest = guests[at] else { return }
        if guest.owed == nil { guests[at]?.owed = [] }
        guests[at]?.owed?.append(contentsOf: registers)
        guests[at]?.laterCount += registers.count
        let later: Range<Int> = guest.laterCount..<guest.laterCount + registers.count
        if !guest.isHeld {
            feed(at, &effects)
        } else if later.contains(Limits.owedRegistersCount) {
            // The cache node has stopped reading. It gets all settings when it reconnects.
            effects.append(.end(guest.link))
        }
    }

    // MARK: time

    private mutating func ticked(_ now: Instant, _ effects: inout [HolderEffect]) {
        for at in guests.indices {
            feed(at, &effects)
            guard let guest = guests[at], !guest.isHeld,
                now.bootNanos - guest.beatNanos >= Limits.beatNanos
            else { continue }
            guests[at]?.beatNanos = now.bootNanos
            if !late.isEmpty {
                send(.registers(count: guest.count, late, isLast: true), at, &effects)
            }
            beat(at, now, &effects)
        }
    }

    private func beat(_ at: Int, _ now: Instant, _ effects: inout [HolderEffect]) {
        guard let guest = guests[at] else { return }
        let beat = CacheBeat(
            count: guest.count,
            bootNanos: now.bootNanos,
            stalenessNanos: lease.stalenessNanos(now: now.bootNanos),
            load: UInt32(linksCount)
        )
        send(.beat(beat), at, &effects)
    }

    /// Sends a message, or drops it if the buffer is full or settings are waiting.
    private func send(_ message: CacheMessage, _ at: Int, _ effects: inout [HolderEffect]) {
        guard let guest = guests[at], !guest.isHeld else { return }
        effects.append(.send(guest.link, message))
    }
}

extension KeyedMark {
    /// The approximate encoded size, which is used to limit the size of an answer.
    var approximateBytes: Int {
        guard let mark else { return MarkKey.encodedBytes + 1 }
        return RepairRow(key: key, mark: mark).encodedBytes + 1
    }
}
