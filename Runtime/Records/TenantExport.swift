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
        var people: [Person] = []
        let limit: Int = Limits.historiesPerTurnCount
        try worker.view.forEachMark(of: tenant.id, after: last, limit: limit) { key, _ in
            if people.last != key.person { people.append(key.person) }
        }
        guard !people.isEmpty else { return finish(next: nil, tenant, on: worker) }
        for person in people {
            try append(person, tenant, on: worker)
            let end: Scope = Scope(stream: StreamID(raw: .max), topic: TopicID(raw: .max))
            last = MarkKey(person: person, scope: end, reason: Reason(raw: .max))
            if lines.count >= Limits.historiesPageBytes {
                return finish(next: person.recipient, tenant, on: worker)
            }
        }
        return false
    }

    private func append(_ person: Person, _ tenant: KnownTenant, on worker: WorkerContext) throws {
        let seconds: UInt64 = worker.now().wallMillis / 1_000
        let pepper: UInt64 = tenant.digester.fingerprint
        let known: RecipientRecords = try worker.view.records(of: person, now: worker.now())
        var records: [(row: ExportRow, mark: Mark?)] = []
        for record in known.records {
            let (key, mark): (MarkKey, Mark?) = (record.key, record.mark)
            guard Inclusions(exceptions: true).exports(key, mark) else { continue }
            let row = try worker.row(key, mark, tenant, pepper: pepper, atSeconds: seconds)
            records.append((row, mark))
        }
        let subject: RecordSubject = RecordSubject(person: person, domain: nil)
        let history: (inout JSONWriter) -> Void = try HistoryRoute(worker: worker)
            .history(of: subject, records: known, tenant, proves: true)
        lines.appendJSON { json in
            json.beginObject()
            json.key("recipient")
            json.hex(high: person.recipient.high, low: person.recipient.low)
            json.key("records")
            json.beginArray()
            for (row, mark) in records { json.exported(row, mark, atSeconds: seconds) }
            json.endArray()
            history(&json)
            json.endObject()
        }
        lines.append(0x0A)
    }

    private func finish(next: Recipient?, _ tenant: KnownTenant, on worker: WorkerContext) -> Bool {
        let cursor: String? = next.map { hexText($0.high) + hexText($0.low) }
        var end: [UInt8] = []
        end.appendJSON { json in
            json.beginObject()
            json.field("next", cursor)
            json.field("freshness", freshness.rawValue)
            json.field("erased", tenant.isErased)
            json.field("node", worker.config.name)
            json.endObject()
        }
        let page: [UInt8] = lines + end + [0x0A]
        worker.respond(to: caller) { answer in
            answer.start(.ok)
            answer.send("application/x-ndjson", page.span)
        }
        return true
    }
}
