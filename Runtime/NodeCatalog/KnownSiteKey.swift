// The site keys in a full node's catalog, and the keys that it decrypts for sites.

import Address
package import Cluster
package import Suppression
import Token

/// A site key, revoked or not.
package struct KnownSiteKey: Equatable, Sendable {
    package let key: SiteKey
    package let isRevoked: Bool

    package var rights: SiteRights { SiteRights(key) { try? Names.tenantID($0) } }
}

extension Catalog {
    /// All site keys, ordered by name.
    package var allSiteKeys: [KnownSiteKey] { siteKeys.values.sorted { $0.key.name < $1.key.name } }

    /// The site of a cache node; nil for a node that has the cluster key.
    package func site(of node: NodeID) -> KnownSiteKey? { siteKeys[SiteKey.id(of: node)] }

    /// Whether a node receives this version.
    package func deploys(to node: NodeID, version: ArtifactDigest, in all: Rollout) -> Bool {
        site(of: node).map { !$0.isRevoked && $0.rights.covers(version: version, in: all) } ?? true
    }

    /// Whether a node receives this function.
    ///
    /// False for a node of a site that lacks the function's tenant, or whose key is revoked.
    package func deploys(to node: NodeID, function name: String, in all: Rollout) -> Bool {
        site(of: node).map { !$0.isRevoked && $0.rights.covers(function: name, in: all) } ?? true
    }
}

extension Catalog: SiteKeyMaterial {
    package func hashingKey(in register: Register) -> [UInt8]? {
        guard case .tenant(let id, _, let sealed, _)? = register.setting, tenant(id) != nil else {
            return nil
        }
        return try? secret?.open(sealed, for: .pepper, register: register.name)
    }

    package func linkKey(_ id: UInt32, of tenant: TenantID) -> (parts: [UInt8], isRetired: Bool)? {
        guard let owner: KnownTenant = self.tenant(tenant), let master = owner.linkMasters[id],
            let key: TokenKey = owner.ring.keys.first(where: { $0.id == id })
        else { return nil }
        return (TokenKey.siteParts(of: master, tenant: tenant, id: id), key.isRetired)
    }

    package func tenantID(named name: String) -> TenantID? { try? Names.tenantID(name) }
}
