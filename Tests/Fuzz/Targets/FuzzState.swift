// What a member says about handlers' state: frames, each behind its length, to the store of n1.
//
// What must hold: a frame that is read is written again as it was; no number ends the node, now or
// later; and whatever a peer says, this node alone never allows more than the cap.

import Cluster
import Suppression

enum FuzzState {
    private static let store = StateStoreID(tenant: TenantID(raw: 5), function: [1], minutes: 60)
    private static let peer = NodeID(raw: 2)

    static func finding(_ bytes: [UInt8]) -> String? {
        var machine = StateStore(own: FuzzPeer.origin(1), memoryBytes: 1 << 20)
        var effects: [StateEffect] = []
        var now = Instant(bootNanos: 10_000_000_000, wallMillis: 1_800_000_000_000)
        machine.step(.linked(peer), now: now, into: &effects)
        machine.step(.received(peer, .nothing), now: now, into: &effects)
        for part in FuzzPeer.parts(of: bytes) {
            let message: StateMessage
            do { message = try StateMessage(decoding: part.span) } catch { continue }
            guard message.encoded == part else { return "a frame is written in another way" }
            machine.step(.received(peer, message), now: now, into: &effects)
        }
        for _ in 0..<3 {
            let taken = (0..<5 as Range<UInt64>).count { item in
                let key = Recipient(high: 1, low: 2)
                let take = StateTake(store: store, key: key, item: item, most: 3)
                return machine.take(take, nowMillis: now.wallMillis) == .taken
            }
            guard taken <= 3 else { return "a peer makes room for more than the cap" }
            machine.step(.ticked, now: now, into: &effects)
            machine.step(.received(peer, .has([], asks: true)), now: now, into: &effects)
            for case .send(_, let message) in effects { _ = message.encoded }
            machine.step(.persisted(isKept: false), now: now, into: &effects)
            effects.removeAll(keepingCapacity: true)
            now = Instant(
                bootNanos: now.bootNanos + 1_900_000_000_000,
                wallMillis: now.wallMillis + 1_900_000
            )
        }
        return machine.bytes <= 1 << 20 ? nil : "more is kept than there is room for"
    }
}
