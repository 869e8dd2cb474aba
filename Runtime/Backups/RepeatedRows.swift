// Lets a scheduled incremental backup omit unchanged settings, audit log entries, counts and
// functions.
//
// An increment selects new suppression records by write ID. Other rows are not selected that way,
// and repeating them all every minute would take too much space. The node therefore remembers the
// hashes of the rows in its last backup, and an increment that builds directly on that backup omits
// unchanged rows. Once an hour an increment includes them all, so a lost file affects at most an
// hour of backups.

import Storage
import Token

/// The hashes of rows that are already backed up, so that the next incremental backup can omit
/// those that have not changed.
struct RepeatedRows: Sendable {
    /// The identity of the backup that these rows belong to; empty while the backup is being
    /// written.
    var identity: [UInt8] = []
    /// The start time of the last backup that included all rows tracked here, even unchanged ones.
    private let completeMillis: UInt64
    private let before: Set<[UInt8]>
    private var digests: Set<[UInt8]> = []

    /// Starts tracking rows for a new backup that builds on `parent`; `last` holds the row hashes
    /// of this node's previous backup.
    init(after last: RepeatedRows?, parent: BackupHead?, nowMillis: UInt64) {
        guard let last, last.identity == parent?.identity, nowMillis >= last.completeMillis,
            nowMillis - last.completeMillis < Limits.backupRepeatMillis
        else {
            (completeMillis, before) = (nowMillis, [])
            return
        }
        (completeMillis, before) = (last.completeMillis, last.digests)
    }

    /// Returns whether the new backup must include this database row, and remembers the row's hash
    /// if later backups may omit it.
    mutating func needs(_ table: CopiedTable, _ key: [UInt8], _ value: [UInt8]) -> Bool {
        let isRepeated: Bool =
            table == .registers || table == .counts
            || table == .history && key.starts(with: Act.prefix)
        return !isRepeated || isNew(table.rawValue, key, value)
    }

    /// Returns whether the new backup must include this file of a deployed function, and remembers
    /// the file's hash if later backups may omit it.
    mutating func needs(file name: String, _ bytes: [UInt8]) -> Bool {
        // Always include the list of function versions, because a restore uses the list in the last
        // backup that it reads, whichever node made that backup.
        !name.hasSuffix(".qfn") || isNew(BackupKind.file, Array(name.utf8), bytes)
    }

    private mutating func isNew(_ kind: UInt8, _ key: [UInt8], _ value: [UInt8]) -> Bool {
        var digest = FileDigest()
        digest.update([kind, UInt8(truncatingIfNeeded: key.count)] + key)
        digest.update(value)
        let bytes: [UInt8] = digest.bytes
        digests.insert(bytes)
        return !before.contains(bytes)
    }
}
