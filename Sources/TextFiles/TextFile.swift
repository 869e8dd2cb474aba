// Reads a small text file that a user has saved: UTF-8, or UTF-16 with a byte order mark.

import CMemoryFile
import Foundation
import Scratch

/// Why a file was not read; the description follows the file's name in a message.
package enum TextFileError: String, Error, CustomStringConvertible {
    case unreadable = "cannot be read; check the path and permissions"
    case tooLarge = "the file is too large"
    case notText = "not UTF-8 text; save the file as UTF-8"

    package var description: String { rawValue }
}

package enum TextFile {
    private static let blockBytes: Int = 65_536

    /// The text of a file or a pipe, without its byte order mark; `-` is standard input.
    package static func read(_ path: String, limitBytes: Int) throws(TextFileError) -> String {
        var status: stat = stat()
        guard let source = InputFile(path), unsafe fstat(source.descriptor, &status) == 0 else {
            throw .unreadable
        }
        let isRegular: Bool = status.st_mode & S_IFMT == S_IFREG
        if isRegular, status.st_size > limitBytes { throw .tooLarge }
        if isRegular, path != "-", !source.isEncrypted { return try decode(path) }
        // Foundation opens only plain, regular files, and a key from a pipe must stay in memory.
        let descriptor: Int32 = unsafe memfd_create("text", MFD_CLOEXEC)
        guard descriptor >= 0 else { throw .unreadable }
        let copy: FileHandle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        defer { withExtendedLifetime(copy) {} }
        var count: Int = 0
        while count <= limitBytes {
            guard let block = source.read(upTo: blockBytes) else { throw .unreadable }
            if block.isEmpty { return try decode("/proc/self/fd/\(descriptor)") }
            do { try copy.write(contentsOf: block) } catch { throw .unreadable }
            count += block.count
        }
        throw .tooLarge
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
