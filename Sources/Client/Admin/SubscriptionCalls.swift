// Titles of streams and topics, domain rules, and what still stops mail after a consent.

internal import Wire

/// A record that still denies the mail that a consent was about.
public struct RemainingStop: Sendable {
    /// Its stream, or `*`.
    public let stream: String
    /// Its topic, or `*`.
    public let topic: String
    /// Its reason.
    public let reason: String
    /// The domain of a domain rule.
    public let domain: String?

    /// Reads `stopped_by` from the answer to a consent.
    public static func all(in answer: String) -> [RemainingStop] {
        let json: JSONValue? = try? JSONValue(parsing: Array(answer.utf8))
        return (json?["stopped_by"]?.array ?? []).map {
            RemainingStop(
                stream: $0["stream"]?.string ?? "?",
                topic: $0["topic"]?.string ?? "?",
                reason: $0["reason"]?.string ?? "?",
                domain: $0["domain"]?.string
            )
        }
    }
}

extension QuellClient {
    /// Changes some labels of a stream or topic and keeps the others; an empty text removes one.
    public func setLabels(
        tenant: String,
        stream: String,
        topic: String?,
        language: String,
        texts: [(name: String, text: String)],
        isHidden: Bool?
    ) throws(ClientError) -> Changed {
        var place: [(StaticString, String)] = [("tenant", tenant), ("stream", stream)]
        if let topic { place.append(("topic", topic)) }
        var labels: JSONValue? = try ask(Request(.get, "/v1/labels", query: place))["labels"]
        for (name, text) in texts {
            let old: JSONValue? = labels?.members?.first { $0.name == name }?.value
            let new: JSONValue = old.setting(language, to: text.isEmpty ? nil : .string(text))
            labels = labels.setting(name, to: new.members?.isEmpty == false ? new : nil)
        }
        if let isHidden { labels = labels.setting("hidden", to: .bool(isHidden)) }
        return try change(
            Request(post: "/v1/labels") { json in
                for (name, value) in place { json.field(name, value) }
                json.key("labels")
                json.value(labels ?? .null)
            }
        )
    }

    /// Enables domain rules for a tenant, permanently, or confirms that they are off.
    public func setDomainRules(tenant: String, isOn: Bool) throws(ClientError) -> Changed {
        try change(
            Request(post: "/v1/domain-rules") { json in
                json.field("tenant", tenant)
                json.field("domain_rules", isOn)
            }
        )
    }

    /// Whether a tenant has domain rules enabled.
    public func domainRules(tenant: String) throws(ClientError) -> (isOn: Bool, json: String) {
        let json = try ask(Request(.get, "/v1/domain-rules", query: [("tenant", tenant)]))
        guard let isOn = json["domain_rules"]?.bool else { throw unexpected("domain_rules") }
        return (isOn, json.text)
    }
}

extension JSONValue? {
    /// The object with one member replaced, or removed for nil.
    fileprivate func setting(_ name: String, to value: JSONValue?) -> JSONValue {
        let others: [JSONMember] = (self?.members ?? []).filter {
            $0.name.lowercased() != name.lowercased()
        }
        return .object(others + (value.map { [JSONMember(name: name, value: $0)] } ?? []))
    }
}
