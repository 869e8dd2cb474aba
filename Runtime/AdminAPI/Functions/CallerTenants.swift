// What may be activated for a function that verifies its own callers (decision 0064).
//
// Such a function reads its tenant's secrets and suppresses for that tenant, whoever calls it.
// `refuseMore` already leaves its first version to an admin, like any new entry of `callers`.

import Cluster
import FunctionHost
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Wire

extension AdminService {
    /// Refuses another tenant's key, an unknown tenant, and a trial that expects other callers.
    ///
    /// `digest` is the version that would serve or be tried; nil if the proposal names none.
    func refuseOtherCallers(
        of name: String,
        _ digest: ArtifactDigest?,
        _ proposal: RolloutRequest,
        by asker: FunctionAsker
    ) throws(Refused) {
        let serving: ArtifactDigest? = catalog.activation(of: name)?.activation.digest
        let active: String? = serving.flatMap(deploys.grants(of:))?.callerTenant
        let wanted: String? = digest.flatMap(deploys.grants(of:))?.callerTenant
        for case let owner? in [active, wanted]
        where !asker.isAdmin && existingTenant(owner) != asker.tenant {
            throw Refused(
                .forbidden,
                "\(name) acts for the tenant \(owner), and this key belongs to another tenant. "
                    + "Use a deploy key of \(owner), or an admin key."
            )
        }
        if let wanted, existingTenant(wanted) == nil {
            throw Refused(
                .conflict,
                "`callers` names the unknown tenant \(wanted); `quell tenant list` shows them. "
                    + "Nothing was activated."
            )
        }
        if case .test(let trial) = proposal, wanted != active {
            throw Refused(
                .conflict,
                "A \(trial.kind.word) gets the active version's requests, so both need the same "
                    + "`proof: function` and tenant. Deploy it with --no-compare, and without "
                    + "--\(trial.kind.word)."
            )
        }
    }

    private func existingTenant(_ name: String) -> TenantID? {
        catalog.tenants(.named(Array(name.utf8))).first { !$0.isDeleted }?.id
    }
}
