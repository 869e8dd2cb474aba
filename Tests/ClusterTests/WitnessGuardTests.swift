// When a starting node stops waiting for its witness file, and when it reports lost writes.

import Suppression
import Testing

@testable import Cluster

private let firstEra: Era = Era(number: 0)

/// Three voters, of which the first judges a required witness file.
private struct Start {
    var cluster: Assembly = trio()
    var decision: WitnessGuard = WitnessGuard(isRequired: true, isNewNode: false)
    var hearing: Hearing = Hearing()
    let list: Testimony

    /// Acknowledges one opt-out, and restarts all voters; only those in `keeping` still have it.
    init(keeping: Set<Int>, cuts: Set<[Int]> = []) {
        cluster.write(0, 1, optOut(1))
        cluster.run(millis: 1_000)
        list = Testimony(era: firstEra, millis: 0, durable: cluster.members[0].core.durable)
        for n in 0..<3 { cluster.stop(n) }
        cluster.cuts = cuts
        for n in 0..<3 {
            cluster.start(n, counter: 2, log: keeping.contains(n) ? nil : [])
            cluster.members[n].core.awaitsWitness = true
        }
        (decision.isRecorded, decision.hasTimedOut) = (true, true)
    }

    mutating func run(reading: WitnessGuard.Reading) {
        for _ in 0..<20 {
            let (core, now): (Core, UInt64) = (cluster.members[0].core, cluster.nanos + 1)
            decision.judge(reading, by: core, in: firstEra, nowNanos: now, reportingTo: &hearing)
            hearing.judge(by: core, in: firstEra)
            cluster.members[0].core.awaitsWitness = decision.isWaiting
            cluster.run(millis: 100)
        }
    }
}

@Suite struct WitnessGuardTests {
    @Test("a loss is reported only after every voter has answered", arguments: [true, false])
    func lastVoter(hasWrite: Bool) {
        var start: Start = Start(keeping: hasWrite ? [2] : [], cuts: [[2, 0], [2, 1]])
        start.run(reading: .listing(start.list))
        #expect(start.decision.isWaiting && start.hearing.upheld == nil)
        start.cluster.cuts = []
        start.run(reading: .missing)
        #expect(start.decision.isWaiting == !hasWrite)
        #expect((start.hearing.upheld == nil) == hasWrite)
    }

    @Test("the last voter to stop knows which writes a majority has", arguments: [3, 5])
    func lastToStop(count: Int) {
        var cluster: Assembly = trio(count, voters: count)
        let last: Int = count / 2
        for n in last + 1..<count { cluster.stop(n) }
        cluster.drops = { _, _, message in
            switch message {
            case .ask, .heldHash: true
            default: false
            }
        }
        cluster.write(0, 1, optOut(1))
        cluster.run(millis: 200)
        let written: HeldSet = cluster.members[0].core.durable
        #expect(!cluster.members[last].core.durable.isSuperset(of: written))
        for n in 0..<last {
            cluster.step(n, .exiting)
            cluster.stop(n)
        }
        #expect(cluster.members[last].core.durable.isSuperset(of: written))
    }

    @Test("without a lease, a stopping node only extends a file that it has read")
    func stopWithoutLease() {
        var start: Start = Start(keeping: [0, 1, 2])
        #expect(!start.decision.listsAtStop(hasLease: true))
        start.run(reading: .listing(start.list))
        #expect(start.decision.listsAtStop(hasLease: false))
        start.run(reading: .foreign)
        #expect(!start.decision.listsAtStop(hasLease: false))
        #expect(start.decision.listsAtStop(hasLease: true))
    }

    @Test("answers from before the file was read prove no loss")
    func earlierAnswers() {
        var start: Start = Start(keeping: [])
        start.run(reading: .pending)
        start.cluster.cuts = [[2, 0]]
        start.run(reading: .listing(start.list))
        #expect(start.decision.lacksWrites && start.hearing.upheld == nil)
    }

    @Test("only a majority of other voters ends the wait, and the unread file stays")
    func otherVoters() {
        var start: Start = Start(keeping: [0, 1, 2])
        start.cluster.members[1].core.awaitsWitness = false
        start.run(reading: .missing)
        #expect(start.decision.isWaiting && !start.cluster.mayAllow(1))
        start.cluster.members[2].core.awaitsWitness = false
        for reading in [WitnessGuard.Reading.missing, .unreadable, .pending] {
            start.run(reading: reading)
            #expect(!start.decision.isWaiting)
            #expect(start.decision.replacement(adding: start.list) == nil)
        }
    }

    @Test("a lost default file is created again, but only under the other voters' lease")
    func lostDefault() {
        var start: Start = Start(keeping: [0, 1, 2])
        start.decision = WitnessGuard(isRequired: true, isNewNode: false, isDefault: true)
        (start.decision.isRecorded, start.decision.hasTimedOut) = (true, true)
        start.cluster.members[1].core.awaitsWitness = false
        start.run(reading: .missing)
        #expect(start.decision.isWaiting && start.decision.replacement(adding: start.list) == nil)
        start.cluster.members[2].core.awaitsWitness = false
        start.run(reading: .missing)
        #expect(start.decision.replacement(adding: start.list) == start.list)
    }

    @Test("a default file that was never written does not delay a node that has data")
    func firstDefault() {
        var start: Start = Start(keeping: [0, 1, 2])
        start.decision = WitnessGuard(isRequired: true, isNewNode: false, isDefault: true)
        start.run(reading: .missing)
        #expect(start.decision.replacement(adding: start.list) == start.list)
    }

    @Test("a missing file that was never written delays only a node that has data")
    func firstUse() {
        for isNew in [true, false] {
            var start: Start = Start(keeping: [0, 1, 2])
            start.decision = WitnessGuard(isRequired: true, isNewNode: isNew)
            start.run(reading: .missing)
            #expect(start.decision.isWaiting == !isNew)
            start.decision.hasTimedOut = true
            start.run(reading: .missing)
            #expect(start.decision.replacement(adding: start.list) == start.list)
        }
    }
}
