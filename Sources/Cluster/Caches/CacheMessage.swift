// The messages between a cache node and its upstream nodes.
//
// The upstream node sends:
// - `registers`: all replicated settings at first, then each changed setting. A change is sent
//   before any message that would tell the cache node that it is up to date past that change.
// - `news`: numbered notifications about recipients that were looked up.
// - `beat`: every 250 ms, the latest notification number, which reveals a loss.
// - `rollout`: function versions.
//
// The cache node sends:
// - `lookup`: the cache misses of one event loop turn. `marks` returns their records and the age of
//   the upstream node's lease.
// - `scan`: a batch of checks to decide upstream. `verdicts` answers, and is not cached.
// - `write`: an opt-out that needs a write ID. `written` returns the outcome.
//
// Both send `testimony`, a list of durable writes, to detect rolled-back disks.
//
// A connection delivers messages in order, but can close at any time. When its buffer is full, it
// drops messages. The protocol tolerates the loss of any message except `registers`.

public import Suppression

/// Identifies one connection between a cache node and an upstream node; reconnecting changes it.
public struct CacheLink: Hashable, Sendable {
    /// The connection's number, which the runtime never reuses while the node runs.
    public let raw: UInt64

    /// Wraps the runtime's number.
    public init(raw: UInt64) { self.raw = raw }
}

/// The answer to a lookup.
public struct CacheAnswer: Equatable, Sendable {
    /// The request number of the lookup that this message answers.
    public let number: UInt64
    /// The age of the upstream node's lease when the lookup arrived.
    ///
    /// Nil if the upstream node had no lease. The cache node then uses the answer only to deny
    /// checks, and does not cache it.
    public let stalenessNanos: UInt64?
    /// The upstream node's CLOCK_BOOTTIME when the lookup arrived, used to detect a paused machine.
    public let bootNanos: UInt64
    /// The upstream node's wall clock, which decides whether a record has expired.
    public let wallMillis: UInt64
    /// How many of the lookup's recipients this answer covers, starting with the first; the records
    /// of the rest did not fit into the message.
    public let peopleCount: Int
    /// The indices in the lookup, ascending, of the recipients whose records may be incomplete;
    /// this answer must not be used to allow mail to them.
    public let partial: [Int]
    /// The records of the answered recipients.
    public let marks: [KeyedMark]

    /// Creates the answer to a lookup.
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
    /// The number of change notifications on this connection so far, including those dropped
    /// instead of sent.
    public let count: UInt64
    /// The upstream node's CLOCK_BOOTTIME, used to detect a paused machine.
    public let bootNanos: UInt64
    /// The age of the upstream node's lease; nil if it has no lease.
    public let stalenessNanos: UInt64?
    /// The number of cache nodes connected to this upstream node; cache nodes prefer the upstream
    /// node with the lower number.
    public let load: UInt32

    /// Creates a heartbeat.
    public init(count: UInt64, bootNanos: UInt64, stalenessNanos: UInt64?, load: UInt32) {
        self.count = count
        self.bootNanos = bootNanos
        self.stalenessNanos = stalenessNanos
        self.load = load
    }
}

/// A write that a cache node passes to an upstream node, which assigns its write ID.
///
/// Cache nodes start and stop with the load. A write ID names the node that assigned it, so IDs
/// from cache nodes would fill the stored data with entries for nodes that no longer exist.
public struct HandedWrite: Equatable, Sendable {
    /// Identifies the request, so that an upstream node recognizes a repeated write.
    public let stamp: RequestStamp
    /// Whether the response to the client may offer to undo the write; the upstream node decides
    /// which of its changes can be undone.
    public let offersUndo: Bool
    /// Identifies the author of the write, such as an API key; see `WriteRequest.actor`.
    public internal(set) var actor: UInt64
    /// The e-mail's tag and the recipient's mailbox provider, by which statistics group this
    /// write's suppressions; empty while the cluster uses a data format older than version 4.
    public let label: CountLabel
    /// The changes to write, which have no write IDs yet.
    public var drafts: [Draft]
    /// When the cache node received the request, in milliseconds since 1970.
    ///
    /// It travels only with a recipient's opt-out; otherwise it is 0.
    public var requestedMillis: UInt64 = 0

    /// The time of the click if the write took a second or more to arrive; otherwise nil.
    public func delayedMillis(arrivingAt wallMillis: UInt64) -> UInt64? {
        requestedMillis > 0 && requestedMillis + 1_000 <= wallMillis ? requestedMillis : nil
    }

    /// Creates a write to pass to an upstream node.
    public init(
        stamp: RequestStamp,
        offersUndo: Bool = false,
        actor: UInt64 = 0,
        label: CountLabel = CountLabel(),
        drafts: [Draft]
    ) {
        self.stamp = stamp
        self.offersUndo = offersUndo
        self.actor = actor
        self.label = label
        self.drafts = drafts
    }

    /// The request ID, which identifies the write across retries.
    public var id: Recipient { stamp.id }

    /// The body digest of a request whose ID the cache node has made itself.
    public static let nodeMadeBody: UInt64 = 0

    /// Whether the cache node made the request ID, because the client supplied none.
    public var hasNodeMadeID: Bool { stamp.body == HandedWrite.nodeMadeBody }

    /// Whether the write belongs in the outbox: an opt-out from a link, a page or a function.
    ///
    /// Other clients retry by themselves. A delayed consent could remove an opt-out that the
    /// recipient did not see, and a delayed bounce or erasure may no longer be true.
    public var mayBeKept: Bool {
        !keys.isEmpty
            && drafts.allSatisfy {
                switch $0 {
                case .suppress(let key, let source, _, _):
                    [.oneClick, .page, .function].contains(source)
                        && ![.hardBounce, .softBounce, .erasure].contains(key.reason)
                case .refs: true
                case .list, .consent, .register, .repeats: false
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
        case .suppress(let key, _, _, _): [key]
        case .list(let list, _): (0..<list.count).map(list.key)
        case .consent, .register, .refs, .repeats: []
        }
    }
}

/// The outcome of a write that a cache node passed upstream.
public enum HandedOutcome: Equatable, Sendable {
    /// The write is durable; `undoable` has the indices of the changes that the recipient's web
    /// page may offer to undo.
    case quorum(DotRange, undoable: [Int] = [])
    /// The write was refused, or did not become durable in time.
    case refused(Refusal)
}

/// A message between a cache node and an upstream node.
public enum CacheMessage: Equatable, Sendable {
    /// Requests these recipients' records; an empty list requests only the age of the lease.
    case lookup(number: UInt64, [Person])
    /// The answer to a lookup.
    case marks(CacheAnswer)
    /// Asks the upstream node to decide these checks, without subscribing to changes of their
    /// recipients.
    case scan(number: UInt64, Scan)
    /// The answer to a scan.
    case verdicts(ScanAnswer)
    /// Notifications of changed records; `count` is the total of notifications on this connection
    /// so far, including these.
    case news(count: UInt64, [KeyedMark])
    /// Replicated settings; `count` is the total of change notifications on this connection so far,
    /// and `isLast` marks the last message of a transfer.
    case registers(count: UInt64, [Register], isLast: Bool)
    /// A heartbeat.
    case beat(CacheBeat)
    /// Asks the upstream node to apply a write; `isAgain` means that the cache node may have sent
    /// the same write before.
    case write(HandedWrite, isAgain: Bool)
    /// The outcome of the write with this request ID, and the current records of the recipients
    /// that it concerns.
    case written(Recipient, HandedOutcome, [KeyedMark])
    /// A message about function versions.
    case rollout(RolloutMessage)
    /// A list of writes known to be durable, which a cache node remembers and sends on each new
    /// connection so that upstream nodes can detect rolled-back disks.
    case testimony(Testimony)
    /// A cache node's statistics: how many checks it has allowed, and the message tags that it has
    /// seen.
    case counts(CountMessage)
}

extension CacheMessage {
    /// Whether the message may be dropped when the connection's buffer is full, because the
    /// protocol recovers from its loss.
    ///
    /// A dropped setting would be missing for ever, so the connection closes instead.
    public var mayBeSkipped: Bool {
        if case .registers = self { false } else { true }
    }
}
