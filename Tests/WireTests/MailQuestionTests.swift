// What Postfix sends, cut anywhere, and what it must never be told.

import Testing
import Wire

struct MailQuestionTests {
    private static let policy = """
        request=smtpd_access_policy
        protocol_state=RCPT
        recipient=ada=b@example.com
        sender=news@example.com
        instance=123.456.7
        policy_context=marketing/news


        """
    private static let map = "30:marketing/news ada@example.com,"

    @Test("a question is found only when it is whole, and the next begins behind it")
    func cutAnywhere() {
        let asked = MailQuestion(
            place: Array("marketing/news".utf8),
            recipient: Array("ada=b@example.com".utf8),
            message: Array("123.456.7".utf8)
        )
        let looked = MailQuestion(place: asked.place, recipient: Array("ada@example.com".utf8))
        for (speech, text, question) in [
            (MailSpeech.policy, MailQuestionTests.policy, asked),
            (.socketmap, MailQuestionTests.map, looked),
        ] {
            let bytes = Array(text.utf8)
            for count in 0..<bytes.count {
                #expect(speech.read(Array(bytes[..<count]).span, from: 0) == .more)
            }
            let twice = bytes + bytes
            #expect(speech.read(twice.span, from: 0) == .question(question, end: bytes.count))
            let second = MailSpeech.Found.question(question, end: twice.count)
            #expect(speech.read(twice.span, from: bytes.count) == second)
        }
    }

    @Test(
        "what is no question is said at once",
        arguments: [
            (MailSpeech.policy, "\n"), (.policy, "recipient=a@b.c\n\n"),
            (.policy, "GET / HTTP/1.1\n"),
            (.policy, "request=smtpd\n\n"), (.socketmap, "GET /"), (.socketmap, ":a b,"),
            (.socketmap, "03:a b,"), (.socketmap, "3:a b;"), (.socketmap, "3:abc,"),
            (.socketmap, "99999999999999999999:"),
        ]
    )
    func noQuestion(speech: MailSpeech, text: String) {
        #expect(speech.read(Array(text.utf8).span, from: 0) == .invalid)
    }

    @Test("no question is longer than the bound")
    func tooLong() {
        let endless = [UInt8](repeating: 0x61, count: MailSpeech.questionBytes)
        #expect(MailSpeech.policy.read(endless.span, from: 0) == .invalid)
    }

    @Test("the answers in both protocols")
    func answers() {
        func said(_ speech: MailSpeech, _ word: MailWord) -> String {
            var out: [UInt8] = []
            speech.write(word, into: &out)
            return String(decoding: out, as: UTF8.self)
        }
        #expect(said(.policy, .pass) == "action=DUNNO\n\n")
        #expect(said(.policy, .refuse("no")) == "action=REJECT 5.7.1 no\n\n")
        #expect(said(.policy, .wait("later")) == "action=DEFER_IF_PERMIT 4.3.0 later\n\n")
        #expect(said(.socketmap, .pass) == "9:NOTFOUND ,")
        #expect(said(.socketmap, .refuse("no")) == "13:OK discard:no,")
        #expect(said(.socketmap, .wait("later")) == "10:TEMP later,")
    }
}
