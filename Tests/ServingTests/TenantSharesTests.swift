// Who gets how much of a loop.

import Suppression
import Testing
import Wire

@testable import Imports
@testable import Servers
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

    @Test("each owner of shadows gets half of the queue that is left")
    func shadows() {
        var room = ComparisonRoom()
        let owners: [String] = ["a", "b", "c"]
        let counts = owners.map { owner in (0..<20).count { _ in room.take(1 << 20, for: owner) } }
        #expect(counts == [16, 8, 4])
        for (owner, count) in zip(owners, counts) { room.free(count << 20, of: owner) }
        #expect(room.takenBytes == 0)
    }

    @Test("a full table of tracked keys forgets only the tenant that keeps most")
    func trackedKeys() throws {
        func person(_ number: UInt64) -> Person {
            Person(tenant: number < 3 ? b : a, recipient: Recipient(high: number, low: 0))
        }
        let seats = [0, 1].map { RESPSeat(Exchange(slot: $0, generation: 1, request: 1)) }
        var tracked = Tracked()
        tracked.capacity = 10
        let (words, bytes): ([RESPWord], [UInt8]) = ([], [])
        let parsed = RESPTracking(words.span, bytes.span)
        let tracking = try #require(parsed)
        tracked.begin(tracking, seats[0], of: a)
        tracked.begin(tracking, seats[1], of: b)
        let noted = (0..<12 as Range<UInt64>).count {
            tracked.note(person($0), [1], seats[$0 < 3 ? 1 : 0])
        }
        let cleared = tracked.takeLargest()
        let again = (20..<40 as Range<UInt64>).count { tracked.note(person($0), [1], seats[0]) }
        let kept = tracked.take((0..<10).map(person))
        #expect(noted == 10 && cleared == [seats[0]] && again == 7)
        #expect(kept == [seats[1]: [[1], [1], [1]]])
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
