// The counts and events that one transaction of the checkpointer derives from its merges.
//
// They are written in the transaction that merges the records, so a replay of the log finds the
// writes already merged and counts nothing twice. They are collected first because records are
// merged in the order of their recipients, and events are stored in the order of their times.

internal import Suppression

/// Collects counts and events until `write`.
struct CountBatch {
    private struct Entry {
        let person: Person
        let time: HybridTime
        let dot: Dot
        var isListed: Bool
        /// The row that it adds one to.
        let count: CountKey?
    }

    private let rules: CountRules = CountRules()
    private let tables: StateTables
    private var entries: [Entry] = []
    private var erasureKey: [UInt8] = []

    init(_ tables: StateTables) { self.tables = tables }

    /// Adds the single write that has created a record, at which `cursor` stands.
    mutating func add(
        newRecord record: Mark,
        under key: MarkKey,
        at cursor: borrowing Cursor,
        _ transaction: borrowing WriteTransaction
    ) throws(StorageError) {
        guard let one = record.suppressions.first else { return }
        var isCounted: Bool = one.label.isFirst
        // Repair can copy history rows before their record arrives.
        let past: [PastSuppression] = isCounted ? try transaction.history(of: key, tables) : []
        if !past.isEmpty {
            var known: KnownFirsts = KnownFirsts(past.map(\.suppression), timedBy: past)
            isCounted = !rules.counted(record, onto: Mark(), known: &known).isEmpty
        }
        var isListed: Bool = rules.isListed(one, of: key)
        if isListed, try hasErasureRecord(key.person, cursor) {
            isListed = try !transaction.isErased(key.person, tables)
        }
        add(one, key, isListed: isListed, isCounted: isCounted)
    }

    /// The arriving writes that count; the history must still be as before they were merged.
    func counted(
        in passage: MarkPassage,
        _ transaction: borrowing WriteTransaction
    ) throws(StorageError) -> [Dot] {
        let hasFirst: Bool = passage.arrivals.contains { change, nth in
            !change.isImport && change.mark(nth).suppressions.contains(where: \.label.isFirst)
        }
        guard hasFirst else { return [] }
        var record: Mark = passage.before
        var known: KnownFirsts = try transaction.knownFirsts(
            of: passage.key,
            record: record,
            past: try transaction.history(of: passage.key, tables),
            added: passage.arrivals.count > 1 ? passage.dropped : [],
            tables
        )
        var counted: [Dot] = []
        for (change, nth) in passage.arrivals {
            let arrival: Mark = change.mark(nth)
            counted += rules.counted(arrival, onto: record, known: &known).map(\.dot)
            record.merge(arrival)
        }
        return counted
    }

    /// Adds a merge's events and counts; the history must already have what the record dropped.
    mutating func add(
        _ passage: MarkPassage,
        counted: [Dot],
        _ transaction: borrowing WriteTransaction
    ) throws(StorageError) {
        let key: MarkKey = passage.key
        let before: [SuppressingDot] = passage.before.suppressions.filter {
            rules.isListed($0, of: key)
        }
        guard !before.isEmpty || passage.arrivals.contains(where: { !$0.change.isImport }) else {
            return
        }
        for one in before where try !isKept(one, passage, transaction) {
            try transaction.delete(one.eventKey(key.person.tenant), in: tables.events)
        }
        let isErased: Bool = try transaction.isErased(key.person, tables)
        var remaining: [Dot] = counted
        for (change, nth) in passage.arrivals {
            if case .list = change.body { continue }
            for one in change.mark(nth).suppressions {
                let isListed: Bool =
                    !isErased && rules.isListed(one, of: key)
                    ? try isKept(one, passage, transaction) : false
                add(one, key, isListed: isListed, isCounted: remaining.contains(one.dot))
                remaining.removeAll { $0 == one.dot }
            }
        }
    }

    /// Adds one record's history rows that repair has just written and the node did not know.
    mutating func add(
        repaired added: [PastSuppression],
        of key: MarkKey,
        _ transaction: borrowing WriteTransaction
    ) throws(StorageError) {
        guard added.contains(where: \.suppression.label.isFirst) else { return }
        var buffer: Unsealed = Unsealed()
        var record: Mark = Mark()
        let found: Found = try transaction.read(key.bytes, in: tables.marks, into: &buffer)
        if found != .absent {
            // A damaged record may have a racing write that was counted.
            guard found == .intact, let stored = decodedMark(buffer) else { return }
            record = stored
        }
        let dots: Set<Dot> = Set(added.map(\.suppression.dot))
        let all: [PastSuppression] = try transaction.history(of: key, tables)
        var known: KnownFirsts = try transaction.knownFirsts(
            of: key,
            record: record,
            past: all.filter { !dots.contains($0.suppression.dot) },
            added: added,
            tables
        )
        for one in rules.counted(past: added.map(\.suppression), of: record, known: &known) {
            add(one, key, isListed: false, isCounted: true)
        }
    }

    /// Drops the events of a recipient who has just been erased; they were added last.
    mutating func erased(_ person: Person) {
        for at in entries.indices.reversed() {
            guard entries[at].person == person else { return }
            entries[at].isListed = false
        }
    }

    /// Writes the events and increments the counts; returns the rows that have risen.
    mutating func write(
        _ transaction: borrowing WriteTransaction
    ) throws(StorageError) -> [CountRow] {
        guard !entries.isEmpty else { return [] }
        // The counted entry of a write comes before any duplicate of it.
        // Sorting positions avoids moving the large entries.
        var order: [(time: UInt64, isDuplicate: UInt8, at: UInt32)] = entries.indices.map {
            (entries[$0].time.raw, entries[$0].count == nil ? 1 : 0, UInt32($0))
        }
        order.sort { $0 < $1 }
        var increments: [CountKey: UInt64] = [:]
        var record = Record()
        let cursor = try transaction.cursor(tables.events)
        for place in order {
            let entry: Entry = entries[Int(place.at)]
            if entry.isListed {
                record.begin { $0.appendEventKey(entry.person.tenant, entry.time, entry.dot) }
                record.seal { _ in }
                // Repair has brought back a record that this node counted before it was lost.
                guard try cursor.putIfAbsent(record) else { continue }
            }
            if let key = entry.count { increments[key, default: 0] += 1 }
        }
        var raised: [CountRow] = []
        for (key, count) in increments {
            let row = try transaction.updateCount(key.encoded, tables) {
                rules.increment(&$0, by: count)
            }
            if let row { raised.append(row) }
        }
        return raised
    }

    private mutating func add(
        _ one: SuppressingDot,
        _ key: MarkKey,
        isListed: Bool,
        isCounted: Bool
    ) {
        guard isListed || isCounted else { return }
        let count: CountKey? = isCounted ? CountKey(key, one) : nil
        let person: Person = key.person
        entries.append(
            Entry(person: person, time: one.time, dot: one.dot, isListed: isListed, count: count)
        )
    }

    /// A recipient's records are adjacent, so the cursor seldom has to search from the root.
    private mutating func hasErasureRecord(
        _ person: Person,
        _ cursor: borrowing Cursor
    ) throws(StorageError) -> Bool {
        erasureKey.removeAll(keepingCapacity: true)
        person.erasure.encode(into: &erasureKey)
        return try cursor.has(erasureKey)
    }

    /// Whether the record or its history has the suppression.
    private func isKept(
        _ one: SuppressingDot,
        _ passage: MarkPassage,
        _ transaction: borrowing WriteTransaction
    ) throws(StorageError) -> Bool {
        if passage.after.suppressions.contains(where: { $0.dot == one.dot }) { return true }
        var key: [UInt8] = []
        passage.key.encode(into: &key)
        var buffer = Unsealed()
        return try transaction.read(key + one.dot.key, in: tables.history, into: &buffer) != .absent
    }
}
