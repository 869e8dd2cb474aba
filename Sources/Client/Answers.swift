// What calls give back: the fields that a program acts on, and the node's own line of JSON.
//
// Fields are read by name and the rest is left alone, so an answer of a newer node is still read. A
// missing field that decides something makes the whole answer malformed; one that only informs is
// nil.

public import Suppression
package import Wire

/// May one message be sent?
public struct CheckResult: Equatable, Sendable {
    /// Only `.allow` means send.
    public let decision: Decision
    /// The winning reason of a deny, such as `unsubscribe`; `invalid` for a malformed address.
    public let reason: String?
    /// Since when, RFC 3339.
    public let since: String?
    /// When to ask again, RFC 3339, where a function withholds the message until then.
    public let notBefore: String?
    /// The check function that denied or postponed the message.
    public private(set) var rule: String?
    /// That function's reason, or Quell's, such as `frequency_cap`; nil if it gave none.
    public private(set) var ruleReason: String?

    /// Positively allowed; anything else means do not send.
    public var mayBeSent: Bool { decision == .allow }
    /// The node could tell; otherwise ask again later.
    public var isKnown: Bool { decision != .unknown }
    /// `allow`, `deny` or `unknown`.
    public var word: String { decision.name }

    /// The node could tell, and asking again later changes nothing by itself.
    public var isFinal: Bool { isKnown && notBefore == nil }

    static let unknown = CheckResult(decision: .unknown, reason: nil, since: nil)
    /// Nobody was asked yet.
    public static let unasked = unknown
    /// A list of people to write to says itself that this one has left.
    public static let stoppedInList = CheckResult(decision: .deny, reason: "list", since: nil)

    /// What holds for somebody with several addresses: a stop of one is a stop of all.
    ///
    /// - Parameter results: one for each; none is unknown.
    /// - Returns: the first that denies, else one that is not known, else an allow.
    public static func worst(of results: some Collection<CheckResult>) -> CheckResult {
        results.first { $0.decision == .deny } ?? results.first { !$0.isKnown } ?? results.first
            ?? .unknown
    }

    init(decision: Decision, reason: String?, since: String?, notBefore: String? = nil) {
        self.notBefore = notBefore
        self.decision = decision
        self.reason = reason
        self.since = since
    }

    /// Anything but the two words that we know is `.unknown`.
    init(_ json: JSONValue) {
        let word = json["decision"]?.string ?? ""
        let known: [Decision] = [.allow, .deny]
        decision = known.first { $0.name == word } ?? .unknown
        reason = json["reason"]?.string
        since = json["since"]?.string
        notBefore = json["not_before"]?.string
        rule = json["rule"]?.string
        ruleReason = json["rule_reason"]?.string
    }
}

/// The answer to a check; usable without looking at the failure, because then all is unknown.
public struct CheckAnswer: Sendable {
    /// Exactly one for each address asked, in order.
    public internal(set) var results: [CheckResult]
    /// Why some or all are unknown; nil when every address was answered.
    public internal(set) var failure: ClientError?
    /// Age of the node's proof of freshness; nil when it has none.
    public internal(set) var stalenessMillis: Int64?
    /// The node that answered.
    public internal(set) var node: String?
}

/// A suppression that is durable.
public struct Suppressed: Sendable {
    /// Opaque; names this very write.
    public let id: String
    /// `quorum` or `local`.
    public let durability: String
    /// When the mark ends by itself, RFC 3339; nil for never.
    public let until: String?
    /// What the caller may not expect: mail that goes on all the same.
    public let note: String?
    /// What `quell verify` checks, where it was asked for.
    public let receipt: String?
    /// The node's answer as one line of JSON.
    public let json: String
    /// The record stops all marketing mail, whichever stream the request named.
    package var stopsAllMarketing: Bool = false
}

/// What became of a consent.
public enum ConsentOutcome: Sendable {
    /// It lifted `count` that stood before, and `left` still stands; `json` is the node's answer.
    case covered(count: Int, left: [String], json: String)
    /// It lifted nothing: it must name what it lifts, and these ids are what stands now.
    case idsNeeded([String])
}

/// Rows, and the node's answer as one line of JSON.
public struct Listing<Row: Sendable>: Sendable {
    /// One row an element.
    public let rows: [Row]
    /// The node's answer as one line of JSON.
    public let json: String
    /// The recipient hash, if the rows are about one address.
    package var recipient: String?

    package init(rows: [Row], json: String) {
        self.rows = rows
        self.json = json
    }
}

/// One mark of a person.
public struct ShownMark: Sendable {
    /// The stream, `*` for all; nil when the node knows its number but not its name.
    public let stream: String?
    /// The topic, `*` for all; nil as above.
    public let topic: String?
    /// Why.
    public let reason: String
    /// Whether it suppresses now, or was lifted.
    public let isSuppressed: Bool
    /// Since when, RFC 3339.
    public let since: String?
    /// When it ends by itself, or did, RFC 3339; nil for never.
    public let until: String?
    /// What a consent must name to lift it.
    public let ids: [String]
    /// Through which door it came.
    public let source: String?
    /// What the sender calls the person; nil where it has not said.
    public let ref: String?
    /// The consents that lifted it: when, RFC 3339 or nil, and the evidence as one line of JSON.
    public let consents: [(at: String?, evidence: String)]
    /// The domain of a domain rule; nil for a recipient's own record.
    public let domain: String?
    /// Whether an exception overrides its wider record now; nil for any other record.
    public let isActive: Bool?

    init?(_ json: JSONValue) {
        guard let reason = json["reason"]?.string, let isSuppressed = json["suppressed"]?.bool,
            let ids = json["ids"]?.array
        else { return nil }
        self.reason = reason
        self.isSuppressed = isSuppressed
        self.ids = ids.compactMap(\.string)
        stream = json["stream"]?.string
        topic = json["topic"]?.string
        since = json["since"]?.string
        until = json["until"]?.string
        source = json["source"]?.string
        ref = json["ref"]?.string
        domain = json["domain"]?.string
        isActive = json["active"]?.bool
        consents = (json["consents"]?.array ?? []).map {
            (at: $0["at"]?.string, evidence: ($0["evidence"] ?? .null).text)
        }
    }
}

/// An unsubscribe link and the two headers that carry it.
public struct Link: Sendable {
    /// The sealed token inside the URL.
    public let token: String
    /// What a person opens.
    public let url: String
    /// Value of `List-Unsubscribe`.
    public let listUnsubscribe: String
    /// Value of `List-Unsubscribe-Post`.
    public let listUnsubscribePost: String
    /// All fields for the header of the message, these two first.
    public let headers: [(name: String, value: String)]
    /// The sender of the envelope; nil where the cluster reads no mail.
    public let returnPath: String?

    init?(_ json: JSONValue) {
        guard let token = json["token"]?.string, let url = json["url"]?.string,
            let headers = json["headers"], let fields = headers.members,
            let listUnsubscribe = headers["List-Unsubscribe"]?.string,
            let listUnsubscribePost = headers["List-Unsubscribe-Post"]?.string
        else { return nil }
        self.token = token
        self.url = url
        self.listUnsubscribe = listUnsubscribe
        self.listUnsubscribePost = listUnsubscribePost
        self.headers = fields.map { (name: $0.name, value: $0.value.string ?? "") }
        returnPath = json["return_path"]?.string
    }
}

/// How one node sees another.
public struct PeerStatus: Sendable {
    /// Its name.
    public let name: String
    /// `alive`, `suspect`, `unreachable`, `left` or `evicted`.
    public let state: String
    /// Round trip; nil when not measured.
    public let roundTripMillis: Double?
    /// Writes that it does not hold yet; nil when not known.
    public let behind: Int64?

    init?(_ json: JSONValue) {
        guard let name = json["name"]?.string, let state = json["state"]?.string else { return nil }
        self.name = name
        self.state = state
        roundTripMillis = json["rtt_ms"]?.double
        behind = json["behind"]?.integer
    }
}

/// How far a node is on its way into the cluster.
public struct JoinStatus: Sendable {
    /// Of the writes that the others held when it came, in percent.
    public let percent: Int64
    /// How many writes that were.
    public let of: Int64
    /// Bytes of pages a second.
    public let bytesPerSecond: Int64
    /// Nodes whose marks were compared with its own.
    public let compared: Int64

    init?(_ json: JSONValue?) {
        guard let json, let percent = json["percent"]?.integer, let of = json["of"]?.integer
        else { return nil }
        self.percent = percent
        self.of = of
        bytesPerSecond = json["bytes_per_second"]?.integer ?? 0
        compared = json["compared"]?.integer ?? 0
    }
}

/// How a node is (DESIGN 10.5).
public struct NodeStatus: Sendable {
    /// Its name.
    public let name: String
    /// Its number, for ever.
    public let nodeID: String
    /// `voter`, `learner` or `edge`.
    public let role: String
    /// Its failure domain.
    public let zone: String
    /// Whether it serves.
    public let isReady: Bool
    /// What is against sending requests there; nil for nothing.
    public let why: String?
    /// Whether it will stay unready until an operator follows `quell recover`.
    package let needsRecovery: Bool
    /// It holds the marks of those who are asked about, for seconds, and is no member.
    public let isCache: Bool
    /// The others have ruled it out.
    public let isEvicted: Bool
    /// Whether it may say allow.
    public let isLeaseValid: Bool
    /// Age of its proof of freshness; nil when it has none.
    public let stalenessMillis: Int64?
    /// Marks that it holds.
    public let marksCount: Int64?
    /// Equal sets of marks have equal digests; nil when the node computes none.
    public let digest: String?
    /// Own writes that no majority of voters is known to hold; nil when the node does not say.
    public let owed: Int64?
    /// Domains whose hard bounces it puts on probation.
    public let probationsCount: Int64
    /// How far it is on its way into the cluster; nil when it is a part of it.
    public let joining: JoinStatus?
    /// The others, as it sees them.
    public let peers: [PeerStatus]
    /// The problems that it sees in the cluster.
    package let findings: [HealthRow]
    /// Facts about the cluster that are no problems.
    package let notes: [HealthRow]
    /// How many more voters may fail; nil if the node cannot tell.
    package let toleratedFailures: Int64?
    /// The node's answer as one line of JSON.
    public var json: String { value.text }
    package let value: JSONValue

    init?(_ json: JSONValue) {
        guard let name = json["name"]?.string, let isReady = json["ready"]?.bool,
            let isLeaseValid = json["lease"]?["valid"]?.bool,
            let marksCount = json["marks"]?["count"]
        else { return nil }
        self.name = name
        self.isReady = isReady
        why = json["why"]?.string
        needsRecovery = json["why_code"]?.string == ErrorCode.needsRecovery.rawValue
        isCache = json["holds"]?.string == "cache"
        isEvicted = json["evicted"]?.bool ?? false
        self.isLeaseValid = isLeaseValid
        self.marksCount = marksCount.integer
        nodeID = json["node_id"]?.string ?? ""
        role = json["role"]?.string ?? ""
        zone = json["zone"]?.string ?? ""
        stalenessMillis = json["lease"]?["staleness_ms"]?.integer
        digest = json["marks"]?["digest"]?.string
        owed = json["owed"]?.integer
        probationsCount = json["probations"]?.integer ?? 0
        joining = JoinStatus(json["joining"])
        findings = json["findings"]?.array?.map(HealthRow.init) ?? []
        notes = json["notes"]?.array?.map(HealthRow.init) ?? []
        toleratedFailures = json["tolerated_failures"]?.integer
        peers = (json["peers"]?.array ?? []).compactMap(PeerStatus.init)
        value = json
    }
}
