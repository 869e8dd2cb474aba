// What has been over for long enough goes, page by page, and nothing else does.

import Suppression
import Testing

@testable import Storage

@Suite(.serialized) struct ExpiryTests {
    /// The time of a change is the number of its dot, in milliseconds.
    @Test("the horizon is 100 ms", arguments: [1, 2, 1_000])
    func pass(limit: Int) throws {
        let changes = [
            // Lifted twice, long ago: the consent in force stays.
            suppress(1, dot(10)), consent(1, dot(11), covers: [dot(10)]),
            suppress(1, dot(12)), consent(1, dot(13), covers: [dot(12)]),
            // Clicked twice: both stand.
            suppress(2, dot(20)), suppress(2, dot(21)),
            // Clicked twice, lifted and clicked again, long ago.
            suppress(3, dot(30)), suppress(3, dot(31)), consent(3, dot(32), covers: [dot(31)]),
            suppress(3, dot(33)),
            // Lifted long ago, and clicked again of late.
            suppress(4, dot(40)), consent(4, dot(41), covers: [dot(40)]), suppress(4, dot(100)),
            // Lifted of late.
            suppress(5, dot(50)), consent(5, dot(101), covers: [dot(50)]),
        ]
        let scratch = try Scratch()
        let recorder = Recorder()
        let opened = try scratch.open(recorder)
        #expect(opened.store.append(LogBatch(firstSequence: 1, changes: changes)))
        try #require(recorder.waitCommitted(UInt64(changes.count)))
        opened.store.requestCheckpoint()
        try #require(recorder.waitCheckpointed(UInt64(changes.count)))

        func left(after horizons: [TenantID: [Reason: UInt64]]) throws -> [UInt64] {
            var expiry = Expiry(horizons: horizons)
            let state = try #require(opened.store.files).state
            for _ in 0..<20 where try !expiry.step(state, limit: limit) { break }
            var reader = try opened.store.reader()
            try reader.renew()
            defer { reader.reset() }
            return try (1...5).flatMap { n in
                try reader.past(of: person(n)).map(\.suppression.dot.sequence)
                    + reader.proofs(of: person(n)).map(\.dot.sequence)
            }
        }
        let own = person(1).tenant
        var rules: [TenantID: [Reason: UInt64]] = [
            TenantID(raw: own.raw - 1): [.unsubscribe: 999], own: [.manual: 999],
            TenantID(raw: own.raw + 1): [.unsubscribe: 999],
        ]
        #expect(try left(after: rules) == [10, 12, 11, 13, 20, 30, 31, 32, 40, 41, 50, 101])
        rules[own] = [.unsubscribe: 100]
        #expect(try left(after: rules) == [13, 20, 41, 50, 101])
        #expect(opened.store.close(deadlineMillis: 10_000))
    }
}
