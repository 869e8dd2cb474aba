// The calls about site keys.

import Wire

extension QuellClient {
    /// Creates a site key for these tenants, or for all if none is named.
    ///
    /// - Returns: the text of the key file, and the node's whole response.
    package func addSiteKey(
        _ name: String,
        tenants: [String]
    ) throws(ClientError) -> (key: String, json: String) {
        var request: Request = Request(post: "/v1/site-keys") { json in
            json.field("name", name)
            if !tenants.isEmpty { json.strings("tenants", tenants[...]) }
        }
        request.isRepeatable = false
        let json: JSONValue = try ask(request)
        guard let key: String = json["key"]?.string else { throw unexpected("key") }
        return (key, json.text)
    }

    /// Revokes a site key permanently.
    package func removeSiteKey(_ name: String) throws(ClientError) -> Changed {
        try change(Request(.delete, "/v1/site-keys", query: [("name", name)]))
    }
}
