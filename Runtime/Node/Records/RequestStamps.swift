// What is remembered of an `Idempotency-Key`, so that a repetition is known and a disk tells
// nothing.
//
//     request ──► id, digest of its bytes, digest of what it says
//                  ├─► memory     all three
//                  ├─► peers      id | digest of the bytes: links are sealed
//                  └─► own disk   id inverted | HMAC(pepper, id | digest)
//
// A digest of the bytes alone, beside the recipient, would let a thief try addresses against a
// disk. Peers of 7c32178 know no other one, so it is what they get. The inverted id is a place of
// its own: the release before finds nothing there, where it would take the HMAC for another body
// (Docs/decisions/0016).

import Address
import Cluster
import NodeAPI
import NodeCatalog
import NodeShared
import Storage
import Suppression
import Wire

extension Catalog {
    /// A change as the own log keeps it.
    ///
    /// Without the tenant's pepper, on a node that has just joined, its request is forgotten: a
    /// repetition is then a second write, which harms nobody.
    func kept(_ change: Change) -> Change {
        guard let stamp = change.request else { return change }
        let digester = change.stampedTenant.flatMap { tenant($0)?.digester }
        return Change(
            dot: change.dot,
            time: change.time,
            request: digester.map { digester in
                let proof = digester.proof(of: stamp.meaning ?? stamp.body, request: stamp.id)
                return RequestStamp(id: stamp.id.inverted, body: proof)
            },
            body: change.body
        )
    }
}

extension NodeLoop {
    /// What the own disk remembers of a request: as `Catalog.kept` has it, or else in the clear, as
    /// the release before wrote it.
    func kept(
        _ stamp: RequestStamp,
        of drafts: [Draft]
    ) throws(StorageError) -> Cluster.RememberedRequest? {
        let now = now()
        guard let tenant = drafts.first?.tenant, let digester = catalog.tenant(tenant)?.digester,
            let known = try view.request(stamp.id.inverted, now: now)
        else { return try view.request(stamp.id, now: now) }
        let isRepeated = [stamp.meaning, stamp.body].contains { digest in
            digest.map { digester.proof(of: $0, request: stamp.id) } == known.body
        }
        return Cluster.RememberedRequest(
            body: isRepeated ? stamp.body : known.body,
            dots: known.dots
        )
    }
}

extension Recipient {
    fileprivate var inverted: Recipient { Recipient(high: ~high, low: ~low) }
}

extension Change {
    /// Whose request this is; nil for kinds that come without one.
    fileprivate var stampedTenant: TenantID? {
        switch body {
        case .suppress(let key, _), .consent(let key, _, _): key.person.tenant
        case .list, .register, .merged, .holds, .own, .refs, .opaque: nil
        }
    }
}

extension Draft {
    fileprivate var tenant: TenantID? {
        switch self {
        case .suppress(let key, _, _, _), .consent(let key, _, _): key.person.tenant
        case .refs(let refs): refs.entries[0].key.person.tenant
        case .list, .register, .repeats: nil
        }
    }
}
