// Who may change functions: an admin all of them, an API key of scope `deploy` those that it names.
//
// Either signs the register that comes of it. A key's register carries the word of the admin who
// made the key (Cluster/Rollout/DeployRight.swift).

package import Cluster
package import NodeAPI
package import Suppression
package import Token
import Wire

/// Somebody who deploys.
package struct FunctionAsker: Sendable {
    /// Signs what comes of the request.
    package let signer: SettingSigner
    /// The tenant of the key; nil for an admin.
    package let tenant: TenantID?
    /// That tenant's name; empty for an admin.
    package let tenantName: String
    /// The register of the key; empty for an admin.
    private let grant: [UInt8]
    /// What it may change; nil: every function.
    private let right: DeployRight?
    /// The function's grant moves to the version that becomes active.
    package var keepsGrant: Bool = false

    package init(_ admin: AdminKey) {
        signer = admin.signer
        tenant = nil
        tenantName = ""
        grant = []
        right = nil
    }

    /// A key with its own register, as an admin signed it.
    package init(_ key: ApiKey, _ right: DeployRight, _ register: Register, tenant: KnownTenant) {
        signer = key.signer
        self.tenant = tenant.id
        tenantName = String(decoding: tenant.name, as: UTF8.self)
        var bytes: [UInt8] = []
        register.encode(into: &bytes)
        grant = bytes
        self.right = right
    }

    /// Whether it may activate whatever a deployer has signed.
    package var isAdmin: Bool { right == nil }

    /// Whether it may change what other tenants' mail depends on.
    package var isForAllTenants: Bool { right?.isForAllTenants ?? true }

    /// Whether a function is one of its own.
    package func changes(_ name: String) -> Bool { right?.covers(name) ?? true }

    /// Refuses a function that is not.
    package func mayChange(_ name: String) throws(Refused) {
        guard let right, !changes(name) else { return }
        let isTooOld: Bool = right.functions.contains { "\(tenantName)/\($0)" == name }
        let owner: String = " It belongs to the tenant \(tenantName), and cannot change \(name)."
        throw Refused(
            .forbidden,
            isTooOld
                ? "This key is from before tenants had functions of their own; create a new one."
                : "This key deploys \(right.functions.joined(separator: ", ")) and nothing else."
                    + (name.contains("/") ? owner : "")
        )
    }

    /// What is to be signed: from a key with the word that allows it, and the version that bounds
    /// what it may activate.
    package func granted(_ activation: Activation, after before: Activation?) -> Setting {
        guard !isAdmin else { return .function(activation) }
        var granted = activation
        granted.grant = grant
        granted.approved = before?.admitted
        return .function(granted)
    }
}

extension Register {
    /// Whether its author has signed it, and whoever allowed that author to; of one that voters
    /// wrote, whoever let them.
    package var isWhollySigned: Bool {
        guard let grant else { return hasValidSignature() }
        return grant.hasValidSignature() && (author.isEmpty || hasValidSignature())
    }
}
