// Statements of different days do not add up to one report.

import Testing

@testable import Client
@testable import ClientProof

struct PersonReportTests {
    private func stated(_ node: String, _ day: String, erased: Bool) throws -> Statement {
        let text = """
            {"kind":"report","node":"\(node)","at":"2026-\(day)T00:00:00.000Z","fresh":true,
             "nodes":["n1","n2"],"erased":\(erased)}
            """
        return try #require(Statement(Array(text.utf8)))
    }

    @Test("a node's newest statement counts, and one that is far older is missing")
    func dates() throws {
        let january: [Statement] = [
            try stated("n1", "01-05", erased: true), try stated("n2", "01-05", erased: true),
        ]
        #expect(PersonReport(january).erased == ["n1", "n2"])
        let report = PersonReport([try stated("n1", "06-05", erased: false)] + january)
        #expect(report.erased.isEmpty)
        #expect(report.missing == ["n2"])
        #expect(report.dates.first == "n1 at 2026-06-05T00:00:00.000Z")
        #expect(report.dates.last?.hasPrefix("n2 at 2026-01-05T00:00:00.000Z: left out") == true)
    }
}
