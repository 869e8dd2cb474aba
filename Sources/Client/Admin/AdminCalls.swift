// The calls of an operator: status, and the registers of tenants, streams, topics and API keys.
//
// They go to an admin listener with an admin key. Adding what is there already answers with what is
// there, so repeating is harmless; only a new API key is minted once, because its text is shown
// once.

internal import Wire

/// A tenant's register.
public struct TenantRow: Sendable {
    /// Its name.
    public let name: String
    /// Its number as hexadecimal digits.
    public let id: String
    /// It was deleted.
    public let isDeleted: Bool
    /// It was deleted, and adding its name again restores it.
    public let isRestorable: Bool
    /// The node that answered has erased its recipients' data.
    public let isErased: Bool

    init?(_ json: JSONValue) {
        guard let name = json["name"]?.string, let id = json["id"]?.string else { return nil }
        self.name = name
        self.id = id
        isErased = json["erased"]?.bool ?? false
        isDeleted = json["deleted"]?.bool ?? false
        isRestorable = json["restorable"]?.bool ?? false
    }
}

/// A stream's register.
public struct StreamRow: Sendable {
    /// Its name.
    public let name: String
    /// Its number as hexadecimal digits.
    public let id: String
    /// `marketing` or `transactional`.
    public let streamClass: String
    /// It was deleted.
    public let isDeleted: Bool
    /// It was deleted, and adding its name again restores it.
    public let isRestorable: Bool

    init?(_ json: JSONValue) {
        guard let name = json["name"]?.string, let id = json["id"]?.string,
            let streamClass = json["class"]?.string
        else { return nil }
        self.name = name
        self.id = id
        self.streamClass = streamClass
        isDeleted = json["deleted"]?.bool ?? false
        isRestorable = json["restorable"]?.bool ?? false
    }
}

/// A topic's register.
public struct TopicRow: Sendable {
    /// The stream that it is in.
    public let stream: String
    /// Its name.
    public let name: String
    /// Its number as hexadecimal digits.
    public let id: String
    /// It was deleted.
    public let isDeleted: Bool
    /// It was deleted, and adding its name again restores it.
    public let isRestorable: Bool

    init?(_ json: JSONValue) {
        guard let stream = json["stream"]?.string, let name = json["name"]?.string,
            let id = json["id"]?.string
        else { return nil }
        self.stream = stream
        self.name = name
        self.id = id
        isDeleted = json["deleted"]?.bool ?? false
        isRestorable = json["restorable"]?.bool ?? false
    }
}

/// A node as another one knows it.
public struct MemberRow: Sendable {
    /// Its name.
    public let name: String
    /// Its number as hexadecimal digits.
    public let nodeID: String
    /// Its failure domain.
    public let zone: String
    /// `voter`, `learner` or `edge`.
    public let role: String
    /// Where other nodes reach it.
    public let address: String
    /// `alive`, `suspect`, `unreachable`, `left` or `evicted`.
    public let state: String
    /// Milliseconds; nil when not measured, as for the node that was asked.
    public let roundTripMillis: Double?

    /// No member any more, and never again.
    public var isGone: Bool { state == "left" || state == "evicted" }

    init?(_ json: JSONValue) {
        guard let name = json["name"]?.string, let nodeID = json["node_id"]?.string,
            let state = json["state"]?.string
        else { return nil }
        self.name = name
        self.nodeID = nodeID
        self.state = state
        zone = json["zone"]?.string ?? ""
        role = json["role"]?.string ?? ""
        address = json["address"]?.string ?? ""
        roundTripMillis = json["rtt_ms"]?.double
    }
}

/// A key that was just made: the only time that its text is seen.
public struct MintedKey: Sendable {
    /// The bearer text.
    public let key: String
    /// The node's answer as one line of JSON.
    public let json: String
}

/// One register that was added or ended; `json` is the node's answer.
public struct Changed: Sendable {
    /// The node's answer as one line of JSON.
    public let json: String
    /// The request has restored a deleted tenant, stream or topic.
    public var isRestored: Bool = false
    /// The generation that the change has created, if the answer names one.
    package var generation: Int64?
    /// A consequence of the change that the operator may not expect.
    package var warning: String?
}

extension QuellClient {
    /// How this node is.
    public func status() throws(ClientError) -> NodeStatus {
        guard let status = NodeStatus(try ask(Request(.get, "/v1/status"))) else {
            throw unexpected("status")
        }
        return status
    }

    /// Every node that this one knows, itself included.
    public func members() throws(ClientError) -> Listing<MemberRow> {
        try listing(try ask(Request(.get, "/v1/members")), "members", MemberRow.init)
    }

    /// All tenants.
    public func tenants() throws(ClientError) -> Listing<TenantRow> {
        try listing(try ask(Request(.get, "/v1/tenants")), "tenants", TenantRow.init)
    }

    /// Adds a tenant with its own pepper and token key.
    public func addTenant(_ name: String) throws(ClientError) -> Changed {
        try change(Request(post: "/v1/tenants") { $0.field("name", name) })
    }

    /// Adds a tenant with a marketing stream, an essential stream and the API key `app`.
    package func addStarterTenant(_ name: String) throws(ClientError) -> MintedKey {
        var request: Request = Request(post: "/v1/tenants") { json in
            json.field("name", name)
            json.field("starter", true)
        }
        request.isRepeatable = false
        let json: JSONValue = try ask(request)
        guard let key = json["key"]?.string else { throw unexpected("key") }
        return MintedKey(key: key, json: json.text)
    }

    /// Restores a deleted tenant with its records, links, API keys and secrets.
    public func restoreTenant(_ name: String) throws(ClientError) -> Changed {
        try change(
            Request(post: "/v1/tenants") { json in
                json.field("name", name)
                json.field("restore", true)
            }
        )
    }

    /// Deletes a tenant; removes no suppression.
    public func removeTenant(_ name: String) throws(ClientError) -> Changed {
        try change(Request(.delete, "/v1/tenants", query: [("tenant", name)]))
    }

    /// Deletes a tenant, and has every node erase its recipients' data.
    public func eraseTenant(_ name: String) throws(ClientError) -> Changed {
        let query: [(StaticString, String)] = [("tenant", name), ("erase", "true")]
        return try change(Request(.delete, "/v1/tenants", query: query))
    }

    /// The streams of a tenant.
    public func streams(
        tenant: String,
        orDeleted: Bool = false
    ) throws(ClientError) -> Listing<StreamRow> {
        let json = try ask(Request(reading: "/v1/streams", of: [tenant], orDeleted: orDeleted))
        return try listing(json, "streams", StreamRow.init)
    }

    /// Adds a stream.
    ///
    /// `streamClass` is `marketing` or `transactional`. A new transactional stream needs
    /// `isEssential`.
    public func addStream(
        tenant: String,
        name: String,
        streamClass: String?,
        isEssential: Bool? = nil
    ) throws(ClientError) -> Changed {
        try change(
            Request(post: "/v1/streams") { json in
                json.field("tenant", tenant)
                json.field("name", name)
                if let streamClass { json.field("class", streamClass) }
                if let isEssential { json.field("essential", isEssential) }
            }
        )
    }

    /// Deletes a stream; removes no suppression.
    public func removeStream(
        tenant: String,
        name: String
    ) throws(ClientError) -> Changed {
        let query: [(StaticString, String)] = [("tenant", tenant), ("stream", name)]
        return try change(Request(.delete, "/v1/streams", query: query))
    }

    /// The topics of all streams of a tenant.
    public func topics(
        tenant: String,
        orDeleted: Bool = false
    ) throws(ClientError) -> Listing<TopicRow> {
        let json = try ask(Request(reading: "/v1/topics", of: [tenant], orDeleted: orDeleted))
        return try listing(json, "topics", TopicRow.init)
    }

    /// Adds a topic to a stream.
    public func addTopic(
        tenant: String,
        stream: String,
        name: String
    ) throws(ClientError) -> Changed {
        try change(
            Request(post: "/v1/topics") { json in
                json.field("tenant", tenant)
                json.field("stream", stream)
                json.field("name", name)
            }
        )
    }

    /// Deletes a topic; removes no suppression.
    public func removeTopic(
        tenant: String,
        stream: String,
        name: String
    ) throws(ClientError) -> Changed {
        let query: [(StaticString, String)] = [
            ("tenant", tenant), ("stream", stream), ("topic", name),
        ]
        return try change(Request(.delete, "/v1/topics", query: query))
    }

    /// Makes an API key; its text is in this answer and nowhere else.
    ///
    /// `functions` are what a key of scope `deploy` may change. `expires` is an RFC 3339 time, and
    /// `rateLimit` is like `100/s`. A `view` or `support` key cannot read the cluster's state,
    /// unless `tenantOnly` is false.
    public func addKey(
        tenant: String,
        name: String,
        scopes: [String],
        functions: [String] = [],
        allTenants: Bool = false,
        expires: String? = nil,
        rateLimit: String? = nil,
        replaces: String? = nil,
        tenantOnly: Bool? = nil
    ) throws(ClientError) -> MintedKey {
        var request = Request(post: "/v1/keys") { json in
            json.field("tenant", tenant)
            json.field("name", name)
            json.strings("scopes", scopes[...])
            if !functions.isEmpty { json.strings("functions", functions[...]) }
            if allTenants { json.field("all_tenants", true) }
            if let expires { json.field("expires", expires) }
            if let rateLimit { json.field("rate_limit", rateLimit) }
            if let replaces { json.field("replaces", replaces) }
            let isConsoleKey: Bool = scopes.contains("view") || scopes.contains("support")
            if tenantOnly ?? false || isConsoleKey { json.field("tenant_only", tenantOnly ?? true) }
        }
        request.isRepeatable = false
        let json = try ask(request)
        guard let key = json["key"]?.string else { throw unexpected("key") }
        return MintedKey(key: key, json: json.text)
    }

    /// Revokes an API key for ever.
    public func removeKey(
        tenant: String,
        name: String
    ) throws(ClientError) -> Changed {
        let query: [(StaticString, String)] = [("tenant", tenant), ("name", name)]
        return try change(Request(.delete, "/v1/keys", query: query))
    }

    package func change(_ request: Request) throws(ClientError) -> Changed {
        Changed(response: try ask(request))
    }
}

extension Changed {
    init(response json: JSONValue) {
        self.init(
            json: json.text,
            isRestored: json["restored"]?.bool ?? false,
            generation: json["generation"]?.integer,
            warning: json["warning"]?.string
        )
    }
}
