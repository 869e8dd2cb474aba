// A tenant with many waiting requests gets as many turns as a tenant with one.

import Testing

@testable import Servers

@Suite struct BacklogTests {
    @Test("queues take turns, and each keeps its order")
    func turns() {
        var backlog = Backlog<String>()
        for item in ["a1", "a2", "a3"] { backlog.append(item, to: Lane(owner: 1, isBatch: true)) }
        backlog.append("b1", to: Lane(owner: 2, isBatch: true))
        for item in ["c1", "c2"] { backlog.append(item, to: Lane(owner: 1, isBatch: false)) }
        var served: [String] = []
        while let (lane, item) = backlog.next() {
            served.append(item)
            backlog.endTurn(of: lane)
        }
        #expect(served == ["a1", "b1", "c1", "a2", "c2", "a3"])
    }
}
