// Dates as services and spreadsheets write them; what has two readings is not read.

import Testing
import Wire

@testable import Lists

@Suite struct CellDateTests {
    /// 2026-11-21T12:00:00Z.
    private static let now: UInt64 = 1_795_262_400_000

    private func read(_ cell: String, besides others: [String] = []) -> String? {
        var column = DateColumn(nowMillis: Self.now)
        for other in others + [cell] { column.observe(other.utf8.span) }
        switch column.read(cell.utf8.span) {
        case .none: return "none"
        case .unreadable: return nil
        case .millis(let millis): return Timestamp.text(millis: millis)
        }
    }

    @Test(
        "dates with one reading",
        arguments: [
            ("2024-03-10T08:58:33-05:00", "2024-03-10T13:58:33.000Z"),
            ("2024-03-21 10:00:00", "2024-03-21T10:00:00.000Z"),
            ("2024-03-21T10:00:00", "2024-03-21T10:00:00.000Z"),
            ("2024-03-21 10:00", "2024-03-21T10:00:00.000Z"),
            ("2024-03-04 05:06:07.123456+00:00", "2024-03-04T05:06:07.123Z"),
            ("2024-03-04 05:06:07.5 UTC", "2024-03-04T05:06:07.500Z"),
            ("2024-03-04 05:06:07+02", "2024-03-04T03:06:07.000Z"),
            ("2024-01-14 19:08:17.51258", "2024-01-14T19:08:17.512Z"),
            ("Fri, 21 Oct 2022 11:02:55 GMT", "2022-10-21T11:02:55.000Z"),
            ("Fri, 21 Oct 2022 11:02:55 -0500", "2022-10-21T16:02:55.000Z"),
            ("21 Oct 22 11:02 EST", "2022-10-21T16:02:00.000Z"),
            ("Fri Oct 21 11:02:55 2022", "2022-10-21T11:02:55.000Z"),
            ("Fri Oct 21 11:02:55 +0000 2022", "2022-10-21T11:02:55.000Z"),
            (
                "Fri Oct 21 2022 11:02:55 GMT+0200 (Central European Summer Time)",
                "2022-10-21T09:02:55.000Z"
            ),
            ("1711015200", "2024-03-21T10:00:00.000Z"),
            ("1711015200.25", "2024-03-21T10:00:00.250Z"),
            ("1711015200123", "2024-03-21T10:00:00.123Z"),
            ("2024-03-21", "2024-03-21T00:00:00.000Z"),
            ("2024/3/1", "2024-03-01T00:00:00.000Z"),
            ("20240321", "2024-03-21T00:00:00.000Z"),
            ("20240321100203", "2024-03-21T10:02:03.000Z"),
            ("03/21/2024", "2024-03-21T00:00:00.000Z"),
            ("21.03.2024", "2024-03-21T00:00:00.000Z"),
            ("04.03.2024 09:05", "2024-03-04T09:05:00.000Z"),
            ("03/03/2024", "2024-03-03T00:00:00.000Z"),
            ("3/21/24 2:05 PM", "2024-03-21T14:05:00.000Z"),
            ("3/21/2024 12:05:09\u{202f}AM", "2024-03-21T00:05:09.000Z"),
            ("21/03/2024 2:05 p. m.", "2024-03-21T14:05:00.000Z"),
            ("21-Mar-24", "2024-03-21T00:00:00.000Z"),
            ("March 21st, 2024", "2024-03-21T00:00:00.000Z"),
            ("21. März 2024", "2024-03-21T00:00:00.000Z"),
            ("21 de marzo de 2024", "2024-03-21T00:00:00.000Z"),
            ("1er août 2024", "2024-08-01T00:00:00.000Z"),
            ("29.02.2024", "2024-02-29T00:00:00.000Z"),
        ]
    )
    func one(cell: String, expected: String) { #expect(read(cell) == expected) }

    @Test(
        "what may be two days, or none, is not read",
        arguments: [
            "03/04/2024", "10-01-2024 08:00:00", "01/02/03", "12345", "5", "yesterday",
            "2024-02-30", "29.02.2023", "31/31/2024", "1969-12-31", "2026-11-24", "2031-01-01",
            "1.71E+09", "12:30", "2024-03-21 25:00", "2024-03-21 13:00 PM", "21 Oct 2022 11:02 IST",
            "-1711015200", "202403211000", "2024-03-21 10:00 +99", "21 21 Oct 2022", "Oct Nov 2022",
            "20240321107500", "99999999999999999999999", "21 Oct 22022",
        ]
    )
    func several(cell: String) { #expect(read(cell) == nil) }

    @Test("one value settles the order of day and month for its column")
    func order() {
        #expect(read("10-01-2024 08:00:00", besides: ["21-01-2024"]) == "2024-01-10T08:00:00.000Z")
        #expect(read("10-01-2024 08:00:00", besides: ["01-21-2024"]) == "2024-10-01T08:00:00.000Z")
        #expect(read("05/06/24", besides: ["21/06/2024"]) == "2024-06-05T00:00:00.000Z")
        #expect(read("05/06/24", besides: ["", "n/a", "2024-01-21", "3 Mar 2024"]) == nil)
    }

    @Test("a column that mixes the orders is read only where a value has one reading")
    func mixed() {
        let others = ["21/03/2024", "03/21/2024"]
        #expect(read("05/06/2024", besides: others) == nil)
        #expect(read("22/06/2024", besides: others) == "2024-06-22T00:00:00.000Z")
        #expect(read("06/22/2024", besides: others) == "2024-06-22T00:00:00.000Z")
    }

    @Test("no value is none", arguments: ["", " ", "NULL", "0000-00-00 00:00:00", "-"])
    func nothing(cell: String) { #expect(read(cell) == "none") }

    @Test("the end of a pause may lie ahead")
    func ahead() {
        let column = DateColumn()
        #expect(column.read("2031-01-01".utf8.span) == .millis(1_924_992_000_000))
    }
}
