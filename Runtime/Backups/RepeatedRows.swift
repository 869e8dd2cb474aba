// Lets an incremental backup omit the settings, audit log entries, counts and functions that its
// chain already has.
//
// An increment selects new suppression records by write ID. That would miss a setting that repair
// delivered, because repair stores settings without write IDs. The node therefore remembers the
// hashes of these rows for its recent backups, and an increment that builds on one of those omits
// the unchanged rows. If the node remembers no backup of the chain, the increment has all rows.
//
// A changed setting or a new audit log entry goes into two backups, so that none depends on one
// file. Functions are repeated once an hour.

import Storage
import Suppression
import Synchronization
import Token

/// The hashes of the rows that a backup and its ancestors contain.
struct RepeatedRows: Sendable {
    /// The first 128 bits of a row's SHA-256.
    private typealias Digest = SIMD16<UInt8>

    /// The identity of the backup that these rows belong to; empty while the backup is being
    /// written.
    var identity: [UInt8] = []
    let isFull: Bool
    /// The start time of the last backup that included all functions.
    private var functionsMillis: UInt64
    /// The rows that later increments omit.
    private var stored: Set<Digest> = []
    /// The settings and audit log entries that only this backup contains.
    private var storedOnce: Set<Digest> = []

    /// Starts tracking the rows of a new backup.
    init(isFull: Bool, nowMillis: UInt64) {
        self.isFull = isFull
        functionsMillis = nowMillis
    }

    /// Remembers a row of a full backup if increments would otherwise repeat it.
    mutating func remember(
        _ table: CopiedTable,
        _ key: Span<UInt8>,
        _ value: Span<UInt8>,
        after previous: RepeatedRows?
    ) {
        guard table == .registers || table == .counts || table == .history else { return }
        // Increments contain only the counts of recent days.
        if table == .counts, let count = CountKey(decoding: key),
            count.day < CountKey.dayBefore(millis: functionsMillis)
        {
            return
        }
        let name: [UInt8] = unsafe key.withUnsafeBufferPointer { unsafe Array($0) }
        guard RepeatedRows.isRepeated(table, name) else { return }
        let bytes: [UInt8] = unsafe value.withUnsafeBufferPointer { unsafe Array($0) }
        let digest: Digest = RepeatedRows.digest(table.rawValue, name, bytes)
        if table != .counts, previous?.contains(digest) == false {
            storedOnce.insert(digest)
        } else {
            stored.insert(digest)
        }
    }

    /// Returns whether an increment must include this database row, and remembers the row.
    mutating func needs(
        _ table: CopiedTable,
        _ key: [UInt8],
        _ value: [UInt8],
        after ancestor: RepeatedRows?
    ) -> Bool {
        guard RepeatedRows.isRepeated(table, key) else { return true }
        let digest: Digest = RepeatedRows.digest(table.rawValue, key, value)
        let isNeeded: Bool = ancestor?.stored.contains(digest) != true
        if table != .counts, ancestor?.contains(digest) != true {
            storedOnce.insert(digest)
        } else {
            stored.insert(digest)
        }
        return isNeeded
    }

    /// Returns whether the backup must include this file of a deployed function, and remembers it.
    mutating func needs(file name: String, _ bytes: [UInt8], after ancestor: RepeatedRows?) -> Bool
    {
        // Always include the list of function versions, because a restore uses the list in the last
        // backup that it reads, whichever node made that backup.
        guard name.hasSuffix(".qfn") else { return true }
        let digest: Digest = RepeatedRows.digest(BackupKind.file, Array(name.utf8), bytes)
        stored.insert(digest)
        guard let ancestor, functionsMillis >= ancestor.functionsMillis,
            functionsMillis - ancestor.functionsMillis < Limits.backupRepeatMillis
        else { return true }
        functionsMillis = ancestor.functionsMillis
        return !ancestor.stored.contains(digest)
    }

    private func contains(_ digest: Digest) -> Bool {
        stored.contains(digest) || storedOnce.contains(digest)
    }

    private static func isRepeated(_ table: CopiedTable, _ key: [UInt8]) -> Bool {
        table == .registers || table == .counts || table == .history && key.starts(with: Act.prefix)
    }

    private static func digest(_ kind: UInt8, _ key: [UInt8], _ value: [UInt8]) -> Digest {
        var digest: FileDigest = FileDigest()
        digest.update([kind, UInt8(truncatingIfNeeded: key.count)] + key)
        digest.update(value)
        return Digest(digest.bytes.prefix(Digest.scalarCount))
    }
}

/// The rows of this node's latest backups, whether scheduled or requested.
package final class RecentBackups: Sendable {
    /// Oldest first.
    private let all: Mutex<[RepeatedRows]> = Mutex([])

    package init() {}

    /// The rows of the newest backup, whichever chain it belongs to.
    var newest: RepeatedRows? { all.withLock { $0.last } }

    /// Returns the rows of the first of these backups that the node remembers.
    func rows(ofFirst identities: [[UInt8]]) -> RepeatedRows? {
        let known: [RepeatedRows] = all.withLock { $0 }
        for identity in identities {
            if let rows = known.first(where: { $0.identity == identity }) { return rows }
        }
        return nil
    }

    /// Remembers a finished backup in place of the increment whose rows it omitted.
    func add(_ rows: RepeatedRows, after ancestor: RepeatedRows?) {
        all.withLock { all in
            all.removeAll { !$0.isFull && $0.identity == ancestor?.identity }
            all = Array(all.suffix(Limits.recentBackupsCount - 1)) + [rows]
        }
    }
}

extension CountKey {
    /// The first day whose counts an increment has if its parent was made at this time.
    ///
    /// The counts of the previous day may not have reached the parent.
    static func dayBefore(millis: UInt64) -> UInt16 { max(day(ofMillis: millis), 1) - 1 }
}
