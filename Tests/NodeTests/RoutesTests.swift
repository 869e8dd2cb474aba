// The table of routes: what stands open, and which row a request finds.

import Testing
import Wire

@testable import Node
@testable import NodeAPI

@Suite struct RoutesTests {
    @Test("nobody without an admin key asks the admin port for more than its health")
    func openOnAdminPort() {
        let open = AdminRoute.all.filter { $0.row.access == .anybody }
        #expect(open == [.live, .ready, .metrics, .openAPI, .page, .style, .script, .chart])
        let forPipelines = AdminRoute.all.filter { route in
            [.deploying, .deployer].contains(route.row.access)
        }
        #expect(
            forPipelines == [
                .functions, .publish, .activate, .rollback, .canary, .shadow, .promote, .probe,
                .cacheLogs, .planFunction,
            ]
        )
        // Who only looks changes nothing, but for its own log-in.
        let forViewers = AdminRoute.all.filter { $0.row.access == .viewing }
        #expect(
            forViewers.filter { !$0.row.methods.isSubset(of: [.get, .head]) } == [.logIn, .logOut]
        )
        let forSupport = AdminRoute.all.filter { $0.row.access == .supporting }
        #expect(forSupport == [.suppress, .consent, .preferences, .setPreferences])
        #expect(AdminRoute.recipients.row.access == .listingAddresses)
        #expect(AdminRoute.addTenant.row.access == .signingUp)
        let single: [AdminRoute] = [.recipients, .addTenant]
        let known: [AdminRoute] = open + forPipelines + forViewers + forSupport + single
        let others = AdminRoute.all.filter { !known.contains($0) }
        #expect(others.allSatisfy { $0.row.access == .admin })
    }

    @Test("on the public port a key is asked for wherever no link and no function answers")
    func openOnPublicPort() {
        let open = PublicRoute.all.filter { route in
            if case .key = route.row.access { return false }
            return true
        }
        let expected: [PublicRoute] = [
            .manage, .optOut, .proof, .functionMethods, .function, .live, .ready, .openAPI,
        ]
        #expect(open == expected)
    }

    @Test("each request finds its own route, whatever stands for a part in braces")
    func everyRouteIsFound() throws {
        try findEach(of: PublicRoute.self)
        try findEach(of: AdminRoute.self)
    }

    private func findEach<Table: RouteTable & Equatable>(of table: Table.Type) throws {
        let methods: [HTTPMethod] = [.get, .head, .post, .delete, .options]
        for route in table.all {
            let path = "\(route.row.path)".replacing("{", with: "a").replacing("}", with: "/b")
            for method in methods where route.row.methods.contains(method) {
                #expect(found(table, path, method) == route, "\(method) \(path)")
            }
        }
    }

    @Test("a path is found whole: no longer one, no shorter one, and no other listener's")
    func strangers() {
        for path in ["/v1/chec", "/v1/check/", "/v1/checks", "/u", "/", "", "*", "/v1/tenants"] {
            #expect(found(PublicRoute.self, path, .get) == nil, "\(path)")
        }
        #expect(found(AdminRoute.self, "/v1/links", .get) == nil)
    }

    @Test("a method that a path does not have is refused with those that it has")
    func otherMethods() throws {
        let path = Array("/v1/tenants".utf8)
        let route = try #require(found(AdminRoute.self, "/v1/tenants", .put))
        #expect(route.row.access == .admin)
        do {
            try route.refuseOthers(.put, path.span)
            Issue.record("PUT is let through")
        } catch { #expect(error.allowed == "GET, POST, DELETE") }
        try AdminRoute.addTenant.refuseOthers(.post, path.span)
    }
}

private func found<Table: RouteTable>(
    _ table: Table.Type,
    _ path: String,
    _ method: HTTPMethod
) -> Table? {
    table.find(Array(path.utf8).span, method)
}
