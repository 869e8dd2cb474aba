// Notices when files in a node's backup directory are deleted or damaged.
//
// A file is read in full when its inode, size or time has changed, and once if it is in the newest
// chain and this process did not write it. A damaged file is renamed to *.damaged, so that neither
// an increment nor a restore builds on it. If the newest chain becomes shorter, an empty *.missing
// file records that. The node reports both kinds of file until an operator deletes them.

import EventLoop
import Foundation
import Glibc
import Storage
import Synchronization

/// Checks the backup directory for missing and damaged files, before each scheduled backup and
/// periodically on a background thread.
package final class BackupWatch: Sendable {
    /// The last file of the newest chain.
    private struct Tip {
        let path: String
        /// When the chain's full backup and this file were made.
        let millis: (full: UInt64, last: UInt64)

        init?(_ chains: BackupChains) {
            guard let full = chains.newestFull, let last = chains.tip() else { return nil }
            path = last.path
            millis = (full.head.madeMillis, last.head.madeMillis)
        }
    }

    private enum Condition {
        case unread, awaitsReading, unreadable, intact, damaged

        /// Verifies the file's checksum; a failure to read it, as when the process runs out of file
        /// descriptors, counts as `unreadable` rather than `damaged`.
        init(reading path: String) {
            do throws(BackupFault) {
                _ = try BackupFile.check(path)
                self = .intact
            } catch { self = error == .damaged || error == .noBackup ? .damaged : .unreadable }
        }
    }

    private struct Seen {
        var files: [String: (stamp: [Int], condition: Condition)] = [:]
        var tip: Tip?
    }

    /// The state of the backup files at the last inspection.
    ///
    /// The lock is held during disk I/O, so the node's event loop must not take it.
    private let seen: Mutex<Seen> = Mutex(Seen())
    private let lost: Mutex<[String]> = Mutex([])
    private let needsBackup: Atomic<Bool> = Atomic(false)

    /// The names of damaged or unreadable backup files, and of the `*.missing` marker files that
    /// record a lost backup.
    package var lostNames: [String] { lost.withLock { $0 } }

    /// Whether the newest chain has lost a file, and no backup was made since.
    package var isBackupNeeded: Bool { needsBackup.load(ordering: .relaxed) }

    /// Starts the thread, which runs until the process exits.
    package func start(_ place: BackupPlace, clusterID: UInt64) {
        Thread { [self] in
            nameThread("backup-watch")
            yieldToOthers()
            let pauses: ClosedRange<UInt64> = Limits.backupWatchSeconds
            var seconds: UInt64 = 0
            while true {
                sleep(UInt32(min(max(seconds, pauses.lowerBound), pauses.upperBound)))
                let start: UInt64 = Clock.bootNanoseconds()
                // If the inspection fails and a backup existed earlier, request a new backup. That
                // attempt runs into the same error and reports it.
                do { try inspect(place, clusterID: clusterID) } catch {
                    let hadBackup: Bool = seen.withLock { $0.tip != nil }
                    if hadBackup { needsBackup.store(true, ordering: .relaxed) }
                }
                let nanos: UInt64 = max(Clock.bootNanoseconds(), start) - start
                seconds = nanos * Limits.backupWatchPauseFactor / 1_000_000_000
                readLargeFiles()
            }
        }.start()
    }

    /// Verifies the backup files that an inspection has postponed or could not read.
    ///
    /// No lock is held during the reads, so that incremental backups need not wait for them.
    private func readLargeFiles() {
        for (path, file) in seen.withLock({ $0.files })
        where file.condition == .awaitsReading || file.condition == .unreadable {
            let condition: Condition = Condition(reading: path)
            seen.withLock {
                if $0.files[path]?.stamp == file.stamp { $0.files[path]?.condition = condition }
            }
        }
    }

    /// Records a file that the node has just written and verified.
    func wrote(_ path: String) {
        needsBackup.store(false, ordering: .relaxed)
        guard let stamp: [Int] = HeadCache.stamp(of: path) else { return }
        seen.withLock { $0.files[path] = (stamp, .intact) }
    }

    /// Renames damaged files, records missing ones, and returns the remaining backups.
    @discardableResult
    func inspect(_ place: BackupPlace, clusterID: UInt64) throws -> BackupFolder.Listing {
        try seen.withLock { (seen: inout Seen) throws -> BackupFolder.Listing in
            var all: BackupFolder.Listing = try place.backups(of: clusterID)
            // If a backup seems to be missing, list the directory again. A scan that overlaps the
            // replacement of old backups can miss both the old files and the new ones.
            if lostTip(seen, in: all) != nil { all = try place.backups(of: clusterID) }
            var hasRenamed: Bool = false
            while try renameDamaged(in: all, &seen) {
                hasRenamed = true
                all = try place.backups(of: clusterID)
            }
            if let path: String = lostTip(seen, in: all) {
                needsBackup.store(true, ordering: .relaxed)
                let chain: String = path + "-chain.missing"
                let hasMarker: Bool = lostNames.contains { $0.hasSuffix(".missing") }
                if !hasRenamed, !hasMarker { try Data().write(to: URL(fileURLWithPath: chain)) }
            }
            seen.tip = Tip(BackupChains(all.found))
            var names: [String] = try FileManager.default.contentsOfDirectory(atPath: place.folder)
            names = names.filter { $0.hasSuffix(".qbk.damaged") || $0.hasSuffix("-chain.missing") }
            names += unrecognizable(in: all).map(BackupFolder.fileName)
            names += seen.files.filter { $0.value.condition == .unreadable }
                .map { BackupFolder.fileName($0.key) }
            let sorted: [String] = names.sorted()
            lost.withLock { $0 = sorted }
            return all
        }
    }

    private func unrecognizable(in all: BackupFolder.Listing) -> [String] {
        all.strange.filter { $0.fault == .damaged || $0.fault == .noBackup }.map { $0.path }
    }

    /// Returns the path that ended the newest backup chain at the previous inspection, if lost or
    /// damaged files now make a restore stop at an earlier backup.
    private func lostTip(_ seen: Seen, in all: BackupFolder.Listing) -> String? {
        guard let before: Tip = seen.tip else { return nil }
        // A backup that is dated in the future is not lost: it is only ignored, because the clock
        // was set back.
        if all.strange.contains(where: { $0.path == before.path && $0.fault == .future }) {
            return nil
        }
        guard let now = Tip(BackupChains(all.found)) else { return before.path }
        return now.millis < before.millis ? before.path : nil
    }

    /// Renames damaged backup files to `*.damaged`, and returns true if it renamed any, in which
    /// case the caller must list the directory again.
    private func renameDamaged(in all: BackupFolder.Listing, _ seen: inout Seen) throws -> Bool {
        let newest: Set<String> = Set(BackupChains(all.found).newestChain.map { $0.path })
        let before = seen.files
        var damaged: [String] = unrecognizable(in: all).filter { before[$0] != nil }
        seen.files = [:]
        var budgetBytes: Int = Limits.backupInspectionBytes
        for (path, _) in all.found {
            guard let stamp: [Int] = HeadCache.stamp(of: path) else { continue }
            var condition: Condition = before[path]?.condition ?? .unread
            let hasChanged: Bool = (before[path]?.stamp ?? stamp) != stamp
            if hasChanged || condition == .unread && newest.contains(path) {
                let sizeBytes: Int = stamp[1]
                budgetBytes -= sizeBytes
                condition = budgetBytes >= 0 ? Condition(reading: path) : .awaitsReading
            }
            if condition == .damaged { damaged.append(path) }
            seen.files[path] = (stamp, condition)
        }
        var hasRenamed: Bool = false
        for path in damaged {
            if unsafe rename(path, path + ".damaged") == 0 {
                hasRenamed = true
            } else if errno != ENOENT {
                throw StorageError.unsupported("\(path) is damaged: delete it")
            }
        }
        return hasRenamed
    }
}
