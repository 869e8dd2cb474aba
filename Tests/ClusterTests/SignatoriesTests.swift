// Who may set what: a cluster of one founder, and everybody who would like to be another.

import Suppression
import Testing

@testable import Cluster

private let founder = [UInt8](repeating: 1, count: 32)
private let second = [UInt8](repeating: 2, count: 32)
private let thief = [UInt8](repeating: 9, count: 32)
private let tenant = TenantID(raw: 5)
private let digest = ArtifactDigest([UInt8](repeating: 7, count: 32))
private let other = ArtifactDigest([UInt8](repeating: 8, count: 32))

private func register(
    _ setting: Setting,
    by author: [UInt8],
    generation: UInt64 = 1,
    final: Bool = false,
    name: [UInt8]? = nil
) -> Register {
    Register(
        name: name ?? setting.registerName,
        generation: generation,
        final: final,
        value: setting.value,
        author: author,
        signature: author.isEmpty ? [] : [UInt8](repeating: author[0], count: 64)
    )
}

private func admin(_ key: [UInt8]) -> Setting { .admin(publicKey: key, hash: key) }

private func voters(_ generation: UInt64) -> Setting {
    let slot = VoterSlot(
        name: "n1",
        node: NodeID(raw: 1),
        lowestEpoch: Epoch(raw: 1),
        zone: "z"
    )
    return .voters(VoterSet(generation: generation, slots: [slot]))
}

private let secret = Setting.clusterSecret(sealed: [1, 2, 3])
private let apiKey = Setting.key(tenant, name: "k", hash: [4], scopes: .all)
private let founding = [
    register(secret, by: founder), register(admin(founder), by: founder),
    register(voters(1), by: founder),
]

/// Signatures are what they say here: 64 times the author's first byte.
private func isSigned(_ register: Register) -> Bool {
    register.signature == [UInt8](repeating: register.author.first ?? 0, count: 64)
}

private func known() -> Signatories {
    var signatories = Signatories()
    for register in founding {
        let fault = signatories.refuses(register, isSigned: true)
        #expect(fault == nil)
        signatories.keep(register)
    }
    return signatories
}

private func fault(_ register: Register, _ signed: Bool? = nil) -> RegisterFault? {
    var signatories = known()
    let fault = signatories.refuses(register, isSigned: signed ?? isSigned(register))
    return fault ?? signatories.doubts(register)
}

@Suite struct SignatoriesTests {
    @Test("the founder may set everything, and nobody whom no admin has named may set anything")
    func strangers() throws {
        let settings: [Setting] = [
            admin(thief), apiKey, .deployer(publicKey: thief, name: "x"), .format(2),
            .tenant(tenant, name: "t", sealedPepper: [1]), voters(2), secret,
            .function(Activation(name: "check", digest: nil, previous: nil)),
            .ban(try #require(digest), name: "check"), .prefix("/pages", isAllowed: true),
        ]
        for setting in settings {
            let generation = setting == voters(2) ? 2 as UInt64 : 9
            #expect(fault(register(setting, by: founder, generation: generation)) == nil)
            let forged = register(setting, by: thief, generation: generation)
            #expect(fault(forged) == .stranger, "\(setting)")
            let claimed = register(setting, by: founder, generation: generation)
            #expect(fault(claimed, false) == .unsigned, "\(setting)")
        }
    }

    @Test("a value under another name is refused, whoever has signed it")
    func names() {
        let wanted = Setting.key(TenantID(raw: 6), name: "k", hash: [4], scopes: .all)
        #expect(fault(register(apiKey, by: founder, name: wanted.registerName)) == .malformed)
        #expect(fault(register(voters(3), by: founder, generation: 2)) == .malformed)
        let broken = Register(
            name: apiKey.registerName,
            generation: 1,
            final: false,
            value: [1],
            author: founder,
            signature: []
        )
        #expect(fault(broken, true) == .malformed)
    }

    @Test("voters need a signature for the first generation and for a final one alone")
    func unsignedVoters() {
        #expect(fault(register(voters(2), by: [], generation: 2)) == nil)
        #expect(fault(register(voters(1), by: [])) == .unsigned)
        #expect(fault(register(voters(2), by: [], generation: 2, final: true)) == .unsigned)
        let end = Limits.unsignedGenerationsEnd
        #expect(fault(register(voters(end - 1), by: [], generation: end - 1)) == nil)
        #expect(fault(register(voters(end), by: [], generation: end)) == .unsigned)
        #expect(fault(register(voters(end), by: founder, generation: end)) == nil)
    }

    @Test("voters of a later era carry the register by which an admin has opened it")
    func charters() throws {
        let base = Era(number: 7).base
        func next(_ generation: UInt64, after charter: Register) throws -> Register {
            guard case .voters(let first)? = try Setting(charter),
                case .voters(let set) = voters(generation)
            else { throw DecodeError.malformed }
            return set.register(under: first)
        }
        let opened = register(voters(base + 1), by: founder, generation: base + 1)
        #expect(fault(opened) == nil)
        let later = try next(base + 2, after: opened)
        #expect(fault(later, true) == nil && later.author.isEmpty)
        #expect(later.grant == opened)
        #expect(fault(later, false) == .unsigned, "the charter is not signed by whom it names")
        #expect(fault(try next(base + 3, after: later), true) == nil, "it is handed on")
        #expect(fault(try next(base + (2 << 32), after: opened), true) == .unsigned)
        let forged = register(voters(base + 1), by: thief, generation: base + 1)
        #expect(fault(try next(base + 2, after: forged), true) == .stranger)
    }

    @Test("what nobody signs may take a function's version back, and put none on trial")
    func reverts() throws {
        let broken = try #require(digest)
        let revert = Revert(digest: broken, votes: [])
        let back = Activation(name: "check", digest: other, previous: nil, revert: revert)
        #expect(fault(register(.function(back), by: [], generation: 2)) == nil)
        let plain = Activation(name: "check", digest: other, previous: nil)
        #expect(fault(register(.function(plain), by: [], generation: 2)) == .unsigned)
        let trial = Trial(.canary, percent: 100, broken)
        let tried = Activation(
            name: "check",
            digest: other,
            previous: nil,
            trial: trial,
            revert: revert
        )
        #expect(fault(register(.function(tried), by: [], generation: 2)) == .unsigned)
    }

    @Test("a key that an admin lets deploy a function sets that one and nothing else")
    func deployKeys() throws {
        let right = try #require(DeployRight(publicKey: second, functions: ["greet", "check"]))
        let key = Setting.key(tenant, name: "ci", hash: [4], scopes: .deploy, deploys: right)
        func granted(_ name: String, _ grant: Register) -> Setting {
            var activation = Activation(name: name, digest: digest, previous: nil)
            grant.encode(into: &activation.grant)
            activation.approved = other
            return .function(activation)
        }
        let grant = register(key, by: founder)
        let good = register(granted("greet", grant), by: second, generation: 7)
        #expect(fault(good) == nil)
        #expect(good.grant == grant)
        #expect(try Setting(good) == granted("greet", grant))
        #expect(try Setting(grant) == key)
        let plain = Setting.function(Activation(name: "greet", digest: digest, previous: nil))
        let elsewhere = register(granted("greet", grant), by: second, name: key.registerName)
        let refused = [
            register(plain, by: second), register(granted("webhook", grant), by: second),
            register(granted("greet", grant), by: thief),
            register(granted("greet", register(key, by: thief)), by: second),
            register(granted("greet", register(key, by: founder, final: true)), by: second),
            register(granted("greet", register(apiKey, by: founder)), by: second),
            register(granted("greet", grant), by: second, final: true),
            register(
                granted("greet", grant),
                by: second,
                generation: Limits.unsignedGenerationsEnd
            ),
        ]
        for (place, one) in refused.enumerated() { #expect(fault(one) == .stranger, "\(place)") }
        #expect(fault(elsewhere) == .malformed)
        for setting in [admin(second), apiKey, key, .deployer(publicKey: second, name: "x")] {
            #expect(fault(register(setting, by: second)) == .stranger)
        }
    }

    @Test("a kind that this release does not know is kept for the one that does")
    func unknown() {
        let newer = Register(
            name: Array("later/7".utf8),
            generation: 1,
            final: false,
            value: [1],
            author: [],
            signature: []
        )
        #expect(fault(newer, false) == nil)
        #expect(fault(.refused, false) == nil, "what stands in the place of a refused one travels")
    }

    @Test("a directory gives the same settings in whichever order it is read")
    func disk() {
        let restored = Setting.clusterSecret(sealed: [1], admins: [second])
        let good = [
            register(restored, by: founder), register(admin(second), by: founder),
            register(apiKey, by: second, generation: 3),
        ]
        let forged = [
            register(admin(thief), by: thief), register(.format(2), by: thief, generation: 99),
        ]
        var all = good + forged
        for _ in all.indices {
            all.append(all.removeFirst())
            var signatories = Signatories()
            let refused = signatories.keep(all, isSigned: isSigned)
            #expect(Set(signatories.believed.keys) == Set(good.map(\.name)))
            #expect(Set(refused.map(\.register.name)) == Set(forged.map(\.name)))
            #expect(signatories.founder == founder)
        }
    }

    @Test("the write of a refused setting is held and receipted, and its name is not touched")
    func held() {
        let (own, peer) = (life(1), life(2))
        let dot = Dot(origin: peer, sequence: 1)
        let forged = register(apiKey, by: [], generation: 99)
        let change = Change(dot: dot, time: HybridTime(raw: 1), body: .register(forged))
        var signatories = known()
        let message = Message.changes([change]).replacingRegisters { register in
            signatories.refuses(register, isSigned: isSigned(register)) == nil ? register : .refused
        }
        var core = Core(
            Boot(
                own: own,
                voters: VoterSet(generation: 1, slots: []),
                held: HeldSet(),
                nextLocalSequence: 1
            )
        )
        var effects: [Effect] = []
        let now = Instant(bootNanos: 1, wallMillis: 1)
        let linked = Peer(origin: peer, name: "n2", zone: "z", holds: .all)
        core.step(.linked(linked), now: now, into: &effects)
        core.step(.received(from: peer.node, message), now: now, into: &effects)
        core.step(.committed(through: 1), now: now, into: &effects)
        #expect(core.held.contains(dot))
        let kept = effects.compactMap { effect -> Register? in
            if case .persist(_, let change) = effect { return change.register }
            return nil
        }
        #expect(kept == [.refused])
        let interval = SequenceInterval(first: 1, last: 1)
        let receipt = [DotRange(origin: peer, interval: interval)]
        #expect(effects.contains(.send(to: peer.node, .receipts(generation: 1, receipt))))
    }

    @Test("a page brings no setting that nobody entitled has signed")
    func pages() {
        let dot = Dot(origin: life(2), sequence: 1)
        let entries = [register(apiKey, by: []), register(apiKey, by: founder)].map {
            PageEntry.merged(Merged(.register($0), dots: [dot]))
        }
        var held = HeldSet()
        held.insert(dot)
        let page = Page(number: 1, entries: entries, held: held, reached: dot, isLast: true)
        var signatories = known()
        let judged = Message.page(page).replacingRegisters { register in
            signatories.refuses(register, isSigned: isSigned(register)) == nil ? register : .refused
        }
        guard case .page(let taken) = judged else {
            Issue.record("a page stays a page")
            return
        }
        let registers = taken.entries.compactMap { entry -> Register? in
            if case .merged(let merged) = entry { return merged.register }
            return nil
        }
        #expect(registers == [.refused, register(apiKey, by: founder)])
        #expect(taken.held == held)
    }
}

private func life(_ node: UInt64) -> Origin {
    Origin(node: NodeID(raw: node), epoch: Epoch(raw: 1))
}
