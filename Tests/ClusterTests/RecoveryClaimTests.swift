// Concurrent requests for a recovery key: in every order of their steps, exactly one proceeds.

import Suppression
import Testing

@testable import Cluster

private func claim(_ id: UInt64, key: UInt8? = nil, after: UInt8 = 0) -> RecoveryClaim {
    RecoveryClaim(id: id, after: [after], key: [key ?? UInt8(id)], node: NodeID(raw: id), millis: 0)
}

@Suite struct RecoveryClaimTests {
    private enum Phase: Hashable { case idle, claimed, named, withdrawn }

    @Test("of three requests, exactly one names its key in every interleaving")
    func everyOrder() {
        let claims: [RecoveryClaim] = (1...3).map { claim($0) }
        var open: [[Phase]] = [[.idle, .idle, .idle]]
        var seen: Set<[Phase]> = []
        while let state = open.popLast() {
            guard seen.insert(state).inserted else { continue }
            let visible = zip(claims, state).filter { $1 == .claimed || $1 == .named }.map(\.0)
            let before: Int = open.count
            for at in state.indices where state[at] == .idle || state[at] == .claimed {
                var next: [Phase] = state
                switch (state[at], claims[at].step(among: visible, nowMillis: 1) { _ in true }) {
                case (.idle, _): next[at] = .claimed
                case (_, .proceed): next[at] = .named
                case (_, .withdraw): next[at] = .withdrawn
                case (_, .wait): continue
                }
                open.append(next)
            }
            let namedCount: Int = state.count { $0 == .named }
            #expect(namedCount <= 1, "\(state)")
            if open.count == before { #expect(namedCount == 1, "\(state) is stuck") }
        }
        #expect(seen.count > 20)
    }

    @Test("an abandoned claim blocks only while its node may hold an unseen successor")
    func abandoned() {
        let late: UInt64 = RecoveryClaim.abandonedMillis
        let (own, rival) = (claim(2), claim(1))
        #expect(
            own.step(among: [rival], nowMillis: late - 1) { _ in true } == .withdraw(for: rival)
        )
        #expect(own.step(among: [rival], nowMillis: late) { _ in false } == .wait(for: rival))
        #expect(own.step(among: [rival], nowMillis: late) { _ in true } == .proceed)
    }

    @Test("claims for the same key, or after another key, are no rivals")
    func harmless() {
        let others: [RecoveryClaim] = [claim(1, key: 2), claim(0, after: 9)]
        #expect(claim(2).step(among: others, nowMillis: 1) { _ in false } == .proceed)
    }
}
