// A data directory as a source of a restore: of a node that survived the others, or a copy of one.
//
// Its log is replayed first, as any start does, so what was acknowledged a moment before the end is
// there. That writes into the directory; nothing of it is lost, and it can be a source again.

import Cluster
import Storage
import Suppression
import Token

/// The directory of a node that does not run.
struct OldDirectory {
    let path: String
    /// Opens the cluster's secret in it.
    let clusterKey: ClusterKeyFile

    /// Merges everything in it.
    ///
    /// - Returns: the moment before which all that was acknowledged is in it; 0 for not known.
    func copy(into filling: inout Refilling) throws -> UInt64 {
        let opened = try Store.open(directory: path) { _ in }
        defer { _ = opened.store.close(deadlineMillis: 0) }
        guard !opened.damage.isOfState else {
            throw StorageError.unsupported(
                "\(path) has damaged suppression records: start its node in the cluster and run "
                    + "`quell repair`, or leave it out"
            )
        }
        try filling.take(secret(opened.registers))
        for (name, bytes) in FunctionShelf(folder: path + "/functions").copied() {
            filling.take(name, bytes)
        }
        var reader = try opened.store.reader()
        try reader.renew()
        for table in CopiedTable.allCases {
            var fault: (any Error)?
            _ = try reader.forEachRow(of: table, after: []) { key, value in
                do { try filling.take(table, key, value) } catch { fault = error }
                return fault == nil
            }
            if let fault { throw fault }
        }
        return opened.lastNote?.wholeMillis ?? 0
    }

    private func secret(_ registers: [Register]) throws -> ClusterSecret {
        var signatories = Signatories()
        _ = signatories.keep(registers.map(\.unfiled)) { $0.isWhollySigned }
        let keys = ClusterKeys(clusterKey, signatories.believed)
        if let secret = keys.secret { return secret }
        throw StorageError.unsupported(
            keys.isSealed
                ? "the cluster key does not decrypt \(path): name the key that its node used"
                : "\(path) belongs to no cluster: leave it out"
        )
    }
}
