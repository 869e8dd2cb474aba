// When failures of an active check open a breaker, and whose mail that postpones.

import Suppression
import Testing

@testable import WorkerCore

struct RuleBreakersTests {
    private let key = RuleBreakers.Key(sender: 1, streamClass: .marketing)

    @Test("a breaker opens for wasted time, and only for one caller and stream class")
    func opens() {
        var breakers = RuleBreakers()
        let keys: [RuleBreakers.Key] = [
            key, .init(sender: 1, streamClass: .transactional),
            .init(sender: 2, streamClass: .marketing),
        ]
        func permitted(at now: UInt64) -> [Bool] { keys.map { breakers.permits($0, now: now) } }
        for _ in 0..<1_000 { breakers.failed(key, wastedNanos: 0, now: 1) }
        #expect(permitted(at: 2) == [true, true, true])
        for _ in 0..<30 { breakers.failed(key, wastedNanos: 10_000_000, now: 2) }
        #expect(permitted(at: 3) == [false, true, true])
        #expect(permitted(at: 6_000_000_000) == [true, true, true])
        breakers.succeeded(key)
        for _ in 0..<10 { breakers.failed(key, wastedNanos: 10_000_000, now: 6_000_000_000) }
        #expect(permitted(at: 6_000_000_001) == [true, true, true])
    }
}
