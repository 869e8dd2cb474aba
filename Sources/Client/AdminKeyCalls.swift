// The calls about keys of operators.

import Wire

/// A key of an operator.
public struct AdminKeyRow: Sendable {
    /// The beginning of its public key, in hexadecimal digits.
    public let id: String
    /// Whose it is.
    public let name: String
    /// It counts no more.
    public let isRetired: Bool

    init?(_ json: JSONValue) {
        guard let id = json["id"]?.string, let name = json["name"]?.string,
            let isRetired = json["retired"]?.bool
        else { return nil }
        self.id = id
        self.name = name
        self.isRetired = isRetired
    }
}

extension QuellClient {
    /// All keys of operators.
    public func adminKeys() throws(ClientError) -> Listing<AdminKeyRow> {
        let json = try ask(Request(.get, "/v1/admin-keys"))
        return try listing(json, "admin_keys", AdminKeyRow.init)
    }

    /// Makes one.
    public func addAdminKey(name: String) throws(ClientError) -> MintedKey {
        var request = Request(post: "/v1/admin-keys") { $0.field("name", name) }
        request.isRepeatable = false
        let json = try ask(request)
        guard let key = json["key"]?.string else { throw unexpected("key") }
        return MintedKey(key: key, json: json.text)
    }

    /// Lets one count no more.
    public func retireAdminKey(id: String) throws(ClientError) -> Changed {
        let query: [(StaticString, String)] = [("id", id)]
        return try change(Request(.delete, "/v1/admin-keys", query: query))
    }
}
