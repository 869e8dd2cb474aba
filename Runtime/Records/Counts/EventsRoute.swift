// `GET /v1/events?from=&to=&after=`: the suppressions that this node has stored, by time.
//
//     {"events":[{"id","at","person","stream","topic","reason","source","tag"}],
//      "next","whole_since","node"}
//
// A write that reaches the node late appears in a range that a client may already have read, so
// this is for reports. The change feed is for synchronization.

import Cluster
package import NodeAPI
package import NodeCatalog
import NodeConfig
import NodeShared
package import Servers
import Storage
import Suppression
import Wire
package import WorkerCore

/// Reads one page, once the state has everything that was written before the request.
package final class EventsJob: StateJob {
    private let filter: CountFilter
    private let millis: ClosedRange<UInt64>
    private let after: [UInt8]

    package init(
        _ call: Call,
        of tenant: KnownTenant,
        _ exchange: Exchange,
        _ worker: WorkerContext
    ) throws {
        try worker.needCurrentCounts()
        filter = try CountFilter(call, tenant, others: ["from", "to", "after"])
        millis = try timeRange(
            from: call.text("from") ?? "1970-01-01",
            to: call.text("to") ?? "9999-12-31"
        )
        let digits: [UInt8] = call.parameter("after") ?? []
        let values: [UInt8] = digits.compactMap(\.hexValue)
        guard values.count == digits.count,
            values.isEmpty || values.count == 2 * ReadTransaction.eventPositionBytes
        else { throw Refused(.badRequest, "`after` must be the `next` of the previous page.") }
        after = stride(from: 0, to: values.count, by: 2).map { values[$0] << 4 | values[$0 + 1] }
        super.init(exchange, tenant.id)
    }

    override func read(_ tenant: KnownTenant, on worker: WorkerContext) throws -> Bool {
        let page = try worker.view.read {
            try $0.events(of: tenant.id, in: millis, after: after, limit: Limits.eventsPerPageCount)
        }
        let events = page.events.filter { filter.matches(CountKey($0.key, $0.suppression)) }
        let names = try worker.names(of: Set(events.map(\.suppression.label.tag)), tenant.id)
        let now: UInt64 = worker.now().wallMillis
        let expired: UInt64 =
            tenant.settings.retention.values.map { $0.horizon(nowMillis: now) }.max() ?? 0
        let whole: UInt64? = try worker.view.read { try $0.eventsFromMillis() }
        worker.completeHTTP(exchange) { answer in
            answer.json { json in
                json.beginObject()
                json.key("events")
                json.beginArray()
                for one in events { json.event(one, names[one.suppression.label.tag], tenant) }
                json.endArray()
                json.field("next", page.next.map { hexText($0) })
                json.key("whole_since")
                if let whole { json.time(millis: max(whole, expired)) } else { json.null() }
                json.field("node", worker.config.name)
                json.endObject()
            }
        }
        return true
    }
}

extension JSONWriter {
    fileprivate mutating func event(_ event: ListedEvent, _ tags: [String]?, _ tenant: KnownTenant)
    {
        let words = tenant.words(of: event.key.scope)
        let recipient: Recipient = event.key.person.recipient
        beginObject()
        field("id", event.suppression.dot.historyID)
        key("at")
        time(millis: event.suppression.time.wallMillis)
        field("person", hexText(recipient.high) + hexText(recipient.low))
        field("stream", words.map { String(decoding: $0.stream, as: UTF8.self) })
        field("topic", words.map { String(decoding: $0.topic, as: UTF8.self) })
        field("reason", event.key.reason.name ?? "newer")
        field("source", event.suppression.source.name)
        tag(tags)
        field("counted", event.suppression.label.isFirst)
        endObject()
    }
}
