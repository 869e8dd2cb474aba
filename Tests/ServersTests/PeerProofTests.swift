// The cluster's key changes under links that stand.

import EventLoop
import Suppression
import Testing

@testable import Servers

private let old = PeerSecret(bytes: [UInt8](repeating: 1, count: 32))
private let next = PeerSecret(bytes: [UInt8](repeating: 2, count: 32))

@Suite struct PeerProofTests {
    @Test("a link outlives its key if the peer has shown the next one, and not for saying its id")
    func retirement() throws {
        let rig = try PeerRig()
        let liar = PeerSecret(id: next.id, bytes: [UInt8](repeating: 3, count: 32))
        let a = try rig.node(1, keys: PeerKeys(current: old))
        let b = try rig.node(2, keys: PeerKeys(current: old))
        let silent = try rig.node(3, keys: PeerKeys(current: old))
        let lying = try rig.node(4, keys: PeerKeys(current: old, other: liar))
        for other in [b, silent, lying] { try rig.dial(other, a) }
        rig.until { a.live.count == 3 && b.link != nil }
        for node in [a, b] { node.server?.accept(PeerKeys(current: old, other: next)) }
        rig.until { a.server?.holdings(of: next).contains(where: \.hasKey) == true }
        rig.until { b.server?.holdings(of: next).first?.hasKey == true }
        #expect(a.server?.holdings(of: next).filter(\.hasKey).map(\.peer.node) == [b.node])
        #expect(b.server?.holdings(of: next).first?.isAround == false, "two of its peers lack it")
        for node in [a, b] { node.server?.accept(PeerKeys(current: next)) }
        rig.pass()
        #expect(a.ends == [.wrongKey, .wrongKey] && b.ends.isEmpty)
        #expect(b.send([7]))
        rig.until { a.frames == [[7]] }
        rig.close()
    }

    @Test("a proof counts in one direction of one connection")
    func binding() throws {
        let (one, two) = (HandshakeRandom(high: 1, low: 1), HandshakeRandom(high: 2, low: 2))
        let schedule = PeerSchedule(secret: old, dialer: one, acceptor: two)
        let body = PeerProofs(schedule, ours: .fromDialer).body([next], around: [:])
        let between = PeerSecret(id: old.id, bytes: [UInt8](repeating: 4, count: 32))
        let hearers = [
            PeerProofs(schedule, ours: .fromAcceptor), PeerProofs(schedule, ours: .fromDialer),
            PeerProofs(PeerSchedule(secret: old, dialer: two, acceptor: two), ours: .fromAcceptor),
            PeerProofs(
                PeerSchedule(secret: between, dialer: one, acceptor: two),
                ours: .fromAcceptor
            ),
        ]
        let heard = try PeerProof.read(body.span)
        let shown = hearers.map { hearer in
            var hearer = hearer
            hearer.heard = heard
            return hearer.hasShown(next)
        }
        #expect(shown == [true, false, false, false])
    }

    @Test("noise of any length is read or refused, and shows no key")
    func noise() {
        var dice = SplitMix(seed: 7)
        let schedule = PeerSchedule(secret: old, dialer: .missing, acceptor: .missing)
        for count in 0..<400 {
            let body = (0..<count).map { _ in UInt8(truncatingIfNeeded: dice.next()) }
            var proofs = PeerProofs(schedule, ours: .fromDialer)
            do { proofs.heard = try PeerProof.read(body.span) } catch { proofs.heard = nil }
            #expect((proofs.heard != nil) == (count % 37 == 0 && count <= 8 * 37))
            #expect(!proofs.hasShown(next))
        }
    }
}
