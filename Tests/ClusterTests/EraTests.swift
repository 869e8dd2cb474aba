// A restored cluster is closed until somebody accepts that very restore.

import Suppression
import Testing

@testable import Cluster

private func eras(_ settings: Setting...) -> Eras {
    var eras = Eras()
    for setting in settings { eras.learn(setting) }
    return eras
}

private func register(generation: UInt64) -> Register {
    Register(
        name: Array("key/1/worker".utf8),
        generation: generation,
        final: false,
        value: [],
        author: [],
        signature: []
    )
}

@Suite struct EraTests {
    private let first = Era(number: 1_000)
    private let second = Era(number: 2_000)

    @Test("an era is closed until it is accepted, and an older acceptance opens no later one")
    func acceptance() {
        #expect(eras().closed == nil)
        #expect(eras(.era(first, wholeMillis: 7)).closed == first)
        #expect(eras(.accept(first), .era(first, wholeMillis: 7)).closed == nil)
        let again = eras(
            .era(second, wholeMillis: 9),
            .era(first, wholeMillis: 7),
            .accept(first)
        )
        #expect(again.closed == second)
        #expect(again.latest?.wholeMillis == 9)
        #expect(again.lastAccepted == first)
        #expect(eras(.accept(second)).lastAccepted == nil, "nobody has opened it")
    }

    @Test("a new era comes after every one that is known, also where the clock is behind")
    func numbers() {
        #expect(Era(after: [], nowMillis: 5_000)?.number == 5)
        #expect(Era(after: [second, first], nowMillis: 5_000)?.number == 2_001)
        #expect(Era(after: [Era(number: .max - 1)], nowMillis: 5_000) == nil)
        #expect(Era(after: [], nowMillis: .max) == nil)
    }

    @Test("what came with the copy sleeps while the era is closed, and is beaten by what is new")
    func generations() {
        let closed = eras(.era(first, wholeMillis: 7))
        #expect(closed.isAsleep(register(generation: 9)))
        #expect(closed.isAsleep(register(generation: first.base)))
        #expect(!closed.isAsleep(register(generation: first.base + 1)))
        let open = eras(.era(first, wholeMillis: 7), .accept(first))
        #expect(!open.isAsleep(register(generation: 9)))
        let old = register(generation: Limits.unsignedGenerationsEnd - 1)
        #expect(register(generation: open.base + 1).wins(over: old))
    }

    @Test("the settings of an era read back from their registers")
    func settings() throws {
        let settings: [Setting] = [
            .era(first, wholeMillis: 7), .accept(first),
            .backup(madeMillis: 8), .recovery(after: [2], key: [UInt8](repeating: 3, count: 64)),
        ]
        for setting in settings {
            let register = Register(
                name: setting.registerName,
                generation: 1,
                final: false,
                value: setting.value,
                author: [],
                signature: []
            )
            #expect(try Setting(register) == setting)
        }
    }
}
