// The batch search against ordinary lookups.

import Suppression
import Testing

@testable import Storage

@Suite struct BatchSearchTests {
    @Test("finds most denials, and none that a lookup would not", arguments: [20, 300, 5_000])
    func equalsLookups(count: Int) throws {
        let scratch = try Scratch()
        let opened = try scratch.open()
        let last = UInt64(count)
        var checkpoint = Checkpoint(opened.state, watermark: 0, held: HeldSet(), wallMillis: { 0 })
        let stored = (1...last).map { LoggedChange(sequence: $0, change: suppress($0, dot($0))) }
        try checkpoint.merge(stored[...], through: last)
        var overlay = Overlay()
        _ = overlay.insert(last + 1, consent(3, dot(last + 1), covers: [dot(3)]))
        var reader = try opened.store.reader()
        try reader.renew()
        var people = (1...(last + 20)).map { person($0) }
        let similar = Recipient(high: person(2).recipient.high, low: 0)
        people.append(Person(tenant: person(2).tenant, recipient: similar))
        people.append(Person(tenant: TenantID(raw: 8), recipient: person(2).recipient))
        let queries = people.map {
            Query(person: $0, stream: StreamID(raw: 5), topic: .any, streamClass: .marketing)
        }
        let denials = reader.simpleDenials(of: queries, under: overlay, nowSeconds: 0)
        var found = 0
        for (query, denial) in zip(queries, denials) where denial != nil {
            var judgement = Judgement(query, nowSeconds: 0)
            try reader.forEachMark(of: query.person, under: overlay) { judgement.consider($0, $1) }
            #expect(denial == judgement.denial)
            found += 1
        }
        // Records at the edge of a page are left to lookups.
        #expect(found * 4 > count * 3)
        _ = opened.store.close(deadlineMillis: 0)
    }
}
