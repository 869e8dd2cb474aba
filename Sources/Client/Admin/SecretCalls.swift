// The calls that set what functions may use and nobody reads.

import Wire

extension QuellClient {
    /// Sets a secret, or replaces it.
    public func setSecret(
        tenant: String,
        name: String,
        value: String
    ) throws(ClientError) -> Changed {
        try change(
            Request(post: "/v1/secrets") { json in
                json.field("tenant", tenant)
                json.field("name", name)
                json.field("value", value)
            }
        )
    }

    /// Deletes a secret; one that an active version uses needs `isForced`.
    public func removeSecret(
        tenant: String,
        name: String,
        isForced: Bool = false
    ) throws(ClientError) -> Changed {
        var query: [(StaticString, String)] = [("tenant", tenant), ("name", name)]
        if isForced { query.append(("force", "true")) }
        return try change(Request(.delete, "/v1/secrets", query: query))
    }
}
