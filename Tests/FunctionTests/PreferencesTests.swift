// The preferences page: accessible, and silent about whom it belongs to.

import Foundation
import FunctionKit
import Suppression
import Testing

@testable import PreferencesFunction

@Suite struct PreferencesTests {
    private static let form = "application/x-www-form-urlencoded"

    private func topics(_ count: UInt32) -> [TopicChoice] {
        (0..<count).map { TopicChoice(id: TopicID(raw: 2 + $0), name: Array("topic <\($0)>".utf8)) }
    }

    private func claims(stream: String = "marketing", name: String = "demo") -> TokenClaims {
        TokenClaims(
            scope: stream.isEmpty
                ? .tenant : Scope(stream: StreamID(raw: 1), topic: TopicID(raw: 2)),
            person: Person(tenant: TenantID(raw: 3), recipient: Recipient(high: 4, low: 5)),
            tenantName: Array(name.utf8),
            streamName: Array(stream.utf8),
            topicName: Array((stream.isEmpty ? "" : "news").utf8)
        )
    }

    private func text(
        _ outcome: Outcome,
        _ body: String = "",
        claims: TokenClaims? = nil,
        topics: UInt32 = 3
    ) -> String {
        var context = Context()
        let request = Request(
            method: body.isEmpty ? .get : .post,
            body: Array(body.utf8),
            contentType: Array(PreferencesTests.form.utf8),
            acceptLanguage: [],
            nowMillis: 0,
            claims: outcome == .badToken ? nil : claims ?? self.claims(),
            outcome: outcome,
            topics: self.topics(topics)
        )
        let response = Preferences.handle(request, &context)
        #expect(context.effects.isEmpty, "the host stages what was chosen")
        #expect(response.status == (outcome == .badToken ? 404 : 200))
        #expect(response.contentType == Array("text/html; charset=utf-8".utf8))
        #expect(response.body.count < 15 * 1_024, "\(outcome)")
        return String(decoding: response.body, as: UTF8.self)
    }

    private func pages(_ claims: TokenClaims? = nil) -> [String] {
        [
            (Outcome.page, ""), (.page, "choice=topics"), (.chosen, "choice=topics&topic=00000003"),
            (.chosen, "choice=pause"), (.chosen, "choice=all"), (.undone, "undo=A"),
            (.undoRefused, "undo=A"), (.badToken, ""),
        ].map { text($0, $1, claims: claims) }
    }

    @Test("the text has a line for every sentence")
    func complete() {
        #expect("\(Words.english)".split(separator: "\n").count == Sentence.back.rawValue + 1)
    }

    @Test("every page: a language, one h1, labelled boxes, named buttons, nothing loaded")
    func accessible() {
        for page in pages() {
            let head = "<html lang=\"en\"><head>"
            #expect(page.hasPrefix("<!doctype html>\n" + head))
            #expect(page.count(of: "<h1>") == 1 && page.count(of: "<main>") == 1)
            #expect(page.count(of: "<title>") == 1)
            #expect(page.count(of: "<form") == page.count(of: "<button"))
            #expect(page.count(of: "<form method=\"post\">") == page.count(of: "<form"))
            #expect(page.firstMatch(of: #/<(button|h2|legend|title)[^>]*></\1>/#) == nil)
            #expect(page.count(of: "type=\"checkbox\"") == page.count(of: "<label "))
            #expect(page.count(of: "<fieldset><legend>") == page.count(of: "<fieldset"))
            #expect(page.count(of: "href=") == page.count(of: "href=\"?preferences\""))
            #expect(!page[page.ranges(of: "</style>")[0].upperBound...].contains("{"))
            for banned in ["<script", "http:", "https:", "src=", "url(", "onclick", "tabindex"] {
                #expect(!page.contains(banned), "\(banned)")
            }
        }
    }

    @Test("the choices: a ticked box a topic, a pause, all mail; in reading order")
    func choices() throws {
        let page = text(.page)
        #expect(page.count(of: "type=\"checkbox\"") == 3)
        #expect(page.count(of: " checked>") == 3)
        #expect(page.contains("value=\"00000002\" checked><span><bdi>topic &lt;0&gt;</bdi>"))
        let order = ["value=\"topics\"", "value=\"pause\"", "value=\"all\""].map {
            page.range(of: $0)?.lowerBound
        }
        #expect(try #require(order[0]) < #require(order[1]))
        #expect(try #require(order[1]) < #require(order[2]))
        #expect(page.count(of: "<h2>") == 2)
        #expect(!page.contains("role=\"alert\""))
        #expect(text(.page, "choice=topics").contains("role=\"alert\">Nothing has changed"))
    }

    @Test("a link for all mail offers no topics; a stream of 32 says that there may be more")
    func width() {
        let whole = text(.page, claims: claims(stream: ""))
        #expect(!whole.contains("checkbox") && whole.count(of: "<form") == 2)
        #expect(whole.contains("No mail from <b dir=\"auto\">demo</b> for 30 days."))
        #expect(text(.page, topics: 32).contains("at most 32 topics"))
        #expect(!text(.page, topics: 31).contains("at most 32 topics"))
    }

    @Test("results name what was chosen, in a status, and can be undone")
    func results() {
        let some = text(.chosen, "choice=topics&topic=00000003&topic=00000009")
        #expect(some.contains("<ul><li><bdi>topic &lt;1&gt;</bdi></li></ul>"))
        let pause = text(.chosen, "choice=pause")
        #expect(pause.contains("will not send you mail about <b dir=\"auto\">marketing</b> for 30"))
        let all = text(.chosen, "choice=all")
        #expect(all.contains("will stop sending you mail of this kind"))
        for page in [some, pause, all] {
            #expect(page.contains("<div role=\"status\">"))
            #expect(page.contains("\(Response.undoPlace)"))
        }
        for outcome in [Outcome.page, .undone, .undoRefused] {
            #expect(!text(outcome).contains("\(Response.undoPlace)"))
        }
    }

    @Test("names are text, whatever they contain")
    func escaping() {
        let nasty = "<script>\"'&</b>{1}{2}"
        for page in pages(claims(stream: nasty, name: nasty)) {
            #expect(!page.contains("<script") && !page.contains("\"'&<"))
        }
    }
}

extension String {
    /// How often a text occurs.
    fileprivate func count(of text: String) -> Int {
        ranges(of: text).count
    }
}
