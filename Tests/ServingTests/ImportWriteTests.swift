// Which writes wait first when the disk is behind: those of a list, whatever form they have; and
// what a list may cost until they are written.

import Cluster
import Lists
import Suppression
import Testing

@testable import Imports
@testable import Servers

@Suite struct ImportWriteTests {
    @Test("rows that end by themselves wait like all others of an import")
    func ending() {
        let person = Person(tenant: TenantID(raw: 1), recipient: Recipient(high: 1, low: 2))
        let key = MarkKey(person: person, scope: .tenant, reason: .softBounce)
        #expect(Draft.stated(key, source: .imported, expiresSeconds: 9).isImport)
        #expect(!Draft.stated(key, source: .api, expiresSeconds: 9).isImport)
    }

    @Test("who is named again and again is kept once, by the last name")
    func named() {
        let tenant = TenantID(raw: 1)
        let plan = ImportPlan(
            tenant: tenant,
            scope: .tenant,
            reason: .imported,
            isOfTransactional: false,
            options: ListOptions(),
            pepper: "",
            identifies: false,
            undo: nil,
            origin: nil
        )
        let exchange = Exchange(slot: 0, generation: 0, request: 0)
        let session = ImportSession(exchange, plan, now: .distantPast)
        let person = Person(tenant: tenant, recipient: Recipient(high: 1, low: 2))
        let key = MarkKey(person: person, scope: .tenant, reason: .imported)
        for ref in (0..<1_000).map({ "K\($0)" }) + [""] {
            _ = session.stage(ImportRow(key: key, millis: 0, ref: Array(ref.utf8)), standing: nil)
        }
        let named = session.takeNamed()
        #expect(named.count == 1 && named.first?.ref == Array("K999".utf8))
        #expect(session.takeNamed().isEmpty)
    }
}
