// Which large batches a process with a memory limit admits.

import Foundation
import Synchronization
import Testing

@testable import Servers

private let mebibyte = 1 << 20

@Suite struct MemoryBudgetTests {
    private func budget(usedMiB: Int) -> MemoryBudget {
        MemoryBudget(limitBytes: 512 * mebibyte, trim: {}, usedBytes: { usedMiB * mebibyte })
    }

    private func admit(
        _ count: Int,
        ofMiB size: Int = 16,
        for tenant: UInt64 = 1,
        to budget: MemoryBudget
    ) -> [MemoryBudget.Reservation] {
        (0..<count).map { _ in MemoryBudget.Reservation(in: budget, for: tenant) }
            .filter { $0.grow(to: size * mebibyte) }
    }

    @Test("a burst stops short of the limit, and its memory is free again afterwards")
    func burst() {
        let budget = budget(usedMiB: 150)
        for _ in 0..<2 { #expect(admit(150, to: budget).count == 16) }
    }

    @Test("one tenant's burst leaves room for another tenant, and for usual batches")
    func headroom() {
        let budget = budget(usedMiB: 150)
        withExtendedLifetime(admit(150, to: budget)) {
            #expect(admit(5, for: 2, to: budget).count == 1)
            #expect(admit(20, ofMiB: 2, to: budget).count == 20)
        }
    }

    @Test("memory that a burst has freed is trimmed, and then counts as free")
    func trims() {
        let used = Atomic(150 * mebibyte)
        let trimmed = DispatchSemaphore(value: 0)
        let budget = MemoryBudget(
            limitBytes: 512 * mebibyte,
            trim: {
                used.store(150 * mebibyte, ordering: .relaxed)
                trimmed.signal()
            },
            usedBytes: { used.load(ordering: .relaxed) }
        )
        withExtendedLifetime(admit(16, to: budget)) {
            used.store(480 * mebibyte, ordering: .relaxed)
        }
        #expect(trimmed.wait(timeout: .now() + 300) == .success)
        #expect(admit(150, to: budget).count == 16)
    }

    @Test("a process that is at its limit still admits one batch")
    func alwaysOne() {
        let held = admit(5, to: budget(usedMiB: 600))
        #expect(held.count == 1 && held[0].grow(to: 100 * mebibyte))
    }
}
