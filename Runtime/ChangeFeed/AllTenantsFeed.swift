// GET /v1/changes/all: what differs from a tenant's feed (Followers.swift).
//
//     a deleted tenant     is reported: its links still store opt-outs, and it can be restored
//     a purged tenant      is left out
//     an unknown tenant    makes the reader wait, because a record can reach a node before its
//                          tenant's settings do. If a node that is up to date still lacks them, the
//                          entry has a null `tenant`, so that it does not block the other tenants.

import Cluster
import NodeCatalog
import NodeShared
import Suppression
import WorkerCore

extension FeedService {
    /// Whether the reader's key is a feed key that is still valid.
    func mayReadAllTenants(_ one: Follower) -> Bool {
        one.tenant == .everybody
            && worker.unexpiredKey(one.principal)?.scopes.contains(.feed) == true
    }

    /// Removes the entries of purged tenants; false if the reader must wait for an unknown tenant.
    func prepareForAllTenants(
        _ entries: inout [ToldMark],
        _ one: inout Follower,
        _ now: Instant
    ) -> Bool {
        let catalog: Catalog = worker.catalog
        entries.removeAll { catalog.isPurged($0.key.person.tenant) }
        var isReady: Bool = true
        for entry in entries where catalog.tenant(entry.key.person.tenant) == nil {
            let id: TenantID = entry.key.person.tenant
            let since: UInt64 = one.unknownSinceNanos[id] ?? now.bootNanos
            one.unknownSinceNanos[id] = since
            let freshNanos: UInt64 = followers.feed.asOfNanos ?? 0
            if freshNanos < since + Limits.feedUnknownTenantNanos { isReady = false }
        }
        return isReady
    }

    func rowForAllTenants(_ entry: ToldMark, atSeconds now: UInt64, isActive: Bool) -> ChangeRow {
        let id: TenantID = entry.key.person.tenant
        let tenant: KnownTenant? = worker.catalog.tenant(id)
        var shown: ToldMark = entry
        // The node deletes an erased tenant's external IDs in the background.
        if tenant?.isErased == true { (shown.ref, shown.feedback) = (nil, nil) }
        var row: ChangeRow = ChangeRow(shown, tenant, atSeconds: now, isActive: isActive)
        row.add(tenant: tenant?.name, cursor: AllTenantsCursor.text(entry.cursor, listing: id))
        return row
    }
}
