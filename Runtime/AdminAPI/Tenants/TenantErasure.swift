// Erasure of a deleted tenant: `DELETE /v1/tenants?tenant=NAME&erase=true`.
//
// The order is a replicated setting, so it also reaches a node that was offline or is restored
// later. Suppression records remain, as in the erasure of one recipient. Each node drops the
// functions named `TENANT/NAME` when it has the order.

import Cluster
import FunctionHost
import NodeAPI
import NodeCatalog
import Servers
import Storage
import Suppression
import Wire

extension AdminService {
    /// Whether a request to delete a tenant also asks to erase its data.
    func asksForErasure(_ call: Call) throws -> Bool {
        try call.refuseRepeated("erase")
        switch call.parameter("erase").map({ String(decoding: $0, as: UTF8.self) }) ?? "false" {
        case "false": return false
        case "true": break
        default: throw Refused(.badRequest, "`erase` must be `true` or `false`.")
        }
        return true
    }

    /// The settings that delete a tenant's branding, and the functions that verify its callers.
    func cleanup(after tenant: KnownTenant) -> [(Setting, final: Bool)] {
        // Final, so that it also replaces branding that this node has not received yet.
        let branding: Setting = .tenantValue(tenant.id, .pages(json: Array("{}".utf8)))
        return [(branding, final: true)] + versionRemovals(after: tenant)
    }

    /// Says which running version `versionRemovals` cannot examine, or nil if the node has all.
    ///
    /// A lease covers the activations, but their artifacts arrive later, or may be lost.
    var missingVersionWarning: String? {
        for (activation, _) in catalog.activations where FunctionName(activation.name).tenant == nil
        {
            let running: [ArtifactDigest?] = [activation.digest, activation.trial?.digest]
            for case let digest? in running where deploys.labels[digest] == nil {
                return "This node lacks the active version of \(activation.name), and cannot tell "
                    + "whether it belongs to this tenant. Repeat the request later. If no node has "
                    + "that version, first deploy the function again or remove it."
            }
        }
        return nil
    }

    /// The settings that delete the functions that verify a tenant's callers; needs a new lease.
    ///
    /// Such a function has a name that all tenants share, so only its versions for this tenant are
    /// deleted. If one of them is active, it is removed too, so that no older version takes over.
    func versionRemovals(after tenant: KnownTenant) -> [(Setting, final: Bool)] {
        let reach: TenantReach = .tenant(String(decoding: tenant.name, as: UTF8.self))
        let versions: [ArtifactNotice] = deploys.machine.notices.filter {
            FunctionName($0.name).tenant == nil && deploys.labels[$0.digest]?.reach == reach
        }
        var settings: [(Setting, final: Bool)] = []
        for version in versions {
            if catalog.activation(of: version.name)?.activation.digest == version.digest {
                let removed: Activation = Activation(name: version.name, digest: nil, previous: nil)
                settings.append((.function(removed), final: false))
            }
            settings.append((.ban(version.digest, name: version.name), final: true))
        }
        return settings
    }
}
