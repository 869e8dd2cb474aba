// What the feed says of the log: which writes came, in their order, over starts and trims.

import Foundation
import Suppression
import Testing

@testable import Storage

@Suite(.serialized) struct FeedStoreTests {
    /// All entries of the tests' tenant from a place on.
    private func entries(_ opened: Opened, from start: UInt64) throws -> [UInt64: FeedEntry] {
        var reader = try opened.store.reader()
        try reader.renew()
        var found: [UInt64: FeedEntry] = [:]
        _ = try reader.forEachFeedEntry(of: key(1).person.tenant, from: start) {
            found[$0] = $1
            return true
        }
        reader.reset()
        return found
    }

    private func checkpoint(_ opened: Opened, _ recorder: Recorder, _ last: UInt64) throws {
        try #require(recorder.waitCommitted(last))
        opened.store.requestCheckpoint()
        try #require(recorder.waitCheckpointed(last))
    }

    @Test("writes come as runs, a consent is late until its mark is repeated, a start goes on")
    func order() throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let first = try scratch.open(recorder)
        first.store.joined()
        let lifted = consent(1, dot(4), covers: [dot(1)])
        let changes = (1...3).map { suppress($0, dot($0)) } + [lifted, suppress(5, dot(5))]
        #expect(first.store.append(LogBatch(firstSequence: 1, changes: changes)))
        try checkpoint(first, recorder, 5)
        let all = try entries(first, from: 1)
        #expect(all[2] == .write(dot(2)) && all[4] == .consent(dot(4)) && all[5] == .write(dot(5)))
        #expect(try entries(first, from: 3).keys.sorted() == [3, 4, 5])
        #expect(first.store.close(deadlineMillis: 10_000))

        let second = try scratch.open(recorder)
        #expect(second.lateConsents == [LateConsent(dot: dot(4), key: key(1))])
        #expect(try entries(second, from: 1) == all)
        let repeated = Change.note(
            .merged(Merged(.mark(key(1), Mark(covering: [dot(1)])), dots: [dot(4)]))
        )
        #expect(second.store.append(LogBatch(firstSequence: 6, changes: [repeated])))
        try checkpoint(second, recorder, 6)
        #expect(try entries(second, from: 6) == [6: .mark(key(1))])
        #expect(second.store.close(deadlineMillis: 10_000))

        let third = try scratch.open(recorder)
        #expect(third.lateConsents.isEmpty)
        #expect(third.feedStart < 6, "nothing was lost on the way")
        _ = third.store.close(deadlineMillis: 0)
    }

    @Test("the index gives all tenants' entries in log order, from any position")
    func allTenants() throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let opened = try scratch.open(recorder)
        opened.store.joined()
        let last: UInt64 = 4 * UInt64(Limits.feedRunsCount)
        let changes: [Change] = (1...last).map { (n: UInt64) -> Change in
            let tenant: TenantID = TenantID(raw: 1 + n / 2 % 3)
            let person: Person = Person(tenant: tenant, recipient: Recipient(high: n, low: n))
            let time: HybridTime = HybridTime(raw: 1_700_000_000_000 << 16)
            let body: Change.Body = .suppress(
                MarkKey(person: person, scope: .tenant, reason: .unsubscribe),
                SuppressingDot(dot: dot(n), time: time, source: .page)
            )
            return Change(dot: dot(n), time: time, body: body)
        }
        #expect(opened.store.append(LogBatch(firstSequence: 1, changes: changes)))
        try checkpoint(opened, recorder, last)
        var reader = try opened.store.reader()
        try reader.renew()
        for start in 1...last {
            var found: [FeedEntry] = []
            let isEnd: Bool = try reader.forEachFeedEntry(from: start) { _, entry in
                found.append(entry)
                return found.count < 5
            }
            let wanted: [FeedEntry] = (start...last).prefix(5).map { FeedEntry.write(dot($0)) }
            #expect(found == wanted)
            #expect(isEnd == (wanted.count < 5))
        }
        reader.reset()
        _ = opened.store.close(deadlineMillis: 0)
    }

    @Test("what is trimmed is gone for every tenant, and the rest stays")
    func trimming() throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let opened = try scratch.open(recorder)
        opened.store.joined()
        for n in 1...4 as ClosedRange<UInt64> {
            let batch = LogBatch(firstSequence: n, changes: [suppress(n, dot(n))])
            #expect(opened.store.append(batch))
            try checkpoint(opened, recorder, n)
        }
        opened.store.trimFeed(through: 2)
        for _ in 0..<1_000 where try entries(opened, from: 1).count > 2 { usleep(10_000) }
        #expect(opened.store.append(LogBatch(firstSequence: 5, changes: [suppress(5, dot(5))])))
        try checkpoint(opened, recorder, 5)
        #expect(try entries(opened, from: 1).keys.sorted() == [3, 4, 5])
        #expect(opened.store.close(deadlineMillis: 10_000))
        #expect(try scratch.open(recorder).feedStart == 2)
    }

    @Test("where more consents wait than are written down, readers get the present state")
    func manyLate() throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let first = try scratch.open(recorder)
        first.store.joined()
        let last = UInt64(Limits.lateConsentsCount) + 1
        let changes = (1...last).map { consent($0, dot($0), covers: []) }
        #expect(first.store.append(LogBatch(firstSequence: 1, changes: changes)))
        try checkpoint(first, recorder, last)
        #expect(first.store.close(deadlineMillis: 10_000))
        let second = try scratch.open(recorder)
        #expect(second.lateConsents.count == Limits.lateConsentsCount)
        #expect(second.feedStart == last)
        _ = second.store.close(deadlineMillis: 0)
    }

    @Test("marks that were merged without the feed make it begin anew")
    func gap() throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let first = try scratch.open(recorder)
        first.store.joined()
        #expect(first.store.append(optOuts(1...3)))
        #expect(first.store.close(deadlineMillis: 10_000))
        do {
            let opening = try Opening.begin(scratch.path, lazyOptions)
            let transaction = try WriteTransaction(opening.state.environment)
            try transaction.set(.feedEnd, to: 2, in: opening.state.tables.meta)
            try transaction.commit()
        }
        let second = try scratch.open(recorder)
        #expect(second.feedStart == 3)
        _ = second.store.close(deadlineMillis: 0)
    }
}
