// An export that breaks off goes on at another node: every row once, whatever the cut.

import Client
import ClientBulk
import Testing

private func row(_ person: Int, _ topic: String) -> String {
    let digits = String(person, radix: 16)
    let recipient = String(repeating: "0", count: 32 - digits.count) + digits
    return #"{"recipient":"\#(recipient)","stream":"s","topic":"\#(topic)"}"# + "\n"
}

private let rows = [
    row(1, "a"), row(2, "a"), row(2, "b"), row(2, "c"), row(0x30, "a"), row(0xa0, "a"),
    row(0xa0, "b"),
]

@Suite struct ExportJoinTests {
    @Test("whatever byte the first node ends at, the rows come once and in order")
    func everyCut() {
        let whole = Array(rows.joined().utf8)
        for cut in 0...whole.count {
            var join = ExportJoin()
            var written = join.take(Array(whole[..<cut]))
            join.restart()
            #expect(join.canResume)
            for start in stride(from: 0, to: whole.count, by: 7) {
                written += join.take(Array(whole[start..<min(start + 7, whole.count)]))
            }
            written += join.finish()
            #expect(written == whole, "cut at \(cut)")
        }
    }

    @Test("two breaks in one export, and a node that has news meanwhile")
    func twice() {
        var join = ExportJoin()
        var written = join.take(Array(rows[0...4].joined().utf8))
        join.restart()
        written += join.take(Array((row(1, "z") + rows[1...5].joined()).utf8))
        join.restart()
        written += join.take(Array(rows.joined().utf8)) + join.finish()
        #expect(String(decoding: written, as: UTF8.self) == rows.joined())
    }

    @Test("rows that cannot be placed go out, and say that nothing can be resumed")
    func unknown() {
        for odd in ["{\"person\":1}\n", row(1, "a")] {
            var join = ExportJoin()
            let text = row(5, "a") + odd + row(6, "a")
            let written = join.take(Array(text.utf8)) + join.finish()
            #expect(!join.canResume)
            #expect(written.count == text.utf8.count)
        }
    }
}
