// The keys of operators: several at once, each with a name.
//
//     GET    /v1/admin-keys            {"admin_keys":[{"id","name","retired"}]}
//     POST   /v1/admin-keys {"name"}   {"id","name","key"}: its text, which nobody keeps
//     DELETE /v1/admin-keys?id=ID      it has leaked, or its owner has gone: for ever
//
// What a retired key has signed stands. It opens no admin port any more; a signature of it counts
// only with whoever has the cluster key as well (Signatories.swift).

import Address
import Cluster
import EventLoop
import Servers
import Suppression
import Token
import Wire

/// A key of an operator, as its register says.
private struct KnownAdmin {
    let register: Register
    let publicKey: [UInt8]
    let name: String

    /// The first 16 hex digits of the public key: enough to tell a few keys apart.
    var id: String { KnownAdmin.id(of: publicKey) }

    static func id(of publicKey: [UInt8]) -> String {
        hexText(publicKey.prefix(8).reduce(0) { $0 << 8 | UInt64($1) })
    }
}

extension NodeLoop {
    private var knownAdmins: [KnownAdmin] {
        let every = catalog.registers.values.compactMap { register -> KnownAdmin? in
            do {
                guard case .admin(let publicKey, _, let name) = try Setting(register) else {
                    return nil
                }
                let shown = name.isEmpty ? "first" : name
                return KnownAdmin(register: register, publicKey: publicKey, name: shown)
            } catch { return nil }
        }
        return every.sorted { ($0.name, $0.id) < ($1.name, $1.id) }
    }

    func adminKeys(into answer: inout HTTPAnswer) {
        list("admin_keys", knownAdmins, into: &answer) { key, json in
            json.field("id", key.id)
            json.field("name", key.name)
            json.field("retired", key.register.final)
        }
    }

    func addAdminKey(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let name = try call.json().required("name")
        try named { () throws(AddressError) in try Names.validate(name) }
        guard !knownAdmins.contains(where: { $0.name == name }) else {
            throw Refused(.conflict, "There is an admin key of this name, perhaps a retired one.")
        }
        let made = AdminKey.random()
        let setting = Setting.admin(publicKey: made.publicKey, hash: made.hash, name: name)
        let reply = AdminAnswer.object { json in
            json.field("id", KnownAdmin.id(of: made.publicKey))
            json.field("name", name)
            json.field("key", made.text)
        }
        return try set([(setting, final: false)], by: admin, exchange, reply)
    }

    func endAdminKey(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let id = try parameter(call, "id")
        guard let key = knownAdmins.first(where: { $0.id == id }) else {
            throw Refused(.notFound, "Unknown key; `quell admin-key list` shows them.")
        }
        // So there is always one that is left.
        guard key.publicKey != admin.publicKey else {
            throw Refused(.conflict, "This is the key you ask with; retire it with another one.")
        }
        let reply = AdminAnswer.object { json in
            json.field("name", key.name)
            json.field("deleted", true)
        }
        return try finish(key.register.name, by: admin, exchange, reply)
    }
}
