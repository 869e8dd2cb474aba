// Purges a deleted tenant, and reports which members have finished.
//
//     POST /v1/tenants/purge {"tenant","now"?,"dry_run"?}    writes the order (PurgeOrders.swift)
//     GET  /v1/tenants/purge?tenant=NAME                     the same response, without a change
//
// The order has no signature, so a signed entry of the audit log precedes it and names the admin.

import Address
import Cluster
import NodeAPI
import NodeCatalog
import NodeConfig
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    func purgeProgress(_ call: Call, into answer: inout HTTPAnswer) throws {
        let name: String = try parameter(call, "tenant")
        let id: TenantID = try named { () throws(AddressError) in try Names.tenantID(name) }
        progress(of: name, isPurged: catalog.isPurged(id)).write(into: &answer)
    }

    /// Waits for a lease, because another node may have restored the tenant.
    func purgeTenant(_ call: Call, by admin: AdminKey, _ exchange: Exchange) throws -> Disposition {
        let body: JSONValue = try call.json()
        let name: String = try body.required("tenant")
        let id: TenantID = try named { () throws(AddressError) in try Names.tenantID(name) }
        let (isEarly, isDry): (Bool, Bool) = (try body.flag("now"), try body.flag("dry_run"))
        return try whenFresh(exchange, by: admin) { service in
            // A repeat writes the order again, because no majority may have stored the first one.
            let isRepeat: Bool = service.catalog.isPurged(id)
            let settings: [(Setting, final: Bool)] =
                isRepeat ? [] : try service.settingsBeforePurge(of: name, isEarly: isEarly)
            guard !isDry else {
                let state: AdminAnswer = service.progress(of: name, isPurged: isRepeat)
                return service.listener.complete(exchange) { state.write(into: &$0) }
            }
            var registers: [Register] = try service.signed(settings, by: admin.signer)
            registers.append(PurgeOrders.order(for: id))
            _ = try service.write(registers, exchange, service.progress(of: name, isPurged: true))
        }
    }

    /// Refuses the name of a purged tenant, which would get the same keys and an empty list.
    func refusePurged(_ id: TenantID) throws(Refused) {
        guard catalog.isPurged(id) else { return }
        throw Refused(
            .conflict,
            "A tenant with this name was purged, so the name cannot be used again. Choose another."
        )
    }

    /// Checks that a tenant may be purged, and returns the settings that precede the order.
    private func settingsBeforePurge(
        of name: String,
        isEarly: Bool
    ) throws -> [(Setting, final: Bool)] {
        let tenant: KnownTenant = try tenant(named: name, orDeleted: true)
        guard tenant.isDeleted else {
            throw Refused(
                .conflict,
                "Only a deleted tenant can be purged; run `quell tenant rm \(name)` first."
            )
        }
        if !isEarly { try requireOldDeletion(of: tenant.id) }
        // A purge cannot be repeated to delete a version that it has missed.
        if let warning = missingVersionWarning { throw Refused(.unavailable, warning) }
        let words: String = "purged the tenant \(name) (\(hexText(tenant.id.raw)))"
        let action: Setting = .action(id: .random(in: .min ... .max), words: words)
        return versionRemovals(after: tenant) + [(action, final: false)]
    }

    /// Refuses while recipients may still use the links in the tenant's last mail.
    private func requireOldDeletion(of tenant: TenantID) throws(Refused) {
        var latest: UInt64?
        for register in catalog.registers(of: .tenant(tenant)) where !register.final {
            guard case .deletion(let item, let id)? = register.setting, item == TenantItem(tenant)
            else { continue }
            latest = max(latest ?? 0, id >> Limits.deletionRandomBits)
        }
        let days: UInt64 = Limits.purgeDelayDays
        if let latest, latest + days * 86_400_000 <= now().wallMillis { return }
        let cause: String =
            latest.map { "This tenant was deleted at \(Timestamp.text(millis: $0))" }
            ?? "The date of this tenant's deletion is unknown"
        throw Refused(
            .conflict,
            "\(cause). The unsubscribe links in its mail should work for \(days) days after the "
                + "deletion, and a purge disables them. To purge it anyway, pass --now (`now` in "
                + "the API)."
        )
    }

    private func progress(of name: String, isPurged: Bool) -> AdminAnswer {
        // Nil if no report can include the order, because this node is only about to write it.
        let hash: UInt64? = catalog.isPurged(named: Array(name.utf8)) ? catalog.purged.hash : nil
        let peers: [KnownPeer] = cluster.repairPeers.filter { peer in
            isPurged && (hash == nil || !peer.isLinked || finishedPurges[peer.node] != hash)
        }
        var unfinished: [String] = peers.map(\.name)
        if isPurged, history.finishedPurgesHash != hash { unfinished.append(config.name) }
        return .object { json in
            json.field("name", name)
            json.field("purged", isPurged)
            json.field("finished", isPurged && unfinished.isEmpty)
            json.nodes("unfinished", unfinished)
            json.nodes("unreachable", peers.filter { !$0.isLinked }.map(\.name))
        }
    }
}
