// What all loops read of the marks without a look-up, and the one writer that keeps it.
//
//     filter    every mark ever committed here      RecipientFilter; answers most checks
//     recent    imported marks, state not yet there    the same kind of table, short-lived
//
// The node loop inserts each change when its commit returns, before it posts it to the loops and
// long before it acknowledges, so whoever has heard of an opt-out finds it here on any loop.
//
// An import of millions would drown the loops' overlays. Above a quarter of an overlay its changes
// go into `recent` alone: the filter denies them as any other mark, and where the filter says
// "ask", for a person whose consent once covered something and for any mail of a stream, `recent`
// denies what neither state nor overlay show yet. There are two generations: one is being
// checkpointed, the other takes what comes in.
//
// Order within a turn: take this memory, then renew the snapshot. A generation is dropped when the
// state has it, so a loop with an older snapshot must still hold the generation.

package import Cluster
package import EventLoop
package import Storage
package import Suppression

/// One published state of the memory; the tables inside go on growing.
package final class MarkMemory: Sendable {
    package let filter: RecipientFilter
    /// What the running checkpoint writes.
    let older: RecipientFilter?
    /// What comes after it.
    let newer: RecipientFilter?
    /// When the first change of each was made, in milliseconds since 1970.
    let olderMillis: UInt64
    let newerMillis: UInt64
    /// Counts what was published.
    package let number: UInt64

    init(
        filter: RecipientFilter,
        older: RecipientFilter? = nil,
        newer: RecipientFilter? = nil,
        olderMillis: UInt64 = 0,
        newerMillis: UInt64 = 0,
        number: UInt64 = 0
    ) {
        self.filter = filter
        self.older = older
        self.newer = newer
        self.olderMillis = olderMillis
        self.newerMillis = newerMillis
        self.number = number
    }

    /// Whether there are imports that the state may not show yet.
    package var isBehindImports: Bool { older != nil || newer != nil }

    /// Whether an import that the state may not show yet suppressed this person here.
    package func hasSeenRecently(_ key: MarkKey) -> Bool {
        (older?.hasSeen(key.person, key.scope) ?? false)
            || (newer?.hasSeen(key.person, key.scope) ?? false)
    }

    /// The same, and since when at the latest: a list must not take an earlier one's date away.
    func recentSince(_ key: MarkKey) -> UInt64? {
        if let older, older.hasSeen(key.person, key.scope) { return olderMillis }
        if let newer, newer.hasSeen(key.person, key.scope) { return newerMillis }
        return nil
    }

    /// Whether one did for this reason, or for one that stops as much.
    package func hasSuppressedRecently(_ key: MarkKey) -> Bool {
        (older?.hasSeen(key) ?? false) || (newer?.hasSeen(key) ?? false)
    }

    /// Whether one suppressed this person anywhere: their marks are not all in state and overlay.
    package func hasSeenRecently(_ person: Person) -> Bool {
        guard older != nil || newer != nil else { return false }
        return deniesRecently(
            Query(person: person, stream: .any, topic: .any, streamClass: .marketing)
        )
    }

    /// Whether an import that the state may not show yet stands against the message.
    ///
    /// A table that overflowed cannot tell, and denies.
    package func deniesRecently(_ query: Query) -> Bool {
        if let older, older.probeForAll(query) != .absent { return true }
        if let newer, newer.probeForAll(query) != .absent { return true }
        return false
    }
}

/// The one writer of the memory; the node loop's own.
package final class MarkKeeper {
    package let published: Published<MarkMemory>
    private var memory: MarkMemory
    /// A larger filter that is being filled; every change goes into both.
    private var successor: RecipientFilter?
    private var olderThrough: UInt64 = 0
    private var newerThrough: UInt64 = 0
    /// Tables that a larger one could not be made for are not tried again at every change.
    private var mayGrow = true

    package init(filter: RecipientFilter) {
        memory = MarkMemory(filter: filter)
        published = Published(memory)
    }

    /// Bytes of the tables, for the metric.
    package var bytes: Int {
        [memory.filter, memory.older, memory.newer, successor]
            .reduce(memory.filter.denials?.bytes ?? 0) { $0 + ($1?.bytes ?? 0) }
    }

    /// Whether imports should wait.
    package var isNearlyFull: Bool { memory.filter.isNearlyFull }

    package var denials: DenialTable? { memory.filter.denials }

    /// Whether peers must wait for a larger filter; never if none can be made.
    package var load: FilterLoad {
        guard isNearlyFull, mayGrow else { return .normal }
        return memory.filter.isFull ? .full : .high
    }

    /// Fetches the line of the filter that a single opt-out will be written to.
    package func expect(_ change: Change) {
        if change.markCount == 1 { memory.filter.prefetch(change.markKey(0).person.recipient) }
    }

    /// Makes a committed change known, before any loop hears of it.
    package func insert(_ change: Change) {
        memory.filter.insert(change)
        memory.filter.denials?.insert(change)
        successor?.insert(change)
    }

    /// Makes a change known that no overlay will show.
    package func insertRecent(_ sequence: UInt64, _ change: Change) throws(StorageError) {
        if memory.newer == nil {
            // Half full at most: 24 MiB, of which the kernel gives what is touched.
            let slots = Limits.recentChangesCount * RecipientFilter.slotsForAll * 2
            publish(
                MarkMemory(
                    filter: memory.filter,
                    older: memory.older,
                    newer: try RecipientFilter(lineCount: slots / RecipientFilter.slotsPerLine),
                    olderMillis: memory.olderMillis,
                    newerMillis: change.time.wallMillis
                )
            )
        }
        memory.newer?.insertForAll(change)
        newerThrough = max(newerThrough, sequence)
    }

    /// The state shows everything up to here.
    package func checkpointed(through sequence: UInt64) {
        if memory.older == nil || sequence >= olderThrough {
            guard memory.older != nil || memory.newer != nil else { return }
            let shown = memory.newer != nil && sequence >= newerThrough
            olderThrough = newerThrough
            publish(
                MarkMemory(
                    filter: memory.filter,
                    older: shown ? nil : memory.newer,
                    olderMillis: memory.newerMillis
                )
            )
        }
    }

    /// Begins a larger filter when this one is crowded.
    ///
    /// - Parameters:
    ///   - sequence: every change up to here was inserted before this call.
    ///   - more: marks that may come while the larger one is filled.
    /// - Returns: what the store must fill; nil when nothing is to be done.
    package func grow(shown sequence: UInt64, expecting more: Int = 0) -> RecipientFilter? {
        guard mayGrow, successor == nil, memory.filter.isCrowded(adding: more) else { return nil }
        do {
            let larger = try RecipientFilter(
                lineCount: memory.filter.successorLineCount,
                denials: memory.filter.denials
            )
            successor = larger
            return larger
        } catch {
            // No memory: the present table goes on, and past its last slot every check asks LMDB.
            mayGrow = false
            return nil
        }
    }

    /// The larger filter has every mark.
    package func filled() {
        guard let successor else { return }
        self.successor = nil
        publish(
            MarkMemory(
                filter: successor,
                older: memory.older,
                newer: memory.newer,
                olderMillis: memory.olderMillis,
                newerMillis: memory.newerMillis
            )
        )
    }

    /// Frees what every loop has passed; once a tick.
    package func reclaim() { published.reclaim() }

    private func publish(_ next: MarkMemory) {
        memory = MarkMemory(
            filter: next.filter,
            older: next.older,
            newer: next.newer,
            olderMillis: next.olderMillis,
            newerMillis: next.newerMillis,
            number: memory.number + 1
        )
        published.publish(memory)
    }
}

/// Imported marks that the log has and the state does not show yet.
package struct ImportBacklog {
    private var waiting = 0
    private var changes: [(sequence: UInt64, count: Int)] = []

    package init() {}

    /// Whether lists must wait for the checkpointer.
    package var isFull: Bool { waiting >= Limits.recentChangesCount }

    package mutating func persist(_ sequence: UInt64, _ change: Change) {
        guard change.isImport else { return }
        waiting += change.markCount
        changes.append((sequence, change.markCount))
    }

    package mutating func checkpointed(through sequence: UInt64) {
        let shown = changes.prefix { $0.sequence <= sequence }
        waiting -= shown.reduce(0) { $0 + $1.count }
        changes.removeFirst(shown.count)
    }
}
