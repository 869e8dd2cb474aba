// `quell import --dry-run`: what would be read, from which column, and who would be rejected.

import Client
import ClientBulk
package import CommandSupport
import Foundation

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
        let plain: String = reading.words.replacing("; address", with: "\ncolumns: address")
            .replacing("columns named in", with: "header in")
            .replacing("no line that names columns", with: "no header")
            .replacing(", created_at from ", with: ", date from ")
            .replacing(", until from ", with: ", expiry from ")
        Terminal.write(Terminal.words("format: \(plain)", piped: reading.words))
        if let sample = reader.sample {
            Terminal.write("first address\(Terminal.words(" (masked)", piped: "")): \(sample)")
        }
        let link: String = Terminal.words("with the reason", piped: "for")
        let parts = reasons.map { "\($0.value) \(link) \($0.key)" }.joined(separator: ", ")
        let people: String = Terminal.outputCount(found.people, "person", "people")
        let rejected: String = Terminal.outputCount(found.invalid, "row")
        Terminal.write(
            "\(people) would be suppressed\(parts.isEmpty ? "" : ": " + parts); "
                + "\(rejected) rejected, \(found.skipped.count) skipped"
        )
        for line in decisions.lines(verb: "to suppress", takesAll: options.choices.takesAll) {
            Terminal.write(line)
        }
        Terminal.write(Terminal.words("Nothing was changed (dry run).", piped: "nothing was sent"))
    }

    private func line(
        _ found: ImportProgress,
        _ reasons: [(key: String, value: Int)],
        _ reading: ListSummary,
        _ decisions: ListDecisions
    ) -> String {
        func number(_ count: Int) -> JSONText.Value { .number(Int64(count)) }
        let counts: [String] = reasons.map { reason in
            JSONText.object([("reason", .text(reason.key)), ("count", number(reason.value))])
        }
        let columns: [String] = reading.columns.map(\.json)
        let members: [(String, JSONText.Value)] = [
            ("rows", number(found.rows)), ("people", number(found.people)),
            ("invalid", number(found.invalid)), ("skipped", number(found.skipped.count)),
            ("format", .maybe(reading.format)), ("encoding", .text(reading.encoding)),
            ("separator", .maybe(reading.separator)),
            ("header_line", reading.headerLine.map(number) ?? .number(nil)),
            ("columns", .list(columns)), ("reasons", .list(counts)),
            ("decisions", decisions.json), ("warnings", .texts(decisions.warnings)),
        ]
        return JSONText.object(members)
    }
}

extension ListSummary.Column {
    fileprivate var json: String {
        JSONText.object([
            ("is", .text(meaning)), ("name", .maybe(name)),
            ("number", .number(number > 0 ? Int64(number) : nil)),
        ])
    }
}
