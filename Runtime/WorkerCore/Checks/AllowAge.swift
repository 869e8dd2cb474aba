// A batch can take longer than the staleness bound: it waits for a slow rule, for other batches or
// for an upstream node, or the process is frozen. Its early allows must then not be returned as
// they are, because an opt-out or a deploy may have been durable for longer than the bound.

import Cluster
import EventLoop
import NodeConfig
import NodeShared
import Suppression

/// How old the records and rules are on which the allows of a batch rest.
struct AllowAge {
    private let tenant: TenantID
    private let rules: TenantFunctions
    private var oldestNanos: UInt64 = .max

    /// Begins before the first recipient is looked up.
    init(of tenant: TenantID, on worker: WorkerContext) {
        self.tenant = tenant
        rules = worker.functions.of(tenant)
    }

    /// Takes the age of the lookups that the worker has just made.
    mutating func noteLookup(on worker: WorkerContext) {
        let now: Instant = worker.now()
        // A cache node's age is that of its oldest answer, which may be a denial without a lease.
        let ages: [UInt64?] =
            if let cache = worker.cache {
                [cache.stalenessNanos(now: now), cache.lease.stalenessNanos(now: now.bootNanos)]
            } else {
                [worker.view.stalenessNanos(now: now)]
            }
        // Without an age within the bound, nothing was allowed.
        let bound: UInt64 = worker.config.stalenessBoundNanos
        guard let age = ages.lazy.compactMap({ $0 }).first(where: { $0 <= bound }) else { return }
        oldestNanos = min(oldestNanos, now.bootNanos - min(age, now.bootNanos))
    }

    /// Whether the allows must be renewed before they are returned.
    func isTooOld(on worker: WorkerContext) -> Bool {
        let now: UInt64 = worker.now().bootNanos
        return now > oldestNanos && now - oldestNanos > worker.config.stalenessBoundNanos
    }

    /// What replaces an allow that is too old; `unknown` unless this node can confirm it at once.
    func renewed(_ query: Query?, on worker: WorkerContext) -> Verdict {
        guard let query, worker.cache == nil, worker.functions.of(tenant) === rules else {
            return .unknown
        }
        return worker.view.verdict(query, now: worker.now())
    }
}
