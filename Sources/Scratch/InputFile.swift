// Reads a list: a user's file, a pipe, or a `TemporaryFile`, which it decrypts.

import Glibc
import Synchronization

/// An open file; it is closed when this object is released.
package final class InputFile {
    package let descriptor: Int32
    private let key: FileKey?

    package var isEncrypted: Bool { key != nil }

    /// Where the next read begins; nil for a pipe.
    package var offset: Int? {
        let found: Int = lseek(descriptor, 0, SEEK_CUR)
        return found < 0 ? nil : found
    }

    /// Opens a path; `-` is standard input.
    ///
    /// If that fails, `errno` has the cause.
    package init?(_ path: String) {
        let opened: Int32 = path == "-" ? dup(0) : unsafe open(path, O_RDONLY | O_CLOEXEC)
        guard opened >= 0 else { return nil }
        descriptor = opened
        key = FileKey.byPath.withLock { $0[path] }
    }

    deinit { close(descriptor) }

    /// Fills the start of `block`, and returns the number of bytes; 0 at the end of the file.
    ///
    /// A read at a `place` leaves `offset` unchanged. If the result is nil, `errno` has the cause.
    package func read(into block: inout [UInt8], at place: Int? = nil) -> Int? {
        let (start, room): (Int, Int) = (place ?? offset ?? 0, block.count)
        var count: Int
        repeat {
            count =
                unsafe place == nil
                ? Glibc.read(descriptor, &block, room) : pread(descriptor, &block, room, start)
        } while count < 0 && errno == EINTR
        guard count >= 0 else { return nil }
        key?.apply(to: &block, count: count, at: start)
        return count
    }

    /// The next `count` bytes, or those from a `place`; fewer only at the end of the file.
    package func read(upTo count: Int, at place: Int? = nil) -> [UInt8]? {
        var bytes: [UInt8] = []
        while bytes.count < count {
            var block: [UInt8] = [UInt8](repeating: 0, count: min(count - bytes.count, 65_536))
            guard let found = read(into: &block, at: place.map { $0 + bytes.count }) else {
                return nil
            }
            if found == 0 { break }
            bytes += block[..<found]
        }
        return bytes
    }
}
