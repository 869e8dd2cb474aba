// Whose instance a full budget drops.

import Testing

@testable import FunctionHost

@Suite struct InstanceBudgetTests {
    @Test("a tenant that keeps making instances takes half of a full budget")
    func half() {
        var owners = Array(1...128)
        for _ in 0..<10_000 { owners[InstanceBudget.placeToFree(for: 0, among: owners)] = 0 }
        #expect(owners.count { $0 == 0 } == 64)
    }
}
