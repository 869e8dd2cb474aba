// What opens a backup, what does not, and what a restored cluster can still open.

import Suppression
import Testing

@testable import Token

@Suite struct RecoveryKeyTests {
    @Test("the recovery key opens what its public half has sealed, and nobody else's")
    func sealing() throws {
        let key = RecoveryKey.random()
        let again = try #require(RecoveryKey(text: Array((key.text + "\n").utf8)))
        let lock = try #require(RecoveryLock(hex: Array(key.lock.hex.utf8)))
        #expect(lock == again.lock)
        let sealed = try lock.seal([1, 2, 3])
        #expect(try again.open(sealed) == [1, 2, 3])
        #expect(throws: TokenError.forged) { try RecoveryKey.random().open(sealed) }
        for at in [0, 31, 32, sealed.count - 1] {
            var changed = sealed
            changed[at] ^= 1
            #expect(throws: TokenError.self, "byte \(at)") { try key.open(changed) }
        }
    }

    @Test("what is no recovery key is none: other keys, and its own public half")
    func badKeys() {
        let key = RecoveryKey.random()
        for text in ["", ApiKey.random().text, key.lock.hex, key.text + "A"] {
            #expect(RecoveryKey(text: Array(text.utf8)) == nil)
        }
        #expect(RecoveryLock(hex: Array(key.text.utf8)) == nil)
    }

    @Test("a chunk opens in its own place, behind its own head, and the last one as the last")
    func chunks() throws {
        let key = FileCipher.randomKey()
        let cipher = FileCipher(fileKey: key, head: [1])
        let sealed = cipher.seal([7, 8], number: 3, isLast: false)
        #expect(try cipher.open(sealed, number: 3, isLast: false) == [7, 8])
        #expect(throws: TokenError.forged) { try cipher.open(sealed, number: 4, isLast: false) }
        #expect(throws: TokenError.forged) { try cipher.open(sealed, number: 3, isLast: true) }
        let other = FileCipher(fileKey: key, head: [2])
        #expect(throws: TokenError.forged) { try other.open(sealed, number: 3, isLast: false) }
    }

    @Test("a link of a key that no register names opens where the cluster's secret is known")
    func lostTokenKeys() throws {
        let secret = ClusterSecret.random()
        let master = secret.tokenMaster(of: demo, id: 5)
        var maker = TokenKeyRing(tenant: demo, secret: secret)
        maker.add(TokenKey(id: 5, createdSeconds: 1, master: master, tenant: demo))
        let link = try maker.mint(claims)
        #expect(try TokenKeyRing(tenant: demo, secret: secret).opened(link) == claims)
        #expect(throws: TokenError.unknownKey) { try TokenKeyRing(tenant: demo).opened(link) }
        let stranger = TokenKeyRing(tenant: demo, secret: ClusterSecret.random())
        #expect(throws: TokenError.forged) { try stranger.opened(link) }
    }
}
