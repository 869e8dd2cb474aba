// One budget for the large batches of all worker threads, so that a burst fits the node's memory.
//
// A batch reserves an estimate before the node reads its body, and again before it builds the
// response. The reservation lasts until the client has taken the response. The budget compares
// the limit with the larger of two figures: the memory that the process had without batches plus
// all reservations, and the memory that it has now, in case an estimate was too low.
//
// The allocator keeps what batches have freed, and the process's memory includes that. So a
// background thread returns it to the system after a burst.

internal import Disk
internal import Foundation
internal import Synchronization

/// Decides whether another large batch fits; any thread may use it.
public final class MemoryBudget: Sendable {
    private struct Reserved {
        var byTenant: [UInt64: Int] = [:]
        var totalBytes: Int = 0
        /// The process's memory when the first of the current reservations began.
        var idleBytes: Int = 0
        /// The process's memory when it was last read, and what was admitted since.
        var usedBytes: Int = 0
        var unmeasuredBytes: Int = Limits.unmeasuredBytes
        /// The process's memory after the last trim.
        var trimmedBytes: Int = 0
        var isTrimDue: Bool = false

        mutating func measured(_ bytes: Int) {
            (usedBytes, unmeasuredBytes) = (bytes, 0)
            idleBytes = min(idleBytes, bytes)
            trimmedBytes = min(trimmedBytes, bytes)
        }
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
    private let returnFreed: @Sendable () -> Void
    private let reserved: Mutex<Reserved> = Mutex(Reserved())

    /// `limitBytes` is the memory of the whole process, without the page cache.
    public convenience init(limitBytes: Int, trim: @escaping @Sendable () -> Void) {
        self.init(limitBytes: limitBytes, trim: trim) { ProcessMemory()?.anonymousBytes ?? 0 }
    }

    init(
        limitBytes: Int,
        trim: @escaping @Sendable () -> Void,
        usedBytes: @escaping @Sendable () -> Int
    ) {
        returnFreed = trim
        self.limitBytes = limitBytes
        self.usedBytes = usedBytes
    }

    private func admits(_ wanted: Int, insteadOf own: Int, of tenant: UInt64) -> Bool {
        reserved.withLock { all in
            all.unmeasuredBytes += wanted - own
            if all.unmeasuredBytes >= Limits.unmeasuredBytes { all.measured(usedBytes()) }
            let used: Int = all.usedBytes
            if all.totalBytes == 0 { all.idleBytes = used }
            // The last part is kept for other tenants, and for the usual batches of this one.
            let mayUseLastPart: Bool =
                all.byTenant[tenant, default: 0] == own || wanted <= Limits.modestBatchBytes
            let percent: Int =
                mayUseLastPart ? Limits.modestMemoryPercent : Limits.burstMemoryPercent
            let expected: Int = max(all.idleBytes + all.totalBytes, used) + wanted - own
            guard all.totalBytes == own || expected <= limitBytes / 100 * percent else {
                all.unmeasuredBytes = Limits.unmeasuredBytes
                scheduleTrim(&all)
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
            if all.totalBytes == 0 { scheduleTrim(&all) }
        }
    }

    /// Trims in a second, when the batches that have just ended have freed their memory.
    private func scheduleTrim(_ all: inout Reserved) {
        guard !all.isTrimDue else { return }
        all.isTrimDue = true
        DispatchQueue.global().asyncAfter(deadline: .now() + 1) { [self] in trim() }
    }

    private func trim() {
        let trimmed: Int = reserved.withLock { all in
            all.isTrimDue = false
            return all.trimmedBytes
        }
        // A trim locks each arena in turn, which a steady load should not pay for every second.
        guard usedBytes() > trimmed + limitBytes / 16 else { return }
        returnFreed()
        let used: Int = usedBytes()
        reserved.withLock { all in
            all.measured(used)
            // What running batches hold is no baseline: it is to be trimmed once they end.
            all.trimmedBytes = max(used - all.totalBytes, 0)
        }
    }
}
