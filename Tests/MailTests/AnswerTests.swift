// An answer counts by its author's own words: not by those of the message, a list or a machine.

import Mail
import Testing

private func read(
    _ subject: String,
    _ text: String = "",
    type: String = "text/plain",
    _ fields: [String: String] = [:]
) -> MailReading {
    var letter = Letter()
    letter.fields = fields.map { LetterField(name: $0.key, value: Array($0.value.utf8)) }
    letter.fields.append(LetterField(name: "subject", value: Array(subject.utf8)))
    letter.parts = [LetterPart(type: type, text: Array(text.utf8))]
    return MailReading(letter)
}

@Suite struct AnswerTests {
    @Test(
        "a request that stands apart in a repeated subject is the author's",
        arguments: [
            "Re: unsubscribe", "Re: STOP", "Re: Please remove me", "Re: Our news - unsubscribe",
            "UNSUBSCRIBE Re: Our news of the coming winter", "AW: Abmelden", "STOP: Our news",
            "[EXT] RE: Fwd: News – Unsubscribe me", "Re: News UNSUBSCRIBE", "回复：退订",
            "Re: Please remove me from your mailing list",
        ]
    )
    func subjects(subject: String) { #expect(read(subject).kind == .stop) }

    @Test(
        "the sender's own subject is none, behind any prefix",
        arguments: ["Re:", "AW:", "SV:", "Antw:", "RE[2]:", "Re :", "[EXT] Odp:", "回复："]
    )
    func prefixes(prefix: String) {
        #expect(read("\(prefix) Opt out of winter", "Danke, toll!").kind == .other)
    }

    @Test("the text may take back what the subject repeats")
    func refused() { #expect(read("Re: unsubscribe", "Do not unsubscribe me").kind == .other) }

    @Test(
        "what is quoted without marks, and a footer, is not the author's",
        arguments: [
            "On Monday, Shop wrote:\nUnsubscribe", "Am 1.2. schrieb Shop:\n\nAbmelden",
            "On Monday, Shop <a@b.example>\nwrote:\nUnsubscribe", "From: Shop\nUnsubscribe",
            "________\nUnsubscribe", "Unsubscribe: https://u.example/u/A",
            "To opt out of Acme mails, click here", "> a long line that ends in\nunsubscribe",
        ]
    )
    func quotes(text: String) { #expect(read("Re: News", "Thanks!\n" + text).kind == .other) }

    @Test(
        "an answer below the quote is, and so are other languages and blanks",
        arguments: [
            "> Unsubscribe: URL\n\nunsubscribe", "On Monday, Shop wrote:\n\n> News\n\nstop",
            "STOP\u{a0}", "\u{feff}stop", "Unsubscribe me, I do not care how", "Stopp", "请退订",
            "配信停止をお願いします。", "수신거부 합니다", "Bitte keine Mails mehr", "Désabonnez-moi",
            "Bitte tragen Sie mich aus dem Verteiler aus", "Please unsubscribe a@b.example:",
        ]
    )
    func own(text: String) { #expect(read("Re: News", text).kind == .stop) }

    @Test(
        "HTML is read as it is shown",
        arguments: [
            ("<p>STOP&nbsp;</p>", true), ("remove&nbsp;me", true), ("Don&#39;t email me", true),
            ("Don&rsquo;t email me", true), ("d&eacute;sinscrire", true), ("&#x53;top", true),
            ("un<b>sub</b>scribe", true), ("<blockquote>a<br>b</blockquote>stop", true),
            ("<title>a</title><!-- a > b --><style>p {}</style><div>stop</div>", true),
            ("Please do <b>not</b> unsubscribe me", false), ("do not\nunsubscribe me", false),
            ("<p>Don&#39;t unsubscribe me</p>", false),
            ("<blockquote><p>News</p><p>Unsubscribe</p></blockquote>", false),
        ]
    )
    func html(text: String, isStop: Bool) {
        #expect(read("Re: News", text, type: "text/html").kind == (isStop ? .stop : .other))
    }

    @Test("no subject of a list is a request, and of a machine only the bare word")
    func machines() {
        let machine = ["auto-submitted": "auto-replied"]
        #expect(read("Away - do not contact me", "", machine).kind == .noise)
        #expect(read("On leave, do not email me", "", machine).kind == .noise)
        #expect(read("Re: unsubscribe", "", machine).kind == .noise)
        #expect(read("Out of office - do not contact me").kind == .noise)
        #expect(read("[users] unsubscribe", "", ["list-id": "<a.example>"]).kind == .noise)
        #expect(read("unsubscribe", "", ["precedence": "list"]).kind == .noise)
        #expect(read("Away", "", machine).isAway)
        #expect(!read("Unsubscribe: News", "", machine).isAway)
    }

    @Test("a link is the author's where the mail answers the message itself")
    func ties() {
        let answer = ["in-reply-to": "<1@shop.example>"]
        #expect(read("Re: News", "stop", answer).tie == .answered)
        #expect(read("Re: Fwd: News", "stop", answer).tie == .quoted)
        #expect(read("Re: News", "stop\n> --- Forwarded message ---", answer).tie == .quoted)
        #expect(read("Re: News", "stop").tie == .quoted)
        #expect(read("u1.ASq", "", answer).tie == .named)
    }
}
