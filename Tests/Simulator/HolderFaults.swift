// What breaks at the nodes that cache nodes ask, in worlds where only the age of a lease can tell.
//
// A holder that has lost all other nodes goes on answering, by a lease that grows old: that is well
// until S, and then not a moment longer. Sometimes its disk is gone before anybody hears of it. A
// virtual machine that was paused does not know that time went by, unlike a stopped process.

import Suppression

@testable import Cluster

extension World {
    private static let firstHolderFault = 2_000_000

    /// How much younger than it is a lease may look once a holder's machine stood still: two trips.
    var unseenNanos: UInt64 {
        shells.contains { $0.standsUntil > 0 } ? 150 * millisecond : 0
    }

    /// One misfortune of a holder, and the next one scheduled.
    func breakHolder() {
        guard !isHealing else { return }
        let number = Self.firstHolderFault + nextHolderFault
        nextHolderFault += 1
        var dice = Dice(seed: seed, .holderFault, number)
        let next = now + dice.within(200...(3 * swarm.boundMillis)) * millisecond
        timeline.at(next, .cache(.holderFault))
        let fault = dice.one(of: swarm.holderFaults)
        let shell = shells[dice.below(shells.count)]
        let millis = dice.within(swarm.boundMillis / 2...(2 * swarm.boundMillis))
        let losesDisk = dice.thousandths(300)
        guard trim.hasFault(number, fault), shell.isUp, now >= shell.pausedUntil else { return }
        outcome.faults[fault, default: 0] += 1
        outcome.faultNumbers.append(number)
        let end = now + millis * millisecond
        if fault == .standStill {
            shell.pausedUntil = end
            shell.stand(from: now, until: end)
            return timeline.at(end, .resume(shell.index))
        }
        for other in shells where other !== shell {
            for (from, to) in [(shell.index, other.index), (other.index, shell.index)] {
                cuts[from][to] = true
                timeline.at(end, .mend(from: from, to: to))
            }
            reset(shell.index, other.index)
        }
        if losesDisk { timeline.at(end - 1, .strike(shell.index)) }
    }
}
