// Who gets how much of a loop.

import Suppression
import Testing

@testable import Imports
@testable import WorkerCore

private let (a, b, c) = (TenantID(raw: 1), TenantID(raw: 2), TenantID(raw: 3))

private final class Work: TakesTurns {
    let tenant: TenantID
    var isWaiting = false
    var lastTurn: UInt64 = 0

    init(_ tenant: TenantID) { self.tenant = tenant }
}

@Suite struct TenantSharesTests {
    @Test("thirty answers of one tenant go by turns, and one of another's is in every turn")
    func turns() {
        let many = (0..<30).map { _ in Work(a) }
        let single = Work(b)
        let idle = Work(c)
        idle.isWaiting = true
        let all = many as [any TakesTurns] + [single, idle]
        for turn in 1...60 as ClosedRange<UInt64> {
            let those = chosen(from: all)
            #expect(Set(those.map(\.tenant)) == [a, b])
            #expect(those.count == 2)
            for one in those { one.lastTurn = turn }
        }
        #expect(single.lastTurn == 60)
        #expect(many.allSatisfy { $0.lastTurn > 30 })
    }

    @Test("alone a tenant gets half of the places, and there is one left for whoever comes next")
    func places() {
        let places = TenantPlaces(count: 32)
        var takers: [TenantID] = []
        func fill(_ tenant: TenantID) -> Int {
            var count = 0
            while places.hasRoom(for: tenant, takers: takers) {
                takers.append(tenant)
                count += 1
            }
            return count
        }
        #expect(fill(a) == 16)
        #expect(fill(b) == 8)
        #expect(fill(c) == 4)
        #expect(fill(a) == 0)
        #expect(places.hasRoom(for: TenantID(raw: 4), takers: takers))
    }

    @Test("each tenant reads the same number of rows in a turn, however many lists it has")
    func rows() {
        var budget = RowBudget(rows: 512)
        #expect(budget.left(a) == 512)
        budget.begin(tenantsCount: 2)
        budget.take(200, of: a)
        #expect(budget.left(a) == 56)
        #expect(budget.left(b) == 256)
        budget.end(a)
        #expect(budget.left(a) == 0)
        budget.take(300, of: b)
        #expect(budget.left(b) == 0)
        budget.begin(tenantsCount: 1)
        #expect(budget.left(b) == 512)
        budget.begin(tenantsCount: 0)
        #expect(budget.left(c) == 512)
    }
}
