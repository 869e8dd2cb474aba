// Deletes expired history once an hour, and the personal data of erased tenants.
//
// Each node checks once a second whether it has evidence, external IDs or history of such a
// tenant, and deletes them. That also removes rows that arrive afterwards, because the tenant's
// unsubscribe links keep working.

import Cluster
import NodeCatalog
import NodeConfig
import NodeShared
import Storage
import Suppression
import Token

/// Applies the retention rules and the erasures of tenants to the store.
final class RetentionSweeper {
    private unowned let node: NodeLoop
    /// When what has expired is next looked for.
    private var expiresNanos: UInt64 = 0
    /// The state must have this local sequence before the next pass, or it would miss addresses.
    private var addressesSequence: UInt64 = 0
    /// When rows of erased tenants are next looked for.
    private var tenantErasureNanos: UInt64 = 0
    /// The local sequence of the last order to erase a tenant.
    private var tenantErasureSequence: UInt64 = 0
    /// Tenants that such orders have named, trusted or not; the catalog decides.
    private var orderedErasures: Set<TenantID> = []
    private let index: IndexSweeper
    private var growth: GrowthWarnings = GrowthWarnings()

    init(on node: NodeLoop) {
        self.node = node
        index = IndexSweeper(on: node)
    }

    /// Notes a setting that this node has applied under this local sequence number.
    func shown(_ register: Register, sequence: UInt64) {
        if case .tenantValue(_, .retention)? = register.setting { expireSoon() }
        if case .tenantValue(_, .addresses)? = register.setting {
            addressesSequence = max(addressesSequence, sequence)
            expireSoon()
        }
        if case .erased(let tenant)? = register.setting {
            tenantErasureSequence = max(tenantErasureSequence, sequence)
            orderedErasures.insert(tenant)
        }
    }

    /// Starts the next pass over expired history without waiting for the hour.
    func expireSoon() { expiresNanos = 0 }

    /// Once a tick.
    func tick(now: UInt64) {
        retentionTick(now: now)
        tenantErasureTick(now: now)
        index.tick(now: now)
        growth.tick(now: now, on: node)
    }

    /// Begins a pass, once an hour and after a change of the rules.
    ///
    /// Only with a lease: a node that is behind may have a rule that holds no more.
    private func retentionTick(now: UInt64) {
        guard now >= expiresNanos, !node.clocks.isDisputed,
            addressesSequence == 0 || (try? node.view.shows(addressesSequence)) == true,
            node.lease.current.permitsAllow(now: now, boundNanos: node.config.stalenessBoundNanos)
        else { return }
        expiresNanos = now + Limits.expiryEveryNanos
        let all: [TenantID: [Reason: UInt64]] = node.catalog.horizons(
            nowMillis: node.now().wallMillis
        )
        var expiry: Expiry = Expiry(horizons: all)
        var rings: [TenantID: TokenKeyRing] = [:]
        for id in all.keys {
            rings[id] = node.catalog.tenant(id)?.ring
            let storage: AddressStorage? = node.catalog.tenant(id)?.settings.addresses
            expiry.futureHorizons[id] = storage?.futureHorizon(nowMillis: node.now().wallMillis)
        }
        expiry.removedMillis = { [rings] write, consents in
            rings[write.key.person.tenant].flatMap { write.removedMillis(by: consents, $0) }
        }
        if !all.isEmpty { node.store.expire(expiry) }
    }

    /// Whether the tenant is to be erased and this node has nothing left to delete.
    func hasErased(_ tenant: KnownTenant) -> Bool {
        guard tenant.isErased else { return false }
        do {
            return try node.view.shows(tenantErasureSequence)
                && !node.view.hasPersonalRows(of: tenant.id)
        } catch { return false }
    }

    /// Starts deleting the rows of one erased tenant that still has some.
    private func tenantErasureTick(now: UInt64) {
        guard now >= tenantErasureNanos else { return }
        tenantErasureNanos = now + Limits.tenantErasureEveryNanos
        // Once even for a tenant without rows, so that the index is swept.
        while let id = orderedErasures.popFirst() {
            if node.catalog.tenant(id)?.isErased == true { return node.store.erase(id) }
        }
        guard let tenant = node.catalog.tenants(.erased).first(where: { !hasErased($0) })
        else { return }
        node.store.erase(tenant.id)
    }
}
