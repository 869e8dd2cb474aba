// The routes that purge a tenant, against a node in memory.

import Cluster
import NodeCatalog
import NodeConfig
import Suppression
import Testing
import Wire

@testable import AdminAPI

@Suite struct TenantPurgeTests {
    let node: FakeNode

    init() throws {
        node = try FakeNode()
        let body: String = #"{"name":"shop","starter":true}"#
        try #require(node.send(.post, "/v1/tenants", body)?.status == 200)
    }

    private func purge(_ more: String = "", hasLease: Bool = true) -> Response? {
        let body: String = #"{"tenant":"shop"\#(more)}"#
        return node.sendAndWait(.post, "/v1/tenants/purge", body, hasLease: hasLease)
    }

    private var unfinished: [String]? {
        node.send(.get, "/v1/tenants/purge?tenant=shop")?["unfinished"]?.array?.compactMap(\.string)
    }

    @Test("a purge needs a lease, and 60 days since the last deletion")
    func delay() {
        let day: UInt64 = 86_400_000
        node.send(.delete, "/v1/tenants?tenant=shop")
        node.wallMillis += day
        node.send(.delete, "/v1/tenants?tenant=shop")
        node.wallMillis += 60 * day - 1
        #expect(purge()?.status == 409)
        node.wallMillis += 1
        #expect(purge(hasLease: false)?.status == 503)
        #expect(purge(#","dry_run":true"#)?["purged"]?.bool == false)
        #expect(node.catalog.purgedTenants.isEmpty)
        #expect(purge()?["purged"]?.bool == true)
        #expect(node.catalog.allTenants.isEmpty && node.catalog.keys { _ in true }.isEmpty)
        #expect(node.catalog.isPurged(named: Array("shop".utf8)))
        #expect(!node.catalog.isPurged(named: Array("blog".utf8)))
    }

    @Test("an erased tenant without a date of deletion needs `now`")
    func unknownDate() {
        #expect(node.sendAndWait(.delete, "/v1/tenants?tenant=shop&erase=true")?.status == 200)
        #expect(purge()?.text.contains("is unknown") == true)
        #expect(purge(#","now":true"#)?.status == 200)
    }

    @Test("a repeat after a 503 writes the order again, and succeeds only with a majority")
    func repeated() throws {
        let id: TenantID = try #require(node.catalog.onlyTenant).id
        node.send(.delete, "/v1/tenants?tenant=shop")
        node.refusal = .notDurable
        #expect(purge(#","now":true"#)?.status == 503)
        #expect(purge()?.status == 503)
        node.refusal = nil
        let before: Int = node.written.count
        #expect(purge()?.status == 200)
        #expect(Array(node.written[before...]) == [PurgeOrders.order(for: id)])
    }

    @Test("a member has finished only while it is connected and reports the same orders")
    func progress() {
        node.send(.delete, "/v1/tenants?tenant=shop")
        #expect(purge(#","now":true"#)?["finished"]?.bool == false)
        #expect(unfinished?.count == 2)
        let hash: UInt64 = node.catalog.purged.hash
        node.finishedPurgesHash = hash
        node.service.finishedPurges = [NodeID(raw: 2): hash]
        #expect(unfinished == ["n2"])
        node.connectReplica(format: node.config.release.format)
        #expect(unfinished == [])
        node.service.finishedPurges = [NodeID(raw: 2): hash &+ 1]
        #expect(unfinished == ["n2"])
    }
}
