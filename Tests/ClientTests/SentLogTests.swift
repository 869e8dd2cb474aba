// A log of sent mail is read whole or complained of; no row is guessed or left out.

import Suppression
import Testing

@testable import Client
@testable import ClientProof

@Suite struct SentLogTests {
    /// Reads a text cut into pieces of so many bytes.
    private func read(
        _ text: String,
        by size: Int = 7,
        zone: String? = nil
    ) throws -> (log: SentLog, messages: [SentMessage]) {
        var log = try #require(SentLog(zone: zone))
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
            + "2;1795241199;\"\"\"Lee; Ann\"\" <ann@example.com>\";"
        let (log, messages) = try read(text, by: size)
        #expect(log.faultsCount == 0)
        #expect(messages.map(\.addresses) == [["ada@example.com"], ["ann@example.com"]])
        #expect(messages.map(\.line) == [2, 3])
        #expect(messages.map(\.millis.lowerBound) == [1_795_241_199_000, 1_795_241_199_000])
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
        #expect(messages.map(\.millis.upperBound) == [1_795_241_199_123, 1_795_241_199_123])
        #expect(messages.map(\.stream) == ["marketing", nil] && messages.map(\.line) == [1, 3])
    }

    @Test(
        "a time is all that it may mean: hours before and behind 2026-07-01T10:00:00Z",
        arguments: [
            ("2026-07-01 10:00:00 UTC", nil, 0, 0), ("2026-07-01T12:00:00+0200", nil, 0, 0),
            ("\"Wed, 1 Jul 2026 05:00:00 -0500\"", "+02:00", 0, 0),
            ("01.07.2026 10:00", nil, 14, 12), ("01.07.2026 12:00", "+02:00", 0, 0),
            ("2026-07-01 05:00", "-05:00", 0, 0), ("20260701", "UTC", 10, 14),
            ("07/01/2026 10:00", "UTC", 175 * 24, 0),
        ] as [(String, String?, UInt64, UInt64)]
    )
    func times(text: String, zone: String?, before: UInt64, behind: UInt64) throws {
        let millis = try read("to,sent\nada@example.com,\(text)\n", zone: zone).messages[0].millis
        let moment: UInt64 = 1_782_900_000_000
        #expect(millis.lowerBound == moment - before * 3_600_000)
        #expect((millis.upperBound + 1) / 10 == (moment + behind * 3_600_000) / 10)
    }

    @Test("numbers that are no count of seconds, and words that are no zone, are none")
    func nonsense() throws {
        for text in ["46204", "46204.4167", "25", "0", "1970-01-01T00:00:00Z", "1795241199,x"] {
            #expect(try read("to,sent\nada@example.com,\(text)\n").log.faultsCount == 1)
        }
        for zone in ["", "Europe/Berlin", "+25:00"] { #expect(SentLog(zone: zone) == nil) }
    }

    @Test("whatever is changed in a log, it reads alike in any pieces", arguments: 0..<4)
    func mangled(seed: UInt64) throws {
        var dice = SplitMix(seed: seed)
        let rows = [
            "J\r\nto;cc;sent\r\n\"A <a@b.c>\";\"x\ny\";1.7.2026 10:00 +02\r\nd@e.f;;1795241199\n",
            "{\"to\":[\"a@b.c\",{\"email\":\"d@e.f\"}],\"time\":1795241199.5}\n{\"to\":\"g@h\"}\n",
        ]
        for round in 0..<150 {
            var letters = Array(rows[round % 2].unicodeScalars)
            for _ in 0..<3 {
                let other = "\"\r\n;,@9.:{[\0é".unicodeScalars.randomElement(using: &dice) ?? " "
                letters[Int.random(in: letters.indices, using: &dice)] = other
            }
            let text = String(String.UnicodeScalarView(letters))
            let said = [1, 999].map { size in
                do {
                    let (log, messages) = try read(text, by: size)
                    return "\(log.faults) \(messages)"
                } catch { return "\(error)" }
            }
            #expect(said[0] == said[1], "\(text.debugDescription)")
        }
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
