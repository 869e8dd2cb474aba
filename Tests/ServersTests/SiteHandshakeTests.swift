// The vector is Noise_NKpsk0_25519_ChaChaPoly_SHA256 in `vectors/cacophony.txt` of the Noise
// library cacophony, which is in the public domain.

import Crypto
import Testing

@testable import Servers

private func bytes(_ hex: String) -> [UInt8] {
    let digits: [UInt8] = hex.compactMap { $0.hexDigitValue.map(UInt8.init) }
    return stride(from: 0, to: digits.count, by: 2).map { digits[$0] << 4 | digits[$0 + 1] }
}

private func key(_ hex: String) throws -> SiteHandshake.PrivateKey {
    try SiteHandshake.PrivateKey(rawRepresentation: bytes(hex))
}

@Suite struct SiteHandshakeTests {
    private let upstreamKey: SiteHandshake.PrivateKey
    private let publicKey: [UInt8]
    private let site: SiteHandshake
    private let upstream: SiteHandshake

    init() throws {
        upstreamKey = try key("4a3acbfdb163dec651dfa3194dece676d437029c62a408b4c5ea9114246e4893")
        let known: [UInt8] = Array(upstreamKey.publicKey.rawRepresentation)
        func side(_ fresh: String) throws -> SiteHandshake {
            SiteHandshake(
                prologue: Array("John Galt".utf8),
                upstream: known,
                preSharedKey: Array("This is my Austrian perspective!".utf8),
                fresh: try key(fresh)
            )
        }
        publicKey = known
        site = try side("893e28b9dc6ca8d611ab664754b8ceb7bac5117349a4439a6b0569da977c464a")
        upstream = try side("bbdb4cdbd309f1a1f2e1456967fe288cadd6f712d65dc7b7793d5e63da6b375b")
    }

    @Test("both sides reproduce the published test vector")
    func vector() throws {
        var (site, upstream): (SiteHandshake, SiteHandshake) = (site, upstream)
        let first: [UInt8] = try site.write(Array("Ludwig von Mises".utf8), to: publicKey)
        let expectedFirst: String = """
            ca35def5ae56cec33dc2036731ab14896bc4c75dbb07a61f879f8e3afa4c7944
            190fec41487219f2069c3ba7b7f9521437045935231f0ed399dfd4baf6bd825b
            """
        #expect(first == bytes(expectedFirst))
        let greeting: [UInt8] = try upstream.read(first, with: upstreamKey)
        #expect(greeting == Array("Ludwig von Mises".utf8))
        let name: [UInt8] = Array("Murray Rothbard".utf8)
        let second: [UInt8] = try upstream.write(name, to: Array(first.prefix(32)))
        let expectedSecond: String = """
            95ebc60d2b1fa672c1f46a8aa265ef51bfe38e7ccb39ec5be34069f144808843
            85010e0c56e886e6da0c69aee7388bcf4000cc357af5ebd11a46a169a3712c
            """
        #expect(second == bytes(expectedSecond))
        let reply: [UInt8] = try site.read(second, with: self.site.fresh)
        #expect(reply == name)
        let hash: String = "1609ef057bdd62c752b5960546a255a78aebff08c5f07ef2adaa1db8350e7077"
        for side in [site, upstream] {
            #expect(side.hash == bytes(hash))
            let (up, down) = (Array("F. A. Hayek".utf8), Array("Carl Menger".utf8))
            var (third, fourth): ([UInt8], [UInt8]) = ([], [])
            side.split().fromSite.seal(up.span, header: [], counter: 0, onto: &third)
            side.split().toSite.seal(down.span, header: [], counter: 0, onto: &fourth)
            #expect(third == bytes("4beed26535f1a387c950fab9a162dc613cc5bf84e8a62653130b83"))
            #expect(fourth == bytes("ceaffe71ce7f1bf7b080736d62e0579ce5dc1530a36e7df795a4cc"))
        }
    }

    @Test("the site's file is not enough to pose as an upstream node")
    func impostor() throws {
        var (site, upstream): (SiteHandshake, SiteHandshake) = (site, upstream)
        let first: [UInt8] = try site.write([1], to: publicKey)
        #expect(throws: PeerEnd.forged) { try upstream.read(first, with: .init()) }
    }

    @Test("a point of low order is refused", arguments: [0, 1] as [UInt8])
    func lowOrder(first: UInt8) {
        var upstream: SiteHandshake = upstream
        let message: [UInt8] = [first] + [UInt8](repeating: 0, count: 47)
        #expect(throws: PeerEnd.malformed) { try upstream.read(message, with: upstreamKey) }
    }
}
