// How long a stopping node waits for its queued function calls.

import Testing

@testable import Cluster

@Suite struct StopDeadlineTests {
    @Test(
        "a node exits 3 s after its last queued call, and waits two minutes for calls",
        arguments: [(0, 3), (40, 43), (1_000, 123)] as [(UInt64, UInt64)]
    )
    func exit(busySeconds: UInt64, exitSecond: UInt64) {
        var deadline = StopDeadline(nowNanos: 0)
        let found = (UInt64(1)...200).first { second in
            let calls = second <= busySeconds ? 1 : 0
            return deadline.hasPassed(nowNanos: second * 1_000_000_000, queuedCalls: calls)
        }
        #expect(found == exitSecond)
    }
}
