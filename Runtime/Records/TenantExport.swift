// GET /v1/tenants/export: a tenant's recipients with their records, history and consent evidence.
//
//     {"recipient","records":[...],"history":[...],"whole_since","expired_before"}    for each
//     {"next","freshness","erased","node"}                                            last line
//
// The records are rows of `GET /v1/export`, and the history is that of `GET /v1/history`. The admin
// listener relays whole responses, so the export comes in pages. It works for a deleted tenant.

import Address
import Cluster
package import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
package import Servers
import Storage
package import Suppression
package import Wire
package import WorkerCore

extension JobQueue {
    /// Starts one page, once this node has every write that was durable when the request arrived.
    package func exportTenant(
        _ call: Call,
        of tenant: TenantID,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let start: MarkKey? = try call.pageStart(of: tenant)
        return beginWhenCurrent(call, of: tenant, exchange, into: &answer) { freshness, _ in
            TenantExportJob(exchange, tenant, after: start, freshness)
        }
    }
}

/// Writes one page, a few recipients in each turn.
private final class TenantExportJob: StateJob {
    private let freshness: ExportFreshness
    /// No record of an exported recipient comes after this key.
    private var last: MarkKey?
    private var lines: [UInt8] = []

    init(_ exchange: Exchange, _ tenant: TenantID, after: MarkKey?, _ freshness: ExportFreshness) {
        self.freshness = freshness
        last = after
        super.init(exchange, tenant)
    }

    override func read(_ tenant: KnownTenant, on worker: WorkerContext) throws -> Bool {
        // Each new buffer of this size costs its page faults, so a full page gets only one.
        if !lines.isEmpty { lines.reserveCapacity(Limits.historiesPageBytes / 8 * 9) }
        var people: [Person] = []
        let limit: Int = Limits.historiesPerTurnCount
        try worker.view.forEachMark(of: tenant.id, after: last, limit: limit) { key, _ in
            if people.last != key.person { people.append(key.person) }
        }
        guard !people.isEmpty else { return finish(next: nil, tenant, on: worker) }
        try worker.view.survey(people)
        let (now, pepper): (Instant, UInt64) = (worker.now(), tenant.digester.fingerprint)
        for person in people {
            try append(worker.view.records(of: person, now: now), tenant, pepper, on: worker)
            let end: Scope = Scope(stream: StreamID(raw: .max), topic: TopicID(raw: .max))
            last = MarkKey(person: person, scope: end, reason: Reason(raw: .max))
            if lines.count >= Limits.historiesPageBytes {
                return finish(next: person.recipient, tenant, on: worker)
            }
        }
        return false
    }

    private func append(
        _ known: RecipientRecords,
        _ tenant: KnownTenant,
        _ pepper: UInt64,
        on worker: WorkerContext
    ) throws {
        var taken: [UInt8] = []
        swap(&taken, &lines)
        var json: JSONWriter = JSONWriter(appendingTo: consume taken)
        json.beginObject()
        json.key("recipient")
        json.hex(high: known.person.recipient.high, low: known.person.recipient.low)
        json.key("records")
        json.beginArray()
        for record in known.records {
            let (key, mark): (MarkKey, Mark?) = (record.key, record.mark)
            guard Inclusions(exceptions: true).exports(key, mark) else { continue }
            let seconds: UInt64 = known.nowSeconds
            let row = try worker.row(key, mark, tenant, pepper: pepper, atSeconds: seconds)
            json.exported(row, mark, atSeconds: seconds)
        }
        json.endArray()
        let subject: RecordSubject = RecordSubject(person: known.person, domain: nil)
        try HistoryRoute(worker: worker)
            .history(of: subject, records: known, tenant, proves: true)(&json)
        json.endObject()
        lines = json.finish()
        lines.append(0x0A)
    }

    private func finish(next: Recipient?, _ tenant: KnownTenant, on worker: WorkerContext) -> Bool {
        let cursor: String? = next.map { hexText($0.high) + hexText($0.low) }
        lines.appendJSON { json in
            json.beginObject()
            json.field("next", cursor)
            json.field("freshness", freshness.rawValue)
            json.field("erased", tenant.isErased)
            json.field("node", worker.config.name)
            json.endObject()
        }
        lines.append(0x0A)
        worker.respond(to: caller) { answer in
            answer.start(.ok)
            answer.send("application/x-ndjson", taking: &self.lines)
        }
        return true
    }
}
