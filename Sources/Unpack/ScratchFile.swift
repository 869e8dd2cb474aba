// A temporary file without a name. It holds addresses, so it must not outlive the process.

import Foundation
import Glibc

/// A file in `TMPDIR` that is deleted when this object is released.
public final class ScratchFile {
    private let file: FileHandle
    private let folder: String
    private var buffer: [UInt8] = []

    /// Opens the file for reading, in this process.
    public var path: String { "/proc/self/fd/\(file.fileDescriptor)" }

    package init() throws(UnpackError) {
        // Not /tmp, which is memory on many machines.
        let folder: String = ProcessInfo.processInfo.environment["TMPDIR"] ?? "/var/tmp"
        var name: [CChar] = Array((folder + "/quell-XXXXXX").utf8CString)
        let descriptor: Int32 = unsafe mkstemp(&name)
        guard descriptor >= 0 else { throw ScratchFile.failure(in: folder) }
        unsafe unlink(name)
        self.folder = folder
        file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
    }

    /// Stores all of standard input.
    static func ofStandardInput() throws(UnpackError) -> ScratchFile {
        let copy: ScratchFile = try ScratchFile()
        var block: [UInt8] = [UInt8](repeating: 0, count: Limits.blockBytes)
        while true {
            let count: Int = unsafe read(STDIN_FILENO, &block, Limits.blockBytes)
            if count == 0 { break }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw .system("cannot be read") }
            try copy.append(block[..<count])
        }
        try copy.flush()
        return copy
    }

    package func append(_ bytes: ArraySlice<UInt8>) throws(UnpackError) {
        buffer += bytes
        if buffer.count >= Limits.blockBytes { try flush() }
    }

    package func flush() throws(UnpackError) {
        do { try file.write(contentsOf: buffer) } catch { throw ScratchFile.failure(in: folder) }
        buffer.removeAll(keepingCapacity: true)
    }

    private static func failure(in folder: String) -> UnpackError {
        .system("cannot be unpacked into \(folder); set TMPDIR to a writable directory with room")
    }
}

/// The size of a regular file; nil for anything else.
func regularFileBytes(_ path: String) -> Int? {
    var status: stat = stat()
    guard unsafe stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return nil }
    return Int(status.st_size)
}
