// What fresh keys are for, with real recordings: the cluster's key opens none of them, nobody in
// the middle can have them left out, and the release before is spoken to until that ends.

import EventLoop
import Suppression
import Testing

@testable import Servers

private let secret = PeerSecret(bytes: PeerRig.key)

private func hello(
    _ bytes: [UInt8],
    answering: HandshakeRandom? = nil
) throws(PeerEnd) -> PeerHello? {
    try PeerHello.read(bytes.span, keys: PeerKeys(current: secret), answering: answering)
}

private func firstFrame(_ bytes: [UInt8], behind hello: PeerHello) throws(PeerEnd) -> PeerFrameHead?
{
    try PeerFrameHead(bytes.span, at: hello.count)
}

/// Two nodes that are linked through a relay, and all bytes of both.
private final class Recording {
    let rig: PeerRig
    let dialer: PeerNode
    let acceptor: PeerNode
    private let relay: Relay
    private var fromAcceptor: [UInt8] = []

    /// - Throws: what the loop says where there is no socket.
    init() throws {
        rig = try PeerRig()
        dialer = try rig.node(2)
        acceptor = try rig.node(1)
        relay = try rig.relay(to: acceptor)
        relay.change = { [unowned self] isDialer, bytes in
            if !isDialer { fromAcceptor += bytes }
            return bytes
        }
        try dialer.server?.dial(host: "127.0.0.1", port: relay.port)
        rig.until { [dialer, acceptor] in dialer.link != nil && acceptor.link != nil }
        #expect(dialer.send([42]) && acceptor.send([43]))
        rig.until { [dialer, acceptor] in dialer.frames == [[43]] && acceptor.frames == [[42]] }
    }

    /// What the cluster's key makes of the recording: whose it is, then the first frame of either
    /// side and a packet beside them, by keys that rest on it alone.
    func opened() throws -> (names: [[UInt8]], bodies: Int) {
        let first = try #require(try hello(relay.fromDialer))
        let second = try #require(try hello(fromAcceptor, answering: first.random))
        let schedule = PeerSchedule(secret: secret, dialer: first.random, acceptor: second.random)
        var bodies = 0
        for (hello, bytes, direction) in [
            (first, relay.fromDialer, PeerDirection.fromDialer),
            (second, fromAcceptor, .fromAcceptor),
        ] {
            let sender = hello.identity.origin
            var frames = FrameOpener(schedule.cipher(.frames, direction, sender: sender))
            let head = try #require(try firstFrame(bytes, behind: hello))
            do throws(PeerEnd) {
                _ = try frames.open(head, bytes.span, at: hello.count)
                bodies += 1
            } catch { #expect(error == .forged) }
        }
        let link = try #require(dialer.link)
        let body: [UInt8] = [7]
        guard let packet = dialer.server?.byID[link]?.sealDatagram(body.span)?.packet,
            let claim = DatagramFrame.claim(packet.span)
        else { throw PeerEnd.malformed }
        var packets = DatagramOpener(
            schedule.cipher(.datagrams, .fromDialer, sender: first.identity.origin),
            node: first.identity.node
        )
        if packets.open(packet.span, number: claim.number) == .bytes([7]) { bodies += 1 }
        return ([first.identity.name, second.identity.name], bodies)
    }
}

@Suite struct PeerExchangeTests {
    @Test("a stolen cluster key tells who spoke, and opens no frame and no packet")
    func stolen() throws {
        let recording = try Recording()
        let opened = try recording.opened()
        #expect(opened.names == [Array("n2".utf8), Array("n1".utf8)])
        #expect(opened.bodies == 0)
        recording.rig.close()
    }

    @Test(
        "this release and the one before link, whoever dials",
        arguments: [(UInt16(9), UInt16(10)), (10, 9), (10, 10)]
    )
    func releases(dialing: UInt16, accepting: UInt16) throws {
        let rig = try PeerRig()
        // Only members also get each packet over TCP.
        let a = try rig.node(
            1,
            describe: { ($0.protocolRange, $0.holdsAll) = (9...dialing, false) }
        )
        let b = try rig.node(
            2,
            describe: { ($0.protocolRange, $0.holdsAll) = (9...accepting, false) }
        )
        try rig.dial(a, b)
        rig.until { a.link != nil && b.link != nil }
        #expect(a.send([1]) && b.send([2]))
        #expect(a.sendDatagram(to: b.node, [3]) && b.sendDatagram(to: a.node, [4]))
        rig.until { a.frames == [[2]] && b.frames == [[1]] && a.packets.count == 1 }
        rig.until { b.packets.count == 1 }
        #expect(a.server?.links.map(\.protocolVersion) == [min(dialing, accepting)])
        rig.close()
    }

    @Test("a recorded hello of the release before does not talk two nodes down to it")
    func downgrade() throws {
        let rig = try PeerRig()
        let a = try rig.node(1)
        let before = try rig.node(2, describe: { $0.protocolRange = 9...9 })
        let first = try rig.relay(to: a)
        try before.server?.dial(host: "127.0.0.1", port: first.port)
        rig.until { a.link != nil && before.link != nil }
        let count = PeerHello.headBytes + Int(first.fromDialer[24]) << 8 + Int(first.fromDialer[25])
        let recorded = Array(first.fromDialer.prefix(count))
        before.server?.drain()
        rig.until { a.link == nil }
        // The same node in its next release, through somebody who puts the old hello in its place.
        let after = try rig.node(2, epoch: 2)
        let second = try rig.relay(to: a)
        var isFirst = true
        second.change = { isDialer, bytes in
            guard isDialer, isFirst else { return bytes }
            isFirst = false
            return recorded
        }
        try after.server?.dial(host: "127.0.0.1", port: second.port)
        rig.until { after.failures == [.forged] }
        #expect(a.linked.count == 1 && after.linked.isEmpty)
        rig.close()
    }

    @Test("what is no longer spoken ends its links and gets none, and both sides know why")
    func required() throws {
        let rig = try PeerRig()
        let a = try rig.node(1)
        let before = try rig.node(2, describe: { $0.protocolRange = 9...9 })
        let same = try rig.node(3)
        try rig.dial(before, a)
        try rig.dial(same, a)
        rig.until { a.linked.count == 2 && before.link != nil && same.link != nil }
        a.server?.require(9)
        #expect(a.server?.identity.protocolRange == 9...10)
        a.server?.require(12)
        #expect(a.server?.identity.protocolRange == 10...10)
        rig.until { a.ends == [.otherProtocol(9...9)] && before.ends == [.farewell(.leaving)] }
        rig.wait(milliseconds: 6_000, step: 100) { !before.failures.isEmpty }
        #expect(before.failures.first == .otherProtocol(10...10))
        #expect(a.failures.first == .otherProtocol(9...9))
        #expect(a.linked.count == 2 && same.link != nil)
        rig.close()
    }

    @Test("public keys with which anybody would know the result are refused")
    func lowOrder() throws {
        // The points of order 1, 2, 4 and 8 on the curve and its twist, and those that are the same
        // modulo 2^255 - 19.
        let prime = [UInt8](repeating: 0xFF, count: 31) + [0x7F]
        let eighth: [UInt8] = [
            0xE0, 0xEB, 0x7A, 0x7C, 0x3B, 0x41, 0xB8, 0xAE, 0x16, 0x56, 0xE3, 0xFA, 0xF1, 0x9F,
            0xC4, 0x6A, 0xDA, 0x09, 0x8D, 0xEB, 0x9C, 0x32, 0xB1, 0xFD, 0x86, 0x62, 0x05, 0x16,
            0x5F, 0x49, 0xB8, 0x00,
        ]
        let otherEighth: [UInt8] = [
            0x5F, 0x9C, 0x95, 0xBC, 0xA3, 0x50, 0x8C, 0x24, 0xB1, 0xD0, 0xB1, 0x55, 0x9C, 0x83,
            0xEF, 0x5B, 0x04, 0x44, 0x5C, 0xC4, 0x58, 0x1C, 0x8E, 0x86, 0xD8, 0x22, 0x4E, 0xDD,
            0xD0, 0x9F, 0x11, 0x57,
        ]
        let zero = [UInt8](repeating: 0, count: 32)
        let bad =
            [zero, [1] + zero.dropLast(), eighth, otherEighth]
            + [0xEC, 0xED, 0xEE].map { [$0] + prime.dropFirst() }
        for key in bad {
            #expect(throws: PeerEnd.malformed) {
                try PeerExchange().joined(secret, with: key, dialer: [], acceptor: [])
            }
        }
        #expect(throws: Never.self) {
            let good = PeerExchange().publicKey
            _ = try PeerExchange().joined(secret, with: good, dialer: [], acceptor: [])
        }
    }

    @Test("both ends come to one key, and to another if a byte of either hello differs")
    func transcript() throws {
        let (x, y) = (PeerExchange(), PeerExchange())
        func probe(_ own: PeerExchange, _ other: PeerExchange, _ hellos: [[UInt8]]) throws
            -> [UInt8]
        {
            let joined = try own.joined(
                secret,
                with: other.publicKey,
                dialer: hellos[0],
                acceptor: hellos[1]
            )
            let nobody = HandshakeRandom.missing
            var output: [UInt8] = []
            let plain: [UInt8] = []
            PeerSchedule(secret: joined, dialer: nobody, acceptor: nobody)
                .cipher(.frames, .fromDialer, sender: nil)
                .seal(plain.span, header: [], counter: 0, onto: &output)
            return output
        }
        let one = try probe(x, y, [[1], [2]])
        #expect(try probe(y, x, [[1], [2]]) == one)
        #expect(try probe(y, x, [[3], [2]]) != one)
        #expect(try probe(y, x, [[1], [3]]) != one)
    }
}
