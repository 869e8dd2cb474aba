// A run of RESP checks whose records come from a slow disk.
//
// The job reads the records piece by piece, only to bring them into the page cache. It then
// decides the whole run at one moment, like any other.

import Cluster
import NodeShared
import Servers
import Suppression

final class ColdRun: Job {
    let tenant: TenantID
    var isWaiting: Bool = false
    var lastTurn: UInt64 = 0
    var exchange: Exchange { run.caller.exchange }
    private let run: WaitingRun
    private var unread: ArraySlice<Query?>
    private let checks: CheckService

    init(_ run: WaitingRun, of tenant: TenantID, queries: [Query?], checks: CheckService) {
        self.run = run
        self.tenant = tenant
        unread = queries[...]
        self.checks = checks
    }

    func step(on worker: WorkerContext) -> Bool {
        guard worker.resp?.awaits(exchange) == true else { return true }
        guard !unread.isEmpty else { return run.goOn(checks) }
        let piece: [Query?] = Array(unread.prefix(NodeShared.Limits.checksPerTurnCount))
        var ignored: [Decision] = []
        unread.removeFirst(
            worker.view.decide(piece, now: worker.now(), mayStop: true, into: &ignored)
        )
        return false
    }
}
