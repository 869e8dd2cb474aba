// A log-in's cookie opens with its own proof alone, on each node of the cluster, until its end.

import Suppression
import Testing

@testable import Token

@Suite struct SealedSessionTests {
    private let key = Array("qa_some-key".utf8)

    @Test("a cookie opens with the proof of its log-in, and with no other")
    func isBound() throws {
        let cluster = ClusterKey.random()
        let (proof, other) = (ClusterKey.sessionProof(), ClusterKey.sessionProof())
        let cookie = cluster.sealSession(key: key, proof: proof, untilSeconds: 100)
        #expect(cookie.allSatisfy(Base64URL.isCharacter))
        #expect(try cluster.openSession(cookie.span, proof: proof, nowSeconds: 99) == key)
        #expect(throws: TokenError.forged) {
            try cluster.openSession(cookie.span, proof: other, nowSeconds: 99)
        }
        #expect(throws: TokenError.forged) {
            try ClusterKey.random().openSession(cookie.span, proof: proof, nowSeconds: 99)
        }
    }

    @Test("a cookie ends with its time, and what is none is refused")
    func ends() throws {
        let cluster = ClusterKey.random()
        let proof = ClusterKey.sessionProof()
        let cookie = cluster.sealSession(key: key, proof: proof, untilSeconds: 100)
        #expect(throws: TokenError.expired) {
            try cluster.openSession(cookie.span, proof: proof, nowSeconds: 100)
        }
        for text in ["", "AQ", "%%%", "AgAA"] {
            #expect(throws: TokenError.self) {
                try cluster.openSession(Array(text.utf8).span, proof: proof, nowSeconds: 0)
            }
        }
    }
}
