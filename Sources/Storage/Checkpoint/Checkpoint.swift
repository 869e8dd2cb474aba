// One checkpoint: a batch of the log becomes marks, index, held sets, registers and remembered
// requests, and the watermark rises, all in one transaction.
//
// So the watermark is exact: what lies at or below it is in the tables, what lies above is not, and
// a crash anywhere in between leaves the old state and a log to replay. Keys are visited in order,
// which spares LMDB half of its page look-ups.
//
// Damage. A merge leaves a stored mark whose checksum fails as it is, because it reads as
// suppressed; overwriting it with what one change says would forget what it may have said. What
// arrives for its key is collected in `aside` until Mending.swift deletes the mark.
//
// A damaged register is replaced by the next write of its name: nobody can use it until then,
// and a setting that could never be written again would be worse. Held sets are kept in memory and
// written whole, so a damaged one is replaced as well; the start has reported it.

internal import Suppression

/// Merges batches of the log into the state.
struct Checkpoint {
    /// Where the change of a key lies in what is merged.
    private struct Place {
        let key: MarkKey
        let at: Int32
        /// Which of the change's marks.
        let nth: Int32
    }

    let environment: Environment
    let tables: StateTables
    let wallMillis: @Sendable () -> UInt64
    var record = Record()
    var buffer = Unsealed()
    /// For tests: leaves of marks, or rows of another table, in one transaction.
    var sliceCount = Limits.runSliceCount
    /// For tests: prints that gather before they are sorted.
    var newestPrintsCount = Limits.printsNewestCount

    /// What all marks amount to, by digest and sketch.
    var tally: MarkTally
    /// The same, of all that was committed; nil before the cluster's secret is known.
    var digest: MarkDigest? { tally.digest }
    /// Merged up to here.
    private(set) var watermark: UInt64
    /// What the tables show.
    private(set) var held: HeldSet
    /// What was found broken on the way.
    private(set) var damage = Damage()
    /// Consents of which readers of the feed are still to be told.
    var late: [Dot: MarkKey] = [:]
    /// Of the mark that was merged last: as it was, as it is, and whether the filter must look at
    /// it; nil where its print says enough.
    private var passage: (before: Mark, after: Mark, asks: Bool?) = (Mark(), Mark(), nil)
    /// Marks came as sums since the watermark was last raised.
    private var hasLearned = false
    /// The gaps that merged records have left in the history since the last commit.
    private var gaps: [HistoryGap] = []
    /// Whether the history may have lost rows since then that `gaps` does not name.
    private var hasUnlistedGaps: Bool = false
    /// When the node opened a state that had no write yet; nil if it had some.
    private let emptyAtMillis: UInt64?
    /// Changes enter the feed: not while a directory that began empty is filled.
    var isFed = true
    /// Counts that have risen since the checkpointer last reported them.
    var raisedCounts: [CountRow] = []
    var purge: Purge = Purge()

    /// Goes on after `watermark`.
    init(
        _ state: StateFile,
        watermark: UInt64,
        held: HeldSet,
        digest: (key: SketchKey, MarkDigest)? = nil,
        wallMillis: @escaping @Sendable () -> UInt64
    ) {
        tally = MarkTally(digest?.key, written: digest?.1)
        environment = state.environment
        tables = state.tables
        self.watermark = watermark
        self.held = held
        self.wallMillis = wallMillis
        emptyAtMillis = held.isEmpty ? wallMillis() : nil
    }

    /// Merges changes that follow the watermark, in order.
    ///
    /// Few go in one transaction. Many are a *run*: their marks are sorted as a whole and go in
    /// slices of the key space, so that each page of the tree is written once a run and not once
    /// every few thousand changes; the watermark rises with the last transaction. A crash in
    /// between leaves marks that the replay merges again, which changes nothing.
    ///
    /// - Parameters:
    ///   - through: the watermark to write, at least the last change's number.
    ///   - lost: records of the log that could not be read back on the way.
    ///   - stops: asked between the slices of a run; true leaves the rest to the next start.
    /// - Returns: false when it was stopped.
    /// - Throws: `.full`, with the watermark where it was; anything else latches.
    @discardableResult
    mutating func merge(
        _ changes: ArraySlice<LoggedChange>,
        through: UInt64,
        lost: Int = 0,
        stops: () -> Bool = { false }
    ) throws(StorageError) -> Bool {
        precondition(through >= watermark, "the watermark only rises")
        let changes: ArraySlice<LoggedChange> = purge.filtered(changes)
        var order: [Place] = []
        order.reserveCapacity(changes.reduce(0) { $0 + $1.change.markCount })
        for at in changes.indices {
            for nth in 0..<changes[at].change.markCount {
                let key = changes[at].change.markKey(nth)
                order.append(Place(key: key, at: Int32(at), nth: Int32(nth)))
            }
        }
        order.sortByKey { $0.key }
        var refs = references(changes)
        let returned: [ToldRef] = takeAddressesAfterErasure(from: &refs, changes)
        let most = max(changes.count, order.count, refs.count)
        let isRun = most > Limits.checkpointChangesCount
        if isRun {
            guard try mergeRun(changes, order, stops), try keepRun(refs, stops) else {
                return false
            }
        }
        try finish(changes, isRun ? nil : (order, refs), returned, through: through, lost: lost)
        return true
    }

    /// Merges the marks of a run and their index entries; false when stopped.
    private mutating func mergeRun(
        _ changes: ArraySlice<LoggedChange>,
        _ order: [Place],
        _ stops: () -> Bool
    ) throws(StorageError) -> Bool {
        var rest = order[...]
        while !rest.isEmpty {
            if stops() { return false }
            var damage = self.damage
            var toggles = tally.toggles
            let transaction = try WriteTransaction(environment)
            rest = try mergeMarks(changes, rest, sliceCount, transaction, &damage, &toggles)
            try write(toggles, transaction)
            try writeHistoryFrom(transaction)
            try transaction.commit()
            (gaps, hasUnlistedGaps) = ([], false)
            self.damage = damage
            tally.apply(&toggles)
        }
        var unindexed = changes
        while !unindexed.isEmpty {
            if stops() { return false }
            let slice = unindexed.prefix(sliceCount)
            unindexed = unindexed.dropFirst(slice.count)
            let transaction = try WriteTransaction(environment)
            try mergeIndex(slice, transaction)
            try transaction.commit()
        }
        return true
    }

    /// The transaction that raises the watermark, with the marks of a small batch; nil when a run
    /// has merged them.
    private mutating func finish(
        _ changes: ArraySlice<LoggedChange>,
        _ batch: (order: [Place], refs: [ToldRef])?,
        _ lastRefs: [ToldRef],
        through: UInt64,
        lost: Int
    ) throws(StorageError) {
        var held = self.held
        var damage = self.damage
        var toggles = tally.toggles
        let transaction = try WriteTransaction(environment)
        if let (order, refs) = batch {
            for ref in refs { try keep(ref, transaction) }
            let leaves = Limits.checkpointChangesCount
            let rest = try mergeMarks(changes, order[...], leaves, transaction, &damage, &toggles)
            precondition(rest.isEmpty, "no mark takes more than a leaf")
            try mergeIndex(changes, transaction)
            try write(toggles, transaction)
        }
        for ref in lastRefs { try keep(ref, transaction) }
        let now = wallMillis()
        for entry in changes {
            switch entry.change.body {
            case .merged: break  // held once the set that comes with the last page says so
            case .holds(let set): held.formUnion(set)
            case .own(let note): try write(note, transaction)
            case .suppress, .consent, .register, .list, .opaque, .refs:
                held.insert(entry.change.dot)
            }
            if let register = entry.change.register {
                if try transaction.merge(register, tables) { damage.registers += 1 }
                try keepAct(entry.change, transaction)
            }
            try keepRecipientAct(entry.change, transaction)
            if case .consent(let key, _, let evidence) = entry.change.body {
                let millis = entry.change.time.wallMillis
                let proof = Proof(key: key, dot: entry.change.dot, millis: millis, evidence)
                if try !transaction.isErased(key.person, tables) { try keep(proof, transaction) }
            }
            if let request = entry.change.request {
                try remember(request, of: entry.change, at: now, transaction)
            }
        }
        try forgetRequests(before: now, transaction)
        try writeHeld(held, transaction)
        let late = try enter(changes, through: through, transaction)
        try writeHistoryFrom(transaction)
        try transaction.set(.watermark, to: through, in: tables.meta)
        if lost > 0 { try write(lost: lost, transaction, &damage) }
        try transaction.commit()
        (hasLearned, gaps, hasUnlistedGaps) = (false, [], false)
        self.held = held
        self.damage = damage
        self.late = late
        tally.apply(&toggles)
        watermark = through
    }

    /// Since when every change was seen here by itself: from now on, where marks came as sums.
    private func writeHistoryFrom(
        _ transaction: borrowing WriteTransaction
    ) throws(StorageError) {
        let since = try transaction.number(.historyFrom, in: tables.meta)
        guard hasLearned || since == nil || !gaps.isEmpty || hasUnlistedGaps else { return }
        let moves: Bool = hasLearned || !gaps.isEmpty
        let now: UInt64 = wallMillis()
        // A new node also has every change from before its first checkpoint.
        let from: UInt64 = moves ? now : since ?? min(emptyAtMillis ?? .max, now)
        try transaction.set(.historyFrom, to: from, in: tables.meta)
        guard let since else { return }
        let unlisted: UInt64 = hasUnlistedGaps ? now : 0
        try transaction.keep(gaps, moving: (since, from), unlistedMillis: unlisted, tables)
    }

    private func write(
        lost: Int,
        _ transaction: borrowing WriteTransaction,
        _ damage: inout Damage
    ) throws(StorageError) {
        damage.logRecords += lost
        let before = try transaction.number(.lost, in: tables.meta) ?? 0
        try transaction.set(.lost, to: before + UInt64(lost), in: tables.meta)
        try transaction.set(
            .restored,
            to: "\(lost) records of the log could not be read back",
            in: tables.meta
        )
    }

    private func write(
        _ toggles: MarkToggles,
        _ transaction: borrowing WriteTransaction
    ) throws(StorageError) {
        if let written = tally.written(after: toggles) {
            try transaction.set(written, in: tables.meta)
        }
        try transaction.keep(toggles.prints, newestMost: newestPrintsCount, tables)
    }

    /// Merges the marks that about so many leaves take, each with all its changes; returns the
    /// rest.
    private mutating func mergeMarks(
        _ changes: ArraySlice<LoggedChange>,
        _ order: ArraySlice<Place>,
        _ leaves: Int,
        _ transaction: borrowing WriteTransaction,
        _ damage: inout Damage,
        _ toggles: inout MarkToggles
    ) throws(StorageError) -> ArraySlice<Place> {
        var at = order.startIndex
        var encoded: [UInt8] = []
        var room = TransactionBudget(leaves: leaves)
        var counts = CountBatch(tables)
        let cursor = try transaction.cursor(tables.marks)
        var prefetchedEnd: Int = at
        while at < order.endIndex, !room.isUsedUp {
            if at >= prefetchedEnd {
                let next: ArraySlice<Place> = order[at...].prefix(Limits.prefetchPagesCount)
                cursor.prefetch { next.map { $0.key.bytes } }
                prefetchedEnd = next.endIndex
            }
            let key = order[at].key
            var address: UInt?
            defer { room.take(at: address) }
            let first = at
            var mark = Mark()
            while at < order.endIndex, order[at].key == key {
                mark.merge(changes[Int(order[at].at)].change.mark(Int(order[at].nth)))
                at += 1
            }
            encoded.removeAll(keepingCapacity: true)
            key.encode(into: &encoded)
            if try !merge(mark, under: encoded, at: cursor, transaction, &toggles) {
                damage.marks += 1
                hasUnlistedGaps = true
                // Damaged as well? Then what arrives now is all that can still be kept.
                var apart = MarkToggles()
                let aside = try transaction.cursor(tables.aside)
                if try !merge(mark, under: encoded, at: aside, transaction, &apart) {
                    try put(mark, under: encoded, in: tables.aside, transaction, &apart)
                }
                continue
            }
            if let asks = passage.asks, let print = Fingerprint.print(of: key, asks: asks) {
                toggles.prints.append(print)
            }
            if key.reason == .erasure,
                try transaction.erase(key.person, (passage.before, passage.after), tables)
            {
                counts.erased(key.person)
            }
            // The first opt-out of a person is its own history.
            let isAlone = at - first == 1 && !changes[Int(order[first].at)].change.isNote
            if isAlone, passage.before.isEmpty {
                if key.reason != .erasure { address = cursor.address }
                if case .suppress = changes[Int(order[first].at)].change.body {
                    try counts.add(newRecord: passage.after, under: key, at: cursor, transaction)
                }
                continue
            }
            let happened = MarkPassage(
                key: key,
                before: passage.before,
                arrivals: order[first..<at].map { (changes[Int($0.at)].change, Int($0.nth)) },
                after: passage.after
            )
            // Exceptions follow their record in the order of keys.
            var exceptions: [Mark] = []
            for place in order[at...] {
                guard key.scope.topic == .any, place.key.person == key.person else { break }
                guard place.key.overridden == key else { continue }
                exceptions.append(changes[Int(place.at)].change.mark(Int(place.nth)))
            }
            let counted: [Dot] = try counts.counted(in: happened, transaction)
            try keepPast(happened, exceptions: exceptions, transaction)
            try counts.add(happened, counted: counted, transaction)
            hasLearned = hasLearned || happened.hasLearned
            // A joining node lacks too much to list it, and adopts a peer's time instead.
            let left: [HistoryGap]? = isFed ? happened.gaps(held: held, nowMillis: wallMillis) : nil
            if let left { gaps += left } else { hasUnlistedGaps = true }
        }
        raisedCounts += try counts.write(transaction)
        return order[at...]
    }

    /// Merges into one stored mark; false when that is damaged, which leaves it untouched.
    private mutating func merge(
        _ mark: Mark,
        under key: [UInt8],
        at cursor: borrowing Cursor,
        _ transaction: borrowing WriteTransaction,
        _ toggles: inout MarkToggles
    ) throws(StorageError) -> Bool {
        let table = cursor.table
        // Most keys are written once, and then one way down the tree is enough.
        encode(mark, under: key)
        if try cursor.putIfAbsent(record) {
            toggles.add(record.bytes.span, count: record.bytes.count - 8)
            passage = (Mark(), mark, !deniesForEver(record.bytes, behind: record.keyCount))
            return true
        }
        guard try transaction.read(key, in: table, into: &buffer) == .intact,
            let stored = decodedMark(buffer)
        else { return false }
        var merged = stored
        merged.merge(mark)
        passage = (stored, merged, nil)
        guard merged != stored else { return true }
        toggles.add(buffer.bytes.span, count: buffer.bytes.count)
        try put(merged, under: key, in: table, transaction, &toggles)
        if deniesForEver(buffer.bytes, behind: buffer.keyCount),
            !deniesForEver(record.bytes, behind: record.keyCount)
        {
            passage.asks = true
        }
        return true
    }

    private mutating func encode(_ mark: Mark, under key: [UInt8]) {
        record.begin { $0.append(contentsOf: key) }
        record.seal { mark.encode(into: &$0) }
    }

    private func deniesForEver(_ bytes: [UInt8], behind keyCount: Int) -> Bool {
        Mark.deniesForEver(encoded: bytes.span.extracting(keyCount..<bytes.count))
    }

    private mutating func put(
        _ mark: Mark,
        under key: [UInt8],
        in table: Table,
        _ transaction: borrowing WriteTransaction,
        _ toggles: inout MarkToggles
    ) throws(StorageError) {
        encode(mark, under: key)
        try transaction.put(record, in: table)
        toggles.add(record.bytes.span, count: record.bytes.count - 8)
    }

    private mutating func mergeIndex(
        _ changes: ArraySlice<LoggedChange>,
        _ transaction: borrowing WriteTransaction
    ) throws(StorageError) {
        var order: [(dot: Dot, at: Int)] = []
        for at in changes.indices {
            for dot in changes[at].change.indexedDots { order.append((dot, at)) }
        }
        order.sort { $0.dot < $1.dot }
        for (dot, at) in order {
            guard let target = DotTarget(of: changes[at].change) else { continue }
            record.begin { dot.encode(into: &$0) }
            record.seal { target.encode(into: &$0) }
            // A mark may name a write that is a list: that leads to all its marks, and who was led
            // to one of them alone would take the write for held without the others.
            if case .merged = changes[at].change.body {
                try transaction.putIfAbsent(record, in: tables.index)
            } else {
                try transaction.put(record, in: tables.index)
            }
        }
    }

    mutating func writeHeld(
        _ held: HeldSet,
        _ transaction: borrowing WriteTransaction
    ) throws(StorageError) {
        let grown: HeldSet = held.subtracting(self.held)
        for entry in grown.entries.flatMap({ held.only($0.origin).entries }) {
            record.begin {
                $0.append(bigEndian: entry.origin.node.raw)
                $0.append(bigEndian: entry.origin.epoch.raw)
            }
            record.seal { out in
                for interval in entry.intervals {
                    out.append(bigEndian: interval.first)
                    out.append(bigEndian: interval.last)
                }
            }
            try transaction.put(record, in: tables.held)
        }
    }

    /// What the node remembers of itself, the newest of each kind. With its doubt goes what the
    /// start found: the cluster has taken the node back in.
    private func write(
        _ note: OwnNote,
        _ transaction: borrowing WriteTransaction
    ) throws(StorageError) {
        let name = MetaName(note.kind)
        guard note.bytes.isEmpty else {
            return try transaction.put(Record(key: name.key, value: note.bytes), in: tables.meta)
        }
        try transaction.delete(name.key, in: tables.meta)
        guard note.kind == .doubt else { return }
        try transaction.delete(MetaName.lost.key, in: tables.meta)
        try transaction.delete(MetaName.copied.key, in: tables.meta)
    }
}
