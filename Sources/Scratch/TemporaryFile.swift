// A temporary file without a name, for lists and records.
//
// The blocks of a deleted file stay on the disk, and these may contain addresses. So each file is
// encrypted under a random key that only this process has.

import Foundation
import Synchronization

/// An error that can report a failed temporary file.
public protocol TemporaryFileFault: Error {
    /// The folder is missing, read-only, full or unreadable.
    init(temporaryFileIn folder: String, cause: String)
}

extension TemporaryFileFault {
    /// Takes the cause from `errno`.
    fileprivate init(temporaryFileIn folder: String) {
        self.init(temporaryFileIn: folder, cause: unsafe String(cString: strerror(errno)))
    }
}

/// An encrypted file in `TMPDIR`; it is deleted when this object is released.
public final class TemporaryFile<Fault: TemporaryFileFault> {
    private static var bufferBytes: Int { 65_536 }

    private let descriptor: Int32
    private let folder: String
    private let key: FileKey = FileKey()
    private var writtenBytes: Int = 0
    /// The last bytes, which are not written yet.
    private var buffer: [UInt8] = []

    /// What `InputFile` opens in this process, once the file is flushed.
    public var path: String { "/proc/self/fd/\(descriptor)" }

    package var bytesCount: Int { writtenBytes + buffer.count }

    package init(in folder: String? = nil) throws(Fault) {
        // Not /tmp, which is memory on many machines.
        let folder: String = folder ?? ProcessInfo.processInfo.environment["TMPDIR"] ?? "/var/tmp"
        var name: [CChar] = Array((folder + "/quell-XXXXXX").utf8CString)
        let made: Int32 = unsafe mkstemp(&name)
        guard made >= 0 else { throw Fault(temporaryFileIn: folder) }
        unsafe unlink(name)
        self.folder = folder
        descriptor = made
        FileKey.byPath.withLock { [path, key] in $0[path] = key }
    }

    deinit {
        FileKey.byPath.withLock { [path] in $0[path] = nil }
        close(descriptor)
    }

    /// After a failure, the earlier bytes can still be read, but nothing may be appended.
    package func append(_ bytes: some Sequence<UInt8>) throws(Fault) {
        buffer += bytes
        if buffer.count >= Self.bufferBytes { try flush() }
    }

    package func flush() throws(Fault) {
        var encrypted: [UInt8] = buffer
        key.apply(to: &encrypted, count: buffer.count, at: writtenBytes)
        errno = ENOSPC  // what a short write means
        guard unsafe pwrite(descriptor, encrypted, buffer.count, writtenBytes) == buffer.count
        else { throw Fault(temporaryFileIn: folder) }
        writtenBytes += buffer.count
        buffer.removeAll(keepingCapacity: true)
    }

    /// Bytes that were appended, whether or not they are flushed.
    package func read(_ range: Range<Int>) throws(Fault) -> [UInt8] {
        let stored: Range<Int> = range.clamped(to: 0..<writtenBytes)
        var bytes: [UInt8] = [UInt8](repeating: 0, count: stored.count)
        errno = EIO  // what a short read means
        guard range.upperBound <= bytesCount,
            unsafe pread(descriptor, &bytes, stored.count, stored.lowerBound) == stored.count
        else { throw Fault(temporaryFileIn: folder) }
        key.apply(to: &bytes, count: stored.count, at: stored.lowerBound)
        let rest: Range<Int> = range.clamped(to: writtenBytes..<bytesCount)
        bytes += buffer[(rest.lowerBound - writtenBytes)..<(rest.upperBound - writtenBytes)]
        return bytes
    }

    /// Makes this file the process's standard input.
    package func replaceStandardInput() throws(Fault) {
        guard dup2(descriptor, STDIN_FILENO) >= 0 else { throw Fault(temporaryFileIn: folder) }
        FileKey.byPath.withLock { [key] in $0["-"] = key }
    }
}
