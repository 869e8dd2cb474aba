// What marks name no more is kept, once, and says when a consent lifted it.

import Suppression
import Testing

@testable import Storage

@Suite(.serialized) struct HistoryTests {
    private func past(_ opened: Opened, of n: UInt64) throws -> [PastSuppression] {
        var reader = try opened.store.reader()
        try reader.renew()
        defer { reader.reset() }
        return try reader.past(of: key(n).person)
    }

    private func merge(
        _ changes: [Change],
        from first: UInt64,
        _ opened: Opened,
        _ recorder: Recorder
    ) throws {
        #expect(opened.store.append(LogBatch(firstSequence: first, changes: changes)))
        let last = first + UInt64(changes.count) - 1
        try #require(recorder.waitCommitted(last))
        opened.store.requestCheckpoint()
        try #require(recorder.waitCheckpointed(last))
    }

    @Test("a first opt-out costs nothing; one that is lifted or repeated moves into the table")
    func moves() throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let opened = try scratch.open(recorder)
        try merge([suppress(1, dot(1)), suppress(2, dot(2))], from: 1, opened, recorder)
        #expect(try past(opened, of: 1).isEmpty)

        let lifted = consent(1, dot(3), covers: [dot(1)])
        try merge([lifted, suppress(2, dot(4))], from: 3, opened, recorder)
        let first = try #require(try past(opened, of: 1).first)
        #expect(first.suppression.dot == dot(1))
        #expect(first.liftedMillis == lifted.time.wallMillis)
        let second = try #require(try past(opened, of: 2).first)
        #expect(second.suppression.dot == dot(2) && second.liftedMillis == 0)
        #expect(opened.store.close(deadlineMillis: 10_000))
    }

    @Test("an opt-out and its consent in one checkpoint leave the same as in two")
    func together() throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let opened = try scratch.open(recorder)
        let lifted = consent(1, dot(2), covers: [dot(1)])
        try merge([suppress(1, dot(1)), lifted, suppress(1, dot(3))], from: 1, opened, recorder)
        let all = try past(opened, of: 1)
        #expect(all.map(\.suppression.dot) == [dot(1)])
        #expect(all.map(\.liftedMillis) == [lifted.time.wallMillis])
        #expect(opened.store.close(deadlineMillis: 10_000))
    }

    @Test("beyond the limit only changes are kept", arguments: [false, true])
    func changesAfterRepeats(inOneCheckpoint: Bool) throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let opened = try scratch.open(recorder)
        let topic = Scope(stream: key(1).scope.stream, topic: TopicID(raw: 2))
        let exception = Change(
            dot: dot(51),
            time: HybridTime(raw: 51 << 16),
            body: .consent(key(1).exception(at: topic), covers: [dot(50)], evidence: [])
        )
        func repeats(_ range: ClosedRange<UInt64>) -> [Change] {
            range.map { suppress(1, dot($0)) }
        }
        let parts: [[Change]] = [
            repeats(1...40), [consent(1, dot(41), covers: [dot(40)])], repeats(42...50),
            [exception], repeats(52...60), [consent(1, dot(61), covers: [dot(60)])],
        ]
        for part in inOneCheckpoint ? [Array(parts.joined())] : parts {
            try merge(part, from: part[0].dot.sequence, opened, recorder)
        }
        let rows = try past(opened, of: 1)
        #expect(rows.map(\.suppression.dot.sequence).filter { $0 > 32 } == [40, 42, 50, 52, 60])
        let consents = [41, 61].map { Proof(key: key(1), dot: dot($0), millis: $0, []) }
        #expect(rows.mayLackRepeats && !rows.mayLackChanges(consents: consents))
        #expect(Array(rows.prefix(32)).mayLackChanges(consents: consents), "as 0.3.0 kept it")
        #expect(opened.store.close(deadlineMillis: 10_000))
    }

    @Test("a history that is full of changes says so")
    func fullOfChanges() throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let opened = try scratch.open(recorder)
        var changes: [Change] = []
        for n in stride(from: 1, to: UInt64(2 * Limits.pastChangesCount + 8), by: 2) {
            changes += [suppress(1, dot(n)), consent(1, dot(n + 1), covers: [dot(n)])]
        }
        var overlay = Overlay()
        for change in changes {
            let isTaken = overlay.insert(change.dot.sequence, change)
            let (shown, isCut) = overlay.changes(of: key(1).person)
            #expect(isTaken && isCut == (shown.count < Int(change.dot.sequence)))
            #expect(shown.count == min(Int(change.dot.sequence), Limits.overlayHistoryCount))
        }
        // The feed repeats a record whose write has had a row since the previous checkpoint.
        let copy = Merged(.mark(key(1), changes[998].mark(0)), dots: [dot(998)])
        changes.append(.note(.merged(copy)))
        for start in stride(from: 0, to: changes.count, by: 200) {
            let part = Array(changes[start...].prefix(200))
            try merge(part, from: UInt64(start + 1), opened, recorder)
        }
        let rows = try past(opened, of: 1)
        #expect(rows.count == Limits.pastChangesCount && rows.mayLackChanges(consents: []))
        let fewer = Array(rows.dropLast())
        #expect(!fewer.mayLackChanges(consents: []) && !fewer.mayLackRepeats)
        #expect(opened.store.close(deadlineMillis: 10_000))
    }

    @Test("of a mark that is repeated all day so many stay, and a sum says since when all is known")
    func bounds() throws {
        let scratch = try Scratch()
        let recorder = Recorder()
        let opened = try scratch.open(recorder)
        opened.store.joined()
        let count = UInt64(Limits.pastOfMarkCount + 8)
        try merge((1...count).map { suppress(1, dot($0)) }, from: 1, opened, recorder)
        #expect(try past(opened, of: 1).count == Limits.pastOfMarkCount)

        var reader = try opened.store.reader()
        try reader.renew()
        let before = try #require(try reader.historyFromMillis())
        reader.reset()
        let sum = Merged(.mark(key(7), Mark(covering: [dot(900)])), dots: [dot(900)])
        try merge([Change.note(.merged(sum))], from: count + 1, opened, recorder)
        try reader.renew()
        #expect(try #require(try reader.historyFromMillis()) > before)
        reader.reset()
        #expect(opened.store.close(deadlineMillis: 10_000))
    }
}
