// Staying awake is given up where it does not pay, and taken up again where it does.

import Testing

@testable import EventLoop

@Suite struct VigilTests {
    /// How many of some waits are spent awake.
    private func awake(_ record: inout VigilRecord, of count: Int, pays: (Int) -> Bool) -> Int {
        (0..<count).count { nth in
            guard record.takesNext() else { return false }
            record.note(hasPaid: pays(nth))
            return true
        }
    }

    @Test("in vain, it soon tries one wait of 128; it is back after one that pays")
    func backsOff() {
        var record = VigilRecord()
        #expect(awake(&record, of: 255, pays: { _ in false }) == 8)
        #expect(awake(&record, of: 1_280, pays: { _ in false }) == 10)
        #expect(awake(&record, of: 1_000, pays: { _ in true }) == 1_000)
    }

    @Test("a slow flush among quick ones costs no wait")
    func outliers() {
        var record = VigilRecord()
        #expect(awake(&record, of: 1_000, pays: { $0 % 10 > 0 }) == 1_000)
    }

    @Test("only writes that closely follow each other are back to back")
    func pace() {
        var (pace, now) = (WritePace(micros: 1_000), UInt64(0))
        func isBackToBack(after count: Int, gapsOf micros: UInt64, isOwn: Bool = true) -> Bool {
            for _ in 0..<count {
                pace.noteIdle(at: now)
                now += micros * 1_000
                pace.noteIdle(at: now)  // another turn of the loop does not restart the gap
                pace.noteWrite(isOwn: isOwn, at: now)
            }
            return pace.isBackToBack
        }
        let found: [Bool] = [
            isBackToBack(after: 100, gapsOf: 600), isBackToBack(after: 2, gapsOf: 150),
            isBackToBack(after: 6, gapsOf: 150), isBackToBack(after: 1, gapsOf: 50_000),
            isBackToBack(after: 100, gapsOf: 600, isOwn: false),
            isBackToBack(after: 4, gapsOf: 1_500, isOwn: false),
        ]
        #expect(found == [false, false, true, true, true, false])
    }

    @Test("without time there is none")
    func off() { #expect(Vigil(micros: 0) == nil) }
}
