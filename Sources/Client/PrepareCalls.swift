// POST /v1/prepare: a check whose allows come with their unsubscribe links.

internal import Wire

/// The decision about one message, and what the message carries if it may be sent.
public struct PrepareResult: Sendable {
    /// The decision.
    public let check: CheckResult
    /// The recipient hash, then that of the domain if the tenant has domain rules.
    public let hashes: [String]
    /// The URL, the headers and the return path of an `allow`.
    ///
    /// Transactional mail gets none from a node without `public_url`.
    public let link: (url: String, headers: [(name: String, value: String)], returnPath: String?)?
    /// Whether the stream is transactional.
    public let isTransactional: Bool

    /// Nil for an allow that lacks a link that it needs.
    fileprivate init?(_ json: JSONValue, isTransactional: Bool) {
        check = CheckResult(json)
        hashes = ([json["recipient"] ?? .null] + (json["also"]?.array ?? [])).compactMap(\.string)
        self.isTransactional = isTransactional
        guard check.mayBeSent, !isTransactional || json["url"] != nil else {
            link = nil
            return
        }
        guard let url = json["url"]?.string, let headers = json["headers"],
            headers["List-Unsubscribe"]?.string != nil, let fields = headers.members
        else { return nil }
        link = (url, fields.map { ($0.name, $0.value.string ?? "") }, json["return_path"]?.string)
    }
}

extension QuellClient {
    /// Checks 1 to `ClientLimits.batchAddressesCount` addresses; the results are in their order.
    ///
    /// The other parameters are those of `check` and `links`.
    public func prepare(
        stream: String,
        topic: String = "*",
        addresses: [String],
        refs: [String?]? = nil,
        message: String? = nil,
        tag: String? = nil,
        countsTag: Bool = true,
        attributes: MessageAttributes = MessageAttributes()
    ) throws(ClientError) -> [PrepareResult] {
        let request = Request(post: "/v1/prepare") { json in
            json.field("stream", stream)
            json.field("topic", topic)
            if let message { json.field("message", message) }
            json.strings("addresses", addresses[...])
            json.tag(tag, counts: countsTag)
            if let refs { json.refs(refs) }
            attributes.write(into: &json)
        }
        let json: JSONValue = try ask(request)
        guard let rows = json["results"]?.array, rows.map({ $0["address"]?.string }) == addresses
        else { throw unexpected("result for each address, in order") }
        let isTransactional: Bool = json["class"]?.string == "transactional"
        let results = rows.compactMap { PrepareResult($0, isTransactional: isTransactional) }
        guard results.count == rows.count else { throw unexpected("link for each allow") }
        return results
    }
}

extension JSONWriter {
    /// The member `tag`, or `uncounted_tag` and `tag_links`, if there is a tag.
    mutating func tag(_ tag: String?, counts: Bool) {
        guard let tag else { return }
        if counts { return field("tag", tag) }
        field("uncounted_tag", tag)
        field("tag_links", true)
    }

    /// The member `refs`: an external ID or null for each address.
    mutating func refs(_ refs: [String?]) {
        key("refs")
        beginArray()
        for ref in refs { if let ref { string(ref) } else { null() } }
        endArray()
    }
}
