// One opening of an LMDB environment: a file, its lock file, and a map of it in memory.
//
// One at a time (Environment.swift), shared by all threads, which LMDB allows and Swift cannot see:
// a C pointer is not Sendable. It crosses threads as its address, a number, and becomes a pointer
// again in this file and nowhere else. Every transaction holds a reference, so the mapping closes
// after the last.
//
// Flags: NOSUBDIR (a file, not a directory), NOTLS (a read transaction belongs to its object, not
// to a thread), NORDAHEAD (a lookup reads only its own pages; see Prefetcher.swift). Never NOSYNC,
// NOMETASYNC, MAPASYNC or WRITEMAP: the first three lose acknowledged writes, the last lets a wild
// pointer write the file. Never NOMEMINIT: heap bytes would reach the disk. See mdb_env_open,
// lmdb.h.

internal import CLMDB
internal import Glibc
internal import Suppression
internal import Synchronization

/// A transaction that has just begun.
@safe struct Begun {
    let raw: OpaquePointer
    let mapping: Mapping
}

/// An environment as LMDB has it open.
final class Mapping: Sendable {
    /// Rises before and after each commit, so it is odd while one waits for the disk.
    let commitSteps: Atomic<UInt64> = Atomic<UInt64>(0)

    /// The same file, for prefetching.
    let pages: PageFile?

    private let address: UInt
    private let owner: OwnerLock?

    /// Opens or creates the file.
    ///
    /// `mapBytes` and `owner` are those of its `Environment`.
    init(
        path: String,
        mapBytes: Int,
        owner: OwnerLock?
    ) throws(StorageError) {
        try LockFile.allocate(for: path)
        var about = stat()
        let isNew: Bool = unsafe stat(path, &about) == 0 ? about.st_size == 0 : errno == ENOENT
        var env: OpaquePointer?
        try check(unsafe mdb_env_create(&env), "mdb_env_create")
        guard let raw = unsafe env else { throw .other(call: "mdb_env_create", code: 0) }
        let file: PageFile?
        do throws(StorageError) {
            try check(unsafe mdb_env_set_mapsize(raw, mapBytes), "mdb_env_set_mapsize")
            try check(unsafe mdb_env_set_maxdbs(raw, 16), "mdb_env_set_maxdbs")
            try check(
                unsafe mdb_env_set_maxreaders(raw, Limits.readersCount),
                "mdb_env_set_maxreaders"
            )
            let flags = UInt32(MDB_NOSUBDIR | MDB_NOTLS | MDB_NORDAHEAD)
            let code = unsafe mdb_env_open(raw, path, flags, 0o600)
            switch code {
            case EACCES, EROFS, EPERM: throw StorageError.readOnly(path: path)
            case MDB_INVALID, MDB_CORRUPTED:
                throw StorageError.corrupt("\(path) is not an LMDB file, or is damaged")
            case MDB_VERSION_MISMATCH:
                throw StorageError.unsupported(
                    "\(path) was written by another version of LMDB: use the one that wrote it"
                )
            case ENOMEM:
                throw StorageError.unsupported(
                    "\(path) needs \(max(mapBytes >> 30, 1)) GiB of address space, which is not "
                        + "memory in use: allow the process 2 TiB (`ulimit -v`, `LimitAS=`), on a "
                        + "kernel with 48-bit addresses"
                )
            default: try check(code, "mdb_env_open")
            }
            try unsafe Mapping.checkPageSize(raw, path)
            var dead: Int32 = 0
            try check(unsafe mdb_reader_check(raw, &dead), "mdb_reader_check")
            file = try PageFile.open(path: path, name: path)
        } catch {
            unsafe mdb_env_close(raw)
            // A new file with only a part of its header would count as damaged from now on.
            if isNew, case .full = error { unsafe unlink(path) }
            throw error
        }
        pages = file
        address = UInt(bitPattern: raw)
        self.owner = owner
    }

    /// Refuses pages on which this LMDB would one day fail, on every node and at every restart.
    private static func checkPageSize(_ raw: OpaquePointer, _ path: String) throws(StorageError) {
        var about = MDB_stat()
        try check(unsafe mdb_env_stat(raw, &about), "mdb_env_stat")
        var (major, minor, patch): (Int32, Int32, Int32) = (0, 0, 0)
        _ = unsafe mdb_version(&major, &minor, &patch)
        guard about.ms_psize >= Limits.unsplittablePageBytes, (major, minor, patch) < (0, 9, 30)
        else { return }
        throw .unsupported(
            "\(path) has pages of \(about.ms_psize >> 10) KiB, on which LMDB \(major).\(minor)."
                + "\(patch) can fail permanently: use LMDB 0.9.30 or later, as in Debian 13, or "
                + "an empty data directory on a kernel with pages of 4 or 16 KiB"
        )
    }

    deinit { unsafe mdb_env_close(raw) }

    /// The environment for a call of LMDB.
    var raw: OpaquePointer {
        guard let raw = unsafe OpaquePointer(bitPattern: address) else {
            preconditionFailure("an open environment has an address")
        }
        return unsafe raw
    }

    /// Whether some snapshot of it is being read.
    var isRead: Bool { unsafe quell_has_snapshots(raw) != 0 }

    /// Begins a transaction; nil once LMDB has given this mapping up.
    func begin(writes: Bool) throws(StorageError) -> Begun? {
        // Until its slot is cleared, a killed reader in another process keeps every page in use.
        if writes { _ = unsafe mdb_reader_check(raw, nil) }
        var begun: OpaquePointer?
        let code = unsafe mdb_txn_begin(raw, nil, writes ? 0 : UInt32(MDB_RDONLY), &begun)
        if code == MDB_PANIC { return nil }
        try check(code, "mdb_txn_begin")
        guard let raw = unsafe begun else { throw .other(call: "mdb_txn_begin", code: 0) }
        return unsafe Begun(raw: raw, mapping: self)
    }

    /// Opens named databases under the handles that they had before, and writes nothing.
    ///
    /// - Returns: the id of the last commit in the file.
    func adopt(_ tables: [(name: String, dbi: UInt32)]) throws(StorageError) -> Int {
        guard let begun = try begin(writes: false) else { throw .full }
        let id = unsafe mdb_txn_id(begun.raw)
        for table in tables {
            var dbi: MDB_dbi = 0
            let code = unsafe mdb_dbi_open(begun.raw, table.name, 0, &dbi)
            guard code == 0, dbi == table.dbi else {
                unsafe mdb_txn_abort(begun.raw)
                throw .other(call: "mdb_dbi_open", code: code)
            }
        }
        try check(unsafe mdb_txn_commit(begun.raw), "mdb_txn_commit")
        return id
    }
}
