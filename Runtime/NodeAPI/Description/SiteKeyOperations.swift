// The descriptions of the routes for site keys.

import Cluster
import Servers
import Wire

extension AdminRoute {
    var siteKey: Operation {
        let tenants: Shape = Shape.list(.text).orNull
        switch self {
        case .siteKeys:
            let row: Shape = .object([
                "name": .text, "revoked": .flag, "tenants": tenants, "nodes": .list(.text),
            ])
            return Operation(
                "List the site keys, each with its connected nodes.",
                answer: .object(["site_keys": .list(row)])
            )
        case .addSiteKey:
            let names: Shape = .list(.name, 1, Cluster.Limits.siteTenantsCount)
            return Operation(
                "Create a site key. Without `tenants`, it covers all present and future tenants.",
                json: .object(["name": .name], optional: ["tenants": names], isClosed: true),
                answer: .object(["name": .text, "key": .text, "tenants": tenants]),
                .notFound,
                .conflict
            )
        default:
            return Operation(
                "Revoke a site key permanently, and disconnect its nodes.",
                query: [Parameter("name", .name, "The site.", isRequired: true)],
                answer: .object(["name": .text, "deleted": .flag]),
                .notFound
            )
        }
    }
}
