// The comparison of two outcomes, and which nodes count as reporting.

import Suppression
import Testing

@testable import Cluster

@Suite("Shadows: outcomes and reports")
struct ShadowTests {
    private static let day: UInt64 = 86_400_000
    private static let now: UInt64 = 100 * day + 5_000

    private struct Stored {
        var person: UInt64 = 1
        var tenant: UInt64 = 1
        var stream: UInt32 = 1
        var reason: Reason = .unsubscribe
        var unlessKnown = false
        var atMillis: UInt64 = 0
    }

    private func outcome(_ status: UInt16?, _ all: Stored...) -> CallOutcome {
        var outcome = CallOutcome(status: status)
        for one in all {
            let person = Person(
                tenant: TenantID(raw: one.tenant),
                recipient: Recipient(high: one.tenant, low: one.person)
            )
            let scope = Scope(stream: StreamID(raw: one.stream), topic: .any)
            let stored = SuppressionOutcome(
                Resolved.stated(one.reason, in: scope).key(of: person),
                unlessKnown: one.unlessKnown,
                atMillis: one.atMillis,
                nowMillis: Self.now
            )
            outcome.suppressions[stored] = one.reason
        }
        return outcome
    }

    private func compared(_ active: CallOutcome, _ new: CallOutcome) -> ShadowTally {
        var counts = ShadowTally()
        counts.compare(active, new, atMillis: Self.now)
        return counts
    }

    private func words(_ counts: ShadowTally) -> [String] {
        counts.sorted.map { "\($0.key.name) \($0.key.direction.rawValue) \($0.value.count)" }
    }

    @Test("order, repeats, the time of day and the exact status make no difference")
    func harmless() {
        let counts = compared(
            outcome(200, Stored(), Stored(person: 2), Stored(person: 3, atMillis: Self.now * 2)),
            outcome(
                303,
                Stored(person: 2),
                Stored(atMillis: Self.now - 9),
                Stored(),
                .init(person: 3)
            )
        )
        #expect(words(counts).isEmpty)
        #expect(
            [counts.calls, counts.actingCalls, counts.outcomes, counts.changed] == [1, 1, 3, 0]
        )
        #expect(words(compared(outcome(400), outcome(500))).isEmpty)
        #expect(words(compared(outcome(401), outcome(nil))).isEmpty)
    }

    @Test("a changed field is a loss and an addition, and the example names the field")
    func fields() {
        let cases: [(Stored, String)] = [
            (Stored(person: 2), "address"), (Stored(tenant: 2), "tenant"),
            (Stored(stream: 2), "stream"), (Stored(reason: .complaint), "reason"),
            (Stored(unlessKnown: true), "unlessKnown"), (Stored(atMillis: Self.day), "day"),
        ]
        for (other, field) in cases {
            let counts = compared(outcome(200, Stored()), outcome(200, other))
            let added = "adds_\(other.reason.name ?? "") more 1"
            #expect(words(counts) == [added, "loses_unsubscribe less 1"])
            #expect(counts.sorted.map(\.value.example.field) == [field, field])
            #expect([counts.outcomes, counts.changed] == [2, 2])
        }
    }

    @Test("statuses: refusing, accepting and failing")
    func statuses() {
        #expect(
            words(compared(outcome(200, Stored(), Stored(person: 2)), outcome(400)))
                == ["loses_unsubscribe less 2", "refuses less 1"]
        )
        let accepted = compared(outcome(503), outcome(204))
        #expect(words(accepted) == ["accepts more 1"])
        #expect([accepted.active5xx, accepted.actingCalls, accepted.changed] == [1, 0, 1])
        for status in [nil, 500, 503] as [UInt16?] {
            #expect(words(compared(outcome(200, Stored()), outcome(status))) == ["fails fails 1"])
        }
    }

    @Test("each change of a decision has its kind, and opposite ones do not cancel out")
    func decisions() {
        let cases: [(RuleOutcome, RuleOutcome, String, String)] = [
            (.deny, .postpone, "deny_to_postpone", "postpone_to_deny"),
            (.deny, .cap(3), "deny_to_cap", "cap_to_deny"),
            (.deny, .allow, "deny_to_allow", "allow_to_deny"),
            (.postpone, .cap(3), "postpone_to_cap", "cap_to_postpone"),
            (.postpone, .allow, "postpone_to_allow", "allow_to_postpone"),
            (.cap(2), .cap(3), "higher_cap", "lower_cap"),
            (.cap(3), .allow, "cap_to_allow", "allow_to_cap"),
        ]
        for (strict, loose, less, more) in cases {
            var counts = ShadowTally()
            counts.compare(strict, loose, atMillis: 1)
            #expect(words(counts) == ["\(less) less 1"])
            counts.compare(loose, strict, atMillis: 2)
            counts.compare(strict, strict, atMillis: 3)
            counts.compare(.allow, .allow, atMillis: 4)
            #expect(words(counts) == ["\(less) less 1", "\(more) more 1"].sorted())
            #expect([counts.outcomes, counts.actingCalls, counts.changed] == [4, 3, 2])
        }
        var counts = ShadowTally()
        counts.compare(.allow, nil, atMillis: 1)
        #expect(words(counts) == ["fails fails 1"])
    }

    @Test("a rule's example names the stricter decision's reason, even beside an older node's")
    func reasons() {
        var (counts, older) = (ShadowTally(), ShadowTally())
        older.compare(.deny, .allow, atMillis: 1)
        counts.compare(.deny, .allow, atMillis: 2)
        counts.compare(.deny, .allow, reasons: ("lost", ""), atMillis: 3)
        counts.compare(.deny, .allow, reasons: ("later", ""), atMillis: 4)
        counts.compare(.postpone, .deny, reasons: ("waits", "added"), atMillis: 5)
        older.add(counts)
        #expect(older.sorted.map(\.value.example.field) == ["lost", "added"])
        #expect(words(older) == ["deny_to_allow less 4", "postpone_to_deny more 1"])
    }

    private let shadow = ShadowKey(function: "hook", generation: 2)

    private func report(_ node: UInt64, run: UInt64, sequence: UInt64 = 1) -> ShadowReport {
        var report = ShadowReport(
            node: NodeID(raw: node),
            run: run,
            name: "n\(node)",
            isCache: false
        )
        (report.shadow, report.sequence) = (shadow, sequence)
        return report
    }

    @Test("a report survives its bytes, under a first byte that release 0.7.0 ignores")
    func bytes() throws {
        var sent = report(1, run: 9)
        sent.counts = compared(outcome(200, Stored()), outcome(404, Stored(stream: 2)))
        (sent.counts.skipped, sent.counts.activeFailed, sent.isStopping) = (5, 6, true)
        for isRelayed in [false, true] {
            let frame = PeerNotice.shadow(sent, isRelayed: isRelayed).encoded
            #expect(try PeerNotice(decoding: frame.span) == .shadow(sent, isRelayed: isRelayed))
            #expect(frame[1] == 104 && FleetUpdate.Presence(rawValue: frame[2]) == nil)
            let cut = Array(frame.dropLast())
            #expect(throws: DecodeError.self) { try PeerNotice(decoding: cut.span) }
        }
    }

    @Test("a crash takes no difference back, and silence is no agreement")
    func ledger() throws {
        let trial = try #require(Trial(.shadow, percent: 100, RolloutStory.digest(2)))
        let active = RolloutStory.digest(1)
        let activation = Activation(name: "hook", digest: active, previous: nil, trial: trial)
        func node(_ id: UInt64, generation: UInt64 = 2) -> NodeReport {
            var one = NodeReport(
                node: NodeID(raw: id),
                name: "n\(id)",
                region: "",
                zone: "",
                isCache: false
            )
            one.functions["hook"] = FunctionReport(
                RunningVersion(generation: generation, digest: active, trial: trial.digest)
            )
            return one
        }
        var (crashed, stopping, older) = (
            report(1, run: 1, sequence: 2), report(2, run: 3), report(4, run: 5)
        )
        crashed.counts = compared(outcome(200, Stored()), outcome(200))
        stopping.isStopping = true
        older.shadow = ShadowKey(function: "hook", generation: 1)
        var ledger = ShadowLedger()
        ledger.follow([shadow])
        let all = [
            crashed, report(1, run: 1), report(1, run: 2), stopping, report(3, run: 4), older,
        ]
        for (at, one) in all.enumerated() {
            ledger.received(one, now: RunningTime(nanos: UInt64(at)))
        }
        func rows() -> [ShadowLedger.Row] {
            ledger.rows(
                of: activation,
                generation: 2,
                connected: [node(1), node(4), node(5, generation: 1)],
                absent: [
                    ("n2", false, false), ("n3", false, false), ("n6", false, false),
                    ("n7", false, true),
                ]
            )
        }
        ledger.follow([shadow])
        #expect(
            rows().map { "\($0.name) \($0.state)" } == [
                "n1 reporting", "n1 lost", "n2 stopped", "n3 lost", "n4 silent", "n5 loading",
                "n6 unreachable", "n7 lost",
            ]
        )
        #expect(rows()[1].latest?.report == crashed)
        ledger.follow([])
        #expect(rows().allSatisfy { $0.latest == nil })
    }
}
