// History repair takes any message of a peer, as a request and as an answer, without a crash.

import Cluster
import Suppression

/// Empty tables, and the machine that reads them.
///
/// Part of the target "peer".
struct FuzzHistory: HistoryTables {
    func historySummary(
        of range: HistoryRange,
        rowsCount: Int
    ) -> (summary: HistorySummary, hasDamage: Bool) {
        (HistorySummary(range: range, count: 0, digest: 0), false)
    }

    func historyRows(
        in range: HistoryRange,
        bytes: Int
    ) -> (rows: [HistoryRow], end: [UInt8], hasDamage: Bool) { ([], range.end, false) }

    func checkpointedWrites() -> HeldSet { HeldSet() }

    func historyFromMillis() -> UInt64? { 1_000 }

    static func messages(_ messages: [Message]) -> String? {
        let peer = NodeID(raw: 2)
        let person = Person(tenant: TenantID(raw: 5), recipient: Recipient(high: 1, low: 2))
        var own = HistoryGroup(key: MarkKey(person: person, scope: .tenant, reason: .unsubscribe))
        var machine = HistoryRepair()
        var now: UInt64 = 0
        machine.begin(with: peer, isDry: false)
        _ = machine.work(FuzzHistory(), committed: HeldSet(), now: RunningTime(nanos: now))
        for case .history(let number, let message) in messages {
            machine.received(message, number: number, from: peer)
            for _ in 0..<5 {
                now += 3_000_000_000
                let effects = machine.work(
                    FuzzHistory(),
                    committed: HeldSet(),
                    now: RunningTime(nanos: now)
                )
                for case .merge(let ticket, let rows, _) in effects {
                    var erased: HistoryGroup = own
                    erased.erasures = nil
                    if !HistoryMerge(rows, into: erased, horizonMillis: 0).rows.isEmpty {
                        return "a peer brings back rows of an erased recipient"
                    }
                    let merge = HistoryMerge(rows, into: own, horizonMillis: 5)
                    own.rows += merge.rows
                    machine.merged(ticket: ticket, merge.counts)
                }
            }
        }
        return nil
    }
}
