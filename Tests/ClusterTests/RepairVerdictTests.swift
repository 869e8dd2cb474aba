// Three nodes, two of which compare their marks while writes go on: what the verdict is.

import MarkShelf
import Suppression
import Testing

@testable import Cluster

/// One write, whose effect is a row.
private struct Write {
    let dot: Dot
    let row: RepairRow

    /// An opt-out of person `n`, or with `covering` a consent, taken by the node `at`.
    init(_ n: UInt64, at: UInt64 = 3, sequence: UInt64? = nil, covering: Write? = nil) {
        let person = Person(
            tenant: TenantID(raw: 7),
            recipient: Recipient(high: n &* 0x9E37_79B9_7F4A_7C15, low: n)
        )
        let scope = Scope(stream: StreamID(raw: 5), topic: .any)
        dot = Dot(origin: origin(at), sequence: sequence ?? n)
        let optOut = SuppressingDot(dot: dot, time: HybridTime(raw: 1), source: .oneClick)
        row = RepairRow(
            key: MarkKey(person: person, scope: scope, reason: .unsubscribe),
            mark: covering.map { Mark(covering: [$0.dot]) } ?? Mark(optOut)
        )
    }
}

private func origin(_ node: UInt64) -> Origin {
    Origin(node: NodeID(raw: node), epoch: Epoch(raw: 1))
}

private struct Member {
    var machine: Repair
    var shelf = MarkShelf()
    var held = HeldSet()
    var isUp = true
    var proved: [NodeID] = []
    var exchanged: [NodeID] = []
    var droppedCount = 0
}

/// Nodes 1, 2 and 3, at the indices 0, 1 and 2; messages travel as bytes.
private struct Trio {
    var members: [Member]
    var now: UInt64 = 1_000_000_000
    var reports: [RepairReport] = []
    /// Called before a node reads the marks behind some ids.
    var beforeLookUp: (inout Trio) -> Void = { _ in }
    /// Called at each tick.
    var atTick: (inout Trio) -> Void = { _ in }
    var gaps = RepairGaps()
    var lines = Lines()
    /// Lookups happen at the next tick, and not at once.
    var delaysLookUps = false
    private var lookUps: [(effect: RepairEffect, at: Int)] = []

    init(shared: UInt64 = 50, damaged: Int..., bug: SeededBugs.Bug? = nil) {
        let bugs = SeededBugs(bug.map { [$0] } ?? [])
        members = (0..<3).map {
            let node = NodeID(raw: UInt64($0 + 1))
            return Member(machine: Repair(own: node, isDamaged: damaged.contains($0), bugs: bugs))
        }
        for n in 1...shared { apply(Write(n), at: 0, 1, 2) }
    }

    mutating func apply(_ write: Write, at places: Int...) {
        for at in places {
            members[at].shelf.merge(write.row.key, write.row.mark)
            _ = members[at].held.insert(write.dot)
        }
    }

    /// Everybody holds the write, and this node has lost its effect.
    mutating func lose(_ write: Write, at loser: Int) {
        for at in 0..<3 where at != loser { apply(write, at: at) }
        _ = members[loser].held.insert(write.dot)
    }

    /// Runs from node 1 against node 2.
    mutating func run(isDry: Bool = true) throws -> RepairReport {
        reports = []
        try step(0, .asked(peer: NodeID(raw: 2), isDry: isDry))
        for _ in 0..<1_000 where reports.isEmpty {
            now += 100_000_000
            atTick(&self)
            let due = lookUps
            lookUps = []
            for (effect, at) in due {
                for (at, event) in try carryOut(effect, at) { try step(at, event) }
            }
            for at in 0..<2 { try step(at, .ticked) }
        }
        #expect(members.allSatisfy { $0.machine.conversationsCount == 0 })
        return try #require(reports.last)
    }

    private mutating func step(_ at: Int, _ event: RepairEvent) throws {
        var events = [(at, event)][...]
        while let (at, event) = events.popFirst() {
            let context = RepairContext(
                own: origin(UInt64(at + 1)),
                held: members[at].held,
                others: (0..<3).filter { $0 != at }.map {
                    (NodeID(raw: UInt64($0 + 1)), members[$0].isUp)
                },
                lines: lines
            )
            var effects: [RepairEffect] = []
            members[at].machine.step(
                event,
                in: context,
                now: RunningTime(nanos: now),
                into: &effects
            )
            for effect in effects {
                if case .lookUp = effect, delaysLookUps {
                    lookUps.append((effect, at))
                } else {
                    events += try carryOut(effect, at)
                }
            }
        }
    }

    private mutating func carryOut(_ effect: RepairEffect, _ at: Int) throws -> [(Int, RepairEvent)]
    {
        switch effect {
        case .freeze:
            let shelf = members[at].shelf
            return [(at, .frozen(shelf.sketch, marksCount: UInt64(shelf.marks.count)))]
        case .send(let id, let message):
            var out: [UInt8] = []
            Message.repair(id.number, message).encode(into: &out)
            #expect(out.count == message.encodedBytes)
            #expect(try Message(decoding: out.span) == .repair(id.number, message))
            let from = RepairID(peer: NodeID(raw: UInt64(at + 1)), number: id.number)
            return [(Int(id.peer.raw) - 1, .received(from, message))]
        case .lookUp(let id, let ids, let orChanged):
            beforeLookUp(&self)
            return [(at, .found(id, members[at].shelf.found(ids, orChanged: orChanged), gaps))]
        case .read(let id, let keys): return [(at, .read(id, members[at].shelf.read(keys)))]
        case .list(let id, let partition):
            return [(at, .listed(id, members[at].shelf.ids(of: partition)))]
        case .merge(let id, let rows):
            for row in rows { members[at].shelf.merge(row.key, row.mark) }
            return [(at, .stored(id))]
        case .again: return [(at, .turned)]
        case .proved(let node, let isAsked):
            #expect(isAsked == (at == 0))
            members[at].proved.append(node)
        case .exchanged(let node): members[at].exchanged.append(node)
        case .drop(let consents):
            members[at].shelf.drop(consents)
            members[at].droppedCount += consents.count
        case .report(let report): reports.append(report)
        }
        return []
    }
}

@Suite struct RepairVerdictTests {
    @Test("writes in flight are no differences", arguments: [nil, .cutNotAwaited] as [Bug?])
    func inFlight(bug: Bug?) throws {
        var trio = Trio(bug: bug)
        let (first, second) = (Write(101, at: 1), Write(102, at: 2))
        trio.apply(first, at: 0)
        trio.apply(second, at: 1)
        trio.atTick = {
            $0.apply(first, at: 1)
            $0.apply(second, at: 0)
        }
        let report = try trio.run()
        guard bug == nil else { return #expect(report.differences == 2) }
        #expect(report.isEqual && report.failure == nil)
        #expect(report.differences == 0 && report.inFlight == 2)
        #expect(trio.members[0].proved == [NodeID(raw: 2)])
        #expect(trio.members[1].proved == [NodeID(raw: 1)])
    }

    typealias Bug = SeededBugs.Bug

    @Test("lost records are counted exactly beside writes in flight", arguments: [1, 700], [0, 1])
    func lost(count: UInt64, loser: Int) throws {
        var trio = Trio()
        for n in 1_001...1_000 + count { trio.lose(Write(n), at: loser) }
        let late = Write(101)
        trio.apply(late, at: 1, 2)
        trio.atTick = { $0.apply(late, at: 0) }
        let dry = try trio.run()
        #expect(!dry.isEqual && dry.failure == nil && dry.differences == count)
        #expect(dry.inFlight == 1 && trio.members[0].proved.isEmpty)
        let mended = try trio.run(isDry: false)
        #expect(mended.isEqual && mended.differences == count)
        #expect((mended.pulled, mended.pushed) == (loser == 0 ? (count, 0) : (0, count)))
        #expect(trio.members[0].shelf.marks == trio.members[1].shelf.marks)
    }

    @Test("a lost consent is a difference, and a key that both lack something of is one")
    func consentAndBoth() throws {
        var trio = Trio()
        trio.lose(Write(1, sequence: 200, covering: Write(1)), at: 0)
        trio.lose(Write(2, at: 1), at: 0)
        trio.lose(Write(2, at: 2), at: 1)
        let report = try trio.run(isDry: false)
        #expect(report.isEqual && report.differences == 2 && report.inFlight == 0)
        #expect(report.pulled == 2 && report.pushed == 1)
    }

    @Test("the cut includes a third node that is ahead", arguments: [nil, .cutOfTwo] as [Bug?])
    func third(bug: Bug?) throws {
        var trio = Trio(bug: bug)
        // Node 2 has pulled the present record from node 3, and does not hold its write yet.
        let ahead = Write(101)
        trio.apply(ahead, at: 2)
        trio.members[1].shelf.merge(ahead.row.key, ahead.row.mark)
        trio.atTick = { $0.apply(ahead, at: 0, 1) }
        #expect(try trio.run().differences == (bug == nil ? 0 : 1))
    }

    @Test(
        "a loss is found in a record that changes meanwhile",
        arguments: [nil, .changedRecordsSkipped] as [Bug?]
    )
    func changed(bug: Bug?) throws {
        var trio = Trio(bug: bug)
        trio.lose(Write(101, at: 1), at: 1)
        trio.beforeLookUp = { $0.apply(Write(101, at: 2), at: 0, 1, 2) }
        #expect(try trio.run().differences == (bug == nil ? 1 : 0))
    }

    @Test("without the third node a difference is not certain, and is repaired all the same")
    func unreachable() throws {
        var trio = Trio()
        trio.members[2].isUp = false
        trio.lose(Write(101), at: 1)
        let dry = try trio.run()
        #expect(dry.failure == .incomplete && dry.missing == [NodeID(raw: 3)] && !dry.isEqual)
        let mended = try trio.run(isDry: false)
        #expect(mended.isEqual && mended.failure == nil && mended.pushed == 1)
    }

    @Test("writes that never arrive make the verdict unknown, with the node that holds them")
    func neverArrives() throws {
        var trio = Trio()
        trio.apply(Write(101, at: 2), at: 1)
        let report = try trio.run()
        #expect(report.failure == .incomplete && report.missing == [NodeID(raw: 2)])
        #expect(report.nanoseconds >= Limits.repairStallNanos)
        let again = try trio.run()
        #expect(again.failure == .incomplete && again.nanoseconds == 0, "it waits for them once")
    }

    @Test("a comparison waits longer for writes that a slow line delays", arguments: [0, 5, 8])
    func slowLine(lagSeconds: UInt64) throws {
        var trio = Trio()
        trio.apply(Write(101, at: 2), at: 1)
        let lagNanos = lagSeconds * 1_000_000_000
        trio.lines.measured(NodeID(raw: 2), lagNanos: lagNanos, roundTripNanos: nil)
        let arrival = trio.now + (lagSeconds == 8 ? 10_500_000_000 : 6_000_000_000)
        trio.atTick = { if $0.now == arrival { $0.apply(Write(101, at: 2), at: 0) } }
        #expect(try trio.run().isEqual == (lagSeconds > 0))
    }

    @Test("the cut is taken after the rows", arguments: [nil, .cutBeforeRows] as [Bug?])
    func lateWrite(bug: Bug?) throws {
        var trio = Trio(bug: bug)
        let (first, second) = (Write(101, at: 1), Write(101, at: 1, sequence: 102))
        trio.apply(first, at: 0)
        let began = trio.now
        trio.beforeLookUp = { $0.apply(second, at: 0) }
        trio.atTick = {
            if $0.now >= began + 1_000_000_000 { _ = $0.members[1].held.insert(first.dot) }
            if $0.now >= began + 2_000_000_000 { $0.apply(second, at: 1) }
        }
        trio.delaysLookUps = true
        #expect(try trio.run().differences == (bug == nil ? 0 : 1))
    }

    @Test("a lost consent is found", arguments: [nil, .judgedByWriteIDs] as [Bug?])
    func lostConsent(bug: Bug?) throws {
        var trio = Trio(bug: bug)
        trio.lose(Write(1, sequence: 200, covering: Write(1)), at: 0)
        #expect(try trio.run().differences == (bug == nil ? 1 : 0))
    }

    /// Node 1 is damaged, and has a consent that no write brought.
    private func withFalseConsent(bug: Bug? = nil) -> Trio {
        var trio = Trio(damaged: 0, bug: bug)
        let forged = Write(1, sequence: 200, covering: Write(1))
        trio.members[0].shelf.merge(forged.row.key, forged.row.mark)
        return trio
    }

    @Test(
        "a consent that only a damaged node has is dropped, and the opt-out returns",
        arguments: [nil, .falseConsentKept] as [Bug?]
    )
    func falseConsent(bug: Bug?) throws {
        var trio = withFalseConsent(bug: bug)
        #expect(try trio.run(isDry: false).isEqual)
        #expect(trio.members[0].proved == [NodeID(raw: 2)])
        #expect(trio.members[1].shelf.marks == trio.members[2].shelf.marks)
        #expect((trio.members[0].shelf.marks == trio.members[1].shelf.marks) == (bug == nil))
    }

    @Test("no consent is dropped in a dry run, or while a node is missing", arguments: [0, 1])
    func consentStays(way: Int) throws {
        var trio = withFalseConsent()
        trio.members[2].isUp = way == 0
        #expect(try !trio.run(isDry: way == 0).isEqual)
        #expect(trio.members[0].droppedCount == 0 && trio.members[0].proved.isEmpty)
    }

    @Test("two damaged nodes exchange suppressions, keep their consents and prove nothing")
    func twoDamaged() throws {
        var trio = Trio(damaged: 0, 1)
        trio.lose(Write(101), at: 0)
        trio.lose(Write(1, sequence: 200, covering: Write(1)), at: 1)
        _ = try trio.run()
        #expect(trio.members[0].exchanged.isEmpty, "a dry run has fetched nothing")
        _ = try trio.run(isDry: false)
        #expect(trio.members[0].shelf.marks == trio.members[2].shelf.marks)
        #expect(trio.members[1].shelf.marks[Write(1).row.key] == Write(1).row.mark)
        #expect(trio.members[0].exchanged.first == NodeID(raw: 2))
        #expect(trio.members.allSatisfy { $0.proved.isEmpty && $0.droppedCount == 0 })
    }

    @Test("a comparison that began before damage was found proves nothing")
    func outdated() throws {
        var trio = Trio()
        let late = Write(101, at: 2)
        trio.apply(late, at: 1)
        trio.atTick = {
            var effects: [RepairEffect] = []
            $0.members[0].machine.step(
                .damaged(true),
                in: .idle(with: NodeID(raw: 2)),
                now: RunningTime(nanos: 0),
                into: &effects
            )
            $0.apply(late, at: 0)
        }
        #expect(try trio.run().isEqual && trio.members[0].proved.isEmpty)
    }

    @Test("a conversation does not take a sketch that was frozen before it began")
    func earlyFreeze() {
        var machine = Repair(own: NodeID(raw: 1), isDamaged: false)
        var effects: [RepairEffect] = []
        let state = RepairState(digest: MarkDigest(), marksCount: 0, isDamaged: true, isDry: false)
        let guest = RepairID(peer: NodeID(raw: 3), number: 1)
        let context = RepairContext.idle(with: NodeID(raw: 2))
        for event: RepairEvent in [
            .asked(peer: NodeID(raw: 2), isDry: false), .received(guest, .open(state)),
            .frozen(Sketch(), marksCount: 0),
        ] {
            machine.step(event, in: context, now: RunningTime(nanos: 1), into: &effects)
        }
        #expect(effects.count { $0 == .freeze } == 2)
        #expect(!effects.contains { if case .send(guest, _) = $0 { true } else { false } })
    }

    @Test("a record that cannot be read, or a limit, is never clean", arguments: [true, false])
    func gaps(isDamage: Bool) throws {
        var trio = Trio()
        (trio.gaps.hasDamage, trio.gaps.isCapped) = (isDamage, !isDamage)
        trio.apply(Write(101, at: 1), at: 0)
        var next: UInt64 = 101
        // There is always one write in flight.
        trio.atTick = {
            $0.apply(Write(next, at: 1), at: 1)
            next += 1
            $0.apply(Write(next, at: 1), at: 0)
        }
        let report = try trio.run()
        #expect(!report.isEqual && report.differences == 0 && trio.members[0].proved.isEmpty)
        #expect(report.failure == (isDamage ? nil : .incomplete))
    }
}
