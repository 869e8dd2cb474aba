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

    @Test("without time there is none")
    func off() { #expect(Vigil(micros: 0) == nil) }
}
