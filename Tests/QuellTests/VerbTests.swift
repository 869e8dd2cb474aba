// Every verb parses as its help says, and says so in words with an example.

import ArgumentParser
import Client
import CommandSupport
import Testing
import Wire

@testable import Forwarding
@testable import quell

struct VerbTests {
    /// Each line as a user types it.
    static let lines = [
        "init keys", "check ada@example.com --stream marketing", "check - --stream s --json",
        "check a@b.c d@e.f --stream marketing --topic news --cluster c.json",
        "suppress ada@example.com --stream * --reason complaint", "show ada@example.com --json",
        "consent ada@example.com --stream s --topic t --reason unsubscribe --method phone",
        "consent a@b.c --stream s --method phone --observed X --observed Y --evidence by=ann",
        "link ada@example.com --stream marketing --topic news", "status --json", "members",
        "tenant add acme", "tenant list", "tenant rm acme", "stream add s --class transactional",
        "stream list --tenant acme", "stream rm s", "topic add t --stream s", "topic list",
        "topic list --stream s", "topic rm t --stream s", "key add w --scopes check,link",
        "key list --json", "key rm w", "check --file people --stream s", "show --file people",
        "forward --to https://crm.example/hook --secret @s --state place --from-now",
    ]

    @Test("takes what the help shows", arguments: lines)
    func parses(line: String) throws {
        _ = try Quell.parseAsRoot(line.split(separator: " ").map(String.init))
    }

    @Test(
        "64 for what it does not take",
        arguments: [
            "nothing", "check", "check a@b.c", "check a@b.c --stream", "suppress --stream s",
            "check a@b.c --stream s --no-such-flag", "consent a@b.c --stream s", "link",
            "init --voters", "topic add t", "topic rm t", "key add w", "tenant add", "show",
            "stream add", "status extra", "dev --nodes many", "show a@b.c --file people",
        ]
    )
    func refuses(line: String) throws {
        let error = try #require(throws: (any Error).self) {
            try Quell.parseAsRoot(line.split(separator: " ").map(String.init))
        }
        #expect(Quell.exitCode(for: error).rawValue == FailureCode.usage.rawValue)
        #expect(!Quell.message(for: error).isEmpty)
    }

    @Test("every verb explains itself; those that take something show an example")
    func help() {
        for verb in Quell.configuration.subcommands {
            let text = Quell.helpMessage(for: verb)
            #expect(text.contains("OVERVIEW: "), "\(verb)")
            let nested = verb.configuration.subcommands
            let isShown = ([verb] + nested).contains {
                Quell.helpMessage(for: $0).contains("EXAMPLE")
            }
            #expect(isShown, "\(verb)")
        }
    }

    @Test("the version names the formats")
    func version() {
        let whole: String = Quell.configuration.version
        #expect(whole.hasSuffix(" - quick build, not for production or benchmarks"))
        let text: Substring = whole.split(separator: " - ")[0]
        #expect(
            text.wholeMatch(of: /quell \S+ \(commit \S+, disk \d+, wire \d+, abi \d+\)/) != nil,
            "\(text)"
        )
    }

    @Test("each cause has its exit code")
    func codes() {
        #expect(Failure(.invalidAddress("a; b")).code == .configuration)
        #expect(Failure(.unreachable("a; b")).code == .unreachable)
        #expect(Failure(.notPermitted("a; b")).code == .notPermitted)
        #expect(Failure(.malformedAnswer("a; b")).code == .internal)
        #expect(Failure(.refused(status: 404, title: "t", detail: "")).code == .usage)
        #expect(Failure(.refused(status: 503, title: "t", detail: "")).code == .unreachable)
        #expect(Failure(.refused(status: 502, title: "t", detail: "")).code == .unreachable)
    }

    @Test("a proxy without its node passes, a wrong question does not")
    func passing() {
        for status in [408, 429, 500, 502, 503, 504] {
            #expect(ClientError.refused(status: status, title: "t", detail: "").isPassing)
        }
        for status in [400, 404] {
            #expect(!ClientError.refused(status: status, title: "t", detail: "why").isPassing)
        }
        // A 404 without Quell's detail comes from a proxy.
        #expect(ClientError.refused(status: 404, title: "t", detail: "").isPassing)
        #expect(!ClientError.notPermitted("key").isPassing)
    }

    @Test("a webhook's id is that of its repetition alone")
    func webhookID() {
        let (first, second) = ([[1, 2], [3]] as [[UInt8]], [[4]] as [[UInt8]])
        #expect(Webhook.id(of: first, place: "1-2") == Webhook.id(of: first, place: "1-2"))
        #expect(Webhook.id(of: first, place: "1-2") != Webhook.id(of: second, place: "1-2"))
    }

    @Test("a line of JSON keeps the order of its members")
    func json() {
        let line = JSONValue(members: [
            ("z", .string("\"\\\n\u{1f}é")), ("b", .maybe(nil)), ("c", .count(-1)),
            ("d", .bool(true)),
            ("e", .texts(["{}"])),
        ]).text
        #expect(line == #"{"z":"\"\\\n\u001fé","b":null,"c":-1,"d":true,"e":["{}"]}"#)
    }
}
