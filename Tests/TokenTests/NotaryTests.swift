// A statement opens as it was signed, and in no other spelling.

import Suppression
import Testing

@testable import Token

struct NotaryTests {
    private let notary = Notary(ClusterSecret(bytes: [UInt8](repeating: 7, count: 32)))
    private let json = Array("{\"kind\":\"head\"}".utf8)

    @Test("no change of one bit opens, no cut, and nothing of a thousand seeded changes")
    func changes() throws {
        let key = try #require(NotaryKey(hex: notary.publicText))
        let text = Array(notary.signed(json).utf8)
        #expect(try key.open(text) == json)
        var others: [[UInt8]] = text.indices.map { Array(text[..<$0]) }
        for bit in 0..<8 * text.count {
            var other = text
            other[bit / 8] ^= 1 << UInt8(bit % 8)
            others.append(other)
        }
        for seed in 0..<1_000 as Range<UInt64> {
            let mixed = SplitMix.mixed(seed)
            var other = text
            let byte = UInt8(truncatingIfNeeded: mixed >> 32)
            other.insert(byte, at: Int(mixed % UInt64(text.count + 1)))
            others.append(other)
        }
        for other in others { #expect(throws: TokenError.self) { try key.open(other) } }
    }

    @Test("another cluster's key opens nothing")
    func stranger() throws {
        let key = try #require(NotaryKey(hex: Notary(.random()).publicText))
        #expect(throws: TokenError.forged) { try key.open(Array(notary.signed(json).utf8)) }
        #expect(NotaryKey(hex: "0g") == nil && NotaryKey(hex: "00") == nil)
    }
}
