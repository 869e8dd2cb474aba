// When a voter may stop, and that voters which drain together keep a majority.

import Suppression
import Testing

@testable import Cluster

@Suite struct StopAnswerTests {
    /// The answer of voter `own`; see `health`.
    private func answer(
        _ states: String,
        of own: Int = 0,
        zones: String = "abcde",
        cut: [Set<Int>] = [],
        drainedNanos: UInt64 = Cluster.Limits.drainNoticeNanos
    ) -> StopAnswer {
        health(states, of: own, zones: zones, cut: cut)
            .stopAnswer(for: NodeID(raw: UInt64(own + 1)), drainedNanos: drainedNanos)
    }

    /// What voter `own`, counted from 0, knows. Each voter is one letter of `states`:
    ///
    ///     s  serving    d  drained          w  waiting      r  told that it may stop
    ///     x  down       i  does not vote    ?  suspected    n  has sent no report
    private func health(
        _ states: String,
        of own: Int = 0,
        zones: String = "abcde",
        cut: [Set<Int>] = []
    ) -> ClusterHealth {
        let drains: [Character: DrainState] = ["d": .drained, "w": .waiting, "r": .mayStop]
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
            if "dwr".contains(letter) {
                let problem: String = "\(name) is not ready: drained by SIGUSR1"
                report.findings = [HealthFinding(.bad, "not_ready", node: name, problem, next: "")]
            }
            if let note = drains[letter]?.note(of: name) { report.findings.append(note) }
            let state: MemberState = letter == "?" ? .suspect : .alive
            var member = ClusterHealth.Member(id: ids[at], name: name, state: state)
            member.isConnected = links(own, at)
            member.hasConfirmed = member.isConnected
            if member.isConnected, letter != "n" { member.report = report }
            return member
        }
        return ClusterHealth(voters: VoterSet(generation: 1, slots: slots), members: members)
    }

    @Test("a voter stays while the majority needs it")
    func needed() {
        #expect(answer("wss") == .spare)
        #expect(answer("sss", drainedNanos: 0) == .spare)
        #expect(answer("wsssx") == .spare)
        for states in ["wsx", "wsi", "wsr", "wsd", "wsn", "ws?", "ssx", "ssw"] {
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
        for states in ["www", "wrx", "wdd", "ddd", "wwwxx"] {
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

    @Test("a voter that was just drained waits for the reports of the others")
    func announcing() {
        #expect(answer("wss", drainedNanos: Cluster.Limits.drainNoticeNanos - 1) == .announcing)
    }

    @Test("if two of three voters drain together, exactly one stops")
    func pair() {
        for (states, first) in [("wws", 0), ("dws", 0), ("wrs", 1), ("rws", 0)] {
            #expect(answer(states, of: first) == .spare, "\(states)")
            #expect(!answer(states, of: 1 - first).mayStop, "\(states)")
        }
    }

    @Test("a voter with cache nodes stays after another has returned", arguments: [false, true])
    func reconnecting(hasCaches: Bool) {
        var drain: Drain = Drain()
        let steps: [(UInt64, UInt64)] = [(0, 2), (9, 2), (10, 3), (11, 3), (13, 3)]
        let answers: [Bool] = steps.map { second, link in
            let now: RunningTime = .distantPast + second * 1_000_000_000
            drain.observe(voting: [1, link], ready: [1, link], hasCaches: hasCaches, at: now)
            return drain.asked(of: NodeID(raw: 1), in: health("sss"), queuedCalls: 0, at: now)
                .mayStop
        }
        #expect(answers == [!hasCaches, true, !hasCaches, !hasCaches, true])
    }

    @Test("so does a replica, after another replica has become ready")
    func reconnectingReplica() {
        var drain: Drain = Drain()
        let answers: [StopAnswer] = [0, 3].map { (second: UInt64) in
            let now: RunningTime = .distantPast + second * 1_000_000_000
            drain.observe(voting: [], ready: [8], hasCaches: true, at: now)
            return drain.asked(of: NodeID(raw: 9), in: health("sss"), queuedCalls: 0, at: now)
        }
        #expect(answers == [.cachesReconnecting, .notVoting])
    }

    /// The first voter asks at this second.
    private func ask(
        _ drain: inout Drain,
        _ states: String,
        calls: Int = 0,
        at second: UInt64
    ) -> StopAnswer {
        let now: RunningTime = RunningTime(nanos: second * 1_000_000_000)
        return drain.asked(of: NodeID(raw: 1), in: health(states), queuedCalls: calls, at: now)
    }

    @Test("a drained node waits for its queued function calls, for at most two minutes")
    func queuedCalls() {
        var drain: Drain = Drain()
        #expect(ask(&drain, "sss", calls: 7, at: 0) == .spare)
        drain.drained(at: .distantPast)
        #expect(ask(&drain, "dss", calls: 7, at: 500) == .callsQueued(7))
        #expect(drain.state == .waiting)
        #expect(ask(&drain, "wsx", calls: 7, at: 501) == .needed(without: ["n2"]))
        #expect(ask(&drain, "wss", calls: 7, at: 619) == .callsQueued(7))
        var emptied: Drain = drain
        #expect(ask(&emptied, "wss", at: 619) == .spare)
        #expect(ask(&drain, "wss", calls: 7, at: 620) == .callsOverdue(7))
        #expect(drain.state == .mayStop)
    }

    @Test("a voter is waiting only from its first request until the first yes")
    func states() {
        var drain: Drain = Drain()
        #expect(ask(&drain, "sss", at: 0) == .spare)
        #expect(drain.state == .serving)
        drain.drained(at: .distantPast)
        #expect(drain.state == .drained)
        #expect(ask(&drain, "dsx", at: 5) == .needed(without: ["n2"]))
        drain.drained(at: RunningTime(nanos: 6_000_000_000))
        #expect(drain.state == .waiting)
        #expect(ask(&drain, "wss", at: 6) == .spare)
        #expect(!ask(&drain, "rsx", at: 7).mayStop)
        #expect(drain.state == .mayStop)
    }

    @Test("a short fault does not end a wait, but a lasting one and a full stop do")
    func shortFault() {
        for (fault, lasting) in [("wxx", StopAnswer.majorityLost), ("isx", .notVoting)] {
            var drain: Drain = Drain()
            drain.drained(at: .distantPast)
            #expect(ask(&drain, "dsx", at: 10) == .needed(without: ["n2"]))
            var stopped: Drain = drain
            #expect(ask(&stopped, "wdx", at: 11) == .allDraining)
            #expect(ask(&drain, fault, at: 39) == .recentlyNeeded)
            #expect(drain.state == .waiting)
            #expect(ask(&drain, fault, at: 40) == lasting)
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
