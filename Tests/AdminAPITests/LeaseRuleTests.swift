// Every route that changes a setting waits for a new lease, or is a listed exception.

import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import Suppression
import Testing
import Token
import Wire

@testable import AdminAPI

@Suite struct LeaseRuleTests {
    static let exceptions: Set<String> = [
        // Emergencies.
        "DELETE /v1/keys", "DELETE /v1/deployers", "DELETE /v1/link-keys", "POST /v1/link-keys",
        "DELETE /v1/receipt-keys", "DELETE /v1/site-keys", "POST /v1/functions/ban",
        // Recovery and membership.
        "POST /v1/recovery", "POST /v1/voters", "POST /v1/leave", "POST /v1/members/leave",
        "POST /v1/evict", "POST /v1/backup", "POST /v1/repair",
        // Deploys, which poll the voters.
        "POST /v1/functions/activate", "POST /v1/functions/rollback", "DELETE /v1/functions",
        "POST /v1/functions/canary", "POST /v1/functions/shadow", "POST /v1/functions/promote",
        // No setting changes.
        "POST /v1/functions", "POST /v1/functions/plan", "POST /v1/functions/probe",
        "POST /v1/session", "DELETE /v1/session", "POST /v1/suppressions", "POST /v1/consents",
        "PUT /v1/preferences", "POST /v1/people", "POST /v1/undo",
    ]
    static let removals: Set<String> = [
        "DELETE /v1/secrets", "DELETE /v1/functions/grants", "DELETE /v1/functions/prefixes",
    ]
    let node: FakeNode
    let secret: String = #"{"tenant":"shop","name":"TOKEN","value":"sesame"}"#

    init() throws {
        node = try FakeNode()
        let body: String = #"{"name":"shop","starter":true}"#
        try #require(node.send(.post, "/v1/tenants", body)?.status == 200)
    }

    @Test("without a new lease, only the listed routes validate a request or write")
    func routeTable() {
        node.hasMajority = false
        var (atOnce, atDeadline): (Set<String>, Set<String>) = ([], [])
        let methods: [(HTTPMethod, String)] = [(.post, "POST"), (.put, "PUT"), (.delete, "DELETE")]
        let before: Int = node.written.count
        for route in AdminEndpoint.all {
            for (method, word) in methods where route.row.methods.contains(method) {
                let name: String = "\(word) \(route.row.path)"
                let response: Response? = node.send(method, "\(route.row.path)", "{}")
                node.passDeadline()
                if response != nil || node.deferred == nil {
                    atOnce.insert(name)
                } else if node.deferred?.status != 503 {
                    atDeadline.insert(name)
                } else {
                    #expect(node.deferred?.text.contains("nothing was changed") == true, "\(name)")
                }
            }
        }
        #expect(atOnce.symmetricDifference(LeaseRuleTests.exceptions) == [])
        #expect(atDeadline == LeaseRuleTests.removals)
        #expect(node.written.count == before)
    }

    @Test("without a lease, a removal is written at the deadline and never reported as done")
    func removal() {
        node.send(.post, "/v1/secrets", secret)
        for name in ["UNKNOWN", "TOKEN"] {
            #expect(node.catalog.allTenants[0].secrets.count == 1)
            let path: String = "/v1/secrets?tenant=shop&name=\(name)"
            #expect(node.sendAndWait(.delete, path, hasLease: false)?.status == 503)
        }
        #expect(node.catalog.allTenants[0].secrets.isEmpty)
    }

    @Test("a refusal says whether anything may have changed")
    func refusals() {
        let refused = node.sendAndWait(.delete, "/v1/tenants?tenant=shop", hasLease: false)
        #expect(refused?.text.contains("`quell key rm`") == true)
        node.refusal = .notDurable
        let failed: Response? = node.send(.post, "/v1/secrets", secret)
        #expect(failed?.status == 503 && failed?.text.contains("may still take effect") == true)
    }

    @Test("a route that writes nothing responds after its wait")
    func immediateResponse() {
        let body: String = #"{"tenant":"shop","domain_rules":false}"#
        #expect(node.sendAndWait(.post, "/v1/domain-rules", body)?["domain_rules"]?.bool == false)
    }

    @Test("an abandoned request runs only if it withdraws a permission")
    func abandoned() {
        node.send(.post, "/v1/secrets", secret)
        node.hasClientLeft = true
        #expect(node.send(.delete, "/v1/secrets?tenant=shop&name=TOKEN")?.status == 200)
        #expect(node.send(.delete, "/v1/keys?tenant=shop&name=app")?.status == 200)
        #expect(node.send(.post, "/v1/secrets", secret)?.status == 503)
        #expect(node.send(.post, "/v1/functions/rollback", #"{"name":"x"}"#)?.status == 503)
        #expect(node.catalog.allTenants[0].secrets.isEmpty)
    }

    @Test("held voters change settings, but erase nothing")
    func held() {
        (node.hasMajority, node.heldMajorityNanos) = (false, .max)
        #expect(node.send(.post, "/v1/secrets", secret)?.status == 200)
        let erasure: String = "/v1/tenants?tenant=shop&erase=true"
        #expect(node.sendAndWait(.delete, erasure, hasLease: false)?.status == 503)
    }

    @Test("a retry does not return a key that another request has replaced")
    func replacedKey() throws {
        let body: String = #"{"tenant":"shop","name":"k","scopes":["check"]}"#
        node.refusal = .notDurable
        #expect(node.send(.post, "/v1/keys", body)?.status == 503)
        node.refusal = nil
        let id: TenantID = try #require(node.catalog.onlyTenant).id
        let other: Setting = .key(id, name: "k", hash: ApiKey.random().hash, scopes: .check)
        node.apply(try node.service.signed([(other, final: false)], by: node.adminKey.signer))
        #expect(node.send(.post, "/v1/keys", body)?.status == 409)
    }
}
