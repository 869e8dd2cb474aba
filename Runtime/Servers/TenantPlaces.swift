// The half rule: a tenant may take one more place only while more are free than it has already.
//
// Alone it gets half of them, the next tenant half of the rest, and so on.

import Suppression

/// A pool of places that tenants share.
package struct TenantPlaces {
    let count: Int

    package init(count: Int) {
        self.count = count
    }

    /// Whether a tenant may have one more; `takers` has a tenant for each place that is taken.
    package func hasRoom<Party: Equatable>(for tenant: Party, takers: [Party]) -> Bool {
        takers.count { $0 == tenant } < count - takers.count
    }

    /// Stands for the tenant of a mail that names none: a hash of an address's domain, in any case.
    package static func party(ofAddress address: [UInt8]) -> UInt64 {
        FNV1a(address.reversed().prefix { $0 != UInt8(ascii: "@") }.map { $0 | 0x20 }).value
    }
}
