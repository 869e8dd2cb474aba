// Who may change which function, where a cluster has several tenants.
//
//     TENANT/NAME                    an admin, or a key of that tenant that names the function
//     a shared rule, page, forwarder an admin, or a key that names it and is for all tenants
//     kind http                      an admin, or any key that names it
//
// While a cluster has one tenant, all of that tenant's keys count as keys for all tenants.

import Cluster
import FunctionHost
import FunctionKit
import NodeAPI
import NodeCatalog
import Wire

extension AdminService {
    /// Refuses a change of a function that is not the asker's; `kind` is that of a new version.
    func authorize(_ asker: FunctionAsker, _ name: String, kind: FunctionKind = .http) throws {
        try asker.mayChange(name)
        guard reachesOtherTenants(name, kind, asker) else { return }
        throw Refused(
            .forbidden,
            "\(name) would serve all tenants, and this key belongs to \(asker.tenantName). Use "
                + "an admin key. After `quell upgrade finalize`, you can also create a new deploy "
                + "key: with --all-tenants, or for `tenant: \(asker.tenantName)` in function.yaml."
        )
    }

    /// Whether the asker may change a function, and so read its versions and logs.
    func isAuthorized(_ asker: FunctionAsker, _ name: String) -> Bool {
        asker.changes(name) && !reachesOtherTenants(name, .http, asker)
    }

    private func reachesOtherTenants(
        _ name: String,
        _ kind: FunctionKind,
        _ asker: FunctionAsker
    ) -> Bool {
        guard !asker.isForAllTenants, FunctionName(name).tenant == nil,
            catalog.tenantsCount(.active) > 1
        else { return false }
        return kind != .http || deploys.isBuiltIn(name)
            || catalog.activation(of: name)?.activation.isNamedRule == true
            || deploys.ready(name).contains { $0.spec.kind != .http }
    }

    /// Refuses a version of a tenant that does not exist, or of one function too many.
    func requireRoom(for name: String) throws {
        let owner: String? = FunctionName(name).tenant
        if let owner { _ = try tenant(named: owner) }
        guard !deploys.machine.hasRoom(for: name) else { return }
        let most: Int = Cluster.Limits.deployedFunctionsCount
        throw Refused(
            .conflict,
            owner == nil
                ? "The limit of \(most) functions has been reached."
                : "A tenant can have \(Cluster.Limits.tenantFunctionsCount) functions, and all "
                    + "tenants together \(Cluster.Limits.ownedFunctionsCount); remove one with "
                    + "`quell fn rm`."
        )
    }

    /// Whether a version is a rule with another name than `check`; nil if it is not ready here.
    func isNamedRule(_ name: String, _ digest: ArtifactDigest) -> Bool? {
        let version: FunctionVersion? = deploys.ready(name).first {
            ArtifactDigest(hex: $0.digest) == digest
        }
        return version.map { $0.spec.kind == .check && name != FunctionSpec.check.name }
    }

    /// Refuses a version that would turn an active rule into another kind of function, or back.
    func requireSameRole(_ name: String, _ digest: ArtifactDigest) throws {
        guard let now = catalog.activation(of: name)?.activation,
            now.digest != nil || now.trial != nil,
            let isRule = isNamedRule(name, digest), isRule != now.isNamedRule
        else { return }
        throw Refused(
            .conflict,
            "\(name) is active as a function of another kind. Choose another name, or remove it "
                + "first with `quell fn rm \(name)`."
        )
    }
}
