// What a page's forms can post, in the spellings that authors use.

import FunctionKit
import Testing

@testable import WorkerCore

@Suite("The controls of a page's forms")
struct FormControlsTests {
    private func controls(_ html: String, _ outcome: Outcome = .page) -> [String] {
        var request = Request(
            method: .get,
            query: outcome == .direct ? Array("e=a%40b.example&s=1".utf8) : [],
            nowMillis: 0,
            claims: nil,
            outcome: outcome
        )
        request.base = Array("/f/links/".utf8)
        let page = Response(status: 200, contentType: "text/html", body: Array(html.utf8))
        return FormControls(page, to: request).all.sorted()
    }

    @Test(
        "a button that unsubscribes",
        arguments: [
            #"<form method="post"><input type="hidden" name="confirm" value="1"><button>Go</form>"#,
            "<FORM class='a > b' METHOD = POST action=''>1 < 2<input type=submit /></FORM>",
            ##"<form action="#top" method=post><button name=confirm value=1>Go</button>"##,
            "<form method=post><input name=quell-form><input name=confirm><button></form>",
        ]
    )
    func optsOut(html: String) { #expect(controls(html) == [FormControls.optOut]) }

    @Test(
        "a button that does not",
        arguments: [
            "<form><button>Go</button></form>",
            "<form method=post action=/thanks><button>Go</button></form>",
            "<form method=post></form><button>Go</button>",
            "<form method=post><button type=button>Go</button></form>",
            "<form method=post><button formmethod=get>Go</button></form>",
            "<form method=post><button formaction=/thanks>Go</button></form>",
            "<form method=post><button name=undo value=undefined>Undo</button></form>",
            "<form method=post><button disabled>Go</button></form>",
            "<!-- <form method=post> --><button>Go</button></form>",
            "<form method=post><input name=quell-form value=survey><button></form>",
            "<form method=\"post", "<form method=", "<!--", "<",
        ]
    )
    func doesNothing(html: String) { #expect(controls(html).isEmpty) }

    @Test("scope, choice and undo, without the token")
    func named() {
        let html = """
            <form method=post><input name=confirm><input type=hidden name=scope value=all><button>
            </form><form method=post><button name=choice value=pause></form>
            <form method=post><input name=undo value="<undo-token-of-this-answer/>"><button></form>
            """
        #expect(controls(html) == ["choice=pause", "scope=all", "undo"])
    }

    @Test("each button of a form counts by itself")
    func buttons() {
        let form = "<form method=post><input name=confirm><button name=scope value=all>"
        #expect(controls(form + "<button>") == ["scope=all", FormControls.optOut])
        #expect(controls(form + "<button type=button>") == ["scope=all"])
    }

    @Test("a choice of topics needs its fields, and the URL of the preferences page")
    func topics() {
        let form = """
            <form method=post><input name=had value=6e657773>
            <input name=send value=6e657773 checked><button name=choice value=topics>
            """
        #expect(controls(form) == ["choice=topics"])
        #expect(
            controls(form.replacing("post", with: "post action=?preferences")) == controls(form)
        )
        for word in ["had", "send", "checked"] {
            #expect(controls(form.replacing(word, with: "x")).isEmpty)
        }
        #expect(controls(form + "<input name=send value=6f666665 checked>").isEmpty)
        #expect(controls(form + "<input name=send value=6f666665>") == ["choice=topics"])
        #expect(controls(form.replacing("had", with: "topic")) == ["choice=topics"])
        #expect(controls(form.replacing("post", with: "post action=?de")) == [FormControls.optOut])
    }

    @Test("an http function's own URL includes its query")
    func ownURL() {
        func posts(_ action: String) -> Bool {
            !controls("<form method=post action='\(action)'><button>", .direct).isEmpty
        }
        #expect(
            posts("") && posts("?e=a@b.example&amp;s=1") && posts("/f/links/?e=a%40b.example&s=1")
        )
        #expect(!posts("/f/links/") && !posts("?e=a@b.example") && !posts("/x?e=a@b.example&s=1"))
    }
}
