// Rows of a known shape are read as the tree reads them.

import Lists
import Testing

@Suite struct ExportShapeTests {
    /// Members that change the shape or the meaning of a row.
    static let endings = [
        #""reason":"unsubscribe","suppressed":true,"since":"1970-01-02T00:00:00.000Z""#,
        #""reason":"complaint","suppressed":true,"since":"1970-01-03T00:00:00.000Z""#,
        #""reason":"complaint","suppressed":false,"since":null"#,
        #""reason":"pause","suppressed":true,"until":"2099-01-02T00:00:00.000Z""#,
        #""reason":"legal","suppressed":true,"address":"ada@example.com""#,
        #""reason":"legal","suppressed":true,"address":"bo@example.com""#,
        #""reason":"legal","suppressed":true,"address":"zoë@example.com""#,
        #""reason":"legal","suppressed":true,"address":"""#,
        #""reason":"legal","suppressed":true,"address":null"#,
        #""reason":"legal","suppressed":true,"source":"import""#,
        #""reason":"legal","suppressed":true,"source":"cy@example.com""#,
        #""reason":"legal","suppressed":true,"domain":"example.com""#,
        #""reason":"legal","suppressed":true,"suppressed":false"#,
        #""reason":"exception","overrides_reason":"unsubscribe","active":true"#,
        #""reason":"exception","overrides_reason":"unsubscribe","active":false"#,
    ]

    /// An array keeps a row from having a shape.
    func list(withArrays: Bool) -> ReadList {
        let lines = (0..<4 * Self.endings.count).map { number in
            #"{"recipient":"000000000000000100000000000000\#(10 + number)","stream":"s\#(number)","#
                + #""topic":"*","pepper":"0f","# + Self.endings[number % Self.endings.count]
                + (withArrays ? #","ids":[]}"# : "}")
        }
        return ReadList(lines.joined(separator: "\n"))
    }

    @Test("the rows are the same with and without shapes")
    func same() {
        let (quick, slow) = (list(withArrays: false), list(withArrays: true))
        #expect(quick.rows == slow.rows)
        #expect(quick.refusals == slow.refusals)
        #expect(quick.refusals == ["13", "28", "43", "58"])
        #expect(quick.rows.count == 56)
    }
}
