// Copies the live rows of an LMDB file into a new one, and nothing else.
//
// mdb_env_copy2 with MDB_CP_COMPACT copies whole pages, which keep deleted data in two places: a
// branch page keeps a deleted key as a separator, and the rest of a page behind a large value has
// whatever that memory held before.

internal import CLMDB
internal import Glibc

extension Environment {
    /// Appends every row of every table to the empty file at `path`.
    func copyRows(to path: String, mapBytes: Int) throws(StorageError) {
        defer { unsafe unlink(path + "-lock") }
        let copy: Environment = try Environment(path: path, mapBytes: mapBytes, owner: nil)
        let source: Begun = try begin(writes: false)
        defer { withExtendedLifetime(source.mapping) { unsafe mdb_txn_abort(source.raw) } }
        let names: [String] = try source.tableNames()
        for (name, table) in zip(names, try copy.tables(names)) {
            var dbi: MDB_dbi = 0
            try check(unsafe mdb_dbi_open(source.raw, name, 0, &dbi), "mdb_dbi_open")
            let cursor: OpaquePointer = try unsafe source.openCursor(dbi)
            defer { unsafe mdb_cursor_close(cursor) }
            var hasMore: Bool = true
            while hasMore {
                let transaction: WriteTransaction = try WriteTransaction(copy)
                hasMore = try unsafe transaction.append(rowsOf: cursor, to: table)
                try transaction.commit()
            }
        }
    }
}

extension Begun {
    fileprivate func openCursor(_ dbi: MDB_dbi) throws(StorageError) -> OpaquePointer {
        var opened: OpaquePointer?
        try check(unsafe mdb_cursor_open(raw, dbi, &opened), "mdb_cursor_open")
        guard let cursor = unsafe opened else { throw .other(call: "mdb_cursor_open", code: 0) }
        return unsafe cursor
    }

    /// The keys of the main database.
    fileprivate func tableNames() throws(StorageError) -> [String] {
        let cursor: OpaquePointer = try unsafe openCursor(Table.main.dbi)
        defer { unsafe mdb_cursor_close(cursor) }
        var names: [String] = []
        var key = unsafe MDB_val()
        var value = unsafe MDB_val()
        while true {
            let code: Int32 = unsafe mdb_cursor_get(cursor, &key, &value, MDB_NEXT)
            if code == MDB_NOTFOUND { return names }
            try check(code, "mdb_cursor_get")
            let name = unsafe UnsafeRawBufferPointer(start: key.mv_data, count: key.mv_size)
            names.append(unsafe String(decoding: name, as: UTF8.self))
        }
    }
}
