// The cipher as it is called here, against Crypto's own way to it.

import Cipher
import Crypto
import Foundation
import Suppression
import Testing

@Suite struct CipherKeyTests {
    private let secret = SymmetricKey(data: (0..<32).map { UInt8($0 * 5) })

    private func bytes(_ count: Int, _ random: inout SplitMix) -> [UInt8] {
        (0..<count).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    }

    @Test("seals what Crypto seals, behind what is there, and opens it; also nothing at all")
    func equalsCrypto() throws {
        var random = SplitMix(seed: 1)
        let key = CipherKey(secret)
        for count in Array(0...300) + [70_000] {
            let (plain, nonce) = (bytes(count, &random), bytes(12, &random))
            let header = bytes(count % 20, &random)
            let box = try ChaChaPoly.seal(
                plain,
                using: secret,
                nonce: ChaChaPoly.Nonce(data: nonce),
                authenticating: header
            )
            var sealed = nonce
            key.seal(plain.span, header: header.span, nonce: nonce.span, onto: &sealed)
            #expect(sealed == Array(box.combined), "\(count)")
            let rest = Array(sealed[12...])
            let opened = key.open(rest.span, header: header.span, nonce: nonce.span)
            #expect(opened == plain, "\(count)")
        }
    }

    @Test("computes the same HMAC as Crypto")
    func authenticates() {
        var random = SplitMix(seed: 3)
        for count in 0...500 {
            let message = bytes(count, &random)
            let expected = Array(HMAC<SHA256>.authenticationCode(for: message, using: secret))
            let code = HMACKey(secret).code(of: message.span)
            let found = code.indices.map { code[$0] }
            #expect(found == expected, "\(count)")
        }
    }

    @Test("derives the same keys as Crypto's HKDF, also without a salt")
    func derives() {
        var random = SplitMix(seed: 4)
        for count in 0...130 {
            let (master, salt) = (bytes(32, &random), bytes(count, &random))
            let purpose: [UInt8] = bytes(count % 40, &random)
            let expected: SymmetricKey = HKDF<SHA256>.deriveKey(
                inputKeyMaterial: SymmetricKey(data: master),
                salt: salt,
                info: purpose,
                outputByteCount: 32
            )
            let found: [UInt8] = hkdfKey(secret: master, salt: salt, purpose: purpose)
            #expect(SymmetricKey(data: found) == expected, "\(count)")
        }
    }

    @Test("opens nothing of which one bit is another, or that is cut")
    func refuses() {
        var random = SplitMix(seed: 2)
        let key = CipherKey(secret)
        let (plain, header, nonce) = (bytes(25, &random), bytes(13, &random), bytes(12, &random))
        var sealed: [UInt8] = []
        key.seal(plain.span, header: header.span, nonce: nonce.span, onto: &sealed)
        func opens(_ parts: [[UInt8]]) -> Bool {
            let (sealed, header, nonce) = (parts[0], parts[1], parts[2])
            return key.open(sealed.span, header: header.span, nonce: nonce.span) != nil
        }
        let whole = [sealed, header, nonce]
        #expect(opens(whole))
        for part in whole.indices {
            for bit in 0..<(8 * whole[part].count) {
                var (flipped, cut) = (whole, whole)
                flipped[part][bit / 8] ^= 1 << (bit % 8)
                cut[part].removeSubrange((bit / 8)...)
                #expect(!opens(flipped) && !opens(cut), "\(part) \(bit)")
            }
        }
    }
}
