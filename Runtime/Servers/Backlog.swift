// The connections whose requests must wait, and whose turn is next.
//
//     short requests ── each tenant ── its checks, its recipients' links
//     long work ─────┬─ each tenant ── its batches, each of its functions
//                    └─ each function whose caller is not known yet ── each `?tenant=`
//
// At every level, the branches get equal time (deficit round robin; Shreedhar and Varghese, 1995).
// More connections, more functions or slower calls therefore win no larger share, and a short
// request waits for one piece of long work.

/// The queue that a connection's next request belongs to.
public struct Lane: Hashable, Sendable {
    enum Work { case request, link, batch, call }

    fileprivate(set) var work: Work
    fileprivate let group: UInt64
    fileprivate let queue: UInt64
    /// The tenant that an unproved call names, or 0.
    fileprivate var claimed: UInt64 = 0

    /// A check or another API request; `tenant` is 0 if there is none, as for a health probe.
    public static func request(of tenant: UInt64) -> Lane {
        Lane(work: .request, group: tenant, queue: 0)
    }

    /// A recipient's link.
    public static func link(of tenant: UInt64) -> Lane {
        Lane(work: .link, group: tenant, queue: 1)
    }

    /// A call of the function whose name has this hash.
    public static func call(of function: UInt64, by tenant: UInt64) -> Lane {
        Lane(work: .call, group: tenant, queue: function)
    }

    /// A call whose tenant is not proved yet; the tenant is the one that its URL names.
    ///
    /// All such calls of a function form one group, so a false claim wins no more time.
    public static func call(of function: UInt64, claiming tenant: UInt64) -> Lane {
        Lane(work: .call, group: function, queue: tenant, claimed: tenant)
    }

    var isLong: Bool { work == .batch || work == .call }

    /// Whose share of the connections the request takes; nil for links and health probes.
    var owner: Lane? {
        guard work != .link, work == .call || group != 0 else { return nil }
        // A call with a false signature is refused at once, so it never counts as waiting.
        let tenant: UInt64 = claimed != 0 ? claimed : group
        return Lane(work: work == .call ? .call : .request, group: tenant, queue: 0)
    }

    fileprivate static let longKey: UInt64 = 1
    fileprivate var topKey: UInt64 { isLong ? Lane.longKey : 0 }

    /// The lane of the same request if it is large.
    var forBatch: Lane { work == .request ? Lane(work: .batch, group: group, queue: 0) : self }
}

/// The queues of one server.
struct Backlog<Item> {
    private final class Branch {
        let key: UInt64
        /// The time that the branch has used.
        ///
        /// Each turn that it skips subtracts one turn's time.
        var usedNanos: UInt64 = 0
        /// In the order of their turns.
        ///
        /// An empty one stays until its used time is below one turn.
        var branches: [Branch] = []
        /// Only at the lowest level.
        var queue: RequestQueue<Item>?

        init(key: UInt64) { self.key = key }

        var isEmpty: Bool { queue?.isEmpty ?? branches.allSatisfy(\.isEmpty) }

        func find(_ key: UInt64) -> Branch? { branches.first { $0.key == key } }

        func findOrAdd(_ key: UInt64) -> Branch {
            if let found = find(key) { return found }
            let added: Branch = Branch(key: key)
            branches.append(added)
            return added
        }

        /// Moves the branch whose turn it is to the front; some branch must have an item.
        func advance() -> Branch {
            while true {
                let first: Branch = branches[0]
                if first.usedNanos >= Limits.backlogTurnNanos {
                    first.usedNanos -= Limits.backlogTurnNanos
                    branches.append(branches.removeFirst())
                } else if first.isEmpty {
                    branches.removeFirst()
                } else {
                    return first
                }
            }
        }
    }

    private let root: Branch = Branch(key: 0)

    var isEmpty: Bool { root.isEmpty }

    /// The queues of function calls.
    var callQueues: [RequestQueue<Item>] {
        let groups: [Branch] = root.find(Lane.longKey)?.branches ?? []
        return groups.flatMap(\.branches).compactMap(\.queue).filter(\.hasCalls)
    }

    func queue(of lane: Lane) -> RequestQueue<Item>? {
        root.find(lane.topKey)?.find(lane.group)?.find(lane.queue)?.queue
    }

    func contains(_ lane: Lane) -> Bool { queue(of: lane)?.isEmpty == false }

    func append(_ item: Item, to lane: Lane, nowNanos: UInt64) {
        let leaf: Branch =
            root.findOrAdd(lane.topKey).findOrAdd(lane.group).findOrAdd(lane.queue)
        if leaf.queue == nil { leaf.queue = RequestQueue(hasCalls: lane.work == .call) }
        leaf.queue?.append(item, nowNanos: nowNanos)
    }

    /// Removes the item whose turn it is; call `charge` when it is served.
    func next(nowNanos: UInt64) -> Item? {
        isEmpty ? nil : root.advance().advance().advance().queue?.next(nowNanos: nowNanos)
    }

    /// Records the time that the last item took.
    func charge(nanos: UInt64) {
        guard !isEmpty else { return root.branches.removeAll() }
        var branch: Branch = root
        while let first = branch.branches.first {
            first.usedNanos += min(nanos, Limits.backlogChargeNanos)
            branch = first
        }
    }
}
