// Files that are no lists, and compressed ones.

import Lists
import Suppression
import Testing

@Suite struct ListFileTests {
    static let zip = joined("PK\u{3}\u{4}".bytes, [UInt8](repeating: 0, count: 26))

    static let files: [(String, [UInt8])] = [
        ("xlsx", joined(zip, "[Content_Types].xml".bytes)),
        ("xls", [0xD0, 0xCF, 0x11, 0xE0, 0xA1]),
        ("ods", joined(zip, "mimetypeapplication/vnd.oasis.opendocument.spreadsheet".bytes)),
        ("zip", joined(zip, "list.csv".bytes)), ("bzip2", "BZh91AY".bytes),
        ("zstd", [0x28, 0xB5, 0x2F, 0xFD, 0]), ("7z", [0x37, 0x7A, 0xBC, 0xAF, 0x27, 0x1C]),
        ("PDF", "%PDF-1.7\n".bytes), ("image", [0x89, 0x50, 0x4E, 0x47, 0x0D, 0x0A]),
        ("HTML", "\n<!DOCTYPE html><p>a@b.co</p>".bytes),
    ]

    @Test("what is no list is named, with the way out", arguments: files.indices)
    func foreign(at index: Int) {
        let (name, bytes) = Self.files[index]
        for form in [
            bytes, bytes.gzipped, joined(bytes, [UInt8](repeating: 0x41, count: 5_000)),
        ] {
            let list = ReadList(form)
            #expect(list.refusals == ["1!"] && list.rows.isEmpty)
            let text = list.faults.first?.description ?? ""
            #expect(text.contains(name), "\(text)")
            let hasWayOut = text.contains("CSV") || text.contains("unpack")
            #expect(hasWayOut, "\(text)")
        }
    }

    @Test("a compressed list that is cut off or damaged says so, behind its sound rows")
    func damaged() {
        var chance = SplitMix(seed: 7)
        let text =
            "address\n" + (0..<5_000).map { _ in "m\(chance.below(1 << 30))@b.co\n" }.joined()
        let whole = Array(text.utf8).gzipped
        let short = ReadList(Array(whole.dropLast(whole.count / 2)))
        #expect(short.faults == [.damagedGzip] && short.refusals.last?.hasSuffix("!") ?? false)
        #expect(short.rows.count > 1_000 && short.rows.count < 5_000)
        let rows = ReadList(text).rows
        #expect(short.rows == Array(rows.prefix(short.rows.count)), "no half row at the end")
        var broken = whole
        broken[whole.count / 2] ^= 0x55
        #expect(ReadList(broken).faults.contains(.damagedGzip))
        #expect(ReadList(joined(whole, "more".bytes)).faults == [.damagedGzip])
    }

    @Test("what is compressed a thousandfold comes out in bounded steps")
    func bomb() {
        let line = String(repeating: " ", count: 999) + "\n"
        let bytes = ("address\n" + String(repeating: line, count: 4_000)).bytes.gzipped
        var parser = ListParser()
        var batch = ListBatch()
        var consumed = 0
        var calls = 0
        while consumed < bytes.count, calls < 1_000 {
            let rest = bytes.span.extracting(consumed..<bytes.count)
            consumed += parser.parse(rest, limit: 1_000, into: &batch)
            #expect(parser.heldBytes < 400_000)
            calls += 1
        }
        #expect(calls > 3 && consumed == bytes.count && batch.count == 0)
    }

    @Test("a copy of a reader reads on by itself")
    func copies() {
        let text = "address\n" + (0..<20_000).map { "m\($0)@b.co\n" }.joined()
        let bytes = Array(text.utf8).gzipped
        var parser = ListParser()
        var batch = ListBatch()
        let half = bytes.count / 2
        var start = 0
        while start < half {
            start += parser.parse(bytes.span.extracting(start..<half), limit: .max, into: &batch)
        }
        let copy = parser
        for var reader in [parser, copy] {
            var batch = batch
            var at = half
            while at < bytes.count {
                let rest = bytes.span.extracting(at..<bytes.count)
                at += reader.parse(rest, limit: .max, into: &batch)
            }
            reader.finish(into: &batch)
            #expect(batch.rows.count == 20_000 && batch.refusals.isEmpty)
        }
    }

    @Test("the format is found by its type, whatever its letters and parameters")
    func types() {
        func format(_ text: String) -> ListFormat? { ListFormat(contentType: text.utf8.span) }
        #expect(format("Text/CSV; charset=utf-8") == .csv)
        #expect(format("application/x-ndjson") == .json)
        #expect(format("application/ndjson") == .json && format("application/jsonl ") == .json)
        for text in ["", "image/png", "text/csvx", "text/cs"] { #expect(format(text) == nil) }
    }
}
