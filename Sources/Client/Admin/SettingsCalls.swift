// The calls of `quell settings`, which treats all routes of settings alike.

package import Wire

/// Active suppressions of one scope; a scope can have several totals, which add up.
package struct OptOutTotal: Sendable {
    /// Tenant, stream and topic; `*` stands for all.
    package let names: [String]
    package let count: Int64
}

extension Request {
    /// A GET about a tenant, stream or topic.
    init(reading route: String, of names: [String], orDeleted: Bool) {
        let fields: [StaticString] = ["tenant", "stream", "topic"]
        var query: [(StaticString, String)] = Array(zip(fields, names))
        if orDeleted { query.append(("include", "deleted")) }
        self.init(.get, route, query: query)
    }
}

extension QuellClient {
    /// Longer than a node needs for a lease, also one that has just started.
    private static let leasePatience: Duration = .seconds(5)

    /// Returns once the node has every setting that was acknowledged before this call.
    package func awaitCurrentSettings() throws(ClientError) {
        var doubt: String = ""
        for round in Polling(for: QuellClient.leasePatience, every: .milliseconds(50)) {
            let waited: Duration = round.elapsed
            let status: NodeStatus = try status()
            guard !status.isCache else {
                let detail: String = "This is a cache node. Use a node that holds all data."
                let title: String = "Service Unavailable"
                throw coded(.refused(status: 503, title: title, detail: detail), .cacheNode)
            }
            if let age = status.stalenessMillis, .milliseconds(age + 1) < waited { return }
            let why: String = status.why ?? "no majority of the voters responds"
            doubt = "\(status.name) may have outdated settings (\(why))"
        }
        throw .unreachable(doubt)
    }

    /// Gets settings of a tenant, stream or topic.
    package func settings(
        at route: String,
        of names: [String],
        orDeleted: Bool = false
    ) throws(ClientError) -> JSONValue {
        try ask(Request(reading: route, of: names, orDeleted: orDeleted))
    }

    /// A tenant's active suppressions by stream and topic.
    package func optOutTotals(of tenant: String) throws(ClientError) -> [OptOutTotal] {
        var totals: [OptOutTotal] = []
        var query: [(StaticString, String)] = [("tenant", tenant)]
        while true {
            let page: JSONValue = try ask(Request(.get, "/v1/tenants/opt-outs", query: query))
            guard let rows = page["opt_outs"]?.array else { throw unexpected("opt_outs") }
            for row in rows {
                guard let count = row["count"]?.integer else { throw unexpected("count") }
                let names: [String] =
                    [tenant] + [row["stream"], row["topic"]].map { $0?.string ?? "" }
                totals.append(OptOutTotal(names: names, count: count))
            }
            guard let next = page["next"]?.string else { return totals }
            query = [("tenant", tenant), ("after", next)]
        }
    }

    /// Posts settings of a tenant, stream or topic.
    package func setSettings(
        at route: String,
        of names: [String],
        _ members: [JSONMember]
    ) throws(ClientError) {
        let request = Request(post: route) { json in
            for (field, name) in zip(["tenant", "stream", "topic"] as [String], names) {
                json.key(field)
                json.string(name)
            }
            for member in members {
                json.key(member.name)
                json.value(member.value)
            }
        }
        _ = try ask(request)
    }
}
