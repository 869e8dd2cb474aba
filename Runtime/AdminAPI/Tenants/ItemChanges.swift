// Creates, deletes and restores tenants, streams and topics, as Cluster's `Deletions` decides.

import Cluster
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

/// A request to add or delete a tenant, stream or topic.
struct ItemRequest {
    let call: Call
    let admin: AdminKey
    let exchange: Exchange
}

extension AdminService {
    func state(of item: TenantItem) -> Deletions.State {
        catalog.tenant(item.tenant)?.deletions.state(of: item) ?? .present
    }

    /// Creates or restores the item of `own`, and writes `more` with it.
    func add(
        _ own: Setting,
        with more: [(Setting, final: Bool)] = [],
        _ request: ItemRequest,
        fields: (inout JSONWriter) -> Void
    ) throws -> Disposition {
        let restores: Bool = TenantItem(createdBy: own).map(state) == .restorable
        return try carryOut(.add, of: own, with: more, request) { _ in
            .object { json in
                fields(&json)
                if restores { json.field("restored", true) }
            }
        }
    }

    /// Deletes the item of `own`; with `erases`, a tenant together with its recipients' data.
    func delete(
        _ own: Setting,
        named name: String,
        erases: Bool = false,
        with more: [(Setting, final: Bool)] = [],
        _ request: ItemRequest
    ) throws -> Disposition {
        let bits: UInt64 = Limits.deletionRandomBits
        let id: UInt64 = now().wallMillis << bits | UInt64.random(in: 0..<1 << bits)
        let change: Deletions.Request = erases ? .erase : .delete(id: id)
        let warning: String? = erases ? missingVersionWarning : nil
        return try carryOut(change, of: own, with: more, request) { writes in
            .object { json in
                json.field("name", name)
                json.field("deleted", true)
                if !writes.contains(where: { $0.final }) { json.field("restorable", true) }
                if let warning { json.field("warning", warning) }
            }
        }
    }

    private func carryOut(
        _ change: Deletions.Request,
        of own: Setting,
        with more: [(Setting, final: Bool)] = [],
        _ request: ItemRequest,
        reply: ([(Setting, final: Bool)]) -> AdminAnswer
    ) throws -> Disposition {
        let tenant: KnownTenant? = TenantItem(createdBy: own).flatMap { catalog.tenant($0.tenant) }
        let known: Deletions = tenant?.deletions ?? Deletions()
        let isCurrent: Bool = changes.runningSinceNanos != nil
        switch known.step(change, of: own, isCurrent: isCurrent) {
        case .refuse:
            throw Refused(
                .conflict,
                "This name was deleted permanently, by an erasure or in a data format before 5. "
                    + "Choose another name."
            )
        case .waitForLease: throw Refused.noMajority
        case .write(let writes):
            guard writes.count + more.count <= Cluster.Limits.changesPerWriteCount else {
                throw Refused(.conflict, "This item has more settings than one write can hold.")
            }
            return try set(writes + more, by: request.admin, request.exchange, reply(writes))
        }
    }
}

extension Call {
    /// Whether a request for settings also accepts a deleted tenant, stream or topic.
    func includesDeleted() throws(Refused) -> Bool {
        guard let value = parameter("include") else { return false }
        guard value == Array("deleted".utf8) else {
            throw Refused(.badRequest, "`include` must be `deleted`.")
        }
        return true
    }
}
