// The wait for a lease that is younger than a request.

import Cluster
import Testing

private let second: UInt64 = 1_000_000_000

/// The outcome at each step of a request that arrived at second 100.
private func outcomes(_ steps: [(asOf: UInt64?, now: UInt64)]) -> [LeaseWait.Outcome] {
    var wait = LeaseWait(askedNanos: 100 * second)
    return steps.map { step in
        let lease: Lease = step.asOf.map { Lease(asOfNanos: $0 * second, generation: 1) } ?? .void
        return wait.step(lease, now: RunningTime(nanos: step.now * second))
    }
}

@Suite struct LeaseWaitTests {
    @Test("a valid lease from before the request is not enough")
    func cutOff() {
        #expect(outcomes([(99, 100), (99, 102), (99, 103)]) == [.waiting, .waiting, .stale])
        #expect(outcomes([(nil, 100), (nil, 103)]) == [.waiting, .stale])
    }

    @Test("the wait continues while the node catches up")
    func catchingUp() {
        #expect(outcomes([(90, 102), (95, 104), (100, 106)]) == [.waiting, .waiting, .current])
    }

    @Test("a request waits for a renewal only if the lease has expired early, and not for long")
    func renewal() {
        func pending(_ looks: [(boot: UInt64, running: UInt64)]) -> [Bool] {
            var wait = RenewalWait()
            let lease: Lease = Lease(asOfNanos: 100 * second, generation: 1)
            return looks.map { look in
                let running: RunningTime = RunningTime(nanos: look.running * second)
                let now = Instant(bootNanos: look.boot * second, wallMillis: 0, running: running)
                return wait.isPending(lease, boundNanos: 60 * second, now: now)
            }
        }
        #expect(pending([(101, 1), (901, 1), (903, 3), (904, 4)]) == [false, true, true, false])
        #expect(pending([(159, 59), (161, 61)]) == [false, false])
        #expect(pending([(901, 1)]) == [false])
    }
}
