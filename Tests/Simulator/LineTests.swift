// A replica behind a thin line, after it or the voters have missed a megabyte of writes.
//
// `QUELL_LINE_SEEDS=FIRST:COUNT` chooses the worlds. The seed decides who catches up, and whether
// nodes also fail and the line resets meanwhile. The ledger's invariants hold throughout.

import Foundation
import Suppression
import Testing

@testable import Cluster

/// One world with three voters and a replica behind a line.
struct LineStory {
    private enum Kind: CaseIterable { case replicaReturns, votersPull, replicaJoins, bothPull }

    private static let settingsCount: Int = 64
    private static let settingBytes: Int = 16_000
    private static let clicksPerSetting: Int = 4

    private let world: World
    private let line: ThinLine
    private let kind: Kind
    private let hasFaults: Bool
    /// The writes that one side of the line has missed.
    private var backlog: HeldSet = HeldSet()

    private var voters: ArraySlice<Shell> { world.shells.prefix(line.site) }

    /// Plays a seed, and returns the promise that it breaks.
    static func violation(seed: UInt64, bug: SeededBugs.Bug? = nil) -> String? {
        var story: LineStory = LineStory(seed: seed, bug: bug)
        story.writeWhileCut()
        story.catchUp()
        story.world.line = nil
        if story.world.ledger.violation == nil { story.world.heal() }
        return story.world.ledger.violation.map {
            "line seed \(seed): \($0)\n  (\(story.kind), \(story.line); \(story.world.swarm))"
        }
    }

    /// Plays a seed, and returns how many copies of the backlog the line's pages have carried.
    static func copiesCount(seed: UInt64) -> Double {
        var story: LineStory = LineStory(seed: seed, bug: nil)
        story.writeWhileCut()
        story.catchUp()
        return Double(story.line.pageBytes) / Double(settingsCount * settingBytes)
    }

    private init(seed: UInt64, bug: SeededBugs.Bug?) {
        kind = Kind.allCases[Int(seed % 4)]
        hasFaults = seed / 4 % 2 == 1
        var swarm: Swarm = Swarm(seed: seed, Trim(), bug: nil)
        let ofDisks: [Fault] = [.wipe, .restore, .rollback, .siege]
        swarm.faults.removeAll(where: ofDisks.contains)
        (swarm.votersCount, swarm.edgesCount, swarm.cachesCount) = (3, 1, 0)
        (swarm.holderFaults, swarm.stops, swarm.undoes) = ([], nil, false)
        (swarm.commandMillis, swarm.damageMillis) = (0, 0)
        (swarm.comparesOnly, swarm.corrupts) = (false, false)
        (swarm.writeMillis, swarm.checkMillis, swarm.faultMillis) = (400, 100, 2_000)
        (swarm.boundMillis, swarm.delayMicros) = (5_000, min(swarm.delayMicros, 5_000))
        if !hasFaults { swarm.lossThousandths = 0 }
        swarm.repairMillis = kind == .replicaJoins || seed % 3 == 0 ? 10_000 : 0
        swarm.lateMillis = kind == .replicaJoins ? 4_000 : 0
        swarm.bounds = Bounds()
        swarm.bugs = bug.map { [$0] } ?? []
        world = World(seed: seed, swarm)
        world.isCalm = true
        line = ThinLine(site: 3, seed: seed, resets: hasFaults)
    }

    private func run(millis: UInt64) { world.run(until: world.now + millis * millisecond) }

    private func setCut(_ isCut: Bool) {
        for voter in voters {
            world.cuts[voter.index][line.site] = isCut
            world.cuts[line.site][voter.index] = isCut
            if isCut { world.reset(voter.index, line.site) }
        }
    }

    private mutating func writeWhileCut() {
        run(millis: 2_000)
        setCut(true)
        run(millis: 100)
        let site: Shell = world.shells[line.site]
        for number in 0..<Self.settingsCount {
            let isAtSite: Bool = kind == .votersPull || kind == .bothPull && number % 2 == 0
            let shell: Shell = isAtSite ? site : world.shells[number % 3]
            let setting: Register = Register(
                name: [108, UInt8(number)],
                generation: 1,
                final: false,
                value: Array(repeating: 1, count: Self.settingBytes),
                author: [1],
                signature: [2]
            )
            world.request(shell, [.register(setting)], .strict)
            for click in 0..<Self.clicksPerSetting {
                let key: MarkKey = world.key(1_000 + number * Self.clicksPerSetting + click)
                world.request(shell, [.stated(key, source: .oneClick)], .available)
            }
            run(millis: 2)
        }
        run(millis: 3_000)
        for shell in world.shells { backlog.formUnion(shell.disk.truth.held) }
    }

    /// Every node must hold the backlog within three times what the line needs for it.
    private func catchUp() {
        world.install(line)
        setCut(false)
        if hasFaults {
            world.isCalm = false
            run(millis: 20_000)
            world.isCalm = true
        }
        let bytes: Int = Self.settingsCount * Self.settingBytes
        let copyMillis: UInt64 =
            UInt64(1_000 * bytes / line.bytesPerSecond)
            + UInt64(bytes / 1_400 * line.lossThousandths / 1_000 + 10) * line.roundTripMillis
        // Resets also cost the pages that they cut, and a fault can last for 10 s.
        let millis: UInt64 = hasFaults ? 10 * copyMillis + 10_000 : 3 * copyMillis
        let end: UInt64 = world.now + millis * millisecond
        while world.ledger.violation == nil, let late: Shell = world.shells.first(where: isBehind) {
            guard world.now < end else {
                return world.ledger.fail("line: \(late.name) is behind after \(millis) ms")
            }
            run(millis: 250)
            if !hasFaults { checkLeases() }
        }
        // Voters whose pages arrive at the same moment never overtake each other.
        let pullsUp: Bool = kind == .votersPull || kind == .bothPull
        let most: Int = bytes * 11 / 10 * (pullsUp ? voters.count : 1)
        if !hasFaults, line.pageBytes > most {
            world.ledger.fail("line: it carried \(line.pageBytes) bytes of pages, not \(most)")
        }
    }

    private func isBehind(_ shell: Shell) -> Bool {
        guard let core: Core = shell.core else { return true }
        return core.isJoining || !core.held.isSuperset(of: backlog)
    }

    /// A voter that pulls over the line must stay in contact with the others.
    private func checkLeases() {
        for voter in voters
        where voter.core?.lease.isInContact(now: voter.instant(world.now).bootNanos) != true {
            world.ledger.fail("line: \(voter.name) has lost its lease")
        }
    }
}

@Suite struct LineTests {
    @Test("every connected node catches up over a thin line")
    func catchesUp() {
        let wanted: [UInt64] = (ProcessInfo.processInfo.environment["QUELL_LINE_SEEDS"] ?? "0:24")
            .split(separator: ":").compactMap { UInt64($0) }
        for seed in wanted[0]..<wanted[0] + wanted[1] {
            if let violation: String = LineStory.violation(seed: seed) {
                Issue.record("\(violation)")
            }
        }
    }

    @Test("three voters that pull from one site share most of its pages")
    func votersShare() {
        // All three ask for the first of four pages, which alone makes 1.5 copies.
        let seeds: [UInt64] = [1, 9, 17, 25, 33]
        let copies: [Double] = seeds.map(LineStory.copiesCount).sorted()
        #expect(copies[copies.count / 2] < 2)
    }

    @Test(
        "each seeded bug is found",
        arguments: [
            (SeededBugs.Bug.slowPageDiscarded, "is behind"), (.interruptedPullHoldsAll, "held:"),
        ]
    )
    func seeded(bug: SeededBugs.Bug, symptom: String) {
        let isFound: Bool = (UInt64(0)..<4).contains { seed in
            LineStory.violation(seed: seed, bug: bug)?.contains(symptom) == true
        }
        #expect(isFound)
    }
}
