// Which messages went out after an opt-out: a log of sent mail beside what is stored.
//
//     log ──► digests of its addresses        POST /v1/people, 10,000 at a time
//     every mark of the tenant                GET /v1/export, as it comes
//         the oldest that stands is older than the message    it should not have been sent
//         some mark is there, and does not tell               GET /v1/history, for that person
//
// Most people in a log have no mark, and of most others the mark tells. What is left are those who
// opted out later than the message, in whose history an earlier opt-out may stand.

public import Client
internal import ClientBulk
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
    /// The position of the message in the audit.
    fileprivate let index: Int
}

/// What is asked of an audit.
public struct AuditRules: Sendable {
    /// Of messages whose row names none.
    public var stream: String?
    /// The same.
    public var topic: String?
    /// Streams that carry receipts and the like, besides those that the node calls transactional.
    public var transactional: Set<String> = []
    /// Milliseconds behind an opt-out in which a message may still go out.
    public var graceMillis: UInt64 = 60_000
    /// Of each message that should not have been sent, the oldest opt-out is looked for.
    public var measuresDelays: Bool = false

    /// The usual ones.
    public init() {}

    /// Milliseconds since 1970 of a time in RFC 3339; nil for other text.
    package static func millis(_ time: String) -> UInt64? { Timestamp.parse(time) }
}

/// Some of a log's messages, and what is wrong with them.
public struct SentAudit {
    private struct Entry {
        let person: Recipient
        let message: Int
        /// Which of its addresses.
        let address: Int
    }

    private var rules: AuditRules
    private var messages: [SentMessage] = []
    private var entries: [Entry] = []
    /// Entries that their marks do not settle.
    private var open: Set<Int> = []
    /// Rows that have no address that a node takes.
    public private(set) var invalidCount = 0
    /// Why nobody can say whether a message was in order.
    private var doubts: [Int: String] = [:]
    /// What was found.
    public private(set) var findings: [AuditFinding] = []
    /// Messages that it was found of.
    private var found: Set<Int> = []
    /// Of those, since when the oldest opt-out stood; a bounce is none.
    private var optedOut: [Int: UInt64] = [:]

    /// Messages on a topic that their recipient took back at some time; only history can judge.
    private var excepted: Set<Int> = []
    /// For each of those, the stream, topic and reason of each record with such an exception.
    private var overridden: [Int: Set<[String?]>] = [:]
    /// The entries whose marks alone led to a finding, by message.
    private var settled: [Int: [Int]] = [:]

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

    /// Keeps one row for each message that went out; call it before `identify`.
    ///
    /// An event log has one row when the provider takes a message, and another for the outcome.
    /// - Returns: how many rows were dropped.
    public mutating func mergeEvents(of log: SentLog) -> Int {
        let before: Int = messages.count
        messages.removeAll {
            $0.event == .accepted && $0.key.map(log.rejectedKeys.contains) == true
        }
        let sent: Set<Int> = Set(
            messages.lazy.filter { $0.event == .accepted || $0.event == .sent }.compactMap(\.key)
        )
        messages.removeAll { $0.event == .delivered && $0.key.map(sent.contains) == true }
        return before - messages.count
    }

    /// Counts the messages without a finding that may be older than the history.
    ///
    /// An opt-out that was removed before `start` has left no trace. With `doubting`, such messages
    /// count as not judged.
    public mutating func countMessages(before start: UInt64, doubting: Bool) -> Int {
        let old: [Int] = messages.indices.filter {
            messages[$0].millis.lowerBound < start && !found.contains($0)
        }
        for nth in old where doubting && doubts[nth] == nil {
            doubts[nth] = "it is older than the tenant's history, so the audit cannot tell"
        }
        return old.count
    }

    /// Somebody in the log who has an address.
    public var somebody: String? { entries.first.map { address(of: $0) } }

    private func address(of entry: Entry) -> String {
        messages[entry.message].addresses[entry.address]
    }

    /// Messages that could not be judged, by line.
    public var unjudged: [(line: Int, why: String)] {
        doubts.filter { !found.contains($0.key) }.map { (messages[$0.key].line, $0.value) }
            .sorted { $0.line < $1.line }
    }

    /// Asks how marks name the people of the messages.
    public mutating func identify(_ client: QuellClient) throws(ClientError) {
        try doubtUnknownLists(client)
        let asked: [(message: Int, address: Int)] = messages.indices.flatMap { nth in
            messages[nth].addresses.indices.map { (nth, $0) }
        }
        entries.reserveCapacity(asked.count)
        var isNamed = [Bool](repeating: false, count: messages.count)
        for start in stride(from: 0, to: asked.count, by: ClientLimits.batchAddressesCount) {
            let some = asked[start...].prefix(ClientLimits.batchAddressesCount)
            let people = try client.hashes(some.map { messages[$0.message].addresses[$0.address] })
            for (place, hashes) in zip(some, people) {
                for person in hashes.compactMap(recipient) {
                    isNamed[place.message] = true
                    entries.append(
                        Entry(person: person, message: place.message, address: place.address)
                    )
                }
            }
        }
        for nth in messages.indices where !isNamed[nth] {
            invalidCount += 1
            doubts[nth] = "it has no valid address"
        }
        entries.sort { $0.person < $1.person }
    }

    /// A list that no node knows matches no mark, and would pass for a clean log.
    private mutating func doubtUnknownLists(_ client: QuellClient) throws(ClientError) {
        var isKnown: [[String]: Bool] = [:]
        for (nth, message) in messages.enumerated() {
            let list = [message.stream ?? rules.stream ?? "", message.topic ?? rules.topic ?? "*"]
            if isKnown[list] == nil {
                isKnown[list] = true
                do throws(ClientError) {
                    if try client.isTransactional(stream: list[0], topic: list[1]) {
                        rules.transactional.insert(list[0])
                    }
                } catch {
                    // What the caller has named is the caller's mistake.
                    guard case .refused(let status, _, _) = error, status == 404 || status == 400,
                        message.stream ?? message.topic != nil
                    else { throw error }
                    isKnown[list] = false
                }
            }
            guard isKnown[list] == false else { continue }
            let name = list.joined(separator: ":").prefix(130).debugDescription
            doubts[nth] = "no node knows the stream and topic \(name)"
        }
    }

    /// Compares with every row that a node exports.
    package mutating func compare(withExportOf client: QuellClient) throws(ClientError) {
        var audit: SentAudit = self
        var line: [UInt8] = []
        var fault: ClientError?
        try client.export(matchesAll: true, includesExceptions: true) { bytes in
            guard fault == nil else { return }
            var start: Int = 0
            while let end = bytes[start...].firstIndex(of: 0x0a) {
                line += bytes[start..<end]
                do throws(ClientError) { try audit.compare(line) } catch {
                    fault = error
                    return
                }
                line.removeAll(keepingCapacity: true)
                start = end + 1
            }
            line += bytes[start...]
        }
        if let fault { throw fault }
        self = audit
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
        guard at < entries.count, entries[at].person == person else { return }
        let record = NamedRecord(json)
        while at < entries.count, entries[at].person == person {
            let (entry, nth) = (at, entries[at].message)
            at += 1
            let message = messages[nth]
            let mail: NamedMail = self.mail(of: message)
            guard mail.isStopped(by: record) else { continue }
            if reason == "exception" {
                let wide: [String?] = [
                    json["overrides_stream"]?.string, "*", json["overrides_reason"]?.string,
                ]
                overridden[nth, default: []].insert(wide)
                retract(nth)
                open.insert(entry)
                continue
            }
            // An import's date may be older than a consent.
            let since = json["stopped_since"]?.string ?? json["since"]?.string
            if json["suppressed"]?.bool == true, let since, let start = Timestamp.parse(since),
                start + rules.graceMillis < message.millis.lowerBound, !excepted.contains(nth),
                mail.isStopped(by: record, atMillis: message.millis.upperBound)
            {
                note(nth, reason, since, millis: start)
                settled[nth, default: []].append(entry)
                if rules.measuresDelays { open.insert(entry) }
            } else {
                open.insert(entry)
            }
        }
    }

    /// Leaves a message to history, whatever the marks so far have said about it.
    private mutating func retract(_ nth: Int) {
        excepted.insert(nth)
        open.formUnion(settled.removeValue(forKey: nth) ?? [])
        optedOut[nth] = nil
        guard found.remove(nth) != nil else { return }
        // Rows come in order of recipient, so the finding is among the last.
        if let at = findings.lastIndex(where: { $0.index == nth }) { findings.remove(at: at) }
    }

    /// People whose marks do not tell, with their messages.
    public func undecided() -> [String: [Int]] {
        var people: [String: [Int]] = [:]
        for at in open where rules.measuresDelays || !found.contains(entries[at].message) {
            people[address(of: entries[at]), default: []].append(entries[at].message)
        }
        return people
    }

    /// Judges messages by what happened to their person; `isWhole` where every node has told it.
    public mutating func judge(_ nths: [Int], by history: PersonHistory, isWhole: Bool) {
        let expired = history.expiredBefore.flatMap { Timestamp.parse($0) } ?? 0
        for nth in nths {
            let message = messages[nth]
            let (earliest, latest) = (message.millis.lowerBound, message.millis.upperBound)
            // What a node knows that was not reached may be the opt-out.
            if !isWhole { doubts[nth] = "not every node was reached" }
            if earliest < expired { doubts[nth] = "what stood then may have expired" }
            if history.isErased(atMillis: earliest) { doubts[nth] = "its person was erased" }
            let mail: NamedMail = self.mail(of: message)
            let incomplete: [NamedRecord] = history.incompleteRecords(atMillis: earliest)
            if doubts[nth] == nil, incomplete.contains(where: { mail.isStopped(by: $0) }) {
                doubts[nth] = "the recipient's history is incomplete, and may lack an opt-out"
            }
            // Erasure and retention delete the time at which an exception began.
            let mayLackTimes: Bool = earliest < expired || history.isErased(atMillis: earliest)
            let undated: Set<[String?]> = mayLackTimes ? overridden[nth] ?? [] : []
            for line in history.lines where !line.isConsent {
                if undated.contains([line.stream, line.topic, line.reason]) { continue }
                let consent: UInt64 = history.interruption(of: line) ?? .max
                let since: UInt64 = earliest < consent ? line.millis : line.writtenMillis
                let start = since + rules.graceMillis
                guard start < latest,
                    line.stops(mail, atMillis: max(start, earliest), surely: false)
                else { continue }
                let isPresent: Bool = !line.stands && history.outlasts(line, millis: latest)
                if start < earliest, latest < consent || earliest >= consent,
                    line.stops(mail, atMillis: latest, surely: true, isPresent: isPresent)
                {
                    let time: String? = earliest < consent ? line.at : line.written
                    note(nth, line.reason, time ?? "an unknown time", millis: since)
                } else if line.hasUndatedEnd {
                    doubts[nth] = "nobody knows when an opt-out was lifted"
                } else {
                    doubts[nth] = "its time is not exact enough; add the hour, or pass --zone"
                }
            }
        }
    }

    /// How many messages went out later than a deadline allows.
    ///
    /// A message whose time zone is not known is counted in UTC, or with `inAnyZone` if it is late
    /// in some zone.
    public func lateCount(_ deadline: OptOutDeadline, inAnyZone: Bool = false) -> Int {
        // Every other zone has the date of one of these.
        let unknown: [Int] = inAnyZone ? [-12 * 60, 0, 14 * 60] : [0]
        let grace: UInt64 = rules.graceMillis
        return optedOut.count { nth, since in
            let zones: [Int] = messages[nth].zoneMinutes.map { [$0] } ?? unknown
            return zones.contains { zone in
                let end = deadline.end(after: since, graceMillis: grace, zoneMinutes: zone)
                return messages[nth].millis.upperBound > end
            }
        }
    }

    private mutating func note(_ nth: Int, _ reason: String, _ since: String, millis: UInt64) {
        if case .unclear(let column) = messages[nth].event {
            doubts[nth] =
                "its `\(column)` does not show that a message was sent at this time; select the "
                + "sent messages with --only '\(column)=VALUE'"
            return
        }
        if reason != Reason.hardBounce.name, reason != Reason.softBounce.name {
            optedOut[nth] = min(optedOut[nth] ?? .max, millis)
        }
        // Two marks of one person may both forbid it.
        guard found.insert(nth).inserted else { return }
        findings.append(
            AuditFinding(message: messages[nth], reason: reason, since: since, index: nth)
        )
    }

    /// A message without a topic is any mail of its stream, as in a check.
    private func mail(of message: SentMessage) -> NamedMail {
        let stream: String = message.stream ?? rules.stream ?? "*"
        return NamedMail(
            stream: stream,
            topic: message.topic ?? rules.topic ?? "*",
            isTransactional: rules.transactional.contains(stream)
        )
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
    /// Whether a stream, even a deleted one, is transactional; throws for an unknown name.
    fileprivate func isTransactional(stream: String, topic: String) throws(ClientError) -> Bool {
        let anybody: [String] = ["audit@example.com"]
        let json: JSONValue = try ask(
            Request(post: "/v1/people") { json in
                json.field("stream", stream)
                json.field("topic", topic)
                json.strings("addresses", anybody[...])
            }
        )
        if let name = json["class"]?.string { return name == StreamClass.transactional.name }
        // The name is unknown; asking for a link gets the node's error.
        _ = try links(stream: stream, topic: topic, addresses: anybody)
        return false
    }
}
