// The order in which the requests of one lane are served.
//
// The oldest request goes first. If a function gets more calls than it can run, that order makes
// every answer too late, so the newest call goes first for as long as callers leave unanswered
// (adaptive LIFO; Maurer, "Fail at Scale", 2015). A call whose caller has left still runs, behind
// the others, because it may be an opt-out that the caller will not repeat.

/// The waiting requests of one lane.
final class RequestQueue<Item> {
    /// Only the queues of function calls are reviewed, and so change their order.
    let hasCalls: Bool
    private var connected: ArraySlice<(item: Item, sinceNanos: UInt64)> = []
    private(set) var departed: ArraySlice<Item> = []
    private var newestFirstUntilNanos: UInt64 = 0
    private var servedCount: Int = 0

    init(hasCalls: Bool) { self.hasCalls = hasCalls }

    var isEmpty: Bool { connected.isEmpty && departed.isEmpty }
    var count: Int { connected.count + departed.count }
    var departedCount: Int { departed.count }

    func append(_ item: Item, nowNanos: UInt64) { connected.append((item, nowNanos)) }

    func next(nowNanos: UInt64) -> Item? {
        servedCount += 1
        if connected.isEmpty || servedCount.isMultiple(of: Limits.callsPerDepartedCall),
            let item = departed.popFirst()
        {
            return item
        }
        return (nowNanos < newestFirstUntilNanos ? connected.popLast() : connected.popFirst())?.item
    }

    /// Sets aside the calls whose callers have left, and returns those that gave up waiting.
    func setAside(nowNanos: UInt64, where hasLeft: (Item) -> Bool) -> [Item] {
        var impatient: [Item] = []
        connected.removeAll { item, sinceNanos in
            guard hasLeft(item) else { return false }
            departed.append(item)
            if nowNanos >= sinceNanos + Limits.halfCloseNanos { impatient.append(item) }
            return true
        }
        if !impatient.isEmpty { newestFirstUntilNanos = nowNanos + Limits.newestFirstNanos }
        return impatient
    }

    /// Removes a call that has waited too long behind newer ones.
    func removeOverdue(nowNanos: UInt64) -> Item? {
        guard nowNanos < newestFirstUntilNanos, let oldest = connected.first,
            nowNanos >= oldest.sinceNanos + Limits.overdueCallNanos
        else { return nil }
        return connected.removeFirst().item
    }

    /// Removes the newest call, and one whose caller has left only if there is no other.
    func removeNewest() -> Item? { connected.popLast()?.item ?? departed.popLast() }
}
