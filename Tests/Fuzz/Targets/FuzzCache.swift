// Links between cache nodes and holders: either end may be wrong, and the other must bear it.
//
//     "cache"      messages, each behind its length (u16), to a Cache that asks about one person
//                  and hands over one opt-out, and to a Holder that has a lease
//
// What must hold: no number ends either machine, what was read is written the same, nobody is
// allowed unless an answer proves it, and no opt-out is acknowledged unless an upstream node
// reports it.

import Cluster
import Suppression

enum FuzzCache {
    private static let second: UInt64 = 1_000_000_000
    private static let link = CacheLink(raw: 1)

    static func messages(_ bytes: [UInt8]) -> String? {
        var messages: [CacheMessage] = []
        for part in FuzzPeer.parts(of: bytes) {
            do {
                let message = try CacheMessage(decoding: part.span)
                var again: [UInt8] = []
                message.encode(into: &again)
                if try CacheMessage(decoding: again.span) != message {
                    return "a message reads back as another"
                }
                messages.append(message)
            } catch { continue }
        }
        guard !messages.isEmpty else { return nil }
        hold(messages)
        return cache(messages)
    }

    private static func cache(_ messages: [CacheMessage]) -> String? {
        let person = Person(tenant: TenantID(raw: 5), recipient: Recipient(high: 1, low: 2))
        let query = Query(person: person, stream: .any, topic: .any, streamClass: .marketing)
        var machine = Cache()
        var effects: [CacheEffect] = []
        var now = Instant(bootNanos: 100 * second, wallMillis: 0)
        machine.step(.linked(link, NodeID(raw: 2)), now: now, into: &effects)
        machine.step(
            .received(link, .registers(count: 0, [], isLast: true)),
            now: now,
            into: &effects
        )
        let isProved = messages.contains {
            switch $0 {
            case .marks(let answer): answer.stalenessNanos ?? .max <= CacheBounds().stalenessNanos
            case .verdicts(let said): said.stalenessNanos ?? .max <= CacheBounds().stalenessNanos
            default: false
            }
        }
        let isTaken = messages.contains {
            switch $0 {
            case .written: true
            default: false
            }
        }
        let key = MarkKey(person: person, scope: .tenant, reason: .unsubscribe)
        let write = HandedWrite(
            stamp: RequestStamp(id: Recipient(high: 3, low: 4), body: 5),
            drafts: [.stated(key, source: .oneClick)]
        )
        machine.step(.requested(Ticket(raw: 9), write), now: now, into: &effects)
        for round in 0..<4 as Range<UInt64> {
            let ticket = Ticket(raw: round)
            machine.step(.missed(ticket, query), now: now, into: &effects)
            let scan = CacheEvent.scan(ticket, [query], positions: [0], wantsReasons: true)
            machine.step(scan, now: now, into: &effects)
            machine.step(.turned, now: now, into: &effects)
            for message in messages {
                machine.step(.received(link, message), now: now, into: &effects)
                machine.step(.turned, now: now, into: &effects)
            }
            var said = [machine.answer(query, now: now.bootNanos)?.verdict.decision]
            for case .answer(_, let verdict, _) in effects { said.append(verdict.decision) }
            for case .scanned(_, let result) in effects {
                let found = machine.judge(
                    [query],
                    scan: result,
                    wantsReasons: true,
                    now: now.bootNanos
                )
                said.append(found.verdicts[0].decision)
            }
            if said.contains(.allow), !isProved { return "allowed, and nothing proves it" }
            for case .keep(let write) in effects {
                machine.step(.stored([write.id], isCommitted: true), now: now, into: &effects)
            }
            for case .acknowledge in effects where !isTaken { return "a yes on one disk" }
            effects.removeAll()
            now = Instant(bootNanos: now.bootNanos + second, wallMillis: 0)
            machine.step(.ticked, now: now, into: &effects)
        }
        return nil
    }

    private static func hold(_ messages: [CacheMessage]) {
        var bounds = CacheBounds()
        bounds.interestLinesCount = 16
        var machine = Holder(bounds: bounds)
        var effects: [HolderEffect] = []
        var nanos = 100 * second
        for _ in 0..<3 {
            let now = Instant(bootNanos: nanos, wallMillis: 1_800_000_000_000)
            machine.step(.linked(link, []), now: now, into: &effects)
            let lease = Lease(asOfNanos: nanos, generation: 1)
            machine.step(.did(.vouch(lease)), now: now, into: &effects)
            for message in messages {
                effects.removeAll()
                machine.step(.received(link, message), now: now, into: &effects)
                var said: [HolderEffect] = []
                for effect in effects {
                    switch effect {
                    case .read(let number, let people):
                        let found = people.map { _ in PersonReading(marks: [], isWhole: true) }
                        machine.step(.read(number, found), now: now, into: &said)
                    case .decide(let number, let scan):
                        let verdicts = VerdictList(scan.queries.map { _ in .allow })
                        machine.step(.decided(number, verdicts), now: now, into: &said)
                    case .write(let number, _, _):
                        machine.step(.wrote(number, .refused(.busy)), now: now, into: &said)
                    case .send, .end: break
                    }
                }
            }
            machine.step(.ticked, now: now, into: &effects)
            machine.step(.unlinked(link), now: now, into: &effects)
            nanos += second
        }
    }
}
