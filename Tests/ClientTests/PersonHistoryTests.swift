// The histories of several nodes are joined in the order that each node uses.

import Testing
import Wire

@testable import Client
@testable import ClientProof

struct PersonHistoryTests {
    @Test("writes of one millisecond are sorted by node run, then by number")
    func order() throws {
        var history = PersonHistory(try JSONValue(parsing: Array("{}".utf8)))
        for id in ["0b-01-2", "0a-01-10", "0a-01-9"] {
            let text = """
                {"history":[{"at":"2026-01-05T00:00:00.000Z","event":"suppressed",
                 "reason":"unsubscribe","id":"\(id)","tag":"\(id)"}]}
                """
            history.join(PersonHistory(try JSONValue(parsing: Array(text.utf8))))
        }
        #expect(history.lines.map(\.tag) == ["0a-01-9", "0a-01-10", "0b-01-2"])
    }
}
