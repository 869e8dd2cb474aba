// One atomic group of writes. Ends in `commit`, or is undone when it goes out of scope.

internal import CLMDB
internal import Glibc
internal import Suppression
internal import Synchronization

/// A write transaction; LMDB allows one at a time per environment and blocks the second.
///
/// It counts its reference by hand, or `discard` below would not compile.
@safe struct WriteTransaction: ~Copyable {
    private let raw: OpaquePointer
    private let mapping: Unmanaged<Mapping>

    /// Begins; waits while another thread writes to the same environment.
    init(_ environment: Environment) throws(StorageError) {
        let begun = try environment.begin(writes: true)
        unsafe raw = begun.raw
        unsafe mapping = Unmanaged.passRetained(begun.mapping)
    }

    /// Makes everything durable: returns after both flushes of the device.
    ///
    /// A file system that fills up in the middle of a write answers with a short count and no
    /// error, for which LMDB has only EIO (mdb_page_flush, mdb.c). A device that fails sets errno,
    /// so the two can be told apart: a full disk must not end the node.
    consuming func commit() throws(StorageError) {
        let file: Mapping = unsafe mapping.takeUnretainedValue()
        file.commitSteps.add(1, ordering: .relaxed)
        errno = 0
        let code = unsafe mdb_txn_commit(raw)  // LMDB frees the handle either way
        let cause = errno
        file.commitSteps.add(1, ordering: .relaxed)
        unsafe mapping.release()
        discard self
        if code == EIO, cause == 0 { throw .full }
        try check(code, "mdb_txn_commit")
    }

    deinit {
        unsafe mdb_txn_abort(raw)
        unsafe mapping.release()
    }

    /// Opens a named database, creating it when missing.
    func table(_ name: String) throws(StorageError) -> Table {
        var dbi: MDB_dbi = 0
        try check(unsafe mdb_dbi_open(raw, name, UInt32(MDB_CREATE), &dbi), "mdb_dbi_open")
        return Table(dbi: dbi, name: name)
    }

    /// Stores a sealed record, replacing what lay under its key.
    ///
    /// - Parameter appending: the key is above all others of the table; fills pages densely.
    func put(
        _ record: borrowing Record,
        in table: Table,
        appending: Bool = false
    ) throws(StorageError) {
        if table.sum != nil {
            let bytes: [UInt8] = record.bytes
            let key: [UInt8] = Array(bytes[..<record.keyCount])
            try updateSum(of: table, key: key, term: TableSum.term(bytes.span))
        }
        try check(store(record, in: table, appending ? UInt32(MDB_APPEND) : 0), "mdb_put")
    }

    /// Stores a sealed record, unless something lies under its key already: then false.
    @discardableResult
    func putIfAbsent(_ record: borrowing Record, in table: Table) throws(StorageError) -> Bool {
        let code = store(record, in: table, UInt32(MDB_NOOVERWRITE))
        if code == MDB_KEYEXIST { return false }
        try check(code, "mdb_put")
        return true
    }

    private func store(_ record: borrowing Record, in table: Table, _ flags: UInt32) -> Int32 {
        unsafe record.asValues { unsafe mdb_put(raw, table.dbi, &$0, &$1, flags) }
    }

    /// Appends the next rows of another file's cursor unchanged; false once it is at its end.
    func append(rowsOf cursor: OpaquePointer, to table: Table) throws(StorageError) -> Bool {
        var key = unsafe MDB_val()
        var value = unsafe MDB_val()
        var copiedBytes: Int = 0
        while copiedBytes < Limits.scrubCommitBytes {
            let code: Int32 = unsafe mdb_cursor_get(cursor, &key, &value, MDB_NEXT)
            if code == MDB_NOTFOUND { return false }
            try check(code, "mdb_cursor_get")
            copiedBytes += unsafe key.mv_size + value.mv_size
            var result: Int32 = unsafe mdb_put(raw, table.dbi, &key, &value, UInt32(MDB_APPEND))
            // A corrupt key can be out of order.
            if result == MDB_KEYEXIST {
                result = unsafe mdb_put(raw, table.dbi, &key, &value, UInt32(MDB_NOOVERWRITE))
            }
            try check(result, "mdb_put")
        }
        return true
    }

    /// Removes a key; false when it was not there.
    @discardableResult
    func delete(_ key: [UInt8], in table: Table) throws(StorageError) -> Bool {
        try updateSum(of: table, key: key, term: 0)
        let code = unsafe key.withUnsafeBytes { bytes -> Int32 in
            var wanted = unsafe MDB_val(bytes)
            return unsafe mdb_del(raw, table.dbi, &wanted, nil)
        }
        if code == MDB_NOTFOUND { return false }
        try check(code, "mdb_del")
        return true
    }

    /// Removes every key of a table.
    func empty(_ table: Table) throws(StorageError) {
        try check(unsafe mdb_drop(raw, table.dbi, 0), "mdb_drop")
    }

    /// Keys in a table.
    func count(_ table: Table) throws(StorageError) -> Int { try unsafe entryCount(table, of: raw) }

    /// Looks a key up and opens its seal.
    func read(
        _ key: [UInt8],
        in table: Table,
        into unsealed: inout Unsealed
    ) throws(StorageError) -> Found {
        try unsafe lookUp(key, in: table, of: raw, into: &unsealed)
    }

    /// Begins a walk over a table.
    func cursor(_ table: Table) throws(StorageError) -> Cursor {
        try unsafe Cursor(raw, table, of: mapping.takeUnretainedValue())
    }
}

/// What a look-up found.
enum Found {
    /// No such key.
    case absent
    /// The value is in the buffer.
    case intact
    /// Something is there and its checksum is wrong.
    case damaged
}

/// Looks a key up in any kind of transaction.
func lookUp(
    _ key: [UInt8],
    in table: Table,
    of transaction: OpaquePointer,
    into unsealed: inout Unsealed
) throws(StorageError) -> Found {
    var value = unsafe MDB_val()
    let code = unsafe key.withUnsafeBytes { bytes -> Int32 in
        var wanted = unsafe MDB_val(bytes)
        return unsafe mdb_get(transaction, table.dbi, &wanted, &value)
    }
    if code == MDB_NOTFOUND { return .absent }
    try check(code, "mdb_get")
    do {
        let stored = unsafe UnsafeBufferPointer(value)
        try unsealed.open(key: key.span, value: unsafe stored.span)
        return .intact
    } catch {
        return .damaged  // truncated, malformed, corrupt: all the same to a reader
    }
}

/// A position in one table, valid until its transaction ends.
@safe struct Cursor: ~Copyable {
    let table: Table
    let prefetcher: Prefetcher
    private let raw: OpaquePointer

    /// Opens in a transaction that must outlive the cursor.
    init(_ transaction: OpaquePointer, _ table: Table, of mapping: Mapping) throws(StorageError) {
        var opened: OpaquePointer?
        let code = unsafe mdb_cursor_open(transaction, table.dbi, &opened)
        try check(code, "mdb_cursor_open")
        guard let raw = unsafe opened else { throw .other(call: "mdb_cursor_open", code: 0) }
        unsafe self.raw = raw
        self.table = table
        prefetcher = Prefetcher(mapping.pages, table)
    }

    deinit { unsafe mdb_cursor_close(raw) }

    /// Moves to the first key, and returns whether there is one.
    func first(_ body: (Span<UInt8>, Span<UInt8>) -> Void) throws(StorageError) -> Bool {
        try move(MDB_FIRST, body)
    }

    /// Moves to the next key.
    func next(_ body: (Span<UInt8>, Span<UInt8>) -> Void) throws(StorageError) -> Bool {
        try move(MDB_NEXT, body)
    }

    /// Moves to the previous key.
    func previous(_ body: (Span<UInt8>, Span<UInt8>) -> Void) throws(StorageError) -> Bool {
        try move(MDB_PREV, body)
    }

    /// Moves to the last key.
    func last(_ body: (Span<UInt8>, Span<UInt8>) -> Void) throws(StorageError) -> Bool {
        try move(MDB_LAST, body)
    }

    /// Moves to the first key at or above `key`.
    func seek(
        _ key: [UInt8],
        _ body: (Span<UInt8>, Span<UInt8>) -> Void
    ) throws(StorageError) -> Bool {
        var found = unsafe MDB_val()
        var value = unsafe MDB_val()
        let code = unsafe key.withUnsafeBytes { bytes -> Int32 in
            unsafe found = MDB_val(bytes)
            return unsafe prefetcher.move(raw, &found, &value, MDB_SET_RANGE)
        }
        return try unsafe deliver(code, found, value, body)
    }

    /// Starts the disk reads for keys that will be read or written next.
    func prefetch(keys: () -> [[UInt8]]) { unsafe prefetcher.prefetch(raw, keys: keys) }

    /// Whether the key exists; the cursor moves to it or next to it.
    func has(_ key: [UInt8]) throws(StorageError) -> Bool {
        var isEqual: Bool = false
        _ = try seek(key) { found, _ in isEqual = found.equals(key) }
        return isEqual
    }

    /// As the transaction's, and with no way down the tree for a key of the leaf where it stands.
    func putIfAbsent(_ record: borrowing Record) throws(StorageError) -> Bool {
        let code = unsafe record.asValues {
            unsafe mdb_cursor_put(raw, &$0, &$1, UInt32(MDB_NOOVERWRITE))
        }
        if code == MDB_KEYEXIST { return false }
        try check(code, "mdb_cursor_put")
        return true
    }

    /// Where in memory the key lies at which it stands.
    var address: UInt? {
        var (key, value) = unsafe (MDB_val(), MDB_val())
        guard unsafe mdb_cursor_get(raw, &key, &value, MDB_GET_CURRENT) == 0 else { return nil }
        return unsafe UInt(bitPattern: key.mv_data)
    }

    /// Where in memory the value lies that a search from the root finds; the cursor stays.
    func valueAddress(under key: [UInt8]) throws(StorageError) -> UInt? {
        var value = unsafe MDB_val()
        let code = unsafe key.withUnsafeBytes { bytes -> Int32 in
            var wanted = unsafe MDB_val(bytes)
            return unsafe mdb_get(mdb_cursor_txn(raw), table.dbi, &wanted, &value)
        }
        if code == MDB_NOTFOUND { return nil }
        try check(code, "mdb_get")
        return unsafe UInt(bitPattern: value.mv_data)
    }

    /// Deletes where the cursor stands; `next` then gives the one after.
    ///
    /// - Parameter isSummed: the caller updates the table's sum, if it has one.
    func delete(isSummed: Bool = false) throws(StorageError) {
        assert(table.sum == nil || isSummed, "this would not update the sum")
        try check(unsafe mdb_cursor_del(raw, 0), "mdb_cursor_del")
    }

    private func move(
        _ operation: MDB_cursor_op,
        _ body: (Span<UInt8>, Span<UInt8>) -> Void
    ) throws(StorageError) -> Bool {
        var key = unsafe MDB_val()
        var value = unsafe MDB_val()
        let code = unsafe prefetcher.move(raw, &key, &value, operation)
        return try unsafe deliver(code, key, value, body)
    }

    private func deliver(
        _ code: Int32,
        _ key: MDB_val,
        _ value: MDB_val,
        _ body: (Span<UInt8>, Span<UInt8>) -> Void
    ) throws(StorageError) -> Bool {
        if code == MDB_NOTFOUND { return false }
        try check(code, "mdb_cursor_get")
        let keyBytes = unsafe UnsafeBufferPointer(key)
        let valueBytes = unsafe UnsafeBufferPointer(value)
        body(unsafe keyBytes.span, unsafe valueBytes.span)
        return true
    }
}

extension Record {
    /// Calls LMDB with key and value.
    fileprivate func asValues(_ call: (inout MDB_val, inout MDB_val) -> Int32) -> Int32 {
        unsafe bytes.withUnsafeBytes { bytes -> Int32 in
            let whole = unsafe UnsafeMutableRawPointer(mutating: bytes.baseAddress)
            var key = unsafe MDB_val(mv_size: keyCount, mv_data: whole)
            var value = unsafe MDB_val(
                mv_size: bytes.count - keyCount,
                mv_data: whole?.advanced(by: keyCount)
            )
            return unsafe call(&key, &value)
        }
    }
}

extension MDB_val {
    /// Names bytes that must stay where they are during the call.
    init(_ bytes: UnsafeRawBufferPointer) {
        unsafe self.init(
            mv_size: bytes.count,
            mv_data: UnsafeMutableRawPointer(mutating: bytes.baseAddress)
        )
    }
}

extension UnsafeBufferPointer<UInt8> {
    /// The bytes that LMDB points at, valid until the transaction ends or writes.
    init(_ value: MDB_val) {
        unsafe self.init(
            start: value.mv_data?.assumingMemoryBound(to: UInt8.self),
            count: value.mv_size
        )
    }
}
