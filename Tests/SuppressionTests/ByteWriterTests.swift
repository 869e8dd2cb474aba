// Pieces written into room that was asked for once.

import Suppression
import Testing

@Suite struct ByteWriterTests {
    @Test("writes behind what is there, no more than was put, and into no copy")
    func pieces() {
        var bytes: [UInt8] = [9]
        bytes.reserveCapacity(100)
        let (copy, more) = (bytes, [7, 8] as [UInt8])
        bytes.append(atMost: 50) { out in
            out.put(byte: 1)
            out.put(bigEndian: UInt32(0x0203_0405))
            out.put(littleEndian: UInt16(0x0203))
            out.put("ab")
            out.put(more.span)
            out.put(more.span.extracting(first: 0))
        }
        #expect(bytes == [9, 1, 2, 3, 4, 5, 3, 2, 0x61, 0x62, 7, 8] && copy == [9])
    }

    @Test("nothing goes into an array that has no room at all")
    func nothing() {
        var bytes: [UInt8] = []
        bytes.append(atMost: 0) { $0.put("") }
        #expect(bytes.isEmpty)
    }

    @Test("writes every number of digits, to the last byte of its room")
    func digits() {
        let powers = (0..<19).reduce([UInt64(1)]) { all, _ in all + [all[all.count - 1] * 10] }
        for number in powers + powers.map({ $0 - 1 }) + [.max] {
            var bytes: [UInt8] = []
            bytes.append(atMost: "\(number)".count) { $0.put(digitsOf: number) }
            #expect(String(decoding: bytes, as: UTF8.self) == "\(number)")
        }
    }

    @Test("traps where the room ends")
    func past() async {
        await #expect(processExitsWith: .failure) {
            var bytes: [UInt8] = []
            bytes.append(atMost: 1) { out in for _ in 0..<4_096 { out.put(byte: 1) } }
        }
    }
}
