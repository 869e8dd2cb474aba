// GET /v1/doctor: the facts about nodes, tenants and API keys that `quell doctor` judges.

import Cluster
import NodeAPI
import NodeCatalog
import NodeConfig
import Suppression
import Wire

extension AdminService {
    /// The API keys that expire between this time and two weeks from now.
    package func keysExpiring(after: UInt64) -> [(tenant: String, name: String, millis: UInt64)] {
        let end: UInt64 = now().wallMillis + Limits.expiryWarningMillis
        var found: [(tenant: String, name: String, millis: UInt64)] = []
        for key in catalog.expiringKeys {
            guard let expiry = key.limits.expiresMillis, expiry > after, expiry < end,
                let tenant = catalog.ownerName(of: key)
            else { continue }
            found.append((tenant, key.name, expiry))
        }
        return found
    }

    func checkup(into answer: inout HTTPAnswer) {
        let tenants: [KnownTenant] = catalog.tenants(.active)
        let millis: UInt64 = now().wallMillis
        let unmet: [HealthFinding] = activePreconditions
        let consoleKeys: [KnownKey] = catalog.keys { key in
            !key.scopes.isDisjoint(with: [.view, .support]) && !key.isRevoked
                && key.expiry(at: now()) == nil && catalog.tenant(key.tenant)?.isDeleted == false
        }
        answer.json { json in
            json.beginObject()
            json.key("nodes")
            json.beginArray()
            for profile in profiles.isEmpty ? [config.profile] : profiles {
                json.beginObject()
                json.field("name", profile.name)
                json.field("public_url", profile.publicURL)
                json.field("admin_exposed", profile.isAdminExposed)
                json.field("backups_on_data_disk", profile.hasBackupsOnDataDisk)
                json.field("keyless_metrics", profile.hasKeylessMetrics)
                json.endObject()
            }
            json.endArray()
            json.field("console_keys", consoleKeys.count)
            json.texts("leaked_link_secrets", leakedLinkSecrets)
            json.key("tenants")
            json.beginArray()
            for tenant in tenants {
                guard let url = tenant.settings.domains?.publicURL, !url.isEmpty else { continue }
                json.beginObject()
                json.field("name", String(decoding: tenant.name, as: UTF8.self))
                json.field("public_url", url)
                json.endObject()
            }
            json.endArray()
            json.key("assumed_forwarders")
            json.beginArray()
            for tenant in tenants where catalog.assumesForwarder(of: tenant.id) {
                let name: [UInt8] = tenant.name
                json.string(name.span)
            }
            json.endArray()
            json.key("stoppable_streams")
            json.streams(of: tenants, where: isStoppable)
            json.key("essential_with_topics")
            json.streams(of: tenants, where: isEssentialWithTopics)
            json.key("unmet_preconditions")
            json.preconditions(unmet)
            json.key("lifetime_limits")
            json.beginArray()
            for use in lifetimeLimits {
                json.beginObject()
                json.field("name", use.name)
                if let tenant = use.tenant { json.field("tenant", tenant) }
                json.field("used", use.used)
                json.field("limit", use.limit)
                json.field("next", use.next)
                json.endObject()
            }
            json.endArray()
            json.key("expiring_keys")
            json.beginArray()
            for key in keysExpiring(after: millis) {
                json.beginObject()
                json.field("tenant", key.tenant)
                json.field("name", key.name)
                json.moment("expires", key.millis)
                json.endObject()
            }
            json.endArray()
            json.endObject()
        }
    }

    private func isEssentialWithTopics(_ stream: KnownStream, of tenant: KnownTenant) -> Bool {
        !stream.isDeleted && tenant.kind(of: stream) == .essential
            && stream.topics.all.contains { !$0.isDeleted }
    }

    /// Whether a stream may carry password resets, and an unsubscribe can stop it.
    private func isStoppable(_ stream: KnownStream, of tenant: KnownTenant) -> Bool {
        guard !stream.isDeleted else { return false }
        switch tenant.kind(of: stream) {
        case .marketing: return stream.name.elementsEqual("transactional".utf8)
        case .transactional:
            // Another transactional stream beside an essential one is meant to be left.
            return tenant.settings.essentialStreams.isEmpty
        case .essential: return false
        }
    }
}

extension JSONWriter {
    fileprivate mutating func streams(
        of tenants: [KnownTenant],
        where isListed: (KnownStream, KnownTenant) -> Bool
    ) {
        beginArray()
        for tenant in tenants {
            for stream in tenant.streams.all where isListed(stream, tenant) {
                beginObject()
                field("tenant", String(decoding: tenant.name, as: UTF8.self))
                field("name", String(decoding: stream.name, as: UTF8.self))
                field("class", stream.streamClass.name)
                endObject()
            }
        }
        endArray()
    }
}
