// Stories of readers that go from node to node: what a cursor says, and where another node goes on.

import Suppression
import Testing

@testable import Cluster

private func origin(_ node: UInt64, epoch: UInt64 = 1) -> Origin {
    Origin(node: NodeID(raw: node), epoch: Epoch(raw: epoch))
}

private func held(_ writes: [UInt64: UInt64]) -> HeldSet {
    var set = HeldSet()
    for (node, last) in writes {
        set.insert(SequenceInterval(first: 1, last: last), of: origin(node))
    }
    return set
}

private let voters = VoterSet(
    generation: 1,
    slots: (1...3).map {
        VoterSlot(name: "n\($0)", node: NodeID(raw: $0), lowestEpoch: Epoch(raw: 1), zone: "z\($0)")
    }
)

private func said(_ all: HeldSet, counter: UInt64 = 1) -> Cluster.Confirmation {
    Cluster.Confirmation(
        nonce: Nonce(high: 0, low: 0),
        generation: 1,
        since: 0,
        counter: counter,
        delta: all
    )
}

@Suite struct FeedTests {
    @Test("a cursor reads back, and only the life that said it takes its line")
    func cursors() throws {
        let cut = CutName(voter: 4_194_303, count: 1 << 39)
        for sequence in [7, 1 << 32 + 5, 1 << 33] as [UInt64] {
            let line = FeedLine(sequence: sequence, nth: 1_023)
            let cursor = FeedCursor(cut: cut, line: line, of: origin(1))
            let read = try #require(FeedCursor(text: Array(cursor.text.utf8)))
            #expect(read == cursor)
            #expect(read.line(in: origin(1), through: sequence) == line)
            #expect(read.line(in: origin(1), through: sequence + 1 << 31) == line)
            #expect(read.line(in: origin(1), through: sequence - 1) == nil, "not said yet")
            #expect(read.line(in: origin(1, epoch: 2), through: sequence) == nil)
            #expect(read.line(in: origin(2), through: sequence) == nil)
        }
        let place = PersonPlace(person: 1 << 50 - 1, nth: 3)
        let state = FeedCursor(cut: cut, place: .state(place))
        #expect(FeedCursor(text: Array(state.text.utf8)) == state)
        let numbers = state.text.split(separator: "-").compactMap { Int64($0) }
        #expect(numbers.count == 2, "Redis clients read signed numbers")
        for text in [
            "", "1", "-", "1-", "-1", "1-2-3", "a-b", "0-5", "1-9223372036854775808", "1- 2",
        ] {
            #expect(FeedCursor(text: Array(text.utf8)) == nil, "\(text)")
        }
    }

    @Test("a row is whole when this node has all that the voter had, and begins where that lacked")
    func rows() throws {
        var cutter = FeedCutter(own: origin(9), cuts: FeedCuts())
        func settle(_ have: HeldSet, through: UInt64, late: [Dot] = []) -> Bool {
            cutter.settle(held: have, through: through, late: late, among: voters, nowMillis: 1)
        }
        _ = settle(held([1: 5]), through: 10)
        _ = settle(held([1: 8]), through: 13)
        cutter.heard(said(held([1: 6, 2: 2])), by: origin(1))
        let consent = Dot(origin: origin(2), sequence: 2)
        let changed = [
            settle(held([1: 8]), through: 13),  // writes of node 2 are missing here
            settle(held([1: 8, 2: 2]), through: 15, late: [consent]),
            settle(held([1: 8, 2: 2]), through: 16),
        ]
        #expect(changed == [false, false, true])
        let row = try #require(cutter.cuts.rows.first)
        #expect(row.name == CutName(origin(1), held([1: 6, 2: 2])))
        #expect((row.low, row.high) == (10, 16), "7 and 8 of node 1 came behind line 10")

        let cuts = cutter.cuts
        #expect(cuts.known(through: 15, nowMillis: 2) == nil)
        #expect(cuts.known(through: 16, nowMillis: 2) == row)
        #expect(cuts.find(CutName(voter: row.name.voter, count: 9)) == row, "nothing beyond it")
        #expect(cuts.find(CutName(voter: row.name.voter, count: 7)) == nil)
        #expect(cuts.find(CutName(voter: row.name.voter &+ 1, count: 9)) == nil)
    }

    @Test("marks of a pull that is not whole are no place to begin")
    func looseMarks() {
        var cutter = FeedCutter(own: origin(1), cuts: FeedCuts())
        cutter.brought([Dot(origin: origin(2), sequence: 3)])
        func settle(_ have: HeldSet, through: UInt64) -> Bool {
            cutter.settle(held: have, through: through, late: [], among: voters, nowMillis: 1)
        }
        let changed = [
            settle(held([1: 5]), through: 10), settle(held([1: 5, 2: 3]), through: 11),
        ]
        #expect(changed == [false, true])
        #expect(cutter.cuts.rows.map(\.low) == [11])
    }

    @Test("a consent is safe once a majority has it, this node included where it votes")
    func safety() {
        var cutter = FeedCutter(own: origin(1), cuts: FeedCuts())
        let consent = Dot(origin: origin(1), sequence: 4)
        let mine = held([1: 4])
        #expect(!cutter.isSafe(consent, held: mine, among: voters))
        cutter.heard(said(held([1: 3])), by: origin(2))
        #expect(!cutter.isSafe(consent, held: mine, among: voters))
        cutter.heard(said(held([1: 4]), counter: 2), by: origin(2))
        #expect(cutter.isSafe(consent, held: mine, among: voters))
        let edge = FeedCutter(own: origin(9), cuts: cutter.cuts)
        #expect(!edge.isSafe(consent, held: mine, among: voters), "an edge node has no vote")
    }

    @Test("rows thin out with their age, and neighbours stay within a sixteenth of it")
    func thinning() {
        var cuts = FeedCuts()
        let quarter: UInt64 = 250
        let count: UInt64 = 20_000
        for n in 1...count {
            let name = CutName(voter: 1, count: n)
            cuts.add(FeedCut(name, low: n, high: n, millis: n * quarter))
        }
        #expect(cuts.rows.count < 400)
        #expect(cuts.rows.first?.low == 1)
        let now = count * quarter
        for (older, newer) in zip(cuts.rows, cuts.rows.dropFirst()) where newer.low < count - 64 {
            #expect((newer.millis - older.millis) * 8 <= now - older.millis + 8 * quarter)
        }
        var bytes: [UInt8] = []
        cuts.encode(into: &bytes)
        #expect(FeedCuts(decoding: bytes, from: 0, through: count) == cuts)
        let later = FeedCuts(decoding: bytes, from: 100, through: count - 1)
        #expect(later.rows == cuts.rows.filter { $0.low >= 100 && $0.high < count })
        #expect(FeedCuts(decoding: [1, 2], from: 0, through: count).rows.isEmpty)
    }
}
