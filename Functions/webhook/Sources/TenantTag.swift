// Finds the tenant of an Amazon SES event, for a URL that serves all of a platform's customers.
//
//     /f/webhook?tenant=platform&tenant_tag=ses:tenant-name
//
// Only two tags that SES adds itself are accepted. A sender chooses the other tags, and the
// signature of Amazon SNS does not cover the URL.

import FunctionKit

/// The message tag whose value is the tenant's name.
struct TenantTag {
    private let name: [UInt8]

    /// Nil if the query has no `tenant_tag`.
    init?(query: [UInt8]) {
        let key: StaticString = "tenant_tag="
        for at in query.indices where query.holds(key, at: at) {
            guard at == 0 || query[at - 1] == 0x26 else { continue }
            let start: Int = at + key.utf8CodeUnitCount
            var end: Int = start
            while end < query.count, query[end] != 0x26 { end += 1 }
            name = Percent.decode(query.span, in: start..<end, plusIsSpace: true) ?? []
            return
        }
        return nil
    }

    var isAddedBySES: Bool {
        name.equals("ses:tenant-name") || name.equals("ses:configuration-set")
    }

    /// The tag's value; empty if the event does not have the tag.
    func tenant(of event: Event, _ walk: JSONWalk) -> [UInt8] {
        var tags: Members = Members(at: event.member(.tags, of: event.parts.mail, walk), in: walk)
        var values: Items = Items(at: tags.value(named: name), in: walk)
        guard let value = values.next(),
            walk.content(at: value).count <= FunctionKit.Limits.effectNameBytes
        else { return [] }
        return walk.text(at: value)
    }
}
