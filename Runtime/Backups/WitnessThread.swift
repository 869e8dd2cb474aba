// The witness file and the newest backup, on a thread of their own: they lie on other disks, which
// may hang.
//
//     start ──► both are read, once ──► the file is written whenever more has become durable
//                                       one that did not open is moved away first

package import Cluster
import Disk
import EventLoop
import Foundation
package import NodeConfig
import Synchronization

/// The thread's two ends.
package final class WitnessThread: Sendable {
    /// Sealed testimony, and where it lay.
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

    /// Starts the thread; either path may be empty.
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

    /// What was read, once; nil before.
    package func takeFound() -> Found? { desk.withLock { $0.found.take() } }

    /// Writes this into the file, in the place of what still waits.
    package func keep(_ bytes: [UInt8]) {
        guard !file.isEmpty else { return }
        let isIdle = desk.withLock { desk in
            defer { desk.next = bytes }
            return desk.next == nil
        }
        if isIdle { work.signal() }
    }

    /// The file does not open: it is never written over.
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

    /// The node ends.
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
            // The clock of a machine that was put back may be behind as well.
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
                // Several nodes may be configured with the same file.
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
