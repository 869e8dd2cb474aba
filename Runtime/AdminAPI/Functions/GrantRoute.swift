// /v1/functions/grants: which functions may name the tenant of a suppression, and for which caller.
//
// A function has at most one grant, and only its active version can get it. An admin's activation
// moves it to the version that becomes active.

import Cluster
import FunctionHost
import FunctionKit
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    func functionGrants(into answer: inout HTTPAnswer) {
        let rows: [(key: String, value: FunctionGrant)] = catalog.functionGrants
            .sorted { $0.key < $1.key }
        list("grants", rows, into: &answer) { row, json in
            json.grant(row.value, of: row.key, tenant: owner(of: row.value))
            json.field("active", obstacle(to: row.value, of: row.key) == nil)
        }
    }

    func addGrant(_ call: Call, by admin: AdminKey, _ exchange: Exchange) throws -> Disposition {
        let body: JSONValue = try call.json()
        let name: String = try body.required("name")
        let version: (digest: ArtifactDigest, callers: [CallerProof]) =
            try grantable(name, expecting: try body.optional("digest"))
        let grant: FunctionGrant = FunctionGrant(
            digest: version.digest,
            credential: try credential(in: body, among: version.callers)
        )
        if let problem = obstacle(to: grant, of: name) {
            throw Refused(.conflict, "Nothing was granted, because \(problem).")
        }
        let tenant: String = owner(of: grant)
        let reply: AdminAnswer = .object { json in
            json.grant(grant, of: name, tenant: tenant)
            json.field("active", true)
        }
        return try set(
            [(.functionGrant(name: name, grant), final: false)],
            by: admin,
            exchange,
            reply
        )
    }

    func endGrant(_ call: Call, by admin: AdminKey, _ exchange: Exchange) throws -> Disposition {
        let name: String = try parameter(call, "name")
        let setting: Setting = .functionGrant(name: name, nil)
        guard catalog.registers[setting.registerName] != nil else {
            throw Refused(.notFound, "Unknown grant; `quell fn grant list` shows them.")
        }
        let reply: AdminAnswer = .object { json in
            json.field("name", name)
            json.field("deleted", true)
        }
        return try set([(setting, final: false)], by: admin, exchange, reply)
    }

    /// A finding for each grant under which no event is stored.
    func grantFindings(as kind: HealthFinding.Kind) -> [HealthFinding] {
        catalog.functionGrants.sorted { $0.key < $1.key }.compactMap { name, grant in
            obstacle(to: grant, of: name).map {
                HealthFinding(
                    kind,
                    "grant_inactive",
                    "\(name) refuses the platform's events, because \($0)",
                    next: "repeat `quell fn grant add \(name)` once the new version or credential "
                        + "is in place, or run `quell fn grant rm \(name)`"
                )
            }
        }
    }

    /// Whether a proposal activates another version than the one that has the function's grant.
    func leavesGrant(of name: String, _ proposal: RolloutRequest, for digest: ArtifactDigest?)
        -> Bool
    {
        if case .test = proposal { return false }
        guard let digest, let grant = catalog.functionGrants[name] else { return false }
        return grant.digest != digest
    }

    /// The active version, if it can suppress and the node authenticates its callers.
    private func grantable(
        _ name: String,
        expecting text: String?
    ) throws -> (digest: ArtifactDigest, callers: [CallerProof]) {
        guard let digest = catalog.activation(of: name)?.activation.digest else {
            throw Refused(.notFound, "No version of this function is active; deploy it first.")
        }
        if let text, try published(name, text) != digest {
            throw Refused(.conflict, "That version of \(name) is not the active one.")
        }
        return (digest, try grantableCallers(of: name, digest))
    }

    /// The function's grant for a version that is about to become active; nil if it has none.
    func carriedGrant(of name: String, to digest: ArtifactDigest?) throws -> Setting? {
        guard let credential = catalog.functionGrants[name]?.credential, let digest else {
            return nil
        }
        let register: [UInt8] = Setting.functionGrant(name: name, nil).registerName
        guard !changes.writes.values.joined().contains(where: { $0.name == register }) else {
            throw Refused(.conflict, "Another request is changing the grant of \(name); try again.")
        }
        do {
            let callers: [CallerProof] = try grantableCallers(of: name, digest)
            if credential.kind == .secret {
                try requireSignedEvents(credential.name, among: callers)
            }
        } catch let refusal as Refused {
            throw Refused(
                refusal.status,
                "The grant of \(name) cannot move to this version. \(refusal.detail) With "
                    + "--no-keep-grant, the version is activated and the platform's events get 503."
            )
        }
        return .functionGrant(name: name, FunctionGrant(digest: digest, credential: credential))
    }

    private func grantableCallers(of name: String, _ digest: ArtifactDigest) throws -> [CallerProof]
    {
        guard let version = deploys.ready(name).first(where: { $0.digest == hexText(digest.bytes) })
        else { throw Refused(.conflict, "This node has not compiled that version yet.") }
        guard version.spec.kind == .http, version.spec.stagedEffects > 0,
            version.grants.callerTenant == nil
        else {
            throw Refused(
                .conflict,
                "Only an http function that can suppress, without `proof: function`, can have a "
                    + "grant."
            )
        }
        return version.grants.callers
    }

    private func credential(
        in body: JSONValue,
        among callers: [CallerProof]
    ) throws -> FunctionGrant.Credential {
        let owner: TenantID = try tenant(named: body.required("tenant")).id
        switch (try body.optional("key"), try body.optional("secret")) {
        case (let key?, nil): return FunctionGrant.Credential(tenant: owner, kind: .key, name: key)
        case (nil, let secret?):
            try requireSignedEvents(secret, among: callers)
            return FunctionGrant.Credential(tenant: owner, kind: .secret, name: secret)
        default: throw Refused(.badRequest, "Name either `key` or `secret`.")
        }
    }

    private func requireSignedEvents(_ secret: String, among callers: [CallerProof]) throws {
        guard callers.contains(where: { $0.secret == secret }) else {
            throw Refused(.conflict, "No entry of the function's `callers` has this `secret`.")
        }
        guard callers.allSatisfy({ $0.secret != secret || $0.signsEvents }) else {
            throw Refused(
                .conflict,
                "The signature that \(secret) verifies does not cover the event, so it cannot "
                    + "vouch for the event's tenant. Put an API key in the webhook URL, and "
                    + "grant with `--key-name`."
            )
        }
    }

    /// Why no request can use a grant; nil if one can.
    private func obstacle(to grant: FunctionGrant, of name: String) -> String? {
        guard catalog.activation(of: name)?.activation.digest == grant.digest else {
            return "the granted version \(hexText(grant.digest.bytes).prefix(12)) is not active"
        }
        let credential: FunctionGrant.Credential = grant.credential
        guard let tenant = catalog.tenant(credential.tenant), !tenant.isDeleted else {
            return "the tenant that owns the credential is deleted"
        }
        if credential.kind == .secret {
            guard tenant.secrets[credential.name] == nil else { return nil }
            return "\(owner(of: grant)) has not set the secret \(credential.name)"
        }
        // The name is not repeated, in case the admin has passed the key itself.
        guard let key = catalog.key(of: tenant.id, named: credential.name), !key.isRevoked,
            !key.scopes.isDisjoint(with: [.webhook, .suppress])
        else { return "\(owner(of: grant)) has no such API key with the scope `webhook`" }
        return nil
    }

    /// The name of the credential's tenant, or its ID once it is purged.
    func owner(of grant: FunctionGrant) -> String {
        let id: TenantID = grant.credential.tenant
        return catalog.tenant(id).map { String(decoding: $0.name, as: UTF8.self) }
            ?? hexText(id.raw)
    }
}

extension Refused {
    static let grantNeedsAdmin: Refused = Refused(
        .forbidden,
        "Only an admin key can move a function's grant, so an admin has to activate this version."
    )
}

extension CallerProof {
    /// Whether a changed event invalidates the signature; Mailgun signs only a time and a token.
    fileprivate var signsEvents: Bool {
        switch self {
        case .sendgrid, .sns, .hmac, .svix, .postal, .mandrill: true
        case .mailgun, .basic, .header, .function: false
        }
    }
}

extension JSONWriter {
    fileprivate mutating func grant(_ grant: FunctionGrant, of name: String, tenant: String) {
        field("name", name)
        field("digest", hexText(grant.digest.bytes))
        field("tenant", tenant)
        switch grant.credential.kind {
        case .key: field("key", grant.credential.name)
        case .secret: field("secret", grant.credential.name)
        }
    }
}
