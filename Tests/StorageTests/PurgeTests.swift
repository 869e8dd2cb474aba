// A purge leaves a store that equals one which never had the tenant, apart from the write IDs.

import Foundation
import Suppression
import Testing

@testable import Storage

private let sketchKey: SketchKey = SketchKey(k0: 11, k1: 12)
private let purged: TenantID = TenantID(raw: 7)
/// The neighbours in every table, and one whose ID has the same digits further left.
private let others: [TenantID] = [6, 8, 0x70].map { TenantID(raw: $0) }
private let order: Change = Change(
    dot: dot(1, node: 99),
    time: HybridTime(raw: 1),
    body: .register(PurgeOrders.order(for: purged))
)

private func record(_ n: UInt64, of tenant: TenantID) -> MarkKey {
    let owner: Person = Person(tenant: tenant, recipient: person(n).recipient)
    return MarkKey(person: owner, scope: key(n).scope, reason: .unsubscribe)
}

/// Writes that reach every table; each tenant writes through a node of its own.
private func story(of tenant: TenantID, epoch: UInt64 = 1) -> [Change] {
    var changes: [Change] = []
    func next() -> Dot { dot(UInt64(changes.count + 1), node: tenant.raw, epoch: epoch) }
    func time() -> HybridTime { HybridTime(raw: (epoch * 1_000 + next().sequence) << 16) }
    func add(_ body: Change.Body) { changes.append(Change(dot: next(), time: time(), body: body)) }
    let id: String = hexText(tenant.raw)
    for name in ["tenant/\(id)", "key/\(id)/app", "by/ab/stream/\(id)/05", "undo/\(id)"] {
        changes.append(register(name, next(), generation: epoch, value: "x"))
    }
    for n in 1...20 as ClosedRange<UInt64> {
        let key: MarkKey = record(n, of: tenant)
        add(.refs(RefList([RefList.Entry(key: key, sealed: [9, 9])])))
        let click: SuppressingDot = SuppressingDot(
            dot: next(),
            time: time(),
            source: .oneClick,
            label: CountLabel(isFirst: true)
        )
        add(.suppress(key, click))
        if n.isMultiple(of: 4) { add(.consent(key, covers: [click.dot], evidence: [1, 2, 3])) }
    }
    let list: SuppressionList = SuppressionList(
        tenant: tenant,
        scope: .tenant,
        reason: .manual,
        source: .imported,
        recipients: (100..<140).map { person($0).recipient }
    )
    add(.list(list))
    // A pulled record that covers a write which this node never saw: a gap in the history.
    let pulled: Mark = Mark(covering: [dot(tenant.raw, node: 98, epoch: epoch)])
    let merged: Merged = Merged(.mark(record(50, of: tenant), pulled), dots: [next()])
    return changes + [.note(.merged(merged))]
}

/// A state of the newest format, with a checkpoint that the test drives.
private final class PurgeBench {
    let scratch: Scratch
    let state: StateFile
    var checkpoint: Checkpoint
    private let opening: Opening

    init() throws {
        scratch = try Scratch()
        opening = try Opening.begin(scratch.path, lazyOptions)
        state = opening.state
        checkpoint = Checkpoint(state, watermark: 0, held: HeldSet(), wallMillis: { 1 })
        try checkpoint.adopt(sketchKey)
        while try checkpoint.walk(limit: 100) {}
        try merge([register("format", dot(1, node: 97), generation: 1, value: "7")])
    }

    func merge(_ changes: [Change]) throws {
        let first: UInt64 = checkpoint.watermark + 1
        let logged: [LoggedChange] = changes.enumerated().map {
            LoggedChange(sequence: first + UInt64($0.offset), change: $0.element)
        }
        try checkpoint.merge(logged[...], through: first + UInt64(changes.count) - 1)
    }

    /// Runs a purge to its end, and returns the number of transactions.
    @discardableResult
    func purge(limit: Int = 16, between: () throws -> Void = {}) throws -> Int {
        try checkpoint.beginPurge(of: [purged])
        var count: Int = 0
        while !checkpoint.purge.pending.isEmpty, count < 1_000 {
            let emptied: [TenantID] = try checkpoint.purgeRows(limit: limit).emptied
            #expect(emptied == (checkpoint.purge.pending.isEmpty ? [purged] : []))
            count += 1
            try between()
        }
        return count
    }

    func rows(_ table: Table) throws -> [[UInt8]] { try state.rows(table) }

    /// The rows of each table that has tenants' content, without those of ID 0.
    func content() throws -> [String: [[UInt8]]] {
        let tables: StateTables = state.tables
        var all: [String: [[UInt8]]] = [:]
        for table in [
            tables.marks, tables.aside, tables.evidence, tables.feed, tables.history, tables.counts,
            tables.events, tables.registers,
        ] {
            all[table.name] = try rows(table).filter { !$0.starts(with: TenantID(raw: 0).key) }
        }
        all["gaps"] = try rows(tables.meta).filter { $0.starts(with: "history_gap/".utf8) }
        return all
    }

    /// Compares the digest, the sketch and the sums with what the rows amount to.
    func expectConsistent() throws {
        var scan: MarkScan = MarkScan(filter: nil, key: sketchKey, collectsIDs: true)
        _ = try scan.page(Snapshot(state.environment), state.tables.marks)
        var sketch: Sketch = Sketch()
        sketch.toggle(scan.ids)
        #expect(checkpoint.digest == scan.digest)
        #expect((checkpoint.tally.sketch ?? sketch) == sketch)
        var reader = try ReadTransaction(state)
        try reader.renew()
        let (written, areIntact) = (try reader.writtenDigest(), try reader.hasIntactSettings())
        #expect(written == scan.digest && areIntact)
        for (name, table) in [
            (MetaName.feedSum, state.tables.feed), (.countsSum, state.tables.counts),
        ] {
            let sum: UInt64 = try rows(table).reduce(0) { $0 ^ TableSum.term($1.span) }
            let stored: UInt64? = try reader.number(name)
            #expect(stored == sum, "\(name)")
        }
    }

    func target(of dot: Dot) throws -> DotTarget? {
        var reader = try ReadTransaction(state)
        try reader.renew()
        return try reader.target(of: dot)
    }
}

extension StateFile {
    /// Each row's key, followed by its value.
    fileprivate func rows(_ table: Table) throws -> [[UInt8]] {
        var rows: [[UInt8]] = []
        func take(_ key: Span<UInt8>, _ value: Span<UInt8>) {
            rows.append(key.copied + value.copied)
        }
        let snapshot = try Snapshot(environment)
        let cursor = try snapshot.cursor(table)
        var isThere: Bool = try cursor.first(take)
        while isThere { isThere = try cursor.next(take) }
        return rows
    }
}

@Suite(.serialized) struct PurgeTests {
    /// A store with the other tenants, with or without the purged one, and with the order.
    private func prepared(hasTenant: Bool = true) throws -> PurgeBench {
        let bench: PurgeBench = try PurgeBench()
        try bench.merge(others.flatMap { story(of: $0) })
        // Their names contain the ID, but they are not the tenant's.
        let id: String = hexText(purged.raw)
        let names: [String] = [
            "function/\(id)/f", "prefix/\(id)", "key/\(hexText(UInt64(8)))/\(id)",
        ]
        for (nth, name) in names.enumerated() {
            try bench.merge([
                register(name, dot(UInt64(nth + 1), node: 96), generation: 1, value: "")
            ])
        }
        if hasTenant { try bench.merge(story(of: purged)) }
        try bench.merge([order])
        return bench
    }

    @Test("after a purge, rows and digests are those of a store that never had the tenant")
    func neverHad() throws {
        let (bench, clean) = (try prepared(), try prepared(hasTenant: false))
        let (before, expected) = (try bench.content(), try clean.content())
        for (name, rows) in before where name != "aside" {
            #expect(rows.count > expected[name]?.count ?? 0, "the story leaves no row in \(name)")
        }
        let held: HeldSet = bench.checkpoint.held
        let transactionsCount: Int = try bench.purge { try bench.expectConsistent() }
        #expect(transactionsCount > 5)
        #expect(try bench.content() == expected)
        #expect(bench.checkpoint.tally.sketch == clean.checkpoint.tally.sketch)
        #expect(bench.checkpoint.late == clean.checkpoint.late && !clean.checkpoint.late.isEmpty)
        #expect(try bench.state.heldSet().0 == held)
        let mentions: [[UInt8]] = try bench.rows(bench.state.tables.meta).filter {
            Data($0).range(of: Data(record(4, of: purged).bytes)) != nil
        }
        #expect(mentions.isEmpty, "`meta` still has a consent of the tenant")
    }

    @Test("a purge during the walk that reads the sketch leaves the right cells")
    func duringWalk() throws {
        let (bench, clean) = (try prepared(), try prepared(hasTenant: false))
        bench.checkpoint.tally.distrust()
        try bench.purge { _ = try bench.checkpoint.walk(limit: 7) }
        while try bench.checkpoint.walk(limit: 100) {}
        #expect(bench.checkpoint.tally.sketch == clean.checkpoint.tally.sketch)
        #expect(bench.checkpoint.tally.verdict == true)
    }

    @Test("without the order in the state, nothing is deleted or dropped")
    func withoutOrder() throws {
        let bench: PurgeBench = try PurgeBench()
        try bench.merge(story(of: purged))
        let before: [String: [[UInt8]]] = try bench.content()
        #expect(try bench.purge() == 0)
        #expect(try bench.content() == before)
        try bench.merge([suppress(900, dot(1, node: 95))])
        #expect(try bench.target(of: dot(1, node: 95)) == .mark(key(900)))
    }

    @Test("the order alone drops nothing: the node has to say that its workers know it")
    func beforeWorkersKnow() throws {
        let bench: PurgeBench = try prepared()
        try bench.merge([suppress(900, dot(1, node: 95))])
        #expect(try bench.target(of: dot(1, node: 95)) == .mark(key(900)))
    }

    @Test("a late write leaves its ID, which leads to the order, and no content")
    func lateWrites() throws {
        let bench: PurgeBench = try prepared()
        try bench.purge()
        let before: [String: [[UInt8]]] = try bench.content()
        let late: [Change] = story(of: purged, epoch: 2)
        try bench.merge(late)
        #expect(try bench.content() == before)
        try bench.expectConsistent()
        for change in late {
            #expect(change.isNote || bench.checkpoint.held.contains(change.dot))
            let target: DotTarget? = try bench.target(of: change.indexedDots[0])
            #expect(target == DotTarget(of: order))
        }
    }

    @Test("counts, history and settings from peers are dropped for this tenant only")
    func repaired() throws {
        let bench: PurgeBench = try prepared()
        try bench.purge()
        let purge: Purge = bench.checkpoint.purge
        for tenant in [purged] + others {
            let before: [String: [[UInt8]]] = try bench.content()
            let count: CountRow = CountRow(tag: Array("sale".utf8), of: tenant, day: 1)
            _ = try purge.filtered(CountChange.merge([count])).run(bench.state, nowMillis: 1)
            let position: [UInt8] = [1] + record(77, of: tenant).bytes
            let row: HistoryRow = HistoryRow(position: position, value: Array(0..<12))
            let rows: HistoryChange = .merge(ticket: 1, [row], isDry: false) { offered, _ in
                (offered, HistoryCounts())
            }
            let name: String = "pages/\(hexText(tenant.raw))"
            let setting = try #require(register(name, dot(1), generation: 1, value: "{}").register)
            for change in [rows, .settings(.add([setting])), .settings(.rewrite([setting]))] {
                _ = try purge.filtered(change).run(bench.state)
            }
            let changed: [String] = try bench.content().filter { before[$0.key] != $0.value }.map(
                \.key
            )
            #expect(
                changed.sorted() == (tenant == purged ? [] : ["counts", "evidence", "registers"])
            )
        }
    }

    @Test("only the tenant's index entries are replaced, and each by the order")
    func index() throws {
        let bench: PurgeBench = try prepared()
        try bench.purge()
        var reader = try ReadTransaction(bench.state)
        try reader.renew()
        let entries: [(Dot, DotTarget)] = try reader.indexPage(after: nil)
        let isDue: Bool = try reader.dueIndexSweep() != nil
        #expect(isDue && entries.count > 200)
        for (dot, target) in entries {
            let change: Change? = bench.checkpoint.purge.orders.replacement(of: target, at: dot)
            #expect(change?.body == (dot.origin.node.raw == purged.raw ? order.body : nil))
        }
    }

    @Test("a corrupt record is deleted with what was set aside for it, and reported as damage")
    func corruptRecord() throws {
        let (bench, clean) = (try prepared(), try prepared(hasTenant: false))
        let transaction = try WriteTransaction(bench.state.environment)
        var unsealed: Record = Record()
        unsealed.begin { $0 = key(1).bytes }
        try transaction.put(unsealed, in: bench.state.tables.marks)
        try transaction.commit()
        try bench.merge([suppress(1, dot(1, node: 95))])
        #expect(try bench.rows(bench.state.tables.aside).count == 1)
        try bench.purge()
        #expect(try bench.content() == clean.content())
        while try bench.checkpoint.walk(limit: 100) {}
        #expect(bench.checkpoint.tally.isDoubted)
        #expect(bench.checkpoint.tally.sketch == clean.checkpoint.tally.sketch)
    }

    @Test(
        "a key that is out of order neither stops the purge nor ends it early",
        arguments: [0, 8],
        [0x00, 0xFF] as [UInt8]
    )
    func corruptKey(offset: Int, byte: UInt8) throws {
        let bench: PurgeBench = try prepared()
        let tables: StateTables = bench.state.tables
        func own(_ table: Table) throws -> [[UInt8]] {
            try bench.rows(table).filter { $0.starts(with: purged.key) }
        }
        let file: URL = URL(fileURLWithPath: bench.scratch.path + "/state.mdb")
        for table in [tables.marks, tables.evidence] {
            let rows: [[UInt8]] = try own(table)
            let row: [UInt8] = Array(rows[rows.count / 2].prefix(MarkKey.encodedBytes))
            let handle: FileHandle = try FileHandle(forUpdating: file)
            let content: Data = try Data(contentsOf: file)
            var start: Int = 0
            while let found = content.range(of: Data(row), in: start..<content.count) {
                try handle.seek(toOffset: UInt64(found.lowerBound + offset))
                try handle.write(contentsOf: [UInt8](repeating: byte, count: 8))
                start = found.upperBound
            }
            #expect(try own(table) != rows)
        }
        let other = try bench.rows(tables.marks).filter { $0.starts(with: others[1].key) }
        try bench.purge()
        #expect(try own(tables.marks).isEmpty && own(tables.evidence).isEmpty)
        #expect(try bench.rows(tables.marks).filter { $0.starts(with: others[1].key) } == other)
    }

    @Test("an order that an earlier release's restore has rewritten still counts")
    func rewrittenOrder() throws {
        let bench: PurgeBench = try prepared()
        let name: String = String(decoding: PurgeOrders.order(for: others[0]).name, as: UTF8.self)
        try bench.merge([register(name, dot(1, node: 94), generation: 1 << 40, value: "")])
        try bench.checkpoint.beginPurge(of: [others[0]])
        #expect(bench.checkpoint.purge.pending == [others[0]])
    }

    @Test("a transaction that the disk refuses changes nothing, and is repeated")
    func fullDisk() throws {
        let (bench, clean) = (try prepared(), try prepared(hasTenant: false))
        try bench.checkpoint.beginPurge(of: [purged])
        let fault = try WriteFault(bench.state.environment, path: "/dev/full", flags: O_RDWR)
        #expect(throws: StorageError.full) { _ = try bench.checkpoint.purgeRows() }
        fault.restore()
        try bench.expectConsistent()
        try bench.purge()
        #expect(try bench.content() == clean.content())
    }

    @Test("after a start, the replay drops late writes, and remaining rows are found again")
    func restart() throws {
        let scratch: Scratch = try Scratch()
        let first: [Change] = story(of: purged) + story(of: others[0]) + [order]
        let last: UInt64 = UInt64(first.count)
        do {
            let recorder: Recorder = Recorder()
            let store: Store = try scratch.open(recorder).store
            store.adopt(sketchKey)
            #expect(store.append(LogBatch(firstSequence: 1, changes: first)))
            #expect(recorder.waitCommitted(last))
            store.requestCheckpoint()
            #expect(recorder.waitCheckpointed(last))
            let late: Change = suppress(900, dot(1, node: 95))
            #expect(store.append(LogBatch(firstSequence: last + 1, changes: [late])))
            #expect(recorder.waitCommitted(last + 1))
            _ = store.close(deadlineMillis: 0)
        }
        for hasRows in [true, false] {
            let recorder: Recorder = Recorder()
            let opened: Opened = try scratch.open(recorder)
            #expect(opened.damage.isEmpty && opened.heldSet.contains(dot(1, node: 95)))
            #expect(try opened.suppresses(1) == hasRows)
            #expect(try !opened.suppresses(900))
            opened.store.purge([purged, others[0]])
            #expect(recorder.wait { if case .purged([purged], _) = $0 { true } else { false } })
            let marks: [[UInt8]] = try opened.state.rows(opened.state.tables.marks)
            #expect(marks.count == 61 && marks.allSatisfy { $0.starts(with: others[0].key) })
            _ = opened.store.close(deadlineMillis: 30_000)
        }
    }
}
