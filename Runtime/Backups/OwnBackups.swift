// Scheduled backups, which a node writes into its configured directory.
//
// The node makes a full backup if the newest full one is too old. Otherwise it makes an increment
// if the newest backup is too old or a key was revoked. It writes DIR/quell-NODE.part, syncs and
// verifies it, and renames it. It then deletes all but the newest N full backups and their
// increments.
//
// The node reads the time of the last backup from the directory. A restart therefore causes no
// extra backup, and nodes that share a directory take turns. A node that cannot reach a majority
// makes no backup, because its outdated backups would replace more complete ones.
//
// While a full backup is made or uploaded, or keeps failing, a second thread adds *interim*
// increments to the previous full backup, so that the newest restorable backup stays recent.

import Disk
import Foundation
import Glibc
package import NodeConfig
import Storage
import Synchronization

/// Decides when the next scheduled backup is due.
package struct BackupSchedule {
    private let everyMillis: UInt64
    private var dueMillis: UInt64
    /// The time of the last complete backup that this node knows of.
    package private(set) var madeMillis: UInt64?
    /// Attempts that have failed since the last complete backup.
    package private(set) var failuresCount: Int = 0
    /// Three counts of key revocations: all that the node has seen (`shown`), those in the most
    /// recently started backup (`begun`), and those in the last finished backup (`kept`).
    private var revoked = (shown: 0, begun: 0, kept: 0)

    /// Creates a schedule that first checks the backup directory within a minute.
    package init(everyNanos: UInt64, nowMillis: UInt64) {
        everyMillis = everyNanos / 1_000_000
        dueMillis = nowMillis + min(everyMillis / 60, Limits.backupRetryMillis / 10)
    }

    /// Whether it is time for a backup; also true if the clock was set back so far that the
    /// scheduled time is well over one backup interval away.
    package func isDue(nowMillis: UInt64) -> Bool {
        nowMillis >= dueMillis || dueMillis > nowMillis + everyMillis + Limits.backupAheadMillis
    }

    /// Schedules an immediate backup after a key is revoked, because restoring an older backup
    /// would make that key valid again.
    ///
    /// The node also calls this method to replace a missing or damaged backup.
    package mutating func hurry() {
        if revoked.shown == revoked.kept { dueMillis = 0 }
        revoked.shown += 1
    }

    /// Makes the node check at once whether the directory needs a new backup.
    package mutating func lookAgain() { dueMillis = 0 }

    /// Whether a key was revoked and no backup includes the revocation yet.
    package var isHurried: Bool { revoked.shown > revoked.kept }

    /// Records that a backup starts; returns true if a revoked key makes the backup necessary
    /// regardless of the schedule.
    package mutating func begin() -> Bool {
        revoked.begun = revoked.shown
        return revoked.begun > revoked.kept
    }

    /// Records a finished backup and schedules the next one.
    ///
    /// A backup that may lack records (`isComplete` is false) counts as a failure.
    package mutating func made(atMillis made: UInt64, isComplete: Bool = true) {
        if isComplete { madeMillis = max(madeMillis ?? 0, made) }
        failuresCount = isComplete ? 0 : failuresCount + 1
        revoked.kept = revoked.begun
        dueMillis = revoked.shown > revoked.kept ? 0 : made + everyMillis
    }

    /// Records a failure, and schedules a retry well before the next regular backup.
    package mutating func failed(nowMillis: UInt64) {
        failuresCount += 1
        dueMillis = nowMillis + min(everyMillis / 6, Limits.backupRetryMillis)
    }
}

/// The state that the node keeps in memory between scheduled backups.
final class BackupMemory: Sendable {
    let heads = HeadCache()
    /// The node's history; nil until the node knows its cluster.
    let history: Mutex<BackupHistory?> = Mutex(nil)
    /// The identity of the newest full backup that was uploaded.
    let uploadedFull: Mutex<[UInt8]?> = Mutex(nil)
    /// Locked while an increment is made alongside a full backup, so that the files that the
    /// increment builds on are not deleted.
    let chainInUse: NSLock = NSLock()
}

/// The directory for scheduled backups, with their intervals and the number of full backups to
/// keep.
package struct BackupPlace: Sendable {
    /// The kind of backup that is needed next.
    enum Due: Equatable {
        case full
        case increment(BackupHead)
        /// No backup is needed, because the last one, made at `millis`, is recent enough.
        case young(millis: UInt64)
    }

    let folder: String
    let keepCount: Int
    let everyMillis: UInt64
    let incrementMillis: UInt64
    let nodeName: String
    /// Whether a key was revoked since the last backup.
    package var isUrgent = false
    /// Whether an upload command is configured.
    ///
    /// With uploads, the directory need not be a mounted volume, so the node creates it if it is
    /// missing.
    var isUploaded: Bool = false
    /// Whether to make only increments, because another thread is responsible for the next full
    /// backup.
    package var isInterim: Bool = false
    let memory = BackupMemory()
    package let recent: RecentBackups = RecentBackups()
    package let watch: BackupWatch = BackupWatch()

    /// Sets the node's history; the schedule and the uploads ignore the backups of any other.
    package func follow(_ history: BackupHistory) { memory.history.withLock { $0 = history } }

    /// Lists the backups of the node's history, with each header's `witness` field left empty.
    func backups(of clusterID: UInt64) throws -> BackupFolder.Listing {
        let all = try BackupFolder.backups(in: folder, of: clusterID, read: memory.heads.head)
        memory.heads.keep(only: all.found)
        guard let own: BackupHistory = memory.history.withLock({ $0 }) else { return all }
        return (BackupHistories(all.found, own: own).group(of: own)?.links ?? [], all.strange)
    }

    /// Reads the directory to decide which backup is due, and warns about files that it ignores.
    func due(of clusterID: UInt64, nowMillis: UInt64, warn: (String) -> Void) throws -> Due {
        if isUploaded { unsafe mkdir(folder, 0o700) }
        guard BackupFolder.isFolder(folder) else { throw unwritable }
        let (found, strange) = try watch.inspect(self, clusterID: clusterID)
        if let (path, fault) = strange.first {
            warn("\(path) \(fault) (1 of \(strange.count))")
        }
        let chains = BackupChains(found)
        let next: Due = due(after: chains, nowMillis: nowMillis)
        // If the last backup may lack records, as when a damaged node made it, make a full backup
        // now: no increment can build on the last one.
        let last: BackupChains.Link? = tip(of: chains)
        if last?.head.wholeMillis == 0 { return .full }
        guard case .increment = next, let path = last?.path else { return next }
        return .increment(try BackupFile(path).head)
    }

    /// The backup that the next increment builds on.
    private func tip(of chains: BackupChains) -> BackupChains.Link? {
        chains.tip(ofFull: isInterim ? memory.uploadedFull.withLock { $0 } : nil)
    }

    /// Decides from the existing backups whether a full backup, an increment or nothing is due.
    func due(after chains: BackupChains, nowMillis: UInt64) -> Due {
        guard let full = chains.newestFull?.head,
            isInterim || full.madeMillis + everyMillis > nowMillis, let last = tip(of: chains)?.head
        else { return .full }
        let isOld = last.madeMillis + incrementMillis <= nowMillis
        if isOld || isUrgent { return .increment(last) }
        return .young(millis: last.madeMillis)
    }

    private var unwritable: StorageError {
        .unsupported("\(folder) cannot be written: check `backup` and the owner of the directory")
    }

    /// Stores and verifies the backup that `make` produces, and then deletes expired backups.
    func write(_ make: (_ hand: ([UInt8]) throws -> Void) throws -> Void) throws {
        let node: String? = isUploaded ? nodeName : nil
        let head: BackupHead
        let path: String
        do {
            (head, path) = try BackupFile.store(
                draft: "\(folder)/quell-\(nodeName)\(isInterim ? ".interim" : "").part",
                name: { "\(folder)/\(BackupFolder.name(of: $0, in: folder, node: node))" },
                make: make
            )
        } catch let error as DiskError {
            throw StorageError.unsupported("\(error): check `backup` and its directory")
        }
        watch.wrote(path)
        guard !isInterim else { return }
        memory.chainInUse.lock()
        defer { memory.chainInUse.unlock() }
        let chains = BackupChains(try watch.inspect(self, clusterID: head.clusterID).found)
        // Keep the last uploaded full backup and its increments, even if they have expired. New
        // increments build on them until a newer full backup is uploaded.
        let base: BackupChains.Link? = chains.tip(ofFull: memory.uploadedFull.withLock { $0 })
        let all = try BackupFolder.backups(in: folder, of: head.clusterID, read: memory.heads.head)
        let expired: [String] = BackupHistories(all.found).expired(keeping: keepCount, after: head)
        var spared: Set<String> = []
        if let base, expired.contains(base.path) {
            spared = Set(chains.chain(to: base).links.map(\.path))
        }
        for old in expired where !spared.contains(old) {
            try FileManager.default.removeItem(atPath: old)
        }
    }
}

extension Config {
    /// The configuration of scheduled backups.
    package var backupPlace: BackupPlace {
        BackupPlace(
            folder: backupFolder,
            keepCount: backupKeepCount,
            everyMillis: backupEveryNanos / 1_000_000,
            incrementMillis: backupIncrementNanos / 1_000_000,
            nodeName: name,
            isUploaded: !backupUploadCommand.isEmpty
        )
    }
}
