// The API keys of a catalog, by the leading bits of their hash and by name.

import Cluster
import Suppression

/// API keys, which can be replaced one at a time.
struct KeyTable: Sendable {
    private(set) var byPrincipal: ShardedTable<UInt64, KnownKey> = ShardedTable()
    private(set) var byOwner: ShardedTable<SettingOwner, KnownKey> = ShardedTable()
    private(set) var ownersByTenant: ShardedTable<TenantID, Set<SettingOwner>> = ShardedTable()
    /// When the keys of `byPrincipal` expire, in milliseconds since 1970, by principal.
    private(set) var expiries: [UInt64: UInt64] = [:]
    /// The keys of `byPrincipal` that are not revoked.
    private(set) var unrevokedCount: Int = 0
    /// Keys that share their principal with one of a later name, which is the one that counts.
    private var hidden: [UInt64: [KnownKey]] = [:]

    /// Adds, replaces or removes a key.
    mutating func set(_ key: KnownKey?, for owner: SettingOwner) {
        if let old = byOwner[owner] {
            rank(old.principal) { all in all.removeAll { $0.order == old.order } }
            ownersByTenant[old.tenant]?.remove(owner)
        }
        byOwner[owner] = key
        guard let key else { return }
        rank(key.principal) { $0.append(key) }
        if ownersByTenant[key.tenant] == nil { ownersByTenant[key.tenant] = [] }
        ownersByTenant[key.tenant]?.insert(owner)
    }

    /// Changes the keys of one principal, and chooses the one that counts.
    private mutating func rank(_ principal: UInt64, _ change: (inout [KnownKey]) -> Void) {
        var all: [KnownKey] = hidden[principal] ?? []
        if let old = byPrincipal[principal] {
            all.append(old)
            if !old.isRevoked { unrevokedCount -= 1 }
        }
        change(&all)
        all.sort { $0.order < $1.order }
        let new: KnownKey? = all.popLast()
        byPrincipal[principal] = new
        hidden[principal] = all.isEmpty ? nil : all
        if new?.isRevoked == false { unrevokedCount += 1 }
        let millis: UInt64? = new?.limits.expiresMillis
        if expiries[principal] != millis { expiries[principal] = millis }
    }
}

extension KnownKey {
    /// Sorts keys by tenant, then by name.
    var order: (TenantID, String) { (tenant, name) }
}
