// One comparison of Quell's list with the provider's, and the changes that follow from it.
//
//     export ──► listing ──► histories of the entries in question ──► differences
//     each change: a fresh history ──► the same decision ──► (reread ──► delete) | import | add
//
// The feed is followed between steps, but never between a history and its change. An opt-out that
// arrives during a deletion is therefore added again afterwards.

import Client
import Cluster
import CommandSupport
import Foundation
import Wire

/// One round.
struct RepairRound {
    /// Rows of one import: a node may skip 16 or more rows that repeat an earlier import, and the
    /// history would then not show that their entries are recorded.
    private static let importRowsCount: Int = 15
    /// Deletions and additions for which Quell is read once.
    private static let changesCount: Int = 25
    /// Missing addresses that are looked up to test whether a listing was complete.
    private static let samplesCount: Int = 3

    let service: MailService
    let quell: QuellList
    let book: AddressBook
    let notes: EntryNotes
    /// Forwards the changes that have arrived meanwhile.
    let followFeed: () throws -> Void
    var states: [RecipientHash: QuellList.State] = [:]
    var differences: [Difference] = []
    var entriesCount: Int = 0
    /// Recipients who are missing from the list, and whose address is unknown.
    var unnamedCount: Int = 0
    /// Erased recipients and domain rules for which no address is known.
    var uncomparedCount: Int = 0
    /// Recipients whose address only the provider knows.
    var listedOnly: Set<RecipientHash> = []

    /// Finds the differences; `owed` returns the recipients that the feed has yet to add.
    mutating func compare(owed: () throws -> Set<RecipientHash>) throws {
        let began: UInt32 = UInt32(Date().timeIntervalSince1970)
        if case .later(let why, _)? = try service.check() { throw Failure(.unreachable, why) }
        states = try quell.export(into: book)
        var listed: Set<UInt64> = []
        try service.forEachPage { entries in
            try compare(entries, listed: &listed)
            try followFeed()
        }
        try notes.save()
        let waiting: Set<RecipientHash> = try owed()
        var samples: [String] = []
        for (hash, state) in states where state != .unwanted && !waiting.contains(hash) {
            let people: [String: RecipientHash] = book.people(hash)
            if people.isEmpty, !listedOnly.contains(hash) {
                if state <= .wanted { unnamedCount += 1 } else { uncomparedCount += 1 }
            }
            for (address, person) in people {
                let key: UInt64 = notes.key(address, of: person)
                guard notes.touched?.contains(key) != true, listed.insert(key).inserted else {
                    continue
                }
                differences.append(
                    Difference(person: person, address: address, listed: nil, action: .restore)
                )
                // A recent addition may not be in the listing yet.
                if case .owned(let time)? = notes[key], time >= began { continue }
                if samples.count < Self.samplesCount { samples.append(address) }
            }
        }
        guard try !service.lookUp(samples).values.contains(true) else {
            throw Failure(
                .unreachable,
                "the listing of \(service.kind) is \(entriesCount == 0 ? "empty" : "incomplete"): "
                    + "a look-up finds an entry that it lacks"
            )
        }
    }

    private mutating func compare(_ entries: [ListedEntry], listed: inout Set<UInt64>) throws {
        guard !entries.isEmpty else { return }
        entriesCount += entries.count
        let hashes: [[String]] = try quell.call { client throws(ClientError) in
            try client.hashes(entries.map(\.address))
        }
        var open: [Difference] = []
        for (one, texts) in zip(entries, hashes) {
            let all: [RecipientHash] = texts.map { RecipientHash(hex: $0) }
            // An invalid address needs no import: every check denies it.
            guard let person = all.first else { continue }
            if book.people(person).isEmpty { listedOnly.insert(person) }
            let key: UInt64 = notes.key(one.address, of: person)
            guard listed.insert(key).inserted, notes.touched?.contains(key) != true else {
                continue
            }
            notes[key] = one.entry.listed(notes[key])
            let state: QuellList.State? = all.compactMap { states[$0] }.max()
            if state ?? .unwanted != .unwanted,
                one.entry.isKnown(notes[key], stateCreated: notes.created(for: one.entry))
            {
                continue
            }
            if state != nil, states[person] == nil { states[person] = .unwanted }
            open.append(
                Difference(person: person, address: one.address, listed: one, action: .conflict)
            )
        }
        differences += try judged(open)
    }

    /// Decides about each from a fresh history, and leaves out those that need no change.
    private func judged(_ some: [Difference]) throws -> [Difference] {
        zip(some, try quell.histories(of: some.map(\.address))).compactMap { found, history in
            let key: UInt64 = notes.key(found.address, of: found.person)
            guard notes.touched?.contains(key) != true else { return nil }
            var facts: EntryHistory = quell.facts(history, for: found.listed)
            guard let listed = found.listed else { return facts.isWanted ? found : nil }
            // The export still has a record whose history has expired, or is damaged.
            if states[found.person] != nil { facts.hasRecord = true }
            let isExported: Bool = states[found.person] ?? .unwanted != .unwanted
            if isExported { facts.isWanted = true }
            let (entry, created) = (listed.entry, notes.created(for: listed.entry))
            var result: Difference = found
            switch entry.action(notes[key], stateCreated: created, facts) {
            case .keep:
                if !entry.isKnown(notes[key], stateCreated: created),
                    entry.seconds >= facts.completeSince
                {
                    notes[key] = .seen(entry.seconds)
                }
                return nil
            case .importIt: result.action = .importIt
            case .delete where listed.isDeletable:
                result.action = quell.endedByExpiry(history) ? .expire : .delete
            case .delete, .conflict: result.action = .conflict
            }
            return result
        }
    }

    /// Checks each change of one kind again, and makes it; returns how many were made.
    mutating func apply(_ action: Difference.Action, where isAllowed: (Difference) -> Bool) throws
        -> Int
    {
        let places: [Int] = differences.indices.filter {
            differences[$0].action == action && isAllowed(differences[$0])
        }
        let size: Int =
            action == .importIt || action == .restore && service.group != nil
            ? 500 : Self.changesCount
        var count: Int = 0
        for piece in places.pieces(of: size) {
            try followFeed()
            let some = try judged(piece.map { differences[$0] }).filter { $0.action == action }
            switch action {
            case .importIt: count += try store(some)
            case .restore: count += try restore(some)
            case .delete, .expire: count += try delete(some)
            case .conflict: break
            }
        }
        return count
    }

    private mutating func store(_ all: [Difference]) throws -> Int {
        let scope: ListScope = quell.scope
        var id: String?
        var count: Int = 0
        for some in all.pieces(of: Self.importRowsCount) {
            let entries: [ListedEntry] = some.compactMap(\.listed)
            let list: [UInt8] = ListedEntry.list(entries, bounceReason: service.bounceReason)
            let rejected: [Int] = try quell.call { client throws(ClientError) in
                try client.importEntries(list, stream: scope.stream, topic: scope.topic, id: &id)
            }
            for (at, one) in some.enumerated() {
                if rejected.contains(at + 1) {
                    addConflict(one)
                } else {
                    notes[notes.key(one.address, of: one.person)] = .seen(entries[at].entry.seconds)
                    count += 1
                }
            }
        }
        try notes.save()
        return count
    }

    private func restore(_ all: [Difference]) throws -> Int {
        var count: Int = 0
        for some in all.pieces(of: service.lookUpCount) {
            let people = Dictionary(some.map { ($0.address, $0.person) }) { one, _ in one }
            var outcome: MailService.Outcome = .listed
            for pause in [0.0, 0.5, 2, 8] {
                Thread.sleep(forTimeInterval: pause)
                outcome = try notes.add(people, isBounce: states[some[0].person] == .bounced)
                guard case .later(_, let seconds) = outcome, seconds <= 60 else { break }
                Thread.sleep(forTimeInterval: seconds)
            }
            switch outcome {
            case .listed: count += some.count
            case .later(let why, _): throw Failure(.unreachable, why)
            case .refused where some.count > 1:
                for half in some.pieces(of: (some.count + 1) / 2) { count += try restore(half) }
            case .refused(let why): note("quell: the service refuses \(some[0].person.hex): \(why)")
            }
        }
        return count
    }

    private mutating func delete(_ all: [Difference]) throws -> Int {
        var count: Int = 0
        for some in all.pieces(of: service.group == nil ? 1 : Self.changesCount) {
            let current: [String: ListedEntry] = try service.reread(some.map(\.address))
            for one in some where current[service.spelling(one.address)] == one.listed {
                if try service.delete(one.address) { count += 1 } else { addConflict(one) }
            }
        }
        return count
    }

    private mutating func addConflict(_ refused: Difference) {
        differences.append(refused)
        differences[differences.count - 1].action = .conflict
    }
}
