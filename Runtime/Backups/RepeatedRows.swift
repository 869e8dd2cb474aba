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

/// The rows that a backup and the files before it contain.
struct RepeatedRows: Sendable {
    /// The identity of the backup that these rows belong to; empty while the backup is being
    /// written.
    var identity: [UInt8] = []
    /// The start time of the last backup that omitted no unchanged rows.
    private let completeMillis: UInt64
    private let before: Set<[UInt8]>
    private var digests: Set<[UInt8]> = []

    /// Begins a backup on top of `parent`; `last` describes the node's previous file.
    init(after last: RepeatedRows?, parent: BackupHead?, nowMillis: UInt64) {
        guard let last, last.identity == parent?.identity, nowMillis >= last.completeMillis,
            nowMillis - last.completeMillis < Limits.backupRepeatMillis
        else {
            (completeMillis, before) = (nowMillis, [])
            return
        }
        (completeMillis, before) = (last.completeMillis, last.digests)
    }

    /// Notes a row of a table, and returns whether the new file needs it.
    mutating func needs(_ table: CopiedTable, _ key: [UInt8], _ value: [UInt8]) -> Bool {
        let isRepeated: Bool =
            table == .registers || table == .counts
            || table == .history && key.starts(with: Act.prefix)
        return !isRepeated || isNew(table.rawValue, key, value)
    }

    /// Notes a function's file, and returns whether the new backup needs it.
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
