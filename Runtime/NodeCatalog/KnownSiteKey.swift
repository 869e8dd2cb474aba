// The site keys in a full node's catalog, and which nodes belong to a site.

package import Cluster
package import Suppression

/// A site key, revoked or not.
package struct KnownSiteKey: Equatable, Sendable {
    package let key: SiteKey
    package let isRevoked: Bool
}

extension Catalog {
    /// All site keys, ordered by name.
    package var allSiteKeys: [KnownSiteKey] { siteKeys.values.sorted { $0.key.name < $1.key.name } }

    /// The site of a cache node; nil for a node that has the cluster key.
    package func site(of node: NodeID) -> KnownSiteKey? { siteKeys[SiteKey.id(of: node)] }
}
