// `GET /v1/tenants/counts?from=&to=`: one row for each tenant, the most complaints first.
//
// A tenant without counts in the period has no row. A deleted tenant has one, because its mail can
// still cause complaints.

import Cluster
package import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
package import Servers
import Storage
package import Suppression
import Wire
package import WorkerCore

/// The sums of one tenant.
private struct TenantTotals {
    let tenant: KnownTenant
    var suppressed: [Reason: UInt64] = [:]
    var allowed: UInt64 = 0
    var taggedComplaints: UInt64 = 0
    var allowedAtGmail: UInt64 = 0

    var complaints: UInt64 { suppressed[.complaint] ?? 0 }

    /// Of tagged mail outside Gmail, which reports no complaints; nil without such mail.
    private var complaintPercent: Double? {
        guard allowed > allowedAtGmail else { return nil }
        let share: Double = Double(taggedComplaints) / Double(allowed - allowedAtGmail)
        return (share * 100_000).rounded() / 1_000
    }

    mutating func add(_ row: CountRow) {
        guard let key = CountKey(decoding: row.key.span), ObservedOutcome(of: key) == nil else {
            return
        }
        if key.run == nil {
            suppressed[key.reason, default: 0] &+= row.value
            if key.reason == .complaint, key.label.tag != .untagged {
                taggedComplaints &+= row.value
            }
        } else {
            allowed &+= row.value
            if key.label.provider == .gmail { allowedAtGmail &+= row.value }
        }
    }

    func write(into json: inout JSONWriter) {
        let all: UInt64 = suppressed.values.reduce(0, &+)
        json.beginObject()
        json.field("tenant", String(decoding: tenant.name, as: UTF8.self))
        json.field("deleted", tenant.isDeleted)
        json.field("allowed", allowed)
        json.field("suppressed", all)
        for reason in [Reason.unsubscribe, .complaint, .hardBounce, .softBounce] {
            let count: UInt64 = suppressed[reason] ?? 0
            json.key(reason.word)
            json.integer(count)
        }
        json.field("tagged_complaints", taggedComplaints)
        json.field("allowed_at_gmail", allowedAtGmail)
        json.key("complaint_percent")
        if let percent = complaintPercent { json.number(percent) } else { json.null() }
        json.endObject()
    }
}

/// Adds up the rows of all tenants, about a page in each turn.
package final class TenantCountsJob: Job {
    package let exchange: Exchange
    package let tenant: TenantID = .everybody
    package var isWaiting: Bool = false
    package var lastTurn: UInt64 = 0
    private let days: ClosedRange<UInt16>
    private var totals: [TenantTotals]
    /// The place in `totals` of the tenant that is being read, and the key of its last row.
    private var position: Int = 0
    private var last: [UInt8]?

    package init(_ call: Call, _ exchange: Exchange, _ worker: WorkerContext) throws {
        try worker.needCurrentCounts()
        try call.refuseParameters(except: ["from", "to"])
        days = try call.days(nowMillis: worker.now().wallMillis)
        self.exchange = exchange
        totals = worker.catalog.allTenants.map { TenantTotals(tenant: $0) }
    }

    package func step(on worker: WorkerContext) -> Bool {
        let caller: Caller = Caller(door: .admin, exchange: exchange)
        do { try read(on: worker) } catch {
            worker.respond(to: caller) { $0.unavailable("This node cannot read its state.") }
            return true
        }
        guard position == totals.count else { return false }
        worker.respond(to: caller) { write(node: worker.config.name, into: &$0) }
        return true
    }

    private func read(on worker: WorkerContext) throws {
        var budget: Int = Limits.countsPerTurnCount
        while budget > 0, position < totals.count {
            let id: TenantID = totals[position].tenant.id
            let start: [UInt8] = last ?? CountKey.start(of: id, day: days.lowerBound)
            let rows: [CountRow] = try worker.countRows(of: id, after: start, in: days)
            for row in rows { totals[position].add(row) }
            budget -= rows.count + Limits.countSearchRowsCount
            last = rows.count < Limits.countsPerTurnCount ? nil : rows.last?.key
            if last == nil { position += 1 }
        }
    }

    private func write(node: String, into answer: inout HTTPAnswer) {
        var rows: [(complaints: UInt64, totals: TenantTotals)] = []
        for one in totals where one.allowed > 0 || !one.suppressed.isEmpty {
            rows.append((one.complaints, one))
        }
        rows.sort {
            $0.complaints != $1.complaints
                ? $0.complaints > $1.complaints
                : $0.totals.tenant.name.lexicographicallyPrecedes($1.totals.tenant.name)
        }
        answer.json { json in
            json.beginObject()
            json.field("from", dayText(days.lowerBound))
            json.field("to", dayText(days.upperBound))
            json.key("counts")
            json.beginArray()
            for row in rows { row.totals.write(into: &json) }
            json.endArray()
            json.field("node", node)
            json.endObject()
        }
    }
}
