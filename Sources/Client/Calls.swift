// The calls of a sending worker (DESIGN 10.2).
//
// check alone never throws: a worker that forgets to look at an error must end with "do not send",
// so every address gets a result and whatever went wrong makes it `.unknown`. If the count of
// results differs from the count of addresses, or one names another address, none can be told to be
// whose, and all are unknown.

package import Wire

extension QuellClient {
    /// Asks whether messages may be sent.
    ///
    /// More than `ClientLimits.batchAddressesCount` addresses take several requests; the first that
    /// fails ends the asking, and what was not answered is unknown.
    /// - Parameters:
    ///   - stream: the stream of the messages.
    ///   - topic: their topic. `*` asks about any mail of the stream, and allows only who stopped
    ///     none of it; likewise `*` as the stream about any mail at all.
    ///   - addresses: whom to; results come in this order.
    ///   - message: your name for what you want to send, where a deployed function counts messages:
    ///     asked about again under that name it counts once.
    ///   - tag: the campaign under which the allows are counted.
    ///   - countsTag: false shows the tag to the rules, but counts no allows under it.
    ///   - attributes: values for the cluster's rules.
    ///   - preview: spends no frequency cap and counts no allows; do not send on its results.
    ///   - refusesCaps: fails, and counts nothing, where a frequency cap would count the mail.
    public func check(
        stream: String,
        topic: String = "*",
        addresses: [String],
        message: String? = nil,
        tag: String? = nil,
        countsTag: Bool = true,
        attributes: MessageAttributes = MessageAttributes(),
        preview: Bool = false,
        refusesCaps: Bool = false
    ) -> CheckAnswer {
        precondition(attributes.fits(addresses.count), "one entry of attributes for each address")
        var answer = CheckAnswer(results: [])
        answer.results.reserveCapacity(addresses.count)
        var rest = addresses[...]
        while !rest.isEmpty {
            let batch = rest.prefix(attributes.batchCount)
            do throws(ClientError) {
                try check(batch, into: &answer) { json in
                    json.field("stream", stream)
                    json.field("topic", topic)
                    json.strings("addresses", batch)
                    if let message { json.field("message", message) }
                    json.tag(tag, counts: countsTag)
                    attributes.picking(batch.indices).write(into: &json)
                    if preview { json.field("preview", true) }
                    if refusesCaps { json.field("refuse_caps", true) }
                }
            } catch {
                answer.failure = error
                break
            }
            rest = rest.dropFirst(batch.count)
        }
        answer.results += Array(repeating: .unknown, count: rest.count)
        return answer
    }

    private func check(
        _ addresses: ArraySlice<String>,
        into answer: inout CheckAnswer,
        _ members: (inout JSONWriter) -> Void
    ) throws(ClientError) {
        let json = try ask(Request(post: "/v1/check", members))
        guard let results = json["results"]?.array,
            results.map({ $0["address"]?.string }) == Array(addresses)
        else { throw unexpected("result for each address, in order") }
        answer.results += results.map(CheckResult.init)
        answer.node = json["node"]?.string
        // Of several batches the stalest speaks for all.
        if let staleness = json["staleness_ms"]?.integer {
            answer.stalenessMillis = max(answer.stalenessMillis ?? 0, staleness)
        }
    }

    /// Stops mail to somebody; returns once that is durable.
    ///
    /// - Parameters:
    ///   - isDomain: `address` is a domain, and the suppression is a domain rule.
    ///   - until: when a `soft_bounce` or a `pause` ends, RFC 3339 or a day alone; nil leaves it to
    ///     the node. No other reason ends by itself.
    ///   - ref: what the sender calls the person, told with each change of the mark.
    ///   - receipt: the answer has a signed receipt.
    ///   - idempotencyKey: makes repeats of this very request harmless; random when nil.
    public func suppress(
        address: String,
        isDomain: Bool = false,
        stream: String,
        topic: String = "*",
        reason: String? = nil,
        until: String? = nil,
        ref: String? = nil,
        tag: String? = nil,
        receipt: Bool = false,
        idempotencyKey: String? = nil
    ) throws(ClientError) -> Suppressed {
        var request = Request(post: "/v1/suppressions" + (receipt ? "?receipt" : "")) { json in
            json.field(isDomain ? "domain" : "address", address)
            json.field("stream", stream)
            json.field("topic", topic)
            if let reason { json.field("reason", reason) }
            if let until { json.field("until", until) }
            if let ref { json.field("ref", ref) }
            if let tag { json.field("tag", tag) }
        }
        request.idempotencyKey = try idempotencyKey.map(checked) ?? randomKey()
        let json = try ask(request)
        guard let id = json["id"]?.string, let durability = json["durability"]?.string else {
            throw unexpected("id and durability")
        }
        return Suppressed(
            id: id,
            durability: durability,
            until: json["until"]?.string,
            note: json["note"]?.string,
            receipt: json["receipt"]?.string,
            json: json.text,
            stopsAllMarketing: json["all_marketing"]?.bool == true
        )
    }

    /// Lifts suppressions that somebody agreed to end; the only call that does.
    ///
    /// - Parameters:
    ///   - isDomain: `address` is a domain, whose rule is removed.
    ///   - observed: ids from `show`, or from `.idsNeeded`; nil asks for them and lifts nothing.
    ///   - evidence: how they agreed; `method` is required by the node.
    public func consent(
        address: String,
        isDomain: Bool = false,
        stream: String,
        topic: String,
        reason: String,
        observed: [String]?,
        evidence: [(name: String, value: String)]
    ) throws(ClientError) -> ConsentOutcome {
        let request = Request(post: "/v1/consents") { json in
            json.field(isDomain ? "domain" : "address", address)
            json.field("stream", stream)
            json.field("topic", topic)
            json.field("reason", reason)
            if let observed { json.strings("observed", observed[...]) }
            json.key("evidence")
            json.beginObject()
            for (name, value) in evidence {
                json.key(name)
                json.string(value)
            }
            json.endObject()
        }
        let answer = try exchange(request)
        if answer.status == 409, let ids = try json(answer)["ids"]?.array {
            return .idsNeeded(ids.compactMap(\.string))
        }
        guard answer.status == 200 else { throw refusal(answer, of: request) }
        let json = try json(answer)
        guard let covered = json["covered"]?.integer else { throw unexpected("covered count") }
        let left = json["left"]?.array?.compactMap(\.string) ?? []
        let already = json["already"]?.integer ?? 0
        return .covered(count: Int(covered - already), left: left, json: json.text)
    }

    /// All marks of one person or domain, lifted ones too, then the rules of a person's domain.
    public func show(
        address: String,
        isDomain: Bool = false
    ) throws(ClientError) -> Listing<ShownMark> {
        let query: [(StaticString, String)] = [(isDomain ? "domain" : "address", address)]
        let json = try ask(Request(.get, "/v1/suppressions", query: query))
        var rows: [ShownMark] = try listing(json, "marks", ShownMark.init).rows
        if json["domain_marks"] != nil {
            rows += try listing(json, "domain_marks", ShownMark.init).rows
        }
        var shown: Listing<ShownMark> = Listing(rows: rows, json: json.text)
        shown.recipient = isDomain ? nil : json["recipient"]?.string
        return shown
    }

    /// Unsubscribe links for messages of one scope, in the order of the addresses.
    ///
    /// - Parameters:
    ///   - addresses: 1 to `ClientLimits.batchAddressesCount`.
    ///   - refs: what the sender calls each of these people; nil for nothing.
    ///   - tag: the campaign under which opt-outs, complaints and bounces are counted.
    public func links(
        stream: String,
        topic: String = "*",
        addresses: [String],
        refs: [String?]? = nil,
        tag: String? = nil
    ) throws(ClientError) -> Listing<Link> {
        let json = try ask(
            Request(post: "/v1/links") { json in
                json.field("stream", stream)
                json.field("topic", topic)
                json.strings("addresses", addresses[...])
                if let tag { json.field("tag", tag) }
                if let refs { json.refs(refs) }
            }
        )
        let links = try listing(json, "links", Link.init)
        guard links.rows.count == addresses.count else { throw unexpected("link for each address") }
        return links
    }

    /// Rows of an array of objects; one that cannot be read makes the answer malformed.
    package func listing<Row>(
        _ json: JSONValue,
        _ name: StaticString,
        _ row: (JSONValue) -> Row?
    ) throws(ClientError) -> Listing<Row> {
        guard let elements = json["\(name)"]?.array else { throw unexpected(name) }
        let rows = elements.compactMap(row)
        guard rows.count == elements.count else { throw unexpected(name) }
        return Listing(rows: rows, json: json.text)
    }

    /// A key that is one field value: no control characters, at most 256 bytes as the node takes.
    private func checked(_ key: String) throws(ClientError) -> String {
        guard (1...256).contains(key.utf8.count), key.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F })
        else { throw .invalidAddress("an idempotency key is 1 to 256 visible ASCII characters") }
        return key
    }

    private func randomKey() -> String {
        let high = UInt64.random(in: .min ... .max)
        let low = UInt64.random(in: .min ... .max)
        return String(high, radix: 16) + "-" + String(low, radix: 16)
    }
}

extension JSONWriter {
    /// A name and a list of strings.
    package mutating func strings(_ name: StaticString, _ all: ArraySlice<String>) {
        key(name)
        beginArray()
        for one in all { string(one) }
        endArray()
    }
}
