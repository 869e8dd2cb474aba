// Imports that repeat each other, their undos, clicks and consents, all at once in a `World`.
//
// Each request takes the steps of its route (RepeatedRows.swift, FencedUndoJob.swift) with the same
// rules. The promise is judged without them: the recipients of an acknowledged import stay
// suppressed until that import is undone, or until a consent that was not complete before it began.

import Suppression

@testable import Cluster

/// The third tenant of a world, and its callers.
final class Importers {
    /// One step of a request, which runs once its node can and its condition holds.
    private struct Step {
        let shell: Shell
        let life: Int
        let isDue: () -> Bool
        let run: () -> Void
    }

    private struct Import {
        let id: ImportID
        let keys: [MarkKey]
        let startNanos: UInt64
        var isAcknowledged: Bool = false
        var isUndone: Bool = false
    }

    private static let tenant: TenantID = TenantID(raw: 78)

    private let world: World
    private let rules: RepeatRules
    /// Frequent undos leave few rows to skip, so every third world has none after the script.
    private let undoes: Bool
    private var dice: Dice
    private var steps: [Step] = []
    private var imports: [Import] = []
    /// When each consent was acknowledged; the end of time until then.
    private var consents: [(key: MarkKey, doneNanos: UInt64)] = []
    /// The first requests follow a script, and the others wait for them.
    private var isBusy: Bool = false
    /// Rows that were skipped, and repeats that an undo wrote.
    private(set) var skippedCount: Int = 0
    private(set) var restatedCount: Int = 0

    init(seed: UInt64, bug: RepeatRules.Bug?) {
        var swarm: Swarm = Swarm(seed: seed)
        // Lost disks and damage have their own worlds; these have crashes, cuts and delays.
        let apart: [Fault] = [.wipe, .restore, .rollback, .siege, .damage, .standStill, .isolate]
        swarm.faults.removeAll(where: apart.contains)
        (swarm.commandMillis, swarm.damageMillis, swarm.stops) = (0, 0, nil)
        (swarm.corrupts, swarm.comparesOnly, swarm.holderFaults) = (false, false, [])
        (swarm.runMillis, swarm.writeMillis, swarm.checkMillis) = (4_000, 150, 100)
        swarm.cachesCount = 0
        world = World(seed: seed, swarm)
        world.acknowledgements = [:]
        rules = RepeatRules(bug: bug)
        undoes = seed % 3 != 2
        dice = Dice(seed: seed ^ 0x6e69_6768_74)
    }

    /// Runs the world to its end and heals it; returns the first violation.
    func run() -> String? {
        while world.now < world.swarm.runMillis * millisecond, world.ledger.violation == nil {
            world.run(until: world.now + dice.within(1...30) * millisecond)
            let open: [Step] = steps
            steps = []
            for step in open where step.shell.isUp && step.shell.life == step.life {
                if isRunning(step.shell), step.isDue() { step.run() } else { steps.append(step) }
            }
            let shell: Shell = dice.one(of: world.shells)
            if isRunning(shell) { act(at: shell) }
            judge()
        }
        steps = []
        if world.ledger.violation == nil { world.heal() }
        if world.ledger.violation == nil { judge() }
        return world.ledger.violation
    }

    private func isRunning(_ shell: Shell) -> Bool { shell.isUp && world.now >= shell.pausedUntil }

    private static func key(_ number: UInt64) -> MarkKey {
        let person: Person = Person(tenant: tenant, recipient: Recipient(high: 0x78, low: number))
        return MarkKey(person: person, scope: World.topics[0], reason: .unsubscribe)
    }

    private func act(at shell: Shell) {
        if imports.isEmpty, shell.core?.lease.asOfNanos != nil { return replaceBasis(at: shell) }
        guard !imports.isEmpty, !isBusy || world.now > 1_500 * millisecond else { return }
        // New recipients now and then, or too many imports would soon have listed everybody.
        let first: UInt64 = world.now / (500 * millisecond) * 3
        let keys: [MarkKey] = (first..<first + 3).map(Self.key)
        // Nothing else writes this recipient, so no later import hides a lost row.
        let alone: MarkKey = Self.key(world.now)
        switch dice.below(20) {
        case 0...6:
            load(
                keys.filter { _ in dice.thousandths(700) },
                at: shell,
                isSparse: dice.below(5) == 0
            )
        case 7...9 where undoes: undo(dice.one(of: Array(imports.indices.suffix(5))), shell)
        case 10, 11: consent(dice.one(of: keys), at: shell)
        case 12: click(dice.one(of: keys), at: shell)
        case 13 where !undoes: load([alone], at: shell) { self.consent(alone, at: shell) }
        case 14 where !undoes: click(alone, at: shell)
        default: break
        }
    }

    private func judge() {
        for one in imports where one.isAcknowledged && !one.isUndone {
            for key in one.keys
            where !consents.contains(where: { $0.key == key && $0.doneNanos >= one.startNanos }) {
                var all: Mark = Mark()
                for shell in world.shells { all.merge(shell.disk.truth.marks[key] ?? Mark()) }
                if all.suppressions.isEmpty {
                    world.ledger.fail("import: \(key) of import \(one.id.startMillis) is allowed")
                }
            }
        }
    }

    // MARK: requests

    /// A row rests on a write that a third import replaces; then that one and the first are undone.
    private func replaceBasis(at shell: Shell) {
        isBusy = true
        let (keys, first): ([MarkKey], Int) = ([Self.key(.max)], imports.count)
        load(keys, at: shell) { [self] in
            load(keys, at: shell) { [self] in
                load(keys, at: shell, isSparse: true) { [self] in
                    undo(first + 2, shell) { [self] in undo(first, shell) { self.isBusy = false } }
                }
            }
        }
    }

    /// A node writes the rows of lists that it repeats only sparsely.
    private func load(
        _ keys: [MarkKey],
        at shell: Shell,
        isSparse: Bool = false,
        then done: @escaping () -> Void = {}
    ) {
        let number: Int = imports.count
        let id: ImportID = ImportID(startMillis: UInt64(number + 1), random: 0)
        imports.append(Import(id: id, keys: keys, startNanos: world.now))
        var rests: [(key: MarkKey, basis: RepeatBasis)] = []
        var (drafts, entries): ([Draft], [ImportRepeats.Entry]) = ([], [])
        var written: [MarkKey] = []
        for key in keys {
            let basis: RepeatBasis? = rules.basis(
                in: shell.ownMark(key),
                rowMillis: 0,
                fence: fence(at: shell)
            ) { list(at: $0, shell).map { _ in 0 } }
            guard let basis, !isSparse else {
                written.append(key)
                continue
            }
            if let other = basis.importID {
                guard let list = list(at: basis.dot, shell) else {
                    written.append(key)
                    continue
                }
                let rows: ListRows = ListRows(of: list, among: [key.person.recipient])
                entries.append(ImportRepeats.Entry(dot: basis.dot, importID: other, rows: rows))
            }
            rests.append((key, basis))
        }
        drafts = lists(written, id, shell)
        drafts += ImportRepeats.drafts(noting: entries, by: id, of: Self.tenant)
        write(drafts, at: shell) { [self] _ in
            var bases: HeldSet = HeldSet()
            for rest in rests { bases.insert(rest.basis.dot) }
            let durable: HeldSet = shell.core?.durable(of: bases) ?? HeldSet()
            afterLease(at: shell, isCurrent: rules.isCurrent) { [self] in
                let left = rests.filter { !skips($0.key, $0.basis, durable, shell) }
                write(lists(left.map(\.key), id, shell), at: shell) { [self] _ in
                    imports[number].isAcknowledged = true
                    done()
                }
            }
        }
    }

    private func skips(_ key: MarkKey, _ basis: RepeatBasis, _ durable: HeldSet, _ shell: Shell)
        -> Bool
    {
        let mark: Mark = shell.ownMark(key)
        guard rules.maySkip(basis, in: mark, durable: durable, fence: fence(at: shell)) else {
            return false
        }
        let known: [OptOut] = world.ledger.optOuts(of: key.person)
        if !known.contains(where: { $0.dot == basis.dot && $0.durableNanos != nil }) {
            world.ledger.fail("import: \(key) rests on \(basis.dot), which is not durable")
        }
        skippedCount += 1
        return true
    }

    private func undo(_ number: Int, _ shell: Shell, then done: @escaping () -> Void = {}) {
        let id: ImportID = imports[number].id
        let isByTime: Bool = !isBusy && dice.thousandths(200)
        // The node's clock may be behind those that started the latest imports.
        let fence = UndoFence(millis: UInt64(max(number + 1, imports.count - dice.below(3))))
        for at in number..<(isByTime ? Int(fence.millis) : number + 1) {
            imports[at].isUndone = true
        }
        write([fence.draft(for: Self.tenant)], at: shell) { [self] _ in
            afterLease(at: shell, isCurrent: RepeatRules().isCurrent) { [self] in
                let repeated: RepeatedLists = repeated(undoing: isByTime ? nil : id, shell)
                write(restatements(repeated, shell) + repeated.withdrawals, at: shell) { [self] _ in
                    let keys: [MarkKey] = imports[number].keys
                    // The walk takes its time, in which the same list may come again.
                    let walkNanos: UInt64 = world.now + dice.within(0...150) * millisecond
                    if !isBusy, dice.thousandths(500) { load(keys, at: shell) }
                    after({ [world] in world.now >= walkNanos }, at: shell) { [self] in
                        remove(keys, at: shell, then: done) { mark in
                            guard isByTime else {
                                return ImportRemoval(of: id, in: mark, fence: fence, nowSeconds: 0)
                            }
                            return ImportRemoval(
                                since: id.startMillis,
                                of: .unsubscribe,
                                in: [.unsubscribe: mark],
                                fence: fence,
                                repeated: repeated.repeatedImports,
                                now: 0
                            )
                        }
                    }
                }
            }
        }
    }

    private func repeated(undoing id: ImportID?, _ shell: Shell) -> RepeatedLists {
        var repeated: RepeatedLists = RepeatedLists(of: Self.tenant, undoing: id, rules: rules)
        let notes: [(Dot, ImportRepeats)] = changes(at: shell).compactMap { change in
            (try? ImportRepeats(change)).map { (change.dot, $0) }
        }
        for (dot, note) in notes { repeated.survey(note, at: dot) }
        let active: HeldSet = repeated.activeNotes
        for (dot, note) in notes where active.contains(dot) { repeated.take(note, at: dot) }
        return repeated
    }

    private func restatements(_ repeated: RepeatedLists, _ shell: Shell) -> [Draft] {
        var drafts: [Draft] = []
        for dot in repeated.lists {
            guard let list = list(at: dot, shell) else { continue }
            let repeats: [Recipient: [ImportID]] = repeated.imports(repeating: list, at: dot)
            for key in (0..<list.count).map(list.key) {
                guard let ids = repeats[key.person.recipient] else { continue }
                let outcome = repeated.outcome(for: ids, restingOn: dot, in: shell.ownMark(key))
                drafts += outcome.restated.map { Self.list([key], .imported, $0) }
            }
        }
        restatedCount += drafts.count
        return drafts
    }

    private func remove(
        _ keys: [MarkKey],
        at shell: Shell,
        then done: @escaping () -> Void,
        _ decide: (Mark) -> ImportRemoval
    ) {
        let removals: [(MarkKey, ImportRemoval)] = keys.map { ($0, decide(shell.ownMark($0))) }
        let restated: [Draft] = removals.flatMap { key, removal in
            removal.restated.map { Self.list([key], .imported, $0) }
        }
        let consents: [Draft] = removals.filter { !$1.covers.isEmpty }.map { key, removal in
            .consent(key, covers: removal.covers, evidence: [])
        }
        write(restated, at: shell) { [self] _ in write(consents, at: shell) { _ in done() } }
    }

    private func consent(_ key: MarkKey, at shell: Shell) {
        let seen: [Dot] = shell.ownMark(key).suppressions.map(\.dot)
        guard !seen.isEmpty else { return }
        let number: Int = consents.count
        consents.append((key, .max))
        // One node does not hear of it, and gets the next import.
        let other: Shell = dice.one(of: world.shells)
        if other !== shell {
            world.cuts[shell.index][other.index] = true
            let end: UInt64 = world.now + 200 * millisecond
            world.timeline.at(end, .mend(from: shell.index, to: other.index))
        }
        write([.consent(key, covers: seen, evidence: [])], at: shell) { [self] _ in
            consents[number].doneNanos = world.now - 1
            if isRunning(other) { load([key], at: other) }
        }
    }

    /// A click on a page, an import of the recipient, and the undo where the page offers one.
    private func click(_ key: MarkKey, at shell: Shell) {
        let draft: Draft = .stated(key, source: .page)
        let isOffered: Bool = shell.planPage(draft, reading: [key]).isUndoOffered
        let undoNanos: UInt64 = world.now + dice.within(1...400) * millisecond
        write([draft], at: shell) { [self] dots in
            guard isOffered, let dot = dots?.dot(0) else { return }
            load([key], at: shell)
            after({ [world] in world.now >= undoNanos }, at: shell) { [self] in
                write([.consent(key, covers: [dot], evidence: [])], at: shell) { _ in }
            }
        }
    }

    // MARK: a node

    private static func list(_ keys: [MarkKey], _ source: Source, _ id: ImportID) -> Draft {
        .suppressions(
            of: keys.map(\.person.recipient),
            tenant: tenant,
            .stated(keys[0].reason, in: keys[0].scope),
            source: source,
            origin: ListOrigin(id: id, actor: 0)
        )
    }

    /// The lists that an import writes: a click keeps its source, and a crowded record gets no ID.
    private func lists(_ keys: [MarkKey], _ id: ImportID, _ shell: Shell) -> [Draft] {
        var (clicked, crowded, plain): ([MarkKey], [MarkKey], [MarkKey]) = ([], [], [])
        for key in keys {
            let mark: Mark = shell.ownMark(key)
            if mark.suppressions.contains(where: { $0.source != .imported }) {
                clicked.append(key)
            } else if rules.hasTooManyImports(mark, for: id) {
                crowded.append(key)
            } else {
                plain.append(key)
            }
        }
        let groups: [([MarkKey], Source, ImportID)] = [
            (clicked, .page, id), (crowded, .imported, .several), (plain, .imported, id),
        ]
        return groups.filter { !$0.0.isEmpty }.map(Self.list)
    }

    /// What a node has shown and its log does not have yet.
    private func shown(at shell: Shell) -> [Change] {
        shell.core?.pending.filter(\.isShown).map(\.change) ?? []
    }

    /// The whole changes of a node's index, once a checkpoint has merged all that it has shown.
    private func changes(at shell: Shell) -> [Change] {
        var all: [Change] = shown(at: shell)
        for case .whole(let change) in shell.disk.truth.index.values { all.append(change) }
        return all.sorted { $0.dot < $1.dot }
    }

    private func list(at dot: Dot, _ shell: Shell) -> SuppressionList? {
        var change: Change? = shown(at: shell).first { $0.dot == dot }
        if case .whole(let stored)? = shell.disk.truth.index[dot] { change = stored }
        if case .list(let list)? = change?.body { return list }
        return nil
    }

    private func fence(at shell: Shell) -> UndoFence {
        UndoFence(of: Self.tenant) { name in
            let stored: [Register] = shell.disk.truth.registers[name].map { [$0] } ?? []
            return (shown(at: shell).compactMap(\.register).filter { $0.name == name } + stored)
                .max { $1.wins(over: $0) }
        }
    }

    private func after(_ isDue: @escaping () -> Bool, at shell: Shell, _ run: @escaping () -> Void)
    {
        steps.append(Step(shell: shell, life: shell.life, isDue: isDue, run: run))
    }

    /// Writes, and goes on once that is durable; a refusal ends the request.
    private func write(_ drafts: [Draft], at shell: Shell, _ next: @escaping (DotRange?) -> Void) {
        guard !drafts.isEmpty else { return next(nil) }
        for case .consent(let key, let covers, _) in drafts { world.ledger.consents(key, covers) }
        let ticket: Ticket = Ticket(raw: world.nextTicket)
        after({ [world] in world.acknowledgements?[ticket] != nil }, at: shell) { [world] in
            next(world.acknowledgements?[ticket])
        }
        world.request(shell, drafts, .strict)
    }

    private func afterLease(
        at shell: Shell,
        isCurrent: @escaping (Lease, UInt64) -> Bool,
        _ next: @escaping () -> Void
    ) {
        let nanos: UInt64 = shell.instant(world.now).bootNanos
        after({ isCurrent(shell.core?.lease ?? .void, nanos) }, at: shell, next)
        world.step(shell, .leaseWanted)
    }
}
