// Keeps the XOR of the rows' checksums for `feed` and `counts`, as `feed_sum` and `counts_sum`.
//
// Their rows change in place, and repair does not compare them. Only the sum reveals a stale page
// with as many rows as the right one. It is kept in `meta`, since format 5.

internal import Suppression

/// Where the sum of a table is stored.
struct TableSum: Sendable {
    static let names: [String: MetaName] = ["feed": .feedSum, "counts": .countsSum]

    let name: MetaName
    let meta: UInt32

    /// The stored checksum at the end of a value, right or wrong.
    static func term(_ value: Span<UInt8>) -> UInt64 {
        value.count < 8 ? 0 : value.word(at: value.count - 8)
    }
}

extension WriteTransaction {
    /// Computes the sums that are not stored yet.
    func beginSums(_ tables: StateTables) throws(StorageError) {
        for table in [tables.feed, tables.counts] {
            guard let name = table.sum?.name, (try? number(name, in: tables.meta)) == nil else {
                continue
            }
            var sum: UInt64 = 0
            let rows = try cursor(table)
            var isThere: Bool = try rows.first { _, value in sum ^= TableSum.term(value) }
            while isThere { isThere = try rows.next { _, value in sum ^= TableSum.term(value) } }
            try set(name, to: sum, in: tables.meta)
        }
    }

    /// Updates the sum before the row under a key is replaced; `term` is 0 for a deletion.
    func updateSum(of table: Table, key: [UInt8], term: UInt64) throws(StorageError) {
        guard table.sum != nil else { return }
        var terms: UInt64 = term
        _ = try cursor(table).seek(key) { found, value in
            if found.equals(key) { terms ^= TableSum.term(value) }
        }
        try toggleSum(of: table, by: terms)
    }

    /// Adds rows to the sum or removes them, given the exclusive or of their terms.
    func toggleSum(of table: Table, by terms: UInt64) throws(StorageError) {
        guard let place = table.sum, let sum = try? number(place.name, in: Table(dbi: place.meta))
        else { return }
        try set(place.name, to: sum ^ terms, in: Table(dbi: place.meta))
    }
}
