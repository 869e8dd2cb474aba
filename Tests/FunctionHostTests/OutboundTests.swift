// What a `forward` function may not put into a request.

import FunctionHost
import FunctionKit
import Testing

@Suite struct OutboundTests {
    @Test(
        "a target cannot name a host or leave the forwarder's path",
        arguments: [
            "http://other.example/", "//other.example/", "@other.example", ".other.example", "/..",
            "/a/../b", "/%2e%2E/b", "/a%2F..%2Fb", "/..;x/b", "/a\\b", "/a b", "/a\r\nHost: b",
            "/a#b", "/%",
        ]
    )
    func unsafeTarget(target: String) {
        #expect(OutboundRequest("POST", target: Array(target.utf8)).fault != nil)
    }

    @Test("usual targets pass", arguments: ["", "/", "?a=..", "/a/", "/a%20b/v1.2?x=/../"])
    func safeTarget(target: String) {
        #expect(OutboundRequest("POST", target: Array(target.utf8)).fault == nil)
    }

    @Test("the method and the framing are not the function's to choose")
    func framing() {
        #expect(OutboundRequest("CONNECT").fault != nil)
        for (name, value) in [("HOST", "a"), ("Content-Length", "0"), ("X-A", "a\r\nB: c")] {
            let headers: NamedValues = NamedValues([(Array(name.utf8), Array(value.utf8))])
            #expect(OutboundRequest("POST", headers: headers).fault != nil)
        }
    }
}
