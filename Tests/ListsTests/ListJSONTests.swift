// Lists in JSON: a line each, arrays, and objects that wrap them.

import Lists
import Testing
import Wire

@Suite struct ListJSONTests {
    @Test("a value a line: members in any order, others ignored, escapes resolved")
    func lines() {
        let list = ReadList(
            "\u{FEFF}{\"address\":\"a@b.co\"}\r\n\n {\"address\": \"d@e.fr\"}\n"
                + "{\"x\":[1,{\"y\":null}],\"reason\":\"manual\",\"address\":\"\\u0067@h.is\"}\n"
                + "{\"address\":\"j@k.li\",\"created_at\":\"1970-01-02\",\"reason\":null} \n"
        )
        #expect(
            list.rows == ["1 a@b.co", "3 d@e.fr", "4 g@h.is (manual)", "5 j@k.li @86400000"]
        )
        #expect(list.refusals.isEmpty)
    }

    static let wrapped: [String] = [
        "[{\"email\":\"a@b.co\"},{\"email\":\"d@e.fr\"}]", "[\"a@b.co\", \"d@e.fr\"]",
        "{\"Suppressions\":[{\"EmailAddress\":\"a@b.co\"},{\"EmailAddress\":\"d@e.fr\"}]}",
        "{\"items\":[{\"address\":\"a@b.co\"},{\"address\":\"d@e.fr\"}],"
            + "\"paging\":{\"next\":\"https://api.example/?p=x@y.zz\"}}",
        "{\"by\":{\"email\":\"admin@corp.example\"},\"tags\":[\"x\"],\"list\":{\"members\":"
            + "[{\"email_address\":\"a@b.co\"},{\"email_address\":\"d@e.fr\"}]}}",
        "[{\"data\":{\"email\":\"a@b.co\"}},{\"data\":{\"email\":\"d@e.fr\"}}]",
        "{\"emails\":[\"a@b.co\",\"d@e.fr\"]}",
        "{\"items\":[{\"address\":\"a@b.co\"}]}{\"items\":[{\"address\":\"d@e.fr\"}]}",
    ]

    @Test("an array, and what wraps one", arguments: wrapped)
    func arrays(text: String) {
        #expect(ReadList(text).rows == ["1 a@b.co", "1 d@e.fr"])
        #expect(ReadList(text).refusals.isEmpty)
    }

    @Test("written over many lines, a row has the line where it begins")
    func pretty() {
        let text = """
            {
                "SuppressedDestinationSummaries": [
                    {
                        "EmailAddress": "a@b.co",
                        "Reason": "BOUNCE",
                        "LastUpdateTime": "2024-03-10T21:03:05-07:00"
                    },
                    {
                        "Reason": "COMPLAINT"
                    },
                    {
                        "EmailAddress": "d@e.fr"
                    }
                ]
            }
            """
        for form in [text, text.split(separator: "\n").joined(separator: "\r\n")] {
            let list = ReadList(form)
            #expect(list.rows == ["3 a@b.co (hard_bounce) @1710129785000", "11 d@e.fr"])
            #expect(list.refusals == ["8"] && list.faults == [.noAddress])
        }
    }

    @Test("nothing in an array is nobody in a list")
    func nobody() {
        for text in ["[]", "{\"Suppressions\":[]}", "{}"] {
            #expect(ReadList(text).rows.isEmpty && ReadList(text).refusals.count <= 1, "\(text)")
        }
    }

    @Test("comments and fences above JSON do not make it another list")
    func comments() {
        let rows =
            "{\"email\":\"a@b.co\",\"status\":\"active\"}\n"
            + "{\"email\":\"d@e.fr\",\"status\":\"inactive\"}\n"
        for text in ["# exported today\n" + rows, "// x\n" + rows, "```json\n" + rows + "```\n"] {
            let list = ReadList(text)
            #expect(list.rows == ["3 d@e.fr"] && list.skipped.count == 1, "\(text)")
            #expect(list.refusals.isEmpty)
        }
    }

    @Test("hashes in place of addresses are named")
    func hashes() {
        let text = "[{\"md5\":\"4a9d970a38b63f32496638e519ff34b3\"}]"
        #expect(ReadList(text).faults == [.hashes] && ReadList(text).refusals == ["1!"])
    }

    static let bad: [(String, RowFault)] = [
        ("{}", .noAddress), ("{\"address\":null}", .noAddress), ("{\"address\":\" \"}", .noAddress),
        ("{\"address\":1}", .notAddress), ("{\"address\":\"a\\u0000@b.co\"}", .nul),
        ("{\"address\":\"a@b.co\"", .json(.malformed(offset: 19, expected: "',' or '}'"))),
        ("{\"address\":\"a@b.co", .json(.malformed(offset: 18, expected: "the closing '\"'"))),
        ("address,reason", .json(.malformed(offset: 0, expected: "a value"))),
    ]

    @Test("a bad line is refused with its line", arguments: bad)
    func badLines(row: String, fault: RowFault) {
        let list = ReadList("{\"address\":\"w@x.yu\"}\n\(row)\n{\"address\":\"z@x.yu\"}\n")
        #expect(list.rows == ["1 w@x.yu", "3 z@x.yu"])
        #expect(list.refusals == ["2"] && list.faults == [fault])
    }

    @Test("a bad row of an array costs its row; an array that is cut off says so")
    func badArrays() {
        let list = ReadList(
            "[{\"email\":\"a@b.co\"},\n{\"email\":\"x\ny\"},\n{\"email\":\"d@e.fr\"}]"
        )
        #expect(list.rows == ["1 a@b.co", "4 d@e.fr"] && list.refusals == ["2"])
        let short = ReadList("[{\"email\":\"a@b.co\"},\n{\"email\":\"d@e.fr\"},\n{\"ema")
        #expect(short.rows == ["1 a@b.co", "2 d@e.fr"])
        #expect(short.refusals == ["3!"] && short.faults == [.cutOff])
    }

    @Test("an export of Quell names people by their digests")
    func export() {
        let text = """
            {"recipient":"00000000000000010000000000000002","stream":"news","topic":"*",\
            "pepper":"0f","reason":"unsubscribe","suppressed":true,\
            "since":"1970-01-02T00:00:00.000Z","ids":["x"],"source":"one-click"}
            {"recipient":"0000000000000003000000000000000A","stream":null,"reason":"pause",\
            "suppressed":false,"until":"1970-01-02T00:00:00.000Z"}
            """
        let list = ReadList(text)
        #expect(
            list.rows == [
                "1  (unsubscribe) @864000001/2 news * 0f", "2  (pause) until 864000003/10 lifted",
            ]
        )
        #expect(list.refusals.isEmpty && list.skipped.count == 0)
    }
}
