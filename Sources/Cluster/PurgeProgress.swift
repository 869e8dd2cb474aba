// Decides when a node may delete a purged tenant's data, and when it may compare records again.
//
//     ordered ──► in the state file, and known to every worker thread ──► deletable ──► emptied
//
// A node that deleted earlier could allow mail: a worker thread that still knows the tenant takes a
// missing record for a recipient who never opted out, and so does a node that restarts without the
// order. None of this is stored. Each start looks for remaining rows again, because a restore or an
// old disk can bring them back. A damaged or joining node deletes too, and needs no lease for it.

public import Suppression

/// How far one run of a node has come with each purge.
public struct PurgeProgress: Sendable {
    /// Every order that the node knows, also one that is only in its log.
    public private(set) var orders: PurgeOrders = PurgeOrders()
    /// The tenants whose rows may be deleted, and whose late writes the checkpoint drops.
    public private(set) var deletable: PurgeOrders = PurgeOrders()
    /// The purged tenants of which the state file may still have records.
    public private(set) var unfinished: Set<TenantID> = []
    private var stored: Set<TenantID> = []
    private var announced: Set<TenantID> = []
    private let bugs: SeededBugs

    /// Begins with the orders that the start has read from the state file and the log.
    public init(found: PurgeOrders = PurgeOrders(), bugs: SeededBugs = SeededBugs()) {
        self.bugs = bugs
        learn(found)
        if bugs.has(.purgesOnlyOnArrival) { unfinished = [] }
    }

    /// The hash of the orders for a comparison of records; nil while the node must not compare.
    public var comparisonHash: UInt64? {
        unfinished.isEmpty || bugs.has(.comparesWhilePurging) ? orders.hash : nil
    }

    /// The tenants whose rows the node must delete now.
    public var due: [TenantID] { unfinished.filter(deletable.contains).sorted() }

    /// Takes the orders among the settings in effect.
    public mutating func learn(_ known: PurgeOrders) {
        guard known.hash != orders.hash else { return }
        for tenant in known.tenants where orders.insert(tenant) {
            unfinished.insert(tenant)
            advance(tenant)
        }
    }

    /// The state file has a tenant's order.
    public mutating func orderStored(_ tenant: TenantID) {
        stored.insert(tenant)
        advance(tenant)
    }

    /// Every worker thread uses a catalog that has a tenant's order.
    public mutating func workersKnow(_ tenant: TenantID) {
        announced.insert(tenant)
        advance(tenant)
    }

    /// The state file has no record of a tenant, and the checkpoint drops its late writes.
    public mutating func emptied(_ tenant: TenantID) {
        if deletable.contains(tenant) { unfinished.remove(tenant) }
    }

    private mutating func advance(_ tenant: TenantID) {
        guard orders.contains(tenant),
            stored.contains(tenant) || bugs.has(.purgesBeforeOrderStored),
            announced.contains(tenant) || bugs.has(.purgesBeforeWorkersKnow)
        else { return }
        deletable.insert(tenant)
    }
}
