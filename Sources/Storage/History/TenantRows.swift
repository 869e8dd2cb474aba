// Deletes the rows of one tenant from tables whose keys begin with the tenant's ID.
//
// A corrupt key can be out of order, and can mislead a search. So rows are deleted by position, and
// only an intact row of another tenant ends the range. Repair deletes the corrupt rows in between.

internal import Suppression

extension TenantID {
    /// The eight bytes with which the keys of the tenant's rows begin.
    var key: [UInt8] {
        var key: [UInt8] = []
        key.append(bigEndian: raw)
        return key
    }
}

extension WriteTransaction {
    /// Deletes at most `limit` rows, table by table, and returns how many.
    ///
    /// `willDelete` gets the key and value of each row, which may be corrupt.
    func deleteRows(
        of tenant: TenantID,
        in all: [Table],
        limit: Int,
        willDelete: (Span<UInt8>, Span<UInt8>) -> Void = { _, _ in }
    ) throws(StorageError) -> Int {
        var count: Int = 0
        for table in all where count < limit {
            var terms: UInt64 = 0
            count += try cursor(table).deleteRows(of: tenant, limit: limit - count) { key, value in
                if table.sum != nil { terms ^= TableSum.term(value) }
                willDelete(key, value)
            }
            if terms != 0 { try toggleSum(of: table, by: terms) }
        }
        return count
    }
}

extension Cursor {
    private enum Position { case before, own, after, unknown }

    fileprivate func deleteRows(
        of tenant: TenantID,
        limit: Int,
        willDelete: (Span<UInt8>, Span<UInt8>) -> Void
    ) throws(StorageError) -> Int {
        var (position, isReadable): (Position, Bool) = (.unknown, true)
        var count: Int = 0
        func locate(_ key: Span<UInt8>, _ value: Span<UInt8>) {
            (position, isReadable) = (.unknown, RowPlace(key, value).hasPossibleSize)
            guard key.count >= 8 else { return }
            if key.word(at: 0) == tenant.raw { return position = .own }
            guard isReadable, key.matches(checksummed: value) else { return }
            position = key.word(at: 0) < tenant.raw ? .before : .after
        }
        func take(_ key: Span<UInt8>, _ value: Span<UInt8>) {
            locate(key, value)
            if position == .own, isReadable, count < limit { willDelete(key, value) }
        }
        let isFound: Bool = try seek(tenant.key) { _, _ in }
        var isThere: Bool = try isFound ? previous(locate) : last(locate)
        while isThere, position != .before { isThere = try previous(locate) }
        isThere = try isThere ? next(take) : first(take)
        while isThere, position != .after, count < limit {
            if position == .own {
                guard isReadable else { throw .corruptStructure }
                try delete(isSummed: true)
                count += 1
            }
            isThere = try next(take)
        }
        return count
    }
}
