// Prints that move from the newest rows onto their shelves: none may get lost on the way.

import Foundation
import Suppression
import Testing

@testable import Storage

@Suite struct PrintsShelvesTests {
    private let sketchKey = SketchKey(k0: 1, k1: 2)

    /// People of three shelves, so that few of them fill rows.
    private let people = Array(
        (1... as PartialRangeFrom<UInt64>).lazy
            .filter { [0, 128, 255].contains(Fingerprint.place(person($0).recipient) >> 24) }
            .prefix(6_000)
    )

    private func begin(_ state: StateFile) throws -> Checkpoint {
        var checkpoint = Checkpoint(state, watermark: 0, held: HeldSet(), wallMillis: { 1 })
        checkpoint.newestPrintsCount = 2_000
        _ = try checkpoint.firstFilter(key: nil, isSound: true, lazyOptions)
        try checkpoint.adopt(sketchKey)
        return checkpoint
    }

    private func merge(_ some: Range<Int>, _ checkpoint: inout Checkpoint) throws {
        let changes = some.map { at in
            let sequence = UInt64(at) + 1
            return LoggedChange(sequence: sequence, change: suppress(people[at], dot(sequence)))
        }
        try checkpoint.merge(changes[...], through: UInt64(some.upperBound))
    }

    private func start(_ checkpoint: inout Checkpoint) throws -> RecipientFilter {
        var options = lazyOptions
        options.provedBehindCount = 1
        options.filterLines = 65_536
        options.scanPageCount = 500
        return try checkpoint.firstFilter(key: sketchKey, isSound: true, options).filter
    }

    private func shelves(_ state: StateFile) throws -> [Int]? {
        try Snapshot(state.environment).printsSeal(state.tables)?.shelves.counts
    }

    private func missing(_ count: Int, in filter: RecipientFilter) -> [UInt64] {
        people.prefix(count).filter { !filter.hasSeen(key($0)) }
    }

    private func row(_ shelf: UInt64, _ row: UInt64) -> [UInt8] {
        var key: [UInt8] = []
        key.append(bigEndian: shelf << 48 | row)
        return key
    }

    @Test(
        "a start has every print, wherever the transactions ended",
        arguments: [[1_999, 2_000], [2_000, 2_001, 6_000], [700, 1_400, 2_100, 3_000, 4_999]]
    )
    func kept(ends: [Int]) throws {
        let scratch = try Scratch()
        let state = try Opening.begin(scratch.path, lazyOptions).state
        var checkpoint = try begin(state)
        var count = 0
        for end in ends {
            try merge(count..<end, &checkpoint)
            count = end
        }
        let counts = try #require(try shelves(state))
        #expect(counts.reduce(0, +) == count && counts[0] < 2_000)
        #expect(counts.indices.filter { $0 > 0 && counts[$0] > 0 } == [1, 129, 256])
        let rows = counts.map { ($0 + Limits.printsRowCount - 1) / Limits.printsRowCount }
        #expect(try Snapshot(state.environment).count(state.tables.prints) == rows.reduce(0, +))
        let filter = try start(&checkpoint)
        #expect(checkpoint.tally.isProving, "no mark was read")
        #expect(missing(count, in: filter) == [] && filter.count == count)
    }

    @Test("a larger filter gets the prints that move to a shelf which it has passed")
    func moving() throws {
        let scratch = try Scratch()
        let state = try Opening.begin(scratch.path, lazyOptions).state
        var checkpoint = try begin(state)
        try merge(0..<2_000, &checkpoint)
        try merge(2_000..<3_000, &checkpoint)
        let larger = try RecipientFilter(lineCount: 65_536)
        var fill = FilterFill(Handover.Fill(filter: larger, through: 3_000))
        for _ in 0..<2 { #expect(try fill.page(state, limit: 1, isProved: true)) }
        try merge(3_000..<6_000, &checkpoint)
        while try fill.page(state, limit: 1, isProved: true) {}
        #expect(missing(3_000, in: larger) == [] && larger.count == 3_000)
    }

    @Test("a shelf that lacks a row is not believed", arguments: [0, 1, 129, 256] as [UInt64])
    func lacking(shelf: UInt64) throws {
        let scratch = try Scratch()
        let state = try Opening.begin(scratch.path, lazyOptions).state
        var checkpoint = try begin(state)
        try merge(0..<4_000, &checkpoint)
        let transaction = try WriteTransaction(state.environment)
        let wasThere = try transaction.delete(row(shelf, 0), in: state.tables.prints)
        try transaction.commit()
        #expect(wasThere)
        let filter = try start(&checkpoint)
        #expect(!checkpoint.tally.isProving, "every mark was read")
        #expect(missing(4_000, in: filter) == [])
        let again = try start(&checkpoint)
        #expect(checkpoint.tally.isProving, "the table was written anew, in two transactions")
        #expect(missing(4_000, in: again) == [] && again.count == 4_000)
    }

    @Test("every shelf reaches the filter, with what it says about asking the marks")
    func everyShelf() throws {
        let scratch = try Scratch()
        let state = try Opening.begin(scratch.path, lazyOptions).state
        var checkpoint = try begin(state)
        try merge(0..<1, &checkpoint)
        // Every shelf gets one row, of strangers but for its first print.
        let known = (0..<256 as Range<UInt64>).map { n in
            let recipient = Recipient(high: n << 24, low: n)
            let person = Person(tenant: TenantID(raw: 7), recipient: recipient)
            return MarkKey(person: person, scope: .tenant, reason: .manual)
        }
        var prints = known.indices.map {
            Fingerprint.print(known[$0], at: .tenant, asks: $0 % 3 == 0)
        }
        prints += (0..<(256 * 508) as Range<UInt64>).map { $0 << 56 | ($0 >> 8) << 47 | 4 }
        let transaction = try WriteTransaction(state.environment)
        try transaction.keep(prints, newestMost: 2_000, state.tables)
        try transaction.commit()
        #expect(try shelves(state)?.dropFirst().allSatisfy { $0 == 509 } == true)
        let filter = try start(&checkpoint)
        let wrong = known.indices.filter { n in
            let query = Query(
                person: known[n].person,
                stream: StreamID(raw: 5),
                topic: TopicID(raw: 9),
                streamClass: .marketing
            )
            return filter.probe(query) != (n % 3 == 0 ? .ask : .denied)
        }
        #expect(wrong == [])
    }

    @Test("the kernel's read-ahead stays off after a start, until it is turned on")
    func readingAhead() throws {
        let scratch = try Scratch()
        let state = try Opening.begin(scratch.path, lazyOptions).state
        var checkpoint = try begin(state)
        try merge(0..<10, &checkpoint)
        func isRandom() throws -> Bool? {
            let bytes = try FileHandle(forReadingAtPath: "/proc/self/smaps")?.readToEnd() ?? Data()
            return String(decoding: bytes, as: UTF8.self).split(separator: "\n")
                .drop { !$0.hasSuffix(scratch.file("state.mdb")) }
                .first { $0.hasPrefix("VmFlags:") }?.contains(" rr")
        }
        _ = try start(&checkpoint)
        #expect(try isRandom() == true)
        try Snapshot(state.environment).enableReadAhead()
        #expect(try isRandom() == false)
    }

    @Test("newest prints that cannot be read are not sorted: the seal goes")
    func unreadable() throws {
        let scratch = try Scratch()
        let state = try Opening.begin(scratch.path, lazyOptions).state
        var checkpoint = try begin(state)
        try merge(0..<1_500, &checkpoint)
        let transaction = try WriteTransaction(state.environment)
        try transaction.delete(row(0, 1), in: state.tables.prints)
        try transaction.commit()
        try merge(1_500..<2_500, &checkpoint)
        #expect(try shelves(state) == nil)
    }
}
