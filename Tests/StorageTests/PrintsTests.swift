// The filter on the disk: a start that reads no mark must answer as one that reads them all.

import Foundation
import Suppression
import Testing

@testable import Storage

@Suite(.serialized) struct PrintsTests {
    private let sketchKey = SketchKey(k0: 1, k1: 2)

    private var quick: StoreOptions {
        var options = lazyOptions
        options.provedBehindCount = 1
        options.filterLines = 1_024
        return options
    }

    private func query(_ n: UInt64) -> Query {
        let scope = key(n).scope
        return Query(
            person: person(n),
            stream: scope.stream,
            topic: TopicID(raw: 9),
            streamClass: .marketing
        )
    }

    /// People 1...count opt out, in batches of these sizes; then each third one is lifted.
    private func filled(_ sizes: [UInt64]) throws -> Scratch {
        let scratch = try Scratch()
        let recorder = Recorder()
        let opened = try scratch.open(recorder)
        var last: UInt64 = 0
        func merge(_ batch: LogBatch) throws {
            #expect(opened.store.append(batch))
            last = batch.lastSequence
            try #require(recorder.waitCommitted(last))
            opened.store.requestCheckpoint()
            try #require(recorder.waitCheckpointed(last))
        }
        for size in sizes {
            try merge(optOuts((last + 1)...(last + size)))
            // Behind the first marks, as on a node that joins.
            opened.store.adopt(sketchKey)
        }
        let first = last + 1
        let lifted = stride(from: 3, through: last, by: 3).map {
            consent($0, dot(first + $0), covers: [dot($0)])
        }
        try merge(LogBatch(firstSequence: first, changes: lifted))
        _ = opened.store.close(deadlineMillis: 10_000)
        return scratch
    }

    private func expectAnswers(_ filter: RecipientFilter, _ count: UInt64) {
        let wrong = (1...(count + 50)).filter { n in
            filter.probe(query(n)) != (n > count ? .absent : n % 3 == 0 ? .ask : .denied)
        }
        #expect(wrong == [])
    }

    /// The filter of a start, where no walk over the marks follows that would mend it.
    private func loaded(_ scratch: Scratch) throws -> RecipientFilter {
        let state = try Opening.begin(scratch.path, lazyOptions).state
        var checkpoint = Checkpoint(state, watermark: 0, held: HeldSet(), wallMillis: { 1 })
        let (filter, _) = try checkpoint.firstFilter(key: sketchKey, isSound: true, quick)
        #expect(checkpoint.tally.isProving)
        return filter
    }

    /// Changes the files of a closed store behind its back.
    private func tamper(
        _ scratch: Scratch,
        _ body: (borrowing WriteTransaction, StateTables) throws -> Void
    ) throws {
        let raw = try Opening.begin(scratch.path, lazyOptions)
        let transaction = try WriteTransaction(raw.state.environment)
        try body(transaction, raw.state.tables)
        try transaction.commit()
    }

    private func encoded(_ n: UInt64) -> [UInt8] {
        var bytes: [UInt8] = []
        key(n).encode(into: &bytes)
        return bytes
    }

    @Test(
        "the prints of single marks, full rows and runs give the filter that the marks give",
        arguments: [[7], [1, 508, 509, 1], [300, 300, 5_000, 2]] as [[UInt64]]
    )
    func same(sizes: [UInt64]) throws {
        let scratch = try filled(sizes)
        let count = sizes.reduce(0, +)
        expectAnswers(try loaded(scratch), count)
        let recorder = Recorder()
        let opened = try scratch.open(recorder, options: quick)
        #expect(opened.isProving && opened.damage.isEmpty)
        expectAnswers(opened.filter, count)
        try #require(recorder.wait { $0 == .proved(isEqual: true) })
        let larger = try RecipientFilter(lineCount: 4_096)
        opened.store.fill(larger, through: opened.watermark)
        try #require(recorder.wait { $0 == .filled })
        expectAnswers(larger, count)
        _ = opened.store.close(deadlineMillis: 0)
    }

    @Test("what only the log had at a crash is in the next start's filter")
    func replayed() throws {
        let scratch = try filled([30])
        do {
            let recorder = Recorder()
            let opened = try scratch.open(recorder)
            let next = opened.nextLocalSequence
            let late = LogBatch(firstSequence: next, changes: [suppress(31, dot(1_000))])
            #expect(opened.store.append(late))
            try #require(recorder.waitCommitted(next))
            _ = opened.store.close(deadlineMillis: 0)
        }
        _ = try scratch.open().store.close(deadlineMillis: 0)
        expectAnswers(try loaded(scratch), 31)
    }

    @Test("a deleted mark is found before the first answer")
    func deleted() throws {
        let scratch = try filled([30])
        try tamper(scratch) { transaction, tables in
            try transaction.delete(encoded(7), in: tables.marks)
        }
        let opened = try scratch.open(options: quick)
        #expect(!opened.isProving && opened.damage.isUnequal)
        _ = opened.store.close(deadlineMillis: 0)
    }

    @Test("a mark that took another's place is found behind the start, and both are denied")
    func exchanged() throws {
        let scratch = try filled([30])
        try tamper(scratch) { transaction, tables in
            var kept = Unsealed()
            _ = try transaction.read(encoded(7), in: tables.marks, into: &kept)
            try transaction.delete(encoded(7), in: tables.marks)
            try transaction.put(Record(key: encoded(31), value: kept.value), in: tables.marks)
        }
        do {
            let recorder = Recorder()
            let opened = try scratch.open(recorder, options: quick)
            #expect(opened.isProving)
            try #require(recorder.wait { $0 == .proved(isEqual: false) })
            expectAnswers(opened.filter, 31)
            _ = opened.store.close(deadlineMillis: 10_000)
        }
        let again = try scratch.open(options: quick)
        #expect(!again.isProving && again.damage.isUnequal, "a restart does not forget it")
        _ = again.store.close(deadlineMillis: 0)
    }

    enum Spoiled: CaseIterable {
        case rowGone, bitFlipped, sealGone, sealOfOtherVersion
        /// A release that knows no prints has lifted somebody.
        case sealOfOtherMarks
    }

    @Test(
        "prints that are not whole are not believed, and written anew",
        arguments: Spoiled.allCases
    )
    func spoiled(how: Spoiled) throws {
        let scratch = try filled([1_200])
        let row: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 1]
        var print: [UInt8] = []
        try tamper(scratch) { transaction, tables in
            var kept = Unsealed()
            switch how {
            case .rowGone: try transaction.delete(row, in: tables.prints)
            case .bitFlipped:
                _ = try transaction.read(row, in: tables.prints, into: &kept)
                print = Array(kept.value.prefix(8))
            case .sealGone: try transaction.unsealPrints(tables)
            case .sealOfOtherMarks, .sealOfOtherVersion:
                _ = try transaction.read(MetaName.prints.key, in: tables.meta, into: &kept)
                var value = kept.value
                value[how == .sealOfOtherMarks ? 1 : 0] ^= 3
                try transaction.put(Record(key: MetaName.prints.key, value: value), in: tables.meta)
            }
        }
        if how == .bitFlipped { #expect(try corrupt(scratch.file("state.mdb"), after: print) > 0) }
        for isProving in [false, true] {
            let opened = try scratch.open(options: quick)
            #expect(opened.isProving == isProving && opened.damage.isEmpty)
            expectAnswers(opened.filter, 1_200)
            _ = opened.store.close(deadlineMillis: 0)
        }
        expectAnswers(try loaded(scratch), 1_200)
    }

    @Test("people who come in the order of their digests spread over all lines")
    func sorted() {
        var dice = SplitMix(seed: 3)
        let neighbours = (0..<4_096).map { _ in Recipient(high: dice.next() >> 16, low: 0) }
        #expect(Set(neighbours.map { Fingerprint.place($0) >> 24 }).count == 256)
    }
}
