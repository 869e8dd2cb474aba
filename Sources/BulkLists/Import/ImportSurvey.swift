// `quell import --dry-run`: what would be read, from which column, and who would be rejected.

import Client
import ClientBulk
package import CommandSupport
import Foundation
import Wire

/// Reads a list as an import would, and sends none of its rows.
package struct ImportSurvey {
    private let options: ImportOptions
    private var choices: RowChoices

    private var file: String { options.file }
    /// For rows that name none.
    private var reason: String { options.reason ?? "import" }

    /// Takes the options of the import to preview, and asks the nodes for the essential streams.
    package init(_ options: ImportOptions, _ nodes: Endpoints? = nil) {
        self.options = options
        choices = options.choices
        guard let nodes, options.reason ?? "import" == "import" else { return }
        do throws(Failure) {
            choices.essentialStreams = try nodes.call(limits: Endpoints.probing) {
                client throws(ClientError) in
                try client.importTarget(stream: nil, topic: "*", reason: nil).streams.essential
            }
        } catch { note("note: this preview takes no stream for essential: \(error.description)") }
    }

    /// Prints what the list contains; returns the exit code, or nil for success.
    package func run() throws -> FailureCode? {
        var found = ImportProgress()
        var reasons: [String: Int] = [:]
        var digests = 0
        var repeated = 0
        var reader = try open()
        while let piece = try next(&reader) {
            for row in piece.rejected { note("\(file):\(row.line): \(row.why)") }
            // Nobody was asked whether they are suppressed already.
            found.add(piece, ImportAnswer(accepted: piece.peopleCount))
            repeated += piece.repeatedCount
            for (name, count) in piece.reasons { reasons[name ?? reason, default: 0] += count }
            digests += piece.unnamedCount
        }
        if repeated > 0 {
            note("\(Terminal.count(repeated, "row repeats", "rows repeat")) an earlier row")
        }
        if digests > 0 {
            note(
                Terminal.count(digests, "row identifies a recipient", "rows identify recipients")
                    + " by hash: only the cluster that wrote the export, or one restored from "
                    + "it, can import such rows"
            )
        }
        write(found, reasons.sorted { ($1.value, $0.key) < ($0.value, $1.key) }, reader)
        try reader.decisions.requireNoDoubt(file: file)
        if reasons["import"] != nil, options.topic == "*",
            choices.essentialStreams.contains(options.stream ?? "*")
        {
            throw Failure.rowsWithoutReason(in: file)
        }
        return found.invalid > 0 || found.people == 0 ? .rejectedRows : nil
    }

    private func open() throws(Failure) -> ListReader {
        do throws(ListFault) {
            return try ListReader(
                path: file,
                column: options.column,
                ref: options.refColumn,
                format: options.format,
                checksAddresses: true,
                hasSubscribers: options.hasSubscribers,
                choices: choices
            )
        } catch { throw Failure(.rejectedRows, error.description) }
    }

    private func next(_ reader: inout ListReader) throws(Failure) -> ListPiece? {
        do throws(ListFault) { return try reader.next() } catch { throw Failure(error) }
    }

    private func write(
        _ found: ImportProgress,
        _ reasons: [(key: String, value: Int)],
        _ reader: borrowing ListReader
    ) {
        found.noteLeftOut(file: file, reason: reason)
        let reading = reader.reading
        let decisions = reader.decisions
        decisions.warn(file: file)
        if options.json { return Terminal.write(line(found, reasons, reading, decisions)) }
        Terminal.write("format: " + reading.words(joint: "\ncolumns: "))
        if let sample = reader.sample { Terminal.write("first address (masked): \(sample)") }
        let parts = reasons.map { "\($0.value) with the reason \($0.key)" }.joined(separator: ", ")
        let people: String = Terminal.count(found.people, "person", "people")
        let rejected: String = Terminal.count(found.invalid, "row")
        Terminal.write(
            "\(people) would be suppressed\(parts.isEmpty ? "" : ": " + parts); "
                + "\(rejected) rejected, \(found.skipped.count) skipped"
        )
        for line in decisions.lines(takesAll: options.choices.takesAll) { Terminal.write(line) }
        Terminal.write("Nothing was changed (dry run).")
    }

    private func line(
        _ found: ImportProgress,
        _ reasons: [(key: String, value: Int)],
        _ reading: ListSummary,
        _ decisions: ListDecisions
    ) -> String {
        let counts: [JSONValue] = reasons.map { reason in
            JSONValue(members: [("reason", .string(reason.key)), ("count", .count(reason.value))])
        }
        let columns: [JSONValue] = reading.columns.map(\.json)
        let members: [(String, JSONValue)] = [
            ("rows", .count(found.rows)), ("people", .count(found.people)),
            ("invalid", .count(found.invalid)), ("skipped", .count(found.skipped.count)),
            ("doubtful", .count(decisions.doubtfulCount)),
            ("format", .maybe(reading.format)), ("encoding", .string(reading.encoding)),
            ("separator", .maybe(reading.separator)),
            ("header_line", .count(reading.headerLine)),
            ("columns", .array(columns)), ("reasons", .array(counts)),
            ("decisions", decisions.json), ("warnings", .texts(decisions.warnings)),
        ]
        return JSONValue(members: members).text
    }
}

extension ListSummary.Column {
    fileprivate var json: JSONValue {
        JSONValue(members: [
            ("is", .string(meaning)), ("name", .maybe(name)),
            ("number", .count(number > 0 ? number : nil)),
        ])
    }
}
