// A cache node's entry for one recipient, with the checks that wait for it.
//
// The cache node creates an entry when it asks an upstream node for a recipient's records (a
// lookup), and fills it from the answer. If a check needs an expired entry, the node repeats the
// lookup.
//
// An entry expires after 2 s, at the staleness bound, or when notifications may have been lost. It
// stores records instead of verdicts, so it serves every stream, topic and class. Answers and
// notifications are merged into the records, so their order does not matter.

import Suppression

/// The merged records of one recipient.
struct PersonMarks: Equatable, Sendable {
    /// The recipient's records, in an array because most recipients have at most one.
    private(set) var marks: [(key: MarkKey, mark: Mark)] = []
    /// The keys of the records that the upstream node's latest answer reported as unreadable.
    var damaged: [MarkKey] = []

    static func == (a: PersonMarks, b: PersonMarks) -> Bool {
        a.damaged == b.damaged && a.marks.elementsEqual(b.marks) { $0 == $1 }
    }

    /// Merges one record.
    mutating func merge(_ key: MarkKey, _ mark: Mark) {
        if let at = marks.firstIndex(where: { $0.key == key }) {
            marks[at].mark.merge(mark)
        } else {
            marks.append((key, mark))
        }
    }

    /// The record with this key; empty if none was received.
    subscript(key: MarkKey) -> Mark { marks.first { $0.key == key }?.mark ?? Mark() }

    /// Returns a `deny` verdict if one of these records blocks the mail in the query; otherwise
    /// nil.
    func denial(_ query: Query, atSeconds now: UInt64) -> Verdict? {
        var judgement = Judgement(query, nowSeconds: now)
        for (key, mark) in marks { judgement.consider(key, mark) }
        for key in damaged { judgement.consider(key, nil) }
        guard let denial = judgement.denial else { return nil }
        guard marks.contains(where: { $0.key.reason.isException }) else { return denial }
        let all: [KeyedMark] =
            marks.map { KeyedMark(key: $0.key, mark: $0.mark) }
            + damaged.map { KeyedMark(key: $0, mark: nil) }
        return RecipientRecords(all, of: query.person, nowSeconds: now).ruling(on: query).denial
    }
}

/// The upstream connection that supplied a cache entry, and that notifies this node when the
/// entry's records change.
struct Voucher: Equatable, Sendable {
    let link: CacheLink
    /// The upstream node's ID; it is read only when the simulator injects a deliberate bug.
    let node: NodeID
    /// The connection's count of gaps in its change notifications at the time of the entry's
    /// lookup; the entry is invalid once that count changes.
    let gaps: UInt32
}

/// A check that waits for an upstream node's answer about its recipient.
struct Waiter: Sendable {
    let ticket: Ticket
    let query: Query
    let deadline: Deadline
}

/// A cached verdict for one stream, topic and class of mail.
struct RememberedVerdict: Sendable {
    let stream: StreamID
    let topic: TopicID
    let streamClass: StreamClass
    let verdict: Verdict

    func isAbout(_ query: Query) -> Bool {
        stream == query.stream && topic == query.topic && streamClass == query.streamClass
    }
}

/// The cached state of one recipient.
struct CacheEntry: Sendable {
    /// The recipient's records, merged from all lookup answers and change notifications since the
    /// entry was created.
    var marks = PersonMarks() { didSet { lastVerdict = nil } }
    /// The records include every write that was durable before this time, by this node's clock; nil
    /// until the first answer.
    var asOfNanos: UInt64?
    /// When the most recently answered lookup was sent.
    var sentNanos: UInt64 = 0
    /// The connection that keeps this entry up to date; if nil, later checks must look the
    /// recipient up again.
    var voucher: Voucher?
    /// The upstream node's wall clock, which decides whether a record has expired.
    var wallSeconds: UInt64 = 0 { didSet { lastVerdict = nil } }
    /// The last verdict, which repeated checks reuse until the records or the time change.
    private(set) var lastVerdict: RememberedVerdict?
    let bornNanos: UInt64
    /// The number of unanswered lookups; the entry is not evicted while there are any.
    var questionsCount = 0
    /// Whether the recipient is queued for a lookup at the end of this turn of the event loop.
    var isMissed = false
    var waiters: [Waiter] = []

    var isAsked: Bool { questionsCount > 0 || isMissed }

    init(bornNanos: UInt64) { self.bornNanos = bornNanos }

    mutating func rememberVerdict(of query: Query) {
        lastVerdict = RememberedVerdict(
            stream: query.stream,
            topic: query.topic,
            streamClass: query.streamClass,
            verdict: marks.denial(query, atSeconds: wallSeconds) ?? .allow
        )
    }
}
