// Links that carry the recipient's address: versions 5 to 8.

import Suppression
import Testing

@testable import Token

private func repairs(of text: [UInt8]) -> [[UInt8]] { MangledLink.candidates(text.span) }

@Suite struct AddressLinkTests {
    @Test(
        "every version and length opens, also mangled",
        arguments: [3, 31, 32, 64, 200, 255],
        0..<4
    )
    func opens(length: Int, kind: Int) throws {
        let keys: TokenKeyRing = ring(try key(1))
        var own = LinkClaims(
            person: person,
            scope: claims.scope,
            ref: kind & 1 == 0 ? [] : [1, 2, 3],
            label: CountLabel(raw: kind & 2 == 0 ? 0 : 0x1234_5600)
        )
        let bareCount: Int = try keys.mint(own).count
        own.address = [UInt8](repeating: 0x61, count: length)
        let token: [UInt8] = try keys.mint(own)
        let added: [Int: Int] = [3: 43, 31: 43, 32: 86, 64: 128, 200: 299, 255: 342]
        #expect(token.count - bareCount == added[length])
        #expect(decoded(token)?.first == UInt8(5 + kind))
        #expect(try keys.opened(token) == own)
        var folded: [UInt8] = token + Array(">).".utf8)
        folded.insert(contentsOf: "%0D%0A%20".utf8, at: 130)
        #expect(repairs(of: folded).contains(token))
        for count in 0..<token.count {
            #expect((try? keys.opened(Array(token.prefix(count)))) == nil)
        }
    }
}
