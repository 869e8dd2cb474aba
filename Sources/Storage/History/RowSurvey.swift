// Finds out at once which of some neighbouring recipients have nothing but their records.

public import Suppression

extension ReadTransaction {
    /// Some or all of these sorted recipients who have no row in `evidence` or `history`.
    ///
    /// It gives up after 16 rows for each recipient, where it would save no lookups.
    public func withoutRows(among people: [Person]) throws(StorageError) -> [Person] {
        guard let first = people.first, let last = people.last else { return [] }
        var prefix: [UInt8] = []
        first.encode(into: &prefix)
        var remaining: [Person] = people
        var budget: Int = 16 * people.count
        for table in [\StateTables.evidence, \StateTables.history] where !remaining.isEmpty {
            _ = try walk(table, after: prefix) { key, _ in
                budget -= 1
                guard budget > 0, key.count >= MarkKey.personBytes else {
                    remaining = []
                    return false
                }
                let owner: Person = Person(
                    tenant: TenantID(raw: key.word(at: 0)),
                    recipient: Recipient(high: key.word(at: 8), low: key.word(at: 16))
                )
                remaining.removeAll { $0 == owner }
                return owner <= last && !remaining.isEmpty
            }
        }
        return remaining
    }
}
