// How tenants share the room for consents that must wait.

import Suppression
import Testing

@testable import Node

@Suite struct EarlyConsentsTests {
    @Test("each tenant's consents take half of the room that is left")
    func shares() {
        var takers: [TenantID?] = []
        var counts: [Int] = []
        for tenant in [TenantID(raw: 1), TenantID(raw: 2), TenantID(raw: 3)] {
            for _ in 0..<600 where EarlyConsents.hasRoom(for: tenant, among: takers) {
                takers.append(tenant)
            }
            counts.append(takers.count)
        }
        #expect(counts == [256, 384, 448])
    }
}
