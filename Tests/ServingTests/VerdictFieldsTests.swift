// The fast path of a check and the scans of cache nodes each have their own copy of a result's
// fields. These tests fail when `Verdict` gains a field that one of them drops.

import Suppression
import Testing
import Wire

@testable import Cluster
@testable import NodeAPI
@testable import WorkerCore

@Suite struct VerdictFieldsTests {
    /// Rules run after a scan, on the cache node, and their denials never take the fast path.
    static let setOnlyByRules: Set = ["notBeforeMillis", "ruleCause"]

    /// Sets every field that does not come from a rule.
    static func denial(_ reason: Reason) -> Verdict {
        Verdict(decision: .deny, reason: reason, since: HybridTime(raw: 1 << 56))
    }

    @Test("the sample denial sets every field of a verdict")
    func sampleIsComplete() {
        let defaults = Mirror(reflecting: Verdict.allow).children
        let unset = zip(Mirror(reflecting: Self.denial(.complaint)).children, defaults)
            .filter { String(reflecting: $0.0.value) == String(reflecting: $0.1.value) }
            .compactMap { $0.0.label }
        #expect(Set(unset) == Self.setOnlyByRules, "set the new field in `denial` above")
    }

    @Test("the fast path writes every field of a verdict", arguments: Reason.known)
    func fastPath(reason: Reason) {
        let (address, verdict) = (Array("ada@example.com".utf8), Self.denial(reason))
        var checks = PlainChecks(node: "n1")
        var fast = HTTPAnswer(after: [], isHead: false, closes: false, keepsOldAlive: false)
        var general = fast
        checks.answer(verdict, of: address.span, stalenessNanos: 0, into: &fast)
        general.checks([address], [(verdict, true)], RuleCauses(), 0, node: "n1")
        let written = String(decoding: fast.finish(), as: UTF8.self)
        let expected = String(decoding: general.finish(), as: UTF8.self)
        #expect(written == expected, "write the new field in PlainChecks.swift")
    }

    @Test("a scan carries every field of a verdict", arguments: Reason.known)
    func scan(reason: Reason) throws {
        var verdicts = VerdictList([.deny])
        verdicts[0] = Self.denial(reason)
        var encoded: [UInt8] = []
        ScanAnswer(number: 1, stalenessNanos: 0, bootNanos: 1, verdicts: verdicts)
            .encode(into: &encoded)
        let bytes = encoded
        var cursor = ByteCursor()
        let received = try ScanAnswer(bytes.span, at: &cursor).verdicts[0]
        #expect(received == Self.denial(reason), "encode the new field in ScanMessages.swift")
    }
}
