// Stories of a click that a cache node cannot make durable at once.

import Suppression
import Testing

@testable import Cluster

private let ticket = Ticket(raw: 1)
private let dots = CacheWriter.dots

private func click(
    _ id: UInt64 = 1,
    person: UInt64 = 1,
    _ source: Source = .oneClick,
    _ reason: Reason = .unsubscribe,
    until: UInt64 = 0,
    tenant: TenantID = TenantID(raw: 7)
) -> HandedWrite {
    let someone = Person(tenant: tenant, recipient: Recipient(high: 0, low: person))
    let key = MarkKey(person: someone, scope: .tenant, reason: reason)
    var write = HandedWrite(
        stamp: RequestStamp(id: Recipient(high: 0, low: id), body: HandedWrite.nodeMadeBody),
        drafts: [.stated(key, source: source, expiresSeconds: until)]
    )
    write.requestedMillis = 1_000 + id
    return write
}

private func resent(_ write: HandedWrite, over link: UInt64 = 1) -> CacheEffect {
    .send(CacheLink(raw: link), .write(write, isAgain: true))
}

extension CacheWriter {
    /// Takes a click that no upstream node answers, and commits it after a second.
    fileprivate mutating func keeps(_ write: HandedWrite, at millis: UInt64) -> [CacheEffect] {
        var effects = step(.requested(ticket, write), at: millis)
        effects += step(.ticked, at: millis + 1_001)
        effects += step(.stored([write.id], isCommitted: true), at: millis + 1_002)
        effects += step(.ticked, at: millis + 2_001)
        return effects.filter { if case .send = $0 { false } else { true } }
    }
}

@Suite struct OutboxTests {
    @Test("a click that got 503 is denied, and resent with its time until it is durable")
    func kept() {
        var node = CacheWriter(links: 1...1)
        #expect(node.keeps(click(), at: 10) == [.keep(click()), .refuse(ticket, .notDurable)])
        #expect(node.denies)
        #expect(node.hears(.written(click().id, .refused(.notDurable), []), at: 2_200).isEmpty)
        #expect(node.step(.ticked, at: 3_100) == [resent(click())])
        #expect(node.step(.ticked, at: 6_100).isEmpty)
        #expect(node.step(.ticked, at: 6_101) == [resent(click())], "the answer was lost")
        let last = node.hears(.written(click().id, .quorum(dots), []), at: 6_200)
        #expect(last == [.forget(click().id)] && node.cache.owedCount == 0)
    }

    @Test("a persistent disk acknowledges a click after its commit, and not after a failure")
    func persistent() {
        for isCommitted in [true, false] {
            var node = CacheWriter(links: 1...1)
            node.cache.acknowledgesLocally = true
            _ = node.step(.requested(ticket, click()), at: 10)
            let refusal = node.hears(.written(click().id, .refused(.full), []), at: 20)
            #expect(refusal == [.keep(click())])
            let last = node.step(.stored([click().id], isCommitted: isCommitted), at: 30)
            #expect(
                last == [isCommitted ? .acknowledge(ticket, .local, nil) : .refuse(ticket, .full)]
            )
            #expect(node.cache.outbox.count == 1)
        }
    }

    @Test("a click that becomes durable after entering the outbox offers no undo")
    func noUndo() {
        var node = CacheWriter(links: 1...1)
        _ = node.step(.requested(ticket, click()), at: 10)
        _ = node.step(.ticked, at: 1_100)
        let last = node.hears(.written(click().id, .quorum(dots, undoable: [0]), []), at: 1_200)
        #expect(last == [.forget(click().id), .acknowledge(ticket, .quorum, dots)])
    }

    @Test("a repeated click keeps the new ID, the earlier time and the later expiry")
    func repeated() {
        var node = CacheWriter(links: 1...1)
        _ = node.keeps(click(1, .page, .pause, until: 900), at: 10)
        _ = node.keeps(click(2, .page, .pause, until: 800), at: 3_000)
        var merged = click(2, .page, .pause, until: 900)
        merged.requestedMillis = click(1).requestedMillis
        #expect(node.cache.outbox.count == 1 && node.cache.outbox[merged.id] == merged)
    }

    @Test("a repeated click is sent with the first one's time and survey answer")
    func details() {
        var node = CacheWriter(links: 1...1)
        var first = click(1)
        let answer = RefList([RefList.Entry(key: CacheWriter.key, sealed: [1])])
        first.drafts.insert(.refs(answer), at: 0)
        _ = node.keeps(first, at: 10)
        var merged = click(2)
        (merged.drafts, merged.requestedMillis) = (first.drafts, first.requestedMillis)
        #expect(node.step(.requested(ticket, click(2)), at: 3_000).last == resent(merged))
    }

    @Test("the answer for an earlier click does not delete a later one")
    func earlierAnswer() {
        var node = CacheWriter(links: 1...1)
        _ = node.step(.requested(ticket, click(1)), at: 10)
        _ = node.step(.requested(Ticket(raw: 2), click(2)), at: 20)
        _ = node.step(.ticked, at: 1_100)
        _ = node.hears(.written(click(1).id, .quorum(dots), []), at: 1_200)
        #expect(node.cache.outbox[click(2).id] != nil)
    }

    @Test("after a restart the entries are denied at once, and sent as answers arrive")
    func found() {
        var bounds = CacheBounds()
        bounds.handedCount = 2
        var node = CacheWriter(links: 1...1, bounds: bounds)
        for id in 1...9 as ClosedRange<UInt64> {
            _ = node.step(.found(click(id, person: id)), at: 9)
        }
        #expect(node.denies)
        #expect(node.cache.sibling(after: Cache()).answer(CacheWriter.query, now: 0) != nil)
        #expect(node.step(.ticked, at: 1_010) == [resent(click(1)), resent(click(2, person: 2))])
        let next = node.hears(.written(click(1).id, .quorum(dots), []), at: 1_011)
        #expect(next == [.forget(click(1).id), resent(click(3, person: 3))])
    }

    @Test("functions fill half of the outbox, and a full one keeps what it has")
    func full() {
        var bounds = CacheBounds()
        bounds.outboxCount = 4
        var node = CacheWriter(links: 1...1, bounds: bounds)
        let sources: [Source] = [.function, .function, .function, .page, .oneClick, .oneClick]
        let answers = zip(UInt64(1)..., sources).map { n, source in
            node.keeps(click(n, person: n, source), at: n * 3_000).last
        }
        let refusals: [Refusal] = [
            .notDurable, .notDurable, .busy, .notDurable, .notDurable, .busy,
        ]
        #expect(answers == refusals.map { .refuse(ticket, $0) })
        #expect(node.cache.outbox.count == 4 && node.cache.outbox.refusedCount == 2)
    }

    @Test("a tenant that fills the outbox leaves room for others", arguments: [false, true])
    func otherTenants(isOfFunction: Bool) {
        var bounds = CacheBounds()
        bounds.outboxCount = 256
        var outbox = Outbox(bounds: bounds, bugs: SeededBugs())
        let kept = (UInt64(1)...3).map { tenant in
            (tenant * 1_000..<tenant * 1_000 + 300).count { n in
                let source: Source = isOfFunction ? .function : .oneClick
                let write = click(n, person: n, source, tenant: TenantID(raw: tenant))
                return outbox.add(write, sinceNanos: 1) == .added
            }
        }
        #expect(kept == [isOfFunction ? 128 : 256, 4, 4])
    }

    @Test("only opt-outs from links, pages and functions are kept")
    func kinds() {
        #expect(click(1, .function, .complaint).mayBeKept && click(1, .page, .manual).mayBeKept)
        for source in [.api, .resp, .imported, .mail] as [Source] {
            #expect(!click(1, source).mayBeKept)
        }
        for reason in [.hardBounce, .softBounce, .erasure] as [Reason] {
            #expect(!click(1, .function, reason).mayBeKept)
        }
        var consent = click()
        consent.drafts.append(.consent(CacheWriter.key, covers: [dots.dot(0)], evidence: []))
        #expect(!consent.mayBeKept)
    }
}
