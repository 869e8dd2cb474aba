// The moment before which something may be gone never moves back.

import Suppression
import Testing

@testable import Cluster

@Suite struct RetentionTests {
    private let day: UInt64 = 86_400_000

    @Test("a longer rule, or none, leaves the horizon where the one before had come")
    func monotone() {
        var rule = Retention(.manual, days: 30, after: nil, nowMillis: 500 * day)
        #expect(rule.horizon(nowMillis: 510 * day) == 480 * day)
        rule = Retention(.manual, days: 100, after: rule, nowMillis: 510 * day)
        #expect(rule.horizon(nowMillis: 520 * day) == 480 * day)
        #expect(rule.horizon(nowMillis: 600 * day) == 500 * day)
        rule = Retention(.manual, days: nil, after: rule, nowMillis: 600 * day)
        #expect(rule.horizon(nowMillis: 9_000 * day) == 500 * day)
        #expect(rule.horizon(nowMillis: 400 * day) == 370 * day, "set by a clock that was ahead")
    }

    @Test("rules come back from their bytes, but for one that no node writes")
    func bytes() throws {
        let rules = Retention(.softBounce, days: 90, after: nil, nowMillis: 500 * day)
        var out: [UInt8] = []
        rules.encode(into: &out)
        var cursor = ByteCursor()
        #expect(try Retention(out.span, at: &cursor) == rules)
        for (at, byte) in [(0, Reason.erasure.raw), (2, 29)] {
            var wrong = out
            wrong[at] = byte
            #expect(throws: DecodeError.self) {
                var cursor = ByteCursor()
                _ = try Retention(wrong.span, at: &cursor)
            }
        }
    }
}
