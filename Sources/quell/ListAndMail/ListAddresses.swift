// `quell addresses list`: the active suppressions with their stored addresses.

import ArgumentParser
import BulkLists
import Client
import CommandSupport
import Foundation

struct ListAddresses: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "list",
        abstract: "List the suppressed recipients with their addresses.",
        discussion: """
            The CSV leaves out exceptions, domain rules and recipients without a stored address.

            EXAMPLES
              quell addresses list --reason complaint --limit 20
              quell addresses list --csv > suppressed.csv
            """
    )
    /// The most recipients that a node returns at once.
    private static let pageCount: Int = 1_000

    @OptionGroup var target: Target
    @Option(name: .long, help: "Only suppressions for this stream or for all mail.")
    var stream: String?
    @Option(name: .long, help: "Only suppressions with this reason.")
    var reason: String?
    @Option(name: .long, help: "Stop after this many recipients.")
    var limit: Int?
    @Flag(name: .long, help: "Write CSV, which `quell import` reads.")
    var csv: Bool = false
    @Flag(name: .long, help: "Write one JSON object for each recipient.")
    var json: Bool = false

    func validate() throws {
        guard !(csv && json) else { throw ValidationError("Pass either --csv or --json.") }
        guard limit ?? 1 > 0 else { throw ValidationError("--limit must be at least 1.") }
    }

    func run() throws {
        let nodes: Endpoints = try target.publicDoors()
        var connection: QuellClient?
        var unnamed: UnnamedRecipients = UnnamedRecipients()
        var left: Int = limit ?? .max
        var after: String?
        var exceptionsCount: Int = 0
        repeat {
            let count: Int = min(left, ListAddresses.pageCount)
            let page: RecipientPage = try nodes.insist(&connection, while: { true }) {
                client throws(ClientError) in
                try client.recipients(after: after, limit: count, stream: stream, reason: reason)
            }
            if page.isRestored {
                Terminal.noteOnce("quell: warning: this node was restored, and may lack opt-outs")
            }
            if csv, after == nil { try write(["email,stream,topic,reason,since,until,ref"]) }
            try write(json ? page.entries.map(\.json) : csv ? csvLines(page) : tableLines(page))
            for entry in page.entries {
                exceptionsCount += entry.records.count { $0.overrides != nil }
                for record in entry.records { unnamed.add(record, address: entry.address) }
            }
            left -= page.entries.count
            after = page.next
        } while after != nil && left > 0
        unnamed.report()
        if csv, exceptionsCount > 0 {
            note(
                Terminal.count(exceptionsCount, "exception is", "exceptions are")
                    + " left out, so the topics count as suppressed; "
                    + "`quell export --include addresses,exceptions` has them"
            )
        }
    }

    private func csvLines(_ page: RecipientPage) -> [String] {
        page.entries.flatMap { entry -> [String] in
            if let domain = entry.records.compactMap(\.domain).first {
                note("the domain rule for \(domain) is left out")
            }
            guard let address = entry.address else { return [] }
            return entry.records.filter(\.isSuppressed).map {
                let cells: [String?] = [$0.stream, $0.topic, $0.reason, $0.since, $0.until, $0.ref]
                let rest: [String] = cells.map { cell in CSVText.field(cell ?? "") }
                return ([CSVText.address(address)] + rest).joined(separator: ",")
            }
        }
    }

    private func tableLines(_ page: RecipientPage) -> [String] {
        guard !page.entries.isEmpty else { return [] }
        var table: Table = Table(["Recipient", "Stream", "Topic", "Reason", "Since", "Until"])
        for entry in page.entries {
            for record in entry.records {
                let name: String = entry.address ?? record.domain ?? record.hash
                let scope: [String] = [record.stream ?? "", record.topic ?? ""]
                let times: [String] = [Table.time(record.since), Table.time(record.until)]
                table.add([name] + scope + [record.reason] + times)
            }
        }
        return Terminal.isInteractive ? table.alignedLines : table.pipedLines
    }

    private func write(_ lines: [String]) throws(Failure) {
        let text: String = Terminal.escaped(lines.map { $0 + "\n" }.joined())
        do { try FileHandle.standardOutput.write(contentsOf: Data(text.utf8)) } catch {
            throw Failure(.configuration, "standard output cannot be written")
        }
    }
}
