// Evidence may name people: nobody without the tenant's keys may read it, and 4 KiB of it must fit.

import Suppression
import Testing

@testable import Token

@Suite struct SealedEvidenceTests {
    private let mark = MarkKey(person: person, scope: claims.scope, reason: .unsubscribe)

    @Test("evidence opens for its mark alone, with any key of the ring, and is the same every time")
    func isBound() throws {
        let text = Array(#"{"method":"phone, told by eve@example.org"}"#.utf8)
        let sealed = try ring(try key(1)).sealEvidence(text, of: mark)
        #expect(try ring(try key(1)).sealEvidence(text, of: mark) == sealed)
        #expect(!sealed.contains(UInt8(ascii: "@")) || sealed.count > text.count)
        let both = ring(try key(1), try key(2))
        #expect(try both.openEvidence(sealed, of: mark) == text)
        let other = MarkKey(person: person, scope: claims.scope, reason: .hardBounce)
        #expect(throws: TokenError.forged) { try both.openEvidence(sealed, of: other) }
        let stranger = ring(try key(2))
        #expect(throws: TokenError.unknownKey) { try stranger.openEvidence(sealed, of: mark) }
    }

    @Test("what earlier releases stored in the clear is read as it is")
    func clear() throws {
        let text = Array(#"{"method":"double-opt-in"}"#.utf8)
        #expect(try ring(try key(1)).openEvidence(text, of: mark) == text)
    }

    @Test("4 KiB of any text fit into what every release takes")
    func largest() throws {
        let keys = ring(try key(1))
        var random = SystemRandomNumberGenerator()
        // Ranges of one, two, three and four bytes, and all of them at once.
        let ranges: [ClosedRange<UInt32>] = [
            0x20...0x7e, 0xa0...0x7ff, 0x800...0xd7ff, 0x1_0000...0x10_ffff,
        ]
        for mix in 0..<32 {
            let kinds = mix < 4 ? [ranges[mix]] : ranges
            var text: [UInt8] = []
            while text.count < Suppression.Limits.evidenceBytes - 4 {
                let range = kinds[Int.random(in: kinds.indices, using: &random)]
                guard let scalar = Unicode.Scalar(UInt32.random(in: range, using: &random)) else {
                    continue
                }
                text += Array(String(Character(scalar)).utf8)
            }
            let sealed = try keys.sealEvidence(text, of: mark)
            #expect(sealed.count <= Suppression.Limits.evidenceBytes)
            #expect(try keys.openEvidence(sealed, of: mark) == text)
        }
    }
}
