// What a mail server says over LMTP, and where a mail ends.

import Testing
import Wire

private func read(_ text: String, keeping most: Int = 100) -> (String?, rest: String) {
    var content = LMTPContent(keeping: most)
    let bytes = Array(text.utf8)
    var at = 0
    let isWhole = content.read(bytes.span, at: &at)
    let said = String(decoding: content.bytes, as: UTF8.self)
    return (isWhole ? said : nil, String(decoding: bytes[at...], as: UTF8.self))
}

@Suite struct LMTPTests {
    @Test(
        "commands are read whatever their case",
        arguments: [
            ("LHLO mx.example.com", LMTPCommand.hello), ("lhlo", .hello), ("DATA", .content),
            ("MAIL FROM:<>", .mail([])), ("mail from: <a@b> SIZE=5", .mail(Array("a@b".utf8))),
            ("RCPT TO:<a@b>", .recipient(Array("a@b".utf8))), ("RCPT TO:<>", .malformed),
            (#"RCPT TO:<"a>\" b"@c>"#, .recipient(Array(#""a>\" b"@c"#.utf8))),
            ("RCPT TO:a@b", .malformed), ("RCPT TO:<a@b", .malformed), ("RCPT", .malformed),
            ("QUIT", .quit), ("EHLO x", .unknown), ("", .unknown), ("STARTTLS", .unknown),
        ]
    )
    func commands(line: String, command: LMTPCommand) {
        #expect(LMTPCommand(line: Array(line.utf8)) == command)
    }

    @Test(
        "a mail ends with a dot alone between CR LF, and loses the dots that were added",
        arguments: [
            ("a\r\n.\r\nQUIT", "a\r\n"), (".\r\n", ""), ("..\r\n.\r\n", ".\r\n"),
            (".a\r\n.\r\n", "a\r\n"), ("a\n.\n.\r\nb\r\n.\r\n", "a\n.\n.\r\nb\r\n"),
            ("a\r\n.\rb\r\n.\r\n", "a\r\n\rb\r\n"), ("a\r\n.\nb\r\n.\r\n", "a\r\n\nb\r\n"),
        ]
    )
    func ends(text: String, mail: String) {
        #expect(read(text).0 == mail)
        // Cut anywhere, the same.
        let bytes = Array(text.utf8)
        for cut in bytes.indices {
            var content = LMTPContent(keeping: 100)
            var isWhole = false
            for part in [Array(bytes[..<cut]), Array(bytes[cut...])] where !isWhole {
                var at = 0
                isWhole = content.read(part.span, at: &at)
            }
            #expect(isWhole && content.bytes == Array(mail.utf8), "\(text) at \(cut)")
        }
    }

    @Test("what follows a mail is left, and only its beginning is kept")
    func bounds() {
        #expect(read("a\r\n.\r\nQUIT\r\n").rest == "QUIT\r\n")
        #expect(read("abcdef\r\n.\r\n", keeping: 3).0 == "abc")
        #expect(read("a\r\n.").0 == nil)
    }
}
