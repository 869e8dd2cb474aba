// What one reader is told, on a real store: nobody is left out, whatever cursor it brings.

import Cluster
import Foundation
import Storage
import Suppression
import Testing

@testable import ChangeFeed
@testable import Node
@testable import NodeShared

private let own = Origin(node: NodeID(raw: 1), epoch: Epoch(raw: 1))
private let tenant = TenantID(raw: 7)
private let now = Instant(bootNanos: 9_000_000_000, wallMillis: 1_700_000_000_000)
private let time = HybridTime(raw: 1_700_000_000_000 << 16)
private let peopleCount: UInt64 = 512

private func dot(_ sequence: UInt64) -> Dot { Dot(origin: own, sequence: sequence) }

private func recipient(_ n: UInt64) -> Recipient { Recipient(high: n << 40, low: n) }

/// A list of people: one write.
private let list = Change(
    dot: dot(1),
    time: time,
    body: .list(
        SuppressionList(
            tenant: tenant,
            scope: .tenant,
            reason: .unsubscribe,
            source: .imported,
            recipients: (1...peopleCount).map(recipient)
        )
    )
)

private func optOut(_ sequence: UInt64, of tenant: TenantID = tenant) -> FeedChange {
    let person = Person(tenant: tenant, recipient: recipient(peopleCount + sequence))
    let key = MarkKey(person: person, scope: .tenant, reason: .unsubscribe)
    let suppression = SuppressingDot(dot: dot(sequence), time: time, source: .page)
    return FeedChange(
        sequence: sequence,
        change: Change(dot: dot(sequence), time: time, body: .suppress(key, suppression))
    )
}

private func cut(_ count: UInt64, at sequence: UInt64) -> FeedCut {
    FeedCut(CutName(voter: 1, count: count), low: sequence, high: sequence, millis: 1)
}

/// A serving loop that follows from `after` on.
private func feed(
    after: UInt64,
    _ changes: [FeedChange] = [],
    cuts: [FeedCut]
) -> LoopFeed {
    var rows = FeedCuts()
    for row in cuts { rows.add(row) }
    let through = changes.last?.sequence ?? after
    var feed = LoopFeed()
    feed.take(
        FeedNews(
            own: own,
            after: after,
            changes: changes,
            refsBefore: 0,
            through: through,
            late: [:],
            cuts: rows,
            newestCut: rows.known(through: through, nowMillis: now.wallMillis),
            asOfNanos: now.bootNanos
        )
    )
    return feed
}

@Suite struct FeedReaderTests {
    /// Runs on a store whose state has the list as its first write, and these after it.
    private func withList(
        then more: [FeedChange] = [],
        _ body: (inout View, Store) throws -> Void
    ) throws {
        let isThere = DispatchSemaphore(value: 0)
        let changes = [list] + more.map(\.change)
        let ground = try Ground {
            guard case .checkpointed(let through, _, _, _) = $0 else { return }
            if through >= changes.count { isThere.signal() }
        }
        ground.opened.store.joined()
        #expect(ground.opened.store.append(LogBatch(firstSequence: 1, changes: changes)))
        #expect(isThere.wait(timeout: .now() + .seconds(30)) == .success)
        var view = try ground.view()
        try body(&view, ground.opened.store)
        view.close()
        try ground.end()
    }

    private func reader(_ start: FeedStart) -> FeedReader {
        FeedReader(start, tenant: tenant, stream: nil, nowNanos: now.bootNanos, feedEnd: 0)
    }

    /// All that is told until something else must happen.
    private func read(
        _ reader: inout FeedReader,
        _ feed: LoopFeed,
        _ view: inout View
    ) throws -> [ToldMark] {
        var told: [ToldMark] = []
        for _ in 0..<100 {
            var piece: [ToldMark] = []
            let progress = try reader.read(feed, &view, now: now, limit: 64, into: &piece)
            told += piece
            guard case .more = progress else { return told }
        }
        Issue.record("it goes on for ever")
        return told
    }

    @Test("somebody in the middle of a list hears of the rest from a loop that begins behind it")
    func restOfList() throws {
        try withList { view, _ in
            let line = FeedLine(sequence: 1, nth: 99)
            let cursor = FeedCursor(cut: CutName(voter: 1, count: 1), line: line, of: own)
            var reader = reader(.behind(cursor))
            let told = try read(&reader, feed(after: 1, cuts: [cut(1, at: 1)]), &view)
            #expect(told.map(\.key.person.recipient) == (101...peopleCount).map(recipient))
        }
    }

    @Test("somebody in the middle of a list that the feed forgets hears the present state")
    func forgottenList() throws {
        try withList { view, store in
            let feed = feed(after: 1, cuts: [cut(1, at: 1)])
            let stranger = CutName(voter: 2, count: 9)
            let line = FeedLine(sequence: 1, nth: 99)
            let start = FeedStart.behind(FeedCursor(cut: stranger, line: line, of: own))
            var reader = reader(start)
            var told: [ToldMark] = []
            while told.isEmpty {
                _ = try reader.read(feed, &view, now: now, limit: 64, into: &told)
            }
            store.trimFeed(through: 1)
            for _ in 0..<1_000 where try view.feedStart(of: tenant) == 0 {
                view.endTurn()
                usleep(10_000)
            }
            let first = try view.feedStart(of: tenant)
            #expect(first == 1)
            let rest = try read(&reader, feed, &view)
            #expect(rest.count == Int(peopleCount))
            var next = self.reader(start)
            let all = try read(&next, feed, &view)
            #expect(all.count == Int(peopleCount))
        }
    }

    @Test("whatever a cursor says, everybody behind it is told, and the node stays")
    func oddCursors() throws {
        try withList { view, _ in
            let feed = feed(after: 1, cuts: [cut(1, at: 1)])
            let stranger = CutName(voter: 2, count: 9)
            for nth in [0, 1, 1_022, 1_023] {
                let line = FeedLine(sequence: 0, nth: nth)
                let cursor = FeedCursor(cut: stranger, line: line, of: own)
                for start in [cursor, cursor.before] {
                    var reader = reader(.behind(start))
                    let told = try read(&reader, feed, &view)
                    #expect(told.count == Int(peopleCount), "\(start.text)")
                }
            }
            var random = SplitMix(seed: 1)
            /// Below 2^63, small ones as often as large ones.
            func number() -> UInt64 { (random.next() >> 1) >> (random.next() % 63) }
            for _ in 0..<300 {
                let text = "\(number() | 1)-\(number())"
                let cursor = try #require(FeedCursor(text: Array(text.utf8)))
                for start in [cursor, cursor.before] {
                    var reader = reader(.behind(start))
                    _ = try read(&reader, feed, &view)
                }
            }
        }
    }

    @Test("during the present state a cursor names what this node has, not what another one had")
    func stateOfAnother() throws {
        try withList { view, _ in
            let place = PersonPlace(person: PersonPlace.bits(of: recipient(500)), nth: 0)
            let cursor = FeedCursor(cut: CutName(voter: 1, count: 9), place: .state(place))
            var reader = reader(.behind(cursor))
            let told = try read(&reader, feed(after: 1, cuts: [cut(5, at: 1)]), &view)
            #expect(told.count == 12 && reader.cursor?.cut.count == 5)
            #expect(told.allSatisfy { $0.cursor.cut.count == 5 })
        }
    }

    @Test("one answer is enough to know the newest set, for whoever asks another node next")
    func newestSet() throws {
        try withList { view, _ in
            let line = FeedLine(sequence: 9, nth: 0)
            let life = Origin(node: NodeID(raw: 2), epoch: Epoch(raw: 1))
            let cursor = FeedCursor(cut: CutName(voter: 1, count: 1), line: line, of: life)
            let changes = (2...5).map { optOut($0) }
            let feed = feed(after: 1, changes, cuts: [cut(1, at: 1), cut(4, at: 4)])
            var reader = reader(.behind(cursor))
            let told = try read(&reader, feed, &view)
            #expect(told.map(\.cursor.cut.count) == [1, 1, 1, 4], "4 is not told before its line")
            #expect(reader.cursor?.cut.count == 4 && reader.isAhead)
        }
    }

    @Test("changes of other tenants cost a reader no more than a bounded look at a time")
    func others() throws {
        try withList { view, _ in
            let count = UInt64(NodeShared.Limits.feedLooksCount) + 2
            let others = (2...count).map { optOut($0, of: TenantID(raw: 8)) }
            let feed = feed(after: 1, others + [optOut(count + 1)], cuts: [cut(1, at: 1)])
            let place = FeedLine(through: 1)
            var reader = reader(.behind(FeedCursor(cut: cut(1, at: 1).name, line: place, of: own)))
            var told: [ToldMark] = []
            var pieces = 0
            while told.isEmpty, pieces < 9 {
                _ = try reader.read(feed, &view, now: now, limit: 64, into: &told)
                pieces += 1
            }
            #expect(pieces == 3, "its place, the others, its own")
        }
    }

    /// Who is told to a reader that had come to a line when its node stood still for a second, with
    /// four opt-outs behind the list.
    private func afterStall(at line: FeedLine) throws -> [Recipient] {
        let changes = (2...5).map { optOut($0) }
        let feed = feed(after: 1, changes, cuts: [cut(1, at: 1)])
        let before = Instant(bootNanos: now.bootNanos - 1_000_000_000, wallMillis: now.wallMillis)
        var reader = reader(.behind(FeedCursor(cut: cut(1, at: 1).name, line: line, of: own)))
        var told: [ToldMark] = []
        try withList(then: changes) { view, _ in
            _ = try reader.read(feed, &view, now: before, limit: 64, into: &told)
            #expect(told.isEmpty && reader.hasArrived)
            told = try read(&reader, feed, &view)
        }
        return told.map(\.key.person.recipient)
    }

    @Test("somebody who was kept waiting, and catches up in a turn, hears each opt-out once")
    func stalled() throws {
        let told = try afterStall(at: FeedLine(through: 1))
        #expect(told == (2...5).map { recipient(peopleCount + $0) })
    }

    @Test("somebody behind a list hears opt-outs in the first turn, and again after the list")
    func behindList() throws {
        let told = try afterStall(at: FeedLine(through: 0))
        let optOuts = (2...5).map { recipient(peopleCount + $0) }
        let listed = (1...peopleCount).map(recipient)
        #expect(told.prefix(64).filter(optOuts.contains) == optOuts)
        #expect(told.filter(listed.contains) == listed)
        #expect(told.count == listed.count + 8 && told.suffix(4) == optOuts[...])
    }

    @Test("while there is more to tell, an answer ends only where the next node goes on further")
    func ends() {
        let follower = Follower(
            tenant: tenant,
            principal: 1,
            form: .lines,
            reader: reader(.end),
            askedAt: .distantPast,
            endAt: RunningTime(nanos: 10)
        )
        let late = 11 + Limits.feedArrivalNanos
        func isOver(_ progress: FeedReader.Progress, _ isAhead: Bool, _ nanos: UInt64) -> Bool {
            follower.isOver(after: progress, isAhead: isAhead, now: RunningTime(nanos: nanos))
        }
        #expect(!isOver(.end, true, 9) && isOver(.end, false, 10))
        #expect(!isOver(.more, true, 10) && isOver(.more, true, late))
        #expect(!isOver(.more, false, late), "it would hear the same there")
        #expect(!isOver(.waits, false, 10) && isOver(.waits, false, late))
    }
}
