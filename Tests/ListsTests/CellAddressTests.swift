// The people that cells mean: each case is a way in which real lists spell somebody.

import Suppression
import Testing

@testable import Lists

/// What a cell gives: readings apart by blanks, alternatives in brackets.
private func read(_ cell: String) -> String {
    var found: [FoundAddress] = []
    AddressCell.read(cell.utf8.span, into: &found)
    return found.map {
        let text = String(decoding: $0.bytes, as: UTF8.self)
        return $0.isAlternative ? "(\(text))" : text
    }.joined(separator: " ")
}

private func isPlain(_ cell: String) -> Bool { AddressCell.isPlain(cell.utf8.span) }

@Suite struct CellAddressTests {
    @Test(
        "what was pasted or escaped around an address goes; the list's spelling stays a reading",
        arguments: [
            ("'eva1@example.com", "eva1@example.com ('eva1@example.com)"),
            ("%20eva2@example.com", "eva2@example.com (%20eva2@example.com)"),
            ("eva3%2Bnews@example.com", "eva3+news@example.com (eva3%2Bnews@example.com)"),
            ("d’arcy@example.com", "d'arcy@example.com (d’arcy@example.com)"),
            ("d`arcy@example.com", "d'arcy@example.com (d`arcy@example.com)"),
            ("anne\u{2010}marie@example.com", "anne-marie@example.com (anne‐marie@example.com)"),
            ("ｅｖａ４@example.com", "eva4@example.com (ｅｖａ４@example.com)"),
            ("eva5＠example．com", "eva5@example.com"),
            ("ï»¿eva6@example.com", "eva6@example.com (ï»¿eva6@example.com)"),
            ("\u{feff}eva6@example.com", "eva6@example.com"),
            ("ï»¿özil@example.com", "özil@example.com (ï»¿özil@example.com)"),
            ("\u{2013}eva7@example.com", "eva7@example.com (–eva7@example.com)"),
            ("\u{fffd}eva8@example.com", "eva8@example.com"),
            ("•eva9@example.com", "eva9@example.com (•eva9@example.com)"),
            (
                "dâ€™arcy@example.com",
                "d'arcy@example.com (d’arcy@example.com) (dâ€™arcy@example.com)"
            ),
            ("anne\u{ad}marie@example.com", "annemarie@example.com (anne-marie@example.com)"),
            ("m%FCller@example.com", "müller@example.com (m%FCller@example.com)"),
        ]
    )
    func pasted(cell: String, expected: String) { #expect(read(cell) == expected) }

    @Test(
        "what stands around an address on both sides was put there: one reading",
        arguments: [
            "'eva@example.com'", "\"eva@example.com\"", "`eva@example.com`", "‘eva@example.com’",
            "“eva@example.com”", "„eva@example.com“", "«eva@example.com»", "*eva@example.com*",
            "_eva@example.com_", "<eva@example.com>", "&lt;eva@example.com&gt;",
            "&amp;lt;eva@example.com&amp;gt;", "%3Ceva%40example.com%3E", "(eva@example.com)",
            "[eva@example.com]", "'eva'@example.com'",
        ]
    )
    func around(cell: String) {
        #expect(read(cell).split(separator: " ").first == "eva@example.com")
        #expect(!read(cell).contains("(") || cell.hasPrefix("_") || cell.hasPrefix("'eva'"))
    }

    @Test(
        "blanks and marks that nobody sees, at the ends and within",
        arguments: [
            "\u{a0}eva@example.com\u{a0}", "\u{200b}eva@example.com\u{200b}",
            "eva\u{200b}@example.com", "eva@exam\u{ad}ple.com", "eva@exam\u{200b}ple.com",
            "eva@example.com\u{200e}",
            "eva @example.com", "eva@ example.com", "eva @ example.com", "eva@example .com",
            "eva@example. com", "eva@example.com.", "eva@example.com,", "eva@example.com;",
            "eva@example.com!", "- eva@example.com", "• eva@example.com", "1. eva@example.com",
            "Â eva@example.com", "\u{3000}eva@example.com", "eva@@example.com", "\tEVA@example.com",
        ]
    )
    func unseen(cell: String) { #expect(read(cell).lowercased() == "eva@example.com") }

    @Test(
        "names, comments and links",
        arguments: [
            "Eva <eva@example.com>", "\"Lee, Eva\" <eva@example.com>", "Lee, Eva <eva@example.com>",
            "eva@example.com (Eva)", "mailto:eva@example.com?subject=stop",
            "MAILTO:eva@example.com",
            "<mailto:eva@example.com>", "Eva Lee eva@example.com", "E-Mail: eva@example.com",
            "Email:eva@example.com", "eva@example.com <eva@example.com>",
            "\"eva@example.com\" <eva@example.com>", "\"Eva @ work\" <eva@example.com>",
            "[eva@example.com](mailto:eva@example.com)", "Eva<eva@example.com>", "<eva@example.com",
            "\"Eva <eva@example.com>", "eva (at) example.com", "eva[at]example[dot]com",
            "Eva <eva(at)example.com>", "eva%40example.com", "eva&#64;example.com",
        ]
    )
    func named(cell: String) { #expect(read(cell) == "eva@example.com") }

    @Test(
        "several people in a cell",
        arguments: [
            "eva@example.com, bo@example.com", "eva@example.com;bo@example.com",
            "eva@example.com bo@example.com", "eva@example.com\nbo@example.com",
            "eva@example.com\r\nbo@example.com\r\n",
            "Eva <eva@example.com>, Bo Ek <bo@example.com>",
            "Eva <eva@example.com>; \"Ek, Bo\" <bo@example.com>", "eva@example.com/bo@example.com",
            "eva@example.com and bo@example.com", "eva@example.com | bo@example.com",
            "\"eva@example.com, bo@example.com\"", "eva@example.com、bo@example.com",
            "Eva <eva@example.com> Bo <bo@example.com>",
            "eva@example.com, bo@example.com, Eva@example.com",
        ]
    )
    func several(cell: String) { #expect(read(cell) == "eva@example.com bo@example.com") }

    @Test("another address of a person is an alternative")
    func other() {
        #expect(read("eva@example.org <eva@example.com>") == "eva@example.com (eva@example.org)")
        #expect(read("eva@example.com (eva@example.org)") == "eva@example.com (eva@example.org)")
    }

    @Test("quotes that go on with an @ hold no name, but a part of the address")
    func quotedLocalPart() {
        #expect(read("Eva <\"eva lee\"@example.com>") == "\"eva lee\"@example.com")
    }

    @Test(
        "addresses that are well stay as they are",
        arguments: [
            "müller@例え.jp", "用户@例子.中国", "o'brien@example.com", "_eva_@example.com", "eva@localhost",
            "eva@[192.0.2.1]", "\"eva lee\"@example.com", "eva+news@mail.my-host.example",
            "#@example.com",
            "नमस्ते@example.com", "x%y@example.com", "$eva@example.com", "eva@my_host.example.com",
        ]
    )
    func well(cell: String) { #expect(read(cell) == cell) }

    @Test(
        "prose, halves and what is torn give nobody",
        arguments: [
            "see me @ 5", "", " ", "eva", "@", "eva@", "@example.com", "@eva_lee", "Meet me (at) 5",
            "see me (at) example.com", "Meet bo (at) example.com", "eva lee@example.com",
            "EVA LEE@EXAMPLE.COM",
            "eva@example.co m", "eva@exam ple.com", "eva@example,com", "eva@example..com",
            "eva@example.com bo@", "eva@example.com, bo@example", "m\u{fffd}ller@example.com",
            "https://example.com/?e=eva@example.com", "eva@example.combo@example.com",
            "a:b@example.com",
            "eva..lee@example.com", "eva@example.com\u{2014}Bo", "eva at example dot com",
            "12 @ 3.50", "eva@-example.com", "\"eva@example.com, bo@\"",
        ]
    )
    func nobody(cell: String) { #expect(read(cell) == "") }

    @Test("a cell names a bounded number of people, and more than that are none of them")
    func bound() {
        func list(_ count: Int) -> String {
            (0..<count).map { "p\($0)@example.com" }.joined(separator: ",")
        }
        #expect(
            read(list(CellLimits.addresses)).split(separator: " ").count == CellLimits.addresses
        )
        #expect(read(list(CellLimits.addresses + 1)) == "")
        #expect(
            read("\(String(repeating: "&amp;", count: 9))lt;eva@example.com&gt;")
                == "eva@example.com"
        )
    }

    @Test("the fast look takes what is plain, and nothing that has a second reading")
    func plain() {
        for cell in [
            "eva@example.com", "Eva.Lee+x_1-2@mail.example.com", "a@b", "1@2.de", "e-@b.c",
        ] {
            #expect(isPlain(cell), "\(cell)")
            #expect(read(cell) == cell)
        }
        let others = [
            "", "@", "a@", "@b", "a@b@c", ".a@b.c", "a.@b.c", "a..b@c.d", "a@b..c", "a@b.c.",
            "a@-b.c",
            "a@b-.c", "a@b_c.d", "a@b+c.d", "-a@b.c", "_a@b.c", "+a@b.c", "'a@b.c", " a@b.c",
            "ä@b.c",
            "a@b.c-", "a@b.c ", "a b@c.d", String(repeating: "a", count: 65) + "@b.c",
            "a@" + String(repeating: "b", count: 64) + ".c",
            "a@" + String(repeating: "b.", count: 130) + "c",
        ]
        for cell in others { #expect(!isPlain(cell), "\(cell)") }
    }
}

@Suite struct CellAddressLawTests {
    private static let parts = [
        "eva", "bo", "@", "@", "example.com", "example", ".", ",", ";", " ", "\n", "'", "’", "\"",
        "“",
        "”", "<", ">", "(", ")", "[", "]", "%20", "%2B", "%40", "%25", "&amp;", "&lt;", "&#64;",
        "lt;",
        "(at)", "(dot)", "mailto:", "?subject=x", "•", "–", "-", "‐", "\u{ad}", "\u{200b}",
        "\u{200d}",
        "\u{feff}", "\u{fffd}", "ï»¿", "â€™", "ｅ", "＠", "％", "２０", "müller", "例え.jp", "_", "+", "*",
        "/",
        "|", "`", "\\", "=", "😀", "e\u{301}", "Eva", "Lee", "xn--", "#", "\u{a0}", "Ã¼", ":", "1",
    ]

    @Test(
        "reading what was read finds the same people again",
        arguments: 1...8 as ClosedRange<UInt64>
    )
    func closed(seed: UInt64) {
        var random = SplitMix(seed: seed)
        var count = 0
        for _ in 0..<4_000 {
            var cell = ""
            for _ in 0..<Int.random(in: 1...4, using: &random) {
                cell += Self.parts.randomElement(using: &random) ?? ""
            }
            cell += Bool.random(using: &random) ? "eva@example.com" : "o’lee@例え.jp"
            for _ in 0..<Int.random(in: 0...4, using: &random) {
                cell += Self.parts.randomElement(using: &random) ?? ""
            }
            var found: [FoundAddress] = []
            AddressCell.read(cell.utf8.span, into: &found)
            let people = Set(found.map(\.bytes))
            for one in found {
                var again: [FoundAddress] = []
                AddressCell.read(one.bytes.span, into: &again)
                let same = Set(again.map(\.bytes))
                #expect(
                    same.contains(one.bytes) && same.isSubset(of: people),
                    "\(cell.debugDescription)"
                )
            }
            count += found.count
        }
        #expect(count > 1_000)
    }
}
