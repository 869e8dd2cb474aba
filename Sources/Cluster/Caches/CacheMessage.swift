// The messages between a cache node and its upstream nodes.
//
//     cache node                    upstream node
//                    ◄── registers  all settings first; later ones before a lease covers them
//        lookup      ──►            the cache misses of one turn
//                    ◄── marks      their records, and the age of the lease
//        scan        ──► verdicts   a batch of checks, decided upstream and not cached
//                    ◄── news       numbered notifications about recipients that were looked up
//                    ◄── beat       every 250 ms: the latest number, which reveals a gap
//        write       ──► written    an opt-out; the upstream node assigns its write ID
//        keep        ──► kept       a copy of an opt-out that is not yet durable
//                    ◄── rollout    function versions
//        testimony   ◄─►            the durable writes, to detect rolled-back disks
//
// A connection delivers messages in order, but can close at any time. When its buffer is full, it
// drops messages. The protocol tolerates the loss of any message except `registers`.

public import Suppression

/// Identifies one connection between a cache node and an upstream node; reconnecting changes it.
public struct CacheLink: Hashable, Sendable {
    /// Assigned by the runtime, and never reused within one run of the node.
    public let raw: UInt64

    /// Wraps the runtime's number.
    public init(raw: UInt64) { self.raw = raw }
}

/// The answer to a lookup.
public struct CacheAnswer: Equatable, Sendable {
    /// The number of the lookup.
    public let number: UInt64
    /// The age of the upstream node's lease when the lookup arrived.
    ///
    /// Nil without a lease. The answer then allows no recipient, and is not cached.
    public let stalenessNanos: UInt64?
    /// The upstream node's CLOCK_BOOTTIME at that moment, used to detect a paused machine.
    public let bootNanos: UInt64
    /// The upstream node's wall clock, which decides whether a record has expired.
    public let wallMillis: UInt64
    /// How many of the lookup's recipients are answered, from the first; the others did not fit.
    public let peopleCount: Int
    /// The ascending positions of recipients whose records may be incomplete, and who therefore
    /// must not be allowed.
    public let partial: [Int]
    /// The records of the answered recipients.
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

/// The heartbeat that an upstream node sends four times a second.
public struct CacheBeat: Equatable, Sendable {
    /// The number of notifications on this connection so far, including dropped ones.
    public let count: UInt64
    /// The upstream node's CLOCK_BOOTTIME, used to detect a paused machine.
    public let bootNanos: UInt64
    /// Age of its lease; nil for none.
    public let stalenessNanos: UInt64?
    /// The number of connected cache nodes; a cache node prefers the less busy upstream node.
    public let load: UInt32

    /// Puts a beat together.
    public init(count: UInt64, bootNanos: UInt64, stalenessNanos: UInt64?, load: UInt32) {
        self.count = count
        self.bootNanos = bootNanos
        self.stalenessNanos = stalenessNanos
        self.load = load
    }
}

/// A write that a cache node passes to an upstream node, which assigns its write ID.
///
/// Cache nodes start and stop with the load. If they assigned IDs, records and held sets would fill
/// up with origins that never write again.
public struct HandedWrite: Equatable, Sendable {
    /// Identifies the request, so that an upstream node recognizes a repeated write.
    public let stamp: RequestStamp
    /// What to do when no majority answers in time.
    public let policy: Policy
    /// Whether the response may offer an undo; the upstream node decides for which drafts.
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

    /// Whether a node may store the write and submit it later.
    ///
    /// A consent must not wait, because it could then remove an opt-out that the recipient never
    /// saw.
    public var mayBeKept: Bool {
        policy == .available
            && drafts.allSatisfy {
                switch $0 {
                case .suppress, .list, .refs: true
                case .consent, .register, .repeats: false
                }
            }
    }

    /// The keys of the records that the write suppresses.
    public var keys: [MarkKey] { drafts.flatMap(\.suppressed) }

    /// The recipients that the write concerns.
    public var people: [Person] {
        drafts.flatMap { draft in
            if case .consent(let key, _, _) = draft { return [key.person] }
            return draft.suppressed.map(\.person)
        }
    }
}

extension Draft {
    /// The keys of the records that the draft suppresses.
    var suppressed: [MarkKey] {
        switch self {
        case .suppress(let key, _, _): [key]
        case .list(let list): (0..<list.count).map(list.key)
        case .consent, .register, .refs, .repeats: []
        }
    }
}

/// The outcome of a write that a cache node passed upstream.
public enum HandedOutcome: Equatable, Sendable {
    /// The write is durable; a page may offer to undo the drafts at the positions in `undoable`.
    case quorum(DotRange, undoable: [Int] = [])
    /// The write is on the upstream node's disk, but not yet durable.
    case local(DotRange)
    /// Not written, or not in time.
    case refused(Refusal)
}

/// A message between a cache node and an upstream node.
public enum CacheMessage: Equatable, Sendable {
    /// Requests these recipients' records; an empty list requests only the age of the lease.
    case lookup(number: UInt64, [Person])
    /// The answer to a lookup.
    case marks(CacheAnswer)
    /// Decide these checks, and send no news about their recipients.
    case scan(number: UInt64, Scan)
    /// The answer to a scan.
    case verdicts(ScanAnswer)
    /// Notifications of changed records; `count` is the number of the last one.
    case news(count: UInt64, [KeyedMark])
    /// Settings, and the number of notifications so far; `isLast` ends the initial transfer.
    case registers(count: UInt64, [Register], isLast: Bool)
    /// A heartbeat.
    case beat(CacheBeat)
    /// Submits a write; `isAgain` means that it may have been submitted before.
    case write(HandedWrite, isAgain: Bool)
    /// The outcome of a write, with its recipients' records.
    case written(Recipient, HandedOutcome, [KeyedMark])
    /// Asks the upstream node to store a copy, and to submit it if the cache node does not.
    case keep(HandedWrite)
    /// The copy is on disk.
    case kept(Recipient)
    /// A message about function versions.
    case rollout(RolloutMessage)
    /// The durable writes, which a cache node remembers and reports on each new connection.
    case testimony(Testimony)
    /// The allows and tag names that a cache node has counted.
    case counts(CountMessage)
}

extension CacheMessage {
    /// Whether a full connection may drop the message, because the receiver notices and asks again.
    ///
    /// A dropped setting would be missing for ever, so the connection closes instead.
    public var mayBeSkipped: Bool {
        if case .registers = self { false } else { true }
    }
}
