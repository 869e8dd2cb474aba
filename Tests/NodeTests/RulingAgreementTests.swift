// The shortcuts of a check give the answer of the one rule, for random records.

import Cluster
import EventLoop
import Storage
import Suppression
import Testing

@testable import Node
@testable import NodeShared

private let seconds: UInt64 = 1_700_000_000
private let now = Instant(bootNanos: 1_000_000_000, wallMillis: seconds * 1_000)
private let scopes: [Scope] = [(0, 0), (1, 0), (1, 1), (1, 2), (2, 0), (2, 1)].map {
    Scope(stream: StreamID(raw: $0.0), topic: TopicID(raw: $0.1))
}
private let reasons: [Reason] = [
    .unsubscribe, .unsubscribe, .imported, .pause, .softBounce, .manual, .complaint,
]

/// Random opt-outs, consents and exceptions, and the records that they add up to.
private struct Writer {
    var random: SplitMix
    var sequence: UInt64 = 0
    var marks: [MarkKey: Mark] = [:]

    mutating func change(of person: Person) -> Change {
        sequence += 1
        let origin = Origin(node: NodeID(raw: UInt64(1 + random.below(2))), epoch: Epoch(raw: 1))
        let dot = Dot(origin: origin, sequence: sequence)
        let time = HybridTime(raw: (seconds * 1_000 - 100_000 + sequence) << 16)
        let change = Change(dot: dot, time: time, body: body(person, dot, time))
        marks[change.markKey(0), default: Mark()].merge(change.mark(0))
        return change
    }

    private mutating func body(_ person: Person, _ dot: Dot, _ time: HybridTime) -> Change.Body {
        let written = marks.filter { $0.key.person == person && !$0.value.suppressions.isEmpty }
            .keys.sorted()
        if !written.isEmpty, random.below(2) == 0 {
            let key = written[random.below(written.count)]
            let dots = marks[key, default: Mark()].suppressions.map(\.dot)
            let inside = scopes.filter(key.scope.includes)
            let scope = inside[random.below(inside.count)]
            let covers = random.below(4) == 0 ? [dots[0]] : dots
            let target = scope == key.scope ? key : key.exception(at: scope)
            return .consent(target, covers: covers, evidence: [])
        }
        let reason = reasons[random.below(reasons.count)]
        let key = MarkKey(person: person, scope: scopes[random.below(scopes.count)], reason: reason)
        // Expired, within the slack, active, permanent; no write shortens an earlier one.
        let ends: [UInt64] = [seconds - 61, seconds - 30, seconds + 500, .max]
        let earlier = marks[key]?.suppressions.map {
            $0.expiresSeconds == 0 ? .max : $0.expiresSeconds
        }
        let end = max(reason.mayExpire ? ends[random.below(4)] : .max, earlier?.max() ?? 0)
        let expiry = end == .max ? 0 : end
        return .suppress(
            key,
            SuppressingDot(dot: dot, time: time, source: .api, expiresSeconds: expiry)
        )
    }

    func records(of person: Person) -> RecipientRecords {
        let own = marks.filter { $0.key.person == person }.sorted { $0.key < $1.key }
        let records = own.map { KeyedMark(key: $0.key, mark: $0.value) }
        return RecipientRecords(records, of: person, nowSeconds: seconds)
    }
}

@Suite struct RulingAgreementTests {
    @Test("the filter, the lookup and a batch agree with the rule", arguments: 1...3 as ClosedRange)
    func agreement(seed: Int) throws {
        let ground = try Ground()
        var view = try ground.view()
        view.vouch(Lease(asOfNanos: now.bootNanos, generation: 1))
        var writer = Writer(random: SplitMix(seed: UInt64(seed)))
        func hash() -> Person {
            let recipient = Recipient(high: writer.random.next(), low: writer.random.next())
            return Person(tenant: TenantID(raw: 5), recipient: recipient)
        }
        var pairs: [(person: Person, domain: Person)] = []
        for _ in 0..<100 {
            let pair = (person: hash(), domain: hash())
            pairs.append(pair)
            for (subject, most) in [(pair.person, 8), (pair.domain, 3)] {
                for _ in 0..<writer.random.below(most) {
                    let change = writer.change(of: subject)
                    ground.show(writer.sequence, change, &view)
                }
            }
        }
        var seen = (allowed: 0, byDomain: 0, partly: 0, expiring: 0)
        for (nth, (person, domain)) in pairs.enumerated() {
            let hasDomain = nth.isMultiple(of: 2)
            var known = writer.records(of: person)
            if hasDomain { known = known.adding(domainRules: writer.records(of: domain)) }
            let queries = scopes.flatMap { scope in
                [StreamClass.marketing, .transactional].map {
                    Query(
                        person: person,
                        stream: scope.stream,
                        topic: scope.topic,
                        streamClass: $0,
                        domain: hasDomain ? domain.recipient : nil
                    )
                }
            }
            var decisions: [Decision] = []
            var batch: [(Verdict, isValid: Bool)] = []
            view.decide(queries, now: now, into: &decisions)
            view.appendVerdicts(of: queries, now: now, needsTimes: true, to: &batch)
            for (at, query) in queries.enumerated() {
                let ruling = known.ruling(on: query)
                let expected = ruling.denial ?? .allow
                let single = view.verdict(query, now: now)
                #expect(single == expected && batch[at].0 == expected, "\(query): \(known)")
                #expect(decisions[at] == expected.decision, "\(query): \(known)")
                if !ruling.isStopped { seen.allowed += 1 }
                if ruling.cause?.isDomainRule == true { seen.byDomain += 1 }
                if ruling.cause?.exceptions.isEmpty == false { seen.partly += 1 }
                guard let until = ruling.untilSeconds else { continue }
                seen.expiring += 1
                for (late, isStopped) in [(59 as UInt64, true), (60, false)] {
                    let then = RecipientRecords(known.records, of: person, nowSeconds: until + late)
                    #expect(then.ruling(on: query).isStopped == isStopped, "\(query): \(known)")
                }
            }
        }
        #expect(min(seen.allowed, seen.byDomain, seen.partly, seen.expiring) > 0, "\(seen)")
        view.close()
        try ground.end()
    }
}
