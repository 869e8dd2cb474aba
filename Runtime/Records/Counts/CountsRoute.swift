// `GET /v1/counts?from=&to=&by=`: a tenant's suppressions and allows, added up by some dimensions.
//
//     {"from","to","counts":[{"day","tag",...,"suppressed","allowed"}],"node"}
//
// Every node has the counts of the whole cluster, so the route reads only the local table.
// `GET /v1/observations` adds up the rows of observe mode in the same way.

import Cluster
package import NodeAPI
package import NodeCatalog
import NodeConfig
import NodeShared
package import Servers
import Storage
package import Suppression
import Wire
package import WorkerCore

/// Adds up a tenant's rows, a page in each turn.
package final class CountsJob: Job {
    private enum Dimension: String, CaseIterable {
        case day, rule, stream, topic, reason, source, tag, provider, outcome

        static let observed: [Dimension] = [.day, .rule, .stream, .topic, .outcome]
        static let counted: [Dimension] = allCases.filter { $0 != .rule && $0 != .outcome }
    }

    /// The dimensions of a row; those that the request does not group by are zero.
    private struct Group: Hashable {
        var day: UInt16 = 0
        var scope: Scope?
        var reason: Reason = Reason(raw: 0)
        var source: Source = Source(raw: 0)
        var tag: TagHash = .untagged
        var provider: MailProvider = .unknown
        var outcome: ObservedOutcome?
    }

    package let exchange: Exchange
    package let tenant: TenantID
    package var isWaiting: Bool = false
    package var lastTurn: UInt64 = 0
    private let isRelayed: Bool
    private let isObserved: Bool
    private let filter: CountFilter
    private let days: ClosedRange<UInt16>
    private let by: Set<Dimension>
    private var last: [UInt8]
    private var totals: [Group: (suppressed: UInt64, allowed: UInt64)] = [:]

    package init(
        _ call: Call,
        of tenant: KnownTenant,
        _ exchange: Exchange,
        _ worker: WorkerContext,
        isObserved: Bool = false
    ) throws {
        try worker.needCurrentCounts()
        self.isObserved = isObserved
        isRelayed = call.door == .admin
        let names: [String] = ["from", "to", "by"] + (isRelayed ? ["tenant"] : [])
        filter = try CountFilter(call, tenant, others: names, hasFilters: !isObserved)
        let days: ClosedRange<UInt16> = try call.days(nowMillis: worker.now().wallMillis)
        var by: Set<Dimension> = []
        let valid: [Dimension] = isObserved ? Dimension.observed : Dimension.counted
        let usual: String = isObserved ? "rule,topic,outcome" : "day,reason"
        for word in (call.text("by") ?? usual).split(separator: ",") {
            guard let dimension = Dimension(rawValue: String(word.filter { $0 != " " })),
                valid.contains(dimension)
            else {
                let known: String = valid.map(\.rawValue).joined(separator: ", ")
                throw Refused(.badRequest, "`by` must be a comma-separated list of: \(known).")
            }
            by.insert(dimension)
        }
        // A topic's name means something only within its stream.
        self.by = by.contains(.topic) ? by.union([.stream]) : by
        self.exchange = exchange
        self.tenant = tenant.id
        self.days = days
        last = CountKey.start(of: tenant.id, day: days.lowerBound)
    }

    package func step(on worker: WorkerContext) -> Bool {
        do {
            let rows: [CountRow] = try worker.countRows(of: tenant, after: last, in: days)
            for row in rows { add(row) }
            guard totals.count <= Limits.countGroupsCount else {
                throw Refused(
                    .unprocessable,
                    "The result has more than \(Limits.countGroupsCount) rows. Ask for fewer days "
                        + "or dimensions."
                )
            }
            last = rows.last?.key ?? last
            guard rows.count < Limits.countsPerTurnCount else { return false }
            let names = try worker.names(of: Set(totals.keys.map(\.tag)), tenant)
            respond(on: worker) { write(names, worker, into: &$0) }
        } catch let refused as Refused {
            respond(on: worker) { $0.refuse(refused) }
        } catch {
            respond(on: worker) { $0.unavailable("This node cannot read its state.") }
        }
        return true
    }

    private func add(_ row: CountRow) {
        guard let key = CountKey(decoding: row.key.span), filter.matches(key) else { return }
        let outcome: ObservedOutcome? = ObservedOutcome(of: key)
        guard isObserved == (outcome != nil) else { return }
        var group = Group()
        if by.contains(.day) { group.day = key.day }
        if by.contains(.stream), outcome?.hasStream != false {
            let topic: TopicID = by.contains(.topic) ? key.scope.topic : .any
            group.scope = Scope(stream: key.scope.stream, topic: topic)
        }
        if by.contains(.reason) { group.reason = key.reason }
        if by.contains(.source) { group.source = key.source }
        if by.contains(.outcome) { group.outcome = outcome }
        if by.contains(.tag) || by.contains(.rule) { group.tag = key.label.tag }
        if by.contains(.provider) { group.provider = key.label.provider }
        if key.run == nil {
            totals[group, default: (0, 0)].suppressed &+= row.value
        } else {
            totals[group, default: (0, 0)].allowed &+= row.value
        }
    }

    private func respond(on worker: WorkerContext, _ body: (inout HTTPAnswer) -> Void) {
        guard isRelayed else { return worker.completeHTTP(exchange, body) }
        var answer = HTTPAnswer(after: [], isHead: false, closes: false, keepsOldAlive: false)
        body(&answer)
        worker.answerAdmin(exchange, answer)
    }

    /// The words for a group's dimensions, in their order; nil where it has none.
    private func words(
        _ group: Group,
        _ dimensions: [Dimension],
        _ names: [TagHash: [String]],
        _ tenant: KnownTenant?
    ) -> [String?] {
        let scope = group.scope.flatMap { tenant?.words(of: $0) }
        return dimensions.map { dimension in
            switch dimension {
            case .day: dayText(group.day)
            case .stream: scope.map { String(decoding: $0.stream, as: UTF8.self) }
            case .topic: scope.map { String(decoding: $0.topic, as: UTF8.self) }
            case .reason: group.reason.raw == 0 ? nil : group.reason.name ?? "newer"
            case .source: group.source.raw == 0 ? nil : group.source.name
            case .tag: names[group.tag]?.first
            case .provider: group.provider.name
            case .rule: names[group.tag]?.joined(separator: ", ") ?? "unclassified"
            case .outcome: group.outcome?.name
            }
        }
    }

    private func write(
        _ names: [TagHash: [String]],
        _ worker: WorkerContext,
        into answer: inout HTTPAnswer
    ) {
        let dimensions: [Dimension] = Dimension.allCases.filter(by.contains)
        let known: KnownTenant? = worker.catalog.tenant(tenant)
        var rows: [(order: String, words: [String?], group: Group)] = totals.keys.map { group in
            let words: [String?] = words(group, dimensions, names, known)
            return (words.map { $0 ?? "" }.joined(separator: "\u{0}"), words, group)
        }
        rows.sort { $0.order < $1.order }
        answer.json { json in
            json.beginObject()
            json.field("from", dayText(days.lowerBound))
            json.field("to", dayText(days.upperBound))
            json.key("counts")
            json.beginArray()
            for (_, words, group) in rows {
                json.beginObject()
                for (dimension, word) in zip(dimensions, words) {
                    if dimension == .tag {
                        json.tag(names[group.tag])
                        continue
                    }
                    json.key(dimension.rawValue)
                    if let word { json.string(word) } else { json.null() }
                }
                if isObserved {
                    json.field("recipients", totals[group]?.allowed ?? 0)
                } else {
                    json.field("suppressed", totals[group]?.suppressed ?? 0)
                    json.field("allowed", totals[group]?.allowed ?? 0)
                }
                json.endObject()
            }
            json.endArray()
            json.field("node", worker.config.name)
            json.endObject()
        }
    }
}

func dayText(_ day: UInt16) -> String {
    String(Timestamp.text(millis: UInt64(day) * 86_400_000).prefix(10))
}

extension WorkerContext {
    /// As many of a tenant's rows as one turn adds up, until the end of these days.
    func countRows(
        of tenant: TenantID,
        after last: [UInt8],
        in days: ClosedRange<UInt16>
    ) throws -> [CountRow] {
        let end: [UInt8] =
            CountKey.start(of: tenant, day: days.upperBound) + [UInt8](repeating: 0xFF, count: 32)
        return try view.read {
            try $0.countRows(after: last, before: end, limit: Limits.countsPerTurnCount)
        }
    }
}

extension Call {
    /// The days that `from` and `to` select.
    func days(nowMillis: UInt64) throws(Refused) -> ClosedRange<UInt16> {
        let to: UInt16 = try day("to") ?? CountKey.day(ofMillis: nowMillis)
        let from: UInt16 = try day("from") ?? to - min(to, Limits.defaultCountDays - 1)
        guard from <= to else { throw Refused(.badRequest, "`to` is earlier than `from`.") }
        return from...to
    }

    fileprivate func day(_ name: StaticString) throws(Refused) -> UInt16? {
        guard let text = text(name) else { return nil }
        guard text.utf8.count == 10, let millis = Timestamp.parse(text + "T00:00:00Z") else {
            throw Refused(.badRequest, "`\(name)` must be a day in UTC, such as 2030-01-31.")
        }
        return CountKey.day(ofMillis: millis)
    }
}
