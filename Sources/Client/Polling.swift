// The loop in which a command waits: one round at once, then one after each pause.
//
//     for _ in Polling(for: .seconds(5), every: .milliseconds(50)) {
//         if try isDone() { return }
//     }
//
// The last round begins after the deadline, so a slow round cannot make a command give up on an
// outdated result. The clock is monotonic, and stops while the machine is suspended.

internal import Foundation

/// The rounds of one wait.
///
/// Leave the loop with `break` or `return`; a `where` clause keeps waiting.
package struct Polling: Sequence, IteratorProtocol {
    /// The progress of the wait, measured whenever it is read.
    package struct Round {
        fileprivate let began: SuspendingClock.Instant = .now
        fileprivate let limit: Duration?
        /// The sum of the pauses so far, if only they count toward the limit.
        fileprivate var paused: Duration?

        /// The time since the wait began.
        package var elapsed: Duration { began.duration(to: .now) }
        /// Whether the deadline has passed.
        package var isLate: Bool { limit.map { (paused ?? elapsed) >= $0 } ?? false }
    }

    private var round: Round
    private let pause: Duration
    private var hasBegun: Bool = false
    private var isOver: Bool = false

    /// Starts the clock; without a `limit`, the rounds never end.
    package init(for limit: Duration? = nil, every pause: Duration) {
        round = Round(limit: limit)
        self.pause = pause
    }

    /// Counts only the pauses toward the limit, so that a distant or slow node gets as many rounds.
    package init(pausingFor limit: Duration, every pause: Duration) {
        round = Round(limit: limit, paused: Duration.zero)
        self.pause = pause
    }

    /// Pauses, except before the first round.
    package mutating func next() -> Round? {
        if isOver { return nil }
        if hasBegun {
            Thread.sleep(forTimeInterval: pause / Duration.seconds(1))
            if let paused = round.paused { round.paused = paused + pause }
        }
        hasBegun = true
        isOver = round.isLate
        return round
    }
}
