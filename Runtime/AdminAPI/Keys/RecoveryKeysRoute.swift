// The recovery key, changed: the old one signs the next, so no admin key redirects a backup.
//
//     GET    /v1/recovery-keys                              {"recovery_keys":[{"id","state"}]}
//     POST   /v1/recovery-keys {"public_key","signature"}   backups are sealed for it from now on
//     DELETE /v1/recovery-keys?id=ID&generation=G&signature=S
//                                                           the latest signs the roster, and no
//                                                           earlier one says who signs any more

import Cluster
import NodeAPI
import NodeCatalog
import NodeConfig
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    func recoveryKeys(into answer: inout HTTPAnswer) {
        let locks = signatories.recoveryKeys.compactMap { RecoveryLock($0) }
        let signing = signatories.roots.firstIndex { $0 == signatories.rosterRegister?.author } ?? 0
        list("recovery_keys", Array(locks.indices), into: &answer) { at, json in
            let state: String = at < signing ? "retired" : "accepted"
            json.field("id", locks[at].id)
            json.field("state", at == locks.count - 1 ? "used" : state)
        }
    }

    func addRecoveryKey(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        try nameRecoveryKey(try call.json(), by: admin, exchange)
    }

    /// The first one is the founder's to name, each later one that of the one before.
    func nameRecoveryKey(
        _ body: JSONValue,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let key = try hexBytes(try body.required("public_key"), count: 64, "public_key")
        let signature = try body.optional("signature").map {
            try hexBytes($0, count: 64, "signature")
        }
        let reply = AdminAnswer.object { $0.field("public_key", hexText(key)) }
        return try whenFresh(exchange, by: admin) { service in
            let register = try service.naming(key, signature, by: admin)
            let isNamed = service.signatories.recoveryKeys.last == key
            guard !isNamed else {
                _ = try service.write([register], exchange, reply)
                return
            }
            try service.claim(key, after: register.author, signature, by: admin, exchange, reply)
        }
    }

    /// The setting that makes this key the recovery key, if the right key has signed it.
    func naming(_ key: [UInt8], _ signature: [UInt8]?, by admin: AdminKey) throws
        -> Register
    {
        let (keys, roots) = (signatories.recoveryKeys, signatories.roots)
        if keys.last == key, let after = roots.dropLast().last ?? signatories.founder,
            let said = signatories.believed[Setting.recovery(after: after, key: key).registerName]
        {
            return said
        }
        guard !roots.contains(Array(key.suffix(32))) else {
            throw Refused(.conflict, "This recovery key was replaced; create another.")
        }
        guard let root = roots.last else {
            guard admin.publicKey == signatories.founder else {
                throw Refused(.conflict, "Use the admin key that created or restored this cluster.")
            }
            let setting = Setting.recovery(after: admin.publicKey, key: key)
            return try signed([(setting, final: false)], by: admin.signer)[0]
        }
        let setting = Setting.recovery(after: root, key: key)
        let register = Register(
            name: setting.registerName,
            generation: 1,
            final: false,
            value: setting.value,
            author: root,
            signature: signature ?? []
        )
        guard register.hasValidSignature() else { throw otherRecoveryKey }
        return register
    }

    func endRecoveryKey(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let word = try rosterSignature(call)
        let id = try parameter(call, "id")
        let reply = AdminAnswer.object { $0.field("id", id) }
        return try whenFresh(exchange, by: admin) { service in
            let ids = service.signatories.recoveryKeys.compactMap { RecoveryLock($0)?.id }
            guard ids.contains(id) else {
                throw Refused(
                    .notFound,
                    "Unknown key; `quell recovery-key list` shows them.",
                    code: .unknownKey
                )
            }
            guard ids.last != id else {
                throw Refused(.conflict, "This key is in use; run `quell recovery-key add` first.")
            }
            _ = try service.write([try service.signedRoster(word) { $0 }], exchange, reply)
        }
    }

    /// A signature does not fit.
    var otherRecoveryKey: Refused {
        Refused(
            .conflict,
            "The cluster's recovery key, \(catalog.recoveryLocks.first?.id ?? ""), has not signed "
                + "this request, or the keys were changed a moment ago."
        )
    }
}

extension Refused {
    static let noRecoveryKey = Refused(
        .conflict,
        "This cluster has no recovery key to authorize this; run `quell recovery-key add DIR`."
    )
}
