// The calls that concern functions on all nodes: regional and watched canaries, and cache nodes.

import Wire

/// The options of a request that activates a version or ends a canary.
package struct ActivationOptions: Sendable {
    /// A version that lacks a secret replaces no working one; nil leaves the choice to the node.
    package var requiresSecrets: Bool?
    /// The function's grant moves to the version; nil moves it if the key is an admin's.
    package var keepsGrant: Bool?
    /// The node refuses the request unless the function still has this generation.
    package var generation: Int64?

    package init(requiresSecrets: Bool? = nil, keepsGrant: Bool? = nil, generation: Int64? = nil) {
        self.requiresSecrets = requiresSecrets
        self.keepsGrant = keepsGrant
        self.generation = generation
    }

    func write(into json: inout JSONWriter) {
        if let requiresSecrets { json.field("require_secrets", requiresSecrets) }
        if let keepsGrant { json.field("keep_grant", keepsGrant) }
        if let generation { json.field("if_generation", Int(generation)) }
    }
}

extension QuellClient {
    /// Starts or changes a canary; a nil `region` keeps that of the same version's canary.
    package func startCanary(
        _ name: String,
        percent: Int,
        digest: String?,
        region: String?,
        isWatched: Bool = false
    ) throws(ClientError) -> ActivatedFunction {
        var request: Request = Request(post: "/v1/functions/canary") { json in
            json.field("name", name)
            json.field("percent", percent)
            if let digest { json.field("digest", digest) }
            if let region { json.field("region", region) }
            if isWatched { json.field("watched", true) }
        }
        request.isRepeatable = false
        return try activated(request)
    }

    /// The response to `GET /v1/members/caches`.
    package func cacheNodes() throws(ClientError) -> ResponseRow {
        guard let row = ResponseRow(try ask(Request(.get, "/v1/members/caches"))) else {
            throw unexpected("caches")
        }
        return row
    }

    /// A function's log on the other nodes.
    package func fleetLogs(
        of function: String
    ) throws(ClientError) -> (members: [CacheLogRow], caches: [CacheLogRow]) {
        let json: JSONValue = try ask(
            Request(.get, "/v1/functions/logs", query: [("name", function)])
        )
        let members: [CacheLogRow] = json["members"]?.array?.compactMap(CacheLogRow.init) ?? []
        return (members, try listing(json, "caches", CacheLogRow.init).rows)
    }
}
