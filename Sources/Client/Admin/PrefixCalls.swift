// The calls about where functions may have paths of their own.

import Wire

extension QuellClient {
    /// Allows functions to have paths below a prefix.
    public func addPrefix(_ prefix: String) throws(ClientError) -> Changed {
        try change(Request(post: "/v1/functions/prefixes") { $0.field("prefix", prefix) })
    }

    /// Removes a prefix; one that an active version uses needs `isForced`.
    public func removePrefix(
        _ prefix: String,
        isForced: Bool = false
    ) throws(ClientError) -> Changed {
        var query: [(StaticString, String)] = [("prefix", prefix)]
        if isForced { query.append(("force", "true")) }
        return try change(Request(.delete, "/v1/functions/prefixes", query: query))
    }
}
