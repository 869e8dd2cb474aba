// Stories of one function and its senders; time is a number.

import Suppression
import Testing

private let second: UInt64 = 1_000_000_000
/// Who sends what makes the function trap, and who does not.
private let (bad, good, other): (UInt64, UInt64, UInt64) = (7, 8, 9)

extension FairBreaker {
    /// A call that the function would fail or answer; false where it is not asked.
    fileprivate mutating func call(_ sender: UInt64, fails: Bool, now: UInt64) -> Bool {
        guard permits(sender, now: now) else { return false }
        if fails { failed(sender, now: now) } else { succeeded(sender, now: now) }
        return true
    }
}

@Suite struct FairBreakerTests {
    @Test("10,000 bad requests refuse their sender alone, whoever came first")
    func oneSender() {
        for offset in [0, 5] as [UInt64] {
            var breaker = FairBreaker()
            var asked = 0
            for n in 0..<10_000 as Range<UInt64> {
                let now = n * second / 100
                if breaker.call(bad, fails: true, now: now) { asked += 1 }
                #expect(!breaker.condemns(bad, isOnlyOne: false, now: now))
                if n >= offset {
                    let isAsked = breaker.call(good, fails: false, now: now)
                    #expect(isAsked)
                }
                let isNew = breaker.permits(1_000 + n, now: now)
                #expect(isNew)
            }
            // Three, then one each after 5, 10, 20 and 40 seconds.
            #expect(asked == 7)
        }
    }

    @Test("three senders in a row close the door to strangers, and not to whom it serves well")
    func everybody() {
        var breaker = FairBreaker()
        #expect(breaker.call(good, fails: false, now: 1) == true)
        for sender in 20..<23 as Range<UInt64> {
            #expect(breaker.call(sender, fails: true, now: 2) == true)
        }
        #expect(breaker.condemns(22, isOnlyOne: false, now: 2))
        let stranger = breaker.permits(other, now: 3)
        #expect(!stranger)
        let regular = breaker.permits(good, now: 3)
        #expect(regular)
        // Once it fails for them as well, they are strangers.
        breaker.failed(good, now: 4)
        let failing = breaker.permits(good, now: 5)
        #expect(!failing)
        let later = breaker.permits(other, now: 6 * second)
        #expect(later)
    }

    @Test("a version that has answered nobody else is broken when one sender says so")
    func alone() {
        var breaker = FairBreaker()
        for n in 0..<3 as Range<UInt64> {
            #expect(!breaker.condemns(bad, isOnlyOne: true, now: n))
            breaker.failed(bad, now: n)
        }
        #expect(breaker.condemns(bad, isOnlyOne: true, now: 3))
        #expect(!breaker.condemns(bad, isOnlyOne: false, now: 3))
    }

    @Test("two senders whose breakers are open condemn it, whoever else is content")
    func two() {
        var breaker = FairBreaker()
        for n in 0..<3 as Range<UInt64> {
            breaker.failed(bad, now: n)
            breaker.succeeded(good, now: n)
        }
        #expect(!breaker.condemns(bad, isOnlyOne: false, now: 3))
        for n in 3..<6 as Range<UInt64> {
            breaker.failed(other, now: n)
            breaker.succeeded(good, now: n)
        }
        #expect(breaker.condemns(other, isOnlyOne: false, now: 6))
        let isAsked = breaker.permits(good, now: 7)
        #expect(isAsked)
    }

    @Test("a sender who failed days ago and never came back speaks no more")
    func longAgo() {
        for (pause, isBroken) in [(59, true), (61, false), (200_000, false)] as [(UInt64, Bool)] {
            var breaker = FairBreaker()
            for n in 0..<3 as Range<UInt64> { breaker.failed(bad, now: n) }
            let later = pause * second
            for n in 0..<3 as Range<UInt64> {
                breaker.succeeded(good, now: later + n)
                breaker.failed(other, now: later + n)
            }
            #expect(breaker.condemns(other, isOnlyOne: false, now: later + 3) == isBroken)
        }
    }

    @Test("of a flood of senders the oldest are forgotten")
    func flood() {
        var breaker = FairBreaker()
        for sender in 1...1_000 as ClosedRange<UInt64> {
            for n in 0..<3 as Range<UInt64> { breaker.failed(sender, now: sender * 10 + n) }
        }
        let now: UInt64 = 10_010
        // Everybody's breaker is open; a good trial opens the door.
        let isClosed = !breaker.permits(2_000, now: now)
        #expect(isClosed)
        let later = 70 * second
        for sender in 2_000..<2_020 as Range<UInt64> {
            #expect(breaker.call(sender, fails: false, now: later) == true)
        }
        let first = breaker.permits(1, now: later)
        #expect(first)
    }
}
