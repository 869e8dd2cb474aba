// Uploads the files of the backup directory with the operator's command, on a thread of its own.
//
// When woken, or after a pause, the thread lists the directory. It verifies each new file, runs the
// command, and records the success.
//
// An empty file `DIR/.uploaded-HASH/NAME` marks each success, so a restart goes on where the node
// stopped. HASH is the hash of the upload command, so changing the command uploads every file
// again: a new destination cannot use increments without their full backup. For the same reason,
// the metrics count a backup as uploaded only when all files that it builds on are uploaded too.
//
// While a new full backup is being uploaded, a second thread uploads new increments whose parents
// are already uploaded.

import EventLoop
import Foundation
import Glibc
package import NodeConfig
import Suppression
import Synchronization
import Token

/// Runs the thread that uploads backups, and reports its progress to the node loop.
package final class BackupUploader: Sendable {
    /// The state of the uploads, as the node's metrics report it.
    package struct Progress: Sendable {
        /// The creation time of the newest backup that can be restored from uploaded files alone.
        package var madeMillis: UInt64?
        package var pendingCount: Int = 0
        package var failuresCount: UInt64 = 0
        /// Whether the last upload attempt has failed.
        package var isFailing: Bool = false
        package var isUploadingFull: Bool = false
    }

    private struct State {
        var progress = Progress()
        var isWoken: Bool = false
        var isClosed: Bool = false
        /// The process group ID of each running upload command, keyed by the path being uploaded.
        var groups: [String: Int32] = [:]
    }

    private let state: Mutex<State> = Mutex(State())
    private let work = DispatchSemaphore(value: 0)
    /// Locked by the second thread, which uploads increments during the upload of a full backup.
    private let interim: NSLock = NSLock()
    private let place: BackupPlace
    private let command: UploadCommand
    private let markers: String
    private let clusterID: UInt64
    private let log: NodeLog

    /// Starts the thread.
    package init(_ config: Config, place: BackupPlace, clusterID: UInt64, log: NodeLog) {
        self.place = place
        self.clusterID = clusterID
        self.log = log
        command = UploadCommand(
            template: config.backupUploadCommand,
            timeoutNanos: config.backupUploadTimeoutNanos,
            outputPath: config.dataDirectory + "/backup-upload.log"
        )
        var digest = FileDigest()
        digest.update(Array(config.backupUploadCommand.utf8))
        markers = place.folder + "/.uploaded-" + hexText(Array(digest.bytes.prefix(8)))
        Thread { [self] in
            nameThread("upload")
            run()
        }.start()
    }

    package var progress: Progress { state.withLock { $0.progress } }

    /// Wakes the upload thread, because the backup directory may contain a new file.
    package func wake() {
        let wasWoken: Bool = state.withLock { state in
            defer { state.isWoken = true }
            return state.isWoken
        }
        if !wasWoken { work.signal() }
        guard progress.isUploadingFull else { return }
        Thread { [self] in
            nameThread("upload")
            guard interim.try() else { return }
            defer { interim.unlock() }
            do { try uploadInterim() } catch { failed(error) }
        }.start()
    }

    /// Stops the upload thread and kills any running upload command; an interrupted upload is
    /// repeated when the node restarts.
    package func close() {
        state.withLock { state in
            state.isClosed = true
            for group in state.groups.values { kill(-group, SIGKILL) }
        }
        work.signal()
    }

    private func run() {
        var retryMillis: Int = Limits.uploadRetryMillis.lowerBound
        while !state.withLock({ $0.isClosed }) {
            state.withLock { $0.isWoken = false }
            var pauseMillis: Int = Limits.uploadIdleMillis
            do {
                try uploadPending()
                state.withLock { $0.progress.isFailing = false }
                retryMillis = Limits.uploadRetryMillis.lowerBound
            } catch {
                failed(error)
                pauseMillis = retryMillis
                retryMillis = min(2 * retryMillis, Limits.uploadRetryMillis.upperBound)
            }
            _ = work.wait(timeout: .now() + .milliseconds(pauseMillis))
        }
    }

    private func failed(_ error: any Error) {
        guard !state.withLock({ $0.isClosed }) else { return }
        state.withLock { state in
            state.progress.failuresCount += 1
            state.progress.isFailing = true
        }
        log.warning("a backup upload failed and will be retried", ["cause": "\(error)"])
    }

    private func marker(of path: String) -> String { markers + "/" + BackupFolder.fileName(path) }

    private func isUploaded(_ path: String) -> Bool {
        FileManager.default.fileExists(atPath: marker(of: path))
    }

    /// Uploads new increments of already uploaded backups, while a new full backup is still being
    /// uploaded.
    private func uploadInterim() throws {
        let links: [BackupChains.Link] = BackupChains(try place.backups(of: clusterID).found).links
        let sent: BackupChains = BackupChains(links.filter { isUploaded($0.path) })
        var restorable: Set<[UInt8]> = Set(sent.wholeLinks.map(\.head.identity))
        var beside: UploadCommand = command
        beside.outputPath += ".interim"
        for link in links where progress.isUploadingFull {
            guard let parent = link.head.parent, restorable.contains(parent.identity),
                restorable.insert(link.head.identity).inserted
            else { continue }
            try upload(link.path, with: beside)
            let made: UInt64? = link.head.wholeMillis == 0 ? nil : link.head.madeMillis
            publish(madeMillis: made, pendingCount: progress.pendingCount)
        }
    }

    /// Uploads one file; during the upload of a full backup, a second thread may upload increments.
    private func upload(_ link: BackupChains.Link) throws(UploadFailure) {
        state.withLock { $0.progress.isUploadingFull = link.head.parent == nil }
        defer {
            state.withLock { $0.progress.isUploadingFull = false }
            // Wait for the thread that uploads increments alongside a full backup, so that no file
            // is uploaded twice.
            interim.lock()
            interim.unlock()
        }
        try upload(link.path, with: command)
    }

    /// Uploads the backups that are not uploaded yet, and stops early if the upload command fails
    /// or a new backup may have appeared.
    private func uploadPending() throws {
        // If the directory is missing, the next scheduled backup creates it or reports the error.
        guard BackupFolder.isFolder(place.folder) else { return }
        let chains = BackupChains(try place.backups(of: clusterID).found)
        let done: Set<String> = try uploadedNames(among: chains)
        func isDone(_ link: BackupChains.Link) -> Bool {
            done.contains(BackupFolder.fileName(link.path))
        }
        let (sent, pending) = (chains.links.filter(isDone), chains.links.filter { !isDone($0) })
        var restorable: Set<[UInt8]> = Set(BackupChains(sent).wholeLinks.map(\.head.identity))
        var full: BackupHead? = sent.last { $0.head.parent == nil }?.head
        place.memory.uploadedFull.withLock { [full] in $0 = full?.identity }
        // A damaged node's incomplete backup is uploaded, but does not count as the latest backup
        // in the metrics.
        let newest: BackupChains.Link? = sent.last {
            restorable.contains($0.head.identity) && $0.head.wholeMillis != 0
        }
        publish(madeMillis: newest?.head.madeMillis, pendingCount: pending.count)
        guard !pending.isEmpty else { return }
        // First upload the files that a restore would use, so that older backups do not delay them.
        let current: Set<String> = Set(chains.latest.links.map(\.path))
        let order: [BackupChains.Link] =
            pending.filter { current.contains($0.path) }
            + pending.filter { !current.contains($0.path) }
        var skipped: [UploadFailure] = []
        for (index, link) in order.enumerated() {
            let hasSent: Bool = index > skipped.count
            if state.withLock({ $0.isClosed || $0.isWoken && hasSent }) { break }
            do throws(UploadFailure) { try upload(link) } catch {
                guard error.isAboutFile else { throw error }
                skipped.append(error)
                continue
            }
            if link.head.parent == nil, link.head.madeMillis > (full?.madeMillis ?? 0) {
                full = link.head
                place.memory.uploadedFull.withLock { $0 = link.head.identity }
            }
            let counts: Bool = link.head.parent.map { restorable.contains($0.identity) } ?? true
            if counts { restorable.insert(link.head.identity) }
            publish(
                madeMillis: counts && link.head.wholeMillis != 0 ? link.head.madeMillis : nil,
                pendingCount: order.count - index - 1 + skipped.count
            )
        }
        guard let first: UploadFailure = skipped.first else { return }
        let more: String = skipped.count > 1 ? " (1 of \(skipped.count) skipped files)" : ""
        throw UploadFailure(description: first.description + more)
    }

    private func publish(madeMillis: UInt64?, pendingCount: Int) {
        state.withLock { state in
            state.progress.pendingCount = pendingCount
            guard let madeMillis else { return }
            state.progress.madeMillis = max(state.progress.madeMillis ?? 0, madeMillis)
        }
    }

    /// Returns the names of the uploaded backups, and deletes the marker files of backups that no
    /// longer exist.
    private func uploadedNames(among chains: BackupChains) throws -> Set<String> {
        unsafe mkdir(markers, 0o700)
        let names: Set<String> = Set(try FileManager.default.contentsOfDirectory(atPath: markers))
        for name in names.subtracting(chains.links.map { BackupFolder.fileName($0.path) })
        where unsafe access(place.folder + "/" + name, F_OK) != 0 {
            unsafe unlink(markers + "/" + name)
        }
        return names
    }

    private func upload(_ path: String, with command: UploadCommand) throws(UploadFailure) {
        guard !isUploaded(path) else { return }
        do throws(BackupFault) { _ = try BackupFile.check(path) } catch {
            // Rename a damaged file, so that the next increment builds on the last intact backup.
            let isAside: Bool = unsafe error == .damaged && rename(path, path + ".damaged") == 0
            throw UploadFailure(
                description: isAside
                    ? "\(path) is damaged and was renamed to *.damaged" : "\(path) \(error)",
                isAboutFile: true
            )
        }
        defer { state.withLock { $0.groups[path] = nil } }
        do throws(UploadFailure) {
            try command.run(path: path) { (group: Int32) in
                state.withLock { state in
                    state.groups[path] = group
                    if state.isClosed { kill(-group, SIGKILL) }
                }
            }
        } catch {
            throw UploadFailure(description: "\(path): \(error)", isAboutFile: error.isAboutFile)
        }
        let marker: String = self.marker(of: path)
        let descriptor: Int32 = unsafe open(marker, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else {
            throw UploadFailure(description: "\(marker) cannot be written; check the directory")
        }
        Glibc.close(descriptor)
        log.notice("a backup was uploaded", ["file": BackupFolder.fileName(path)])
    }
}
