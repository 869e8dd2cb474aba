// Tenants and their functions share a worker thread by time, however many requests they queue.

import Testing

@testable import Servers

private let millisecond: UInt64 = 1_000_000

/// Serves up to `count` items; each takes as many milliseconds as `cost` says.
private func serve(
    _ backlog: Backlog<String>,
    count: Int = .max,
    cost: (String) -> UInt64 = { _ in 1 }
) -> [String] {
    var served: [String] = []
    while served.count < count, let item = backlog.next(nowNanos: 0) {
        served.append(item)
        backlog.charge(nanos: cost(item) * millisecond)
    }
    return served
}

extension Backlog<String> {
    fileprivate func append(_ item: String, times: Int = 1, to lane: Lane) {
        for _ in 0..<times { append(item, to: lane, nowNanos: 0) }
    }
}

@Suite struct BacklogTests {
    @Test("queues take turns, and each keeps its order")
    func turns() {
        let backlog = Backlog<String>()
        for item in ["a1", "a2", "a3"] { backlog.append(item, to: .request(of: 1).forBatch) }
        backlog.append("b1", to: .request(of: 2).forBatch)
        for item in ["c1", "c2"] { backlog.append(item, to: .request(of: 1)) }
        #expect(serve(backlog) == ["a1", "c1", "b1", "c2", "a2", "a3"])
    }

    @Test("a click or a probe waits for one call at most, however many tenants have queues")
    func shortRequestsGoNext() {
        for servedCount in 0..<30 {
            let backlog = Backlog<String>()
            for tenant in 1...10 as ClosedRange<UInt64> {
                backlog.append("call", times: 45, to: .call(of: 100, by: tenant))
            }
            _ = serve(backlog, count: servedCount) { _ in 20 }
            backlog.append("click", to: .link(of: 1))
            backlog.append("probe", to: .request(of: 0))
            let next = serve(backlog, count: 3) { $0 == "call" ? 20 : 1 }
            #expect(next.contains("click") && next.contains("probe"))
        }
    }

    @Test("a signed call waits in its own tenant's share of the connections")
    func owners() {
        let signed: Lane? = Lane.call(of: 100, claiming: 1).owner
        #expect(signed != Lane.call(of: 100, claiming: 2).owner)
        #expect(signed == Lane.call(of: 101, by: 1).owner)
    }

    @Test("more connections, more functions and slower calls win no more time")
    func equalTime() {
        let backlog = Backlog<String>()
        for function in 100..<104 as Range<UInt64> {
            backlog.append("a\(function)", times: 500, to: .call(of: function, by: 1))
        }
        backlog.append("b", times: 1_000, to: .call(of: 100, by: 2))
        // Unproved claims share the time of their function.
        for claim in 1...5 as ClosedRange<UInt64> {
            backlog.append("c", times: 200, to: .call(of: 100, claiming: claim))
        }
        let served = serve(backlog, count: 40 + 800 + 400) { ["b": 1, "c": 2][$0] ?? 20 }
        let counts = Dictionary(served.map { ($0, 1) }, uniquingKeysWith: +)
        #expect(counts == ["a100": 10, "a101": 10, "a102": 10, "a103": 10, "b": 800, "c": 400])
    }
}
