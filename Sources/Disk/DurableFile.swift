// Writes a file so that a crash or a power cut leaves either the old content or the new one.
//
//     write a draft ──► sync it ──► rename it ──► sync the directory

import Glibc

/// A system call on a file has failed.
package struct DiskError: Error, CustomStringConvertible {
    package let path: String
    /// The value of `errno`.
    package let code: Int32

    package var description: String {
        let cause: String = unsafe String(cString: strerror(code))
        return "\(path): cannot be written (\(cause))"
    }
}

/// A draft that gets its final name with `commit`, and is deleted otherwise.
package final class DurableFile {
    private let draft: String
    private var descriptor: Int32?
    private var isRenamed: Bool = false

    /// Creates the draft, which must be on the file system of the final name.
    package init(draft: String, mode: UInt32) throws(DiskError) {
        // An existing draft is not reused: it could have a wider mode, or be a symbolic link.
        if unsafe unlink(draft) != 0, errno != ENOENT { throw DiskError(path: draft, code: errno) }
        let opened: Int32 = unsafe open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
        guard opened >= 0 else { throw DiskError(path: draft, code: errno) }
        self.draft = draft
        descriptor = opened
    }

    deinit {
        if let descriptor { close(descriptor) }
        if !isRenamed { unsafe unlink(draft) }
    }

    /// Creates or replaces a file in one step.
    ///
    /// The draft is `PATH.part` by default. Concurrent writers each need their own.
    package static func replace(
        _ path: String,
        with bytes: [UInt8],
        mode: UInt32,
        draft: String? = nil
    ) throws(DiskError) {
        let file: DurableFile = try DurableFile(draft: draft ?? path + ".part", mode: mode)
        try file.write(bytes)
        try file.commit(as: path)
    }

    /// Appends to the draft.
    package func write(_ bytes: [UInt8]) throws(DiskError) {
        guard let descriptor else { throw DiskError(path: draft, code: EBADF) }
        var rest: ArraySlice<UInt8> = bytes[...]
        while !rest.isEmpty {
            let count: Int = unsafe rest.withUnsafeBytes {
                unsafe Glibc.write(descriptor, $0.baseAddress, $0.count)
            }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw DiskError(path: draft, code: count < 0 ? errno : ENOSPC) }
            rest = rest.dropFirst(count)
        }
    }

    /// Syncs and closes the draft; with `evicting`, the next read comes from the disk.
    package func finish(evicting: Bool = false) throws(DiskError) {
        guard let opened = descriptor else { return }
        guard fsync(opened) == 0 else { throw DiskError(path: draft, code: errno) }
        if evicting { _ = posix_fadvise(opened, 0, 0, POSIX_FADV_DONTNEED) }
        descriptor = nil
        guard close(opened) == 0 else { throw DiskError(path: draft, code: errno) }
    }

    /// Gives the draft its final name; without `replacing`, an existing file causes `EEXIST`.
    package func commit(as path: String, replacing: Bool = true) throws(DiskError) {
        try finish()
        if replacing {
            try DurableFile.move(draft, to: path)
        } else {
            guard unsafe link(draft, path) == 0 else { throw DiskError(path: path, code: errno) }
            unsafe unlink(draft)
            try DurableFile.syncDirectory(of: path)
        }
        isRenamed = true
    }

    /// Renames a file whose content is already synced.
    package static func move(_ path: String, to other: String) throws(DiskError) {
        guard unsafe rename(path, other) == 0 else { throw DiskError(path: other, code: errno) }
        try syncDirectory(of: other)
    }

    /// Syncs the directory that contains `path`.
    package static func syncDirectory(of path: String) throws(DiskError) {
        let directory: String = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
        let opened: Int32 = unsafe open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard opened >= 0 else { throw DiskError(path: directory, code: errno) }
        defer { close(opened) }
        // EINVAL: this file system cannot sync a directory, as on some network mounts.
        guard fsync(opened) == 0 || errno == EINVAL else {
            throw DiskError(path: directory, code: errno)
        }
    }
}
