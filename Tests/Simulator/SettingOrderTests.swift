// One admin changes a setting at three voters and a replica, which lag, freeze and are cut off.

import Suppression
import Testing

@testable import Cluster

private let name: [UInt8] = Array("secret/x".utf8)

/// The commands of one seed; time is in milliseconds, and also serves as the lease clock.
private struct Commands {
    private typealias Write = (generation: UInt64, tie: UInt64, command: Int)
    private var order: SettingOrder = SettingOrder()
    private var chance: SplitMix
    private var disks: [Write] = Array(repeating: (0, 0, -1), count: 4)
    private var leases: [UInt64?] = [nil, nil, nil, nil]
    private var skews: [UInt64] = []
    private var now: UInt64 = 1_800_000_000_000
    private var cut: Int?

    init(seed: UInt64, bug: SettingOrder.Bug?) {
        chance = SplitMix(seed: seed)
        order.bug = bug
        for _ in 0..<4 { skews.append(UInt64(chance.below(1_900))) }
    }

    private mutating func copy(_ from: Int, to: Int) {
        if disks[from] > disks[to] { disks[to] = disks[from] }
    }

    mutating func violation() -> String? {
        for command in 0..<30 {
            now += [10, 10, 1_000, 100_000][chance.below(4)]
            if chance.below(4) == 0 { cut = [nil, 0, 1, 2, 3][chance.below(5)] }
            if let fault = run(command) { return fault }
        }
        return nil
    }

    private mutating func run(_ command: Int) -> String? {
        let (node, requested): (Int, UInt64) = (chance.below(4), now)
        let (isUrgent, isAbandoned): (Bool, Bool) = (chance.below(4) == 0, chance.below(8) == 0)
        let majority = (0..<3).filter { $0 != cut }.shuffled(using: &chance).prefix(2)
        func step(isLate: Bool) -> SettingOrder.Step {
            order.step(
                requestedNanos: requested,
                provenNanos: leases[node],
                isLate: isLate,
                isUrgent: isUrgent,
                isAbandoned: isAbandoned
            )
        }
        if step(isLate: false) == .wait, node != cut {
            for voter in majority { copy(voter, to: node) }
            leases[node] = now
        }
        if step(isLate: false) == .wait { now += 2_500 }
        if step(isLate: true) == .refuse { return isUrgent ? "a removal was dropped" : nil }
        if isAbandoned, !isUrgent { return "an abandoned request replaced a later command" }
        let generation: UInt64? = order.generation(
            of: name,
            after: disks[node].generation,
            in: Eras(),
            nowMillis: now + skews[node]
        )
        let write: Write = (generation ?? 0, chance.next(), command)
        if write > disks[node] { disks[node] = write }
        if cut == nil, chance.below(5) == 0 { cut = node }
        guard node != cut else {
            now += 2_000
            return nil
        }
        for voter in majority { copy(node, to: voter) }
        return disks.max { $0 < $1 }?.command == command ? nil : "command \(command) was overturned"
    }
}

@Suite struct SettingOrderTests {
    private func firstViolation(_ bug: SettingOrder.Bug?) -> String? {
        for seed in 0..<UInt64(2_000) {
            var commands: Commands = Commands(seed: seed, bug: bug)
            if let violation = commands.violation() { return "seed \(seed): \(violation)" }
        }
        return nil
    }

    @Test("an acknowledged command stands")
    func stands() { #expect(firstViolation(nil) == nil) }

    @Test("each seeded bug is found", arguments: SettingOrder.Bug.allCases)
    func seeded(bug: SettingOrder.Bug) { #expect(firstViolation(bug) != nil) }

    @Test("the clock counts from the last restore, and never for a function")
    func generations() {
        let era: Era = Era(number: 1_800_000_000)
        var eras: Eras = Eras()
        func next(_ name: [UInt8], at millis: UInt64) -> UInt64? {
            SettingOrder().generation(of: name, after: 4, in: eras, nowMillis: millis)
        }
        #expect(next(name, at: 900) == 900)
        #expect(next(Setting.votersName, at: 900) == 5)
        eras.learn(.era(era, wholeMillis: 0))
        #expect(next(name, at: 1_800_000_000_900) == era.base + 900)
        #expect(next(name, at: 900) == era.base + 1)
        #expect(next(Array("function/x".utf8), at: 1_800_000_000_900) == 5)
    }
}
