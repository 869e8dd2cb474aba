// The cluster's limits on lookup tables.

import Suppression
import Testing

@testable import Cluster

@Suite struct RolloutRoomTests {
    @Test("a function counts with its largest version, and tenants have a share of their own")
    func room() {
        func size(_ mebibytes: Int) -> Int { Int(Limits.artifactBytes) + mebibytes << 20 }
        var machine: Rollout = RolloutStory.linked(3).sites[0].machine
        let kept = [("a", 24), ("a", 20), ("b", 24), ("c", 10), ("t/a", 20), ("u/a", 24)]
        for (at, (name, mebibytes)) in kept.enumerated() {
            let notice = RolloutStory.notice(UInt8(at + 1), name, bytes: UInt32(size(mebibytes)))
            machine.artifacts[notice.digest] = notice
        }
        for (name, most, limit) in [("c", 16, 64), ("d", 6, 64), ("t/b", 4, 24), ("v/a", 20, 64)] {
            #expect(machine.exceededTablesLimit(by: name, bytes: size(most)) == nil)
            #expect(machine.exceededTablesLimit(by: name, bytes: size(most) + 1) == limit << 20)
        }
    }
}
