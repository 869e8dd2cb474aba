// What the recipients of `Subscribers` have asked for, and the checks that are judged by it.
//
//     safety      an opt-out stops a topic until a caller who saw it, and may remove it, wants
//                 that topic; a topic added later is wanted only with the whole stream
//     liveness    after healing, a topic without such an opt-out is allowed

import Suppression

@testable import Cluster

/// An opt-out that somebody has asked for.
struct Duty {
    let key: MarkKey
    let askedNanos: UInt64
    /// Known once its write is acknowledged.
    var dot: Dot?
    /// Since when it must be obeyed.
    var boundNanos: UInt64?
    var isUndone = false
}

/// A change of preferences that somebody has asked for.
struct Release {
    let change: PreferenceChange
    let readNanos: UInt64
    var isDone = false

    func frees(_ duty: Duty, for topic: TopicID) -> Bool {
        let reasons: [Reason] =
            switch change.caller {
            case .messageLink: []
            case .manageLink: [.unsubscribe]
            case .key(let lift): [.unsubscribe] + lift
            }
        guard reasons.contains(duty.key.reason), !change.unwanted.contains(duty.key.scope.topic),
            change.wanted.contains(topic) || change.wanted.contains(.any)
        else { return false }
        guard let dot = duty.dot else { return readNanos > duty.askedNanos }
        return change.seen.contains {
            $0.key == duty.key && $0.dot.origin == dot.origin && $0.dot.sequence >= dot.sequence
        }
    }
}

/// All duties and releases of one world.
struct Wishes {
    var duties: [Duty] = []
    var releases: [Release] = []
    /// How often a topic was allowed although a wider opt-out was active.
    var exceptionsCount = 0
    var domainDenialsCount = 0

    mutating func add(_ key: MarkKey, nanos: UInt64) -> Int {
        duties.append(Duty(key: key, askedNanos: nanos))
        return duties.count - 1
    }

    mutating func bind(_ positions: [Int], nanos: UInt64) {
        for at in positions { duties[at].boundNanos = duties[at].boundNanos ?? nanos }
    }

    func duties(of person: Person, on topic: TopicID) -> [Duty] {
        duties.filter { $0.key.person == person && [.any, topic].contains($0.key.scope.topic) }
    }

    /// An opt-out that was binding before a time and that nobody has asked to remove.
    func stop(of person: Person, on topic: TopicID, before nanos: UInt64) -> Duty? {
        duties(of: person, on: topic).first { duty in
            duty.boundNanos ?? .max < nanos && !duty.isUndone
                && !releases.contains { $0.frees(duty, for: topic) }
        }
    }

    /// Whether finished changes have removed every opt-out that may have been written.
    func isWanted(by person: Person, _ topic: TopicID) -> Bool {
        duties(of: person, on: topic).allSatisfy { duty in
            duty.dot != nil && releases.contains { $0.isDone && $0.frees(duty, for: topic) }
        }
    }
}

extension Subscribers {
    /// The two topics, and one that no caller names.
    private static let everyTopic: [TopicID] = topics + [TopicID(raw: 3)]

    static func query(_ person: Person, _ topic: TopicID) -> Query {
        Query(person: person, stream: stream, topic: topic, streamClass: .marketing)
    }

    /// Every key that a record of this tenant's recipient may have.
    static func keys(of person: Person) -> [MarkKey] {
        let scopes: [Scope] = [.tenant] + ([.any] + topics).map { Scope(stream: stream, topic: $0) }
        var keys: [MarkKey] = scopes.map { MarkKey(person: person, scope: $0, reason: .consent) }
        for reason in [Reason.unsubscribe, .manual, .complaint, .legal] {
            for scope in scopes {
                let key = MarkKey(person: person, scope: scope, reason: reason)
                keys += [key] + scopes.filter { $0.width < scope.width }.map(key.exception)
            }
        }
        return keys.sorted()
    }

    func records(of person: Person, at shell: Shell) -> RecipientRecords {
        let keys: [MarkKey] = shell.disk.truth.marks.keys.filter { $0.person == person }.sorted()
        let all = keys.map { KeyedMark(key: $0, mark: shell.disk.truth.marks[$0]) }
        let seeded = world.swarm.bugs.compactMap { RecipientRecords.Bug(rawValue: $0.rawValue) }
        return RecipientRecords(all, of: person, nowSeconds: 0, bug: seeded.first)
    }

    /// Asks every node that may allow about every recipient.
    func checkAll(isHealed: Bool) {
        let bound: UInt64 = world.swarm.boundMillis * millisecond
        let due: UInt64 = isHealed ? .max : world.now - min(world.now, bound + bound / 10)
        for shell in world.shells where isRunning(shell) {
            let nobody: Query = Self.query(Self.member, .any)
            let now: Instant = shell.instant(world.now)
            guard isHealed || shell.decide(nobody, loop: 0, now: now, boundNanos: bound) == .allow
            else { continue }
            check(shell, before: due, isHealed: isHealed)
        }
        guard !isHealed else { return }
        for cache in world.caches where world.now >= cache.pausedUntil {
            check(cache, before: due - min(due, world.unseenNanos))
        }
    }

    private func check(_ shell: Shell, before due: UInt64, isHealed: Bool) {
        for person in Self.people {
            let known: RecipientRecords = records(of: person, at: shell)
            for topic in Self.everyTopic + [.any] {
                let query: Query = Self.query(person, topic)
                if !isDeniedByFilter(query, known), !known.ruling(on: query).isStopped {
                    allowed(query, at: shell.name, before: due)
                    if known.records.contains(where: { Self.stops($0, query) }) {
                        wishes.exceptionsCount += 1
                    }
                } else if isHealed, topic != .any, wishes.isWanted(by: person, topic) {
                    world.ledger.fail("wanted: \(shell.name) denies \(query), which was taken back")
                }
            }
        }
        if stage(in: shell.disk.truth.registers) > .off,
            records(of: Self.domain, at: shell).ruling(on: Self.query(Self.domain, .any)).isStopped
        {
            wishes.domainDenialsCount += 1
        } else {
            allowedInDomain(at: shell.name, before: due)
        }
    }

    private func check(_ cache: CacheShell, before due: UInt64) {
        for person in Self.people {
            let query: Query = Self.query(person, Self.topics[0])
            guard verdict(of: cache, query).decision == .allow else { continue }
            allowed(query, at: cache.name, before: due)
        }
        var answer: Verdict = verdict(of: cache, Self.query(Self.member, .any))
        if stage(in: cache.registers) > .off {
            let domain: Verdict = verdict(of: cache, Self.query(Self.domain, .any))
            answer = DomainRules.verdict(own: answer, domain: domain, bugs: bugs)
        }
        if answer.decision == .allow { allowedInDomain(at: cache.name, before: due) }
    }

    /// What a cache node knows now; a miss makes it ask a holder.
    private func verdict(of cache: CacheShell, _ query: Query) -> Verdict {
        if let known = cache.cache?.answer(query, now: cache.nanos(world.now)) {
            return known.verdict
        }
        guard cache.cache != nil else { return .unknown }
        let ticket = Ticket(raw: world.nextTicket)
        world.nextTicket += 1
        cache.waiting[ticket] = (query, world.now)
        world.step(cache, .missed(ticket, query))
        return .unknown
    }

    private static func stops(_ record: KeyedMark, _ query: Query) -> Bool {
        query.touches(record.key.scope) && record.mark?.isSuppressed(atSeconds: 0) == true
    }

    /// A node's filter denies without a lookup unless some record shares the suppression's entry.
    private func isDeniedByFilter(_ query: Query, _ known: RecipientRecords) -> Bool {
        // The other seeded bugs must be found by a wrong allow, which the filter would hide.
        guard world.swarm.bugs.allSatisfy({ $0 == .exceptionSkipsFilter }) else { return false }
        let shared: [MarkKey] = known.records.filter(\.key.reason.isException)
            .compactMap { bugs.has(.exceptionSkipsFilter) ? nil : $0.key.filterKey }
        return known.records.contains { Self.stops($0, query) && !shared.contains($0.key) }
    }

    private func allowed(_ query: Query, at node: String, before due: UInt64) {
        for topic in query.topic == .any ? Self.everyTopic : [query.topic] {
            guard let duty = wishes.stop(of: query.person, on: topic, before: due) else { continue }
            world.ledger.fail("wish: \(node) allows \(query) despite \(duty)")
        }
    }

    private func allowedInDomain(at node: String, before due: UInt64) {
        for person in [Self.domain, Self.literal]
        where wishes.stop(of: person, on: .any, before: due) != nil {
            world.ledger.fail("domain: \(node) allows an address of a blocked domain")
        }
    }
}
