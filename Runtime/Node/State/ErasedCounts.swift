// Messages that were counted for somebody who is erased since: the disk's thread looks for them.
//
// It goes round the file, a part each second, and asks the marks about each record. So nobody has
// to tell it of an erasure, and what a node that was off brings back goes with the next round.

import Cluster
import Storage
import Suppression

/// Where the round is.
struct ErasedCounts {
    private var position: [UInt8] = []

    /// Deletes those of the next part of the file; the memory must forget them as well.
    mutating func remove(
        from file: ExpiringFile,
        by store: Store
    ) throws(StorageError) -> [StatePlace] {
        var marks = try store.reader()
        try marks.renew()
        var tenants: [UInt64: [TenantID]] = [:]
        for tenant in try marks.tenants() {
            let id = StateStoreID(tenant: tenant, rule: [], minutes: 0)
            tenants[id.tenantBits, default: []].append(tenant)
        }
        var found: [StatePlace] = []
        try file.remove(lookingFrom: &position, limit: Limits.stateErasedSweepCount) { bytes in
            var cursor = ByteCursor()
            do {
                let place = try StatePlace(bytes.span, at: &cursor)
                for tenant in tenants[place.store.tenantBits] ?? []
                where try marks.isErased(Person(tenant: tenant, recipient: place.key)) {
                    found.append(place)
                    return true
                }
                return false
            } catch { return false }  // the next round asks again
        }
        return found
    }
}
