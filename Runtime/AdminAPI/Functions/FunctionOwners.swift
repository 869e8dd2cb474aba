// Who may change which function, where a cluster has several tenants.
//
// A deploy key can change a function that it names, and read its log, unless a version of that
// function reaches another tenant (`TenantReach`). Every version that the node keeps counts: its
// log is kept with it, and a rollback can activate it. Keys for all tenants are exempt.
//
// While a cluster has one tenant, all of that tenant's keys count as keys for all tenants.

import Cluster
import FunctionHost
import FunctionKit
import NodeAPI
import NodeCatalog
import Wire

/// The tenants that a version of a function acts for, or whose data and secrets it receives.
enum TenantReach: Equatable, Sendable {
    case noTenant
    case tenant(String)
    case allTenants

    init(_ manifest: Manifest) {
        // The node calls every kind except `http` itself, with a tenant's recipients.
        let isTenantSpecific: Bool =
            manifest.kind != .http || manifest.spec.stagedEffects > 0
            || !manifest.grants.secrets.isEmpty
        self =
            manifest.owner.map(TenantReach.tenant) ?? (isTenantSpecific ? .allTenants : .noTenant)
    }
}

extension Manifest {
    /// The tenant that a version belongs to: the one in its name, or else in its `callers`.
    var owner: String? { FunctionName(spec.name).tenant ?? grants.callerTenant }
}

extension AdminService {
    /// Refuses access to a function that is not the asker's; `new` is a version to be published.
    func authorize(_ asker: FunctionAsker, _ name: String, new: Manifest? = nil) throws {
        try asker.mayChange(name)
        if let refusal = refusal(of: asker, name, new: new) { throw refusal }
    }

    /// Whether the asker may change a function, and so read its versions and logs.
    func isAuthorized(_ asker: FunctionAsker, _ name: String) -> Bool {
        asker.changes(name) && refusal(of: asker, name, new: nil) == nil
    }

    private func refusal(of asker: FunctionAsker, _ name: String, new: Manifest?) -> Refused? {
        guard !asker.isForAllTenants, FunctionName(name).tenant == nil,
            catalog.tenantsCount(.active) > 1
        else { return nil }
        let activation: Activation? = catalog.activation(of: name)?.activation
        let running: [ArtifactDigest] = [activation?.digest, activation?.trial?.digest]
            .compactMap { $0 }.filter { !catalog.banned.contains($0) }
        let kept: [ArtifactDigest] = deploys.machine.notices(of: name).map(\.digest)
        var reaches: [TenantReach] = (running + kept).compactMap { deploys.labels[$0]?.reach }
        if let new { reaches.append(TenantReach(new)) }
        if deploys.isBuiltIn(name) || reaches.contains(.allTenants) {
            return Refused(
                .forbidden,
                "A version of \(name) acts for all tenants or receives their data or secrets, and "
                    + "this key belongs to \(asker.tenantName). Use an admin key, or a deploy key "
                    + "created with --all-tenants. A rule, page or forwarder of this tenant alone "
                    + "needs `tenant: \(asker.tenantName)` in function.yaml."
            )
        }
        for case .tenant(let owner) in reaches
        where owner != asker.tenantName && !catalog.tenants(.named(Array(owner.utf8))).isEmpty {
            return Refused(
                .forbidden,
                "A version of \(name) acts for another tenant than \(asker.tenantName). An admin "
                    + "has to change this function."
            )
        }
        guard running.contains(where: { deploys.labels[$0] == nil }) else { return nil }
        return Refused(.unavailable, "This node lacks the active version of \(name); try again.")
    }

    /// Refuses a version of a tenant that does not exist, or of one function too many.
    func requireRoom(for name: String) throws {
        let owner: String? = FunctionName(name).tenant
        if let owner { _ = try tenant(named: owner) }
        guard !deploys.machine.hasRoom(for: name) else { return }
        if let most: Int = deploys.machine.reachedNamesLimit(for: name) {
            throw Refused(
                .conflict,
                "The limit of \(most) function names, including removed ones, has been reached. "
                    + "Reuse the name of a removed function."
            )
        }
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
