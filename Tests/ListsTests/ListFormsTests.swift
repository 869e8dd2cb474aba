// Lists as services and spreadsheets write them: each says the same as a clean CSV in UTF-8.

import Lists
import Testing

@Suite struct ListFormsTests {
    static let clean = "address,name\na@b.co,Zoë Ek\nd@e.fr,\"Lee, Ann\"\n"

    static let forms: [(name: String, bytes: [UInt8])] = [
        ("semicolons", "address;name\na@b.co;Zoë Ek\nd@e.fr;Lee, Ann\n".bytes),
        ("tabs", "address\tname\na@b.co\tZoë Ek\nd@e.fr\tLee, Ann\n".bytes),
        ("pipes", "address|name\na@b.co|Zoë Ek\nd@e.fr|Lee, Ann\n".bytes),
        ("UTF-8 with a mark", joined([0xEF, 0xBB, 0xBF], clean.bytes)),
        ("UTF-16LE with a mark", joined([0xFF, 0xFE], clean.wide())),
        ("UTF-16BE with a mark", joined([0xFE, 0xFF], clean.wide(isBigEndian: true))),
        ("UTF-16LE", clean.wide()), ("UTF-16BE", clean.wide(isBigEndian: true)),
        ("Latin-1", clean.latin), ("gzip", clean.bytes.gzipped),
        ("gzip of UTF-16", joined([0xFF, 0xFE], clean.wide()).gzipped),
        (
            "gzip in two members",
            joined("address,na".bytes.gzipped, "me\na@b.co,\nd@e.fr,".bytes.gzipped, [0, 0])
        ),
        ("header in capitals", "ADDRESS,NAME\na@b.co,Zoë\nd@e.fr,\n".bytes),
        ("blanks", "address, name\na@b.co, Zoë Ek\nd@e.fr, \"Lee, Ann\"\n".bytes),
        ("trailing separators", "address,name,\na@b.co,Zoë,\nd@e.fr,\"Lee, Ann\",,\n".bytes),
        ("streets", "Email Address,Address\na@b.co,Elm St 1\nd@e.fr,\n".bytes),
        ("a name twice", "Email,Email\na@b.co,\nd@e.fr,\n".bytes),
        ("a name in Latin-1", "Adresse \u{E9}lectronique,x\na@b.co,1\nd@e.fr,2\n".latin),
        ("an unknown name", "Wer,Was\na@b.co,1\nd@e.fr,2\n".bytes),
    ]

    @Test("the same people, whatever the form", arguments: forms.indices)
    func form(at index: Int) {
        let (name, bytes) = Self.forms[index]
        let list = ReadList(bytes)
        #expect(list.rows == ["2 a@b.co", "3 d@e.fr"], "\(name)")
        #expect(list.refusals.isEmpty, "\(name)")
        #expect(list.reading.headerLine == 1)
    }

    @Test("what was found out can be shown")
    func reading() {
        let wide = ReadList(([0xFF, 0xFE] + "sep=;\r\nn;email\r\n1;a@b.co\r\n".wide()).gzipped)
            .reading
        #expect(wide.encoding == .utf16LittleEndian && wide.isCompressed)
        #expect(wide.separator == UInt8(ascii: ";") && wide.headerLine == 2)
        #expect(wide.address == ListReading.Column(name: "email", number: 2))
        #expect(ReadList("n,email\n\u{E9},a@b.co\n".latin).reading.encoding == .windows1252)
        #expect(ReadList("{\"x\":{\"Email\":\"a@b.co\"}}").reading.address?.name == "Email")
    }

    @Test("an address that is not UTF-8 is read as Windows-1252 and refused; other cells pass")
    func mixedEncodings() {
        let head = "address,name\na@b.co,Zoë Müller-Açar\nd@e.fr,"
        let list = ReadList(joined(head.bytes, [0xEB], "\ng".bytes, [0xEB], "@h.is,Bo\n".bytes))
        #expect(list.rows == ["2 a@b.co", "3 d@e.fr", "4 gë@h.is"])
        #expect(list.refusals == ["4"] && list.faults == [.notUTF8])
    }

    @Test("titles and empty rows above the header are passed")
    func titles() {
        let list = ReadList(
            "Unsubscribed contacts,,\nExported by admin@corp.example on 2024-05-01,,\n\n"
                + "address,name,date\na@b.co,Ann,2024-05-01\n"
        )
        #expect(list.rows == ["5 a@b.co @1714521600000"] && list.refusals.isEmpty)
        #expect(list.reading.headerLine == 4)
        // A title's address is nobody in the list; the same above its column is somebody.
        let text = "Exported by,admin@corp.example,\n\nemail,name,date\na@b.co,Ann,2024-05-01\n"
        #expect(ReadList(text).rows == ["4 a@b.co @1714521600000"])
        #expect(ReadList("a@b.co,\nemail,name\nd@e.fr,Bo\n").rows == ["1 a@b.co", "3 d@e.fr"])
    }

    @Test("a line `sep=` tells the separator")
    func toldSeparator() {
        for text in ["sep=;\r\naddress;x\r\na@b.co;1,2", "\"sep=;\"\naddress;x\na@b.co;1,2"] {
            #expect(ReadList(text).rows == ["3 a@b.co"])
        }
        #expect(ReadList("SEP=\t\naddress\tx\na@b.co\t1").rows == ["3 a@b.co"])
    }

    @Test("without a header, words for a reason and a state are still read")
    func headerless() {
        let list = ReadList("a@b.co,BOUNCE\nd@e.fr,COMPLAINT\n")
        #expect(list.rows == ["1 a@b.co (hard_bounce)", "2 d@e.fr (complaint)"])
        let audience = ReadList("a@b.co,subscribed\nd@e.fr,unsubscribed\n")
        #expect(audience.rows == ["2 d@e.fr (unsubscribe)"] && audience.skipped.count == 1)
    }

    @Test("an address line is a list of people")
    func addressLine() {
        #expect(ReadList("Ann Lee <a@b.co>, Bo Ek <d@e.fr>").rows == ["1 a@b.co", "1 d@e.fr"])
        #expect(
            ReadList("address\n\"Ann <a@b.co>, Bo <d@e.fr>\"").rows == ["2 a@b.co", "2 d@e.fr"]
        )
        #expect(ReadList("address\nAnn <a@b.co>, Bo <d@e.fr>").rows == ["2 a@b.co", "2 d@e.fr"])
    }

    @Test("the column can be named, or numbered")
    func column() {
        let text = "Email,Old email\na@b.co,d@e.fr\n"
        #expect(ReadList(text).rows == ["2 a@b.co"])
        for column in ["old EMAIL", "2"] {
            #expect(ReadList(text, ListOptions(column: column)).rows == ["2 d@e.fr"])
        }
        let missing = ReadList(text, ListOptions(column: "phone"))
        #expect(missing.faults == [.noSuchColumn(["Email", "Old email"])])
        let json = ReadList("{\"email\":\"a@b.co\",\"old\":\"d@e.fr\"}", ListOptions(column: "old"))
        #expect(json.rows == ["1 d@e.fr"])
    }

    @Test("a whole audience is no suppression list")
    func audience() {
        let list = ReadList(
            "email,status\na@b.co,subscribed\nd@e.fr,Unsubscribed\ng@h.is,active\nj@k.li,cleaned\n"
        )
        #expect(list.rows.map { $0.prefix(8) } == ["3 d@e.fr", "5 j@k.li"])
        #expect(list.skipped.count == 2 && list.skipped.firstLine == 2)
        // Somebody who opted out is not skipped because another column says something kind.
        let both = ReadList("email,active,unsubscribed\na@b.co,true,true\nd@e.fr,true,false\n")
        #expect(both.rows.count == 1 && both.skipped.count == 1)
        let entries = ReadList("email,reason,active\na@b.co,unsubscribe,true\nd@e.fr,,true\n")
        #expect(entries.rows == ["2 a@b.co (unsubscribe)"] && entries.skipped.count == 1)
    }

    @Test("nobody is dropped over a date or a reason; the first line of each kind is told")
    func leftOut() {
        let list = ReadList(
            "address,reason,created_at\na@b.co,unsubscribe,2024-03-21\n"
                + "d@e.fr,because of the colour,soon\ng@h.is,manual,never\n"
        )
        #expect(
            list.rows == ["2 a@b.co (unsubscribe) @1710979200000", "3 d@e.fr", "4 g@h.is (manual)"]
        )
        #expect(list.dates.count == 2 && list.dates.firstLine == 3)
        #expect(list.reasons.count == 1 && list.reasons.firstLine == 3)
    }

    @Test("the days of a column tell which number is the month")
    func dayAndMonth() {
        let list = ReadList("email,date\na@b.co,03/04/2024\nd@e.fr,21/03/2024\n")
        #expect(list.rows == ["2 a@b.co @1712102400000", "3 d@e.fr @1710979200000"])
        #expect(ReadList("email,date\na@b.co,03/04/2024\n").dates.count == 1)
    }

    @Test("what the command line sends on is read the same")
    func canonical() {
        let text =
            "address,reason,created_at,until\na@b.co,pause,2024-03-21T00:00:00.000Z,"
            + "2030-01-01T00:00:00.000Z\nd@e.fr,,,\n"
        let expected = ["2 a@b.co (pause) @1710979200000 until 1893456000000", "3 d@e.fr"]
        #expect(ReadList(text).rows == expected)
    }
}
