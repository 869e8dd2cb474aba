// Disks that went back, and who finds it out.

import Suppression
import Testing

@testable import Cluster

private let first = Era(number: 0)

extension Assembly {
    fileprivate func testimony(_ n: Int) -> Testimony {
        Testimony(era: first, millis: 5, durable: members[n].core.durable)
    }

    /// Somebody says it to a node, which then has two seconds to decide.
    fileprivate mutating func hearing(of testimony: Testimony, at n: Int) -> Hearing {
        var hearing = Hearing()
        hearing.hear(testimony, from: .cache, nowNanos: nanos + 1)
        for _ in 0..<20 {
            hearing.judge(by: members[n].core, in: first)
            run(millis: 100)
        }
        return hearing
    }

    /// The voters have one write, then another, and come back with the first alone.
    fileprivate mutating func goBack(cutting: Set<[Int]> = []) -> Testimony {
        write(0, 1, optOut(1))
        run(millis: 1_000)
        let logs = members.map(\.log)
        write(1, 2, optOut(2))
        run(millis: 1_000)
        let said = testimony(2)
        for n in 0..<3 { stop(n) }
        cuts = cutting
        for n in 0..<3 { start(n, counter: 2, log: logs[n]) }
        return said
    }
}

@Suite("Anybody may accuse")
struct TestimonyTests {
    @Test("writes that a majority has forgotten stop all voters, until an era is opened")
    func upheld() {
        var cluster = trio()
        let said = cluster.goBack()
        var hearing = cluster.hearing(of: said, at: 0)
        #expect(hearing.upheld?.testimony == said && hearing.withholds(beganMillis: 0))
        var effects: [Effect] = []
        cluster.members[0].core.accuseVoters(into: &effects)
        for case .send(let node, let message) in effects {
            cluster.step(Int(node.raw) - 1, .received(from: NodeID(raw: 1), message))
        }
        cluster.run(millis: 12_000)
        for n in 0..<3 { #expect(!cluster.mayAllow(n) && cluster.members[n].core.isDoubted) }
        let era = Era(number: 9)
        let again = cluster.members[0].core.votersInForce.again(among: cluster.candidates, in: era)
        cluster.write(0, 3, forced(again))
        cluster.run(millis: 4_000)
        hearing.judge(by: cluster.members[0].core, in: era)
        hearing.hear(said, from: .backup, nowNanos: 0)
        hearing.judge(by: cluster.members[0].core, in: era)
        #expect(hearing.isQuiet)
        for n in 0..<3 { #expect(cluster.mayAllow(n)) }
    }

    @Test("a node that lags upholds nothing, however long, and catches up")
    func lags() {
        var cluster = trio()
        cluster.cuts = [[0, 2], [1, 2]]
        cluster.write(0, 1, optOut(1))
        cluster.run(millis: 600)
        var hearing = cluster.hearing(of: cluster.testimony(0), at: 2)
        #expect(hearing.upheld == nil && !hearing.isQuiet)
        #expect(hearing.withholds(beganMillis: 6) && !hearing.withholds(beganMillis: 5))
        cluster.cuts = []
        cluster.run(millis: 3_000)
        hearing.judge(by: cluster.members[2].core, in: first)
        #expect(hearing.isQuiet)
    }

    @Test("a write is called durable only once a majority has it", arguments: [3, 5])
    func durable(count: Int) {
        var cluster = trio(count, voters: count)
        cluster.stalled = Set(count / 2..<count)
        cluster.write(0, 1, optOut(1))
        cluster.run(millis: 600)
        #expect(cluster.members[0].core.held.count == 1 && cluster.members[0].core.durable.isEmpty)
        cluster.stalled.remove(count / 2)
        cluster.run(millis: 600)
        #expect(cluster.members[0].core.durable == cluster.members[0].core.held)
    }

    @Test("a peer that stayed up doubts voters by their first word, before they pull from it")
    func peer() {
        var cluster = trio(4)
        cluster.drops = { _, to, message in
            if case .confirm(let answer) = message { to == 3 && answer.since == 0 } else { false }
        }
        // Here a first word is lost until both ends know of the link, so each is made twice.
        _ = cluster.goBack(cutting: [[3, 0], [3, 1], [3, 2]])
        for n in 0..<3 { cluster.link(n, 3) }
        cluster.cuts = []
        cluster.run(millis: 12_000)
        for n in 0..<4 { #expect(!cluster.mayAllow(n)) }
    }

    @Test("any bytes are refused or read back as they were")
    func bytes() {
        var cluster = trio()
        var good: [UInt8] = []
        cluster.goBack().encode(into: &good)
        var chance = SplitMix(seed: 1)
        var readCount = 0
        for _ in 0..<2_000 {
            var bytes = good
            bytes[Int(chance.next() % UInt64(good.count))] = UInt8(chance.next() % 256)
            var (cursor, again) = (ByteCursor(), [UInt8]())
            do { try Testimony(bytes.span, at: &cursor).encode(into: &again) } catch { continue }
            #expect(again == Array(bytes.prefix(cursor.offset)))
            readCount += 1
        }
        #expect((1..<2_000).contains(readCount))
    }
}

@Suite("A machine that has lost time")
struct PeerClocksTests {
    private let second: UInt64 = 1_000_000_000
    private let peer = Assembly.life(1, 1)

    /// The peer's clock is 900 s ahead, and was heard at 100 s.
    private var clocks: PeerClocks {
        var clocks = PeerClocks()
        clocks.linked(peer, nowNanos: 99 * second)
        _ = clocks.heard(
            1_000 * second,
            heardNanos: 99 * second,
            from: peer.node,
            nowNanos: 100 * second
        )
        return clocks
    }

    private func lost(own: UInt64, theirs: UInt64, life: Origin?) -> UInt64? {
        var clocks = self.clocks
        if let life { clocks.linked(life, nowNanos: own * second) }
        return clocks.heard(theirs * second, heardNanos: 0, from: peer.node, nowNanos: own * second)
            .map { $0 / second }
    }

    @Test("the first word of a link tells it, from ten seconds on")
    func found() {
        #expect(lost(own: 101, theirs: 1_601, life: peer) == 598)
        #expect(lost(own: 101, theirs: 1_013, life: peer) == 10)
        #expect(lost(own: 101, theirs: 1_011, life: peer) == nil)
    }

    @Test("neither a late word, nor a day apart, nor a peer's reboot or pause is lost time")
    func innocent() {
        #expect(lost(own: 700, theirs: 1_001, life: peer) == nil)
        #expect(lost(own: 100 + 86_400, theirs: 1_000 + 88_000, life: peer) == nil)
        #expect(lost(own: 101, theirs: 900_000, life: Assembly.life(1, 2)) == nil)
        #expect(lost(own: 101, theirs: 1_601, life: nil) == nil, "its link stands")
    }
}
