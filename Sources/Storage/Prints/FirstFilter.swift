// How a start gets its recipient filter, and what it knows of the marks by then.
//
//     few marks, or any doubt   every mark ──► filter, digest: proved before the first answer
//                                          └─► prints, where they are not sealed
//     many marks                prints ──► filter; the marks are read behind the first lease
//
// In the second case the written digest is believed until that walk has ended (`MarkTally`).
// Whoever deletes or adds marks through LMDB changes their count, which is seen at once. A mark
// that the disk has lost in another way denies meanwhile as far as its print does (decision 0035).

internal import Glibc
internal import Suppression
internal import Synchronization

extension StateFile {
    /// Breaks a seal that is not of these marks; before anything is merged.
    func reviewPrints() throws(StorageError) {
        let transaction = try WriteTransaction(environment)
        guard let seal = try transaction.printsSeal(tables) else { return }
        // Without the cluster's key there is no digest that would tell of a change.
        let hasKey = try transaction.sketchKey(in: tables.meta) != nil
        let isTold = hasKey || seal.marksCount == 0
        if isTold, try transaction.seal(seal.shelves, tables) == seal { return }
        try transaction.unsealPrints(tables)
        try transaction.commit()
    }

    /// Fills a filter from the prints, on several cores; false when some cannot be read.
    fileprivate func load(
        _ filter: RecipientFilter,
        _ seal: PrintsSeal
    ) throws(StorageError) -> Bool {
        let cores = max(1, min(sysconf(Int32(_SC_NPROCESSORS_ONLN)), Limits.printsThreadsCount))
        return try load(filter, seal, from: 0, of: cores)
    }

    /// One share of the shelves on this thread, and those behind it on others.
    private func load(
        _ filter: RecipientFilter,
        _ seal: PrintsSeal,
        from share: Int,
        of count: Int
    ) throws(StorageError) -> Bool {
        func fill() throws(StorageError) -> Bool {
            let all = seal.shelves.counts.count
            let own = (all * share / count)..<(all * (share + 1) / count)
            // The newest behind the sorted ones, which find their part of the filter in the caches
            // while the kernel has only just cleared it.
            let sorted = own.clamped(to: PrintsShelves.sorted)
            let snapshot = try Snapshot(environment)
            for wanted in [sorted, own.lowerBound..<sorted.lowerBound] {
                guard try snapshot.fill(filter, from: wanted, of: seal.shelves, tables.prints)
                else {
                    return false
                }
            }
            return true
        }
        guard share + 1 < count else { return try fill() }
        let theirs = Loaded()
        let other = try Worker {
            theirs.take { () throws(StorageError) in
                try load(filter, seal, from: share + 1, of: count)
            }
        }
        let ours = Loaded()
        ours.take(fill)
        other.join()
        return ours.isWhole && theirs.isWhole
    }
}

/// Whether a thread has read its rows.
private final class Loaded: Sendable {
    private let whole = Atomic<Bool>(false)

    var isWhole: Bool { whole.load(ordering: .acquiring) }

    func take(_ load: () throws(StorageError) -> Bool) {
        // The marks are read in their place then, and meet a failing disk themselves.
        do { whole.store(try load(), ordering: .releasing) } catch { return }
    }
}

extension Checkpoint {
    /// The filter of all marks, and whether they were found not to be those that were written.
    ///
    /// With `isSound` the start has found nothing wrong so far.
    mutating func firstFilter(
        key: SketchKey?,
        isSound: Bool,
        _ options: StoreOptions
    ) throws(StorageError) -> (filter: RecipientFilter, isUnequal: Bool) {
        let state = StateFile(environment: environment, tables: tables)
        let marks = try Snapshot(environment).count(tables.marks)
        var seal = try Snapshot(environment).printsSeal(tables)
        if let sealed = seal, isSound, key != nil, marks >= options.provedBehindCount {
            let filter = try RecipientFilter(marks: marks, options)
            if try state.load(filter, sealed) {
                tally.prove(behind: filter)
                return (filter, false)
            }
            seal = nil
        }
        let filter = try RecipientFilter(marks: marks, options)
        var scan = MarkScan(filter: filter, key: key)
        var anew = seal == nil ? PrintsAnew(state, newestMost: newestPrintsCount) : nil
        var hasMore = true
        while hasMore {
            hasMore = try scan.page(
                Snapshot(environment),
                tables.marks,
                limit: options.scanPageCount
            )
            try anew?.add(scan.prints)
        }
        tally.found(scan.digest)
        let isUnequal = scan.strangeCount > 0 || tally.isDoubted
        if isUnequal { try unsealPrints() } else { try anew?.seal() }
        return (filter, isUnequal)
    }
}

/// Writes the table `prints` from its first row; on a full disk it leaves that to the next start.
private struct PrintsAnew {
    private let state: StateFile
    private let newestMost: Int
    private var waiting: [Print] = []
    private var shelves = PrintsShelves()
    private var isFull = false

    init(_ state: StateFile, newestMost: Int) {
        self.state = state
        self.newestMost = newestMost
    }

    mutating func add(_ prints: [Print]) throws(StorageError) {
        waiting.append(contentsOf: prints)
        if waiting.count >= newestMost { try write(seals: false) }
    }

    mutating func seal() throws(StorageError) { try write(seals: true) }

    private mutating func write(seals: Bool) throws(StorageError) {
        defer { waiting.removeAll(keepingCapacity: true) }
        guard !isFull else { return }
        do throws(StorageError) {
            let transaction = try WriteTransaction(state.environment)
            if shelves == PrintsShelves() {
                try transaction.unsealPrints(state.tables)
                try transaction.empty(state.tables.prints)
            }
            let table = state.tables.prints
            guard try transaction.add(waiting, to: &shelves, newestMost: newestMost, table) else {
                throw .corrupt("what was just written cannot be read back")
            }
            if seals { try transaction.sealPrints(shelves, state.tables) }
            try transaction.commit()
        } catch {
            guard case .full = error else { throw error }
            isFull = true
        }
    }
}
