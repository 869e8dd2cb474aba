// What a cache node knows of one person, and what it is still asking.
//
//     none ──► asked ──► known ──► over (2 s, S, or its link is void) ──► asked
//
// Marks are kept, not verdicts: one entry is right for every stream, topic and class. They only
// grow, by answers and by news, in whatever order these come. Two answers that cross cannot take
// back what either said.

import Suppression

/// The marks of one person, joined.
struct PersonMarks: Equatable, Sendable {
    /// Few: most people have none or one.
    private(set) var marks: [(key: MarkKey, mark: Mark)] = []
    /// Keys whose bytes the holder of the youngest answer cannot read.
    var damaged: [MarkKey] = []

    static func == (a: PersonMarks, b: PersonMarks) -> Bool {
        a.damaged == b.damaged && a.marks.elementsEqual(b.marks) { $0 == $1 }
    }

    /// Joins one mark.
    mutating func merge(_ key: MarkKey, _ mark: Mark) {
        if let at = marks.firstIndex(where: { $0.key == key }) {
            marks[at].mark.merge(mark)
        } else {
            marks.append((key, mark))
        }
    }

    /// The mark of a key; empty where nothing was heard of it.
    subscript(key: MarkKey) -> Mark { marks.first { $0.key == key }?.mark ?? Mark() }

    /// The deny that the marks justify; nil when nothing stands against the message.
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

/// Who told an entry, and goes on telling its news.
struct Voucher: Equatable, Sendable {
    let link: CacheLink
    /// Of the holder; only a seeded bug takes a later link of it for this one.
    let node: NodeID
    /// Counts the gaps in the link's news: what it vouched for before one answers no more.
    let gaps: UInt32
}

/// A caller who waits for an answer about a person.
struct Waiter: Sendable {
    let ticket: Ticket
    let query: Query
    let sinceNanos: UInt64
}

/// The verdict of an entry's records about one kind of mail.
struct RememberedVerdict: Sendable {
    let stream: StreamID
    let topic: TopicID
    let streamClass: StreamClass
    let verdict: Verdict

    func isAbout(_ query: Query) -> Bool {
        stream == query.stream && topic == query.topic && streamClass == query.streamClass
    }
}

/// One person.
struct CacheEntry: Sendable {
    /// All that was heard of the person since this entry is there, answers and news.
    var marks = PersonMarks() { didSet { lastVerdict = nil } }
    /// Everything that was durable before this moment of the own clock is in the marks; nil: no
    /// answer has come yet.
    var asOfNanos: UInt64?
    /// When the question of the last answer left.
    var sentNanos: UInt64 = 0
    /// Nil: the last answer was good for those who waited, and nobody tells what changes.
    var voucher: Voucher?
    /// The holder's wall clock, for marks that end.
    var wallSeconds: UInt64 = 0 { didSet { lastVerdict = nil } }
    /// Spares repeated checks the walk over `marks`; dropped whenever what it rests on changes.
    private(set) var lastVerdict: RememberedVerdict?
    let bornNanos: UInt64
    /// On their way, or lost; while there are any, the entry stays.
    var questionsCount = 0
    /// It will be asked about at the end of this turn.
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
