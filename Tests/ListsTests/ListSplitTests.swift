// Properties of the reader: cuts make no difference, and what was written is read.
//
// The oracle of the second is a writer, not another reader: random fields go out as a CSV, with and
// without quotes, and the people in it must come back.

import Lists
import Suppression
import Testing

@Suite struct ListSplitTests {
    static let small: [[UInt8]] = [
        "\u{FEFF}x,address,reason\r\n\"a\r\n\"\"b\"\"\",é@b.co,\"r\"\r\n\r\n,d@e.fr\n1,2,3,4\n"
            .bytes,
        "address\n\"a@b.co\nd@e.fr\n\"g@h.is\"\"\nj@k.li".bytes,
        "address;x\na\"b\n\"c\"d\ne@f.gr;\"y\r\nz\"\r\"h@i.jp\"\r\n\"\n\n\"\n\"k@l.mn".bytes,
        "mail\na@b.co\n".bytes, "email,n\r\na@b.co,\u{E9}\r\nc@d.ee,\"x\ry\"\r\n".latin,
        joined([0xFF, 0xFE], "address\tn\r\na@b.co\t\u{1F600}\r\nd@e.fr\t\"é\"\r\n".wide()),
        "address,n\na@b.co,1\nd@e.fr,2\n".wide(isBigEndian: true),
        "address,date\na@b.co,03/04/2024\nd@e.fr,21/03/2024\n".bytes.gzipped,
        "{\"address\":\"é@b.co\"}\r\n\n{\"address\":1}\n{\"address\":\"\\u0061@d.ee\"}".bytes,
        "{\"a\":[1,\"x\"],\"items\":[{\"email\":\"a@b.co\"},\r\n {\"email\":\"c@d.ee\"}]}".bytes,
        "Ann <a@b.co>, Bo <c@d.ee>, Cy <e@f.gr>\nDi <g@h.is>\n".bytes,
    ]

    @Test("cut anywhere, byte by byte, and read row by row, a list is the same", arguments: small)
    func everyCut(bytes: [UInt8]) {
        let whole = ReadList(bytes)
        #expect(!whole.rows.isEmpty)
        for cut in 0...bytes.count {
            #expect(ReadList(bytes, cuts: [cut]) == whole, "cut at \(cut)")
            #expect(ReadList(bytes, cuts: [cut], limit: 1) == whole, "cut at \(cut)")
        }
        #expect(ReadList(bytes, cuts: Array(0..<bytes.count)) == whole)
        #expect(ReadList(bytes, cuts: Array(0..<bytes.count), limit: 1) == whole)
    }

    @Test("damaged at random, a list is the same whole and in pieces")
    func damage() {
        var chance = SplitMix(seed: 0x51_75_65_6C_6C)
        let marks = joined("\",\r\n\0;\\{}:a ".bytes, [0xC3, 0xA9, 0xFF])
        for round in 0..<3_000 {
            var bytes = Self.small[round % Self.small.count]
            for _ in 0...chance.below(4) {
                let place = chance.below(bytes.count)
                switch chance.below(3) {
                case 0: bytes[place] = marks[chance.below(marks.count)]
                case 1: bytes.remove(at: place)
                default: bytes.insert(marks[chance.below(marks.count)], at: place)
                }
            }
            let cuts = (0..<4).map { _ in chance.below(bytes.count + 1) }.sorted()
            let whole = ReadList(bytes)
            let isSame = ReadList(bytes, cuts: cuts, limit: 1 + chance.below(4)) == whole
            #expect(isSame, "round \(round)")
        }
    }

    @Test("lists that are longer than the sample are the same in pieces and batches of any size")
    func long() {
        var chance = SplitMix(seed: 77)
        let forms: [(String) -> [UInt8]] = [
            { $0.bytes }, { joined([0xFE, 0xFF], $0.wide(isBigEndian: true)) },
            { $0.bytes.gzipped },
        ]
        for round in 0..<12 {
            var text = "name,email,date\r\n"
            for row in 0..<3_000 {
                let name = ["Ann", "\"Doe, \"\"Jo\"\"\"", "\"two\r\nlines\"", "\"open"][
                    chance.below(row < 1_500 ? 3 : 4)
                ]
                text += "\(name),m\(row)@b.co,\(1 + chance.below(28))/02/2024\r\n"
            }
            let bytes = forms[round % 3](text)
            let cuts = (0..<30).map { _ in chance.below(bytes.count + 1) }.sorted()
            let whole = ReadList(bytes)
            #expect(whole.rows.count == 3_000 && whole.dates.count < 1_000)
            #expect(whole.refusals.isEmpty)
            let isSame = ReadList(bytes, cuts: cuts, limit: 1 + chance.below(2_000)) == whole
            #expect(isSame, "round \(round)")
        }
    }

    @Test("whatever was written as a CSV is read, in pieces and batches of any size")
    func written() {
        var chance = SplitMix(seed: 8_058)
        let letters = ["a", ".", "é", "\u{1F600}", "\"", ",", "\n", "\r\n", ";", " x", "\t", "\r"]
        for round in 0..<100 {
            let width = 1 + chance.below(4)
            let place = chance.below(width)
            var text =
                (0..<width).map { $0 == place ? "address" : "c\($0)" }
                .joined(separator: ",") + "\r\n"
            var expected: [String] = []
            var line = 2
            for count in 0..<chance.below(200) {
                let fields = (0..<width).map { column in
                    if column == place { return "m\(count)@b.co" }
                    return (0..<chance.below(9)).map { _ in letters[chance.below(letters.count)] }
                        .joined()
                }
                expected.append("\(line) \(fields[place])")
                let row = fields.map { field in
                    let isPlain = field.utf8.allSatisfy { ![0x22, 0x2C, 0x0A, 0x0D].contains($0) }
                    if isPlain, chance.below(3) > 0 { return field }
                    return "\""
                        + field.split(separator: "\"", omittingEmptySubsequences: false)
                        .joined(separator: "\"\"") + "\""
                }.joined(separator: ",")
                text += row + (chance.below(2) == 0 ? "\n" : "\r\n")
                line += lineEnds(in: row) + 1
            }
            let bytes = Array(text.utf8)
            let cuts = (0..<chance.below(40)).map { _ in chance.below(bytes.count + 1) }.sorted()
            let list = ReadList(bytes, cuts: cuts, limit: 1 + chance.below(50))
            #expect(list.refusals.isEmpty, "round \(round)")
            let isSame = list.rows == expected
            #expect(isSame, "round \(round)")
        }
    }

    private func lineEnds(in text: String) -> Int {
        var count = 0
        var last: UInt8 = 0
        for byte in text.utf8 {
            if byte == 0x0D || byte == 0x0A && last != 0x0D { count += 1 }
            last = byte
        }
        return count
    }
}
