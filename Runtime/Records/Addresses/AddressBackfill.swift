// POST /v1/addresses: stores the addresses of recipients who already have records.
//
// It writes nothing but addresses, so it creates no opt-out and ends no exception.

import Cluster
package import NodeAPI
import NodeCatalog
import NodeShared
package import Servers
import Storage
import Suppression
package import Wire
package import WorkerCore

extension RecordRoutes {
    package func fillAddresses(
        _ call: Call,
        by asker: RecognisedKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        try worker.needMarks()
        try asker.requireAddresses()
        let addresses: [String] = try call.json().addresses()
        let tenant: TenantID = asker.tenant.id
        return jobs.beginWhenCurrent(call, of: tenant, exchange, into: &answer) { [writes] _, _ in
            let job = BackfillJob(exchange, tenant, writes: writes)
            job.rest = addresses[...]
            return job
        }
    }
}

private final class BackfillJob: RemovalJob {
    var rest: ArraySlice<String> = []
    private var storedCount: Int = 0
    private var skippedCount: Int = 0
    private var invalidCount: Int = 0

    override var title: String { "backfill" }

    override func read(_ tenant: KnownTenant, on worker: WorkerContext) throws -> Bool {
        try tenant.requireStoredAddresses()
        if part.isEmpty { part = try nextPart(tenant, on: worker) }
        guard part.isEmpty else {
            if !isWriting { offerPart() }
            isWaiting = true
            return false
        }
        guard rest.isEmpty else { return false }
        worker.completeHTTP(exchange) { answer in
            answer.json { json in
                json.beginObject()
                json.field("stored", storedCount)
                json.field("skipped", skippedCount)
                json.field("invalid", invalidCount)
                json.endObject()
            }
        }
        return true
    }

    private func nextPart(_ tenant: KnownTenant, on worker: WorkerContext) throws -> [Draft] {
        var found: [MarkKey: [UInt8]] = [:]
        for text in rest.prefix(Limits.exportPerTurnCount) {
            let bytes: [UInt8] = Array(text.utf8)
            guard let recipient = worker.recipient(bytes.span, tenant) else {
                invalidCount += 1
                continue
            }
            let key: MarkKey = Person(tenant: tenant.id, recipient: recipient).addressKey
            var hasRecords: Bool = false
            try worker.view.forEachMark(of: key.person) { _, _ in hasRecords = true }
            let own: [UInt8] = hasRecords ? worker.address(bytes.span, storedWith: key, tenant) : []
            guard !own.isEmpty else {
                skippedCount += 1
                continue
            }
            storedCount += 1
            found[key] = own
        }
        rest = rest.dropFirst(Limits.exportPerTurnCount)
        return worker.drafts(naming: found.map { (key: $0.key, ref: $0.value) }, tenant)
    }
}
