// Reads and writes the witness file, a list of durable writes that reveals rolled-back disks. The
// work has its own thread, because the files are on other disks, which may hang.
//
// At startup, the thread reads the witness file and the newest backups' headers. It then rewrites
// the witness file whenever more writes have become durable. If the existing witness file failed
// authentication, the thread renames it instead of overwriting it.

package import Cluster
import Disk
import EventLoop
import Foundation
package import NodeConfig
import Synchronization

/// The handle of the witness thread, shared by that thread and the node loop.
package final class WitnessThread: Sendable {
    /// Unverified lists of durable writes, each with the kind of file that it was read from.
    package typealias Found = [(bytes: [UInt8], source: Hearing.Source)]

    private struct Desk {
        var found: Found?
        var next: [UInt8]?
        var isStrange = false
        var isClosed = false
    }

    private let desk = Mutex(Desk())
    private let work = DispatchSemaphore(value: 0)
    private let file: String
    private let log: NodeLog

    /// Starts the thread that reads the witness file `file` and the backup directory `backups`; an
    /// empty path means that it is not configured.
    package init(file: String, backups: String, clusterID: UInt64, log: NodeLog) {
        self.file = file
        self.log = log
        let thread = Thread { [self] in
            nameThread("witness")
            let found = read(backups, clusterID)
            desk.withLock { $0.found = found }
            write()
        }
        thread.start()
    }

    /// Returns the lists of durable writes that were read at startup from the witness file and the
    /// backups.
    ///
    /// The result is nil while the thread is still reading, and after the lists were returned once.
    package func takeFound() -> Found? { desk.withLock { $0.found.take() } }

    /// Queues new contents for the witness file, replacing any queued contents that are not written
    /// yet.
    package func keep(_ bytes: [UInt8]) {
        guard !file.isEmpty else { return }
        let isIdle = desk.withLock { desk in
            defer { desk.next = bytes }
            return desk.next == nil
        }
        if isIdle { work.signal() }
    }

    /// Records that the witness file failed authentication, so that the next write renames it
    /// instead of overwriting it.
    package func setAside() {
        desk.withLock { $0.isStrange = true }
        log.warning(
            "ignoring a witness file that is damaged or from another cluster or restore",
            [
                "help":
                    "if disks were rolled back, run `quell recover hold`; the file is kept as "
                    + "*.unknown"
            ]
        )
    }

    /// Stops the thread, because the node is exiting.
    package func close() {
        desk.withLock { $0.isClosed = true }
        work.signal()
    }

    private func read(_ backups: String, _ clusterID: UInt64) -> Found {
        var found: Found = []
        if FileManager.default.fileExists(atPath: file), !BackupFolder.isFolder(file) {
            var bytes = Data()
            do {
                let handle = try FileHandle(forReadingFrom: URL(filePath: file))
                bytes = try handle.read(upToCount: Int(UInt16.max)) ?? Data()
            } catch { log.warning("the witness file cannot be read; check `witness`", error) }
            found.append((Array(bytes), .file))
        }
        guard BackupFolder.isFolder(backups) else { return found }
        do {
            // Accepts backups from the future, because a rolled-back machine's clock may be behind.
            let all = try BackupFolder.backups(in: backups, of: clusterID, trustsClock: false)
            for (_, head) in all.found.prefix(Limits.witnessBackupsCount) {
                found.append((head.witness, .backup))
            }
        } catch { log.warning("the backups cannot be read; check `backup`", error) }
        return found
    }

    private func write() {
        var hasFailed = false
        while !desk.withLock({ $0.isClosed }) {
            work.wait()
            guard let bytes = desk.withLock({ $0.next.take() }) else { continue }
            do {
                if desk.withLock({ $0.isStrange }), FileManager.default.fileExists(atPath: file) {
                    let aside = "\(file).\(Clock.wallMilliseconds()).unknown"
                    try FileManager.default.moveItem(atPath: file, toPath: aside)
                }
                desk.withLock { $0.isStrange = false }
                // Use a unique temporary name, because several nodes may share one witness file.
                let draft: String = "\(file).\(UUID().uuidString).part"
                try DurableFile.replace(file, with: bytes, mode: 0o644, draft: draft)
                hasFailed = false
            } catch {
                if !hasFailed {
                    log.warning("the witness file cannot be written; check `witness`", error)
                }
                hasFailed = true
            }
        }
    }
}
