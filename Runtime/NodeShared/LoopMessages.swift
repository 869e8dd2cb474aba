// What the threads of a node say to each other, and the door through which they say it.
//
//     serving loop ── WriteMessage ──► node loop      one caller's write, fully prepared
//     node loop ── show, vouch, catalog, acknowledged, refused ──► each serving loop, in this order
//     storage threads ── StoreEvent ──► node loop, through a mailbox of its own, so that no caller
//                                        can keep a report out
//
// Order is the whole point: marks are posted before the lease that vouches for them and before the
// acknowledgment, to every loop, so an acknowledgment seen through one loop is a denial on all
// (DESIGN 3). Both sides post at the end of their turn, the node loop first all marks and leases to
// every loop and then the answers. A loop whose mailbox is full has missed marks; `missedThrough`
// voids its lease until its own snapshot of the state has caught up with them.

package import Backups
package import Cluster
package import EventLoop
package import FunctionHost
import FunctionKit
package import Mail
package import NodeAPI
package import NodeCatalog
package import Servers
import Storage
package import Suppression
package import Synchronization
import Wire

/// Which request of a serving loop waits.
package struct Caller: Hashable, Sendable {
    package let door: Call.Door
    package let exchange: Exchange
    /// Which part of an import, or of what a function staged, or which recipient; 0 for all else.
    package var part: UInt32 = 0
    /// The answer names nodes: those that hold a write, or all that keep marks.
    package var asksForNodes = false

    package init(
        door: Call.Door,
        exchange: Exchange,
        part: UInt32 = 0,
        asksForNodes: Bool = false
    ) {
        self.door = door
        self.exchange = exchange
        self.part = part
        self.asksForNodes = asksForNodes
    }

    /// These tell nearly all callers apart.
    package func hash(into hasher: inout Hasher) {
        hasher.combine(exchange)
        hasher.combine(part)
    }
}

/// To a serving loop.
package enum LoopMessage: Sendable {
    /// A committed change, under its local sequence number.
    case show(sequence: UInt64, Change)
    /// The newest proof of freshness.
    case vouch(Lease)
    /// The lease that keeps the node in contact, even during a hold, and whether removals wait for
    /// the next one.
    case contact(Lease, isRenewing: Bool)
    /// The registers changed.
    case catalog(Catalog)
    /// The gate said yes; a page may offer to take back these of the drafts. No dots where a cache
    /// node owes the write and nobody has minted any.
    case acknowledged(Caller, Durability, DotRange?, undoable: [Int])
    /// The nodes that a caller has asked for, just ahead of its answer.
    case nodes(Caller, [String])
    /// The gate said no.
    case refused(Caller, Refusal)
    /// Every write before the question shows in the state from this local sequence number on.
    case checkpointing(Caller, through: UInt64)
    /// Those of the writes that an import asked about which a majority held at this moment.
    case durable(Caller, HeldSet, nanos: UInt64)
    /// Other versions of functions serve from this turn on.
    case functions(FunctionRuntime)
    /// Ask the smoke requests of a function's active version, or of this one.
    case probe(UInt64, function: String, digest: String?)
    /// What a holder says to a cache node; boxed, so that other messages stay as small as they are.
    indirect case cache(CacheEvent)
    /// Begin anew with these links and promises: something found no room here.
    indirect case resumeCache(Cache)
    /// What came of a turn's questions to what functions keep.
    case counted(UInt64, [StateVerdict])
    /// How many messages to the recipient of a report count towards a frequency cap.
    case capped(Caller, messagesCount: Int)
    /// What the log has committed, for a loop with readers of the feed.
    indirect case feed(FeedNews)
    /// Read records or decide checks, for a cache node.
    indirect case read(UInt64, GuestQuestion, RecentImports)
    /// A mail was read; nil where it cannot be.
    indirect case mailRead(Exchange, MailResult)
    /// A question about a person that came to the admin listener.
    indirect case relayed(RelayedCall)
    /// Finish what is in flight, accept nothing, then close.
    case drain
}

/// A write that a serving loop has checked and prepared.
package struct WriteMessage: Sendable {
    /// Which loop waits.
    package let loop: Int
    /// Which of its requests.
    package let caller: Caller
    /// What to write.
    package let drafts: [Draft]
    /// What to answer past the deadline.
    package let policy: Policy
    /// The idempotency key, when there was one.
    package let stamp: RequestStamp?
    /// A recipient's own opt-out: shed last.
    package let isOptOut: Bool
    /// A part of an undo of many suppressions, by `POST /v1/undo` or `POST /v1/import`.
    package var isBulkUndo: Bool {
        guard caller.door == .undo || caller.door == .imports else { return false }
        return drafts.contains { draft in
            switch draft {
            case .consent: true
            case .list: caller.door == .undo
            case .suppress, .register, .refs, .repeats: false
            }
        }
    }
    /// The answer has room for an undo: what stood before must be known.
    package let offersUndo: Bool
    /// Whose key asks, by the leading 64 bits of its hash; 0 for nobody's.
    ///
    /// Of a reported hard bounce, the tag of its domain.
    package var actor: UInt64 = 0
    /// When each imported suppression that expires began, in milliseconds since 1970.
    package var starts: [MarkKey: UInt64] = [:]
    /// That domain, for the log.
    package var domain: String?
    /// The tag and provider of its suppressions.
    package let label: CountLabel

    package init(
        loop: Int,
        caller: Caller,
        drafts: [Draft],
        policy: Policy,
        stamp: RequestStamp?,
        isOptOut: Bool,
        offersUndo: Bool,
        actor: UInt64 = 0,
        domain: String? = nil,
        label: CountLabel = CountLabel()
    ) {
        self.loop = loop
        self.caller = caller
        self.drafts = drafts
        self.policy = policy
        self.stamp = stamp
        self.isOptOut = isOptOut
        self.offersUndo = offersUndo
        self.actor = actor
        self.domain = domain
        self.label = label
    }
}

/// To the node loop.
package enum NodeMessage: Sendable {
    /// A caller wants to write.
    case write(WriteMessage)
    /// A caller wants to read everything that was acknowledged so far from the state.
    case checkpoint(loop: Int, Caller)
    /// An import asks which of these writes are durable, and for a new lease at once.
    case durability(loop: Int, Caller, HeldSet)
    /// A serving loop has readers of the feed, or none any more.
    case follow(loop: Int, Bool)
    /// A serving loop has closed everything.
    case drained(loop: Int)
    /// A serving loop cannot go on, such as when its listener cannot be bound.
    case broken(loop: Int, String)
    /// A serving loop accepts connections.
    case listening(loop: Int)
    /// A serving loop has asked a function's smoke requests; nil where the built-in serves.
    case probed(UInt64, digest: String?, isWell: Bool)
    /// The functions' thread is done with something.
    case function(FunctionResult)
    /// The thread that makes a backup has something.
    case backup(BackupRun, BackupNews)
    /// A reader of the feed has come with a cursor that ends so.
    case sealedCursor([UInt8])
    /// A serving loop of a cache node asks a holder.
    indirect case lookup(loop: Int, CacheLink, number: UInt64, [Person])
    /// A serving loop of a cache node sends a scan to an upstream node.
    indirect case scan(loop: Int, CacheLink, number: UInt64, Scan)
    /// A batch of the outbox has been committed, or has failed.
    case outboxCommitted
    /// A serving loop has read for a cache node.
    indirect case found(UInt64, HolderEvent)
    /// A serving loop has answered for the admin listener.
    indirect case relayed(Exchange, RelayedAnswer)
}

/// One serving loop as the node loop sees it.
package final class LoopDoor: Sendable {
    package let mailbox: Mailbox<LoopMessage>
    package let metrics = LoopMetrics()
    /// Highest local sequence number of a change that did not fit into the mailbox; 0 for none.
    ///
    /// Written by the node loop before the acknowledgment leaves, read by the serving loop after
    /// the request's last byte, so the reader cannot miss what the caller already knows.
    package let missedThrough = Atomic<UInt64>(0)
    /// The log position at which the change feed ends; written before the acknowledgments leave.
    package let feedEnd: Atomic<UInt64> = Atomic<UInt64>(0)
    /// The number of purged tenants in the catalog that the loop uses; written by the loop.
    package let purgedCount: Atomic<Int> = Atomic<Int>(0)
    /// Clients of the loop keep answers; written by the loop.
    package let isTracked = Atomic(false)

    package init(mailbox: Mailbox<LoopMessage>) { self.mailbox = mailbox }

    /// Shows what a turn of the node loop has to show, in order.
    ///
    /// What no longer fits voids the loop's lease until its snapshot has it; a newer lease behind
    /// it does not arrive either, and the older one ends by itself.
    ///
    /// Marks alone wake nobody: every turn of a loop begins with its mailbox, so a check finds them
    /// there, and a lease follows each tick. On a peer that takes in 20,000 opt-outs a second this
    /// is a wake in 100 ms instead of one a frame. But a client that keeps answers sends no check.
    package func show(_ messages: [LoopMessage], lacksCatalog: Bool = false) {
        var messages: [LoopMessage] = messages
        // A lease must not overtake the settings that it covers (RuleFreshness.swift).
        if lacksCatalog { messages.removeAll { $0.isLease } }
        var hasLease = false
        for case .vouch in messages { hasLease = true }
        let wakes = hasLease || isTracked.load(ordering: .relaxed)
        let taken = mailbox.post(contentsOf: messages, wakes: wakes)
        for case .show(let sequence, _) in messages[taken...] {
            missedThrough.max(sequence, ordering: .acquiringAndReleasing)
            metrics.missed.add()
        }
    }
}

extension LoopMessage {
    fileprivate var isLease: Bool {
        switch self {
        case .vouch(let lease), .contact(let lease, _): lease.asOfNanos != nil
        default: false
        }
    }
}

/// A request of the admin listener, on its way to a serving loop.
package struct RelayedCall: Sendable {
    package let exchange: Exchange
    package let route: AdminRoute
    package let call: Call
    /// Stands for whoever asks: what it may do, and at which tenant.
    package let key: KnownKey

    package init(exchange: Exchange, route: AdminRoute, call: Call, key: KnownKey) {
        self.exchange = exchange
        self.route = route
        self.call = call
        self.key = key
    }
}

/// What the mail thread answers.
package enum MailResult: Sendable {
    case read(MailReading)
    /// The mail needs review; whether it is now in the review folder.
    case kept(Bool)
    /// The mail server must deliver it again.
    case failed
}

/// What came of it.
package enum FunctionResult: Sendable {
    /// It is on the disk.
    case kept(ArtifactNotice, [UInt8])
    /// It is not what it was called, or does not fit on the disk.
    case spoiled(ArtifactDigest, from: NodeID?, why: String)
    /// A version, ready to serve.
    case version(ArtifactDigest, FunctionVersion, Workshop)
    /// None, and why.
    case failed(ArtifactDigest, why: String)
    /// The list of what runs could not be written.
    case unwritten(why: String)
    /// The files were read again, and so many were corrupt or missing.
    case verified(damagedCount: Int)
    /// Two versions were compared; nil if there was no memory for them.
    case inspected(VersionInspection?)
}
