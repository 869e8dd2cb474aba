// The order of the calls that wait for one function.

import Testing

@testable import Servers

private let second: UInt64 = 1_000_000_000

@Suite struct RequestQueueTests {
    /// Calls 0 to `count - 1`, which have all waited since time 0.
    private func queue(_ count: Int) -> RequestQueue<Int> {
        let queue = RequestQueue<Int>(hasCalls: true)
        for call in 0..<count { queue.append(call, nowNanos: 0) }
        return queue
    }

    private func next(_ count: Int, of queue: RequestQueue<Int>, at now: UInt64) -> [Int] {
        (0..<count).compactMap { _ in queue.next(nowNanos: now) }
    }

    @Test("patient callers are served in order, and never refused")
    func patient() {
        let queue = queue(3)
        #expect(queue.setAside(nowNanos: 60 * second) { _ in false }.isEmpty)
        #expect(queue.removeOverdue(nowNanos: 60 * second) == nil)
        #expect(next(4, of: queue, at: 60 * second) == [0, 1, 2])
    }

    @Test("the newest go first while callers leave, and departed calls run last")
    func newestFirst() {
        let queue = queue(6)
        #expect(queue.setAside(nowNanos: 2 * second) { $0 == 1 } == [1])
        #expect(next(2, of: queue, at: 3 * second) == [5, 4])
        #expect(next(5, of: queue, at: 8 * second) == [0, 2, 3, 1])
    }

    @Test("a client that closes its side with its request does not change the order")
    func halfClose() {
        let queue = queue(3)
        #expect(queue.setAside(nowNanos: second / 100) { $0 == 2 }.isEmpty)
        #expect(next(3, of: queue, at: second) == [0, 1, 2])
    }

    @Test("a departed caller's call runs although connected ones keep waiting")
    func noStarvation() {
        let queue = queue(100)
        _ = queue.setAside(nowNanos: second) { $0 < 50 }
        #expect(next(32, of: queue, at: second).filter { $0 < 50 } == [0, 1])
    }

    @Test("while the newest go first, a caller is refused after 30 seconds")
    func overdue() {
        let queue = queue(2)
        queue.append(2, nowNanos: 10 * second)
        _ = queue.setAside(nowNanos: 29 * second) { $0 == 0 }
        #expect(queue.removeOverdue(nowNanos: 29 * second) == nil)
        #expect(queue.removeOverdue(nowNanos: 30 * second) == 1)
        #expect(queue.removeOverdue(nowNanos: 30 * second) == nil)
        #expect(next(3, of: queue, at: 30 * second) == [2, 0])
    }
}
