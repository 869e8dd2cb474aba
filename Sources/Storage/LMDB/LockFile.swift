// Prepares LMDB's lock file, the only file that a node writes through a memory map.
//
// A write to a mapped page that finds no room on the disk kills the process with SIGBUS. LMDB would
// create the file sparse, so it gets all of its blocks first.

internal import CLMDB
internal import Glibc
internal import Suppression

/// The file `NAME-lock` beside an LMDB file.
enum LockFile {
    /// Creates or completes the lock file of the LMDB file at `path`, which must not be open.
    static func allocate(for path: String) throws(StorageError) {
        let descriptor: Int32 = unsafe open(path + "-lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw systemError("open", path: path) }
        defer { close(descriptor) }
        disableCopyOnWrite(descriptor)
        var about = stat()
        guard unsafe fstat(descriptor, &about) == 0 else { throw systemError("fstat", path: path) }
        // Some file systems refuse, when full, even to allocate blocks that the file already has.
        guard Int(about.st_blocks) * 512 < Limits.lockFileBytes else { return }
        var code: Int32 = EINTR
        while code == EINTR { code = posix_fallocate(descriptor, 0, off_t(Limits.lockFileBytes)) }
        guard code != 0 else { return }
        errno = code
        throw systemError("posix_fallocate", path: path)
    }

    /// Does `chattr +C` on btrfs, which otherwise needs new blocks for every write.
    ///
    /// The file also works without the attribute, so errors are ignored.
    private static func disableCopyOnWrite(_ descriptor: Int32) {
        // BTRFS_SUPER_MAGIC, FS_IOC_GETFLAGS, FS_IOC_SETFLAGS and FS_NOCOW_FL of Linux.
        let btrfs: UInt32 = 0x9123_683E
        let (getFlags, setFlags): (UInt, UInt) = (0x8008_6601, 0x4008_6602)
        let noCopy: Int32 = 0x80_0000
        var system = statfs()
        var flags: Int32 = 0
        guard unsafe fstatfs(descriptor, &system) == 0,
            UInt32(truncatingIfNeeded: system.f_type) == btrfs,
            unsafe ioctl(descriptor, getFlags, &flags) == 0, flags & noCopy == 0,
            ftruncate(descriptor, 0) == 0  // only an empty file takes the attribute
        else { return }
        flags = noCopy
        _ = unsafe ioctl(descriptor, setFlags, &flags)
    }
}
