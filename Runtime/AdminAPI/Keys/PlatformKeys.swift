// Platform keys: the API keys of scope `signup` or `feed`, which belong to no tenant.
//
// The routes of API keys manage them under the tenant name `*`. They are stored under an ID that no
// tenant has, so every route that serves a key's own tenant refuses them.

import Cluster
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Wire

/// The setting that makes a sign-up key's signature valid.
struct SignUpKeyRow {
    let publicKey: [UInt8]
    let creator: [UInt8]
    let name: String

    var setting: Setting { .signUpKey(publicKey: publicKey, creator: creator, name: name) }
    /// The creator, if the key has taken it over from a key that it replaces.
    var inherited: [UInt8]? { creator == publicKey ? nil : creator }
}

extension AdminService {
    /// Every sign-up key, revoked or not.
    var signUpKeys: [SignUpKeyRow] {
        guard !catalog.keys(of: .everybody).isEmpty else { return [] }
        return catalog.registers(of: .cluster).compactMap { register in
            guard register.name.starts(with: "signup-key/".utf8),
                case .signUpKey(let publicKey, let creator, let name)? = register.setting
            else { return nil }
            return SignUpKeyRow(publicKey: publicKey, creator: creator, name: name)
        }
    }

    func signUpKey(named name: String) -> SignUpKeyRow? { signUpKeys.first { $0.name == name } }

    /// The ID under which the keys of a tenant, or with `*` the platform keys, are stored.
    func keyOwner(named name: String, orDeleted: Bool = false) throws -> TenantID {
        if name == "*" { return .everybody }
        return try tenant(named: name, orDeleted: orDeleted).id
    }

    /// Refuses a platform scope for a tenant's key, and any other scope for a platform key.
    func checkPlatformScopes(_ scopes: KeyScopes, of owner: TenantID) throws(Refused) {
        if owner != .everybody, scopes.isDisjoint(with: .platform) { return }
        guard owner == .everybody, scopes == .signUp || scopes == .feed else {
            throw Refused(
                .badRequest,
                "A key with the scope signup or feed has the tenant `*` and no other scope. Every "
                    + "other key needs the name of a tenant."
            )
        }
    }

    /// The creator that a new sign-up key takes over from the key that it replaces.
    func creator(replacedBy body: JSONValue, _ scopes: KeyScopes) throws -> [UInt8]? {
        guard !scopes.isDisjoint(with: .platform), let name = try body.optional("replaces") else {
            return nil
        }
        guard scopes == .signUp else {
            throw Refused(.badRequest, "`replaces` is valid only with the scope signup.")
        }
        guard let old = signUpKey(named: name) else {
            throw Refused(
                .notFound,
                "`replaces` names no sign-up key; `quell key list --tenant '*'` shows them."
            )
        }
        return old.creator
    }
}
