// A node counts the same opt-outs whether it receives writes, merged records or history rows.

import Suppression
import Testing

@testable import Storage

private func time(_ seconds: UInt64) -> HybridTime { HybridTime(raw: (seconds * 1_000) << 16) }

private func click(_ seconds: UInt64, node: UInt64 = 1, isFirst: Bool = true) -> Change {
    let one = SuppressingDot(
        dot: dot(seconds, node: node),
        time: time(seconds),
        source: .oneClick,
        label: CountLabel(isFirst: isFirst)
    )
    return Change(dot: one.dot, time: one.time, body: .suppress(key(1), one))
}

private func resubscribe(_ seconds: UInt64, _ dots: Dot...) -> Change {
    let body: Change.Body = .consent(key(1), covers: dots, evidence: [1])
    return Change(dot: dot(seconds, node: 9), time: time(seconds), body: body)
}

/// The record that a pull brings instead of these writes.
private func pulled(_ changes: [Change]) -> Change {
    var mark = Mark()
    for change in changes { mark.merge(change.mark(0)) }
    return .note(.merged(Merged(.mark(key(1), mark), dots: changes.map(\.dot))))
}

private final class CountingNode {
    let state: StateFile
    private let scratch: Scratch
    private let opening: Opening
    var checkpoint: Checkpoint

    init(_ changes: [Change]) throws {
        scratch = try Scratch()
        opening = try Opening.begin(scratch.path, lazyOptions)
        state = opening.state
        checkpoint = Checkpoint(state, watermark: 0, held: HeldSet(), wallMillis: { 10_000 })
        for change in changes { try merge([change]) }
    }

    /// Raises the state from format 7, in which retention left no trace.
    func migrate() throws {
        let transaction = try WriteTransaction(state.environment)
        try transaction.delete(MetaName.countsExpired.key, in: state.tables.meta)
        try transaction.migrate(from: 7, nowMillis: 10_000, state.tables)
        try transaction.commit()
    }

    func merge(_ changes: [Change]) throws {
        let first: UInt64 = checkpoint.watermark + 1
        let logged = changes.enumerated().map {
            LoggedChange(sequence: first + UInt64($0.offset), change: $0.element)
        }
        try checkpoint.merge(logged[...], through: first + UInt64(changes.count) - 1)
    }

    func repair(from peer: CountingNode) throws {
        let offered = try peer.rows(peer.state.tables.history).map {
            HistoryRow(position: [0] + $0.key, value: $0.value)
        }
        let change: HistoryChange = .merge(ticket: 1, offered, isDry: false) { rows, _ in
            (rows, HistoryCounts())
        }
        _ = try change.run(state)
    }

    func count() throws -> UInt64 {
        try rows(state.tables.counts).reduce(0) { $0 + CountValue($1.value).own }
    }

    func clear(_ table: Table) throws {
        let all = try rows(table)
        let transaction = try WriteTransaction(state.environment)
        for row in all { try transaction.delete(row.key, in: table) }
        try transaction.commit()
    }

    func rows(_ table: Table) throws -> [(key: [UInt8], value: [UInt8])] {
        var found: [(key: [UInt8], value: [UInt8])] = []
        func take(_ key: Span<UInt8>, _ value: Span<UInt8>) {
            found.append((key.copied, Array(value.copied.dropLast(8))))
        }
        let snapshot = try Snapshot(state.environment)
        let cursor = try snapshot.cursor(table)
        var isThere: Bool = try cursor.first(take)
        while isThere { isThere = try cursor.next(take) }
        return found
    }
}

private let stories: [(writes: [Change], count: UInt64)] = [
    ([click(1), click(2, isFirst: false), click(3, isFirst: false)], 1),
    ([click(1), click(2, node: 2), click(3, isFirst: false)], 1),
    ([click(1), click(2), resubscribe(3, dot(2))], 1),
    ([click(1), click(2, node: 2), resubscribe(3, dot(1), dot(2, node: 2))], 1),
    ([click(1), resubscribe(2, dot(1)), click(3), click(4, isFirst: false)], 2),
    ([click(1), resubscribe(2, dot(1)), click(3, node: 2), resubscribe(4, dot(3, node: 2))], 2),
]

@Suite("counts heal with the data")
struct CountHealingTests {
    @Test("an outage from any write on ends with the same count", arguments: 0..<6, [false, true])
    func outage(story: Int, isHistoryAhead: Bool) throws {
        let (writes, count) = stories[story]
        let peer = try CountingNode(writes)
        #expect(try peer.count() == count)
        for seen in writes.indices {
            let node = try CountingNode(Array(writes.prefix(seen)))
            if isHistoryAhead { try node.repair(from: peer) }
            try node.merge([pulled(writes)])
            try node.repair(from: peer)
            #expect(try node.count() == count, "after \(seen) writes")
            try node.merge(writes)
            try node.clear(node.state.tables.history)
            try node.repair(from: peer)
            #expect(try node.count() == count, "after a replay and the loss of the history")
        }
        try peer.clear(peer.state.tables.counts)
        try peer.state.recount()
        #expect(try peer.count() == count, "after a restore")
    }

    @Test("a first click counts although its repeat arrived before it", arguments: [1, 2])
    func overtaken(origin: Int) throws {
        let node = try CountingNode([click(2, node: UInt64(origin), isFirst: false), click(1)])
        #expect(try node.count() == 1)
    }

    @Test(
        "a click that retention deleted does not count again",
        arguments: [false, true],
        [false, true]
    )
    func expired(isMigrated: Bool, isPulled: Bool) throws {
        let writes = [click(1), resubscribe(2, dot(1))]
        let node = try CountingNode(writes)
        var expiry = Expiry(horizons: [person(1).tenant: [.unsubscribe: 9_000]])
        _ = try expiry.step(node.state, limit: 9)
        #expect(try node.rows(node.state.tables.events).isEmpty)
        if isMigrated { try node.migrate() }
        if isPulled { try node.merge([pulled([click(1)])]) }
        try node.repair(from: try CountingNode(writes))
        #expect(try node.count() == 1)
    }

    @Test("after the upgrade, repair counts a click that is still in effect")
    func inEffect() throws {
        let writes = [click(1), click(2, isFirst: false)]
        let node = try CountingNode([pulled(writes)])
        try node.migrate()
        try node.repair(from: try CountingNode(writes))
        #expect(try node.count() == 1)
    }

    @Test("after the upgrade, a pulled click counts although its removal arrived before it")
    func removedBeforePull() throws {
        let node = try CountingNode([click(1), resubscribe(2, dot(1))])
        try node.migrate()
        try node.merge([resubscribe(12, dot(11))])
        for _ in 0..<2 {
            try node.merge([pulled([click(11)])])
            #expect(try node.count() == 2)
        }
    }

    @Test("a click that raced with one whose history row is damaged does not count")
    func damaged() throws {
        let node = try CountingNode([click(1), click(3, isFirst: false)])
        var unsealed = Record()
        unsealed.begin { $0 = key(1).bytes + dot(1).key }
        let transaction = try WriteTransaction(node.state.environment)
        try transaction.put(unsealed, in: node.state.tables.history)
        try transaction.commit()
        try node.merge([click(2, node: 2)])
        #expect(try node.count() == 1)
    }

    @Test("a click that a long history left out does not count again")
    func longHistory() throws {
        let node = try CountingNode([])
        try node.merge((UInt64(1)...40).map { click($0, isFirst: $0 == 39) })
        try node.merge([pulled([click(39)])])
        #expect(try node.count() == 1)
    }

    @Test("a click that an erasure deleted does not count again, nor does one that raced with it")
    func erased() throws {
        let one = SuppressingDot(dot: dot(5), time: time(5), source: .api)
        let erasure = Change(dot: one.dot, time: one.time, body: .suppress(person(1).erasure, one))
        let node = try CountingNode([click(1), click(3, isFirst: false), erasure])
        try node.merge([click(2, node: 2)])
        try node.merge([click(1)])
        #expect(try node.count() == 1)
    }
}
