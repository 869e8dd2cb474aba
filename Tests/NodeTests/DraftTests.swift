// When a mark ends by itself, and when the log hears of events that nobody understood.

import Cluster
import NodeAPI
import Servers
import Suppression
import Testing
import Wire

@testable import Node
@testable import WorkerCore

@Suite struct DraftTests {
    private let now: UInt64 = 1_700_000_000

    private func end(_ text: String, of reason: Reason = .pause) -> UInt64? {
        do { return try reason.end(until: text, nowMillis: now * 1_000) } catch { return nil }
    }

    @Test("without a named end a reason's own life counts from now")
    func defaults() {
        #expect(Reason.softBounce.end(nowSeconds: now) == now + 1_209_600)
        #expect(Reason.pause.end(nowSeconds: now) == now + 2_592_000)
        #expect(Reason.manual.end(nowSeconds: now) == 0)
        #expect(Reason(raw: 99).end(nowSeconds: now) == 0)
    }

    @Test("a named end is a time to come within five years; a day counts to its last second")
    func named() {
        #expect(end("2023-11-14T22:13:21Z") == now + 1)
        #expect(end("2023-11-14T22:13:20Z") == nil)
        #expect(end("2023-11-14T22:13:20.001Z") == now + 1)
        #expect(end("2023-11-14") == now + 6_399)
        #expect(end("2023-11-13") == nil)
        #expect(end("2028-11-13") != nil && end("2028-11-15") == nil)
        #expect(end("2024-01-31", of: .softBounce) != nil)
        for reason in Reason.known where !reason.mayExpire {
            #expect(end("2024-01-31", of: reason) == nil)
        }
    }

    @Test("the log hears at once, then once a minute with what came since")
    func unread() {
        var events = UnreadEvents()
        func due(_ count: UInt64, at seconds: UInt64) -> [UInt64] {
            events.due(
                [("webhook", "aa", count), ("other", "bb", 0)],
                now: seconds * 1_000_000_000
            )
            .map(\.events)
        }
        #expect(due(0, at: 1) == [])
        #expect(due(3, at: 2) == [3])
        #expect(due(90, at: 61) == [])
        #expect(due(90, at: 62) == [87])
        #expect(due(90, at: 200) == [])
    }
}
