// When packets fall back to TCP, and when UDP counts as blocked.

import Testing

@testable import Servers

@Suite struct DatagramPathTests {
    @Test("UDP that stops working is replaced, then reported, and used alone once it works again")
    func outage() {
        var path: DatagramPath = DatagramPath()
        path.sent(now: 0)
        #expect(path.needsStream && !path.isBlocked)
        path.confirmed()
        for second in UInt64(0)..<8 {
            path.sent(now: 60_000 + second * 1_000)
            #expect(path.needsStream == (second >= 2))
            #expect(path.isBlocked == (second >= 6))
        }
        path.confirmed()
        path.sent(now: 70_000)
        #expect(!path.needsStream && !path.isBlocked)
    }

    @Test("one lost packet on a quiet connection is not reported")
    func quiet() {
        var path: DatagramPath = DatagramPath()
        path.sent(now: 0)
        path.sent(now: 30_000)
        #expect(!path.isBlocked)
    }
}
