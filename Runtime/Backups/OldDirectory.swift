// Reads a data directory as a source of a restore, such as that of a surviving node.
//
// The directory's log is replayed first, as at any start, so that the last acknowledged writes are
// included. The replay changes the directory but loses nothing, so it can be used again. A
// directory of an old format is replayed in a copy, so that its own release can still run on it.
//
// If the directory is damaged, its intact rows are first copied to a temporary directory. The
// restore then cannot tell up to what time the data is complete.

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

    /// What a restore got from the directory.
    struct Copied {
        /// The time before which the directory has every acknowledged write; 0 if that is unknown,
        /// and nil if the directory is damaged.
        var wholeMillis: UInt64?
        /// One message for each damaged table from which rows may be missing.
        var losses: [String] = []
    }

    /// Merges all of this data directory's contents into the restore that `filling` is writing.
    ///
    /// If the directory is damaged or of an old format, it is first copied to the temporary
    /// directory `scratch`, and merged from there.
    func copy(into filling: inout Refilling, scratch: String) throws -> Copied {
        let source: SuspectDirectory = SuspectDirectory(path)
        defer { try? BackupRun.remove(scratch) }
        if try !source.needsSalvage() {
            let whole: String = try source.copyIfOld(to: scratch) ? scratch : path
            if !source.isMarked || (try? StorageChild.examine(whole, format: Format.newest)) != nil,
                let millis: UInt64 = try copy(from: whole, isSalvaged: false, into: &filling)
            {
                return Copied(wholeMillis: millis)
            }
            try BackupRun.remove(scratch)
        }
        let losses: [String] = try StorageChild.salvage(path, into: scratch)
        _ = try copy(from: scratch, isSalvaged: true, into: &filling)
        return Copied(wholeMillis: nil, losses: losses)
    }

    private func copy(
        from directory: String,
        isSalvaged: Bool,
        into filling: inout Refilling
    ) throws -> UInt64? {
        let opened = try Store.open(directory: directory) { _ in }
        defer { _ = opened.store.close(deadlineMillis: 0) }
        var signatories = Signatories()
        _ = signatories.keep(opened.registers.map(\.unfiled)) { $0.isWhollySigned }
        let found: ClusterSecret? = try secret(signatories)
        if let found { try filling.take(found) }
        let settings: [[UInt8]: Register] = signatories.believed
        if let history = BackupHistory(Eras(settings.values), setting: { settings[$0] }) {
            try filling.take(history, of: path)
        }
        // The cluster secret shows which cluster a directory belongs to. If the secret is lost,
        // accept the directory only if it shares a node ID with an earlier source of this restore.
        let nodes: [NodeID] = [opened.nodeID] + opened.heldSet.entries.map(\.origin.node)
        guard found != nil || !filling.nodes.isDisjoint(with: nodes) else {
            throw StorageError.unsupported(
                isSalvaged
                    ? "\(path) has lost its cluster's secret: add a backup, or leave it out"
                    : "\(path) belongs to no cluster: leave it out"
            )
        }
        for (name, bytes) in FunctionShelf(folder: path + "/functions").copied() {
            filling.take(name, bytes)
        }
        var reader = try opened.store.reader()
        try reader.renew()
        var isDamaged = opened.damage.isOfState || found == nil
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

    private func secret(_ signatories: Signatories) throws -> ClusterSecret? {
        let keys = ClusterKeys(clusterKey, signatories.believed.values)
        guard keys.secret == nil, keys.isSealed else { return keys.secret }
        throw StorageError.unsupported(
            "the cluster key does not decrypt \(path): name the key that its node used"
        )
    }
}
