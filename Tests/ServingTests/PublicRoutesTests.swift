// The routes of the public listener, from request to response, without a socket or a disk.

import Cluster
import EventLoop
import Suppression
import Testing
import Token
import Wire

@testable import NodeShared
@testable import Serving
@testable import WorkerCore

private let ada: String = "ada@example.com"

@Suite final class PublicRoutesTests {
    private let worker: TestWorker

    init() throws { worker = try TestWorker() }
    deinit { worker.close() }

    private func decision(_ address: String, topic: String = "weekly") throws -> String? {
        let query: String = "stream=news&topic=\(topic)&address=\(address)"
        let response = try #require(
            worker.request(.get, "/v1/check", query: query, key: worker.key)
        )
        return try response.json()["results"]?.array?.first?["decision"]?.string
    }

    private func link(for address: String) throws -> String {
        let body: String = #"{"stream":"news","addresses":["\#(address)"]}"#
        let response = try #require(worker.request(.post, "/v1/links", key: worker.key, body: body))
        let token: String? = try response.json()["links"]?.array?.first?["token"]?.string
        return "/u/" + (try #require(token))
    }

    private func click(_ path: String) -> TestResponse? {
        let form: String = "application/x-www-form-urlencoded"
        return worker.request(.post, path, type: form, body: "List-Unsubscribe=One-Click")
    }

    private func suppress(_ address: String, key: ApiKey?) -> TestResponse? {
        let body: String = #"{"stream":"news","address":"\#(address)"}"#
        return worker.request(.post, "/v1/suppressions", key: key, body: body)
    }

    @Test("a check allows only with a lease, and denies a malformed address")
    func check() throws {
        #expect(try decision(ada) == "unknown")
        worker.grantLease()
        #expect(try decision(ada) == "allow")
        // A check of the whole stream must read the records, and there are none to read.
        #expect(try decision(ada, topic: "*") == "unknown")
        #expect(try decision("no-address") == "deny")
    }

    @Test("a one-click opt-out is answered only after it is durable, and then denies")
    func oneClick() throws {
        worker.grantLease()
        #expect(click(try link(for: ada)) == nil)
        let write: WriteMessage = try #require(worker.takeWrites().first)
        #expect(write.isOptOut && worker.deferred.isEmpty)
        worker.commit(write)
        #expect(worker.deferred.map(\.status) == [200])
        #expect(worker.deferred.first?.text.contains("Quell-Durability: quorum") == true)
        #expect(try decision(ada) == "deny")
        #expect(try decision("bob@example.com") == "allow")
    }

    @Test("opening a link, or posting to a forged one, writes nothing")
    func noWrite() throws {
        let path: String = try link(for: ada)
        #expect(worker.request(.get, path)?.status == 200)
        let forged: String = "/u/" + String(path.dropFirst(3).reversed())
        #expect(click(forged)?.status == 503, "without a lease, the link's key may be new")
        worker.grantLease()
        #expect(click(forged)?.status == 404)
        #expect(worker.takeWrites().isEmpty)
    }

    @Test("a suppression is a strict write, and a refusal reaches the client as 503")
    func suppression() throws {
        #expect(suppress(ada, key: worker.key) == nil)
        #expect(suppress(ada, key: worker.key) == nil)
        let writes: [WriteMessage] = worker.takeWrites()
        try #require(writes.map(\.policy) == [.strict, .strict])
        worker.service.writes.refuse(writes[0].caller, .notDurable)
        worker.commit(writes[1])
        try #require(worker.deferred.map(\.status) == [503, 200])
        #expect(try worker.deferred[1].json()["durability"]?.string == "quorum")
    }

    @Test("a write that the node loop never answers ends in 503")
    func overdue() {
        #expect(suppress(ada, key: worker.key) == nil)
        worker.service.writes.refuseOverdue(
            now: worker.service.worker.clock.now + 3_600_000_000_000
        )
        #expect(worker.deferred.map(\.status) == [503])
    }

    @Test("a missing key, an unknown key and a missing scope are refused before any write")
    func authorization() {
        #expect(suppress(ada, key: nil)?.status == 401)
        #expect(suppress(ada, key: .random())?.status == 503, "without a lease, it may be new")
        worker.grantLease()
        #expect(suppress(ada, key: .random())?.status == 401)
        #expect(suppress(ada, key: worker.checkKey)?.status == 403)
        #expect(worker.takeWrites().isEmpty)
    }

    @Test("spellings of one address have one hash, and a malformed address has none")
    func people() throws {
        let body: String = #"{"addresses":["ada@example.com","ADA@Example.com","b@c.org","x"]}"#
        let response = try #require(
            worker.request(.post, "/v1/people", key: worker.key, body: body)
        )
        let hashes: [String?] = try response.json()["people"]?.array?.map(\.string) ?? []
        try #require(hashes.map { $0?.count } == [32, 32, 32, nil])
        #expect(hashes[0] == hashes[1] && hashes[0] != hashes[2])
    }

    @Test("unreadable records are an error, not an empty list")
    func unreadable() {
        for path in ["/v1/suppressions", "/v1/history"] {
            let response = worker.request(.get, path, query: "address=\(ada)", key: worker.key)
            #expect(response?.status == 503)
        }
    }

    @Test("a worker thread without a lease is not ready, whatever the node loop has published")
    func readiness() {
        worker.metrics.readiness.set(nil)
        #expect(worker.request(.get, "/readyz")?.status == 503)
        worker.grantLease()
        #expect(worker.request(.get, "/readyz")?.status == 200)
        #expect(worker.request(.get, "/readyz", query: "for=unsubscribe")?.status == 503)
    }

    @Test("a worker thread is not ready after four sweeps without news from the node loop")
    func stalledNodeLoop() {
        worker.grantLease()
        worker.metrics.readiness.set(nil)
        for _ in 0..<4 { worker.service.worker.watchNodeLoop() }
        #expect(worker.request(.get, "/readyz")?.status == 200)
        worker.service.worker.watchNodeLoop()
        #expect(worker.request(.get, "/readyz")?.status == 503)
        worker.metrics.readiness.set(nil)
        worker.service.worker.watchNodeLoop()
        #expect(worker.request(.get, "/readyz")?.status == 200)
    }
}
