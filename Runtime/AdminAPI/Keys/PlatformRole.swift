// What an admin key with the role `platform` may request on its routes (Routes.swift).
//
// The node that serves the request enforces the role. Other nodes accept the resulting settings as
// any admin's (Docs/decisions/0015).

import Cluster
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    /// Refuses a request that exceeds the role; the route must run before any setting changes.
    func require(_ role: AdminRole, permits endpoint: AdminEndpoint, _ call: Call) throws {
        switch endpoint {
        case .route(.tenants), .route(.streams), .route(.topics), .get, .set(.pages), .set(.labels):
            break
        case .set(.addresses):
            guard try call.json()["store_addresses"]?.bool != false else {
                throw Refused.role("cannot turn stored addresses off")
            }
        case .route(.addTenant):
            let body: JSONValue = try call.json()
            guard try !body.flag("restore") else { throw Refused.role("cannot restore a tenant") }
            if try body.flag("starter") { try require(role, covers: Starter.scopes) }
        case .route(.addStream): try requireStreamUnchanged(call.json())
        case .route(.addTopic): try requireTopicUnchanged(call.json())
        case .route(.keys): _ = try customer(named: parameter(call, "tenant"))
        case .route(.addKey): try require(role, mayIssue: call.json())
        case .route(.endKey):
            _ = try managedKey(parameter(call, "name"), of: parameter(call, "tenant"), role)
        case .route(.setKeyLimits):
            let body: JSONValue = try call.json()
            let key: KnownKey = try managedKey(
                body.required("name"),
                of: body.required("tenant"),
                role
            )
            guard try keyLimits(in: body, changing: key.limits).isWithin(key.limits) else {
                throw Refused.role(
                    "cannot postpone a key's expiry, or allow it a higher rate or a larger burst"
                )
            }
        default: throw Refused.routeBeyondRole
        }
    }

    private func require(_ role: AdminRole, covers scopes: KeyScopes) throws(Refused) {
        guard let missing = scopes.subtracting(role.scopes).words.first else { return }
        throw .role("cannot manage API keys with the scope `\(missing)`")
    }

    private func require(_ role: AdminRole, mayIssue body: JSONValue) throws {
        _ = try customer(named: body.required("tenant"))
        let scopes: KeyScopes = try body.keyScopes()
        try require(role, covers: scopes)
        // Any other console key would read the cluster's state, which the role cannot.
        guard scopes.isDisjoint(with: [.view, .support]) || body["tenant_only"]?.bool != false
        else {
            throw Refused.role(
                "can issue `view` and `support` keys only if they are tenant-only",
                "Leave out --no-tenant-only, or `tenant_only`"
            )
        }
    }

    /// A tenant whose API keys reach no other tenant.
    private func customer(named name: String) throws -> TenantID {
        let id: TenantID = try keyOwner(named: name, orDeleted: true)
        guard id != .everybody else { throw Refused.role("cannot manage sign-up or feed keys") }
        guard !catalog.functionGrants.values.contains(where: { $0.credential.tenant == id }) else {
            throw Refused.role("cannot manage the keys of a tenant that holds a function's grant")
        }
        return id
    }

    private func managedKey(_ name: String, of tenant: String, _ role: AdminRole) throws -> KnownKey
    {
        guard let key = catalog.key(of: try customer(named: tenant), named: name) else {
            throw Refused(.notFound, "Unknown key; `quell key list` shows them.", code: .unknownKey)
        }
        // Until a restore is accepted, `scopes` omits the suspended scopes.
        try require(role, covers: key.scopes.union(key.asleep))
        return key
    }

    private func requireStreamUnchanged(_ body: JSONValue) throws {
        let owner: KnownTenant = try tenant(named: body.required("tenant"))
        let name: [UInt8] = Array(try body.required("name").utf8)
        guard let known = owner.streams.find(name.span) else { return }
        guard !known.isDeleted else { throw Refused.role("cannot restore a deleted stream") }
        if body["essential"]?.bool == true, !owner.settings.essentialStreams.contains(known.id) {
            throw Refused.role("cannot make an existing stream essential")
        }
    }

    private func requireTopicUnchanged(_ body: JSONValue) throws {
        let owner: KnownTenant = try tenant(named: body.required("tenant"))
        let parent: KnownStream = try stream(named: body.required("stream"), of: owner)
        let name: [UInt8] = Array(try body.required("name").utf8)
        guard parent.topics.find(name.span)?.isDeleted != true else {
            throw Refused.role("cannot restore a deleted topic")
        }
    }
}

extension Refused {
    static let routeBeyondRole: Refused = role("does not permit this request")

    fileprivate static func role(_ limit: String, _ next: String = "Use a full admin key")
        -> Refused
    {
        Refused(
            .forbidden,
            "The role of this admin key \(limit). \(next).",
            code: .restrictedKey
        )
    }
}
