// Reads and writes the witness file, a list of durable writes that reveals rolled-back disks. The
// work has its own thread, because the file is on another disk, which may hang.
//
// The thread reads the file every second, and the node loop decides what may replace it
// (WitnessGuard.swift). The thread replaces the file only if it still has the content that the node
// loop judged. After a write, it records the file's path in the data directory.

import Disk
import EventLoop
import Foundation
import Glibc
import Synchronization

/// The handle of the witness thread, shared by that thread and the node loop.
package final class WitnessThread: Sendable {
    /// The result of reading a file.
    package enum Content: Equatable, Sendable {
        case missing
        case unreadable(cause: String)
        case bytes([UInt8])
    }

    /// What the thread knows about the file.
    package struct Status: Sendable {
        /// Nil until the first read has finished.
        package var content: Content?
        /// The data directory records that the node has written this file before.
        package var isRecorded: Bool = false
        /// The file had disappeared, and the present one is this node's substitute.
        package var isSubstitute: Bool = false
        /// Why the pending replacement has failed.
        package var writeFailure: String?
        /// `Clock.kernelNanoseconds` when the disk last responded.
        package var respondedNanos: UInt64
    }

    /// New content for the file.
    package struct Replacement: Equatable, Sendable {
        let old: Content
        let new: [UInt8]
        let keepsOld: Bool

        /// With `keepsOld`, the old file is renamed instead of overwritten.
        package init(of old: Content, with new: [UInt8], keepsOld: Bool) {
            self.old = old
            self.new = new
            self.keepsOld = keepsOld
        }
    }

    private struct Shared {
        var status: Status
        var next: Replacement?
        var written: [UInt8] = []
        var isClosed: Bool = false
    }

    private let shared: Mutex<Shared>
    private let work: DispatchSemaphore = DispatchSemaphore(value: 0)
    private let ended: DispatchSemaphore = DispatchSemaphore(value: 0)
    private let file: String
    private let isDefault: Bool
    /// Unique, because several nodes may share one witness file.
    private let draft: String
    private let record: String
    /// What the record calls the file; the default file keeps its name when a node is moved.
    private let name: [UInt8]

    /// Starts the thread for the witness file `file`; `record` is its record in the data directory.
    package init(file: String, isDefault: Bool, record: String) {
        self.file = file
        self.isDefault = isDefault
        name = Array((isDefault ? "default" : file).utf8)
        draft = "\(file).\(UUID().uuidString).part"
        self.record = record
        var first: Status = Status(respondedNanos: Clock.kernelNanoseconds())
        switch WitnessThread.read(record) {
        case .missing: break
        case .unreadable: first.isRecorded = true
        case .bytes(let path): first.isRecorded = path == name
        }
        shared = Mutex(Shared(status: first))
        let thread: Thread = Thread { [self] in
            nameThread("witness")
            run()
            ended.signal()
        }
        thread.start()
    }

    package var status: Status { shared.withLock { $0.status } }

    /// Sets the pending replacement; nil cancels it.
    package func request(_ replacement: Replacement?) {
        let isNew: Bool = shared.withLock { shared in
            defer { shared.next = replacement }
            return replacement != nil && shared.next != replacement
        }
        if isNew { work.signal() }
    }

    /// Deletes the data directory's record of the file, on the caller's thread.
    package func clearRecord() {
        // A record that survives only makes the next start wait again.
        if unsafe unlink(record) == 0 { try? DurableFile.syncDirectory(of: record) }
        shared.withLock { shared in
            shared.status.isRecorded = false
            shared.status.isSubstitute = false
        }
    }

    /// Stops the thread, and waits briefly until it has written the pending replacement.
    package func close() {
        shared.withLock { $0.isClosed = true }
        work.signal()
        _ = ended.wait(timeout: .now() + .milliseconds(Limits.witnessCloseMillis))
    }

    private func run() {
        var setAsideCount: Int = 0
        while true {
            var failure: String?
            let (next, isLast): (Replacement?, Bool) = shared.withLock { ($0.next, $0.isClosed) }
            if next?.keepsOld == true, setAsideCount >= Limits.witnessSetAsideCount {
                failure = "another cluster or program keeps replacing it"
            } else if let next {
                do throws(DiskError) { try write(next, &setAsideCount) } catch {
                    failure = WitnessThread.cause(error.code)
                }
            }
            if isLast { return }
            publish(WitnessThread.read(file), writeFailure: failure)
            _ = work.wait(timeout: .now() + .milliseconds(Limits.witnessReadMillis))
        }
    }

    private func publish(_ content: Content, writeFailure: String?) {
        shared.withLock { shared in
            shared.status.content = content
            shared.status.writeFailure = writeFailure
            shared.status.respondedNanos = Clock.kernelNanoseconds()
            if content != .bytes(shared.written) { shared.status.isSubstitute = false }
        }
    }

    private func write(_ next: Replacement, _ setAsideCount: inout Int) throws(DiskError) {
        // A node may have been moved without the directory. If this fails, so does the draft.
        if isDefault { _ = unsafe mkdir((file as NSString).deletingLastPathComponent, 0o755) }
        // The draft comes first: if a disk is mounted after the comparison, the rename fails.
        let new: DurableFile = try DurableFile(draft: draft, mode: 0o644)
        try new.write(next.new)
        try new.finish()
        let found: Content = WitnessThread.read(file)
        // A stopping node has no time to judge what it has just written itself.
        let isOwn: Bool = shared.withLock { $0.isClosed && found == .bytes($0.written) }
        guard found == next.old || isOwn else { return }
        if next.keepsOld, !isOwn {
            try DurableFile.move(file, to: "\(file).\(Clock.wallMilliseconds()).unknown")
            setAsideCount += 1
        }
        try new.commit(as: file)
        let isRecorded: Bool = shared.withLock { shared in
            shared.written = next.new
            if found == .missing, !isDefault {
                shared.status.isSubstitute = shared.status.isRecorded
            }
            return shared.status.isRecorded
        }
        guard !isRecorded else { return }
        try DurableFile.replace(record, with: name, mode: 0o600)
        shared.withLock { $0.status.isRecorded = true }
    }

    private static func cause(_ code: Int32) -> String { unsafe String(cString: strerror(code)) }

    private static func read(_ path: String) -> Content {
        let descriptor: Int32 = unsafe open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            return errno == ENOENT ? .missing : .unreadable(cause: cause(errno))
        }
        let handle: FileHandle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        do {
            return .bytes(Array(try handle.read(upToCount: Int(UInt16.max)) ?? Data()))
        } catch { return .unreadable(cause: error.localizedDescription) }
    }
}
