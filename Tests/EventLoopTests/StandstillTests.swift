// A machine that stood still with its clock, found by another clock.

import Testing

@testable import EventLoop

private let second: Int64 = 1_000_000_000

@Suite struct StandstillTests {
    private func fresh() -> Standstill { Standstill(aheadNanos: 5, driftNanos: second / 10) }

    @Test("a pause counts once") func pauseIsCountedOnce() {
        var clock = fresh()
        #expect(clock.read(aheadNanos: 600 * second) == UInt64(600 * second) - 5)
        #expect(clock.read(aheadNanos: 600 * second) == 0)
    }

    @Test("clocks of another speed are followed") func driftIsFollowed() {
        var clock = fresh()
        for step in 1...1_000 as ClosedRange<Int64> {
            #expect(clock.read(aheadNanos: step * second / 20) == 0)
        }
        for step in (1...1_000 as ClosedRange<Int64>).reversed() {
            #expect(clock.read(aheadNanos: step * second / 20) == 0)
        }
    }

    @Test("a clock that jumps back again and again is no witness")
    func clockThatJumpsBackAgainAndAgainIsNoWitness() {
        var clock = fresh()
        var lost: UInt64 = 0
        for _ in 0..<1_000 {
            lost += clock.read(aheadNanos: 10 * second)
            lost += clock.read(aheadNanos: 0)
        }
        #expect(lost <= UInt64(10 * second) * UInt64(Limits.clockSetbacks))
    }

    @Test("a clock beyond all numbers ends nothing") func nonsenseEndsNothing() {
        var clock = fresh()
        #expect(clock.read(aheadNanos: .max) == Limits.standstillNanos)
        #expect(clock.read(aheadNanos: .min) == 0)
        #expect(clock.read(aheadNanos: .max) == 0)
    }

    @Test("time goes on") func clockGoesOn() {
        let before = Clock.bootNanoseconds()
        let wall = Clock.wallMilliseconds()
        #expect(wall > 1_700_000_000_000)
        #expect(Clock.bootNanoseconds() >= before)
    }
}
