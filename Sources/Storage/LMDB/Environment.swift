// One LMDB file for as long as a process has it, through every time that it must be opened again.
//
//     a meta page finds no room ──► LMDB refuses every transaction, for ever (MDB_PANIC)
//     whoever meets that ──► maps the file again, with another lock file ──► readers move over
//     writers wait until no snapshot of the mapping before is read any more
//
// btrfs and ZFS need room even to write over a page, so a full disk gets there. What was committed
// is whole, and the commit that failed never was. The lock file must be another one, since LMDB
// would clear its table of readers under those that still use it; and so the next writer cannot see
// them, and could take their pages. Until all of that has worked, the disk counts as full.

internal import CLMDB
internal import Glibc
internal import Suppression
internal import Synchronization

/// An open environment.
final class Environment: Sendable {
    private struct State {
        var current: Mapping
        /// Given up, and perhaps still read.
        var former: [Mapping] = []
        /// The named databases, in the order in which they got their handles.
        var tables: [(name: String, dbi: UInt32)] = []
        /// The last write transaction that began: after a panic, the one that failed.
        var writeID = 0
        /// When opening it again last failed, and why.
        var failure: (nanos: UInt64, error: StorageError)?
    }

    /// Whether the thread that writes this file is waiting for disk space; it sets this itself.
    let isWaitingForSpace: Atomic<Bool> = Atomic<Bool>(false)

    private let path: String
    private let mapBytes: Int
    private let owner: OwnerLock?
    private let state: Mutex<State>

    /// Opens or creates the file.
    ///
    /// - Parameters:
    ///   - path: of the file.
    ///   - mapBytes: address space, the hard bound of the file's size.
    ///   - owner: kept locked until the environment has closed; nil where another one keeps it.
    init(path: String, mapBytes: Int, owner: OwnerLock?) throws(StorageError) {
        let mapping = try Mapping(path: path, mapBytes: mapBytes, owner: owner)
        self.path = path
        self.mapBytes = mapBytes
        self.owner = owner
        state = Mutex(State(current: mapping))
    }

    /// The mapping in which transactions begin now.
    var mapping: Mapping { state.withLock { $0.current } }

    /// Opens the named databases, creating those that are missing, in one transaction.
    func tables(_ names: [String]) throws(StorageError) -> [Table] {
        let transaction = try WriteTransaction(self)
        var tables: [Table] = []
        for name in names { tables.append(try transaction.table(name)) }
        try transaction.commit()
        let opened = zip(names, tables).map { (name: $0, dbi: $1.dbi) }
        state.withLock { $0.tables += opened }
        return tables
    }

    /// Begins a transaction, which must not outlive the mapping that comes with it.
    func begin(writes: Bool) throws(StorageError) -> Begun {
        let first = mapping
        var found = try first.begin(writes: writes)
        if found == nil { found = try reopen(first).begin(writes: writes) }
        guard let begun = found else { throw .full }
        guard writes else { return begun }
        let id = unsafe mdb_txn_id(begun.raw)
        let isAlone = state.withLock { state in
            state.writeID = id
            state.former.removeAll { !$0.isRead }
            return state.former.isEmpty
        }
        guard isAlone else {
            unsafe mdb_txn_abort(begun.raw)
            throw .full
        }
        return begun
    }

    /// The mapping that follows one which LMDB has given up.
    private func reopen(_ dead: Mapping) throws(StorageError) -> Mapping {
        let outcome = state.withLock { state -> Result<Mapping, StorageError> in
            guard state.current === dead else { return .success(state.current) }
            let now = monotonicNanoseconds()
            if let failure = state.failure, now < failure.nanos + Limits.reopenNanos {
                return .failure(failure.error)
            }
            do throws(StorageError) {
                state.current = try mapAgain(state.tables, failedID: state.writeID)
                state.former.append(dead)
                return .success(state.current)
            } catch {
                state.failure = (now, error)
                return .failure(error)
            }
        }
        return try outcome.get()
    }

    private func mapAgain(
        _ tables: [(name: String, dbi: UInt32)],
        failedID: Int
    ) throws(StorageError) -> Mapping {
        guard unsafe unlink(path + "-lock") == 0 || errno == ENOENT else {
            throw systemError("unlink", path: path + "-lock")
        }
        let mapping = try Mapping(path: path, mapBytes: mapBytes, owner: owner)
        // The page cache has kept a meta page that the disk has not: only a start can go on there.
        guard try mapping.adopt(tables) < failedID else {
            throw .other(call: "mdb_txn_commit", code: ENOSPC)
        }
        return mapping
    }
}
