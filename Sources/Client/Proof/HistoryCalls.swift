// What happened to a person, as several nodes saw it.
//
// Each node tells the changes that came to it one by one. One that was away has the sum of what it
// missed, so all are asked, and a change that two of them tell is one line.

public import Client
package import Wire

/// One change of a person's marks.
public struct HistoryLine: Sendable {
    /// When, RFC 3339; nil where no node knows.
    public let at: String?
    /// The same in milliseconds since 1970; 0 where no node knows.
    public let millis: UInt64
    /// A consent, and not a suppression.
    public let isConsent: Bool
    /// The stream, `*` for all; nil when the node knows its number but not its name.
    public let stream: String?
    /// The topic, `*` for all; nil as above.
    public let topic: String?
    /// Of the mark.
    public let reason: String
    /// Through which door a suppression came.
    public let source: String?
    /// The key, admin or import behind it, such as `key helpdesk`; empty if none is known.
    public let authors: [String]
    /// It still suppresses.
    public let stands: Bool
    /// When it ends by itself, or did.
    public let until: String?
    /// When a consent lifted it; nil where it stands, and where no node knows.
    public let lifted: String?
    /// A consent has lifted it, whether or not some node knows when.
    public let isLifted: Bool
    /// How the person agreed, as one line of JSON.
    public let evidence: String?
    /// What the recipient said about this opt-out.
    public let feedback: String?
    /// A bounce's status code, followed by its meaning in parentheses.
    public let bounceStatus: String?
    /// The campaign in whose message the recipient opted out.
    public let tag: String?
    /// The company that hosts the mailbox, as it was stored with the opt-out.
    public let provider: String?
    /// When an import or a replayed click wrote the suppression, if that is not its date.
    public let written: String?
    /// Whether an import wrote the suppression.
    let isImported: Bool
    /// The domain, if this is a change of a domain rule.
    public let domain: String?
    /// The topics that this suppression no longer stops, and since when if that is known.
    public let exceptions: [(stream: String?, topic: String?, millis: UInt64?)]
    /// The line as a node wrote it, with `nodes`.
    public var json: String { value.text }
    package var value: JSONValue {
        let names = JSONMember(name: "nodes", value: .array(nodes.map { .string($0) }))
        return .object(members + [names])
    }
    private let members: [JSONMember]
    /// The nodes that keep it.
    public fileprivate(set) var nodes: [String]
    fileprivate let name: String
    fileprivate let id: String

    init?(_ json: JSONValue, of node: String) {
        guard let event = json["event"]?.string, let id = json["id"]?.string,
            let reason = json["reason"]?.string
        else { return nil }
        self.reason = reason
        self.id = id
        nodes = [node]
        at = json["at"]?.string
        millis = at.flatMap { Timestamp.parse($0) } ?? 0
        isConsent = event == "lifted"
        stream = json["stream"]?.string
        topic = json["topic"]?.string
        source = json["source"]?.string
        authors = ["key", "admin", "import"].compactMap { kind in
            json[kind]?.string.map { "\(kind) \($0)" }
        }
        stands = json["stands"]?.bool ?? false
        until = json["until"]?.string
        lifted = json["lifted"]?.string
        isLifted = lifted != nil || json["lifted_unseen"]?.bool == true
        evidence = json["evidence"]?.text
        feedback = json["feedback"]?.string
        bounceStatus = json["bounce_status"]?.string.map { (code: String) -> String in
            code + (json["bounce_meaning"]?.string.map { " (\($0))" } ?? "")
        }
        tag = json["tag"]?.string
        provider = json["provider"]?.string
        written = json["written"]?.string
        isImported = json["import"] != nil || source == "import"
        members = json.members ?? []
        domain = json["domain"]?.string
        exceptions = (json["exceptions"]?.array ?? []).map { one in
            let millis: UInt64? = one["at"]?.string.flatMap { Timestamp.parse($0) }
            return (one["stream"]?.string, one["topic"]?.string, millis)
        }
        name = "\(id) \(event) \(stream ?? "") \(topic ?? "") \(reason) \(domain ?? "")"
    }

    /// Its record, without exceptions.
    func record(until: String?) -> NamedRecord {
        NamedRecord(stream: stream, topic: topic, reason: reason, until: until)
    }

    /// Whether this says more than the same line of another node, which heard of a consent later or
    /// not at all.
    fileprivate func isFuller(than other: HistoryLine) -> Bool { fullness > other.fullness }

    /// Sorts as a node does: by time, then by the write ID, whose last part is a decimal number.
    fileprivate var order: (UInt64, Substring, Int, String) {
        (millis, id[..<(id.lastIndex(of: "-") ?? id.endIndex)], id.utf8.count, name)
    }

    private var fullness: (Int, Int, Int) {
        let known: Int = (lifted == nil ? 0 : 4) + (stands ? 0 : 2) + (evidence == nil ? 0 : 1)
        let dated: Int = exceptions.count { $0.millis != nil }
        let texts: Int = feedback == nil && bounceStatus == nil ? 0 : 1
        return (known * 2 + texts, exceptions.count + dated, authors.count)
    }
}

/// All that is known of what happened to a person.
public struct PersonHistory: Sendable {
    /// In order of time.
    public private(set) var lines: [HistoryLine] = []
    /// From here on some node has seen every change; nil where none can say.
    public private(set) var wholeSince: String?

    /// What ended before this may have expired; nil where the tenant keeps all of it.
    public private(set) var expiredBefore: String?

    /// The last erasure: what happened before its end may be gone.
    public var erasure: HistoryLine? {
        let all: [HistoryLine] = lines.filter { !$0.isConsent && $0.reason == "erasure" }
        return all.last { $0.stands } ?? all.last
    }

    /// Whether an erasure may have taken what stood at a moment.
    func isErased(atMillis millis: UInt64) -> Bool {
        guard let erasure else { return false }
        guard let end = erasure.lifted.flatMap({ Timestamp.parse($0) }) else { return true }
        return millis < end
    }

    /// The records that some node says it lacks changes of, with the ID of a missing write.
    private var incomplete: [(record: NamedRecord, id: String?)] = []

    /// Whether a limit has kept out changes, and not only repeats.
    public var isTruncated: Bool { incomplete.contains { $0.id == nil } }

    /// The records whose state at a moment may depend on a change that no node has told.
    func incompleteRecords(atMillis millis: UInt64) -> [NamedRecord] {
        let isWhole: Bool = millis >= wholeSince.flatMap(Timestamp.parse) ?? .max
        return incomplete.filter { one in
            guard let id = one.id else { return true }
            return !isWhole && !lines.contains { !$0.isConsent && $0.id == id }
        }.map(\.record)
    }

    /// Nothing yet.
    public init() {}

    /// What one node has answered, or stated.
    init(_ json: JSONValue) {
        let node: String = json["node"]?.string ?? "?"
        lines = json["history"]?.array?.compactMap { HistoryLine($0, of: node) } ?? []
        wholeSince = json["whole_since"]?.string
        expiredBefore = json["expired_before"]?.string
        incomplete = (json["incomplete"]?.array ?? []).map { (NamedRecord($0), $0["id"]?.string) }
    }

    /// Adds what another node tells.
    public mutating func join(_ other: PersonHistory) {
        for line in other.lines {
            guard let at = lines.firstIndex(where: { $0.name == line.name }) else {
                lines.append(line)
                continue
            }
            let nodes: [String] = Set(lines[at].nodes + line.nodes).sorted()
            if line.isFuller(than: lines[at]) { lines[at] = line }
            lines[at].nodes = nodes
        }
        lines.sort { $0.order < $1.order }
        incomplete += other.incomplete
        // Both are RFC 3339 in UTC with the same digits.
        wholeSince = [wholeSince, other.wholeSince].compactMap { $0 }.min()
        expiredBefore = [expiredBefore, other.expiredBefore].compactMap { $0 }.max()
    }
}

extension QuellClient {
    /// What this node has seen happen to a person.
    public func history(
        address: String,
        isDomain: Bool = false
    ) throws(ClientError) -> PersonHistory {
        let query: [(StaticString, String)] = [(isDomain ? "domain" : "address", address)]
        let json = try ask(Request(.get, "/v1/history", query: query))
        let history = PersonHistory(json)
        guard history.lines.count == json["history"]?.array?.count else {
            throw unexpected("history")
        }
        return history
    }
}
