// Reads a small text file that a user has saved: UTF-8, or UTF-16 with a byte order mark.

import CMemoryFile
import Foundation

/// Why a file was not read; the description follows the file's name in a message.
package enum TextFileError: String, Error, CustomStringConvertible {
    case unreadable = "cannot be read; check the path and permissions"
    case tooLarge = "the file is too large"
    case notText = "not UTF-8 text; save the file as UTF-8"

    package var description: String { rawValue }
}

package enum TextFile {
    private static let blockBytes: Int = 1 << 20

    /// The text of a file or a pipe, without its byte order mark; `-` is standard input.
    package static func read(_ path: String, limitBytes: Int) throws(TextFileError) -> String {
        let isInput: Bool = path == "-"
        var status: stat = stat()
        guard unsafe isInput ? fstat(STDIN_FILENO, &status) == 0 : stat(path, &status) == 0 else {
            throw .unreadable
        }
        let isRegular: Bool = status.st_mode & S_IFMT == S_IFREG
        if isRegular, status.st_size > limitBytes { throw .tooLarge }
        if isRegular, !isInput { return try decode(path) }
        // Foundation opens only regular files, and a key from a pipe must stay in memory.
        let descriptor: Int32 = unsafe memfd_create("text", MFD_CLOEXEC)
        guard descriptor >= 0 else { throw .unreadable }
        defer { close(descriptor) }
        var count: Int = 0
        do {
            let source: FileHandle =
                isInput ? .standardInput : try FileHandle(forReadingFrom: URL(filePath: path))
            let copy: FileHandle = FileHandle(fileDescriptor: descriptor)
            while count <= limitBytes, let block = try source.read(upToCount: blockBytes),
                !block.isEmpty
            {
                try copy.write(contentsOf: block)
                count += block.count
            }
        } catch { throw .unreadable }
        guard count <= limitBytes else { throw .tooLarge }
        return try decode("/proc/self/fd/\(descriptor)")
    }

    /// A key or a secret, without the blank space that an editor or a shell leaves around it.
    package static func secret(_ path: String, limitBytes: Int) throws(TextFileError) -> String {
        try read(path, limitBytes: limitBytes).trimmingCharacters(in: .whitespacesAndNewlines)
    }

    private static func decode(_ path: String) throws(TextFileError) -> String {
        var encoding: String.Encoding = .utf8
        let text: String
        do { text = try String(contentsOfFile: path, usedEncoding: &encoding) } catch {
            throw (error as? CocoaError)?.code == .fileReadCorruptFile ? .notText : .unreadable
        }
        // UTF-16 without a byte order mark can be valid UTF-8.
        guard !text.utf8.contains(0) else { throw .notText }
        return text
    }
}
