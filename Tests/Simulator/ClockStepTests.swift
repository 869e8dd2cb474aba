// Worlds in which nothing breaks, except that the time of day is set again and again.

import Testing

@testable import Cluster

/// The outcome of a world with three voters, a cache node and a slow network.
private func steppedWorld(seed: UInt64, timesOutByLeaseClock: Bool = false) -> Outcome {
    var swarm: Swarm = Swarm(seed: seed)
    (swarm.votersCount, swarm.edgesCount, swarm.cachesCount) = (3, 0, 1)
    (swarm.faults, swarm.holderFaults, swarm.faultMillis) = ([.clockJump], [], 100)
    (swarm.lossThousandths, swarm.reorders, swarm.delayMicros) = (0, false, 60_000)
    (swarm.commandMillis, swarm.repairMillis, swarm.damageMillis) = (0, 0, 0)
    (swarm.stops, swarm.bounds, swarm.cacheBounds) = (nil, Bounds(), CacheBounds())
    swarm.cacheBounds.stalenessNanos = swarm.boundMillis * millisecond
    (swarm.cacheWrites, swarm.cacheRoom, swarm.writeMillis) = (true, 1_000, 20)
    swarm.hasRunningClocks = true
    let world: World = World(seed: seed, swarm)
    for shell in world.shells { shell.clock.timesOutByLeaseClock = timesOutByLeaseClock }
    world.run(until: 4_000 * millisecond)
    var outcome: Outcome = world.outcome
    outcome.violation = world.ledger.violation
    return outcome
}

@Suite struct ClockStepTests {
    @Test("a step alone refuses no write, and answers none as local", arguments: 100..<106)
    func refusesNothing(seed: Int) {
        let outcome: Outcome = steppedWorld(seed: UInt64(seed))
        #expect(outcome.violation == nil && outcome.faults[.clockJump] != nil)
        #expect(outcome.reached[.answeredNotDurable] == nil)
        #expect(outcome.reached[.answeredLocal] == nil)
    }

    @Test("timeouts on the lease clock are found")
    func leaseClock() {
        let outcome: Outcome = steppedWorld(seed: 100, timesOutByLeaseClock: true)
        #expect(outcome.reached[.answeredNotDurable] != nil)
    }
}
