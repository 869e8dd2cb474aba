// Eight bytes at a time find what one at a time finds.

import Suppression
import Testing
import Wire

@Suite struct ByteSearchTests {
    @Test("finds the first place from any start, among bytes that differ from it by one bit")
    func first() {
        var random = SplitMix(seed: 1)
        for _ in 0..<5_000 {
            let wanted = UInt8(random.below(256))
            let bytes = (0..<random.below(30)).map { _ in
                wanted ^ UInt8(truncatingIfNeeded: 1 << random.below(9))
            }
            let start = random.below(bytes.count + 1)
            let found = bytes.span.offset(of: wanted, from: start)
            #expect(found == bytes[start...].firstIndex(of: wanted), "\(bytes) \(wanted)")
        }
    }
}
