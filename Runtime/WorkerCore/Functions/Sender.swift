// Who asks a function: what its requests do to a version counts against this one alone.
//
//     API key                  the key: a tenant's other keys are others
//     a link                   its person, whatever address the click comes from
//     neither                  the peer's address, as connections are counted (PeerKey.swift)
//
// A proxy in front of the node is one address: whoever calls functions through one is told apart
// only by key or link.

package import NodeCatalog
package import Servers
package import Suppression

/// A sender, as breakers count it.
package struct Sender: Equatable, Sendable {
    /// Never 0, and different for others as far as 64 bits go; of this process alone.
    let number: UInt64

    /// An API key, by the leading 64 bits of its hash.
    package init(key: KnownKey) { self.init(hashing: CatalogBuilder.prefix(key.hash)) }

    /// Whom a link is for.
    init(person: Person) { self.init(hashing: person) }

    /// A service that signs what it sends, by the secret that fitted.
    package init(service secret: String, of tenant: TenantID) {
        self.init(hashing: "\(tenant.raw) \(secret)")
    }

    /// The mail servers of a tenant, which show no key.
    init(mailServers tenant: TenantID) { self.init(hashing: tenant) }

    /// A peer without key or link; nil: one that has gone.
    package init(peer: PeerKey?) { self.init(hashing: peer) }

    private init(hashing value: some Hashable) {
        // Seeded anew in each process, so nobody can choose to be somebody else.
        var hasher = Hasher()
        hasher.combine(value)
        number = UInt64(truncatingIfNeeded: hasher.finalize()) | 1
    }
}
