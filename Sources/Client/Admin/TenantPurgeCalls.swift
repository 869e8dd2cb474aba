// The calls of `quell tenant purge`.

import Wire

/// Whether a tenant was purged, and which members still have its data.
package struct TenantPurge: Sendable {
    package let isPurged: Bool
    /// Every member has deleted the tenant's data.
    package let isFinished: Bool
    package let unfinished: [String]
    /// The unfinished members to which the node has no connection.
    package let unreachable: [String]
    /// The node's response.
    package let json: String
}

extension QuellClient {
    private static let purgeRoute: String = "/v1/tenants/purge"

    /// The state of a tenant's purge.
    package func purgeProgress(of tenant: String) throws(ClientError) -> TenantPurge {
        try purge(in: try settings(at: QuellClient.purgeRoute, of: [tenant]))
    }

    /// Purges a deleted tenant; a dry run only checks that the node would do so.
    package func purgeTenant(
        _ name: String,
        now: Bool,
        isDryRun: Bool
    ) throws(ClientError) -> TenantPurge {
        let request: Request = Request(post: QuellClient.purgeRoute) { json in
            json.field("tenant", name)
            json.field("now", now)
            json.field("dry_run", isDryRun)
        }
        return try purge(in: try ask(request))
    }

    private func purge(in json: JSONValue) throws(ClientError) -> TenantPurge {
        guard let isPurged = json["purged"]?.bool, let isFinished = json["finished"]?.bool,
            let unfinished = json["unfinished"]?.array, let unreachable = json["unreachable"]?.array
        else { throw unexpected("state of the purge") }
        return TenantPurge(
            isPurged: isPurged,
            isFinished: isFinished,
            unfinished: unfinished.compactMap(\.string),
            unreachable: unreachable.compactMap(\.string),
            json: json.text
        )
    }
}
