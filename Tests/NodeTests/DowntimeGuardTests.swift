// How long nobody watched, and who must look before anybody is allowed again.

import Cluster
import Storage
import Testing

@testable import Node

private let minute: UInt64 = 60_000
private let start: UInt64 = 1_700_000_000_000

private func watch(after: UInt64, holds: Bool = true) -> DowntimeGuard {
    let last = LifeNote(wallMillis: start, wholeMillis: start - minute)
    return DowntimeGuard(last: last, nowMillis: start + after, holds: holds)
}

private func instant(_ seconds: UInt64) -> Instant {
    Instant(bootNanos: seconds * 1_000_000_000, wallMillis: start + seconds * 1_000)
}

@Suite struct DowntimeGuardTests {
    @Test("a restart is no absence; ten minutes are, and a clock before the last note")
    func absence() {
        #expect(!watch(after: 9 * minute).wasOff)
        #expect(watch(after: 11 * minute).wasOff)
        #expect(watch(after: 11 * minute).offMillis == 11 * minute)
        let last = LifeNote(wallMillis: start, wholeMillis: 0)
        let early = DowntimeGuard(last: last, nowMillis: start - minute, holds: true)
        #expect(early.wasOff && early.isHeld)
        #expect(!DowntimeGuard(last: nil, nowMillis: start, holds: true).wasOff)
    }

    @Test("held only where it is configured, until that very absence is accepted")
    func hold() {
        #expect(!watch(after: 11 * minute, holds: false).isHeld)
        var held = watch(after: 11 * minute)
        #expect(held.isHeld)
        var eras = Eras()
        let old = Era(number: UInt32((start - minute) / 1_000))
        eras.learn(.era(old, wholeMillis: 0))
        eras.learn(.accept(old))
        held.learn(eras)
        #expect(held.isHeld, "accepted before the disks were put back")
        let new = Era(number: UInt32((start + 12 * minute) / 1_000))
        eras.learn(.era(new, wholeMillis: 0))
        held.learn(eras)
        #expect(held.isHeld)
        eras.learn(.accept(new))
        held.learn(eras)
        #expect(!held.isHeld)
    }

    @Test("a note waits until the state has what it vouches for, and a held life writes none")
    func notes() {
        var life = watch(after: 0)
        func note(_ at: UInt64, _ checkpointed: UInt64) -> LifeNote? {
            life.note(
                now: instant(at),
                provenMillis: start + at * 1_000,
                persisted: 7,
                checkpointed: checkpointed
            )
        }
        #expect(note(20, 6) == nil)
        #expect(note(21, 6) == nil)
        let written = note(22, 7)
        #expect(written == LifeNote(wallMillis: start + 22_000, wholeMillis: start + 20_000))
        #expect(note(23, 7) == nil, "every ten seconds")
        life = watch(after: 11 * minute)
        #expect(note(40, 7) == nil)
        #expect(note(41, 7) == nil)
    }

    @Test("since when opt-outs may be missing outlives restarts, until it is accepted")
    func dark() {
        #expect(watch(after: 9 * minute).dark == nil, "a restart hides nothing, and knows nothing")
        var life = watch(after: 180 * minute, holds: false)
        let dark = DarkTime(wholeMillis: start - minute, endedMillis: start + 180 * minute)
        #expect(life.dark == dark)
        func next(after: UInt64) -> DowntimeGuard {
            let seconds = after * 60
            let proven = start + after * minute
            for through in [UInt64(6), 7] {
                let note = life.note(
                    now: instant(seconds),
                    provenMillis: proven,
                    persisted: 7,
                    checkpointed: through
                )
                guard let note else { continue }
                let now = note.wallMillis + minute
                return DowntimeGuard(last: note, nowMillis: now, holds: false)
            }
            return life
        }
        life = next(after: 190)
        #expect(!life.wasOff && life.dark == dark)
        var eras = Eras()
        let era = Era(number: UInt32((start + 200 * minute) / 1_000))
        eras.learn(.era(era, wholeMillis: dark.wholeMillis))
        life.learn(eras)
        #expect(life.dark == dark, "held, and not accepted")
        eras.learn(.accept(era))
        life.learn(eras)
        #expect(life.dark == nil)
        #expect(next(after: 210).dark == nil)
    }
}
