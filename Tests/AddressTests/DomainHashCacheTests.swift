// The cache of domain hashes gives what hashing gives.

import Address
import Suppression
import Testing

@Suite struct DomainHashCacheTests {
    @Test("for similar domains of every length, and for tenants that take turns")
    func agreesWithHashing() throws {
        let digesters = try [UInt8(1), 2].map {
            Digester(try #require(Pepper(Array(repeating: $0, count: 32))))
        }
        var random = SplitMix(seed: 1)
        var cache = DomainHashCache()
        var address = CanonicalAddress()
        for round in 0..<4_000 {
            let local = String(repeating: "a", count: 1 + random.below(64))
            let label = String(repeating: "b", count: 1 + random.below(36))
            let text = Array("\(local)@\(label).\(["co", "com", "con"][random.below(3)])".utf8)
            try address.read(text.span)
            let digester = digesters[round / 500 % 2]
            let (cached, hashed) = (cache.hash(of: address, digester), digester.domain(of: address))
            #expect(cached == hashed)
        }
    }
}
