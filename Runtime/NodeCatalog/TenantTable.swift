// The tenants of a catalog, with an index so that no request has to look at all of them.

import Cluster
import FunctionHost
import Suppression
import Token

/// A property by which tenants are looked up.
package enum TenantTrait: ShardKey {
    /// Every tenant, deleted or not.
    case exists
    /// Not deleted.
    case active
    /// Not deleted, and has a link key.
    case usable
    /// An admin has ordered its recipients' data to be erased.
    case erased
    /// Has a retention rule.
    case hasRetention
    /// Has this name, deleted or not.
    case named([UInt8])
    /// Not deleted, and has a function secret of this name.
    case hasSecret(String)
    /// Has a link key with this ID, deleted or not.
    case hasLinkKey(UInt32)
    /// The IDs of its new link keys begin with this hint.
    case linkKeyHint(UInt32)
}

extension KnownTenant {
    fileprivate var traits: Set<TenantTrait> {
        var traits: Set<TenantTrait> = [.exists, .named(name), .linkKeyHint(TokenKey.hint(of: id))]
        for key in ring.keys { traits.insert(.hasLinkKey(key.id)) }
        if isErased { traits.insert(.erased) }
        if !settings.retention.isEmpty { traits.insert(.hasRetention) }
        if settings.addresses.cutoffMillis > 0 { traits.insert(.hasRetention) }
        guard !isDeleted else { return traits }
        traits.insert(.active)
        if !ring.isEmpty { traits.insert(.usable) }
        for name in secrets.keys { traits.insert(.hasSecret(name)) }
        return traits
    }
}

/// Tenants by ID and by trait.
struct TenantTable: Sendable {
    private(set) var byID: ShardedTable<TenantID, KnownTenant> = ShardedTable()
    private var byTrait: ShardedTable<TenantTrait, [TenantID]> = ShardedTable()

    /// In ascending order.
    func ids(_ trait: TenantTrait) -> [TenantID] { byTrait[trait] ?? [] }

    /// Whether the function of this name belongs to an erased tenant.
    func isErasedOwner(of function: String) -> Bool {
        guard !ids(.erased).isEmpty, let owner = FunctionName(function).tenant else { return false }
        return ids(.named(Array(owner.utf8))).contains { byID[$0]?.isErased == true }
    }

    /// Adds, replaces or removes a tenant; adding many is fastest in ascending order.
    mutating func set(_ tenant: KnownTenant?, for id: TenantID) {
        let (old, new) = (byID[id]?.traits ?? [], tenant?.traits ?? [])
        byID[id] = tenant
        for trait in old.subtracting(new) {
            byTrait[trait]?.removeAll { $0 == id }
            if ids(trait).isEmpty { byTrait[trait] = nil }
        }
        for trait in new.subtracting(old) {
            let place: Int = ids(trait).lastIndex { $0 < id }.map { $0 + 1 } ?? 0
            if byTrait[trait] == nil { byTrait[trait] = [] }
            byTrait[trait]?.insert(id, at: place)
        }
    }
}
