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

    func goOn(_ checks: CheckService) -> Bool { job.step(on: checks.worker) }
}

/// A run of checks over RESP that does.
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
        _ = worker.resp?.complete(caller.exchange) { replies in
            // The key may have been revoked meanwhile.
            guard let key = worker.catalog.key(principal: self.principal),
                let tenant = worker.catalog.tenant(key.tenant), !tenant.isDeleted
            else {
                for _ in 0..<self.run.commandsCount { replies.error(RESPDenied.revoked.text) }
                return
            }
            // Domain rules were enabled meanwhile, and the run has not asked about them.
            if tenant.domainRules != .off, !self.run.hasDomains {
                self.run.decisions = self.run.decisions.map { $0 == .allow ? .unknown : $0 }
            }
            checks.tighten(&self.run, by: key, now: asked)
            checks.answer(&self.run, asked, into: &replies)
        }
        swap(&run, &checks.spareRun)
        return true
    }
}
