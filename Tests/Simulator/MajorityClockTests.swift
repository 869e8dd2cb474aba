// Random histories in which a minority of the voters, and any replica, has a wrong time of day.
//
// The product's `MajorityClock` runs on every node. Messages are lost and delayed, clocks step in
// both directions, and nodes restart. These histories share no random numbers with others.

import Suppression
import Testing

@testable import Cluster

private let second: UInt64 = 1_000 * millisecond
private let startMillis: Int64 = 1_700_000_000_000

/// The first promise that one history breaks.
private func violation(seed: UInt64, bug: MajorityClock.Bug?) -> String? {
    var dice: Dice = Dice(seed: seed)
    let votersCount: Int = dice.one(of: [3, 5])
    let count: Int = votersCount + dice.below(4)
    let ids: [NodeID] = (1...count).map { NodeID(raw: UInt64($0)) }
    let voters: [NodeID] = Array(ids.prefix(votersCount))
    let right: Set<Int> = Set(0...votersCount / 2)
    var fresh: MajorityClock = MajorityClock()
    fresh.bug = bug
    var clocks: [MajorityClock] = Array(repeating: fresh, count: count)
    var errors: [Int64] = (0..<count).map { _ in Int64(dice.below(1_000)) }
    var heard: [Set<Int>] = (0..<count).map { [$0] }
    for round in UInt64(100)..<400 {
        let (to, from): (Int, Int) = (dice.below(count), dice.below(count))
        if !right.contains(to), dice.thousandths(200) {
            errors[to] = dice.one(of: [0, 20_000, -20_000, 3_456_000_000, -3_456_000_000])
        }
        if dice.thousandths(20) { (clocks[to], heard[to]) = (fresh, [to]) }
        let boot: UInt64 = (round + UInt64(to) * 1_000) * second
        let real: Int64 = startMillis + Int64(round) * 1_000
        if from != to {
            let delayMillis: Int = dice.thousandths(200) ? 30_000 : dice.below(1_500)
            clocks[to].heard(
                wallMillis: UInt64(real + errors[from] - Int64(delayMillis)),
                from: ids[from],
                afterNanos: boot - UInt64(delayMillis) * millisecond - second,
                nowNanos: boot
            )
            if delayMillis < 1_500 { heard[to].insert(from) }
        }
        let now: Instant = Instant(bootNanos: boot, wallMillis: UInt64(real + errors[to]))
        let verdict = clocks[to].judge(voters: voters, own: ids[to], now: now)
        let isWrong: Bool = errors[to].magnitude > 5_000
        if let origin = verdict.originMillis {
            let followed: Int64 = origin + Int64(boot / millisecond)
            if (followed - real).magnitude > 5_000 { return "a node follows a wrong clock" }
        } else if heard[to].isSuperset(of: right) {
            return "a node has heard the majority and ignores it"
        } else if isWrong, !heard[to].isDisjoint(with: right), !verdict.isDisputed {
            return "a node would apply retention by a wrong clock"
        }
        if heard[to].isSuperset(of: right), isWrong != (verdict.offsetMillis != 0) {
            return "the metric names the wrong node"
        }
    }
    return nil
}

@Suite struct MajorityClockTests {
    private func firstViolation(_ bug: MajorityClock.Bug?) -> String? {
        for seed in UInt64(0)..<200 {
            if let found = violation(seed: seed, bug: bug) { return "seed \(seed): \(found)" }
        }
        return nil
    }

    @Test("every node follows the majority's clock")
    func majority() { #expect(firstViolation(nil) == nil) }

    @Test("each seeded bug is found", arguments: MajorityClock.Bug.allCases)
    func seeded(bug: MajorityClock.Bug) { #expect(firstViolation(bug) != nil) }

    @Test("dates rise after a small step back, and recover after a large one")
    func dates() {
        let last: HybridTime = HybridTime(raw: 1_000_000 << 16)
        #expect(last.nextDate(wallMillis: 940_000) > last)
        #expect(last.nextDate(wallMillis: 939_999).wallMillis == 939_999)
    }
}
