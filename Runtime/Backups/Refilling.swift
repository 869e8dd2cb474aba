// Writes rows into an empty data directory, for a restore or for the test restore of a backup.
//
// A test restore writes all rows unchanged; the caller verifies the records and deletes the
// directory. A real restore sets the settings aside to be signed again (Restore.swift), and merges
// several sources in the same way as nodes merge records.

import Storage
import Suppression
import Token

/// Fills a new data directory from backups and from other data directories.
struct Refilling {
    var refill: Refill
    /// Whether to keep settings in `registers` and function files in `files`, for the caller to
    /// write; true for a real restore, false for the test restore of a backup.
    let collectsRegisters: Bool
    private(set) var registers: [[UInt8]: Register] = [:]
    private(set) var files: [(name: String, bytes: [UInt8])] = []
    private(set) var secret: ClusterSecret?
    /// The history that is being restored; nil until a source has determined it.
    var history: BackupHistory?
    /// The IDs of the nodes that made the writes restored so far.
    private(set) var nodes: Set<NodeID> = []
    /// The totals from the final row of the backup being read; nil until that row has been read.
    private(set) var end: BackupEnd?

    /// Starts to fill an empty directory.
    init(directory: String, collectsRegisters: Bool) throws(StorageError) {
        refill = try Refill(directory: directory)
        self.collectsRegisters = collectsRegisters
    }

    /// Prepares to read the next backup or data directory.
    mutating func goOn() { end = nil }

    /// Adds the rows of a decrypted chunk.
    mutating func take(_ chunk: [UInt8]) throws {
        var rows = BackupRows(chunk)
        while let row = try rows.next() {
            guard end == nil else { throw BackupFault.damaged }
            if let table = CopiedTable(rawValue: row.kind) {
                try take(table, row.key.span, row.value.span)
            } else {
                try take(row)
            }
        }
    }

    private mutating func take(_ row: BackupRow) throws {
        switch row.kind {
        case BackupKind.file: take(String(decoding: row.key, as: UTF8.self), row.value)
        case BackupKind.secret:
            guard let secret = ClusterSecret(restoring: row.value) else {
                throw BackupFault.damaged
            }
            try take(secret)
        case BackupKind.end: end = try BackupEnd(row.value)
        default: throw BackupFault.newer
        }
    }

    /// Adds a row of a database table.
    mutating func take(
        _ table: CopiedTable,
        _ key: Span<UInt8>,
        _ value: Span<UInt8>
    ) throws {
        if table == .held {
            var cursor = ByteCursor()
            nodes.insert(NodeID(raw: try cursor.u64(key)))
        }
        guard table == .registers, collectsRegisters else {
            return try refill.put(table, key, value)
        }
        var cursor = ByteCursor()
        let register = try Register(value, at: &cursor)
        if registers[register.name].map(register.wins) ?? true {
            registers[register.name] = register
        }
    }

    /// Records the cluster secret of a backup or data directory, and throws if one that was merged
    /// earlier had a different secret.
    mutating func take(_ secret: ClusterSecret) throws(BackupFault) {
        guard self.secret == nil || self.secret == secret else { throw .otherCluster }
        self.secret = secret
    }

    /// Records the history of a data directory, and throws if another one is being restored.
    mutating func take(_ own: BackupHistory, of path: String) throws(RestoreFailure) {
        if let history, !own.includes(history), !history.includes(own) {
            throw RestoreFailure(path, of: own, insteadOf: history)
        }
        history = history ?? own
    }

    /// Adds a function's file, replacing any file of that name from an earlier source.
    mutating func take(_ name: String, _ bytes: [UInt8]) {
        guard collectsRegisters else { return }
        files.removeAll { $0.name == name }
        files.append((name, bytes))
    }
}
