// One budget for the large batches of all worker threads, so that a burst fits the node's memory.
//
// A batch reserves an estimate before the node reads its body, and again before it builds the
// response. The reservation lasts until the client has taken the response. The budget compares
// the limit with the larger of two figures: the memory that the process had without batches plus
// all reservations, and the memory that it has now, in case an estimate was too low.

internal import Disk
internal import Synchronization

/// Decides whether another large batch fits; any thread may use it.
public final class MemoryBudget: Sendable {
    private struct Reserved {
        var byTenant: [UInt64: Int] = [:]
        var totalBytes: Int = 0
        /// The process's memory when the first of the current reservations began.
        var idleBytes: Int = 0
    }

    /// The memory of one request; it is free again when this object is released.
    final class Reservation {
        private let budget: MemoryBudget
        private let tenant: UInt64
        private(set) var bytes: Int = 0

        init(in budget: MemoryBudget, for tenant: UInt64) {
            self.budget = budget
            self.tenant = tenant
        }

        deinit { if bytes > 0 { budget.release(bytes, of: tenant) } }

        /// Returns false, and changes nothing, if that much does not fit.
        func grow(to wanted: Int) -> Bool {
            guard wanted > bytes else { return true }
            guard budget.admits(wanted, insteadOf: bytes, of: tenant) else { return false }
            bytes = wanted
            return true
        }
    }

    private let limitBytes: Int
    private let usedBytes: @Sendable () -> Int
    private let reserved: Mutex<Reserved> = Mutex(Reserved())

    /// `limitBytes` is the memory of the whole process, without the page cache.
    public convenience init(limitBytes: Int) {
        self.init(limitBytes: limitBytes, usedBytes: { ProcessMemory()?.anonymousBytes ?? 0 })
    }

    init(limitBytes: Int, usedBytes: @escaping @Sendable () -> Int) {
        self.limitBytes = limitBytes
        self.usedBytes = usedBytes
    }

    private func admits(_ wanted: Int, insteadOf own: Int, of tenant: UInt64) -> Bool {
        let used: Int = usedBytes()
        return reserved.withLock { all in
            if all.totalBytes == 0 { all.idleBytes = used }
            // The last part is kept for other tenants, and for the usual batches of this one.
            let mayUseLastPart: Bool =
                all.byTenant[tenant, default: 0] == own || wanted <= Limits.modestBatchBytes
            let percent: Int =
                mayUseLastPart ? Limits.modestMemoryPercent : Limits.burstMemoryPercent
            let expected: Int = max(all.idleBytes + all.totalBytes, used) + wanted - own
            guard all.totalBytes == own || expected <= limitBytes / 100 * percent else {
                return false
            }
            all.totalBytes += wanted - own
            all.byTenant[tenant, default: 0] += wanted - own
            return true
        }
    }

    private func release(_ bytes: Int, of tenant: UInt64) {
        reserved.withLock { all in
            all.totalBytes -= bytes
            let left: Int = all.byTenant[tenant, default: 0] - bytes
            all.byTenant[tenant] = left > 0 ? left : nil
        }
    }
}
