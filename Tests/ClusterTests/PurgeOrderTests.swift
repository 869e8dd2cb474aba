// Purge orders: what belongs to a tenant, what the settings keep, and what peers are told.

import Suppression
import Testing

@testable import Cluster

private let gone: TenantID = TenantID(raw: 0xab)
private let kept: TenantID = TenantID(raw: 0xabc)
private let order: Register = PurgeOrders.order(for: gone)
private let founder: [UInt8] = [UInt8](repeating: 1, count: 32)
private let origin: Origin = Origin(node: NodeID(raw: 1), epoch: Epoch(raw: 1))

private func signed(_ setting: Setting, by author: [UInt8] = founder) -> Register {
    Register(
        name: setting.registerName,
        generation: 1,
        final: false,
        value: setting.value,
        author: author,
        signature: author + author
    )
}

private func settings(of tenant: TenantID) -> [Register] {
    let stream: StreamID = StreamID(raw: 1)
    let all: [Setting] = [
        .tenant(tenant, name: "a", sealedPepper: []),
        .stream(tenant, stream, name: "s", streamClass: .marketing),
        .topic(tenant, stream, TopicID(raw: 1), name: "t"),
        .deletion(TenantItem(tenant, stream, .any), id: 1),
        .key(tenant, name: "k", hash: [1], scopes: .all),
        .tokenKey(tenant, id: 1, createdSeconds: 1, sealedMaster: [1]),
        .secret(tenant, name: "s", sealed: [1]), .domainRules(tenant, .reading), .erased(tenant),
    ]
    return all.map { signed($0) }
}

private func key(of tenant: TenantID) -> MarkKey {
    let person: Person = Person(tenant: tenant, recipient: Recipient(high: 1, low: 1))
    return MarkKey(person: person, scope: .tenant, reason: .unsubscribe)
}

private func change(_ sequence: UInt64, _ body: Change.Body) -> Change {
    Change(dot: Dot(origin: origin, sequence: sequence), time: HybridTime(raw: 1), body: body)
}

private func refs(of tenants: [TenantID]) -> Change.Body {
    .refs(RefList(tenants.map { RefList.Entry(key: key(of: $0), sealed: [1]) }))
}

struct PurgeOrderTests {
    @Test("every kind of tenant setting is found by its name, also as a disk files it")
    func owners() {
        let forwarder: ProviderForwarder = ProviderForwarder(.ses)
        let names: [[UInt8]] =
            settings(of: gone).flatMap { [$0.name, $0.filed.name] }
            + TenantValue.Kind.allCases.map { Array("\($0.rawValue)/\(hexText(gone.raw))".utf8) }
            + [ProviderForwarder.registerName(forwarder, of: gone), forwarder.statusName(of: gone)]
        for name in names {
            let text: String = String(decoding: name, as: UTF8.self)
            #expect(PurgeOrders.owner(ofSetting: name) == gone, "\(text)")
        }
    }

    @Test("a name that merely contains a tenant's ID does not belong to the tenant")
    func strangers() {
        let id: String = hexText(gone.raw)
        let names: [String] = [
            "purged/\(id)", "action/\(id)", "function/\(id)", "cluster-key/\(id)", "undo",
            "tenant/\(id)0", "prefix/tenant/\(id)", "secret/0000000000000000/\(id)",
        ]
        for name in names { #expect(PurgeOrders.owner(ofSetting: Array(name.utf8)) == nil) }
        #expect(PurgeOrders.tenant(orderedBy: Array("purged/0000000000000000".utf8)) == nil)
    }

    @Test("an order removes its tenant's settings, whichever arrives first", arguments: 0..<3)
    func removes(arrival: Int) {
        let all: [Register] = settings(of: gone) + settings(of: kept)
        var node: Signatories = Signatories()
        node.keep(signed(.clusterSecret(sealed: [1])))
        if arrival == 2 {
            #expect(node.keep(all + [order], isSigned: { !$0.author.isEmpty }).isEmpty)
        } else {
            for register in arrival == 0 ? all + [order] : [order] + all { node.keep(register) }
        }
        let owners: [TenantID] = node.all.compactMap { PurgeOrders.owner(ofSetting: $0.name) }
        #expect(owners == settings(of: kept).map { _ in kept })
        #expect(node.believed.count == owners.count + 2)
        #expect(node.purged == PurgeOrders([gone]))
    }

    @Test("an order depends on no admin key, even if it arrives with a signature")
    func unsigned() {
        let other: [UInt8] = [UInt8](repeating: 9, count: 32)
        let odd: Register = Register(
            name: order.name,
            generation: 5,
            final: false,
            value: [1],
            author: other,
            signature: other + other
        )
        var node: Signatories = Signatories()
        node.keep(signed(.clusterSecret(sealed: [1])))
        #expect(node.refuses(order, isSigned: false) == nil)
        #expect(node.keep(odd) == true)
        #expect(node.keep(order) == false)
        #expect(node.believed[order.name] == order)
        #expect(node.filed(odd, hasOthers: true) == order)
        #expect(node.resting(on: founder, atMost: 10).batch.isEmpty)
    }

    @Test("a page has one order for a tenant's writes, and keeps other tenants' external IDs")
    func page() {
        var withdrawn: HeldSet = HeldSet()
        withdrawn.insert(Dot(origin: origin, sequence: 9))
        let drafts: [Draft] = ImportRepeats.drafts(withdrawing: withdrawn, of: .several, gone)
        guard case .repeats(let note) = drafts[0] else { preconditionFailure("it is a note") }
        let writes: [Change] = [
            change(1, refs(of: [gone])), change(2, refs(of: [gone, kept])),
            change(3, .opaque(kind: ImportRepeats.kind, note.encoded)), change(4, refs(of: [kept])),
        ]
        var held: HeldSet = HeldSet()
        for write in writes { held.insert(write.dot) }
        let request: PageRequest = SuppressionHandover.request(held, for: origin.node, after: nil)
        var assembly: PageAssembly = PageAssembly(request, held: held, purged: PurgeOrders([gone]))
        for write in writes { assembly.take(write) }
        let expected: [PageEntry] = [
            .merged(Merged(.register(order), dots: [writes[0].dot, writes[2].dot])),
            .change(change(2, refs(of: [kept]))), .change(writes[3]),
        ]
        #expect(assembly.page.entries == expected)
        #expect(assembly.page.held == held)
    }

    @Test("a new order ends a running comparison", arguments: [false, true])
    func endsComparison(hasBug: Bool) {
        let bugs: SeededBugs = SeededBugs(hasBug ? [.comparisonOutlivesOrder] : [])
        var repair: Repair = Repair(own: origin.node, isDamaged: false, bugs: bugs)
        func step(_ event: RepairEvent, ordersHash: UInt64?) -> [RepairEffect] {
            let context: RepairContext = RepairContext(
                own: origin,
                held: HeldSet(),
                others: [],
                ordersHash: ordersHash
            )
            var effects: [RepairEffect] = []
            repair.step(event, in: context, now: RunningTime(nanos: 1), into: &effects)
            return effects
        }
        let id: RepairID = RepairID(peer: NodeID(raw: 2), number: 3)
        let open: RepairMessage = .open(
            RepairState(digest: MarkDigest(), marksCount: 0, isDamaged: false, isDry: false)
        )
        let refused: [RepairEffect] = [.send(id, .refused(.notReady))]
        #expect(step(.received(id, open), ordersHash: 0) == [.freeze])
        let isEnded: Bool = step(.frozen(Sketch(), marksCount: 0), ordersHash: nil) == refused
        #expect(isEnded != hasBug)
        #expect(step(.received(id, open), ordersHash: nil) == refused)
        #expect(step(.received(id, open), ordersHash: 77) == refused)
    }

    @Test("`open` has flag 4, and a hash only if there is an order", arguments: [0, 77])
    func open(ordersHash: Int) throws {
        let state: RepairState = RepairState(
            digest: MarkDigest(),
            marksCount: 1,
            isDamaged: false,
            isDry: false,
            ordersHash: UInt64(ordersHash)
        )
        let message: Message = .repair(2, .open(state))
        var encoded: [UInt8] = []
        message.encode(into: &encoded)
        let bytes: [UInt8] = encoded
        #expect(Array(bytes[24...]) == (ordersHash == 0 ? [4] : [12, 0, 0, 0, 0, 0, 0, 0, 77]))
        #expect(RepairMessage.open(state).encodedBytes == bytes.count)
        #expect(try Message(decoding: bytes.span) == message)
    }
}
