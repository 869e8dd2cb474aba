// Undoing imports on random histories of one record and its exception, against a model that simply
// forgets the undone import. The undo may never allow more than the model, and within its limits
// it allows the same.

import Suppression
import Testing

@testable import Cluster

private struct Story {
    private static let key = MarkKey(
        person: Person(tenant: TenantID(raw: 1), recipient: Recipient(high: 1, low: 2)),
        scope: .tenant,
        reason: .unsubscribe
    )

    private var rng: SplitMix
    private var sequence: UInt64 = 0
    private var mark = Mark()
    private var exception = Mark()
    private var skipped: [KeptExceptions.SkippedRow] = []
    private var lastWrites: [ImportID: [Dot]] = [:]
    private var recorded: [ImportID: [Dot]] = [:]
    private(set) var imports: [ImportID] = []
    private(set) var importsCount = 0
    /// The model: who wrote each opt-out that counts, and whether the exception came after it.
    private var optOuts: [(by: ImportID?, isExcepted: Bool)] = []
    /// An opt-out arrived during an undo.
    private(set) var hasRaced = false

    init(seed: UInt64) { rng = SplitMix(seed: seed) }

    /// Whether all mail, and the topic of the exception, is allowed.
    var answers: [Bool] {
        [mark.suppressions.isEmpty, mark.suppressions.allSatisfy { exception.covers($0.dot) }]
    }
    var expected: [Bool] { [optOuts.isEmpty, optOuts.allSatisfy(\.isExcepted)] }

    private var undone: UndoneImports { UndoneImports { [recorded] in recorded[$0] ?? [] } }

    mutating func step() {
        let node = UInt64.random(in: 1...2, using: &rng)
        switch Int.random(in: 0...9, using: &rng) {
        case 0: click(at: node)
        case 1...3: load(at: node)
        case 4...5:
            exception.merge(Mark(covering: mark.suppressions.map(\.dot)))
            optOuts = optOuts.map { ($0.by, true) }
        default:
            guard let id = imports.randomElement(using: &rng) else { return }
            undo(id, at: node)
        }
    }

    private mutating func click(at node: UInt64) {
        write(nil, at: node)
        optOuts.append((nil, false))
    }

    private mutating func load(at node: UInt64) {
        importsCount += 1
        let id = ImportID(startMillis: UInt64(importsCount), random: 0)
        imports.append(id)
        optOuts.append((id, false))
        let basis = mark.suppressions.first { one in
            one.importID.map(imports.contains) == true && !exception.covers(one.dot)
        }
        if let basis, Bool.random(using: &rng) { return skipped.append((id, basis.dot)) }
        write(id, at: node)
    }

    private mutating func write(_ id: ImportID?, at node: UInt64) {
        sequence += 1
        let origin = Origin(node: NodeID(raw: node), epoch: Epoch(raw: 1))
        let dot = Dot(origin: origin, sequence: sequence)
        let source = id == nil ? Source.api : Source.imported.repeatedByImport
        let time = HybridTime(raw: sequence << 16)
        mark.merge(
            Mark(SuppressingDot(dot: dot, time: time, source: source, evidence: id?.raw ?? 0))
        )
        if let id { lastWrites[id, default: []].append(dot) }
    }

    /// The steps of ImportUndoJob.swift.
    private mutating func undo(_ id: ImportID, at node: UInt64) {
        let isNamed = mark.suppressions.flatMap(\.writes).contains { $0.importID == id }
        skipped.removeAll { $0.id == id }
        let rows = skipped.filter { row in
            !mark.covers(row.basis) && (isNamed || lastWrites[id]?.contains(row.basis) == true)
        }
        let fence = UndoFence(millis: .max)
        let removal = ImportRemoval(of: id, in: mark, fence: fence, undone: undone, nowSeconds: 0)
        let gone = undone.adding(id, in: mark)
        let plan = KeptExceptions(
            mark,
            exceptions: [(Story.key, exception)],
            restating: removal.restated,
            skipped: rows,
            undone: gone
        )
        if Int.random(in: 0...9, using: &rng) == 0 {
            click(at: node)
            hasRaced = true
        }
        for other in plan.restated { write(other, at: node) }
        mark.merge(Mark(covering: removal.covers))
        for (_, covers) in plan.extensions(in: mark, undone: gone) {
            exception.merge(Mark(covering: covers))
        }
        recorded[id] = lastWrites[id]
        imports.removeAll { $0 == id }
        optOuts.removeAll { $0.by == id }
    }
}

@Suite struct ImportUndoModelTests {
    @Test("an undo never allows more than if the import had not happened, and mostly as much")
    func restoresAnswers() {
        var restoredCount = 0
        for seed in 0..<5_000 as Range<UInt64> {
            var story = Story(seed: seed)
            for step in 0..<14 {
                let before = story.expected
                story.step()
                let isSafe = zip(story.answers, story.expected).allSatisfy { !$0 || $1 }
                let isInLimits = story.importsCount <= 4 && !story.hasRaced
                guard isSafe, !isInLimits || story.answers == story.expected else {
                    Issue.record("seed \(seed), step \(step): \(story.answers), \(story.expected)")
                    return
                }
                if isInLimits, before != story.expected { restoredCount += 1 }
            }
        }
        #expect(restoredCount > 0)
    }

    @Test("a list keeps its write time apart from the date and the source that it displays")
    func keepsWriteTime() throws {
        let id = ImportID(startMillis: 5, random: 0)
        let list = SuppressionList(
            tenant: TenantID(raw: 1),
            scope: .tenant,
            reason: .unsubscribe,
            source: .imported,
            recipients: [Recipient(high: 1, low: 2)],
            millis: [3],
            origin: ListOrigin(id: id, actor: 0, keepsWriteTime: true),
            shownSources: [.page]
        )
        let dot = Dot(origin: Origin(node: NodeID(raw: 1), epoch: Epoch(raw: 1)), sequence: 1)
        let change = Change(dot: dot, time: HybridTime(raw: 9 << 16), body: .list(list))
        var bytes: [UInt8] = []
        change.encode(into: &bytes)
        let mark = try Change(decoding: bytes.span).mark(0)
        bytes = []
        mark.encode(into: &bytes)
        var cursor = ByteCursor()
        let write = try Mark(bytes.span, at: &cursor).suppressions[0]
        #expect(write.importID == id && write.shownSource == .page)
        #expect(write.writtenMillis == 9 && write.dateMillis == 3)
    }
}
