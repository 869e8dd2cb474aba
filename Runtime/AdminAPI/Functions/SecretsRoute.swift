// /v1/secrets: what functions may use and nobody reads, also no admin.
//
// A secret is a tenant's, or everybody's under `*`. It lies sealed in a register that the admin has
// signed, like every setting, and is opened into each node's memory alone. A name may be set again:
// the newest value counts, everywhere within a second.

import Cluster
import FunctionHost
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    /// The names; never a value, nor a part or the length of one.
    func secrets(_ call: Call, into answer: inout HTTPAnswer) throws {
        let place = try place(parameter(call, "tenant"))
        list("secrets", secrets(at: place).keys.sorted(), into: &answer) { name, json in
            json.field("tenant", place.name)
            json.field("name", name)
        }
    }

    func setSecret(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let body = try call.json()
        let place = try place(body.required("tenant"))
        let name = try named(body.required("name"))
        let value = Array(try body.required("value").utf8)
        guard (1...Limits.secretBytes).contains(value.count) else {
            throw Refused(.badRequest, "`value` must have 1 to \(Limits.secretBytes) bytes.")
        }
        let register = Setting.secret(place.id, name: name, sealed: []).registerName
        let sealed = try clusterSecret().seal(value, for: .functionSecret, register: register)
        return try set(
            [(.secret(place.id, name: name, sealed: sealed), final: false)],
            by: admin,
            exchange,
            SecretPlace.reply(name, place, "set", warning: ambiguity(of: value, name, at: place))
        )
    }

    /// A warning if signed webhooks will need `?tenant=` once a tenant has this secret.
    private func ambiguity(of value: [UInt8], _ name: String, at place: SecretPlace) -> String? {
        let proofs: [CallerProof] = runningVersions.flatMap(\.grants.callers)
            .filter { $0.secret == name }
        guard place.id != .everybody, !proofs.isEmpty else { return nil }
        let most: Int = NodeAPI.Limits.vouchingTenantsCount
        let others: [KnownTenant] = catalog.tenants(.hasSecret(name), atMost: most + 1)
            .filter { $0.id != place.id }
        let advice: String = "add ?tenant=NAME to each tenant's webhook URL"
        guard others.count < most else {
            return "more than \(most) tenants have set \(name), so a signed request that names no "
                + "tenant may be refused; \(advice)"
        }
        for other in others {
            let theirs: [UInt8] = other.secrets[name] ?? []
            if proofs.allSatisfy({ $0.keys(in: value).isDisjoint(with: $0.keys(in: theirs)) }) {
                continue
            }
            return "the tenant \(String(decoding: other.name, as: UTF8.self)) has the same "
                + "\(name), so a signed request that names no tenant gets 503; \(advice)"
        }
        return nil
    }

    /// Forgets a value; the name may be set again.
    func endSecret(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let place = try place(parameter(call, "tenant"))
        let name = try named(parameter(call, "name"))
        let setting = Setting.secret(place.id, name: name, sealed: [])
        guard catalog.registers[setting.registerName] != nil else {
            throw Refused(
                .notFound,
                "Unknown secret; `quell fn secret list` shows them.",
                code: .unknownSecret
            )
        }
        let users: [String] = users(ofSecret: name, of: place.id == .everybody ? nil : place.name)
        if secrets(at: place)[name] != nil {
            try refuseRemoval(of: "The secret \(name)", usedBy: users, call)
        }
        return try set(
            [(setting, final: false)],
            by: admin,
            exchange,
            SecretPlace.reply(name, place, "deleted", usedBy: users)
        )
    }

    private func secrets(at place: SecretPlace) -> [String: [UInt8]] {
        place.id == .everybody ? catalog.sharedSecrets : catalog.tenant(place.id)?.secrets ?? [:]
    }

    private func place(_ tenant: String) throws -> SecretPlace {
        if tenant == "*" { return SecretPlace(id: .everybody, name: tenant) }
        return SecretPlace(id: try self.tenant(named: tenant).id, name: tenant)
    }

    private func named(_ name: String) throws(Refused) -> String {
        guard CallerProof.isSecret(name) else {
            throw Refused(.badRequest, "A secret's name is 1 to 64 of A-Z 0-9 _, a letter first.")
        }
        return name
    }
}

/// Whose secret it is.
private struct SecretPlace {
    let id: TenantID
    let name: String

    static func reply(
        _ name: String,
        _ place: SecretPlace,
        _ word: StaticString,
        usedBy functions: [String] = [],
        warning: String? = nil
    ) -> AdminAnswer {
        .object { json in
            json.field("tenant", place.name)
            json.field("name", name)
            json.field(word, true)
            if let warning { json.field("warning", warning) }
            guard !functions.isEmpty else { return }
            json.key("used_by")
            json.beginArray()
            for function in functions { json.string(function) }
            json.endArray()
        }
    }
}
