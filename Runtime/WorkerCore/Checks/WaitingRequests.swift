// Requests on a cache node that wait for an upstream node (LoopCache.swift).

import Cluster
import EventLoop
import NodeCatalog
import NodeShared
import Servers
import Suppression
import Wire

/// A request that is judged again once everybody in it has been asked about.
protocol Waiting: CacheWaiter {
    /// False: it waits again.
    func goOn(_ checks: CheckService) -> Bool
}

/// A check over HTTP that waits for a holder.
final class WaitingCheck: Waiting {
    let caller: Caller
    private let job: CheckJob

    init(_ job: CheckJob, _ caller: Caller) {
        self.job = job
        self.caller = caller
    }

    func goOn(_ checks: CheckService) -> Bool {
        job.isWaiting = false
        if job.step(on: checks.worker) { return true }
        guard !job.isWaiting else { return false }
        // The upstream node has answered, but rules or links need further turns.
        checks.jobs[job.exchange] = job
        return true
    }
}

/// A run of checks over RESP that waits for an upstream node, or in a `ColdRun` for the disk.
final class WaitingRun: Waiting {
    let caller: Caller
    private let principal: UInt64
    private var run: PreparedChecks

    init(_ run: consuming PreparedChecks, _ caller: Caller, principal: UInt64) {
        self.run = run
        self.caller = caller
        self.principal = principal
    }

    func goOn(_ checks: CheckService) -> Bool {
        let worker: WorkerContext = checks.worker
        let asked = worker.now()
        guard checks.lookUp(&run, for: caller, now: asked) else { return false }
        defer { swap(&run, &checks.spareRun) }
        guard let (key, tenant) = checks.sender(principal, of: run, caller.exchange) else {
            return true
        }
        // Domain rules were enabled meanwhile, and the run has not asked about them.
        if tenant.domainRules != .off, !run.hasDomains {
            run.decisions = run.decisions.map { $0 == .allow ? .unknown : $0 }
        }
        if checks.pauses(&run, caller.exchange, by: key, now: asked) { return true }
        guard worker.resp?.awaits(caller.exchange) == true else { return true }
        checks.tighten(&run, by: key, now: asked)
        if checks.waitsForCaps(&run, of: tenant, caller.exchange) { return true }
        _ = worker.resp?.complete(caller.exchange) { checks.answer(&self.run, asked, into: &$0) }
        return true
    }
}

extension CheckService {
    /// The key and tenant of a run that has waited; refuses the run if they are gone meanwhile.
    func sender(
        _ principal: UInt64,
        of run: borrowing PreparedChecks,
        _ exchange: Exchange
    ) -> (KnownKey, KnownTenant)? {
        if let key = worker.catalog.key(principal: principal),
            let tenant = worker.catalog.tenant(key.tenant), !tenant.isDeleted
        {
            return (key, tenant)
        }
        let count: Int = run.commandsCount
        _ = worker.resp?.complete(exchange) { replies in
            for _ in 0..<count { replies.error(RESPDenied.revoked.text) }
        }
        return nil
    }
}
