// GET /v1/recipients: one page of a tenant's suppressed recipients, in the order of their hashes.
//
// A page ends between two recipients. With a narrow filter it can be empty and still have a `next`.

import Cluster
package import NodeAPI
import NodeCatalog
import NodeShared
package import Servers
import Storage
import Suppression
import Token
package import Wire
package import WorkerCore

extension Call {
    /// A key after all records of the recipient whose hash is in `after`; nil for the first page.
    func pageStart(of tenant: TenantID) throws -> MarkKey? {
        try refuseRepeated("after")
        guard let text = parameter("after"), !text.isEmpty else { return nil }
        var bytes: [UInt8] = []
        bytes.append(bigEndian: tenant.raw)
        bytes += bytesOfHex(text) ?? []
        bytes += repeatElement(0xFF, count: MarkKey.encodedBytes - MarkKey.personBytes)
        guard let key = try? MarkKey(decoding: bytes.span) else {
            throw Refused(.badRequest, "`after` must be the `next` value of the previous page.")
        }
        return key
    }
}

/// The parameters of a request for a page.
private struct RecipientQuery {
    /// A key after all records of the previous page.
    var after: MarkKey?
    var limit: Int = 100
    var stream: StreamID = .any
    var reason: Reason?

    init(_ call: Call, _ tenant: KnownTenant) throws {
        func value(_ name: StaticString) throws -> [UInt8]? {
            try call.refuseRepeated(name)
            return call.parameter(name)
        }
        after = try call.pageStart(of: tenant.id)
        if let text = try value("limit") {
            let most: Int = NodeAPI.Limits.recipientsPageCount
            limit = Int(String(decoding: text, as: UTF8.self)) ?? 0
            guard (1...most).contains(limit) else {
                throw Refused(.badRequest, "`limit` must be 1 to \(most).")
            }
        }
        if let name = try value("stream") {
            stream = try tenant.recordScope(stream: name, topic: []).stream
        }
        if let word = try value("reason") {
            reason = Reason(named: String(decoding: word, as: UTF8.self))
            guard reason != nil else {
                let known: String = Reason.known.compactMap(\.name).joined(separator: ", ")
                throw Refused(.badRequest, "`reason` must be one of: \(known).")
            }
        }
    }

    /// As in the feed, a stream's records include those for all mail.
    func matches(_ key: MarkKey) -> Bool {
        (stream == .any || key.scope.stream == .any || key.scope.stream == stream)
            && (reason == nil || key.reason.answered == reason)
    }
}

extension JobQueue {
    package func listRecipients(
        _ call: Call,
        by asker: RecognisedKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        try asker.requireAddresses()
        try worker.requireLeaseForAddresses()
        let query: RecipientQuery = try RecipientQuery(call, asker.tenant)
        let tenant: TenantID = asker.tenant.id
        return beginWhenCurrent(call, of: tenant, exchange, into: &answer) { freshness, _ in
            RecipientsJob(exchange, tenant, query, freshness)
        }
    }
}

private final class RecipientsJob: StateJob {
    private var query: RecipientQuery
    private let freshness: ExportFreshness
    private var page: [(recipient: Recipient, address: [UInt8]?, rows: [ExportRow])] = []
    /// The recipient whose records were read last.
    private var last: Person?
    private var scannedCount: Int = 0
    private var rowsCount: Int = 0

    init(
        _ exchange: Exchange,
        _ tenant: TenantID,
        _ query: RecipientQuery,
        _ freshness: ExportFreshness
    ) {
        self.query = query
        self.freshness = freshness
        super.init(exchange, tenant)
    }

    override func read(_ tenant: KnownTenant, on worker: WorkerContext) throws -> Bool {
        try tenant.requireStoredAddresses()
        let seconds: UInt64 = worker.now().wallMillis / 1_000
        let limit: Int = Limits.exportPerTurnCount
        var records: [(key: MarkKey, mark: Mark?)] = []
        try worker.view.forEachMark(of: tenant.id, after: query.after, limit: limit) {
            records.append(($0, $1))
        }
        for (key, mark) in records {
            if key.person != last, isFull { return respond(next: last?.recipient, on: worker) }
            (last, query.after) = (key.person, key)
            scannedCount += 1
            guard query.matches(key) else { continue }
            let row: ExportRow = try worker.row(key, mark, tenant, pepper: nil, atSeconds: seconds)
            // An exception comes after the record that it overrides.
            if page.last?.recipient != row.recipient {
                guard row.isSuppressed else { continue }
                page.append((row.recipient, try worker.storedAddress(of: key.person, tenant), []))
            }
            guard row.isSuppressed || row.overrides?.isActive == true else { continue }
            page[page.count - 1].rows.append(row)
            rowsCount += 1
        }
        return records.count < limit && respond(next: nil, on: worker)
    }

    private var isFull: Bool {
        page.count >= query.limit || scannedCount >= Limits.recipientsScanCount
            || rowsCount >= Limits.recipientsRowsCount
    }

    /// Returns true, because the job is complete.
    private func respond(next: Recipient?, on worker: WorkerContext) -> Bool {
        func text(_ hash: Recipient) -> String { hexText(hash.high) + hexText(hash.low) }
        worker.respond(to: caller) { answer in
            answer.json { json in
                json.beginObject()
                json.key("recipients")
                json.beginArray()
                for (recipient, address, rows) in page {
                    json.beginObject()
                    json.field("recipient", text(recipient))
                    json.field("address", address.map { String(decoding: $0, as: UTF8.self) })
                    json.key("records")
                    json.beginArray()
                    for row in rows {
                        json.beginObject()
                        json.members(ofRecord: row)
                        json.endObject()
                    }
                    json.endArray()
                    json.endObject()
                }
                json.endArray()
                json.field("next", next.map(text))
                json.field("freshness", freshness.rawValue)
                json.endObject()
            }
        }
        return true
    }
}
