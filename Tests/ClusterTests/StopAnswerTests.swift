// When a voter may stop, and that voters which drain together keep a majority.

import Suppression
import Testing

@testable import Cluster

@Suite struct StopAnswerTests {
    /// The answer of voter `own`, counted from 0. Each voter is one letter of `states`:
    ///
    ///     s  serving     w  waiting        r  released     o  drained, of an earlier release
    ///     x  down        i  does not vote  ?  suspected    n  has sent no report
    private func answer(
        _ states: String,
        of own: Int = 0,
        zones: String = "abcde",
        cut: [Set<Int>] = [],
        drainedNanos: UInt64 = Cluster.Limits.drainNoticeNanos
    ) -> StopAnswer {
        let letters: [Character] = Array(states)
        let ids: [NodeID] = letters.indices.map { NodeID(raw: UInt64($0 + 1)) }
        func links(_ one: Int, _ other: Int) -> Bool {
            letters[other] != "x" && !cut.contains([one, other])
        }
        let slots: [VoterSlot] = zip(letters.indices, zones).map {
            VoterSlot(name: "n\($0)", node: ids[$0], lowestEpoch: Epoch(raw: 1), zone: "\($1)")
        }
        let members: [ClusterHealth.Member] = letters.indices.map { at in
            let (letter, name): (Character, String) = (letters[at], "n\(at)")
            var report: HealthReport = HealthReport()
            report.votingGeneration = letter == "i" ? 0 : 1
            report.connectedVoters = letters.indices.filter { $0 != at && links(at, $0) }
                .map { ids[$0] }
            if "wro".contains(letter) {
                let problem: String = "\(name) is not ready: drained by SIGUSR1"
                report.findings = [HealthFinding(.bad, "not_ready", node: name, problem, next: "")]
            }
            let drain: DrainState = letter == "w" ? .waiting : letter == "r" ? .released : .serving
            if let note = drain.note(of: name) { report.findings.append(note) }
            let state: MemberState = letter == "?" ? .suspect : .alive
            var member = ClusterHealth.Member(id: ids[at], name: name, state: state)
            member.isConnected = links(own, at)
            member.hasConfirmed = member.isConnected
            if member.isConnected, letter != "n" { member.report = report }
            return member
        }
        return ClusterHealth(voters: VoterSet(generation: 1, slots: slots), members: members)
            .stopAnswer(for: ids[own], drainedNanos: drainedNanos)
    }

    @Test("a voter stays while the majority needs it")
    func needed() {
        #expect(answer("wss") == .spare)
        #expect(answer("sss", drainedNanos: 0) == .spare)
        #expect(answer("wsssx") == .spare)
        for states in ["wsx", "wsi", "wsr", "wso", "wsn", "ws?", "ssx", "ssw"] {
            #expect(answer(states) == .needed(without: ["n2"]), "\(states)")
        }
        #expect(answer("wssxi") == .needed(without: ["n3", "n4"]))
        #expect(answer("sww") == .needed(without: ["n1", "n2"]))
    }

    @Test("the remaining voters must be connected, and span two zones")
    func remaining() {
        #expect(answer("wss", cut: [[1, 2]]) == .needed(without: []))
        #expect(answer("wssss", cut: [[1, 2]]) == .spare)
        #expect(!answer("wsssx", zones: "abbbc").mayStop)
    }

    @Test("no voter waits if that protects nothing")
    func quick() {
        #expect(answer("w", drainedNanos: 0) == .soleVoter)
        #expect(answer("isx") == .notVoting)
        for states in ["wxx", "wix", "wsxxx"] {
            #expect(answer(states, drainedNanos: 0) == .majorityLost, "\(states)")
        }
        for states in ["www", "wrx", "woo", "wwwxx"] {
            #expect(answer(states) == .allDraining, "\(states)")
        }
    }

    @Test("a suspicion or one broken connection is not a lost majority")
    func doubt() {
        #expect(answer("w?x") == .needed(without: ["n1", "n2"]))
        #expect(answer("wssxx", cut: [[0, 2]]) == .needed(without: ["n2", "n3", "n4"]))
    }

    @Test("without health reports, a confirmed lease shows that a voter works")
    func unreported() {
        #expect(answer("wnn") == .spare)
        #expect(answer("wnx") == .needed(without: ["n2"]))
    }

    @Test("a voter that has just begun to drain lets the reports cross")
    func announcing() {
        #expect(answer("wss", drainedNanos: Cluster.Limits.drainNoticeNanos - 1) == .announcing)
    }

    @Test("of two voters that drain together, exactly one stops")
    func pair() {
        for (states, first) in [("wws", 0), ("wrs", 1), ("rws", 0)] {
            #expect(answer(states, of: first) == .spare, "\(states)")
            #expect(!answer(states, of: 1 - first).mayStop, "\(states)")
        }
    }

    @Test("voters that all ask at once leave a majority, and one stops if any can")
    func everyState() {
        var all: [String] = [""]
        for count in 1...5 {
            all = all.flatMap { start in "swrx".map { start + String($0) } }
            guard count == 3 || count == 5 else { continue }
            for states in all where states.contains("s") {
                let working: Int = states.count { $0 == "s" || $0 == "w" }
                guard working > count / 2 else { continue }
                let stopping: Int = states.enumerated().count {
                    $0.element == "w" && answer(states, of: $0.offset).mayStop
                }
                let spare: Int = working - (count / 2 + 1)
                #expect(stopping == min(spare, states.count { $0 == "w" }), "\(states)")
            }
        }
    }
}
