// An outline accepts what `JSONValue` accepts, and finds the same values.

import Testing
import Wire

@Suite struct JSONOutlineTests {
    static let sample = #"{"a":"x", "b":[true,null,{"c":-1.5e3}],"d":"\"é\\","e":{},"f":false}"#

    @Test("lists each value with its depth, name and kind")
    func items() {
        let bytes = Array(Self.sample.utf8)
        var outline = JSONOutline()
        let isRead = outline.read(bytes.span)
        #expect(isRead)
        let found = outline.items.map { item in
            let text =
                item.string(in: bytes.span) ?? String(decoding: bytes[item.value], as: UTF8.self)
            return "\(item.depth) \(String(decoding: bytes[item.name], as: UTF8.self)) \(text)"
        }
        let expected = [
            "0  ", "1 a x", "1 b ", "2  true", "2  null", "2  ", "3 c -1.5e3", #"1 d "é\"#, "1 e ",
            "1 f false",
        ]
        #expect(found == expected)
        let kinds: [JSONOutline.Kind] = [
            .object, .plain, .array, .yes, .null, .object, .number, .escaped, .object, .no,
        ]
        #expect(outline.items.map(\.kind) == kinds)
    }

    @Test("agrees with the tree about each text that is cut off or has one byte changed")
    func damage() {
        let whole = Array(Self.sample.utf8)
        var outline = JSONOutline()
        for at in whole.indices {
            var texts = [Array(whole[..<at]), Array(whole[..<at] + whole[(at + 1)...])]
            for byte in Array("\"\\,:[]{}0x \n".utf8) + [0, 0xFF] {
                texts.append(Array(whole[..<at]) + [byte] + whole[(at + 1)...])
            }
            for text in texts {
                let isRead = outline.read(text.span)
                #expect(isRead == ((try? JSONValue(parsing: text)) != nil), "\(text)")
            }
        }
    }
}
