// Which writes of a worker thread may be in flight, so that no tenant fills the node's queues.
//
// A place stands for one change, or for 128 bytes of a larger one. All worker threads draw on two
// pools: one for recipients' own opt-outs, and one for all other writes. A lane may take more
// places only while more are free than it has. Its other writes wait here, in order.
//
// A lane of batches also has a window, which shrinks while its answers take longer than its first
// ones did. So a slow disk, processor or line has a short queue in front of clicks and lookups.
//
// A lane without a place may always send one write. So every waiting write has an answer to wait
// for on its own thread, and no thread needs to wake another.

package import Cluster
import NodeAPI
import NodeCatalog
package import Servers
package import Suppression
import Synchronization

/// The places that all worker threads have taken; any thread may use it.
package final class TakenPlaces: Sendable {
    private let optOuts: Atomic<Int> = Atomic(0)
    private let others: Atomic<Int> = Atomic(0)

    package init() {}

    /// Returns the new count of that kind's pool.
    @discardableResult
    fileprivate func add(_ count: Int, of kind: WriteLane.Kind) -> Int {
        kind == .optOut
            ? optOuts.add(count, ordering: .relaxed).newValue
            : others.add(count, ordering: .relaxed).newValue
    }
}

/// The writes of one tenant and kind on one worker thread.
package struct WriteLane: Hashable, Sendable {
    package enum Kind: Sendable {
        /// A recipient's own opt-out, by link or by mail.
        case optOut
        case single
        /// A part of an import or an undo, which slow down by themselves.
        case job
        /// A large write, or one of the many of a webhook.
        case batch
    }

    package let tenant: TenantID
    package let kind: Kind

    package init(tenant: TenantID, kind: Kind) {
        self.tenant = tenant
        self.kind = kind
    }
}

/// The places that one write needs.
package struct WriteClaim: Sendable {
    package let lane: WriteLane
    package let count: Int
    /// The same for all writes of one request.
    fileprivate let request: Exchange?

    package init(lane: WriteLane, count: Int, request: Exchange? = nil) {
        self.request = request
        self.lane = lane
        self.count = count
    }
}

/// One worker thread's use of the places, and the writes that wait for some.
package struct WritePlaces<Write> {
    package typealias Waiting = (write: Write, claim: WriteClaim, since: RunningTime)

    private struct Use {
        var count: Int = 0
        var windowCount: Int = Limits.firstWindowCount
        var quickestNanos: UInt64 = .max
    }

    /// Whether batches must wait although places are free.
    package var pausesBatches: Bool = false
    private let taken: TakenPlaces
    private let othersCount: Int
    private var own: [WriteLane: Use] = [:]
    private var waiting: [WriteLane: ArraySlice<Waiting>] = [:]

    package init(_ taken: TakenPlaces, isCache: Bool) {
        self.taken = taken
        othersCount = isCache ? Limits.cacheWritePlacesCount : Limits.writePlacesCount
    }

    package var hasWaiting: Bool { !waiting.isEmpty }

    /// Takes the places of a write; false if it must `wait`.
    package mutating func take(_ claim: WriteClaim) -> Bool {
        guard waiting[claim.lane] == nil, hasRoom(claim.lane) else { return false }
        add(claim.count, to: claim.lane)
        return true
    }

    /// Queues a write behind the others of its lane.
    package mutating func wait(_ write: Write, for claim: WriteClaim, now: RunningTime) {
        waiting[claim.lane, default: []].append((write, claim, now))
    }

    /// Frees the places of a write that has its answer, which took `nanos` if it is durable.
    package mutating func release(_ claim: WriteClaim, afterNanos nanos: UInt64? = nil) {
        if claim.lane.kind == .batch, let nanos, var use: Use = own[claim.lane] {
            use.quickestNanos = min(use.quickestNanos, nanos)
            let isQueued: Bool = nanos - use.quickestNanos > Limits.queuedWriteNanos
            let wanted: Int = use.windowCount + (isQueued ? -claim.count : claim.count)
            use.windowCount = min(max(wanted, Limits.leastWindowCount), othersCount / 2)
            own[claim.lane] = use
        }
        add(-claim.count, to: claim.lane)
    }

    /// Removes the waiting writes that may go now, and takes their places.
    ///
    /// A recipient's opt-out goes without room once it has waited for as long as it may.
    package mutating func admit(now: RunningTime) -> [Waiting] {
        var admitted: [Waiting] = []
        for lane in Array(waiting.keys) {
            while let first = waiting[lane]?.first,
                hasRoom(lane) || lane.kind == .optOut && isOverdue(first, now)
            {
                add(first.claim.count, to: lane)
                admitted.append(first)
                removeFirst(of: lane)
            }
        }
        return admitted
    }

    /// Removes the writes that have waited too long; none is a recipient's opt-out.
    ///
    /// The request whose turn it is goes on, or a large batch at a distant node could never end.
    package mutating func removeOverdue(now: RunningTime) -> [Write] {
        var overdue: [Write] = []
        for (lane, writes) in waiting where lane.kind != .optOut {
            let isMoving: Bool = lane.kind == .batch && own[lane]?.count ?? 0 > 0
            let current: Exchange? = isMoving ? writes.first?.claim.request : nil
            var kept: ArraySlice<Waiting> = []
            for one in writes {
                if !isOverdue(one, now) || current != nil && one.claim.request == current {
                    kept.append(one)
                } else {
                    overdue.append(one.write)
                }
            }
            waiting[lane] = kept.isEmpty ? nil : kept
            add(0, to: lane)  // forgets a lane that is empty now
        }
        return overdue
    }

    /// Removes those waiting writes of a tenant that are unwanted.
    package mutating func remove(of tenant: TenantID, where isUnwanted: (Write) -> Bool) {
        for lane in Array(waiting.keys) where lane.tenant == tenant {
            waiting[lane]?.removeAll { isUnwanted($0.write) }
            if waiting[lane]?.isEmpty == true { waiting[lane] = nil }
            add(0, to: lane)  // forgets a lane that is empty now
        }
    }

    private func hasRoom(_ lane: WriteLane) -> Bool {
        if pausesBatches, lane.kind == .batch { return false }
        guard let use: Use = own[lane], use.count > 0 else { return true }
        if lane.kind == .batch, use.count >= use.windowCount { return false }
        let all: Int = lane.kind == .optOut ? Limits.optOutPlacesCount : othersCount
        return use.count < all - taken.add(0, of: lane.kind)
    }

    private func isOverdue(_ write: Waiting, _ now: RunningTime) -> Bool {
        let limit: UInt64 =
            write.claim.lane.kind == .batch
            ? Limits.batchWaitNanos : Cluster.Limits.acknowledgeDeadlineNanos
        return now.nanos(since: write.since) > limit
    }

    private mutating func add(_ count: Int, to lane: WriteLane) {
        taken.add(count, of: lane.kind)
        var use: Use = own[lane] ?? Use()
        use.count += count
        own[lane] = use.count > 0 || waiting[lane] != nil ? use : nil
    }

    private mutating func removeFirst(of lane: WriteLane) {
        waiting[lane]?.removeFirst()
        if waiting[lane]?.isEmpty == true { waiting[lane] = nil }
    }
}

extension WriteMessage {
    /// The places that this write needs, in the lane of `payer` or else of its records' tenant.
    package func claim(for payer: TenantID?) -> WriteClaim {
        let count: Int = drafts.reduce(0) { $0 + 1 + $1.extraBytes / Limits.writePlaceBytes }
        let tenant: TenantID = payer ?? drafts.last?.tenant ?? .everybody
        let kind: WriteLane.Kind
        if caller.door == .imports || caller.door == .undo {
            kind = .job
        } else if isOptOut, !drafts.contains(where: \.isOfSender) {
            kind = .optOut
        } else {
            kind = caller.part > 0 || count > Limits.singleWritePlacesCount ? .batch : .single
        }
        let lane: WriteLane = WriteLane(tenant: tenant, kind: kind)
        return WriteClaim(lane: lane, count: count, request: caller.exchange)
    }
}

extension Draft {
    /// The tenant whose records it changes.
    package var tenant: TenantID? {
        switch self {
        case .suppress(let key, _, _, _), .consent(let key, _, _): key.person.tenant
        case .list(let list, _): list.tenant
        case .refs(let refs): refs.entries.first?.key.person.tenant
        case .register, .repeats: nil
        }
    }

    /// About how many more bytes it has than a single suppression.
    fileprivate var extraBytes: Int {
        switch self {
        case .consent(_, _, let evidence): evidence.count
        case .list(let list, _): list.count * 16
        case .refs(let refs): refs.entries.reduce(0) { $0 + 34 + $1.sealed.count }
        case .suppress, .register, .repeats: 0
        }
    }
}

extension Limits {
    /// Places for writes other than recipients' opt-outs: three quarters of what may be pushed to a
    /// peer, and 384 KiB of the 1 MiB that may be queued for it.
    static let writePlacesCount: Int = Cluster.Limits.pushWindowCount / 4 * 3
    /// The same on a cache node, whose lookups wait behind these writes: 128 KiB are 0.1 s of a
    /// line of 10 Mbit/s.
    static let cacheWritePlacesCount: Int = 1_024
    /// Places for recipients' opt-outs; both pools together fit the writes that may wait at a node.
    static let optOutPlacesCount: Int = Cluster.Limits.waitingWritesCount / 2
    /// The window with which a lane of batches begins: 64 KiB, half a provider's usual batch.
    static let firstWindowCount: Int = 512
    /// Its smallest window: 1,000 events then take four round trips.
    static let leastWindowCount: Int = 256
    /// Nanoseconds of queueing from which that window shrinks: well below what a lookup may take.
    static let queuedWriteNanos: UInt64 = Cluster.Limits.lookupNanos / 4
    /// Bytes that one place stands for: a change that suppresses one recipient.
    static let writePlaceBytes: Int = 128
    /// The most places of a write that is no batch: a consent with 4 KiB of evidence.
    static let singleWritePlacesCount: Int = 40
    /// Nanoseconds for which a batch waits for places: providers time out after 10 to 15 s.
    static let batchWaitNanos: UInt64 = 8_000_000_000
}
