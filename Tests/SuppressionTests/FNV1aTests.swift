// Results of FNV-1a are stored, so they must stay those of its specification.

import Suppression
import Testing

@Suite struct FNV1aTests {
    @Test("the hash matches the published test vectors")
    func vectors() {
        #expect(FNV1a().value == 0xCBF2_9CE4_8422_2325)
        #expect(FNV1a("a".utf8).value == 0xAF63_DC4C_8601_EC8C)
        #expect(FNV1a("foobar".utf8).value == 0x8594_4171_F739_67E8)
    }
}
