// A log of sent mail is read whole or complained of; no row is guessed or left out.

import Testing

@testable import Client

@Suite struct SentLogTests {
    /// Reads a text cut into pieces of so many bytes.
    private func read(
        _ text: String,
        by size: Int = 7
    ) throws -> (log: SentLog, messages: [SentMessage]) {
        var log = SentLog()
        var messages: [SentMessage] = []
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty {
            try log.take(Array(rest.prefix(size))) { messages.append($0) }
            rest = rest.dropFirst(size)
        }
        try log.finish { messages.append($0) }
        return (log, messages)
    }

    @Test("CSV with columns in any order, quotes, and times of both kinds", arguments: [1, 7, 999])
    func table(size: Int) throws {
        let text =
            "\u{feff}id;Sent_At;Email;Topic\r\n1;2026-11-21T06:06:39Z;ada@example.com;news\r\n"
            + "2;1795241199;\"o'hara;\"\"x\"\"@example.com\";"
        let (log, messages) = try read(text, by: size)
        #expect(log.faultsCount == 0)
        #expect(messages.map(\.address) == ["ada@example.com", "o'hara;\"x\"@example.com"])
        #expect(messages.map(\.line) == [2, 3])
        #expect(messages.map(\.millis) == [1_795_241_199_000, 1_795_241_199_000])
        #expect(messages.map(\.topic) == ["news", nil])
    }

    @Test("JSON lines with the same names")
    func lines() throws {
        let (_, messages) = try read(
            """
            {"to":"ada@example.com","time":1795241199123,"stream":"marketing"}

            {"recipient":"bob@example.com","at":"2026-11-21T06:06:39.123Z"}
            """
        )
        #expect(messages.map(\.millis) == [1_795_241_199_123, 1_795_241_199_123])
        #expect(messages.map(\.stream) == ["marketing", nil] && messages.map(\.line) == [1, 3])
    }

    @Test("a row that cannot be read is told, and a log without columns is none")
    func faults() throws {
        let (log, messages) = try read("address,sent\nada@example.com,soon\n,1795241199\n")
        #expect(messages.isEmpty && log.faultsCount == 2)
        #expect(log.faults.map(\.line) == [2, 3])
        for text in ["", "\n", "ada@example.com,1795241199\n", "address\nada@example.com\n"] {
            #expect(throws: ClientError.self) { _ = try read(text) }
        }
    }
}
