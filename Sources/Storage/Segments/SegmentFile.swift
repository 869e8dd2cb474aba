// One file of the write-ahead log (a segment). It is filled with zeros once and then reused, and
// its I/O bypasses the page cache.
//
// A write with O_DIRECT and O_DSYNC returns when the device has flushed it, and takes a third of
// the time of an LMDB commit. Filling the file first matters for two reasons. The first write to a
// block that is only reserved also commits the file system's journal, and some kernels have skipped
// the flush for such blocks.
//
// Reads bypass the cache too, because after a failed flush the cache can show data that never
// reached the disk. If the file system refuses O_DIRECT, the file is opened with O_DSYNC alone, and
// its cached pages are dropped before each read.

internal import CLMDB
internal import Glibc

/// An open file of the write-ahead log.
final class SegmentFile: Sendable {
    /// The N in the file name `N.log`.
    let number: Int
    let path: String
    private let descriptor: Int32
    private let isDirect: Bool
    private let directory: String
    private let opened: (inode: ino_t, bytes: off_t)

    /// Opens a segment that exists.
    init(_ directory: String, _ number: Int) throws(StorageError) {
        self.number = number
        path = SegmentFile.path(directory, number)
        (descriptor, isDirect) = try SegmentFile.open(path, O_DSYNC)
        self.directory = directory
        var about = stat()
        _ = unsafe stat(path, &about)  // if this fails, `isLost` is true from the start
        opened = (about.st_ino, about.st_size)
    }

    deinit { close(descriptor) }

    /// Whether the file was deleted, renamed, replaced or truncated, as by log rotation.
    ///
    /// Writes to it would still succeed, but the next start would not find them.
    var isLost: Bool {
        var about = stat()
        if unsafe quell_stat_without_times(path, &about) == 0 {
            return about.st_ino != opened.inode || about.st_size < opened.bytes
        }
        guard errno == ENOENT else { return false }
        if unsafe access(directory, F_OK) == 0 { return true }
        // A directory that was moved as a whole still has the file.
        return unsafe fstat(descriptor, &about) == 0 && about.st_nlink == 0
    }

    static func path(_ directory: String, _ number: Int) -> String {
        "\(directory)/\(number).log"
    }

    /// Creates a segment filled with zeros, and deletes it again if that fails.
    static func create(
        _ directory: String,
        _ number: Int,
        byteCount: Int
    ) throws(StorageError) -> SegmentFile {
        let path = SegmentFile.path(directory, number)
        do throws(StorageError) {
            let (descriptor, _) = try open(path, O_CREAT | O_EXCL)
            defer { close(descriptor) }
            // One buffer for all writes: many aligned allocations leave megabytes in the heap.
            let zeros: AlignedBytes = AlignedBytes(count: min(byteCount, 1 << 20))
            let rest: Int = byteCount % zeros.count
            for written in stride(from: 0, to: byteCount - rest, by: zeros.count) {
                try zeros.write(to: descriptor, at: written, path)
            }
            if rest > 0 {
                try AlignedBytes(count: rest).write(to: descriptor, at: byteCount - rest, path)
            }
            guard fsync(descriptor) == 0 else { throw systemError("fsync", path: path) }
            try flush(directory: directory)
            return try SegmentFile(directory, number)
        } catch {
            unsafe unlink(path)  // harmless if the file was never created
            throw error
        }
    }

    private static func open(
        _ path: String,
        _ flags: Int32
    ) throws(StorageError) -> (Int32, isDirect: Bool) {
        let all = O_RDWR | O_CLOEXEC | flags
        let direct = unsafe Glibc.open(path, all | quell_o_direct, 0o600)
        if direct >= 0 { return (direct, true) }
        guard errno == EINVAL else { throw systemError("open", path: path) }
        // Drops O_EXCL, because the failed call may already have created the file.
        let buffered = unsafe Glibc.open(path, all & ~O_EXCL, 0o600)
        guard buffered >= 0 else { throw systemError("open", path: path) }
        return (buffered, false)
    }

    /// Writes whole blocks, starting at sector `place`, and returns when they are flushed.
    func write(_ bytes: [UInt8], at place: Int) throws(StorageError) {
        try AlignedBytes(bytes[...])
            .write(to: descriptor, at: place * Sector.byteCount, path)
    }

    /// Returns the file's size in bytes.
    func size() throws(StorageError) -> Int {
        var about = stat()
        guard unsafe fstat(descriptor, &about) == 0 else {
            throw systemError("fstat", path: path)
        }
        return Int(about.st_size)
    }

    /// Reads up to `limit` bytes from the start; an unreadable block is returned as damaged data.
    func read(_ limit: Int = .max) throws(StorageError) -> AlignedBytes {
        let count = min(try size(), limit)
        if !isDirect { posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED) }  // best effort
        let bytes = AlignedBytes(count: count)
        var at = 0
        while at < count {
            var step = min(count - at, 1 << 20)
            var got = bytes.read(step, from: descriptor, at: at)
            if got < 0, errno == EIO {
                step = min(step, Sector.blockBytes)
                got = bytes.read(step, from: descriptor, at: at)
                if got < 0, errno == EIO {
                    bytes.spoil(at..<(at + step))
                    got = step
                }
            }
            if got < 0, errno == EINTR { continue }
            guard got > 0 else { throw systemError("pread", path: path) }
            at += got
        }
        return bytes
    }
}

/// A buffer that is aligned to blocks, as O_DIRECT requires.
@safe struct AlignedBytes: ~Copyable {
    private let buffer: UnsafeMutableRawBufferPointer

    let count: Int

    /// Creates a buffer of `count` zeros.
    init(count: Int) {
        // Rounds up to whole blocks, because a direct read always fills whole blocks.
        let whole = (count + Sector.blockBytes - 1) / Sector.blockBytes * Sector.blockBytes
        let room = UnsafeMutableRawBufferPointer.allocate(
            byteCount: max(whole, Sector.blockBytes),
            alignment: Sector.blockBytes
        )
        // Without optimisation, `initializeMemory` makes a call for each byte.
        if let start = room.baseAddress { _ = unsafe memset(start, 0, room.count) }
        unsafe buffer = room
        self.count = count
    }

    /// Creates an aligned copy of the bytes.
    init(_ bytes: ArraySlice<UInt8>) {
        self.init(count: bytes.count)
        unsafe bytes.withUnsafeBytes { unsafe buffer.copyMemory(from: $0) }
    }

    deinit { unsafe buffer.deallocate() }

    /// Calls `body` with the buffer's bytes.
    func withSpan<Result>(_ body: (Span<UInt8>) -> Result) -> Result {
        let bytes = unsafe UnsafeBufferPointer(
            start: buffer.baseAddress?.assumingMemoryBound(to: UInt8.self),
            count: count
        )
        return body(unsafe bytes.span)
    }

    /// Writes the whole buffer, continuing after a partial write.
    fileprivate func write(
        to descriptor: Int32,
        at offset: Int,
        _ path: String
    ) throws(StorageError) {
        var written = 0
        while written < count {
            let step = unsafe pwrite(
                descriptor,
                buffer.baseAddress?.advanced(by: written),
                count - written,
                off_t(offset + written)
            )
            if step < 0, errno == EINTR { continue }
            guard step > 0 else {
                if step == 0 { throw .full }  // a write of 0 bytes counts as a full disk
                throw systemError("pwrite", path: path)
            }
            written += step
        }
    }

    /// Reads from the file into the same offset of this buffer, and returns `pread`'s result.
    fileprivate func read(_ count: Int, from descriptor: Int32, at offset: Int) -> Int {
        let whole = (count + Sector.blockBytes - 1) / Sector.blockBytes * Sector.blockBytes
        precondition(unsafe offset + whole <= buffer.count)
        return unsafe pread(
            descriptor,
            buffer.baseAddress?.advanced(by: offset),
            whole,
            off_t(offset)
        )
    }

    /// Overwrites a range so that its sectors count as damaged, not as valid or blank.
    fileprivate func spoil(_ range: Range<Int>) {
        unsafe buffer[range].initializeMemory(as: UInt8.self, repeating: 0xFF)
    }
}
