// `prepare`, preferences and display names in the library for senders, against scripted nodes.

import Foundation
import Testing

@testable import QuellClient

private let ann: String = #"""
    {"address":"ann@x.org","decision":"allow","recipient":"0a","also":["0d"],"url":"https://u/A",\#
    "headers":{"List-Unsubscribe":"<https://u/A>","List-Id":"<l>"},"return_path":"b@m.org"}
    """#
private let bob: String =
    #"{"address":"bob@x.org","decision":"deny","reason":"complaint","recipient":"0b"}"#

private func results(_ rows: String...) -> Line {
    .last(answer(#"{"results":[\#(rows.joined(separator: ","))],"class":"marketing"}"#))
}

private func refusal(_ status: String, _ detail: String) -> Line {
    .last(answer(#"{"title":"Refused","detail":"\#(detail)"}"#, status: status))
}

/// Runs `body` with one node for each line; the nodes are asked in this order.
private func withNodes(
    _ lines: Line...,
    body: (Quell, [Conversations]) throws -> Void
) throws {
    let nodes: [Conversations] = try lines.map { try Conversations([[$0]]) }
    defer { for node in nodes { node.end() } }
    // The library begins with the second node of its list.
    let urls: [String] = (nodes.suffix(1) + nodes.dropLast()).map { "http://127.0.0.1:\($0.port)" }
    let long: Duration = .seconds(60)
    try body(try Quell(nodes: urls, key: "qk_test", deadline: long, hedgeAfter: long), nodes)
}

@Suite struct LibraryPrepareTests {
    @Test(
        "a display name and comments are removed",
        arguments: [
            "ann@x.org", "<ann@x.org>", "Ann Lee <ann@x.org>", " Lee, Ann < ann@x.org >\r\n",
            #""Lee, \"Ann\" <bob@x.org>" <ann@x.org>"#, "ann@x.org (Ann (A) <bob@x.org>)",
            "Ann@x.org <ann@x.org>", "Zoë <ann@x.org> (work)",
        ]
    )
    func displayNames(text: String) {
        #expect(bareAddress(text) == "ann@x.org")
    }

    @Test(
        "text that may name another recipient is left for the node to reject",
        arguments: [
            "bob@x.org, Ann <ann@x.org>", "Ann <ann@x.org>, bob@x.org", "Ann <ann@x.org",
            "Ann <ann@x.org>, Bob <bob@x.org>", #""Ann <ann@x.org>"#, "Ann\r\nBcc: b <ann@x.org>",
            "Ann (Lee <ann@x.org>", #""bob@x.org", Ann <ann@x.org>"#,
        ]
    )
    func ambiguous(text: String) {
        #expect(bareAddress(text) == text)
    }

    @Test("a page of recipients has its addresses, records and cursor")
    func recipients() throws {
        let record: String = #"{"stream":"*","topic":"*","reason":"legal","suppressed":true}"#
        let entry: String = #"{"recipient":"0a","address":"ann@x.org","records":[\#(record)]}"#
        try withNodes(.last(answer(#"{"recipients":[\#(entry)],"next":"0a"}"#))) { quell, nodes in
            let page: Recipients = try quell.recipients(after: "09", reason: "legal")
            #expect(page.next == "0a")
            #expect(page.recipients.first?.address == "ann@x.org")
            #expect(page.recipients.first?.records.first?.reason == "legal")
            #expect(nodes[0].requests[0].contains("/v1/recipients?limit=100&after=09&reason=legal"))
        }
    }

    @Test("only the allowed recipient gets a link, and an unknown one is asked about elsewhere")
    func prepare() throws {
        let unknown: String = #"{"address":"ann@x.org","decision":"unknown"}"#
        try withNodes(results(bob, unknown), results(ann)) { quell, nodes in
            let both: [String] = ["bob@x.org", "Ann Lee <ann@x.org>"]
            let made: [Prepared] = try quell.prepare(both, stream: "s", refs: ["r1", "r2"])
            #expect(made.map(\.answer.next) == [.drop(reason: "complaint"), .send])
            #expect(made.map(\.hashes) == [["0b"], ["0a", "0d"]])
            guard case .send(let link) = made[1].next else { throw CancellationError() }
            #expect(link.address == both[1] && link.envelopeAddress == "ann@x.org")
            #expect(link.headers.map(\.name) == ["List-Unsubscribe", "List-Id"])
            #expect(link.returnPath == "b@m.org")
            #expect(nodes[1].requests[0].hasSuffix(#""addresses":["ann@x.org"],"refs":["r2"]}"#))
        }
    }

    @Test(
        "attempts share a message ID, and none has the tag after one that may have counted",
        arguments: [
            ("", false), ("502 Bad Gateway", false), ("503 Down", true), ("unknown", true),
        ]
    )
    func countedOnce(first: String, keepsTag: Bool) throws {
        let unknown: Line = results(#"{"address":"ann@x.org","decision":"unknown"}"#)
        let line: Line = first.isEmpty ? .hangUp : first == "unknown" ? unknown : refusal(first, "")
        try withNodes(line, results(ann)) { quell, nodes in
            let made: [Prepared] = try quell.prepare(["ann@x.org"], stream: "s", tag: "t")
            #expect(made.map(\.answer.next) == [.send])
            let bodies: [[String: Any]] = try nodes.map { (node: Conversations) in
                let text: Substring = node.requests[0].drop { $0 != "{" }
                let body: Any = try JSONSerialization.jsonObject(with: Data(text.utf8))
                return try #require(body as? [String: Any])
            }
            let ids: [String] = bodies.compactMap { $0["message"] as? String }
            #expect(ids.count == 2 && ids[0] == ids[1])
            let tags: [String?] = bodies.map { $0["tag"] as? String }
            #expect(tags == ["t", keepsTag ? "t" : nil])
            let uncounted: String? = bodies[1]["uncounted_tag"] as? String
            #expect(uncounted == (keepsTag ? nil : "t"))
            let tagsLinks: Bool = nodes[1].requests[0].contains(#""tag_links":true"#)
            #expect(tagsLinks != keepsTag)
        }
    }

    @Test("two mails that may go to one person share no message ID, so that a cap counts both")
    func onePersonTwice() {
        for other in ["ANN@x.org", " ann@x.org", #""ann"@x.org"#, "ann@x.org.", "ann@ｘ.org"] {
            #expect(sharedMessageID(for: ["ann@x.org", other]) == nil)
        }
        #expect(sharedMessageID(for: ["jörg@x.org", "JO\u{308}RG@x.org"]) == nil)
        let people: [String] = ["ann@x.org", "jörg@x.org", "r&d@bücher.example", "", ""]
        #expect(sharedMessageID(for: people) != sharedMessageID(for: people))
    }

    @Test("transactional mail gets the link and the return path, but no headers")
    func transactional() throws {
        let line: Line = .last(answer(#"{"results":[\#(ann)],"class":"transactional"}"#))
        try withNodes(line) { quell, _ in
            let made: [Prepared] = try quell.prepare(["ann@x.org"], stream: "s")
            guard case .send(let link) = made[0].next else { throw CancellationError() }
            #expect(made[0].isTransactional && link.headers.isEmpty)
            #expect(link.url == "https://u/A" && link.returnPath == "b@m.org")
        }
    }

    @Test("transactional mail is sent without a link if the node has no public URL")
    func transactionalWithoutLink() throws {
        let bare: String = #"{"address":"bob@x.org","decision":"allow"}"#
        let line: Line = .last(answer(#"{"results":[\#(bare)],"class":"transactional"}"#))
        try withNodes(line) { quell, _ in
            let made: [Prepared] = try quell.prepare(["bob@x.org"], stream: "s")
            guard case .send(let link) = made[0].next else { throw CancellationError() }
            #expect(link.url.isEmpty && link.headers.isEmpty && link.returnPath == nil)
        }
    }

    @Test("an allow without a link, and one for another address, are passed over")
    func brokenNodes() throws {
        let bare: String = #"{"address":"bob@x.org","decision":"allow"}"#
        try withNodes(results(bare), results(ann)) { quell, _ in
            let made: [Prepared] = try quell.prepare(["bob@x.org"], stream: "s")
            #expect(made.map(\.answer.next) == [.keep(until: nil)])
            #expect(made[0].answer.cause.contains("the answer holds no"))
        }
    }

    @Test("a misspelled topic and a refused key throw", arguments: [404, 403])
    func refused(status: Int) throws {
        try withNodes(refusal("\(status) Refused", "Unknown")) { quell, _ in
            let error = #expect(throws: QuellError.self) {
                try quell.prepare(["ann@x.org"], stream: "s", topic: "nwes")
            }
            #expect(error?.status == status)
        }
    }

    @Test("preferences are changed with their version and evidence, and decoded")
    func preferences() throws {
        let state: String = #"""
            {"version":"V2","stream":"s","allowed":false,"stopped_by":["pause"],"topics":[\#
            {"name":"news","title":"News","description":null,"hidden":false,"allowed":false,\#
            "stopped_by":["pause"]}]}
            """#
        try withNodes(.last(answer(state))) { quell, nodes in
            let new: Preferences = try quell.setPreferences(
                of: "Ann <ann@x.org>",
                stream: "s",
                topics: ["offers": false, "news": true],
                version: "V1",
                evidence: ["method": "form"]
            )
            #expect(new.version == "V2" && new.topics.map(\.stoppedBy) == [["pause"]])
            let sent: String = #"""
                {"address":"ann@x.org","stream":"s","topics":{"news":true,"offers":false},\#
                "evidence":{"method":"form"},"version":"V1"}
                """#
            #expect(nodes[0].requests[0].hasPrefix("PUT /v1/preferences "))
            #expect(nodes[0].requests[0].hasSuffix(sent))
        }
    }

    @Test("a domain rule names a domain and no address")
    func domainRule() throws {
        try withNodes(.last(answer(#"{"id":"1","durability":"quorum"}"#))) { quell, nodes in
            try quell.suppress(domain: "x.org", stream: "*")
            #expect(nodes[0].requests[0].hasSuffix(#"{"domain":"x.org","stream":"*","topic":"*"}"#))
        }
    }
}
