// Which settings of a sign-up key a node accepts from a peer, in any order of arrival.

import Suppression
import Testing

@testable import Cluster

private func publicKey(_ byte: UInt8) -> [UInt8] { [UInt8](repeating: byte, count: 32) }

private let admin: [UInt8] = publicKey(1)
private let key: [UInt8] = publicKey(2)
private let successor: [UInt8] = publicKey(3)
private let rival: [UInt8] = publicKey(4)
private let own: TenantID = TenantID(raw: 5)
private let foreign: TenantID = TenantID(raw: 6)
private let receipts: StreamID = StreamID(raw: 9)

private func signed(
    _ setting: Setting,
    by author: [UInt8],
    generation: UInt64 = 1,
    final: Bool = false
) -> Register {
    Register(
        name: setting.registerName,
        generation: generation,
        final: final,
        value: setting.value,
        author: author,
        signature: author + author
    )
}

private func pages(_ tenant: TenantID, _ byte: UInt8 = 0) -> Setting {
    .tenantValue(tenant, .pages(json: [byte]))
}

/// What the route writes for a sign-up by `key`.
private func signUp(_ tenant: TenantID) -> [Setting] {
    let first: [Setting] = [
        .tenant(tenant, name: "t", sealedPepper: [1], creator: key),
        .tokenKey(tenant, id: 1, createdSeconds: 1, sealedMaster: [1]),
    ]
    let streams = (marketing: StreamID(raw: 7), transactional: StreamID(raw: 8))
    return first + Starter.settings(of: tenant, streams: streams, keyHash: [1])
}

private let founding: [Register] = [
    Setting.clusterSecret(sealed: [1]), .signUpKey(publicKey: key, creator: key, name: "a"),
    .signUpKey(publicKey: successor, creator: key, name: "b"),
    .signUpKey(publicKey: rival, creator: rival, name: "c"),
    .tenant(foreign, name: "f", sealedPepper: [1]),
    .stream(own, receipts, name: "receipts", streamClass: .transactional),
].map { signed($0, by: admin) }

private let honest: [Register] = founding + signUp(own).map { signed($0, by: key) }

/// The settings in effect, which must be the same for every order of arrival.
private func effective(_ registers: [Register]) -> [[UInt8]: Register] {
    var atOnce: Signatories = Signatories()
    _ = atOnce.keep(registers) { _ in true }
    var random: SplitMix = SplitMix(seed: 1)
    for _ in 0..<8 {
        var oneByOne: Signatories = Signatories()
        for register in registers.shuffled(using: &random)
        where oneByOne.refuses(register, isSigned: true) == nil {
            oneByOne.keep(register)
        }
        #expect(oneByOne.believed == atOnce.believed)
    }
    return atOnce.believed
}

@Suite struct SignUpRightsTests {
    @Test("a sign-up is valid, but not without the admin's setting for its key")
    func signUpCounts() {
        #expect(effective(honest).count == honest.count)
        let unknown: [Register] = honest.filter { !$0.name.starts(with: "signup-key/".utf8) }
        #expect(effective(unknown).values.allSatisfy { $0.author == admin })
    }

    @Test("a sign-up key's other settings have no effect")
    func forgeries() {
        let before: [[UInt8]: Register] = effective(honest)
        let other: [Setting] = [
            pages(foreign), .tenantValue(own, .domains(publicURL: "https://a.b", mailDomain: "")),
            .key(own, name: "app", hash: [2], scopes: .all),
            .key(own, name: "more", hash: [2], scopes: Starter.scopes),
            .key(TenantID(raw: 0), name: "feed", hash: [2], scopes: .feed),
            .stream(own, receipts, name: Starter.transactional, streamClass: .transactional),
            .stream(own, StreamID(raw: 7), name: Starter.marketing, streamClass: .transactional),
            .tenantValue(own, .streamFlag(.essential, receipts, isOn: true)),
            .tenantValue(own, .streamFlag(.essential, StreamID(raw: 8), isOn: false)),
            .deletion(TenantItem(own), id: 1), .erased(own), .format(9),
            .tenant(TenantID(raw: 7), name: "x", sealedPepper: [1]),
            .tenant(TenantID(raw: 7), name: "x", sealedPepper: [1], creator: rival),
            .signUpKey(publicKey: rival, creator: key, name: "c"),
            .admin(publicKey: key, hash: key),
        ]
        var forged: [[Register]] = other.map { [signed($0, by: key, generation: 9)] }
        forged += signUp(own).map { [signed($0, by: key, final: true)] }
        forged.append(signUp(foreign).map { signed($0, by: key, generation: 9) })
        forged.append([signed(pages(own), by: rival)])
        let highest: UInt64 = Suppression.Limits.generationsEnd - 1
        forged.append([signed(pages(own), by: key, generation: highest)])
        for registers in forged {
            let after: [[UInt8]: Register] = effective(honest + registers)
            // Nodes store one version for each signer, so a forgery can displace the key's own.
            #expect(after.allSatisfy { before[$0.key] == $0.value }, "\(registers)")
            #expect(founding.allSatisfy { after[$0.name] == $0 })
        }
    }

    @Test("the later branding wins, whether from an admin, the key or its successor")
    func branding() {
        var registers: [Register] = honest
        for (number, author) in [key, admin, successor, admin, key].enumerated() {
            let next: Register =
                signed(pages(own, UInt8(number)), by: author, generation: UInt64(number + 1))
            registers.append(next)
            #expect(effective(registers)[next.name] == next)
        }
    }

    @Test("a sign-up key cannot undo an admin's revocation or take back its tenant's key")
    func adminWins() {
        let app: Setting = .key(own, name: Starter.keyName, hash: [1], scopes: Starter.scopes)
        for final in [true, false] {
            let admins: Register = signed(app, by: admin, generation: 2, final: final)
            let again: Register = signed(app, by: key, generation: 3)
            #expect(effective(honest + [admins, again])[admins.name] == admins)
        }
    }
}
