// The short way of a check reads and writes what the long one does.

import FunctionKit
import Suppression
import Testing
import Wire

@testable import NodeAPI
@testable import WorkerCore

@Suite struct PlainChecksTests {
    @Test("what it takes for plain has these four names alone, and these values")
    func questions() throws {
        let fields = [
            "stream=s", "stream=t", "topic=n", "topic=", "topic", "Topic=n", "topics=n", "", "x=1",
            "address=a+b@c", "address=+a@c", "address=a%40c", "address=", "address==", "signed",
            "tag=x", "tag=a+b", "tag=%41",
        ]
        var random = SplitMix(seed: 1)
        var plainCount = 0
        for _ in 0..<45_000 {
            let parts = (0...random.below(4)).map { _ in fields[random.below(fields.count)] }
            let query = Array(parts.joined(separator: "&").utf8)
            guard let plain = PlainQuestion(query.span) else { continue }
            plainCount += 1
            let long = try #require(QueryFields(query))
            let address = Percent.decode(query.span, in: plain.address, plusIsSpace: false)
            #expect(long.value(of: "address") == address, "\(parts)")
            #expect(long.value(of: "stream") == Array(query[plain.stream]), "\(parts)")
            #expect((long.value(of: "topic") ?? []) == Array(query[plain.topic]), "\(parts)")
            #expect((long.value(of: "tag") ?? []) == Array(query[plain.tag]), "\(parts)")
            let optional = min(1, long.count(of: "topic")) + min(1, long.count(of: "tag"))
            #expect(long.places.count == 2 + optional, "\(parts)")
        }
        #expect(plainCount > 300)
    }

    @Test("answers with the same bytes", arguments: ["n1", "a \"b\" \\ é"])
    func answers(node: String) {
        let address = Array((String(repeating: "a", count: 240) + "@example.org").utf8)
        let reasons: [Reason?] = [nil, Reason(raw: 200)] + Reason.known
        var checks = PlainChecks(node: node)
        for decision in [Decision.allow, .deny, .unknown] {
            for reason in reasons {
                for time in [nil, 0, 1 << 56, UInt64.max] {
                    let since = time.map { HybridTime(raw: $0) }
                    let verdict = Verdict(decision: decision, reason: reason, since: since)
                    var short = HTTPAnswer(
                        after: [],
                        isHead: false,
                        closes: false,
                        keepsOldAlive: false
                    )
                    var long = short
                    let nanos = time ?? 7_000_000
                    checks.answer(verdict, of: address.span, stalenessNanos: nanos, into: &short)
                    long.checks([address], [(verdict, true)], RuleCauses(), nanos, node: node)
                    let (one, other) = (short.finish(), long.finish())
                    #expect(one == other, "\(verdict)")
                }
            }
        }
    }
}
