// The calls about keys that seal links.

import Wire

extension QuellClient {
    /// Seals new links with a new key.
    public func addLinkKey(tenant: String) throws(ClientError) -> Changed {
        var request = Request(post: "/v1/link-keys") { $0.field("tenant", tenant) }
        request.isRepeatable = false
        return try change(request)
    }

    /// Lets a key open links, and nothing else.
    public func retireLinkKey(tenant: String, id: String) throws(ClientError) -> Changed {
        let query: [(StaticString, String)] = [("tenant", tenant), ("id", id)]
        return try change(Request(.delete, "/v1/link-keys", query: query))
    }
}
