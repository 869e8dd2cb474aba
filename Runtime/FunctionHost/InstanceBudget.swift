// Bounds the instances that tenants' functions keep on one worker thread.
//
// A cluster may have more such functions than the engine's pool has slots. When the budget is used
// up, one instance is dropped, and its function makes a new one at its next call. The choice is
// random: if tenants take turns, dropping the oldest would always hit the one that is next.

/// The guests of one thread that may have an instance.
public final class InstanceBudget {
    private struct Holder {
        weak var guest: Guest?
    }

    private var holders: [Holder] = []
    private let most: Int

    /// The budget for which the pool has slots.
    public convenience init() { self.init(most: Limits.ownedInstancesCount) }

    init(most: Int) { self.most = most }

    /// Makes room for the instance that a guest is about to create.
    func admit(_ guest: Guest) {
        holders.removeAll { $0.guest == nil || $0.guest === guest }
        if holders.count >= most {
            holders.remove(at: Int.random(in: holders.indices)).guest?.dropInstance()
        }
        holders.append(Holder(guest: guest))
    }
}
