// Two nodes compare their history through encoded messages, with tables in memory.

import Cluster
import Suppression
import Testing

private final class MemoryNode: HistoryTables {
    var machine: HistoryRepair = HistoryRepair()
    /// Ascending.
    var rows: [HistoryRow]
    var committed: HeldSet = HeldSet()
    var checkpointed: HeldSet = HeldSet()
    var fromMillis: UInt64 = 100
    var isFull: Bool = false

    init(_ rows: [HistoryRow]) { self.rows = rows }

    private func index(of position: [UInt8]) -> Int {
        var (low, high): (Int, Int) = (0, rows.count)
        while low < high {
            let middle: Int = (low + high) / 2
            if rows[middle].position.lexicographicallyPrecedes(position) {
                low = middle + 1
            } else {
                high = middle
            }
        }
        return low
    }

    private func read(_ range: HistoryRange, count: Int) -> (rows: [HistoryRow], end: [UInt8]) {
        let all = rows[index(of: range.start)..<index(of: range.end)]
        return (Array(all.prefix(count)), all.dropFirst(count).first?.position ?? range.end)
    }

    func historySummary(
        of range: HistoryRange,
        rowsCount: Int
    ) -> (summary: HistorySummary, hasDamage: Bool) {
        let found = read(range, count: rowsCount)
        var digest: UInt64 = 0
        for row in found.rows {
            let bytes: [UInt8] = row.position + row.value
            digest &+= SipHash.checksum.hash(bytes.span)
        }
        let part = HistoryRange(start: range.start, end: found.end)
        return (HistorySummary(range: part, count: found.rows.count, digest: digest), false)
    }

    func historyRows(
        in range: HistoryRange,
        bytes: Int
    ) -> (rows: [HistoryRow], end: [UInt8], hasDamage: Bool) {
        let found = read(range, count: bytes / 88 + 1)
        return (found.rows, found.end, false)
    }

    func checkpointedWrites() -> HeldSet { checkpointed }

    func historyFromMillis() -> UInt64? { fromMillis }

    func merge(_ offered: [HistoryRow], isDry: Bool) -> HistoryCounts? {
        guard !isFull else { return nil }
        var counts: HistoryCounts = HistoryCounts()
        for row in offered {
            let at: Int = index(of: row.position)
            guard at == rows.count || rows[at] != row else { continue }
            counts.missing += 1
            counts.written += 1
            if !isDry { rows.insert(row, at: at) }
        }
        return counts
    }
}

private struct HistoryPair {
    let nodes: [MemoryNode]
    var bytes: Int = 0
    var losesMessages: Bool = false

    init(_ first: [HistoryRow], _ second: [HistoryRow]) {
        nodes = [MemoryNode(first), MemoryNode(second)]
    }

    /// The first node compares; `each` is called before every turn of 10 ms.
    mutating func compare(
        isDry: Bool = false,
        rowsCount: Int? = nil,
        each: (Int) -> Void = { _ in }
    ) throws -> HistoryComparison {
        nodes[0].machine.begin(with: NodeID(raw: 1), isDry: isDry, rowsCount: rowsCount)
        var result: HistoryComparison?
        for turn in 0..<10_000 where result == nil {
            each(turn)
            for (at, node) in nodes.enumerated() {
                let now: UInt64 = UInt64(turn) * 10_000_000
                for effect in node.machine.work(
                    node,
                    committed: node.committed,
                    now: RunningTime(nanos: now)
                ) {
                    if case .report(let report) = effect { result = report }
                    try execute(effect, at: at)
                }
            }
        }
        return try #require(result)
    }

    private mutating func execute(_ effect: HistoryEffect, at: Int) throws {
        let node: MemoryNode = nodes[at]
        switch effect {
        case .send(_, let number, let message):
            var out: [UInt8] = []
            Message.history(number, message).encode(into: &out)
            bytes += out.count
            let decoded = try Message(decoding: out.span)
            #expect(decoded == .history(number, message))
            if losesMessages { return }
            nodes[1 - at].machine.received(message, number: number, from: NodeID(raw: UInt64(at)))
        case .checkpoint: node.checkpointed = node.committed
        case .merge(let ticket, let rows, let isDry):
            let counts: HistoryCounts? = node.merge(rows, isDry: isDry)
            node.machine.merged(ticket: ticket, counts)
        case .extend(let from, let to): if node.fromMillis == from { node.fromMillis = to }
        case .deleteDamaged, .again, .report: break
        }
    }
}

struct HistoryRepairTests {
    private let all: [HistoryRow] = (1...5_000).map { HistoryRows($0).consent(1, at: 10) }

    private func without(every step: Int, from first: Int) -> [HistoryRow] {
        all.enumerated().filter { $0.offset % step != first }.map(\.element)
    }

    @Test("equal tables cost one summary for each 1,024 rows")
    func equal() throws {
        var pair = HistoryPair(all, all)
        let result = try pair.compare()
        #expect(result.isEqual && result.differences == 0 && pair.bytes < 1_000)
    }

    @Test("a dry run counts exactly what a repair then copies", arguments: [1, 7, 1_000])
    func exact(step: Int) throws {
        let (fewer, other) = (without(every: step, from: 0), without(every: step, from: 3))
        for (first, second) in [(fewer, other), (other, fewer)] {
            var pair = HistoryPair(first, second)
            let dry = try pair.compare(isDry: true)
            #expect(!dry.isEqual && pair.nodes[0].rows == first && pair.nodes[1].rows == second)
            #expect(Int(dry.here.missing) == all.count - first.count)
            #expect(Int(dry.there.missing) == all.count - second.count)
            let real = try pair.compare()
            #expect(real.isEqual && real.differences == dry.differences)
            #expect(pair.nodes.allSatisfy { $0.rows == all })
        }
    }

    @Test("a row whose write arrives later is in flight; if it never does, the count is uncertain")
    func inFlight() throws {
        for (ahead, arrives) in [(0, true), (1, true), (0, false), (1, false)] {
            var pair = HistoryPair([], [])
            let (writer, follower) = (pair.nodes[ahead], pair.nodes[1 - ahead])
            writer.rows = [all[0]]
            _ = writer.committed.insert(HistoryRows.dot(1))
            let result = try pair.compare(isDry: true) { turn in
                guard turn == 500, arrives else { return }
                (follower.rows, follower.committed) = (writer.rows, writer.committed)
            }
            #expect(result.differences == (arrives ? 0 : 1))
            #expect(result.failure == (arrives ? nil : .incomplete))
        }
    }

    @Test("partial comparisons continue where the last one stopped")
    func partial() throws {
        var pair = HistoryPair(all, without(every: 100, from: 99))
        var found: [UInt64] = []
        for _ in 0..<3 { found.append(try pair.compare(rowsCount: 2_000).differences) }
        #expect(found == [20, 20, 10] && pair.nodes[1].rows == all)
    }

    @Test("a history is complete from the peer's time only after all rows of all writes came")
    func completeness() throws {
        var pair = HistoryPair(all, all)
        pair.nodes[1].fromMillis = 50
        _ = try pair.compare(isDry: true)
        _ = try pair.compare(rowsCount: 1_000)
        _ = pair.nodes[0].committed.insert(HistoryRows.dot(1))
        _ = try pair.compare()
        #expect(pair.nodes[0].fromMillis == 100)
        pair.nodes[1].committed = pair.nodes[0].committed
        _ = try pair.compare()
        #expect(pair.nodes[0].fromMillis == 50)
    }

    @Test("a full disk, silence and a closed connection are failures, never equality")
    func failures() throws {
        for (first, second) in [([all[0]], []), ([], [all[0]])] as [([HistoryRow], [HistoryRow])] {
            var pair = HistoryPair(first, second)
            for node in pair.nodes { node.isFull = true }
            #expect(try pair.compare().failure == .storage)
        }
        var pair = HistoryPair([], [])
        pair.losesMessages = true
        #expect(try pair.compare().failure == .silent)
        let node: MemoryNode = pair.nodes[0]
        let closed = try pair.compare { if $0 == 5 { node.machine.unlinked(NodeID(raw: 1)) } }
        #expect(closed.failure == .unreachable && !closed.isEqual)
    }
}
