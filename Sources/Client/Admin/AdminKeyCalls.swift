// The calls about keys of operators.

import Wire

/// The keys of operators, and what the recovery key signs to change them.
public struct AdminKeys: Sendable {
    /// The keys.
    public let listing: Listing<ResponseRow>
    /// In hexadecimal digits.
    public let roster: String
    /// Of the next roster.
    public let generation: UInt64
    /// The settings that rest on the key that was asked about.
    public let signed: [String]
}

extension QuellClient {
    /// All keys of operators; with an id, also what that one has signed.
    public func adminKeys(id: String? = nil) throws(ClientError) -> AdminKeys {
        var query: [(StaticString, String)] = []
        if let id { query.append(("id", id)) }
        let json = try ask(Request(.get, "/v1/admin-keys", query: query))
        guard let roster = json["roster"]?.string, let generation = json["generation"]?.integer
        else { throw unexpected("roster") }
        return AdminKeys(
            listing: try listing(json, "admin_keys", ResponseRow.init),
            roster: roster,
            generation: UInt64(clamping: generation),
            signed: json["signed"]?.array?.compactMap(\.string) ?? []
        )
    }

    /// Names one, with the recovery key's signature of the roster that has it.
    public func addAdminKey(
        name: String,
        publicKey: String,
        hash: String,
        generation: UInt64,
        signature: String,
        role: (name: String, scopes: [String])? = nil
    ) throws(ClientError) -> KeyChange {
        let path: String = role == nil ? "/v1/admin-keys" : "/v1/admin-keys/restricted"
        let request: Request = Request(post: path) { json in
            json.field("name", name)
            json.field("public_key", publicKey)
            json.field("hash", hash)
            json.field("generation", generation)
            json.field("signature", signature)
            guard let role else { return }
            json.field("role", role.name)
            json.strings("scopes", role.scopes[...])
        }
        guard let role else { return try changeKey(request) }
        let done: KeyChange = try changeKey(request)
        let reply: JSONValue = try json(Array(done.json.utf8))
        let scopes: [String] = reply["scopes"]?.array?.compactMap(\.string) ?? []
        guard reply["role"]?.string == role.name, Set(scopes) == Set(role.scopes) else {
            throw unexpected("confirmation of the role")
        }
        return done
    }

    /// Lets one count no more, with the recovery key's signature of the roster without it.
    public func retireAdminKey(
        id: String,
        generation: UInt64,
        signature: String
    ) throws(ClientError) -> KeyChange {
        try retireKey(at: "/v1/admin-keys", id: id, generation: generation, signature: signature)
    }
}
