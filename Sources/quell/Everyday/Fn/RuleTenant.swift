// Keeps a rule from serving all tenants when its author works in the context of one.

import Client
import CommandSupport
import FunctionProjects

extension PackedFunction {
    /// Throws if this rule names no tenant, the context does, and the cluster may have several.
    func requireTenantChoice(_ choice: String?, on target: Target) throws(Failure) {
        guard isRule, choice == nil, !name.contains("/"), let tenant = target.contextTenant
        else { return }
        do {
            let tenants: [TenantRow] = try target.adminDoors().call { client throws(ClientError) in
                try client.tenants().rows
            }
            guard tenants.count(where: { !$0.isDeleted }) > 1 else { return }
        } catch {
            // The upload reports a node that is not reached.
            if error.code == .unreachable { return }
            // A deploy key cannot list tenants, so there may be several.
            guard error.code == .notPermitted else { throw error }
        }
        throw Failure(
            .usage,
            "the context names the tenant \(tenant), but the rule \(name) would apply to all "
                + "tenants, so nothing was uploaded; pass --tenant \(tenant), or "
                + "--tenant '*' for all"
        )
    }
}
