// Which messages went out after an opt-out: a log of sent mail beside what is stored.
//
//     log ──► digests of its addresses        POST /v1/people, 10,000 at a time
//     every mark of the tenant                GET /v1/export, as it comes
//         the oldest that stands is older than the message    it should not have been sent
//         some mark is there, and does not tell               GET /v1/history, for that person
//
// Most people in a log have no mark, and of most others the mark tells. What is left are those who
// opted out later than the message, in whose history an earlier opt-out may stand.

internal import Suppression
internal import Wire

/// A message that should not have been sent.
public struct AuditFinding: Sendable {
    /// It.
    public let message: SentMessage
    /// Why not.
    public let reason: String
    /// Since when, RFC 3339.
    public let since: String
}

/// What is asked of an audit.
public struct AuditRules: Sendable {
    /// Of messages whose row names none.
    public var stream: String?
    /// The same.
    public var topic: String?
    /// Streams that carry receipts and the like, which an unsubscribe does not stop.
    public var transactional: Set<String> = []
    /// Milliseconds behind an opt-out in which a message may still go out.
    public var graceMillis: UInt64 = 60_000
    /// Of each message that should not have been sent, the oldest opt-out is looked for.
    public var measuresDelays: Bool = false

    /// The usual ones.
    public init() {}
}

/// Some of a log's messages, and what is wrong with them.
public struct SentAudit {
    private struct Entry {
        let person: Recipient
        let message: Int
    }

    private let rules: AuditRules
    private var messages: [SentMessage] = []
    private var entries: [Entry] = []
    /// Messages by what may be wrong with them: they are looked at once.
    private var open: Set<Int> = []
    /// Rows that are no address: nobody can have been written to there.
    public private(set) var invalidCount = 0
    /// What was found.
    public private(set) var findings: [AuditFinding] = []
    /// Messages that it was found of.
    private var found: Set<Int> = []
    /// Of those, since when the oldest opt-out stood; a bounce is none.
    private var optedOut: [Int: UInt64] = [:]

    /// Begins with nothing.
    public init(_ rules: AuditRules) { self.rules = rules }

    /// How many wait to be judged.
    public var count: Int { messages.count }

    /// Takes a message.
    ///
    /// - Throws: `.malformedAnswer` for one whose stream nobody names.
    public mutating func add(_ message: SentMessage) throws(ClientError) {
        guard message.stream ?? rules.stream != nil else {
            throw .malformedAnswer(
                "line \(message.line) of the log names no stream; pass --stream for such rows"
            )
        }
        messages.append(message)
    }

    /// Somebody in the log who has an address.
    public var somebody: String? { entries.first.map { messages[$0.message].address } }

    /// Asks how marks name the people of the messages.
    public mutating func identify(_ client: QuellClient) throws(ClientError) {
        // A list that no node knows matches no mark, and would pass for a clean log.
        let lists = Set(
            messages.map { message -> [String] in
                [message.stream ?? rules.stream ?? "", message.topic ?? rules.topic ?? "*"]
            }
        )
        for list in lists {
            _ = try client.links(stream: list[0], topic: list[1], addresses: ["audit@example.com"])
        }
        entries = []
        entries.reserveCapacity(messages.count)
        invalidCount = 0
        var start = 0
        while start < messages.count {
            let end = min(start + ClientLimits.batchAddressesCount, messages.count)
            let people = try client.people(messages[start..<end].map(\.address))
            for (nth, person) in people.enumerated() {
                guard let person = person.flatMap(recipient) else {
                    invalidCount += 1
                    continue
                }
                entries.append(Entry(person: person, message: start + nth))
            }
            start = end
        }
        entries.sort { $0.person < $1.person }
    }

    /// Compares with a row of an export.
    ///
    /// - Throws: `.malformedAnswer` for what is none.
    public mutating func compare(_ row: [UInt8]) throws(ClientError) {
        let json: JSONValue
        do { json = try JSONValue(parsing: row) } catch {
            throw .malformedAnswer("a row of the export is no JSON")
        }
        guard let person = json["recipient"]?.string.flatMap(recipient),
            let reason = json["reason"]?.string
        else {
            throw .malformedAnswer("a row of the export names nobody")
        }
        var at = first(of: person)
        while at < entries.count, entries[at].person == person {
            let nth = entries[at].message
            at += 1
            let message = messages[nth]
            let (stream, topic) = (json["stream"]?.string, json["topic"]?.string)
            guard concerns(stream, topic, reason, message) else { continue }
            let since = json["since"]?.string
            if json["suppressed"]?.bool == true, let since, let start = Timestamp.parse(since),
                start + rules.graceMillis < message.millis
            {
                note(nth, reason, since, millis: start)
                if rules.measuresDelays { open.insert(nth) }
            } else {
                open.insert(nth)
            }
        }
    }

    /// People whose marks do not tell, with their messages.
    public func undecided() -> [String: [Int]] {
        var people: [String: [Int]] = [:]
        for nth in rules.measuresDelays ? open : open.subtracting(found) {
            people[messages[nth].address, default: []].append(nth)
        }
        return people
    }

    /// Judges messages by what happened to their person.
    ///
    /// - Returns: how many of them cannot be judged, because nobody knows when something was
    ///   lifted, or an erasure has taken what stood then.
    public mutating func judge(_ nths: [Int], by history: PersonHistory) -> Int {
        var unknownCount = 0
        for nth in nths {
            let message = messages[nth]
            var isUnknown = history.isErased(atMillis: message.millis)
            for line in history.lines where !line.isConsent {
                guard concerns(line.stream, line.topic, line.reason, message),
                    line.millis + rules.graceMillis < message.millis
                else { continue }
                if let end = line.lifted ?? line.until {
                    if Timestamp.parse(end).map({ $0 <= message.millis }) ?? true { continue }
                } else if !line.stands {
                    isUnknown = true
                    continue
                }
                note(nth, line.reason, line.at ?? "an unknown time", millis: line.millis)
            }
            if isUnknown, !found.contains(nth) { unknownCount += 1 }
        }
        return unknownCount
    }

    /// How many messages went out later than a deadline allows.
    public func lateCount(_ deadline: OptOutDeadline) -> Int {
        optedOut.count { nth, since in
            messages[nth].millis > deadline.end(after: since, graceMillis: rules.graceMillis)
        }
    }

    private mutating func note(_ nth: Int, _ reason: String, _ since: String, millis: UInt64) {
        if reason != Reason.hardBounce.name, reason != Reason.softBounce.name {
            optedOut[nth] = min(optedOut[nth] ?? .max, millis)
        }
        // Two marks of one person may both forbid it.
        guard found.insert(nth).inserted else { return }
        findings.append(AuditFinding(message: messages[nth], reason: reason, since: since))
    }

    /// Whether a mark stops mail like this message, as a check would answer: a message without a
    /// topic is any mail of its stream.
    private func concerns(
        _ stream: String?,
        _ topic: String?,
        _ reason: String,
        _ message: SentMessage
    ) -> Bool {
        guard let sent = message.stream ?? rules.stream else { return false }
        let isTransactional = rules.transactional.contains(sent)
        // What this version does not know stops everything.
        let stops = Reason(named: reason)?.blocks(isTransactional ? .transactional : .marketing)
        guard stops ?? true, stream == nil || stream == "*" || stream == sent else { return false }
        guard let list = message.topic ?? rules.topic, list != "*" else { return true }
        return topic == nil || topic == "*" || topic == list
    }

    /// The first entry of a person.
    private func first(of person: Recipient) -> Int {
        var (low, high) = (0, entries.count)
        while low < high {
            let middle = (low + high) / 2
            if entries[middle].person < person { low = middle + 1 } else { high = middle }
        }
        return low
    }
}

/// The digest that 32 hexadecimal digits are.
private func recipient(_ text: String) -> Recipient? {
    guard text.utf8.count == 32, let high = UInt64(text.prefix(16), radix: 16),
        let low = UInt64(text.suffix(16), radix: 16)
    else { return nil }
    return Recipient(high: high, low: low)
}

extension QuellClient {
    /// How marks name these people, in order; nil for what is no address.
    ///
    /// It takes 1 to `ClientLimits.batchAddressesCount` of them.
    public func people(_ addresses: [String]) throws(ClientError) -> [String?] {
        let json = try ask(
            Request(post: "/v1/people") { $0.strings("addresses", addresses[...]) }
        )
        guard let people = json["people"]?.array, people.count == addresses.count else {
            throw unexpected("person for each address")
        }
        return people.map(\.string)
    }
}
