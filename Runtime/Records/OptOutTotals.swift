// GET /v1/tenants/opt-outs: how many active suppressions each stream and topic has of its own.
//
// `quell settings apply` asks before it deletes anything. Records are ordered by recipient, so the
// node reads all of the tenant's, one page for each request.

import Cluster
package import NodeAPI
import NodeCatalog
import NodeShared
package import Servers
import Storage
package import Suppression
import Token
import Wire
import WorkerCore

/// Counts one page of a tenant's records.
package final class OptOutTotalsJob: StateJob {
    private var last: MarkKey?
    private var readCount: Int = 0
    private var totals: [Scope: Int] = [:]

    package init(_ call: Call, of tenant: TenantID, _ exchange: Exchange) throws(Refused) {
        if let text = call.parameter("after") {
            let bytes: [UInt8] = bytesOfHex(text) ?? []
            guard let key = try? MarkKey(decoding: bytes.span), key.person.tenant == tenant else {
                throw Refused(.badRequest, "`after` must be the `next` value of the previous page.")
            }
            last = key
        }
        super.init(exchange, tenant)
        door = .admin
    }

    override func read(_ tenant: KnownTenant, on worker: WorkerContext) throws -> Bool {
        let seconds: UInt64 = worker.now().wallMillis / 1_000
        let (start, limit): (MarkKey?, Int) = (last, Limits.exportPerTurnCount)
        let before: Int = readCount
        try worker.view.forEachMark(of: tenant.id, after: start, limit: limit) { key, mark in
            readCount += 1
            last = key
            // A damaged record denies too.
            if mark?.isSuppressed(atSeconds: seconds) ?? true { totals[key.scope, default: 0] += 1 }
        }
        let isComplete: Bool = readCount - before < limit
        guard isComplete || readCount >= Limits.totalsPageCount else { return false }
        var next: [UInt8] = []
        last?.encode(into: &next)
        worker.respond(to: caller) { answer in
            answer.json { json in
                json.beginObject()
                json.key("opt_outs")
                json.beginArray()
                for (scope, count) in totals.sorted(by: { $0.key < $1.key }) {
                    let words = tenant.words(of: scope)
                    json.beginObject()
                    json.field("stream", words.map { String(decoding: $0.stream, as: UTF8.self) })
                    json.field("topic", words.map { String(decoding: $0.topic, as: UTF8.self) })
                    json.field("count", count)
                    json.endObject()
                }
                json.endArray()
                json.field("next", isComplete ? nil : hexText(next))
                json.endObject()
            }
        }
        return true
    }
}
