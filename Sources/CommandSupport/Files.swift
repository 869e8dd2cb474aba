// Small files with secrets in them: written whole or not at all, readable by their owner only.

import Disk
import Foundation
package import Glibc
import TextFiles

package enum Files {
    /// Reads a file of at most `limitBytes`.
    package static func read(_ path: String, limitBytes: Int) throws(Failure) -> [UInt8] {
        guard let bytes = FileManager.default.contents(atPath: path) else {
            throw Failure(.configuration, "\(path): cannot be read; check the path and permissions")
        }
        guard bytes.count <= limitBytes else {
            throw Failure(.configuration, "\(path): the file is too large")
        }
        return Array(bytes)
    }

    /// Reads a user's text file of at most `limitBytes`; `-` is standard input.
    package static func text(_ path: String, limitBytes: Int) throws(Failure) -> String {
        do { return try TextFile.read(path, limitBytes: limitBytes) } catch {
            throw Failure(.configuration, "\(path == "-" ? "standard input" : path): \(error)")
        }
    }

    /// Creates a file; refuses to touch one that is there, also one that appears meanwhile.
    package static func create(_ path: String, _ bytes: [UInt8], mode: mode_t) throws(Failure) {
        do throws(DiskError) {
            let file: DurableFile = try DurableFile(draft: path + ".part", mode: mode)
            try file.write(bytes)
            try file.commit(as: path, replacing: false)
        } catch {
            guard error.code == EEXIST else { throw failure(path, error.code) }
            throw Failure(.configuration, "\(path): exists; choose another directory or remove it")
        }
    }

    /// Writes beside, syncs, renames: a reader sees the old file or the new one.
    package static func replace(_ path: String, _ bytes: [UInt8], mode: mode_t) throws(Failure) {
        do throws(DiskError) { try DurableFile.replace(path, with: bytes, mode: mode) } catch {
            throw failure(path, error.code)
        }
    }

    /// Rewrites a private file, if it exists and the change makes a difference.
    package static func edit(
        _ path: String,
        _ change: ([UInt8]) throws(Failure) -> [UInt8]
    ) throws(Failure) {
        // A crash may have left a copy.
        unsafe unlink(path + ".part")
        guard size(path) > 0 else { return }
        let before: [UInt8] = try read(path, limitBytes: .max)
        let after: [UInt8] = try change(before)
        if after != before { try replace(path, after, mode: 0o600) }
    }

    /// Gives a file another name, in the place of whatever has that one.
    package static func move(_ path: String, to other: String) throws(Failure) {
        do throws(DiskError) { try DurableFile.move(path, to: other) } catch {
            throw failure(other, error.code)
        }
    }

    /// Whether two paths lead to one file that is there.
    package static func isSame(_ path: String, _ other: String) -> Bool {
        var one = stat()
        var two = stat()
        guard unsafe stat(path, &one) == 0, unsafe stat(other, &two) == 0 else { return false }
        return one.st_dev == two.st_dev && one.st_ino == two.st_ino
    }

    /// Bytes of a file; 0 for a pipe, and for what is not there.
    package static func size(_ path: String) -> Int {
        var about = stat()
        guard unsafe stat(path, &about) == 0, about.st_mode & S_IFMT == S_IFREG else { return 0 }
        return Int(about.st_size)
    }

    /// Adds to a file that its owner alone reads, and returns when the disk has it.
    package static func append(_ path: String, _ bytes: [UInt8]) throws(Failure) {
        guard FileManager.default.fileExists(atPath: path) else {
            return try create(path, bytes, mode: 0o600)
        }
        do {
            let file = try FileHandle(forWritingTo: URL(filePath: path))
            try file.seekToEnd()
            try file.write(contentsOf: bytes)
            try file.synchronize()
            try file.close()
        } catch { throw Failure(.passing, "\(path): cannot be written; is the disk full?") }
    }

    private static func failure(_ path: String, _ code: Int32) -> Failure {
        let words = unsafe String(cString: strerror(code))
        return Failure(.configuration, "\(path): cannot be written (\(words)); check the directory")
    }
}
