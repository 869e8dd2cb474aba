// Decides which address is stored with a suppression, and which stored address a reader gets.
//
// Nothing here throws on the way to a write: a missing address must never fail an opt-out.

import Address
package import Cluster
package import NodeAPI
package import NodeCatalog
import NodeConfig
package import NodeShared
import Storage
package import Suppression
import Wire

extension KnownTenant {
    package var storesAddresses: Bool { settings.addresses.isOn && !isErased }

    package func requireStoredAddresses() throws(Refused) {
        guard !storesAddresses else { return }
        throw Refused(
            .conflict,
            "This tenant does not store addresses. An admin enables that with `quell addresses on "
                + "--tenant \(String(decoding: name, as: UTF8.self))`."
        )
    }
}

extension RecognisedKey {
    /// Refuses a key that may not read addresses, and a tenant that has none.
    package func requireAddresses() throws(Refused) {
        guard key.scopes.contains(.addresses) else { throw .needsAddressesScope }
        try tenant.requireStoredAddresses()
    }
}

extension WorkerContext {
    /// Refuses to return stored addresses without a valid lease: the key may have been revoked.
    package func requireLeaseForAddresses() throws(Refused) {
        let now: UInt64 = now().bootNanos
        guard !lease.permitsAllow(now: now, boundNanos: config.stalenessBoundNanos) else { return }
        throw Refused(
            .unavailable,
            "This node has no lease, so it returns no stored addresses. Use another node."
        )
    }

    /// The spelling to store.
    ///
    /// It is empty if the tenant stores no addresses, or if the text is not this recipient's.
    package func spelling(_ text: Span<UInt8>, of person: Person, _ tenant: KnownTenant) -> [UInt8]
    {
        guard tenant.storesAddresses, recipient(text, tenant) == person.recipient else { return [] }
        return storedSpelling(of: text)
    }

    /// The address to store with a write of this record; empty for none.
    package func address(_ text: Span<UInt8>, storedWith key: MarkKey, _ tenant: KnownTenant)
        -> [UInt8]
    {
        let own: [UInt8] = spelling(text, of: key.person, tenant)
        return own.isEmpty || key.reason == .erasure || mayBeErased(key.person) ? [] : own
    }

    /// The write that stores the first matching address; it goes ahead of the record's own.
    package func drafts(
        storing candidates: @autoclosure () -> [[UInt8]],
        with key: MarkKey,
        _ tenant: KnownTenant
    ) -> [Draft] {
        guard tenant.storesAddresses else { return [] }
        for text in candidates() {
            let own: [UInt8] = address(text.span, storedWith: key, tenant)
            if !own.isEmpty { return drafts(naming: [(key.person.addressKey, own)], tenant) }
        }
        return []
    }

    /// A recipient's address as the state has it, or as the feed has it before the checkpoint.
    package func storedAddress(
        of person: Person,
        _ tenant: KnownTenant,
        feed: LoopFeed? = nil
    ) throws -> [UInt8]? {
        guard tenant.storesAddresses, !mayBeErased(person) else { return nil }
        var kept: KeptRef? = try view.ref(of: person.addressKey)
        if let newer = feed?.refs[person.addressKey], try newer.sequence > view.watermark(),
            kept.map(newer.ref.wins) ?? true
        {
            kept = newer.ref
        }
        guard let kept, kept.time.wallMillis >= tenant.settings.addresses.cutoffMillis else {
            return nil
        }
        return tenant.text(of: kept, person.addressKey)
    }

    /// A cache node cannot tell; the nodes that store its write then drop the address.
    private func mayBeErased(_ person: Person) -> Bool {
        guard cache == nil, view.memory().filter.hasSeen(person, .tenant) else { return false }
        return (try? view.mark(person.erasure))?.suppressions.isEmpty != true
    }
}

/// A valid address as its sender spelled it, or its canonical form if that spelling is too long.
func storedSpelling(of text: Span<UInt8>) -> [UInt8] {
    guard let own = try? CanonicalAddress.spelling(of: text) else { return [] }
    guard own.count > Suppression.Limits.storedAddressBytes else { return own }
    var canonical: CanonicalAddress = CanonicalAddress()
    try? canonical.read(text)
    return canonical.copy()
}
