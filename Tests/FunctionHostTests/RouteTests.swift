// Paths of a function's own: what may be one, and which of several a request means.

import Testing

@testable import FunctionHost

@Suite struct RouteTests {
    @Test("the most specific route answers, and the rest of the path is the handler's")
    func specific() throws {
        let patterns = ["/pages/*", "/pages", "/pages/shoes/*", "/pages/shoes/7"]
        let routes = try patterns.map { try #require(FunctionRoute($0)) }
        for (asked, pattern, base) in [
            ("/pages", "/pages", 6), ("/pages/", "/pages/*", 7), ("/pages/a", "/pages/*", 7),
            ("/pages/shoes", "/pages/shoes/*", 12), ("/pages/shoes/70", "/pages/shoes/*", 13),
            ("/pages/shoes/7", "/pages/shoes/7", 14), ("/pages/shoes/7/", "/pages/shoes/*", 13),
        ] {
            for routes in [routes, routes.reversed()] {
                let found = routes.place(of: Array(asked.utf8).span)
                #expect(found?.route.pattern == pattern, "\(asked)")
                #expect(found?.base == base, "\(asked)")
            }
        }
        for asked in ["", "/", "/page", "/pagesx", "/Pages", "pages"] {
            #expect(routes.place(of: Array(asked.utf8).span) == nil, "\(asked)")
        }
    }

    @Test("a route lies below a prefix whole segments at a time")
    func prefixes() throws {
        let route = try #require(FunctionRoute("/pages/shoes/*"))
        #expect(["/pages", "/pages/shoes"].allSatisfy(route.isBelow))
        #expect(!["/page", "/pages/shoes/7", "/pages/shoe", ""].contains(where: route.isBelow))
    }

    @Test("paths that a later release may need stay Quell's")
    func own() {
        for path in ["/v1", "/v22/x", "/u/x", "/a", "/Metrics", "/healthz/x", "/f/greet"] {
            #expect(FunctionRoute(path) == nil, "\(path)")
        }
        for path in ["/vip", "/video1/*", "/.well-known/x", "/uk/a-b_c~d"] {
            #expect(FunctionRoute(path)?.pattern == path, "\(path)")
        }
    }
}
