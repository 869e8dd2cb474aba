// Names to addresses: what can be a name, and what the resolver says comes back on the loop.

import EventLoop
import Testing

@Suite struct LookupTests {
    @Test("names are told from slips of the pen")
    func names() {
        for name in [
            "a", "n1.example.com", "quell-0.quell.default.svc.cluster.local", "a_b", "3com",
        ] { #expect(isHostName(name), "\(name)") }
        let long = String(repeating: "a", count: 59)
        for name in ["", ".", "a..b", "10.0.0.300", "-a", "a-", "a b", "a:1", "ä", "a.", long] {
            #expect(!isHostName(name), "\(name)")
        }
    }

    @Test("a literal is its own address, an unknown name an error; an abandoned call is silent")
    func answers() throws {
        let loop = try Loop()
        var found: [String: Result<[String], LookupFailure>] = [:]
        // A literal needs no name server, and `invalid` never is a name (RFC 6761, 6.4).
        for host in ["127.0.0.9", "::1", "n1.invalid", "127.0.0.1"] {
            let call = try BlockingCall(
                on: loop,
                threadName: "lookup",
                work: { lookUpAddresses(of: host) },
                done: { found[host] = $0 }
            )
            if host == "127.0.0.1" { call.abandon() }
        }
        loop.run()
        loop.close()
        #expect(found["127.0.0.9"] == .success(["127.0.0.9"]))
        #expect(found["::1"] == .success(["::1"]))
        #expect(throws: LookupFailure.self) { try found["n1.invalid"]?.get() }
        #expect(found["127.0.0.1"] == nil)
    }
}
