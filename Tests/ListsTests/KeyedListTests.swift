// The files of lookup tables, as people save them.

import Testing

@testable import Lists

@Suite struct KeyedListTests {
    /// Each row as `line key=value`, and then the fault as `line: text`.
    private func read(
        _ bytes: some Sequence<UInt8>,
        _ shape: KeyedList.Shape,
        key: String? = nil,
        value: String? = nil
    ) -> [String] {
        var rows: [String] = []
        do throws(KeyedListFault) {
            try KeyedList(shape, keyColumn: key, valueColumn: value).read(Array(bytes)) {
                rows.append("\($2) " + String(decoding: $0 + [0x3D] + $1, as: UTF8.self))
            }
        } catch { rows.append("\(error.line): \(error.text)") }
        return rows
    }

    @Test("encodings, separators and line ends do not change the rows")
    func saved() {
        let expected: [String] = ["2 a@example.com=café, \"x\"", "4 b@example.com="]
        for separator in [",", ";", "\t", "|"] {
            for end in ["\n", "\r\n", "\r"] {
                let text: String = [
                    "Note\(separator)E-Mail", "\"café, \"\"x\"\"\"\(separator) a@example.com",
                    separator, "\(separator)b@example.com", "Note\(separator)E-Mail",
                ].joined(separator: end)
                let wide: [UInt8] = ("\u{FEFF}" + text).utf16.flatMap {
                    [UInt8($0 & 0xFF), UInt8($0 >> 8)]
                }
                let western: [UInt8] = text.unicodeScalars.map { UInt8($0.value) }
                for bytes in [Array(text.utf8), Array(("\u{FEFF}" + text).utf8), wide, western] {
                    #expect(read(bytes, .addresses, value: "note") == expected)
                }
            }
        }
    }

    @Test("a key is never guessed from bytes that are not UTF-8")
    func guessedKey() {
        for (text, shape) in [
            ("m\u{FC}ller@b.co", KeyedList.Shape.addresses), ("b\u{FC}.de", .domains),
        ] {
            #expect(read(text.latin, shape).joined().contains("not UTF-8"))
        }
    }

    @Test("lists without named columns")
    func plain() {
        #expect(read("a, b\n\n #c \n".utf8, .lines) == ["1 a, b=", "3 #c="])
        #expect(read("# x, y\nSites\na.example\n".utf8, .domains) == ["3 a.example="])
        #expect(read("n;Domain\n1;a.example\n".utf8, .domains) == ["2 a.example="])
        #expect(
            read("a.example\n# Domain\nb.example".utf8, .domains) == [
                "1 a.example=", "3 b.example=",
            ]
        )
        #expect(
            read("Export\nid,email,status\n1,a@example.com,active\n".utf8, .addresses)
                == ["3 a@example.com="]
        )
        #expect(read("email\n".utf8, .addresses).isEmpty)
        #expect(read("id,domain\n# old\n#47,a.example".utf8, .domains) == ["3 a.example="])
        #expect(read("id,email\n# 12,a@example.com".utf8, .addresses) == ["2 a@example.com="])
    }

    @Test("a bad row ends the reading with its line")
    func faults() {
        func fault(_ text: String, _ shape: KeyedList.Shape, value: String? = nil) -> String {
            read(text.utf8, shape, value: value).last ?? ""
        }
        #expect(fault("a@example.com\nnobody\nb@example.com", .addresses).hasPrefix("2: the addr"))
        #expect(fault("a@example.com\n*@example.com", .addresses).hasPrefix("2: a wildcard"))
        #expect(fault("k,v\na,1\nb,1,5\n", .lines, value: "v").hasPrefix("3: the row has too many"))
        #expect(fault("k,v\na,\"1\nb,2\n", .lines, value: "v").hasPrefix("2: a quoted field"))
        #expect(fault("k,v\n,1\n", .lines, value: "v") == "2: the row has no key")
        #expect(fault("k,j,v\n", .lines, value: "v").hasPrefix("1: name the column"))
        #expect(fault("k,w\n", .lines, value: "v").hasPrefix("1: no header names `v`"))
        #expect(fault(" \n", .lines).hasPrefix("1: the file is empty"))
        #expect(fault("<!doctype html><p>404", .lines).hasPrefix("1: an HTML page"))
    }
}
