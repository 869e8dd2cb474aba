// Decides for which tenant the node stores each suppression of a function.
//
//     the request has          the effect names      result
//     the grant's credential   a tenant              stored for it, also if it is deleted
//                              a purged tenant       dropped, counted and logged
//                              anything else         503
//     any other credential     its own tenant        stored for it
//                              nothing               the same; 503 if that tenant owns the grant
//                              anything else         503
//
// With the grant's credential, every effect of another version than the granted one gets 503. The
// other effects of a request are always stored. Each refusal is a 503 because a tenant or a grant
// may still arrive, and the provider must keep the event until then.

import Cluster
import FunctionHost
import FunctionKit
import NodeAPI
import NodeCatalog
import Suppression
import Wire
import WorkerCore

/// A suppression, and the tenant for which it is stored.
struct TenantEffect {
    var effect: AddressEffect
    let tenant: KnownTenant
}

extension FunctionService {
    /// The function's grant, whatever its credential is.
    func grant(of name: [UInt8]) -> FunctionGrant? {
        let grants: [String: FunctionGrant] = worker.catalog.functionGrants
        return grants.isEmpty ? nil : grants[String(decoding: name, as: UTF8.self)]
    }

    /// The function's grant, if the caller has presented its credential.
    func grant(of name: [UInt8], for caller: FunctionCaller?) -> FunctionGrant? {
        guard let grant = grant(of: name), grant.credential == caller?.credential else {
            return nil
        }
        return grant
    }

    /// Adds a reply's suppressions to the batch, each for its tenant.
    func assign(
        _ reply: DirectReply,
        of name: [UInt8],
        by caller: FunctionCaller,
        to batch: inout StagedBatch
    ) {
        let grant: FunctionGrant? = grant(of: name, for: caller)
        if let grant, !reply.effects.isEmpty, hexText(grant.digest.bytes) != reply.digest {
            return batch.leaveUnassigned(
                "This version of the function has no grant. Run `quell fn grant add`."
            )
        }
        for effect in reply.effects {
            let found: KnownTenant? =
                grant == nil
                ? ownTenant(for: effect, name, caller, &batch)
                : namedTenant(of: effect, name, &batch)
            guard let found, isPermitted(effect, by: reply, of: name, found) else { continue }
            batch.effects.append(TenantEffect(effect: effect, tenant: found))
        }
    }

    /// The refusal does not tell a customer whether the other tenant exists.
    private func ownTenant(
        for effect: AddressEffect,
        _ name: [UInt8],
        _ caller: FunctionCaller,
        _ batch: inout StagedBatch
    ) -> KnownTenant? {
        // The event may be a customer's, sent with a credential that had the grant before.
        if effect.tenant == nil, grant(of: name)?.credential.tenant == caller.tenant.id {
            batch.leaveUnassigned(
                "An event names no tenant, and this tenant's grant is for another credential; see "
                    + "`quell fn grant list`. The other events were stored."
            )
            return nil
        }
        if effect.tenant == nil || effect.tenant == caller.tenant.name { return caller.tenant }
        batch.leaveUnassigned(
            "An event is not for the caller's tenant, and this credential has no grant; see "
                + "`quell fn grant list`. The other events were stored."
        )
        return nil
    }

    private func namedTenant(
        of effect: AddressEffect,
        _ name: [UInt8],
        _ batch: inout StagedBatch
    ) -> KnownTenant? {
        let wanted: [UInt8] = effect.tenant ?? []
        if let tenant = worker.catalog.tenant(named: wanted) { return tenant }
        if wanted.isEmpty {
            batch.leaveUnassigned("An event names no tenant. The other events were stored.")
        } else if worker.catalog.isPurged(named: wanted) {
            batch.purgedCount += 1
            functions.count(name, 1, as: .purged)
            functions.note(name, "dropped an event of the purged tenant `\(shown(wanted))`")
        } else {
            batch.leaveUnassigned(
                "This node does not know the tenant `\(shown(wanted))`. The other events were "
                    + "stored."
            )
        }
        return nil
    }
}
