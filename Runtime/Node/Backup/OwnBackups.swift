// Backups that a node makes by itself, into a directory of its configuration.
//
//     due ──► younger one there? ──yes──► wait until that is old enough
//              └─no──► pieces ──► DIR/quell-NODE.part ──► synced, read back, digest compared ──►
//                      renamed; beyond the newest N the older ones go
//
// The directory says when the last one was made, so restarts make none too many, and nodes that
// share one take turns. A node that has no majority makes none: it would push out better ones.

import Foundation
import Glibc
import Storage

/// When the next one is due.
struct BackupSchedule {
    private let everyMillis: UInt64
    private var dueMillis: UInt64
    /// When the last one was made that is known here.
    private(set) var madeMillis: UInt64?

    /// The first look at the directory comes soon after the start, a minute at most.
    init(everyNanos: UInt64, nowMillis: UInt64) {
        everyMillis = everyNanos / 1_000_000
        dueMillis = nowMillis + min(everyMillis / 60, Limits.backupRetryMillis / 10)
    }

    /// Whether to begin now.
    func isDue(nowMillis: UInt64) -> Bool { nowMillis >= dueMillis }

    /// There is one of this moment.
    mutating func made(atMillis made: UInt64) {
        madeMillis = max(madeMillis ?? 0, made)
        dueMillis = made + everyMillis
    }

    /// It did not work.
    mutating func failed(nowMillis: UInt64) {
        dueMillis = nowMillis + min(everyMillis, Limits.backupRetryMillis)
    }
}

/// Where a node's own backups go, and how many stay.
struct BackupPlace: Sendable {
    let folder: String
    let keepCount: Int
    let everyMillis: UInt64
    let nodeName: String

    /// When the newest was made, if it is young enough to wait.
    func youngMillis(of clusterID: UInt64, nowMillis: UInt64) throws -> UInt64? {
        guard BackupFolder.isFolder(folder) else { throw unwritable }
        let newest = try BackupFolder.backups(in: folder, of: clusterID).found.first?.head
        return newest.flatMap { $0.madeMillis + everyMillis > nowMillis ? $0.madeMillis : nil }
    }

    private var unwritable: StorageError {
        .unsupported("\(folder) cannot be written: check `backup`, and who owns the directory")
    }

    /// Writes what `make` hands over, and proves that it lies on the disk.
    func write(_ make: (_ hand: ([UInt8]) throws -> Void) throws -> Void) throws {
        let beside = "\(folder)/quell-\(nodeName).part"
        guard
            FileManager.default.createFile(
                atPath: beside,
                contents: nil,
                attributes: [.posixPermissions: 0o600]
            ), let file = FileHandle(forWritingAtPath: beside)
        else { throw unwritable }
        do {
            try make { try file.write(contentsOf: Data($0)) }
            try file.synchronize()
            // From the disk, and not from memory.
            _ = posix_fadvise(file.fileDescriptor, 0, 0, POSIX_FADV_DONTNEED)
            try file.close()
            let head = try BackupFile.check(beside)
            let name = "\(folder)/\(BackupFolder.name(of: head))"
            guard unsafe rename(beside, name) == 0 else { throw unwritable }
            let all = try BackupFolder.backups(in: folder, of: head.clusterID).found
            for old in all.dropFirst(keepCount) {
                try FileManager.default.removeItem(atPath: old.path)
            }
        } catch {
            _ = unsafe unlink(beside)
            throw error
        }
    }
}
