// Reads the table `index` in order, and replaces the entries of erased recipients.
//
// The index has no way from a recipient to their writes, so an erasure only raises the counter
// `erasures`. The node then reads the whole index in the background (Runtime's IndexSweeper), and
// stores the counter as `erasures_swept` when it is done.

package import Suppression

/// How far a pass over the index has come.
package struct IndexSweep: Sendable {
    /// The counter `erasures` when the pass began.
    package let erasuresCount: UInt64
    /// The last write that was read.
    package var last: Dot?
    /// Whether the pass has read the whole index.
    package var isAtEnd: Bool = false
}

/// Entries that replace those of the same writes in the index.
package struct IndexRewrite: Sendable {
    /// Each entry as it was read, and the change that takes its place.
    private let changes: [(before: DotTarget, after: Change)]
    private let sweep: IndexSweep

    /// `sweep` is stored with them, so that a pass goes on after a restart.
    package init(_ changes: [(before: DotTarget, after: Change)], of sweep: IndexSweep) {
        self.changes = changes
        self.sweep = sweep
    }

    func run(_ state: StateFile) throws(StorageError) {
        let transaction = try WriteTransaction(state.environment)
        var record: Record = Record()
        var buffer: Unsealed = Unsealed()
        for (before, change) in changes {
            // A whole list may have arrived for an entry that led to one of its records.
            guard let target = DotTarget(of: change),
                try transaction.read(change.dot.key, in: state.tables.index, into: &buffer)
                    == .intact, DotTarget(buffer) == before
            else { continue }
            record.begin { change.dot.encode(into: &$0) }
            record.seal { target.encode(into: &$0) }
            try transaction.put(record, in: state.tables.index)
        }
        let name: [UInt8] = MetaName.erasuresSweep.key
        if sweep.isAtEnd {
            try transaction.set(.erasuresSwept, to: sweep.erasuresCount, in: state.tables.meta)
            try transaction.delete(name, in: state.tables.meta)
        } else if let last = sweep.last {
            var value: [UInt8] = []
            value.append(bigEndian: sweep.erasuresCount)
            try transaction.put(Record(key: name, value: value + last.key), in: state.tables.meta)
        }
        try transaction.commit()
    }
}

extension Store {
    /// Replaces entries of the index; nothing answers.
    package func rewrite(_ rewrite: IndexRewrite) { handover.ask(.index(rewrite)) }
}

extension WriteTransaction {
    /// Notes that the index may have entries of an erased recipient.
    func countErasure(_ tables: StateTables) throws(StorageError) {
        let count: UInt64 = try number(.erasures, in: tables.meta) ?? 0
        try set(.erasures, to: count + 1, in: tables.meta)
    }
}

extension ReadTransaction {
    /// Entries in one page of the index: about 1 ms of a loop.
    private static let indexPageCount: Int = 1_024
    /// Bytes after which a page ends: 32 lists of an import.
    private static let indexPageBytes: Int = 256 << 10

    /// The entries after a write, without external IDs; empty at the end of the index.
    ///
    /// A damaged entry is left out, unless it may have been a note of repeated rows.
    package func indexPage(after last: Dot?) throws(StorageError) -> [(Dot, DotTarget)] {
        var page: [(Dot, DotTarget)] = []
        var bytes: Int = 0
        var buffer: Unsealed = Unsealed()
        var isUnreadable: Bool = false
        _ = try walk(\.index, after: last?.key ?? []) { key, value in
            let isIntact: Bool = (try? buffer.open(key: key, value: value)) != nil
            guard isIntact || mayBeNote(key, value) else { return true }
            var cursor: ByteCursor = ByteCursor()
            guard let dot = try? Dot(key, at: &cursor), last.map({ $0 < dot }) ?? true else {
                isUnreadable = true
                return false
            }
            page.append((dot, isIntact ? DotTarget(buffer) : .damaged))
            bytes += value.count
            return page.count < ReadTransaction.indexPageCount
                && bytes < ReadTransaction.indexPageBytes
        }
        guard !isUnreadable else { throw .corrupt("a key of the table `index` is damaged") }
        return page
    }

    /// The pass that was interrupted, or a new one if there were erasures since the last.
    ///
    /// A directory of an earlier release, or from a backup, has no counter and is swept once.
    package func dueIndexSweep() throws(StorageError) -> IndexSweep? {
        var buffer: Unsealed = Unsealed()
        if try read(MetaName.erasuresSweep.key, in: tables.meta, into: &buffer) == .intact {
            var cursor: ByteCursor = buffer.cursor
            if let count = try? cursor.u64(buffer.bytes.span),
                let last = try? Dot(buffer.bytes.span, at: &cursor)
            {
                return IndexSweep(erasuresCount: count, last: last)
            }
        }
        let count: UInt64 = try number(.erasures) ?? 0
        return try number(.erasuresSwept) == count ? nil : IndexSweep(erasuresCount: count)
    }

    /// Whether a pass has ended that began when the counter `erasures` had reached this value.
    package func hasSweptIndex(erasuresCount: UInt64) throws(StorageError) -> Bool {
        guard let swept = try number(.erasuresSwept) else { return false }
        return swept >= erasuresCount
    }

    /// Whether a record has history or evidence of a write, or an external ID if `dot` is nil.
    package func hasRow(of key: MarkKey, _ dot: Dot?) throws(StorageError) -> Bool {
        var bytes: [UInt8] = []
        key.encode(into: &bytes)
        dot?.encode(into: &bytes)
        var buffer: Unsealed = Unsealed()
        if try read(bytes, in: tables.evidence, into: &buffer) != .absent { return true }
        return try read(bytes, in: tables.history, into: &buffer) != .absent
    }
}

/// Whether a damaged entry of the index may have been a change of kind 9.
private func mayBeNote(_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool {
    let opening: [UInt8] = [3, 1, 9]
    // The entry of a single write is shorter than any note.
    guard value.count > 1 + MarkKey.encodedBytes + 8 else { return false }
    var bytes: [UInt8] = value.copied
    let others: [[UInt8]] = [[2], [3, 1, 6], [3, 1, 8], [3, 1, 10]]
    guard others.contains(where: { bytes.starts(with: $0) }) else { return true }
    // It begins like another entry, unless exactly those bytes are the damage.
    bytes.replaceSubrange(0..<opening.count, with: opening)
    var buffer: Unsealed = Unsealed()
    return (try? buffer.open(key: key, value: bytes.span)) != nil
}
