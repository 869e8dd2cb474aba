// Chance from a seed and digits: small things that disks, links and pinned seeds rest on.

import Suppression
import Testing

@Suite struct NumberTests {
    @Test("SplitMix gives the published numbers, whoever asks")
    func published() {
        // The first outputs of the authors' reference for the seeds 0 and 1,234,567.
        var zero = SplitMix(seed: 0)
        #expect(zero.next() == 0xe220_a839_7b1d_cdaf)
        #expect(zero.next() == 0x6e78_9e6a_a1b9_65f4)
        #expect(zero.next() == 0x06c4_5d18_8009_454f)
        var other = SplitMix(seed: 1_234_567)
        #expect(other.next() == 6_457_827_717_110_365_317)
        #expect(other.below(10) == 3_203_168_211_198_807_973 % 10)
    }

    @Test("hexadecimal digits of either case have a value, and no other byte has")
    func digits() {
        let digits = Array("0123456789abcdef".utf8)
        for byte in UInt8.min ... .max {
            let lower = (0x41...0x5a).contains(byte) ? byte + 0x20 : byte
            #expect(byte.hexValue.map(Int.init) == digits.firstIndex(of: lower), "\(byte)")
        }
    }
}
