// A wait has a first round at once, and a last round after its deadline.

import Client
import Testing

struct PollingTests {
    @Test("a wait of no time has one round, and no pause before or after it")
    func once() {
        let rounds: Int = Array(Polling(for: .zero, every: .seconds(3_600))).count
        #expect(rounds == 1)
    }

    @Test("a round that outlasts the deadline is not the last")
    func slowRound() {
        var beganLate: [Bool] = []
        for round in Polling(for: .milliseconds(20), every: .zero) {
            beganLate.append(round.isLate)
            while !round.isLate { continue }
        }
        #expect(beganLate.last == true && beganLate.count <= 2)
    }

    @Test("slow rounds use up none of a limit on the pauses")
    func pauses() {
        var count: Int = 0
        for round in Polling(pausingFor: .milliseconds(5), every: .milliseconds(1)) {
            count += 1
            while round.elapsed < .milliseconds(10) { continue }
        }
        #expect(count == 6)
    }

    @Test("without a limit, rounds go on with a pause between them")
    func endless() {
        let rounds: [Polling.Round] = Array(Polling(every: .milliseconds(5)).prefix(4))
        #expect(rounds.count == 4 && !rounds[3].isLate)
        #expect(rounds[3].elapsed >= .milliseconds(10))
    }
}
