// The library for senders' programs, where it could take the program with it or starve itself.

import Foundation
import QuellClient
import Testing

private let allowed = answer(
    #"{"results":[{"address":"a@b.c","decision":"allow"}],"staleness_ms":7,"node":"n1"}"#
)

@Suite struct LibraryTests {
    private func quell(_ nodes: Conversations..., deadline: Duration = .seconds(5)) throws -> Quell
    {
        let urls: [String] = nodes.map { "http://127.0.0.1:\($0.port)" }
        return try Quell(nodes: urls, key: "qk_test", deadline: deadline)
    }

    @Test("a program may leave its loop over changes: it goes on, and nobody asks any more")
    func left() throws {
        let changes = (1...10).map { number in
            #"{"cursor":"1-\#(number)","person":"00","reason":"unsubscribe","suppressed":true}"#
                + "\n"
        }
        let quiet = Line.say(answer(#"{"cursor":"1-10","staleness_ms":1}"# + "\n"))
        let first = Line.say(answer(changes.joined()))
        let node = try Conversations([[first] + [Line](repeating: quiet, count: 100_000)])
        defer { node.end() }
        var found: [String] = []
        for change in try quell(node).changes() {
            found.append(change.cursor)
            if found.count == 2 { break }
        }
        #expect(found == ["1-1", "1-2"])
        #expect(node.waitForClose())
        #expect(node.requests.count < 100_000)
    }

    @Test("the feed goes on after a proxy's 404, and ends at Quell's own")
    func notFound() throws {
        func page(_ body: String) -> Line {
            .last("HTTP/1.1 404 Not Found\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)")
        }
        let node = try Conversations([[page("<html>")], [page(#"{"detail":"No stream."}"#)]])
        defer { node.end() }
        let changes: Changes = try quell(node).changes()
        #expect(changes.next() == nil)
        #expect(changes.fault?.contains("No stream.") == true)
    }

    @Test("many checks at once wait for the node, and not for each other")
    func many() async throws {
        let count = 40
        let node = try Conversations([[Line]](repeating: [.last(allowed)], count: count))
        defer { node.end() }
        // One thread answers all of them, which takes seconds beside the other tests.
        let quell = try quell(node, deadline: .seconds(60))
        let sent = await withTaskGroup(of: Bool.self) { group in
            for _ in 0..<count {
                group.addTask { await quell.check(["a@b.c"], stream: "s").allSatisfy(\.maySend) }
            }
            return await group.reduce(0) { $0 + ($1 ? 1 : 0) }
        }
        #expect(sent == count)
    }

    @Test("a silent node is waited for once, and asked last from then on")
    func silent() throws {
        let silent = try Conversations([[Line]](repeating: [.silence], count: 4))
        let good = try Conversations([[Line]](repeating: [.last(allowed)], count: 8))
        defer {
            silent.end()
            good.end()
        }
        let quell = try quell(good, silent)
        for _ in 0..<8 {
            let answer = quell.check(["a@b.c"], stream: "s")[0]
            #expect(answer.maySend, "\(answer.cause)")
        }
        for _ in 0..<1_000 where silent.requests.isEmpty { usleep(10_000) }
        #expect(silent.requests.count == 1)
    }
}
