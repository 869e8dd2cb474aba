// The keys of operators: several at once, each with a name. The recovery key says which they are.
//
//     GET    /v1/admin-keys[?id=ID]   {"admin_keys":[{"id","name","retired"}],"roster",
//                                     "generation"}; with an id also "signed": what rests on it
//     POST   /v1/admin-keys           {"name","public_key","hash","generation","signature"}
//     POST   /v1/admin-keys/restricted   the same with "role" and "scopes"
//     DELETE /v1/admin-keys?id=ID&generation=G&signature=S      {"signed","remaining"}
//
// The caller changes `roster` and signs it, so no node ever sees the recovery key; the node makes
// the same change and checks the signature against that (RecoveryWord.swift).
//
// What a retired key has signed stops counting. So whoever retires it signs all of that again,
// in the same write and before the roster. Where that is too much for one write, `remaining` says
// so, nobody is retired yet, and the caller asks again.

import Address
import Cluster
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

/// A key of an operator, as its register says.
struct KnownAdmin {
    let publicKey: [UInt8]
    let name: String
    let isRetired: Bool
    let role: AdminRole?

    var id: String { RecoveryWord.id(of: publicKey) }
}

/// What the recovery key has said to a roster.
struct RosterSignature {
    let generation: UInt64
    let signature: [UInt8]

    init(generation: UInt64?, signature: String) throws(Refused) {
        guard let generation, (1..<Cluster.Limits.keyMillisEnd).contains(generation) else {
            throw Refused(
                .badRequest,
                "`generation` must be the number that was returned with the list of admin keys."
            )
        }
        self.generation = generation
        self.signature = try hexBytes(signature, count: 64, "signature")
    }
}

extension AdminService {
    var knownAdmins: [KnownAdmin] {
        let signers = signatories.roster?.admins ?? []
        let every = catalog.registers(of: .cluster).compactMap { register -> KnownAdmin? in
            guard case .admin(let key, _, let name, let role)? = register.setting
            else { return nil }
            return KnownAdmin(
                publicKey: key,
                name: name.isEmpty ? "first" : name,
                isRetired: !signers.contains(key),
                role: role
            )
        }
        return every.sorted { ($0.name, $0.id) < ($1.name, $1.id) }
    }

    private func knownAdmin(_ id: String) throws(Refused) -> KnownAdmin {
        guard let key = knownAdmins.first(where: { $0.id == id }) else {
            throw Refused(
                .notFound,
                "Unknown key; `quell admin-key list` shows them.",
                code: .unknownKey
            )
        }
        return key
    }

    func adminKeys(_ call: Call, into answer: inout HTTPAnswer) throws {
        let id = call.parameter("id").map { String(decoding: $0, as: UTF8.self) }
        let asked = try id.map { try knownAdmin($0).publicKey }
        let believed: [Register] = asked == nil ? [] : Array(signatories.believed.values)
        let signed = believed.filter { $0.patron == asked }.map(words)
        var roster: [UInt8] = []
        signatories.nextRoster?.encode(into: &roster)
        // By the clock: of two rosters that knew nothing of each other, the later one wins.
        let generation = max((signatories.rosterRegister?.generation ?? 0) + 1, now().wallMillis)
        let rows = knownAdmins
        answer.json { json in
            json.beginObject()
            json.key("admin_keys")
            json.beginArray()
            for key in rows {
                json.beginObject()
                json.field("id", key.id)
                json.field("name", key.name)
                json.field("retired", key.isRetired)
                json.role(key.role)
                json.endObject()
            }
            json.endArray()
            json.field("roster", hexText(roster))
            json.field("generation", generation)
            if asked != nil { json.texts("signed", signed.sorted()) }
            json.endObject()
        }
    }

    /// A setting for people: by the names that they gave it.
    private func words(_ register: Register) -> String {
        let tenant = { (id: TenantID) in
            self.catalog.tenant(id).map { String(decoding: $0.name, as: UTF8.self) } ?? "everybody"
        }
        let text =
            switch register.setting {
            case .tenant(_, let name, _, _)?: "tenant \(name)"
            case .stream(let id, _, let name, let kind)?:
                "stream \(name) of \(tenant(id)): \(kind.name)"
            case .topic(let id, _, _, let name)?: "topic \(name) of \(tenant(id))"
            case .deletion(let item, _)?:
                "deletion \(register.printableName) in \(tenant(item.tenant))"
            case .key(let id, let name, _, let scopes, _, _)?:
                "key \(name) of \(tenant(id)): \(scopes.words.joined(separator: ","))"
            case .secret(let id, let name, _)?: "secret \(name) of \(tenant(id))"
            case .signUpKey(_, _, let name)?: "settings of the sign-up key \(name)"
            case .deployer(let key, _)?: "deployer \(hexText(key))"
            default: register.printableName
            }
        return register.final ? text + ", ended" : text
    }

    /// The role that a request names for a new key.
    func role(in body: JSONValue) throws -> AdminRole {
        guard try body.required("role") == "platform" else {
            throw Refused(.badRequest, "`role` must be platform.")
        }
        let scopes: KeyScopes = try body.keyScopes()
        guard scopes.isDisjoint(with: AdminRole.reservedScopes) else {
            throw Refused(.badRequest, "A role cannot have the scopes deploy, signup or feed.")
        }
        return .platform(scopes)
    }

    func addAdminKey(
        _ call: Call,
        role: AdminRole? = nil,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let body = try call.json()
        let name = try body.required("name")
        try named { () throws(AddressError) in try Names.validate(name) }
        let key = try hexBytes(try body.required("public_key"), count: 32, "public_key")
        let hash = try hexBytes(try body.required("hash"), count: 32, "hash")
        let word = try RosterSignature(
            generation: body["generation"]?.integer.flatMap { UInt64(exactly: $0) },
            signature: try body.required("signature")
        )
        let reply = AdminAnswer.object { json in
            json.field("id", RecoveryWord.id(of: key))
            json.field("name", name)
            json.role(role)
        }
        return try whenFresh(exchange, by: admin) { service in
            // The same request again is no conflict.
            let clash = service.knownAdmins.first { $0.name == name || $0.publicKey == key }
            guard clash.map({ $0.publicKey == key && !$0.isRetired }) ?? true else {
                throw Refused(.conflict, "This admin key already exists or was retired.")
            }
            if let clash, clash.role != role {
                throw Refused(.conflict, "An admin key's role cannot change; add another key.")
            }
            let roster = try service.signedRoster(word) { $0.adding(key) }
            let setting = Setting.admin(publicKey: key, hash: hash, name: name, role: role)
            let own = try service.signed([(setting, final: false)], by: admin.signer)
            _ = try service.write(own + [roster], exchange, reply)
        }
    }

    func endAdminKey(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        let word = try rosterSignature(call)
        let key = try knownAdmin(try parameter(call, "id"))
        // So there is always one that is left.
        guard key.publicKey != admin.publicKey else {
            throw Refused(
                .conflict,
                "This request uses the key to be retired; use another admin key."
            )
        }
        return try whenFresh(exchange, by: admin) { service in
            let roster = try service.signedRoster(word) { $0.retiring(key.publicKey) }
            let (batch, remaining) = service.signatories.resting(
                on: key.publicKey,
                atMost: Limits.signedAtOnceCount
            )
            let again = batch.map { register, generation in
                admin.signed(
                    name: register.name,
                    generation: min(generation, Suppression.Limits.generationsEnd - 1),
                    final: register.final,
                    value: register.value
                )
            }
            let reply = AdminAnswer.object { json in
                json.field("name", key.name)
                json.field("signed", again.count)
                json.field("remaining", remaining)
            }
            _ = try service.write(remaining > 0 ? again : again + [roster], exchange, reply)
        }
    }

    /// What a query says of the recovery key's word.
    func rosterSignature(_ call: Call) throws -> RosterSignature {
        try RosterSignature(
            generation: UInt64(try parameter(call, "generation")),
            signature: try parameter(call, "signature")
        )
    }

    /// The roster after a change, if the latest recovery key has signed that very one.
    func signedRoster(
        _ word: RosterSignature,
        _ change: (Roster) -> Roster
    ) throws(Refused) -> Register {
        guard let next = signatories.nextRoster.map(change), let root = signatories.roots.last
        else { throw .noRecoveryKey }
        guard next.admins.count <= Cluster.Limits.rosterKeysCount else {
            throw Refused(.conflict, "There are 128 admin keys; retire one first.")
        }
        let setting = Setting.signers(next)
        let register = Register(
            name: setting.registerName,
            generation: word.generation,
            final: false,
            value: setting.value,
            author: root,
            signature: word.signature
        )
        let before = signatories.rosterRegister
        guard register.hasValidSignature(),
            register == before || word.generation > (before?.generation ?? 0)
        else { throw otherRecoveryKey }
        return register
    }
}

extension JSONWriter {
    fileprivate mutating func role(_ role: AdminRole?) {
        guard let role else { return }
        field("role", role.name)
        strings("scopes", role.scopes.words)
    }
}

/// Reads hexadecimal digits of a request.
func hexBytes(_ text: String, count: Int, _ name: String) throws(Refused) -> [UInt8] {
    guard let bytes = bytesOfHex(text.utf8), bytes.count == count else {
        throw Refused(.badRequest, "`\(name)` must be \(2 * count) hexadecimal digits.")
    }
    return bytes
}
