// What a cache node and its holders say to each other, over links of their own.
//
//     cache node                    holder (keeps every mark)
//                    ◄── registers  all of them first, later ones before the lease that counts them
//        lookup      ──►            who was missed in one turn
//                    ◄── marks      all that the holder shows of them, and how old its lease is
//        scan        ──► verdicts   checks of a batch, decided there and not stored here
//                    ◄── news       a change of somebody who was asked about, counted
//                    ◄── beat       every 250 ms: the count, so that a gap is noticed
//        write       ──► written    an opt-out taken there; the holder mints its dot
//        keep        ──► kept       a copy of one that no majority has taken yet
//                    ◄── rollout    function versions, as members tell them
//        testimony   ◄─►            what was durable, against disks that go back
//
// A link keeps order. It may end at any moment, and a message that finds no room is left out:
// everything here but `registers` bears that.

public import Suppression

/// One link between a cache node and a holder; a link that comes up again is another one.
public struct CacheLink: Hashable, Sendable {
    /// Counted by the shell, never used again within a life.
    public let raw: UInt64

    /// Wraps the shell's number.
    public init(raw: UInt64) { self.raw = raw }
}

/// Whole marks of the people of a question.
public struct CacheAnswer: Equatable, Sendable {
    /// Names the question.
    public let number: UInt64
    /// Age of the holder's lease when the question came; nil: nothing is proved, so nobody is
    /// allowed by this, and nothing is kept.
    public let stalenessNanos: UInt64?
    /// The holder's CLOCK_BOOTTIME then, by which a machine that stood still is found.
    public let bootNanos: UInt64
    /// The holder's wall clock, for marks that end.
    public let wallMillis: UInt64
    /// How many of the question's people are answered, in its order; the others found no room.
    public let peopleCount: Int
    /// Places of those of whom the holder shows more than it could find, in order: nothing is
    /// proved of them.
    public let partial: [Int]
    /// All that the holder shows of them.
    public let marks: [KeyedMark]

    /// Puts an answer together.
    public init(
        number: UInt64,
        stalenessNanos: UInt64?,
        bootNanos: UInt64,
        wallMillis: UInt64,
        peopleCount: Int,
        partial: [Int] = [],
        marks: [KeyedMark]
    ) {
        self.number = number
        self.stalenessNanos = stalenessNanos
        self.bootNanos = bootNanos
        self.wallMillis = wallMillis
        self.peopleCount = peopleCount
        self.partial = partial
        self.marks = marks
    }
}

/// What a holder says of itself four times a second.
public struct CacheBeat: Equatable, Sendable {
    /// Items of news for this link so far, those that found no room too.
    public let count: UInt64
    /// The holder's CLOCK_BOOTTIME, as in an answer.
    public let bootNanos: UInt64
    /// Age of its lease; nil for none.
    public let stalenessNanos: UInt64?
    /// Links that it feeds: of two holders the less busy one is asked.
    public let load: UInt32

    /// Puts a beat together.
    public init(count: UInt64, bootNanos: UInt64, stalenessNanos: UInt64?, load: UInt32) {
        self.count = count
        self.bootNanos = bootNanos
        self.stalenessNanos = stalenessNanos
        self.load = load
    }
}

/// A write that a cache node has taken, before it has a dot: holders mint.
///
/// A life of a cache node is no origin. Nodes that come and go with the load would fill the marks
/// and held sets of everybody with origins that never write again.
public struct HandedWrite: Equatable, Sendable {
    /// One click, one id: it travels in the write, so whoever is handed it again knows it.
    public let stamp: RequestStamp
    /// What to do when no majority answers in time.
    public let policy: Policy
    /// The answer may offer to take it back: the holder says what of it.
    public let offersUndo: Bool
    /// As that of a `WriteRequest`.
    public let actor: UInt64
    /// The tag and provider of its suppressions; empty before format 4.
    public let label: CountLabel
    /// What to write.
    public let drafts: [Draft]

    /// Puts a write together.
    public init(
        stamp: RequestStamp,
        policy: Policy,
        offersUndo: Bool = false,
        actor: UInt64 = 0,
        label: CountLabel = CountLabel(),
        drafts: [Draft]
    ) {
        self.stamp = stamp
        self.policy = policy
        self.offersUndo = offersUndo
        self.actor = actor
        self.label = label
        self.drafts = drafts
    }

    /// Names the write.
    public var id: Recipient { stamp.id }

    /// Whether it may lie on a disk until a majority takes it.
    ///
    /// A consent may not: by then it would lift what the person was never shown.
    public var mayBeKept: Bool {
        policy == .available
            && drafts.allSatisfy {
                switch $0 {
                case .suppress, .list, .refs: true
                case .consent, .register, .repeats: false
                }
            }
    }

    /// Every mark that it suppresses.
    public var keys: [MarkKey] { drafts.flatMap(\.suppressed) }

    /// Whom it is about.
    public var people: [Person] {
        drafts.flatMap { draft in
            if case .consent(let key, _, _) = draft { return [key.person] }
            return draft.suppressed.map(\.person)
        }
    }
}

extension Draft {
    /// Every mark that it suppresses.
    var suppressed: [MarkKey] {
        switch self {
        case .suppress(let key, _, _): [key]
        case .list(let list): (0..<list.count).map(list.key)
        case .consent, .register, .refs, .repeats: []
        }
    }
}

/// What became of a handed write.
public enum HandedOutcome: Equatable, Sendable {
    /// On a majority: it cannot be lost. A page may offer to take back these of the drafts.
    case quorum(DotRange, undoable: [Int] = [])
    /// On the holder's disk, and owed to the others.
    case local(DotRange)
    /// Not written, or not in time.
    case refused(Refusal)
}

/// What one end of such a link says.
public enum CacheMessage: Equatable, Sendable {
    /// Say all that you show of these people; of nobody: how old your lease is.
    case lookup(number: UInt64, [Person])
    /// The answer to that.
    case marks(CacheAnswer)
    /// Decide these checks, and send no news about their recipients.
    case scan(number: UInt64, Scan)
    /// The answer to that.
    case verdicts(ScanAnswer)
    /// What changes add to marks; `count` is that of the last item.
    case news(count: UInt64, [KeyedMark])
    /// Settings, and the count as in a beat; `isLast` ends those that a link begins with.
    case registers(count: UInt64, [Register], isLast: Bool)
    /// Nothing else was told than what the count says.
    case beat(CacheBeat)
    /// Write this, and say how safe it is; `isAgain`: it may have been handed over before.
    case write(HandedWrite, isAgain: Bool)
    /// The answer to that, with the marks of its people.
    case written(Recipient, HandedOutcome, [KeyedMark])
    /// Keep a copy on disk, and write it if nobody else does.
    case keep(HandedWrite)
    /// The copy is on disk.
    case kept(Recipient)
    /// Of function versions, which the rollout machines of both ends hold.
    case rollout(RolloutMessage)
    /// What was durable: from a holder as it grows, and back to each holder first on a link.
    case testimony(Testimony)
    /// The allows and tag names that a cache node has counted.
    case counts(CountMessage)
}

extension CacheMessage {
    /// Whether a link may leave it out when it has no room: the other end notices, and asks again.
    ///
    /// A register that is left out would be missing for ever, so then the link ends.
    public var mayBeSkipped: Bool {
        if case .registers = self { false } else { true }
    }
}
