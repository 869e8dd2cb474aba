// A majority is gone, one voter goes on, and the others come back in every order that chance finds.
//
// Two opt-outs stand for all: X, which only the others have acknowledged, and Y, which the one that
// went on has. From then on nobody who may allow lacks Y; and once all are linked, everybody has
// both. The rules are those of the machines, and so is what happens when one is left out.

import Suppression
import Testing

@testable import Cluster

/// One walk.
private struct LossWalk {
    private var cluster = Assembly(3, voters: 3)
    private var chance: SplitMix
    /// Whether each was off for long, or has not woken since.
    private var isDark = [false, false, false]
    private var lives: [UInt32] = [1, 1, 1]
    private var steps = ""

    init(seed: UInt64, bugs: SeededBugs) {
        chance = SplitMix(seed: seed)
        cluster.bugs = bugs
        cluster.run(millis: 1_000)
    }

    private mutating func below(_ count: UInt64) -> Int { Int(chance.next() % count) }

    private mutating func stop(_ n: Int) {
        // Whoever has woken notes that it lives.
        isDark[n] = cluster.members[n].core.isDark
        cluster.stop(n)
        steps += " -\(n)"
    }

    private mutating func start(_ n: Int) {
        lives[n] += 1
        cluster.start(n, counter: lives[n], dark: isDark[n])
        steps += isDark[n] ? " +\(n)dark" : " +\(n)"
        for other in 0..<3 where cluster.cuts.contains([n, other]) { unlink(n, other) }
    }

    private mutating func unlink(_ a: Int, _ b: Int) {
        cluster.step(a, .unlinked(cluster.members[b].own.node))
        cluster.step(b, .unlinked(cluster.members[a].own.node))
    }

    private mutating func cut(_ a: Int, _ b: Int) {
        cluster.cuts.formUnion([[a, b], [b, a]])
        unlink(a, b)
        steps += " \(a)/\(b)"
    }

    private mutating func heal(_ a: Int, _ b: Int) {
        cluster.cuts.subtract([[a, b], [b, a]])
        cluster.link(a, b)
        steps += " \(a)=\(b)"
    }

    /// What is wrong; nil for nothing.
    mutating func run() throws -> String? {
        stop(0)
        cluster.write(1, 1, optOut(1))
        cluster.run(millis: 500)
        let x = cluster.members[1].core.held
        for n in 1..<3 {
            stop(n)
            isDark[n] = true  // for `dark_after`, which `recover` waits for
        }
        start(0)
        cluster.run(millis: 500)
        let own = try #require(cluster.candidates.first)
        cluster.write(0, 2, forced(.alone(own, in: Era(number: 1_700_000_000))))
        cluster.run(millis: 500)
        cluster.write(0, 3, optOut(2))
        cluster.run(millis: 500)
        guard cluster.members[0].acknowledged.contains(Ticket(raw: 3)) else { return "no Y" }
        let y = cluster.members[0].core.held
        if below(2) == 0 { for n in 1..<3 { cut(0, n) } }
        for _ in 0..<12 {
            step()
            cluster.run(millis: 100 * (1 + below(12)))
            for n in 0..<3 where cluster.mayAllow(n) {
                guard cluster.members[n].core.held.isSuperset(of: y) else {
                    return "n\(n + 1) allows whom n1 has acknowledged:\(steps)"
                }
            }
        }
        for n in 0..<3 where !cluster.members[n].isUp { start(n) }
        for (a, b) in [(0, 1), (0, 2), (1, 2)] { heal(a, b) }
        cluster.run(millis: 8_000)
        for n in 0..<3 {
            let held = cluster.members[n].core.held
            guard cluster.mayAllow(n), held.isSuperset(of: x), held.isSuperset(of: y) else {
                return "n\(n + 1) does not get back:\(steps)"
            }
        }
        return nil
    }

    private mutating func step() {
        let n = below(3)
        let other = (n + 1 + below(2)) % 3
        switch below(4) {
        case 0...1: if cluster.members[n].isUp { stop(n) } else { start(n) }
        case 2: cut(n, other)
        default: if cluster.cuts.contains([n, other]) { heal(n, other) }
        }
    }
}

@Suite("A majority is gone for good, and comes back")
struct LostMajorityTests {
    @Test("whoever comes back is merged and never believed")
    func holds() throws {
        for seed in 0..<60 as Range<UInt64> {
            var walk = LossWalk(seed: seed, bugs: SeededBugs())
            if let wrong = try walk.run() { Issue.record("seed \(seed): \(wrong)") }
        }
    }

    @Test("a minority that is believed when it returns is found")
    func believed() throws {
        for seed in 0..<60 as Range<UInt64> {
            var walk = LossWalk(seed: seed, bugs: SeededBugs([.darkBelieved]))
            if let wrong = try walk.run(), wrong.contains("allows whom") { return }
        }
        Issue.record("not found")
    }
}
