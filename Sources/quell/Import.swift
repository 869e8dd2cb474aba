// `quell import FILE`: a whole list, with progress, resumable, bad rows by line.

import ArgumentParser
import Client
import Foundation

struct Import: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Suppress everybody in a list.",
        discussion: """
            The list is what an e-mail service or a spreadsheet saves: CSV with any separator, \
            one address a line, JSON or NDJSON, also compressed by gzip. --dry-run says what would \
            be read from which column. Rejected rows are printed with their line, and the exit \
            code is then 65; all others are durable. An import that was cut off goes on where it \
            was when the same command runs again.

            What `quell export` wrote is taken back into a tenant with the same pepper, each row \
            into its own stream and topic; --stream is then not needed.

            EXAMPLE
              quell import unsubscribed.csv --dry-run
              quell import unsubscribed.csv --stream marketing --topic news
              quell import bounces.ndjson --stream '*' --reason hard_bounce
              quell import marks.ndjson
              quell import wrong.csv --stream marketing --undo 2026-12-22T09:30:00Z
            """
    )

    @Argument(help: "The list; - reads standard input.")
    var file: String
    @Option(name: .long, help: "Stream of rows that name none; * for every stream.")
    var stream: String?
    @Option(name: .long, help: "Topic of the stream; * for every topic.")
    var topic = "*"
    @Option(name: .long, help: "Reason of rows that name none. (default: import)")
    var reason: String?
    @Option(name: .long, help: "Column of the addresses, by name or number. (default: found)")
    var column: String?
    @Option(
        name: .long,
        help: "Column of your own name for each person, such as a number; told with changes."
    )
    var refColumn: String?
    @Option(name: .long, help: "csv or ndjson. (default: by what the list is)")
    var format: String?
    @Flag(name: .long, help: "Say what would be read, and send nothing; needs no cluster.")
    var dryRun = false
    @Option(
        name: .long,
        help: """
            Take the list back: lift what lists have written about its people from this time on, \
            such as 2030-01-31T12:00:00Z.
            """
    )
    var undo: String?
    @Flag(name: .long, help: "Begin at the first row, whatever an earlier run has done.")
    var restart = false
    @Option(
        name: .long,
        help: "Rows that go as they stand; those behind them are sorted first, in a file in TMPDIR."
    )
    var sortBehind = 1_000_000
    @OptionGroup var target: Target
    @Flag(name: .long, help: "Print one line of JSON at the end.")
    var json = false

    func run() throws {
        let format = try listFormat()
        if dryRun {
            let survey = ImportSurvey(file: file, reason: reason ?? "import", isJSON: json)
            return try survey.run(column: column, ref: refColumn, format: format)
        }
        var run = try ImportRun(self, format, try target.publicDoors())
        do {
            while try !run.send() { continue }
        } catch let fault as ListFault {
            run.meter.clear()
            let count = run.total.people
            let done = undo == nil ? "suppressed" : "done"
            let rest = count == 0 ? "" : "; \(count) people before that are \(done)"
            throw Failure(.rejectedRows, fault.description + rest)
        } catch {
            run.meter.clear()
            if run.journal.isKept { note("run the same command again to go on") }
            throw error
        }
        run.meter.clear()
        run.journal.remove()
        run.write()
        if undo != nil, run.total.invalid == 0, run.total.already > 0 || run.total.accepted == 0 {
            if run.total.people == 0 {
                note("no list stands against these people there; look at --stream and --topic")
            }
            finish(.no)
        }
        guard run.total.people > 0 || undo != nil else {
            throw Failure(.rejectedRows, "\(file): suppresses nobody; read as \(run.summary)")
        }
        if run.total.invalid > 0 { finish(.rejectedRows) }
    }

    private func listFormat() throws(Failure) -> ListReader.Format? {
        guard let format else { return nil }
        guard let known = ListReader.Format(rawValue: format) else {
            throw Failure(.usage, "--format is csv or ndjson, not \(format)")
        }
        return known
    }
}

/// A line for people, beside the answer.
func note(_ line: String) { FileHandle.standardError.write(Data("\(line)\n".utf8)) }

/// The bar on a terminal: rows, rate, time left.
struct Meter {
    private let totalBytes: Int
    private let isShown: Bool
    private let began = Date()

    init(totalBytes: Int, isShown: Bool) {
        self.totalBytes = totalBytes
        self.isShown = isShown
    }

    var seconds: Double { Date().timeIntervalSince(began) }

    func show(rows: Int, since: Int, bytes: Int) {
        guard isShown else { return }
        let rate = seconds > 0 ? Double(rows - since) / seconds : 0
        var line = "\(rows) rows, \(Int(rate))/s"
        if totalBytes > 0 {
            let part = min(Double(bytes) / Double(totalBytes), 1)
            let filled = Int(part * 24)
            let bar =
                String(repeating: "=", count: filled) + String(repeating: " ", count: 24 - filled)
            line = "[\(bar)] \(Int(part * 100)) %, " + line
            if part > 0, rate > 0 {
                let left = Double(rows - since) * (1 - part) / part / rate
                line += ", \(Int(left.rounded())) s left"
            }
        }
        FileHandle.standardError.write(Data("\r\u{1B}[K\(line)".utf8))
    }

    /// While rows are read and held back.
    func show(sorted rows: Int, bytes: Int) {
        guard isShown else { return }
        let part = totalBytes > 0 ? ", \(min(bytes * 100 / totalBytes, 100)) %" : ""
        FileHandle.standardError.write(Data("\r\u{1B}[Ksorting: \(rows) rows\(part)".utf8))
    }

    func clear() {
        if isShown { FileHandle.standardError.write(Data("\r\u{1B}[K".utf8)) }
    }
}
