// The calls about API key limits, tenants' domains, receipt keys and what `quell doctor` judges.

internal import Wire

/// What one node knows of its own and its peers' configuration, and of the tenants.
package struct Checkup: Sendable {
    package typealias Node = (
        name: String, publicURL: String, isAdminExposed: Bool, hasBackupsOnDataDisk: Bool
    )
    package typealias Limit = (name: String, tenant: String?, used: Int, limit: Int, next: String)

    package let nodes: [Node]
    /// The IDs of the valid link secrets that a leaked cluster key has exposed.
    package let leakedLinkSecrets: [String]
    /// The tenants that have a link URL of their own.
    package let tenants: [(name: String, publicURL: String)]
    /// The tenants that may have a forwarder which has not announced itself.
    package let assumedForwarders: [String]
    /// Streams whose password resets an unsubscribe can stop.
    package let stoppableStreams: [(tenant: String, name: String, isMarketing: Bool)]
    /// Essential streams that have topics.
    package let essentialWithTopics: [(tenant: String, name: String)]
    /// What the cluster lacks for its active functions.
    package let unmetPreconditions: [HealthRow]
    /// The limits that the cluster uses up over its life.
    package let lifetimeLimits: [Limit]
}

extension QuellClient {
    /// Changes an API key's `expires` or `rate_limit`; a nil value removes that limit.
    public func setKeyLimits(
        tenant: String,
        name: String,
        _ changes: [(name: String, value: String?)]
    ) throws(ClientError) -> Changed {
        try change(
            Request(post: "/v1/key-limits", [("tenant", tenant), ("name", name)] + changes)
        )
    }

    /// Changes a tenant's `public_url` or `mail_domain`, if any is named; a nil value clears it.
    ///
    /// - Returns: the values now in force, where nil means the node's.
    public func domains(
        tenant: String,
        _ changes: [(name: String, value: String?)] = []
    ) throws(ClientError) -> (publicURL: String?, mailDomain: String?, json: String) {
        let json: JSONValue = try ask(
            changes.isEmpty
                ? Request(.get, "/v1/domains", query: [("tenant", tenant)])
                : Request(post: "/v1/domains", [("tenant", tenant)] + changes)
        )
        guard let url = json["public_url"] else { throw unexpected("public_url") }
        return (url.string, json["mail_domain"]?.string, json.text)
    }

    /// The public keys that verify this cluster's statements, the one in use first.
    public func proofKeys() throws(ClientError) -> [String] {
        let json: JSONValue = try ask(Request(.get, "/v1/proof"))
        guard let key = json["key"]?.string else { throw unexpected("key") }
        return json["keys"]?.array?.compactMap(\.string) ?? [key]
    }

    /// Creates a key that signs all statements from now on.
    public func addReceiptKey() throws(ClientError) -> KeyChange {
        var request = Request(post: "/v1/receipt-keys") { _ in }
        request.isRepeatable = false
        return try changeKey(request)
    }

    /// Removes a replaced key from those that `proofKeys` returns.
    public func retireReceiptKey(id: String) throws(ClientError) -> KeyChange {
        try changeKey(Request(.delete, "/v1/receipt-keys", query: [("id", id)]))
    }

    package func checkup() throws(ClientError) -> Checkup {
        let json: JSONValue = try ask(Request(.get, "/v1/doctor"))
        func text(_ row: JSONValue, _ name: String) -> String { row[name]?.string ?? "" }
        guard let nodes = json["nodes"]?.array else { throw unexpected("nodes") }
        return Checkup(
            nodes: nodes.map { (row: JSONValue) -> Checkup.Node in
                func flag(_ name: String) -> Bool { row[name]?.bool == true }
                return (
                    text(row, "name"), text(row, "public_url"), flag("admin_exposed"),
                    flag("backups_on_data_disk")
                )
            },
            leakedLinkSecrets: (json["leaked_link_secrets"]?.array ?? []).compactMap(\.string),
            tenants: (json["tenants"]?.array ?? []).map {
                (text($0, "name"), text($0, "public_url"))
            },
            assumedForwarders: (json["assumed_forwarders"]?.array ?? []).compactMap(\.string),
            stoppableStreams: (json["stoppable_streams"]?.array ?? []).map {
                (text($0, "tenant"), text($0, "name"), text($0, "class") == "marketing")
            },
            essentialWithTopics: (json["essential_with_topics"]?.array ?? []).map {
                (text($0, "tenant"), text($0, "name"))
            },
            unmetPreconditions: (json["unmet_preconditions"]?.array ?? []).map(HealthRow.init),
            lifetimeLimits: (json["lifetime_limits"]?.array ?? []).map { row -> Checkup.Limit in
                func count(_ name: String) -> Int { Int(clamping: row[name]?.integer ?? 0) }
                return (
                    text(row, "name"), row["tenant"]?.string, count("used"), count("limit"),
                    text(row, "next")
                )
            }
        )
    }

    /// Sets whether a transactional stream continues when a recipient unsubscribes from it.
    package func setEssential(
        tenant: String,
        stream: String,
        _ isOn: Bool
    ) throws(ClientError) -> Changed {
        try change(
            Request(post: "/v1/essential") { json in
                json.field("tenant", tenant)
                json.field("stream", stream)
                json.field("essential", isOn)
            }
        )
    }
}

extension Request {
    /// A request whose body has these members; nil is sent as null.
    fileprivate init(post path: String, _ members: [(name: String, value: String?)]) {
        self.init(post: path) { json in
            for (name, value) in members {
                json.key(name)
                if let value { json.string(value) } else { json.null() }
            }
        }
    }
}
