// The requests that a node with a site key cannot serve.
//
// Each gets 503, which the site's load balancer retries at a full node. A 401 or a 404 would be
// final, and so could lose an opt-out. The upstream node does not rely on these refusals.

import Cluster
package import NodeAPI
import NodeCatalog
import NodeConfig
import Servers
import Suppression
import Token
import Wire

extension Refused {
    /// The refusal of a site; `action` completes "so it cannot".
    package static func atSite(_ action: String) -> Refused {
        Refused(
            .unavailable,
            "This node has a site key, so it cannot \(action). Use a node that holds all data.",
            code: .cacheNode
        )
    }
}

extension WorkerContext {
    /// Whether this is a site that may lack some of the cluster's tenants and functions.
    package var isLimitedSite: Bool { catalog.siteTenants?.isLimited == true }

    /// Refuses a request on a site.
    package func refuseAtSite(_ action: @autoclosure () -> String) throws(Refused) {
        if config.isSite { throw .atSite(action()) }
    }

    /// Refuses a check with a key that this site does not know, even if another tenant may have it.
    ///
    /// A sender takes 503 for an outage, and may then send the mail unchecked.
    package func refuseUnknownKeyAtSite(_ text: [UInt8]?) throws(Refused) {
        guard isLimitedSite, let text, catalog.isUnknownKey(text.span) else { return }
        throw Refused(
            .unauthorized,
            "This API key is unknown or revoked, or this node's site key does not cover its tenant."
        )
    }

    /// Whether this is a site that lacks the tenant or the key which a link names.
    ///
    /// Only a full node can derive a link key that a restore has lost.
    package func siteLacksKey(ofLink text: [UInt8]) -> Bool {
        guard config.isSite else { return false }
        return ([text] + MangledLink.candidates(text.span)).contains { (token: [UInt8]) in
            guard let id: TenantID = LinkToken.tenant(of: token.span) else { return false }
            guard let ring: TokenKeyRing = catalog.tenant(id)?.ring else { return true }
            do throws(TokenError) { _ = try ring.open(token.span) } catch {
                return error == .unknownKey
            }
            return false
        }
    }
}
