// Writes rows that were read from a damaged file into a new LMDB file.

internal import Suppression

/// A new file that is filled in large transactions.
final class RowCopy {
    let environment: Environment
    /// The handles, in the order of the names that were passed.
    let tables: [Table]
    private let names: [String]
    private var rows: [(table: Int, row: PageRow)] = []
    private var byteCount: Int = 0
    private var highest: [[UInt8]]
    /// The first error, which `flush` throws.
    private var failure: StorageError?

    init(path: String, tables names: [String]) throws(StorageError) {
        environment = try Environment(path: path, mapBytes: Limits.stateMapBytes, owner: nil)
        tables = try environment.tables(names)
        self.names = names
        highest = names.map { _ in [] }
    }

    /// Adds an intact row; two versions of a row are merged as a restore merges its sources.
    func add(_ row: PageRow, to table: String) {
        guard failure == nil, let at = names.firstIndex(of: table) else { return }
        rows.append((at, row))
        byteCount += row.key.count + row.value.count
        guard byteCount >= Limits.refillBytes else { return }
        do { try flush() } catch { failure = error }
    }

    /// Commits the rows that were added.
    func flush() throws(StorageError) {
        if let failure { throw failure }
        let transaction = try WriteTransaction(environment)
        var stored = Unsealed()
        for (at, row) in rows {
            var value: [UInt8] = Array(row.value.dropLast(8))
            let isRising: Bool = highest[at].lexicographicallyPrecedes(row.key)
            if isRising {
                highest[at] = row.key
            } else if try transaction.read(row.key, in: tables[at], into: &stored) == .intact {
                guard stored.value != value,
                    let table = CopiedTable.allCases.first(where: { $0.name == names[at] })
                else { continue }
                value = try table.joined(stored, value)
            }
            let record = Record(key: row.key, value: value)
            try transaction.put(record, in: tables[at], appending: isRising)
        }
        try transaction.commit()
        (rows, byteCount) = ([], 0)
    }
}

extension CopiedTable {
    /// The table's name in `state.mdb`.
    var name: String { "\(self)" }
}
