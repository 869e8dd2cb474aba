// Selects the replicated settings that a restore keeps: only those that were in effect.
//
// The restore signs them with a new admin key. The same table also holds settings from retired and
// unknown signers, and signing those would make them valid.

import Cluster
import NodeCatalog
import Suppression

/// The settings and keys that a restored cluster takes over.
struct Inheritance {
    /// The settings to sign again, sorted by name.
    let settings: [Register]
    /// The admin keys that were valid.
    let admins: [[UInt8]]
    /// The two public keys of the current recovery key; nil if there is none.
    let recoveryKey: [UInt8]?

    /// - Parameter stored: the settings under the names that they have on disk.
    init(_ stored: [Register]) {
        var signatories = Signatories()
        _ = signatories.keep(stored.map(\.unfiled)) { $0.isWhollySigned }
        // Settings about the cluster key are dropped, because a restore creates a new key.
        settings = signatories.believed.values
            .filter { !$0.isOfFounding && !$0.name.starts(with: "cluster-key/".utf8) }
            .sorted { $0.name.lexicographicallyPrecedes($1.name) }
        admins = (signatories.roster?.admins ?? []).suffix(Cluster.Limits.rosterKeysCount - 1)
        recoveryKey = signatories.recoveryKeys.last
    }
}
