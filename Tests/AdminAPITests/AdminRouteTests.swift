// The admin routes against a node in memory, without a socket or a disk.

import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import NodeConfig
import Suppression
import Testing
import Token
import Wire

@testable import AdminAPI

@Suite struct AdminRouteTests {
    let node: FakeNode

    init() throws {
        node = try FakeNode()
        try #require(node.send(.post, "/v1/tenants", #"{"name":"shop"}"#)?.status == 200)
    }

    private func addKey(scopes: String, _ more: String = "") -> Response? {
        node.send(.post, "/v1/keys", #"{"tenant":"shop","name":"k","scopes":[\#(scopes)]\#(more)}"#)
    }

    @Test("every route that needs a key refuses a missing and an unknown one")
    func authentication() {
        let before: Int = node.written.count
        for route in AdminEndpoint.all where route.row.access != .anybody {
            let methods: [HTTPMethod] = [.get, .post, .delete]
            for method in methods where route.row.methods.contains(method) {
                for key in ["", AdminKey.random().text] {
                    let response = node.send(method, "\(route.row.path)", "{}", key: key)
                    #expect(response?.status == 401, "\(route)")
                }
            }
        }
        #expect(node.written.count == before)
    }

    @Test("a starter tenant's key is returned again after a 503, and never after a 200")
    func starterRetry() throws {
        let body: String = #"{"name":"acme","starter":true}"#
        node.refusal = .notDurable
        #expect(node.send(.post, "/v1/tenants", body)?.status == 503)
        node.refusal = nil
        let text: String = try #require(node.send(.post, "/v1/tenants", body)?["key"]?.string)
        let bytes: [UInt8] = Array(text.utf8)
        let key: ApiKey? = ApiKey(text: bytes.span)
        #expect(key.flatMap { node.catalog.key(hash: $0.hash) }?.name == "app")
        #expect(node.send(.post, "/v1/tenants", body)?.status == 409)
    }

    @Test("a new tenant has a link key, and an erased tenant's name is not reused")
    func tenants() {
        #expect(node.send(.get, "/v1/tenants")?.column("tenants", "name") == ["shop"])
        #expect(node.send(.get, "/v1/link-keys?tenant=shop")?.column("link_keys", "id").count == 1)
        #expect(node.send(.delete, "/v1/tenants?tenant=shop&erase=maybe")?.status == 400)
        let erasure: String = "/v1/tenants?tenant=shop&erase=true"
        #expect(node.sendAndWait(.delete, erasure, hasLease: false)?.status == 503)
        #expect(node.catalog.allTenants.map(\.isDeleted) == [false])
        #expect(node.sendAndWait(.delete, erasure)?.status == 200)
        #expect(node.catalog.allTenants.map { $0.isDeleted && $0.isErased } == [true])
        #expect(node.send(.post, "/v1/tenants", #"{"name":"shop"}"#)?.status == 409)
    }

    @Test("a tenant beyond the limit is refused, and deleted tenants do not count")
    func tenantsLimit() {
        node.service.tenantsLimit = 2
        #expect(node.send(.post, "/v1/tenants", #"{"name":"blog"}"#)?.status == 200)
        let refused: Response? = node.send(.post, "/v1/tenants", #"{"name":"third"}"#)
        #expect(refused?.status == 409 && refused?.text.contains("at most 2 tenants") == true)
        #expect(addAgain("blog")?.status == 200)
        #expect(node.send(.delete, "/v1/tenants?tenant=blog")?.status == 200)
        #expect(node.send(.post, "/v1/tenants", #"{"name":"third"}"#)?.status == 200)
        #expect(node.send(.post, "/v1/tenants", #"{"name":"blog","restore":true}"#)?.status == 409)
    }

    /// Restores a tenant that the node knows, which waits for a lease.
    private func addAgain(_ name: String, hasLease: Bool = true) -> Response? {
        let body: String = #"{"name":"\#(name)","restore":true}"#
        return node.sendAndWait(.post, "/v1/tenants", body, hasLease: hasLease)
    }

    @Test("a restoration needs a lease, and repeated deletions add a bounded number of settings")
    func restoring() throws {
        let id: TenantID = try #require(node.catalog.onlyTenant).id
        for _ in 0..<Cluster.Limits.deletionsCount + 3 {
            node.send(.delete, "/v1/tenants?tenant=shop")
            #expect(node.deferred?["restorable"]?.bool == true)
        }
        let deletions: [Register] = node.catalog.registers(of: .tenant(id)).filter(\.isDeletion)
        #expect(deletions.count == Cluster.Limits.deletionsCount)
        #expect(addAgain("shop", hasLease: false)?.status == 503 && node.catalog.onlyTenant == nil)
        #expect(addAgain("shop")?["restored"]?.bool == true && node.catalog.onlyTenant?.id == id)
    }

    @Test("a stream cannot change its class, and a topic needs its stream")
    func streamsAndTopics() {
        let topic: String = #"{"tenant":"shop","stream":"news","name":"sale"}"#
        #expect(node.send(.post, "/v1/topics", topic)?.status == 404)
        let stream = node.send(.post, "/v1/streams", #"{"tenant":"shop","name":"news"}"#)
        #expect(stream?["class"]?.string == "marketing")
        let other: String = #"{"tenant":"shop","name":"news","class":"transactional"}"#
        #expect(node.send(.post, "/v1/streams", other)?.status == 409)
        #expect(node.send(.post, "/v1/topics", topic)?.status == 200)
        #expect(node.send(.get, "/v1/topics?tenant=shop")?.column("topics", "name") == ["sale"])
    }

    @Test("a key whose write was not acknowledged is returned by the retry, and only once")
    func unacknowledgedKey() throws {
        node.refusal = .notDurable
        let failed = addKey(scopes: #""check""#)
        #expect(failed?.status == 503 && failed?["key"] == nil)
        node.refusal = nil
        let text: [UInt8] = Array(try #require(addKey(scopes: #""check""#)?["key"]?.string).utf8)
        let key: ApiKey? = ApiKey(text: text.span)
        #expect(key.flatMap { node.catalog.key(hash: $0.hash) }?.name == "k")
        #expect(addKey(scopes: #""check""#)?.status == 409)
    }

    @Test("a view key reads only its own tenant, and nothing after it is revoked")
    func viewKey() throws {
        let key: String = try #require(addKey(scopes: #""view""#)?["key"]?.string)
        node.send(.post, "/v1/tenants", #"{"name":"other"}"#)
        #expect(node.send(.get, "/v1/streams?tenant=shop", key: key)?.status == 200)
        #expect(node.send(.get, "/v1/streams?tenant=other", key: key)?.status == 403)
        #expect(node.send(.post, "/v1/tenants", #"{"name":"x"}"#, key: key)?.status == 403)
        #expect(node.send(.delete, "/v1/keys?tenant=shop&name=k")?.status == 200)
        #expect(node.send(.get, "/v1/streams?tenant=shop", key: key)?.status == 401)
    }

    @Test("a deploy key changes only the functions that it names")
    func deployKey() throws {
        let added = addKey(scopes: #""deploy""#, #","functions":["greet"]"#)
        let key: String = try #require(added?["key"]?.string)
        let path: String = "/v1/functions/rollback"
        #expect(node.send(.post, path, #"{"name":"check"}"#, key: key)?.status == 403)
        #expect(node.send(.post, path, #"{"name":"greet"}"#, key: key)?.status == 404)
        #expect(node.send(.get, "/v1/tenants", key: key)?.status == 403)
    }

    @Test("a secret is stored encrypted, and only its name is listed")
    func secrets() throws {
        let body: String = #"{"tenant":"shop","name":"TOKEN","value":"open-sesame"}"#
        #expect(node.send(.post, "/v1/secrets", body)?.status == 200)
        let value: [UInt8] = Array("open-sesame".utf8)
        #expect(node.catalog.allTenants[0].secrets == ["TOKEN": value])
        let stored: [UInt8] = try #require(node.written.last).value
        #expect(!stored.indices.contains { stored[$0...].starts(with: value) })
        let listed = node.send(.get, "/v1/secrets?tenant=shop")
        #expect(listed?.text == #"{"secrets":[{"tenant":"shop","name":"TOKEN"}]}"#)
        #expect(node.send(.delete, "/v1/secrets?tenant=shop&name=TOKEN")?.status == 200)
        #expect(node.catalog.allTenants[0].secrets.isEmpty)
    }

    @Test("a tenant's last link key cannot be retired")
    func linkKeys() throws {
        let listed = node.send(.get, "/v1/link-keys?tenant=shop")
        let id: String = try #require(listed?.column("link_keys", "id").first)
        #expect(node.send(.delete, "/v1/link-keys?tenant=shop&id=\(id)")?.status == 409)
        #expect(node.send(.post, "/v1/link-keys", #"{"tenant":"shop"}"#)?.status == 200)
        #expect(node.send(.delete, "/v1/link-keys?tenant=shop&id=\(id)")?.status == 200)
        #expect(node.catalog.allTenants[0].ring.keys.count(where: \.isRetired) == 1)
    }

    @Test("a key change waits for a fresh lease, and fails without one", arguments: [true, false])
    func keyChange(hasLease: Bool) {
        let body: String = #"{"public_key":"\#(hexText(RecoveryKey.random().lock.bytes))"}"#
        node.hasMajority = false
        #expect(node.send(.post, "/v1/recovery-keys", body) == nil)
        #expect(node.deferred == nil && node.catalog.recoveryLocks.isEmpty)
        let now: UInt64 = Clock.bootNanoseconds()
        node.provenNanos = hasLease ? now : nil
        node.passDeadline()
        if hasLease {
            // The request has written its claim, and needs a lease that is newer than that.
            #expect(node.deferred == nil && node.catalog.recoveryLocks.isEmpty)
            node.provenNanos = Clock.bootNanoseconds()
            node.turn()
        }
        #expect(node.deferred?.status == (hasLease ? 200 : 503))
        #expect(node.catalog.recoveryLocks.count == (hasLease ? 1 : 0))
    }

    @Test("retention keeps the reasons that a request does not name, and refuses erasure")
    func retention() {
        node.send(.post, "/v1/retention", #"{"tenant":"shop","days":{"soft_bounce":90}}"#)
        node.send(.post, "/v1/retention", #"{"tenant":"shop","days":{"import":400}}"#)
        let days: JSONValue? = node.send(.get, "/v1/retention?tenant=shop")?["days"]
        #expect(days?["soft_bounce"]?.integer == 90 && days?["import"]?.integer == 400)
        let erasure: String = #"{"tenant":"shop","days":{"erasure":90}}"#
        #expect(node.send(.post, "/v1/retention", erasure)?.status == 422)
    }

    @Test("a light page colour is accepted; a malformed one is refused, and the stored one stays")
    func pages() {
        let wrong: String = ##"{"tenant":"shop","pages":{"color":"#eee"}}"##
        let light: String = ##"{"tenant":"shop","pages":{"color":"#eeeeee"}}"##
        #expect(node.send(.post, "/v1/pages", light)?.status == 200)
        #expect(node.send(.post, "/v1/pages", wrong)?.status == 422)
        #expect(node.send(.get, "/v1/pages?tenant=shop")?["pages"]?["color"]?.string == "#eeeeee")
    }

    @Test("functions cannot get a prefix of Quell's own")
    func prefixes() {
        let path: String = "/v1/functions/prefixes"
        #expect(node.send(.post, path, #"{"prefix":"/v1"}"#)?.status == 400)
        #expect(node.send(.post, path, #"{"prefix":"/pages"}"#)?.status == 200)
        #expect(node.send(.get, path)?.column("prefixes", "prefix") == ["/pages"])
    }

    @Test("an eviction is audited and reports the writes at risk; a node cannot evict itself")
    func evict() {
        #expect(node.send(.post, "/v1/evict", #"{"name":"n1"}"#)?.status == 409)
        #expect(node.send(.post, "/v1/evict", #"{"name":"n9"}"#)?.status == 404)
        #expect(node.evicted.isEmpty)
        #expect(node.send(.post, "/v1/evict", #"{"name":"n2"}"#)?["owed"]?.integer == 7)
        #expect(node.evicted == [NodeID(raw: 2)])
        guard case .action(_, let words)? = node.written.last?.setting else {
            Issue.record("the eviction is not in the audit log")
            return
        }
        #expect(words == "evicted node n2 (0000000000000002)")
    }

    @Test("only a connected node can replace a voter")
    func voters() {
        let body: String = #"{"action":"replace","name":"n1","by":"n2"}"#
        #expect(node.send(.post, "/v1/voters", body)?.status == 409)
        #expect(node.proposed.isEmpty)
        node.connectReplica(format: node.config.release.format)
        #expect(node.send(.post, "/v1/voters", body)?["generation"]?.integer == 2)
        #expect(node.proposed.map { $0.slot(of: NodeID(raw: 2)) != nil } == [true])
    }

    @Test("an upgrade is finalized only when every member runs the new format")
    func finalize() {
        let body: String = #"{"action":"finalize"}"#
        #expect(node.send(.post, "/v1/upgrade", body)?.status == 409)
        node.connectReplica(format: node.config.release.format - 1)
        #expect(node.send(.post, "/v1/upgrade", body)?.status == 409)
        node.connectReplica(format: node.config.release.format)
        #expect(node.send(.post, "/v1/upgrade", body)?.status == 200)
    }

    @Test("a hold closes the cluster until it is accepted")
    func recovery() {
        #expect(node.send(.post, "/v1/recovery", #"{"action":"accept"}"#)?.status == 409)
        #expect(node.send(.post, "/v1/recovery", #"{"action":"hold"}"#)?.status == 200)
        #expect(node.send(.get, "/v1/recovery")?["closed"]?.bool == true)
        #expect(node.send(.post, "/v1/recovery", #"{"action":"accept"}"#)?.status == 200)
        #expect(node.catalog.eras.closed == nil)
    }

    @Test("a caller waits only for writes that the queried node has", arguments: [true, false])
    func voterBehind(hasAll: Bool) {
        #expect(node.send(.post, "/v1/recovery", #"{"action":"hold"}"#)?.status == 200)
        let other = VoterSlot(
            name: "n2",
            node: NodeID(raw: 2),
            lowestEpoch: Epoch(raw: 1),
            zone: "z2"
        )
        node.voters = VoterSet(generation: 2, slots: [other] + node.voters.slots)
        node.connectReplica(format: node.config.release.format)
        node.lackingWrites = [other.node: 2, node.origin.node: hasAll ? 0 : 1]
        let refused: Response? = node.send(.post, "/v1/recovery", #"{"action":"accept"}"#)
        #expect(refused?.status == 409)
        #expect(refused?["code"]?.string == (hasAll ? "voter_behind" : nil))
    }

    @Test("a misspelled field starts neither a repair nor a backup")
    func repairAndBackup() {
        #expect(node.send(.post, "/v1/repair", #"{"dryrun":true}"#)?.status == 400)
        #expect(node.send(.post, "/v1/backup", #"{"incremental":true}"#)?.status == 400)
        node.send(.post, "/v1/repair", #"{"dry_run":true,"peer":"n2"}"#)
        node.send(.post, "/v1/backup", #"{"increment":true}"#)
        #expect(node.orders.map(\.isDry) == [true])
        #expect(node.backupsBegun == [true])
    }

    @Test("a deleted tenant's recipients can be looked up, but not checked")
    func recipients() {
        node.send(.delete, "/v1/tenants?tenant=shop")
        #expect(node.send(.get, "/v1/check?tenant=shop&address=a@example.org")?.status == 404)
        #expect(node.send(.get, "/v1/history?tenant=shop&address=a@example.org") == nil)
        #expect(node.relayedKeys.map(\.tenant) == node.catalog.allTenants.map(\.id))
    }

    @Test("a node without a lease says why it is not ready, and still accepts opt-outs")
    func readiness() {
        node.unready = .noLease
        #expect(node.send(.get, "/readyz", key: "")?.status == 503)
        #expect(node.send(.get, "/readyz?for=unsubscribe", key: "")?.status == 200)
        let status = node.send(.get, "/v1/status")
        #expect(status?["ready"]?.bool == false && status?["why"]?.string == Unready.noLease.words)
    }

    @Test("a cloned node writes no setting, and an unreadable history is not reported as empty")
    func failures() {
        let before: Int = node.written.count
        node.isCloned = true
        #expect(node.send(.post, "/v1/tenants", #"{"name":"other"}"#)?.status == 503)
        #expect(node.send(.post, "/v1/recovery", #"{"action":"hold"}"#)?.status == 503)
        #expect(node.written.count == before)
        #expect(node.send(.get, "/v1/ledger")?.status == 503)
    }
}
