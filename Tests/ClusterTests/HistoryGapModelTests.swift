// A seeded model of `history_from`: three nodes and one record under random schedules of writes,
// partitions, restarts, replaced disks, retention, and pulls and repairs that may break off.
//
// The records, the gaps, the floor, the merge of rows and the rule are the real values. The model
// supplies the network and the rows that a checkpoint writes, and knows every write that was made.

import Cluster
import Suppression
import Testing

private let recordKey: MarkKey = MarkKey(
    person: Person(tenant: TenantID(raw: 5), recipient: Recipient(high: 1, low: 0)),
    scope: .tenant,
    reason: .unsubscribe
)

private func position(_ table: UInt8, _ dot: Dot) -> [UInt8] {
    var bytes: [UInt8] = [table]
    recordKey.encode(into: &bytes)
    dot.encode(into: &bytes)
    return bytes
}

private func number(_ bytes: ArraySlice<UInt8>) -> UInt64 {
    bytes.reduce(0) { $0 << 8 | UInt64($1) }
}

private struct ModelWrite {
    let dot: Dot
    let millis: UInt64
    /// What it adds to the record.
    let mark: Mark
    /// The active suppression of the same origin that it replaced.
    var replaced: Dot?

    var isConsent: Bool { mark.suppressions.isEmpty }
}

private struct ModelNode {
    var origin: Origin
    var nextSequence: UInt64 = 1
    var isCutOff: Bool = false
    var mark: Mark = Mark()
    var held: HeldSet = HeldSet()
    /// The rows by write ID.
    var past: [Dot: HistoryRow] = [:]
    var consents: [Dot: HistoryRow] = [:]
    var gaps: [HistoryGap] = []
    var floor: HistoryFloor

    init(id: UInt64, millis: UInt64) {
        origin = Origin(node: NodeID(raw: id), epoch: Epoch(counter: 1, random: 1))
        floor = HistoryFloor(floorMillis: millis, fromMillis: millis)
    }

    var group: HistoryGroup {
        var group = HistoryGroup(key: recordKey)
        group.mark = mark
        group.rows = Array(past.values) + Array(consents.values)
        return group
    }

    /// 0 if the suppression was replaced, 1 if it was removed at an unknown time.
    func removedMillis(of dot: Dot) -> UInt64? { past[dot].map { number($0.value.suffix(8)) } }

    mutating func receive(_ write: ModelWrite) {
        merge(write.mark, consentMillis: write.isConsent ? write.millis : nil)
        held.insert(write.dot)
        guard write.isConsent else { return }
        var value: [UInt8] = []
        value.append(bigEndian: write.millis)
        consents[write.dot] = HistoryRow(position: position(1, write.dot), value: value)
    }

    mutating func receive(_ record: Mark, for dots: [Dot], nowMillis: UInt64) {
        guard !dots.isEmpty else { return }
        let merged = Merged(.mark(recordKey, record), dots: dots)
        let left = HistoryGap.all(leftBy: merged, in: mark, held: held, nowMillis: nowMillis)
        let before: Mark = mark
        merge(record, consentMillis: nil)
        if left == nil { floor.raise(to: nowMillis) }
        gaps += left ?? []
        if mark != before || left?.isEmpty == false { floor.fromMillis = nowMillis }
    }

    /// Keeps the suppressions that the record drops, as a checkpoint does.
    private mutating func merge(_ other: Mark, consentMillis: UInt64?) {
        let known: [SuppressingDot] = mark.suppressions + other.suppressions
        mark.merge(other)
        for one in known where !mark.suppressions.contains(one) && past[one.dot] == nil {
            var value: [UInt8] = []
            value.append(bigEndian: one.time.raw)
            value.append(one.source.raw)
            let removed: UInt64 = consentMillis ?? (mark.covers(one.dot) ? 1 : 0)
            for field: UInt64 in [0, 0, removed] { value.append(bigEndian: field) }
            past[one.dot] = HistoryRow(position: position(0, one.dot), value: value)
        }
    }

    mutating func copy(_ offered: [Dot: HistoryRow], horizonMillis: UInt64) {
        let merge = HistoryMerge(Array(offered.values), into: group, horizonMillis: horizonMillis)
        for (dot, row) in offered where merge.rows.contains(row) {
            if row.kind == .consent { consents[dot] = row } else { past[dot] = row }
        }
    }

    mutating func closeGaps(by rule: HistoryGapRule, horizonMillis: UInt64) {
        let (own, writes): (HistoryGroup, HeldSet) = (group, held)
        gaps.removeAll { rule.closes($0, in: own, held: writes, horizonMillis: horizonMillis) }
        floor.restore(open: gaps)
    }
}

private struct HistoryModel {
    private static let startMillis: UInt64 = 10

    private var dice: SplitMix
    private let rule: HistoryGapRule
    /// Whether the schedule replaces disks and applies retention.
    private let losesRows: Bool
    private var nodes: [ModelNode]
    private var writes: [ModelWrite] = []
    private var now: UInt64 = HistoryModel.startMillis
    private var horizon: UInt64 = 0

    init(seed: UInt64, bug: HistoryGapRule.Bug? = nil, losesRows: Bool) {
        dice = SplitMix(seed: seed)
        rule = HistoryGapRule(bug: bug)
        self.losesRows = losesRows
        nodes = (1...3).map { (id: UInt64) in ModelNode(id: id, millis: HistoryModel.startMillis) }
    }

    /// Whether every node's history is complete since the start.
    var isRestored: Bool { nodes.allSatisfy { $0.floor.fromMillis == HistoryModel.startMillis } }

    /// Runs a schedule, then heals and repairs everything; returns the first false claim.
    mutating func run() -> String? {
        for _ in 0..<30 {
            step()
            if let fault = falseClaim() { return fault }
        }
        for _ in 0..<2 {
            for at in nodes.indices {
                now += 1
                pull(at, from: (at + 1) % 3, breaksOff: false)
                pull(at, from: (at + 2) % 3, breaksOff: false)
            }
        }
        for at in [0, 1, 2, 0] { repair(at, with: (at + 1) % 3, stagesCount: 3) }
        return falseClaim()
    }

    private mutating func step() {
        now += 1
        let at: Int = dice.below(3)
        let peer: Int = (at + 1 + dice.below(2)) % 3
        let isLinked: Bool = !nodes[at].isCutOff && !nodes[peer].isCutOff
        switch dice.below(20) {
        case 0..<4: suppress(at)
        case 4..<7: consent(at)
        case 7..<11 where isLinked: pull(at, from: peer, breaksOff: dice.below(3) == 0)
        case 11..<16 where isLinked: repair(at, with: peer, stagesCount: 1 + dice.below(3))
        case 16: nodes[at].isCutOff = true
        case 17:
            let epoch = Epoch(counter: UInt32(now), random: 1)
            nodes[at].origin = Origin(node: nodes[at].origin.node, epoch: epoch)
            nodes[at].nextSequence = 1
        case 18 where losesRows: nodes[at] = ModelNode(id: now, millis: now)
        case 19 where losesRows: prune()
        default: nodes[at].isCutOff = false
        }
    }

    private mutating func mint(_ at: Int) -> Dot {
        nodes[at].nextSequence += 1
        return Dot(origin: nodes[at].origin, sequence: nodes[at].nextSequence - 1)
    }

    private mutating func suppress(_ at: Int) {
        let dot: Dot = mint(at)
        let earlier = nodes[at].mark.suppressions.first { $0.dot.origin == dot.origin }
        let suppression = SuppressingDot(
            dot: dot,
            time: HybridTime(raw: now << 16),
            source: .api,
            repeatsSinceMillis: earlier?.since.wallMillis ?? 0
        )
        push(ModelWrite(dot: dot, millis: now, mark: Mark(suppression), replaced: earlier?.dot), at)
    }

    private mutating func consent(_ at: Int) {
        let named: [Dot] = nodes[at].mark.suppressions.map(\.dot).filter(nodes[at].held.contains)
        guard !named.isEmpty else { return }
        let dot: Dot = mint(at)
        push(ModelWrite(dot: dot, millis: now, mark: Mark(covering: named)), at)
    }

    /// A connection delivers an origin's writes in order, and only to a peer that keeps up.
    private mutating func push(_ write: ModelWrite, _ at: Int) {
        writes.append(write)
        for peer in nodes.indices {
            let isLinked: Bool = !nodes[at].isCutOff && !nodes[peer].isCutOff && dice.below(3) == 0
            let last: UInt64 = nodes[peer].held.highest(of: write.dot.origin)
            let keepsUp: Bool = last + 1 == write.dot.sequence
            if peer == at || isLinked && keepsUp { nodes[peer].receive(write) }
        }
    }

    private mutating func pull(_ at: Int, from peer: Int, breaksOff: Bool) {
        var wanted: [Dot] = writes.map(\.dot).filter {
            nodes[peer].held.contains($0) && !nodes[at].held.contains($0)
        }
        // The donor may have got more writes since the node chose which to ask for.
        if breaksOff { wanted = Array(wanted.prefix(1 + dice.below(3))) }
        let record: Mark = nodes[peer].mark
        nodes[at].receive(record, for: wanted, nowMillis: now)
        if breaksOff, dice.below(2) == 0 { return }
        for dot in wanted { nodes[at].held.insert(dot) }
    }

    /// The stages are the records, the past suppressions and the consents.
    private mutating func repair(_ at: Int, with peer: Int, stagesCount: Int) {
        now += 1
        for stage in 0..<stagesCount {
            for (own, other) in [(at, nodes[peer]), (peer, nodes[at])] {
                if stage > 0 {
                    let rows: [Dot: HistoryRow] = stage == 1 ? other.past : other.consents
                    nodes[own].copy(rows, horizonMillis: horizon)
                } else if other.mark != nodes[own].mark {
                    let named: [Dot] = other.mark.suppressions.map(\.dot) + other.mark.covered
                    nodes[own].receive(other.mark, for: named, nowMillis: now)
                }
            }
        }
        // `HistoryRun` adopts the time of a peer that holds all of this node's writes.
        let offered: UInt64 = nodes[peer].floor.fromMillis
        if stagesCount == 3, offered < nodes[at].floor.fromMillis,
            nodes[peer].held.isSuperset(of: nodes[at].held)
        {
            nodes[at].floor.fromMillis = offered
            if offered <= nodes[at].floor.floorMillis {
                nodes[at].floor = HistoryFloor(floorMillis: offered, fromMillis: offered)
                nodes[at].gaps = []
            }
        }
        for own in [at, peer] { nodes[own].closeGaps(by: rule, horizonMillis: horizon) }
    }

    private mutating func prune() {
        horizon = max(horizon, now - UInt64(5 + dice.below(5)))
        let limit: UInt64 = horizon
        for at in nodes.indices {
            let old: [ModelWrite] = writes.filter {
                $0.millis < limit && nodes[at].consents[$0.dot] != nil
            }
            nodes[at].past = nodes[at].past.filter { (dot, row) in
                let removed: UInt64 = number(row.value.suffix(8))
                if removed == 0 { return !old.contains { $0.mark.covers(dot) } }
                return !(2..<limit).contains(removed)
            }
            nodes[at].consents = nodes[at].consents.filter { number($0.value.value[...]) >= limit }
        }
    }

    /// What a node lacks although it happened since its history is complete, and the node knows it.
    private func falseClaim() -> String? {
        for node in nodes {
            let since: UInt64 = max(node.floor.fromMillis, horizon)
            let recent: [ModelWrite] = writes.filter { $0.millis >= since }
            for write in recent {
                let isActive: Bool = node.mark.suppressions.contains { $0.dot == write.dot }
                if isActive, let earlier = write.replaced, node.past[earlier] == nil,
                    recent.contains(where: { $0.dot == earlier })
                {
                    return "an opt-out that a repeat replaced is missing"
                }
                guard node.held.contains(write.dot), !isActive else { continue }
                if write.isConsent ? node.consents[write.dot] == nil : node.past[write.dot] == nil {
                    return "a write has no row"
                }
                if node.removedMillis(of: write.dot) == 1 { return "a removal has no time" }
            }
            for dot in node.mark.covered {
                let causes: [ModelWrite] = writes.filter { $0.mark.covered.contains(dot) }
                if causes.allSatisfy({ $0.millis >= since && node.consents[$0.dot] == nil }) {
                    return "the consent behind a removal is missing"
                }
            }
        }
        return nil
    }
}

struct HistoryGapModelTests {
    @Test("no node claims a history that it lacks, also when rows are lost")
    func safety() {
        var restoredCount: Int = 0
        for seed: UInt64 in 1...200 {
            var model = HistoryModel(seed: seed, losesRows: true)
            let fault: String? = model.run()
            #expect(fault == nil, "seed \(seed)")
            if model.isRestored { restoredCount += 1 }
        }
        #expect((1..<200).contains(restoredCount), "the schedules reach both outcomes")
    }

    @Test("after partitions and restarts, repair restores the first time on every node")
    func restoration() {
        for seed: UInt64 in 1...60 {
            var model = HistoryModel(seed: seed, losesRows: false)
            let fault: String? = model.run()
            #expect(fault == nil && model.isRestored, "seed \(seed)")
        }
    }

    #if DEBUG
        @Test("the model catches each wrong rule")
        func wrongRules() {
            for bug in HistoryGapRule.Bug.allCases {
                let isCaught: Bool = (1...200).contains { (seed: UInt64) in
                    var model = HistoryModel(seed: seed, bug: bug, losesRows: true)
                    return model.run() != nil
                }
                #expect(isCaught, "\(bug)")
            }
        }
    #endif

    @Test("a record that lacks a write which the node holds cannot be accounted for")
    func lostRecord() {
        let dot = Dot(origin: ModelNode(id: 1, millis: 1).origin, sequence: 1)
        let mark = Mark(SuppressingDot(dot: dot, time: HybridTime(raw: 1), source: .api))
        let merged = Merged(.mark(recordKey, mark), dots: [dot])
        var held = HeldSet()
        #expect(HistoryGap.all(leftBy: merged, in: Mark(), held: held, nowMillis: 5) == [])
        held.insert(dot)
        #expect(HistoryGap.all(leftBy: merged, in: Mark(), held: held, nowMillis: 5) == nil)
    }
}
