// Carries out the purges of tenants on this node.
//
// `PurgeProgress` decides when the rows of a tenant may be deleted. This file collects the facts
// for it, starts the store's deletion, and reports which purges have finished here.

import Cluster
import NodeCatalog
import NodeConfig
import NodeShared
import Storage
import Suppression
import Synchronization

/// Drives `PurgeProgress` on the node loop.
final class PurgeDriver {
    private unowned let node: NodeLoop
    private(set) var progress: PurgeProgress
    /// For each tenant without rows, the value of `erasures` at which the index must be swept.
    private var sweepCounts: [TenantID: UInt64] = [:]
    /// The hash of the orders when all of them were last found finished.
    private var lastFinishedHash: UInt64 = 0

    init(on node: NodeLoop) {
        self.node = node
        progress = PurgeProgress(found: node.signatories.purged)
    }

    /// Whether the node knows an order that it may not carry out yet.
    var isWaiting: Bool { progress.deletable.hash != progress.orders.hash }

    /// Once a tick.
    func tick() {
        progress.learn(node.signatories.purged)
        // A cache node stores neither records nor settings.
        guard isWaiting, !node.config.isCache else { return }
        let waiting: Set<TenantID> = progress.orders.tenants.subtracting(progress.deletable.tenants)
        for tenant in waiting {
            if isStored(orderOf: tenant) { progress.orderStored(tenant) }
            if workersKnow(tenant) { progress.workersKnow(tenant) }
        }
        let released: [TenantID] = progress.due.filter(waiting.contains)
        if !released.isEmpty { node.store.purge(released) }
    }

    /// The store has deleted the last rows of these tenants.
    func emptied(_ tenants: [TenantID], erasuresCount: UInt64) {
        for tenant in tenants {
            progress.emptied(tenant)
            sweepCounts[tenant] = erasuresCount
        }
    }

    /// The hash of the catalog's orders if this node has finished them all; otherwise 0.
    func finishedHash() -> UInt64 {
        let orders: PurgeOrders = node.catalog.purged
        guard orders.hash == lastFinishedHash || orders.tenants.allSatisfy(hasFinished) else {
            return 0
        }
        lastFinishedHash = orders.hash
        return orders.hash
    }

    /// Whether the tenant's rows, settings, functions and index entries are gone from this node.
    func hasFinished(_ tenant: TenantID) -> Bool {
        guard workersKnow(tenant), !node.deploys.hasPurgedFunctions else { return false }
        if node.config.isCache { return true }
        guard let count = sweepCounts[tenant] else { return false }
        return (try? node.view.read { try $0.hasSweptIndex(erasuresCount: count) }) ?? false
    }

    private func isStored(orderOf tenant: TenantID) -> Bool {
        let order: Register = PurgeOrders.order(for: tenant)
        return (try? node.view.read { try $0.register(order.name) != nil }) ?? false
    }

    /// Orders only accumulate, so two catalogs with equally many have the same ones.
    private func workersKnow(_ tenant: TenantID) -> Bool {
        let count: Int = node.catalog.purgedTenants.count
        return node.catalog.isPurged(tenant)
            && node.doors.allSatisfy { $0.purgedCount.load(ordering: .acquiring) == count }
    }
}
