// Reads a data directory as a source of a restore, such as that of a surviving node.
//
// The directory's log is replayed first, as at any start, so that the last acknowledged writes are
// included. The replay changes the directory but loses nothing, so it can be used again.
//
// From a damaged directory, only the intact rows are copied, and it counts as complete up to no
// known time.

import Cluster
import NodeCatalog
import Storage
import Suppression
import Token

/// The data directory of a stopped node.
struct OldDirectory {
    let path: String
    /// The key that decrypts the cluster's secret in the directory.
    let clusterKey: ClusterKeyFile

    /// Merges all of the directory's data into a restore.
    ///
    /// - Returns: the time before which it has every acknowledged write; 0 if that is unknown, and
    ///   nil if the directory is damaged.
    func copy(into filling: inout Refilling) throws -> UInt64? {
        let opened = try Store.open(directory: path) { _ in }
        defer { _ = opened.store.close(deadlineMillis: 0) }
        try filling.take(secret(opened.registers))
        for (name, bytes) in FunctionShelf(folder: path + "/functions").copied() {
            filling.take(name, bytes)
        }
        var reader = try opened.store.reader()
        try reader.renew()
        var isDamaged = opened.damage.isOfState
        var fault: (any Error)?
        func take(_ table: CopiedTable, _ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool {
            do { try filling.take(table, key, value) } catch { fault = error }
            return fault == nil
        }
        for table in CopiedTable.allCases {
            _ = try reader.forEachRow(of: table, after: [], onCorruptRow: { isDamaged = true }) {
                take(table, $0, $1)
            }
            if let fault { throw fault }
        }
        try reader.forEachRowSetAside { take(.marks, $0, $1) }
        if let fault { throw fault }
        return isDamaged ? nil : opened.lastNote?.wholeMillis ?? 0
    }

    private func secret(_ registers: [Register]) throws -> ClusterSecret {
        var signatories = Signatories()
        _ = signatories.keep(registers.map(\.unfiled)) { $0.isWhollySigned }
        let keys = ClusterKeys(clusterKey, signatories.believed.values)
        if let secret = keys.secret { return secret }
        throw StorageError.unsupported(
            keys.isSealed
                ? "the cluster key does not decrypt \(path): name the key that its node used"
                : "\(path) belongs to no cluster: leave it out"
        )
    }
}
