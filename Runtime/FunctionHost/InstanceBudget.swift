// Bounds the instances that tenants' functions keep on one worker thread.
//
// A cluster may have more such functions than the engine's pool has slots. When the budget is used
// up, one instance is dropped, and its function makes a new one at its next call. The choice is
// random: if tenants take turns, dropping the oldest would always hit the one that is next. A
// tenant that has half of the budget drops one of its own.

/// The guests of one thread that may have an instance.
public final class InstanceBudget {
    private struct Holder {
        weak var guest: Guest?
        /// A hash of the tenant in its name.
        let owner: Int
    }

    private var holders: [Holder] = []
    private let most: Int

    /// The budget for which the pool has slots.
    public convenience init() { self.init(most: Limits.ownedInstancesCount) }

    init(most: Int) { self.most = most }

    /// Makes room for the instance that a guest is about to create.
    func admit(_ guest: Guest) {
        holders.removeAll { $0.guest == nil || $0.guest === guest }
        let owner: Int = FunctionName(guest.version.spec.name).tenant.hashValue
        if holders.count >= most {
            let place: Int = Self.placeToFree(for: owner, among: holders.map(\.owner))
            holders.remove(at: place).guest?.dropInstance()
        }
        holders.append(Holder(guest: guest, owner: owner))
    }

    /// Chooses the instance of a full budget that makes room for this owner's.
    static func placeToFree(for owner: Int, among owners: [Int]) -> Int {
        let own: [Int] = owners.indices.filter { owners[$0] == owner }
        return (2 * own.count >= owners.count ? own.randomElement() : nil)
            ?? Int.random(in: owners.indices)
    }
}
