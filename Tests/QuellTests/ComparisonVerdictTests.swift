// The verdict of `fn deploy`'s comparison, as a table of what was found and what follows.

import ArgumentParser
import Testing

@testable import Client
@testable import quell

struct ComparisonVerdictTests {
    static let pair = "1acd071cca60"
    static let hook = Inspection(pair: pair, canSuppress: true, hasActed: true)
    static let rule = Inspection(pair: pair, isRule: true, hasActed: true)
    static let page = Inspection(pair: pair)
    static let tables = Inspection(pair: pair, isRule: true, changesOnlyTables: true)

    /// One finished comparison of 100 outcomes.
    struct Row: CustomTestStringConvertible {
        let testDescription: String
        let verdict: ComparisonVerdict
        /// The outcome, the kinds of the offered `--accept`, and `force` if it is sent.
        let expected: String
        let phrase: String

        init(
            _ name: String,
            _ base: Inspection,
            found: [Difference] = [],
            shown: [String] = [],
            traffic: [Difference] = [],
            calls: Int64 = 100,
            acting: Int64 = 50,
            active5xx: Int64 = 0,
            node: String = "reporting",
            accept: String = "",
            minCalls: Int64? = 5,
            guards: Bool = false,
            _ expected: String,
            saying phrase: String = " "
        ) {
            var inspection = base
            (inspection.differences, inspection.shown) = (found, shown)
            var newest = counts(traffic, node: node)
            (newest.calls, newest.actingCalls, newest.active5xx) = (calls, acting, active5xx)
            var verdict = ComparisonVerdict(
                inspection,
                acceptance: Acceptance(
                    argument: accept.contains("@") ? accept : "\(accept)@\(pair)"
                ),
                minCalls: minCalls,
                guardsTables: guards
            )
            verdict.observe(newest, overtime: .seconds(10))
            (testDescription, self.verdict) = (name, verdict)
            (self.expected, self.phrase) = (expected, phrase)
        }
    }

    static func less(_ kind: String, _ count: Int64 = 0) -> Difference {
        Difference(kind: kind, direction: "less", count: count)
    }

    static func more(_ kind: String, _ count: Int64 = 0) -> Difference {
        Difference(kind: kind, direction: "more", count: count)
    }

    static func other(_ kind: String) -> Difference { Difference(kind: kind, direction: "other") }

    static func counts(_ traffic: [Difference] = [], node: String = "reporting", run: String = "a")
        -> ShadowCounts
    {
        var counts = ShadowCounts()
        (counts.calls, counts.actingCalls, counts.outcomes) = (100, 50, 100)
        (counts.differences, counts.changed) = (traffic, traffic.map(\.count).reduce(0, +))
        counts.nodes = [.init(name: "c1", run: run, state: node, reportAge: .milliseconds(400))]
        return counts
    }

    static let crash = Difference(kind: "fails", direction: "fails", count: 1)

    static let differences: [Row] = [
        Row("a refactoring", hook, "promoted"),
        Row("one lost opt-out", hook, traffic: [less("loses_x", 1)], "unhealthy loses_x"),
        Row("a loss in a fixture", hook, found: [less("refuses")], "unhealthy refuses"),
        Row(
            "a fixture permits no loss",
            hook,
            found: [less("refuses")],
            shown: ["refuses"],
            "unhealthy refuses"
        ),
        Row(
            "more, without a fixture",
            hook,
            traffic: [more("adds_x", 1)],
            "unhealthy adds_x",
            saying: "needs a fixture"
        ),
        Row(
            "more, with another kind's fixture",
            hook,
            shown: ["adds_y"],
            traffic: [more("adds_x", 1)],
            "unhealthy adds_x"
        ),
        Row(
            "a fifth more, with a fixture",
            hook,
            found: [more("adds_x")],
            shown: ["adds_x"],
            traffic: [more("adds_x", 20)],
            "promoted"
        ),
        Row(
            "over a fifth in two kinds",
            hook,
            shown: ["adds_x", "adds_y"],
            traffic: [more("adds_x", 20), more("adds_y", 1)],
            "unhealthy adds_x,adds_y",
            saying: "21 of 100"
        ),
        Row(
            "kinds do not cancel out",
            hook,
            shown: ["adds_x"],
            traffic: [more("adds_x", 3), less("loses_x", 3)],
            "unhealthy loses_x"
        ),
        Row("a crash, even if accepted", hook, traffic: [crash], accept: "fails", "unhealthy"),
        Row(
            "a nightly table",
            tables,
            traffic: [less("deny_to_allow", 10), more("allow_to_deny", 10)],
            "promoted force"
        ),
        Row(
            "a table that changes too much",
            tables,
            traffic: [more("allow_to_deny", 21)],
            "unhealthy allow_to_deny"
        ),
        Row("a table that shrinks", tables, found: [other("table")], "unhealthy table"),
        Row("a table that crashes the rule", tables, traffic: [crash], "unhealthy"),
        Row(
            "a webhook's table",
            Inspection(pair: pair, canSuppress: true, changesOnlyTables: true),
            traffic: [less("loses_x", 1)],
            "unhealthy loses_x"
        ),
        Row(
            "an accepted loss of any size",
            rule,
            traffic: [less("deny_to_allow", 90)],
            accept: "deny_to_allow",
            "promoted force"
        ),
        Row(
            "an accepted manifest needs no force",
            hook,
            found: [other("manifest")],
            accept: "manifest",
            "promoted"
        ),
        Row(
            "an accepted kind is outside the fifth",
            rule,
            shown: ["lower_cap"],
            traffic: [more("allow_to_deny", 70), more("lower_cap", 20)],
            accept: "allow_to_deny",
            "promoted"
        ),
        Row(
            "the offer repeats what was accepted",
            page,
            found: [other("form"), other("manifest")],
            accept: "manifest",
            "unhealthy form,manifest"
        ),
        Row(
            "another pair's option",
            page,
            found: [other("form")],
            accept: "form,table@000000000000",
            "unhealthy form"
        ),
    ]

    static let evidence: [Row] = [
        Row("five suppressing calls", hook, acting: 5, "promoted"),
        Row("four of them", hook, acting: 4, "inconclusive", saying: "--min-calls 0"),
        Row("a page counts every call", page, calls: 5, acting: 0, "promoted"),
        Row("a rule with four calls", rule, calls: 4, acting: 4, "inconclusive"),
        Row("a quiet function", hook, calls: 0, acting: 0, minCalls: 0, "promoted"),
        Row(
            "a rule that never denied",
            Inspection(isRule: true),
            acting: 0,
            "inconclusive",
            saying: "list a fixture"
        ),
        Row("a rule that denied in traffic", Inspection(isRule: true), acting: 1, "promoted"),
        Row(
            "a webhook that never suppressed",
            Inspection(canSuppress: true),
            acting: 0,
            minCalls: 0,
            "inconclusive"
        ),
        Row("tables need no calls", tables, calls: 0, acting: 0, "promoted force"),
        Row(
            "a finding outweighs missing calls",
            hook,
            found: [other("manifest")],
            acting: 0,
            "unhealthy manifest",
            saying: "too few"
        ),
        Row(
            "a failing active version",
            hook,
            acting: 0,
            active5xx: 9,
            "inconclusive",
            saying: "--no-compare"
        ),
        Row("two failing versions", page, active5xx: 100, "inconclusive", saying: "0 of 5"),
        Row(
            "a first webhook",
            Inspection(hasBaseline: false, canSuppress: true),
            calls: 0,
            acting: 0,
            "promoted"
        ),
        Row(
            "a finding and a lost node",
            page,
            found: [other("form")],
            node: "lost",
            "unhealthy form,nodes",
            saying: "c1"
        ),
        Row("a lost node", tables, node: "lost", "inconclusive nodes", saying: "c1"),
        Row("a node that never ran it", hook, node: "loading", "inconclusive nodes"),
        Row("an accepted lost node", hook, node: "lost", accept: "nodes", "promoted"),
        Row("a node that stopped", hook, node: "stopped", "promoted"),
        Row("a node that was lost before", hook, node: "unreachable", "promoted"),
        Row(
            "a node that sends no counts",
            hook,
            node: "silent",
            accept: "nodes",
            "inconclusive",
            saying: "c1"
        ),
    ]

    /// A deploy without `--compare` or `--min-calls`.
    static let plain: [Row] = [
        Row("no traffic", Inspection(isRule: true), calls: 0, acting: 0, minCalls: nil, "promoted"),
        Row("a silent node", hook, node: "silent", minCalls: nil, "promoted"),
        Row(
            "a loss beside a lost node",
            hook,
            traffic: [less("loses_x", 1)],
            node: "lost",
            minCalls: nil,
            "unhealthy loses_x"
        ),
        Row(
            "a repeated timeout",
            tables,
            traffic: [Difference(kind: "timeout", direction: "other", count: 1)],
            minCalls: nil,
            "unhealthy timeout"
        ),
    ]

    /// New tables under `--guard-tables`; `both` messages are stopped by both versions.
    static func night(both: Int64, lost: Int64, added: Int64, accept: String = "", _ result: String)
        -> Row
    {
        Row(
            "\(both) stay stopped, \(lost) are lost and \(added) added; accepting '\(accept)'",
            tables,
            traffic: [less("deny_to_allow", lost), more("allow_to_deny", added)]
                .filter { $0.count > 0 },
            acting: both + lost + added,
            accept: accept,
            guards: true,
            result
        )
    }

    static let nights: [Row] = [
        night(both: 0, lost: 10, added: 0, "unhealthy deny_to_allow"),
        night(both: 0, lost: 9, added: 0, "promoted force"),
        night(both: 10, lost: 10, added: 0, "promoted force"),
        night(both: 9, lost: 10, added: 0, "unhealthy deny_to_allow"),
        night(both: 0, lost: 5, added: 5, "unhealthy deny_to_allow"),
        night(both: 10, lost: 0, added: 10, "promoted force"),
        night(both: 9, lost: 0, added: 10, "unhealthy allow_to_deny"),
        night(both: 0, lost: 0, added: 9, "promoted force"),
        night(both: 0, lost: 3, added: 7, "unhealthy allow_to_deny,deny_to_allow"),
        night(both: 0, lost: 10, added: 1, accept: "deny_to_allow", "promoted force"),
        night(
            both: 0,
            lost: 3,
            added: 7,
            accept: "deny_to_allow",
            "unhealthy allow_to_deny,deny_to_allow"
        ),
        Row(
            "a cap hides that the new list has lost its denials",
            tables,
            traffic: [less("deny_to_cap", 10)],
            guards: true,
            "unhealthy deny_to_cap",
            saying: "a rule of its own"
        ),
        Row(
            "a few denials become caps",
            tables,
            traffic: [less("deny_to_cap", 9)],
            guards: true,
            "promoted force"
        ),
    ]

    @Test("counts the stopped messages, and says if no call was compared")
    func remarks() {
        func said(_ traffic: [Difference], calls: Int64 = 100) -> String {
            let row = Row(
                "",
                Self.tables,
                traffic: traffic,
                calls: calls,
                acting: 15,
                guards: true,
                ""
            )
            #expect(row.verdict.result(isLast: true)?.outcome == .promoted)
            return row.verdict.remarks.joined(separator: "\n")
        }
        #expect(
            said([Self.less("postpone_to_allow", 2), Self.more("allow_to_deny", 1)])
                == "the active version stopped 14 messages, and the new one 13"
        )
        #expect(said([], calls: 0).hasPrefix("warning: no call was compared"))
    }

    @Test(
        "follows from the findings and the evidence",
        arguments: differences + evidence + plain + nights
    )
    func verdict(row: Row) throws {
        let result = try #require(row.verdict.result(isLast: true))
        let words: [String?] = [
            "\(result.outcome)", result.acceptance?.replacing("@" + Self.pair, with: ""),
            result.permitsLoss ? "force" : nil,
        ]
        #expect(words.compactMap { $0 }.joined(separator: " ") == row.expected)
        #expect(result.reason.contains(row.phrase))
    }

    /// The outcome after some readings, each with its milliseconds since the planned end.
    func outcome(_ readings: (ShadowCounts, Int)..., isLast: Bool = false) -> RolloutResult.Outcome?
    {
        var verdict = ComparisonVerdict(Self.hook, acceptance: nil, minCalls: 5)
        for (counts, millis) in readings {
            verdict.observe(counts, overtime: .milliseconds(millis))
        }
        return verdict.result(isLast: isLast)?.outcome
    }

    @Test("waits for a report that was sent after the end, unless the version crashes")
    func waits() {
        #expect(outcome((Self.counts([Self.less("refuses", 1)]), -1)) == nil)
        #expect(outcome((Self.counts(), 400)) == nil)
        #expect(outcome((Self.counts(), 401)) == .promoted)
        #expect(outcome((Self.counts([Self.crash]), -9_000)) == .unhealthy)
    }

    @Test("remembers what a restarted voter forgets")
    func remembers() {
        let (before, after) = ((Self.counts(), -1), (Self.counts(), 500))
        #expect(outcome((Self.counts([Self.less("refuses", 1)]), -1), after) == .unhealthy)
        let restarted = (Self.counts(run: "b"), 500)
        #expect(outcome(before, restarted, restarted, isLast: true) == .inconclusive)
        #expect(
            outcome(before, (Self.counts(node: "unreachable"), 500), isLast: true) == .inconclusive
        )
        #expect(outcome(before, (Self.counts(node: "stopped"), 0), restarted) == .promoted)
        #expect(outcome(before, (ShadowCounts(), 0), after) == .promoted)
    }

    @Test("without required evidence, a few shown changes do not exceed the fifth")
    func thinTraffic() {
        for (changed, expected) in [(Int64(4), RolloutResult.Outcome.promoted), (5, .unhealthy)] {
            var inspection = Self.hook
            inspection.shown = ["adds_x"]
            var verdict = ComparisonVerdict(inspection, acceptance: nil, minCalls: nil)
            var counts = Self.counts([Self.more("adds_x", changed)])
            counts.outcomes = 6
            verdict.observe(counts, overtime: .seconds(1))
            #expect(verdict.result(isLast: false)?.outcome == expected)
        }
    }

    @Test("ends early only if a node stays silent")
    func silence() {
        let silent = Self.counts(node: "silent")
        #expect(outcome((silent, -9_000), (silent, -4_000)) == .inconclusive)
        #expect(outcome((silent, -9_000), (Self.counts(), -8_000), (silent, -4_000)) == nil)
    }

    @Test(
        "refuses options that contradict each other",
        arguments: [
            "--compare 5m --watch 5m", "--compare 5m --canary 5", "--compare 5m --region eu",
            "--compare 0s", "--watch 5m --min-calls 0", "--compare 5m --min-calls=-1",
            "--no-compare --accept form@1acd071cca60", "--accept form", "--no-compare --compare 5m",
            "--no-compare --min-calls 1", "--shadow 5 --min-calls 1",
        ]
    )
    func options(line: String) throws {
        _ = try FnDeploy.parse(["f", "--compare", "5m", "--shadow", "9", "--keep-grant"])
        #expect(throws: (any Error).self) {
            try FnDeploy.parse(["f"] + line.split(separator: " ").map(String.init))
        }
    }
}
