// The calls about statements, seals, the trail, and the look of pages.

public import Client
internal import Wire

/// Some of one node's history as facts.
public struct FactsPage: Sendable {
    /// The node's name.
    public let node: String
    /// Its id.
    public let nodeID: UInt64
    /// The facts, in hexadecimal digits.
    public let facts: String
    /// Where to go on; nil at the end.
    public let next: String?
    /// The node's clock, in milliseconds since 1970.
    public let millis: UInt64
    /// The newest seal that it was told.
    public let head: SealHead?
    /// Every node that keeps marks.
    public let nodes: [String]
    /// By tenant and reason: what ended before this may have expired, in milliseconds since 1970.
    let horizons: [UInt64: [UInt8: UInt64]]
    /// The IDs of deleted tenants whose data is erased.
    var erasedTenants: [UInt64] = []
}

/// One thing that an admin did.
public struct ActRow: Sendable {
    /// When, RFC 3339; nil where this node did not see it happen.
    public let at: String?
    /// The same for one act on every node.
    public let id: String
    /// What was set, without who signed it.
    public let content: String
    /// The key that signed it or asked for it.
    public let author: String?
    /// Whether it repeats a retired admin's setting under another admin's signature.
    public var isSignedAgain: Bool
    private let said: [String]
    private let members: [JSONMember]

    /// For people.
    public var line: String {
        var columns: [String] = said
        if isSignedAgain { columns[1] = "signed again" }
        return ([at ?? "at an unknown time"] + columns).map(ActRow.escaped).joined(separator: "\t")
    }

    /// As the node wrote it.
    public var json: String {
        let again = JSONMember(name: "signed_again", value: .bool(true))
        return JSONValue.object(members + (isSignedAgain ? [again] : [])).text
    }

    init?(_ json: JSONValue) {
        guard let setting = json["setting"]?.string, let generation = json["generation"]?.string
        else { return nil }
        let author: String? = json["by"]?.string
        let verb: String = json["ended"]?.bool == true ? "ended" : "set"
        let said: [String] = [author ?? "-", verb, setting, json["what"]?.string ?? ""]
        at = json["at"]?.string
        self.author = author
        self.said = said
        content = (said.dropFirst() + [generation]).joined(separator: "\t")
        id = (said + [generation]).joined(separator: "\t")
        isSignedAgain = json["signed_again"]?.bool == true
        members = (json.members ?? []).filter { $0.name != "signed_again" }
    }

    /// Without what would begin a line or a column, or steer a terminal.
    private static func escaped(_ text: String) -> String {
        var out: String = ""
        for scalar in text.unicodeScalars {
            switch scalar.properties.generalCategory {
            case .control, .format, .lineSeparator, .paragraphSeparator:
                out += "\\u{\(String(scalar.value, radix: 16))}"
            default: out.unicodeScalars.append(scalar)
            }
        }
        return out
    }
}

extension QuellClient {
    /// The cluster's public key, and a statement of its newest seal.
    public func proof() throws(ClientError) -> (key: String, statement: String) {
        let json = try ask(Request(.get, "/v1/proof"))
        guard let key = json["key"]?.string, let statement = json["statement"]?.string else {
            throw unexpected("key and statement")
        }
        return (key, statement)
    }

    /// All that this node keeps of a person, signed.
    public func report(address: String) throws(ClientError) -> String {
        let json = try ask(Request(.get, "/v1/report", query: [("address", address)]))
        guard let statement = json["statement"]?.string else { throw unexpected("statement") }
        return statement
    }

    /// The facts behind a place; the first place is empty.
    public func facts(after place: String) throws(ClientError) -> FactsPage {
        let json = try ask(Request(.get, "/v1/ledger", query: [("after", place)]))
        guard let node = json["node"]?.string, let facts = json["facts"]?.string,
            let id = json["node_id"]?.string.flatMap({ UInt64($0, radix: 16) }),
            let millis = json["at"]?.string.flatMap({ Timestamp.parse($0) })
        else { throw unexpected("facts") }
        var horizons: [UInt64: [UInt8: UInt64]] = [:]
        for rule in json["expired"]?.array ?? [] {
            guard let tenant = rule["tenant"]?.string.flatMap({ UInt64($0, radix: 16) }),
                let reason = rule["reason"]?.integer.flatMap({ UInt8(exactly: $0) }),
                let before = rule["before"]?.string.flatMap({ Timestamp.parse($0) })
            else { throw unexpected("expired") }
            horizons[tenant, default: [:]][reason] = before
        }
        return FactsPage(
            node: node,
            nodeID: id,
            facts: facts,
            next: json["next"]?.string,
            millis: millis,
            head: json["ledger"].flatMap(SealHead.init),
            nodes: json["nodes"]?.array?.compactMap(\.string) ?? [],
            horizons: horizons,
            erasedTenants: (json["erased_tenants"]?.array ?? []).compactMap(\.string)
                .compactMap { UInt64($0, radix: 16) }
        )
    }

    /// Tells every node the newest seal; returns once a majority of the voters has it.
    public func tellHead(number: Int, head: String) throws(ClientError) {
        _ = try ask(
            Request(post: "/v1/ledger") { json in
                json.field("number", number)
                json.field("head", head)
            }
        )
    }

    /// What admins did, as far as this node saw it.
    public func trail() throws(ClientError) -> [ActRow] { try auditLog().rows }

    /// The same, and whether the node has stored its newest entries.
    public func auditLog() throws(ClientError) -> (rows: [ActRow], isComplete: Bool) {
        var rows: [ActRow] = []
        var isComplete: Bool = true
        var next: String? = ""
        while let place = next {
            let json = try ask(Request(.get, "/v1/trail", query: [("after", place)]))
            rows += try listing(json, "acts", ActRow.init).rows
            if json["incomplete"] != nil { isComplete = false }
            next = json["next"]?.string
            guard next.map({ $0 > place }) ?? true else { throw unexpected("later page") }
        }
        return (rows, isComplete)
    }

    /// Sets the days of some reasons, nil for no end; returns what holds then.
    public func retention(
        tenant: String,
        changes: [(reason: String, days: Int?)]
    ) throws(ClientError) -> Listing<(reason: String, days: Int)> {
        let change = Request(post: "/v1/retention") { json in
            json.field("tenant", tenant)
            json.key("days")
            json.beginObject()
            for (reason, days) in changes {
                json.key(reason)
                if let days { json.integer(days) } else { json.null() }
            }
            json.endObject()
        }
        let question = Request(.get, "/v1/retention", query: [("tenant", tenant)])
        let json = try ask(changes.isEmpty ? question : change)
        guard let members = json["days"]?.members else { throw unexpected("days") }
        let rows = members.map { (reason: $0.name, days: Int($0.value.integer ?? 0)) }
        return Listing(rows: rows, json: json.text)
    }

    /// How a tenant's pages look, as one line of JSON.
    public func pages(tenant: String) throws(ClientError) -> String {
        let json = try ask(Request(.get, "/v1/pages", query: [("tenant", tenant)]))
        guard let pages = json["pages"] else { throw unexpected("pages") }
        return pages.text
    }

    /// Changes some of that, and leaves the rest.
    ///
    /// - Parameters:
    ///   - tenant: whose.
    ///   - texts: settings by name; an empty text ends one.
    ///   - words: a JSON object of languages, in the place of those before.
    /// - Returns: what holds now.
    /// - Throws: `.invalidAddress` for words that are no JSON.
    public func setPages(
        tenant: String,
        texts: [(name: String, text: String)],
        words: [UInt8]?
    ) throws(ClientError) -> Changed {
        var changes = texts.map { JSONMember(name: $0.name, value: .string($0.text)) }
        if let words {
            do {
                changes.append(JSONMember(name: "words", value: try JSONValue(parsing: words)))
            } catch { throw .invalidAddress("the words are not JSON: \(error)") }
        }
        let before = try ask(Request(.get, "/v1/pages", query: [("tenant", tenant)]))
        let names = Set(changes.map(\.name))
        let kept: [JSONMember] = before["pages"]?.members?.filter { !names.contains($0.name) } ?? []
        let members = kept + changes.filter { $0.value != .string("") }
        return try change(
            Request(post: "/v1/pages") { json in
                json.field("tenant", tenant)
                json.key("pages")
                json.value(.object(members))
            }
        )
    }
}
