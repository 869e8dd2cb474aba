// Provider repair for one recipient, in every order of the forwarder's steps and a few events.
//
// The forwarder decides with `ProviderEntry`. Each wrong rule distorts what it is told or what it
// does, and must break a promise.

import Cluster
import Testing

private enum WrongRule: CaseIterable {
    case skipPauses, addOnlyOnce, neverDelete, trustTheListing, noIntent, ownByAddress
    case importOwnEntries, anySourceRecords, olderWriteRecords, ignoreHistory, undoIsConsent
    case lostStateImports, lostStateOwns, anyRecordMeansEcho, trustAStaleNode, noSecondRead
}

private struct BrokenPromise: Error {
    let text: String
}

private func promise(_ holds: Bool, _ text: String) throws {
    if !holds { throw BrokenPromise(text: text) }
}

private struct TwoLists: Hashable {
    struct Entry: Hashable {
        let at: UInt32
        /// The number of the opt-out at the provider that is behind it, or 0.
        let real: Int
    }

    struct Write: Hashable {
        enum Kind { case click, pause, reported }

        let kind: Kind
        let at: UInt32
        /// The last opt-out at the provider that it stands for.
        var saw: Int = 0
        var state: EntryHistory.Report.State = .active
    }

    enum Step: Hashable {
        case idle, lookUp, add, delete
        case read(Entry?)
        case save(UInt32)
        case store(Entry)
        case reread(Entry)
    }

    let wrong: WrongRule?
    /// Whether the provider updates the timestamp of an entry that is added again.
    let refreshes: Bool
    var now: UInt32 = 0
    var writes: Set<Write> = []
    var stale: Set<Write>?
    var entry: Entry?
    var webhooks: Int = 0
    var note: EntryNote?
    var created: UInt32 = 0
    var step: Step = .idle
    // The forwarder cannot read the rest.
    var optOuts: Int = 0
    var answered: Int = 0
    var needed: Int = 0
    var mayConflict: Bool = false

    var isWanted: Bool { writes.contains { $0.state == .active } }

    func with(_ change: (inout TwoLists) -> Void) -> TwoLists {
        var next: TwoLists = self
        change(&next)
        return next
    }

    func history(_ writes: Set<Write>) -> EntryHistory {
        var history = EntryHistory()
        history.hasRecord = !writes.isEmpty
        if wrong == .anyRecordMeansEcho { history.completeSince = .max }
        for one in writes {
            let isActive: Bool = one.state == .active
            if isActive, one.kind != .pause || wrong != .skipPauses { history.isWanted = true }
            guard one.kind == .reported || wrong == .anySourceRecords else { continue }
            let at: UInt32 = wrong == .olderWriteRecords ? .max : one.at
            let isConsent: Bool = wrong == .undoIsConsent && !isActive
            history.reports.append(.init(seconds: at, isConsent ? .consented : one.state))
        }
        if wrong == .ignoreHistory { history.reports = [] }
        return history
    }

    func action(_ entry: Entry, _ writes: Set<Write>) -> ProviderEntry.Action {
        let since: UInt32 = wrong == .lostStateImports ? 0 : created
        return ProviderEntry(seconds: entry.at).action(note, stateCreated: since, history(writes))
    }

    func decide(_ seen: Entry?, _ writes: Set<Write>) throws -> Step {
        guard let seen else {
            let isDone: Bool = wrong == .addOnlyOnce && note != nil
            return history(writes).isWanted && !isDone ? .lookUp : .idle
        }
        switch action(seen, writes) {
        case .importIt:
            try promise(seen.real > answered, "imported an echo, or an answered opt-out")
            return .store(seen)
        case .delete where wrong != .neverDelete:
            try promise(!isWanted, "chose to delete a wanted entry")
            return .reread(seen)
        default: return .idle
        }
    }

    /// The forwarder's possible steps; the first has no fault.
    func steps() throws -> [TwoLists] {
        var next: TwoLists = with { $0.step = .idle }
        switch step {
        case .idle:
            next.step = .read(entry)
            if let entry { next.note = ProviderEntry(seconds: entry.at).listed(note) }
            return [next, with { $0.step = .read(nil) }]
        case .read(let seen):
            next.step = try decide(seen, writes)
            guard let stale, seen == nil || wrong == .trustAStaleNode else { break }
            let other: Step = try decide(seen, stale)
            return [next, with { $0.step = other }]
        case .lookUp:
            guard entry == nil || wrong == .trustTheListing else { break }
            next.step = .add
            if wrong != .noIntent { next.note = .intent }
        case .add:
            if refreshes || entry == nil { next.stamp(real: entry?.real ?? 0) }
            next.step = .save(next.now)
        case .save(let time):
            next.note = .owned(wrong == .ownByAddress ? .max : time)
            if wrong == .importOwnEntries { next.note = nil }
        case .store(let seen):
            next.writes.insert(Write(kind: .reported, at: seen.at, saw: seen.real))
            next.note = .seen(seen.at)
        case .reread(let seen):
            if entry?.at == seen.at || wrong == .noSecondRead { next.step = .delete }
        case .delete:
            try promise(needed <= answered, "deleted an opt-out that no consent observed")
            next.entry = nil
            next.stale = nil
        }
        return [next]
    }

    mutating func stamp(real: Int) {
        now += 10
        entry = Entry(at: now, real: real)
    }

    func events() -> [TwoLists] {
        var all: [TwoLists] = []
        func add(_ change: (inout TwoLists) -> Void) { all.append(with(change)) }
        add { _ = $0.writes.insert(Write(kind: .click, at: now)) }
        add { _ = $0.writes.insert(Write(kind: .pause, at: now)) }
        for one in writes where one.state == .active {
            for end in [EntryHistory.Report.State.consented, .undoneOrExpired] {
                add {
                    $0.writes.remove(one)
                    $0.writes.insert(Write(kind: one.kind, at: one.at, saw: one.saw, state: end))
                    if end == .consented { $0.answered = max(answered, one.saw) }
                    if end != .consented, one.kind == .reported { $0.mayConflict = true }
                }
            }
        }
        add {
            $0.optOuts += 1
            $0.webhooks += 1
            guard refreshes || entry == nil else { return }
            $0.stamp(real: optOuts + 1)
            // The race: an opt-out between the forwarder's read and its write.
            if step != .add, step != .delete { $0.needed = optOuts + 1 }
        }
        if webhooks > 0 {
            add {
                $0.webhooks -= 1
                $0.writes.insert(Write(kind: .reported, at: now, saw: optOuts))
            }
        }
        add {
            $0.entry = nil
            $0.needed = 0
        }
        add { $0.stale = writes }
        add {
            $0.step = .idle
            $0.mayConflict = mayConflict || note == .intent
        }
        add {
            $0.step = .idle
            $0.note = wrong == .lostStateOwns ? .owned(now) : nil
            $0.created = now
            $0.mayConflict = true
        }
        return all
    }

    func checkAfterTwoRounds() throws {
        var end: TwoLists = self
        for _ in 0..<2 {
            repeat { end = try end.steps()[0] } while end.step != .idle
        }
        try promise(end.entry != nil || !end.isWanted, "the provider lacks the entry")
        if let entry = end.entry, mayConflict, end.action(entry, end.writes) != .delete { return }
        try promise(end.isWanted || end.entry == nil, "only the provider blocks")
        let isStored: Bool = end.writes.contains { $0.kind == .reported && $0.state == .active }
        try promise(needed <= answered || isStored, "an opt-out was not recovered")
    }

    static func explore(_ wrong: WrongRule?, events: Int) throws {
        var seen: Set<TwoLists> = []
        var open: [TwoLists] = [true, false].map { TwoLists(wrong: wrong, refreshes: $0) }
        for level in 0...events {
            var later: [TwoLists] = []
            while let one = open.popLast() {
                // A wrong rule may add for ever.
                guard one.now <= 80, seen.insert(one).inserted else { continue }
                if one.step == .idle { try one.checkAfterTwoRounds() }
                open += try one.steps()
                if level < events { later += one.events() }
            }
            open = later
        }
    }
}

@Suite struct ProviderEntryTests {
    @Test("no echo is imported, no opt-out is deleted, and two rounds converge")
    func rules() throws { try TwoLists.explore(nil, events: 4) }

    @Test("each wrong rule breaks a promise")
    func wrongRules() {
        for rule in WrongRule.allCases {
            #expect(throws: BrokenPromise.self, "\(rule)") { try TwoLists.explore(rule, events: 5) }
        }
    }

    @Test("a late timestamp, a lost record and a recipient's own entry are never deleted")
    func limitsOfOwnership() {
        var history = EntryHistory()
        func action(_ entry: ProviderEntry) -> ProviderEntry.Action {
            entry.action(.owned(100), stateCreated: 0, history)
        }
        #expect(action(ProviderEntry(seconds: 100)) == .conflict)
        history.hasRecord = true
        #expect(action(ProviderEntry(seconds: 100)) == .delete)
        #expect(action(ProviderEntry(seconds: 102)) == .conflict)
        #expect(action(ProviderEntry(seconds: 103)) == .importIt)
        #expect(action(ProviderEntry(seconds: 100, isRecipients: true)) == .importIt)
    }
}
