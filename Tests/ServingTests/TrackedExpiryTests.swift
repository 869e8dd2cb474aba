// A client that keeps a denial hears when the pause behind it ends.

import Suppression
import Testing

@testable import WorkerCore

@Suite struct TrackedExpiryTests {
    @Test("each person is due once, at their earliest expiry")
    func due() {
        let people = (1...2 as ClosedRange<UInt64>).map {
            Person(tenant: TenantID(raw: 1), recipient: Recipient(high: $0, low: 0))
        }
        var tracked = Tracked()
        for (person, seconds) in [(people[0], 10), (people[1], 20), (people[0], 30)] {
            let isNoted = tracked.note(person, expiresAt: UInt64(seconds))
            #expect(isNoted)
        }
        let due = [9, 10, 19, 25, 99].map { tracked.takeExpired(atSeconds: $0) }
        #expect(due == [[], [people[0]], [], [people[1]], []])
    }
}
