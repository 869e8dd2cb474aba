// A mark as every door tells it: the same fields in the same order, as texts.

import Cluster
import NodeAPI
import NodeCatalog
import NodeShared
import Records
import Suppression
import Wire
import WorkerCore

/// What a reader of the feed is told of one mark.
struct ChangeRow {
    enum Value {
        /// Not known, or without a meaning here.
        case null
        case flag(Bool)
        case text([UInt8])

        init(_ text: [UInt8]?) { self = text.map { .text($0) } ?? .null }
    }

    /// Where to go on behind it.
    private(set) var cursor: String
    private(set) var fields: [(name: StaticString, value: Value)]
    /// The position after `ref` and `feedback`.
    private var addressPlace: Int = 2

    init(_ told: ToldMark, _ tenant: KnownTenant?, atSeconds now: UInt64, isActive: Bool = false) {
        let words = tenant?.words(of: told.key.scope)
        let live = told.mark?.suppressions.filter { $0.isLive(atSeconds: now) } ?? []
        let since = live.map(\.since.wallMillis).filter { $0 > 0 }.min()
        // Until then checks deny: for clocks that disagree.
        let end = told.mark?.end(atSeconds: now).map {
            ($0 + Suppression.Limits.expirySlackSeconds) * 1_000
        }
        let person = told.key.person.recipient
        let source = live.max { $0.time < $1.time }?.shownSource.name
        cursor = told.cursor.text
        // Only a consent may report an external ID as not suppressed. A site can store an expired
        // pause, and give any address any ID.
        let hasExpired: Bool = live.isEmpty && told.mark?.suppressions.isEmpty == false
        let ref: [UInt8]? = hasExpired ? nil : tenant?.text(of: told.ref, told.refKey ?? told.key)
        let domain: [UInt8]? = ref.flatMap(RuleDomain.name(inReference:))
        var fields: [(name: StaticString, value: Value)] = [
            ("person", .text(Array((hexText(person.high) + hexText(person.low)).utf8))),
            ("ref", Value(domain == nil ? ref : nil)),
            ("stream", Value(words?.stream)),
            ("topic", Value(words?.topic)),
            ("reason", .text(Array(told.key.reason.word.utf8))),
            ("suppressed", .flag(told.mark == nil || !live.isEmpty)),
            ("since", Value(since.map { Array(Timestamp.text(millis: $0).utf8) })),
            ("until", Value(end.map { Array(Timestamp.text(millis: $0).utf8) })),
            ("source", Value(source.map { Array($0.utf8) })),
        ]
        if let feedback = told.feedback, let began = told.mark?.optOutMillis(atSeconds: now),
            began <= feedback.time.wallMillis,
            let text = tenant?.text(of: feedback, told.key.feedbackKey)
        {
            // Directly after `ref`, where the forwarder removes both after an erasure.
            fields.insert(("feedback", .text(text)), at: 2)
            addressPlace += 1
        }
        if let domain { fields.append(("domain", .text(domain))) }
        if let wide = told.key.overridden {
            fields.append(("overrides_stream", Value(tenant?.words(of: wide.scope)?.stream)))
            fields.append(("overrides_reason", .text(Array(wide.reason.word.utf8))))
            fields.append(("active", .flag(isActive)))
        }
        self.fields = fields
    }

    mutating func add(address: [UInt8]?) {
        fields.insert(("address", Value(address)), at: addressPlace)
    }

    /// Makes this an entry of the feed of all tenants.
    mutating func add(tenant name: [UInt8]?, cursor: String) {
        fields.insert(("tenant", Value(name)), at: 0)
        addressPlace += 1
        self.cursor = cursor
    }
}
