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
