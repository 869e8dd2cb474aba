// What an e-mail service reports: whole bodies alone count, and only wishes and dead addresses do.

import FunctionKit
import Suppression
import Testing
import WebhookFunction

@Suite struct WebhookTests {
    private func answer(
        _ body: [UInt8],
        path: String = "marketing/news"
    ) throws -> (response: Response, staged: [AddressEffect], ignored: Int, unread: Int) {
        let request = Request(
            method: .post,
            path: Array(path.utf8),
            body: body,
            nowMillis: 0,
            claims: nil,
            outcome: .direct
        )
        var context = Context()
        let response = Webhook.handle(request, &context)
        let encoded = try #require(Abi.encode(response, context))
        let answer = try decoded(encoded)
        return (response, answer.addressed, answer.ignoredCount, answer.unreadCount)
    }

    private func decoded(_ bytes: [UInt8]) throws(AbiError) -> Abi.Answer {
        try Abi.decodeResponse(bytes.span)
    }

    private let body = """
        [ {"event":"bounce","type":"bounce","email":"a@b.c","tags":["x",{"y":[]}],"n":-1.5e3},
          {"email":"\\u0064\\ud83d\\ude00\\"@e.f","event":"unsubscribed","ok":true} ]
        """

    @Test("a whole body stages its wishes; every cut of it is refused and stages nothing")
    func cuts() throws {
        let bytes = Array(body.utf8)
        let (response, staged, _, _) = try answer(bytes)
        #expect(response.status == 200 && response.body == Array("2 staged.\n".utf8))
        #expect(staged.map(\.reason) == [.hardBounce, .unsubscribe])
        #expect(staged[1].address == Array("d😀\"@e.f".utf8))
        #expect(staged[0].stream.isEmpty && staged[1].topic == Array("news".utf8))
        for count in 0..<bytes.count {
            let (response, staged, _, _) = try answer(Array(bytes[..<count]))
            #expect(response.status == 400 && staged.isEmpty, "\(count)")
        }
    }

    @Test(
        "what is no JSON list of events is refused",
        arguments: ["{}{}", "[{},]", "[{\"a\":}]", "[{\"a\" 1}]", "null"]
    )
    func refused(body: String) throws {
        let (response, staged, _, unread) = try answer(Array(body.utf8))
        #expect(response.status == 400 && staged.isEmpty && unread == 1)
    }

    @Test(
        "an odd value costs no event, as a field or as an item of the list",
        arguments: [
            "1", "NaN", "\"\u{1}\"", #""\x""#, #""\ud800""#, #""\udc00""#, #""\u12g4""#,
            #""\ud800\u0041""#,
            String(repeating: "[", count: 99) + String(repeating: "]", count: 99),
        ]
    )
    func odd(value: String) throws {
        let event: String = #"{"bounce":\#(value),"event":"spam","email":"a@b.c"}"#
        #expect(try told(event) == "200 complaint a@b.c")
        #expect(try told("[\(value),\(event)]") == "422 complaint a@b.c")
    }

    @Test("the path names stream and topic; bounces and complaints are of all mail")
    func scope() throws {
        for (path, stream, topic) in [
            ("", "", ""), ("marketing", "marketing", ""), ("marketing/", "marketing", ""),
            ("a/b/c", "a", "b"),
        ] {
            let staged = try answer(
                Array(#"{"event":"unsubscribed","email":"a@b.c"}"#.utf8),
                path: path
            ).staged
            #expect(staged.map(\.stream) == [Array(stream.utf8)])
            #expect(staged.map(\.topic) == [Array(topic.utf8)])
        }
        let complaint = Array(#"{"event":"spamreport","email":"a@b.c"}"#.utf8)
        #expect(try answer(complaint).staged.allSatisfy { $0.stream.isEmpty && $0.topic.isEmpty })
    }

    /// What one body asks for, as `status reason address...`.
    private func told(_ body: String) throws -> String {
        let (response, staged, _, _) = try answer(Array(body.utf8))
        let marks = staged.map {
            "\($0.reason.name ?? "?") \(String(decoding: $0.address, as: UTF8.self))"
        }
        return ([String(response.status)] + marks).joined(separator: " ")
    }

    @Test("every service is understood in its own words", arguments: services)
    func understood(body: String, wanted: String) throws {
        #expect(try told(body) == wanted)
        // The same in a list, beside a delivery: it is no other event for that.
        let both = try answer(Array("[\(body),{\"event\":\"delivered\"}]".utf8))
        let ignored = wanted == "200" ? 2 : 1
        #expect(both.ignored == ignored && both.unread == 0, "\(body)")
    }

    @Test(
        "events may stand in a list inside an object, and an address in one of its own",
        arguments: [
            (
                #"{"events":[{"event":"bounce","email":"a@b.c"},"#
                    + #"{"event":"spam","email":"d@e.f"}]}"#,
                "200 hard_bounce a@b.c complaint d@e.f"
            ),
            (#"{"events":[]}"#, "200"), (#"{"events":[{"events":[{"event":"spam"}]}]}"#, "422"),
            (
                #"{"event":"spam","email":{"id":1,"recipient":{"email":"a@b.c"}}}"#,
                "200 complaint a@b.c"
            ),
        ]
    )
    func nested(body: String, wanted: String) throws { #expect(try told(body) == wanted) }

    @Test(
        "what is not understood is never 200, and no part of it is said again",
        arguments: [
            #"{}"#, #"[{}]"#, #"{"event":"person_lost","email":"ada@example.com"}"#,
            #"{"Event_Name":"unsubscribe","email":"ada@example.com"}"#,
            #"{"Type":"SubscriptionConfirmation","Message":"ada@example.com"}"#,
            #"{"Type":"Notification","Message":"ada@example.com"}"#,
            #"{"event":"dropped","email":"ada@example.com","reason":"lost"}"#,
            #"{"event":"unsubscribe"}"#, #"{"event":"unsubscribe","email":"ada"}"#,
            #"{"event":"spam","email":null}"#, #"{"event":"spam","email":["ada@example.com"]}"#,
            #"[{"event":"delivered","email":"ada@example.com"},{"event":"spam"}]"#,
        ]
    )
    func unknown(body: String) throws {
        let (response, staged, _, unread) = try answer(Array(body.utf8))
        #expect(response.status == 422 && staged.isEmpty && unread == 1)
        let text = String(decoding: response.body, as: UTF8.self)
        #expect(text.contains("`email`") || text.contains("`event`"))
        #expect(!text.contains("ada") && !text.contains("lost"))
    }

    @Test("of a body that is understood in part, that part counts, and the answer is no 200")
    func parts() throws {
        let body = """
            [{"event":"spam","email":"a@b.c"},{"event":"news"},{"event":"open"},{"event":"spam"}]
            """
        let (response, staged, ignored, unread) = try answer(Array(body.utf8))
        #expect(response.status == 422 && staged.map(\.reason) == [.complaint])
        #expect(ignored == 1 && unread == 2)
        // Nobody can write to what is no address.
        let dash = #"[{"event":"spam","email":"a@b.c"},{"event":"spam","email":"-"}]"#
        let stray = try answer(Array(dash.utf8))
        #expect(stray.response.status == 200 && stray.staged.count == 1 && stray.unread == 1)
        let nothing = try answer(Array("[]".utf8))
        #expect(nothing.response.status == 200 && nothing.unread == 0)
    }

    @Test("what a sender adds to an event changes neither its name, its time nor its person")
    func additions() throws {
        let event = #""timestamp":1767225600,"event":"unsubscribe","email":"a@b.c""#
        let added = #""notification_type":"delivery","time":"18:00","email_address":"x@y.z""#
        for body in ["{\(event),\(added)}", "{\(added),\(event)}"] {
            let (response, staged, _, _) = try answer(Array(body.utf8))
            #expect(response.status == 200 && staged.map(\.address) == [Array("a@b.c".utf8)])
            #expect(staged.map(\.atMillis) == [1_767_225_600_000])
        }
    }

    @Test("an unsubscription at Amazon has its own time, not that of the mail")
    func subscription() throws {
        let wish = #""timestamp":"2026-02-01T00:00:00Z","newTopicPreferences":"#
        let sent = #""mail":{"timestamp":"2026-01-01T00:00:00Z","destination":["a@b.c"]}"#
        let body =
            #"{"eventType":"Subscription","subscription":{"# + wish + #"{"unsubscribeAll":true}},"#
            + sent + "}"
        #expect(try answer(Array(body.utf8)).staged.map(\.atMillis) == [1_769_904_000_000])
    }

    @Test("an envelope inside of an envelope is not opened")
    func envelopes() throws {
        var body = #"{"event":"spam","email":"a@b.c"}"#
        for status in [200, 422] {
            let quoted = body.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"")
            body = "{\"Type\":\"Notification\",\"Message\":\"\(quoted)\"}"
            #expect(try answer(Array(body.utf8)).response.status == UInt16(status))
        }
    }
}
