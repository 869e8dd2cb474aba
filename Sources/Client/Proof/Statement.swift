// What a node has stated, once its signature was found good, in words for people.

public import Client
internal import Wire

/// The content of one signed statement.
public struct Statement: Sendable {
    let json: JSONValue
    /// `receipt`, `check`, `report` or `head`.
    public let kind: String
    /// Who stated it.
    public let node: String
    /// When, RFC 3339.
    public let at: String
    /// All fields by name.
    package let fields: ResponseRow

    /// Reads what a signature covers; nil for what no node writes.
    public init?(_ bytes: [UInt8]) {
        var limits = JSONLimits()
        limits.bytes = bytes.count
        // Evidence is as deep as a request may be, and lies three levels down.
        limits.depth += 8
        limits.values = 1_000_000
        let json: JSONValue
        do { json = try JSONValue(parsing: bytes, limits: limits) } catch { return nil }
        guard let kind = json["kind"]?.string, let node = json["node"]?.string,
            let at = json["at"]?.string, let fields = ResponseRow(json)
        else { return nil }
        self.json = json
        self.fields = fields
        self.kind = kind
        self.node = node
        self.at = at
    }

    /// All of it as one line of JSON.
    public var text: String { json.text }

    /// The newest seal that its node knew; nil before the first.
    public var head: SealHead? { json["ledger"].flatMap(SealHead.init) }

    /// Whom it is about: equal for statements about one person of one tenant.
    public var subject: String { "\(word("person")) of \(word("tenant"))" }

    /// What a receipt, a check or a head says; `PersonReport` reads reports.
    public var lines: [String] {
        switch kind {
        case "receipt":
            let rule: String? = json["domain"]?.string.map { "the domain \($0)" }
            let whom =
                json["address"]?.string ?? rule ?? "the link with SHA-256 \(word("link_sha256"))"
            let nodes = names("durable_on").joined(separator: ", ")
            let place = nodes.isEmpty ? "nodes that a cache node cannot name" : nodes
            return ["receipt for \(whom), person \(subject)"] + marks.map(Statement.line)
                + ["acknowledged \(at) by \(node), durable (\(word("durability"))) on \(place)"]
        case "check":
            let results: [JSONValue] = json["results"]?.array ?? []
            let list = "\(word("stream")):\(word("topic"))"
            return ["check of \(list) of \(word("tenant")), answered \(at) by \(node)"]
                + results.map(\.text)
        case "head":
            guard let head else { return ["nothing was sealed by \(at), says \(node)"] }
            return ["seal \(head.number) of \(head.sealed) has the head \(head.hash), says \(node)"]
        default: return [text]
        }
    }

    var millis: UInt64 { Timestamp.parse(at) ?? 0 }

    var marks: [JSONValue] { json["marks"]?.array ?? [] }

    func word(_ name: String) -> String { json[name]?.string ?? "?" }

    func names(_ name: String) -> [String] { json[name]?.array?.compactMap(\.string) ?? [] }

    /// One mark.
    static func line(_ mark: JSONValue) -> String {
        let place = "\(mark["stream"]?.string ?? "?"):\(mark["topic"]?.string ?? "?")"
        var parts: [String] = [place, mark["reason"]?.string ?? "?"]
        switch mark["reason"]?.string {
        case "consent": parts.append("recorded")
        case "exception": parts.append(mark["active"]?.bool == true ? "in effect" : "ended")
        default: if mark["suppressed"]?.bool == false { parts.append("stands no more") }
        }
        for name in ["since", "until", "ref"] {
            if let value = mark[name]?.string { parts.append("\(name) \(value)") }
        }
        return parts.joined(separator: "\t")
    }
}

/// A seal of the history, as nodes name it.
public struct SealHead: Equatable, Sendable {
    /// The first is 1.
    public let number: Int
    /// The SHA-256 of its file, in hexadecimal digits.
    public let hash: String
    /// When nodes were told, RFC 3339.
    public let sealed: String

    init?(_ json: JSONValue) {
        guard let number = json["number"]?.integer, let hash = json["head"]?.string,
            let sealed = json["sealed"]?.string
        else { return nil }
        self.number = Int(number)
        self.hash = hash
        self.sealed = sealed
    }
}

/// What several nodes have stated about one person, together.
public struct PersonReport: Sendable {
    /// Milliseconds that the statements of one report may lie apart.
    private static let spanMillis: UInt64 = 600_000

    let statements: [Statement]
    /// The newest of nodes that have stated nothing as late as the others.
    private let outdated: [Statement]
    /// What happened.
    public let history: PersonHistory

    /// Joins reports about one person: each node's newest, unless another's is far newer.
    public init(_ all: [Statement]) {
        var byNode: [String: Statement] = [:]
        for one in all where one.millis >= (byNode[one.node]?.millis ?? 0) {
            byNode[one.node] = one
        }
        let newest: [Statement] = byNode.values.sorted { $0.node < $1.node }
        let last: UInt64 = newest.map(\.millis).max() ?? 0
        let statements: [Statement] = newest.filter { last - $0.millis <= PersonReport.spanMillis }
        self.statements = statements
        outdated = newest.filter { last - $0.millis > PersonReport.spanMillis }
        var history = PersonHistory()
        for one in statements { history.join(PersonHistory(one.json)) }
        self.history = history
    }

    /// The address, its hash and its tenant.
    public var recipient: String {
        guard let one = statements.first else { return "" }
        return "\(one.word("address")) (tenant \(one.word("tenant")), hash \(one.word("person")))"
    }

    /// When each node stated it, a line each.
    public var dates: [String] {
        let used: [String] = statements.map { "\($0.node) at \($0.at)" }
        return used + outdated.map { "\($0.node) at \($0.at): left out, as others are far newer" }
    }

    /// The marks that some node keeps, a line each.
    public var marks: [String] { Set(statements.flatMap(\.marks).map(Statement.line)).sorted() }

    /// The same records with their members.
    public var records: [ResponseRow] {
        Dictionary(grouping: statements.flatMap(\.marks), by: Statement.line)
            .sorted { $0.key < $1.key }.compactMap { ResponseRow($0.value[0]) }
    }

    /// The domain rules in effect; they are not the recipient's, so only the history has them.
    package var domainRules: [HistoryLine] {
        history.lines.filter { $0.stands && $0.domain != nil }
    }

    /// Nodes that keep marks, and have stated nothing here or could not prove to be up to date.
    public var missing: [String] {
        let fresh = statements.filter { $0.json["fresh"]?.bool == true }.map(\.node)
        return everybody.subtracting(fresh).sorted()
    }

    /// Nodes that keep nothing of the person but marks.
    public var erased: [String] {
        Set(statements.filter { $0.json["erased"]?.bool == true }.map(\.node)).sorted()
    }

    /// Nodes that have not stated that.
    public var unerased: [String] { everybody.subtracting(erased).sorted() }

    /// Whether every node that has answered has erased.
    public var isErasedWhereAsked: Bool { statements.allSatisfy { erased.contains($0.node) } }

    /// Whether a node stores the address itself, and not only its hash.
    public var isAddressStored: Bool {
        statements.contains { $0.json["address_stored"]?.bool == true }
    }

    /// The most messages that a node counts towards the recipient's frequency cap.
    public var cappedMessagesCount: Int {
        Int(statements.compactMap { $0.json["capped_messages"]?.integer }.max() ?? 0)
    }

    /// Whether evidence was left out, for want of the scope.
    public var hidesEvidence: Bool {
        statements.contains { $0.json["evidence_shown"]?.bool == false }
    }

    private var everybody: Set<String> {
        Set(statements.flatMap { $0.names("nodes") + [$0.node] }).union(outdated.map(\.node))
    }
}

/// The statements in the text of a file.
package func statementTexts(in text: String) -> [[UInt8]] {
    text.utf8.split { $0 <= 0x20 }.map { Array($0) }
}
