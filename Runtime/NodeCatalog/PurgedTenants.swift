// Tells a purged tenant from one that this node does not know.
//
// The catalog has neither. A purged tenant's name is not stored, but its ID is a hash of that name.

import Address
import FunctionHost
package import Suppression

extension Catalog {
    /// The IDs of all purged tenants.
    package var purgedTenants: Set<TenantID> { purged.tenants }

    /// Whether the tenant with this ID was purged.
    package func isPurged(_ id: TenantID) -> Bool { purged.contains(id) }

    /// Whether the tenant of this name was purged.
    package func isPurged(named name: [UInt8]) -> Bool { purged.contains(named: name) }
}

extension PurgeOrders {
    fileprivate func contains(named name: [UInt8]) -> Bool {
        guard !isEmpty, let id: TenantID = try? Names.tenantID(name.span) else { return false }
        return contains(id)
    }

    /// Whether the function of this name belongs to a purged tenant.
    func containsOwner(ofFunction name: String) -> Bool {
        guard !isEmpty, let owner: String = FunctionName(name).tenant else { return false }
        return contains(named: Array(owner.utf8))
    }
}
