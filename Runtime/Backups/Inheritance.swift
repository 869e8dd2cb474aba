// Selects the replicated settings that a restore keeps: only those that are in effect according to
// the data being restored.
//
// The restore signs them with a new admin key. The restored data also holds settings from retired
// and unknown signers, and signing those would make them valid.

import Cluster
import NodeCatalog
import Suppression

/// The settings and keys that a restored cluster takes over.
struct Inheritance {
    /// The settings that the restore signs with its new admin key, sorted by name.
    let settings: [Register]
    /// The public admin keys that are authorized according to the data being restored.
    let admins: [[UInt8]]
    /// The public encryption and signing keys that make up the current recovery key; nil if the
    /// cluster has no recovery key.
    let recoveryKey: [UInt8]?
    /// The sites whose keys were in use.
    ///
    /// The restore drops those keys, because the backup may lack a revocation, and a cluster that
    /// is restored for a drill could empty a real outbox.
    let sites: [String]

    /// Selects the settings and keys to keep.
    ///
    /// - Parameter stored: all restored settings, named as on disk, where a name may include its
    ///   signer.
    init(_ stored: [Register]) {
        var signatories = Signatories()
        _ = signatories.keep(stored.map(\.unfiled)) { $0.isWhollySigned }
        // Settings about the cluster key are dropped, because a restore creates a new key. The
        // record of a leak stays, because the link secrets that it exposed stay too.
        func isKept(_ register: Register) -> Bool {
            guard register.name.starts(with: "cluster-key/".utf8) else { return true }
            guard case .clusterKey(_, let leakedMillis, _)? = register.setting else { return false }
            return register.final && leakedMillis > 0
        }
        settings = signatories.believed.values
            .filter { !$0.isOfFounding && isKept($0) }
            .filter { !$0.isSiteKey }
            .sorted { $0.name.lexicographicallyPrecedes($1.name) }
        admins = (signatories.roster?.admins ?? []).suffix(Cluster.Limits.rosterKeysCount - 1)
        recoveryKey = signatories.recoveryKeys.last
        sites = signatories.believed.values.filter { $0.isSiteKey && !$0.final }
            .map { String(decoding: $0.name.dropFirst(SiteKey.namePrefix.count), as: UTF8.self) }
            .sorted()
    }
}
