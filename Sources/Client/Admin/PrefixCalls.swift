// The calls about where functions may have paths of their own.

import Wire

extension QuellClient {
    /// Allows functions to have paths below a prefix.
    public func addPrefix(_ prefix: String) throws(ClientError) -> Changed {
        try change(Request(post: "/v1/functions/prefixes") { $0.field("prefix", prefix) })
    }

    /// Ends all paths of functions below one.
    public func removePrefix(_ prefix: String) throws(ClientError) -> Changed {
        try change(Request(.delete, "/v1/functions/prefixes", query: [("prefix", prefix)]))
    }
}
