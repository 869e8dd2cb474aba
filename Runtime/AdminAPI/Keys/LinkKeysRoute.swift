// The keys that seal unsubscribe links, and with them consent ids and undo tokens.
//
//     GET    /v1/link-keys?tenant=T          {"link_keys":[{"tenant","id","created","retired"}]}
//     POST   /v1/link-keys {"tenant"}        a new one, which seals from now on
//     DELETE /v1/link-keys?tenant=T&id=K     K has leaked: it opens links, and nothing else
//
// Links that were sent stay good for years, so no key ever stops opening them: the worst that a
// thief does with one is to stop mail. Lifting needs a key that nobody else has.

import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    func linkKeys(_ call: Call, into answer: inout HTTPAnswer) throws {
        let tenant = try tenant(named: parameter(call, "tenant"))
        list("link_keys", tenant.ring.keys, into: &answer) { key, json in
            json.field("tenant", String(decoding: tenant.name, as: UTF8.self))
            json.field("id", String(key.id, radix: 16))
            json.field("created", Timestamp.text(millis: key.createdSeconds * 1_000))
            json.field("retired", key.isRetired)
        }
    }

    func addLinkKey(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let tenant = try tenant(named: try call.json().required("tenant"))
        let setting = freshLinkKey(of: tenant.id, try clusterSecret())
        let reply = AdminAnswer.object { json in
            json.field("tenant", String(decoding: tenant.name, as: UTF8.self))
            if case .tokenKey(_, let id, _, _) = setting {
                json.field("id", String(id, radix: 16))
            }
        }
        return try set([(setting, final: false)], by: admin, exchange, reply)
    }

    func endLinkKey(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let tenant = try tenant(named: parameter(call, "tenant"))
        let word = try parameter(call, "id")
        guard let id = UInt32(word, radix: 16),
            let key = tenant.ring.keys.first(where: { $0.id == id })
        else {
            throw Refused(
                .notFound,
                "Unknown key; `quell link-key list` shows them.",
                code: .unknownKey
            )
        }
        let others = tenant.ring.keys.filter { !$0.isRetired && $0.id != id }
        guard key.isRetired || !others.isEmpty else {
            throw Refused(
                .conflict,
                "No other key can encrypt links; run `quell link-key add` first."
            )
        }
        let setting = Setting.tokenKey(tenant.id, id: id, createdSeconds: 0, sealedMaster: [])
        let reply = AdminAnswer.object { json in
            json.field("name", word)
            json.field("deleted", true)
        }
        return try finish(setting.registerName, by: admin, exchange, reply)
    }

    /// A key that nobody has yet.
    func freshLinkKey(of tenant: TenantID, _ secret: ClusterSecret) -> Setting {
        let taken: [UInt32] = catalog.tenant(tenant)?.ring.keys.map(\.id) ?? []
        var id: UInt32
        repeat { id = TokenKey.randomID(for: tenant) } while taken.contains(id)
        let name = Setting.tokenKey(tenant, id: id, createdSeconds: 0, sealedMaster: [])
            .registerName
        let source = catalog.linkSecrets.used?.secret ?? secret
        let master = source.tokenMaster(of: tenant, id: id).bytes
        // The youngest seals, so it must be that: also within a second, and behind a slow clock.
        let newest = catalog.tenant(tenant)?.ring.keys.map(\.createdSeconds).max() ?? 0
        return .tokenKey(
            tenant,
            id: id,
            createdSeconds: max(Clock.wallMilliseconds() / 1_000, newest + 1),
            sealedMaster: secret.seal(master, for: .tokenMaster, register: name)
        )
    }
}
