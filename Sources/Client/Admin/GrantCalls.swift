// The calls that let a function name the tenant of a suppression.

import Wire

extension QuellClient {
    /// Grants that to the active version, for one of a tenant's API keys or secrets.
    package func addGrant(
        _ name: String,
        digest: String?,
        tenant: String,
        key: String?,
        secret: String?
    ) throws(ClientError) -> Changed {
        let request: Request = Request(post: "/v1/functions/grants") { json in
            json.field("name", name)
            json.field("tenant", tenant)
            if let digest { json.field("digest", digest) }
            if let key { json.field("key", key) }
            if let secret { json.field("secret", secret) }
        }
        return try change(request)
    }

    /// Withdraws a function's grant.
    package func removeGrant(_ name: String) throws(ClientError) -> Changed {
        try change(Request(.delete, "/v1/functions/grants", query: [("name", name)]))
    }
}
