// `quell export`: every mark of the tenant, one JSON object a line, on standard output.
// With `--addresses`, the active ones as CSV (AddressExport.swift).

import ArgumentParser
import BulkLists
import Client
import ClientBulk
import CommandSupport
import Foundation

struct Export: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export",
        abstract: "Export all suppression records of a tenant as NDJSON, or as CSV.",
        discussion: """
            Each row has the hash of its recipient, and with --include addresses the address. If a \
            node fails during the export, the command resumes on the next node. Exit code 0 means \
            that the export has every opt-out that was durable when the command started.

            A node that cannot reach a majority of voters, or waits for `quell recover accept`, \
            refuses to export (exit code 69). With --allow-stale, it exports what it has.

            With --addresses, the command finds the addresses of the active suppressions in your \
            own list, writes them as CSV, and counts the recipients that the list lacks. The key \
            then needs the scopes `export` and `link`.

            With --addresses, exit code 65 means that a row is unreadable or that nothing matches.

            EXAMPLES
              quell export > marks.ndjson
              quell export --addresses customers.csv > suppressed.csv
            """
    )

    @OptionGroup var target: Target
    @Flag(name: .long, help: "No effect; the output is always one JSON object per line.")
    var json = false
    @Flag(name: .long, help: "Export with a warning if the node may lack recent opt-outs.")
    var allowStale: Bool = false
    @Option(
        name: .long,
        help: "Pass `all` to confirm that you match domain hashes too; required with domain rules."
    )
    var match: String?
    @Option(
        name: .long,
        help: """
            `exceptions` adds the topics that recipients resubscribed to, and `addresses` the \
            stored addresses. Join both with a comma.
            """
    )
    var include: [String] = []
    @Option(
        name: .long,
        help: ArgumentHelp("Write CSV with the addresses from this list.", valueName: "file")
    )
    var addresses: String?
    @Option(name: .long, help: "The list's address column; detected if omitted.")
    var column: String?
    @OptionGroup var choice: ListChoice

    private var included: [String] { include.flatMap { $0.components(separatedBy: ",") } }

    func validate() throws {
        guard match ?? "all" == "all" else { throw ValidationError("--match must be `all`.") }
        guard Set(included).isSubset(of: ["exceptions", "addresses"]) else {
            throw ValidationError("--include must be `exceptions`, `addresses` or both.")
        }
        guard addresses == nil || !included.contains("addresses") else {
            throw ValidationError("Pass either --addresses FILE or --include addresses.")
        }
        guard addresses == nil || !json else {
            throw ValidationError("--addresses writes CSV; leave out --json.")
        }
        guard addresses != nil || column ?? choice.sheet ?? choice.entry == nil else {
            throw ValidationError("--column, --sheet and --entry need --addresses.")
        }
    }

    func run() throws {
        guard let addresses else {
            var printer: ExportPrinter = ExportPrinter(hasAddresses: included.contains("addresses"))
            try read { printer.write($0) }
            printer.report()
            return
        }
        let list: ListFile = try ListFile(addresses, choice)
        defer { withExtendedLifetime(list) {} }
        var export: AddressExport = try AddressExport(
            file: list.path,
            column: column,
            includesExceptions: included.contains("exceptions")
        )
        try read { export.take($0) }
        try export.finish(try target.publicDoors())
    }

    /// Passes each line of the export to `take` once, whichever nodes the lines come from.
    private func read(_ take: @escaping ([UInt8]) -> Void) throws {
        var limits = ClientLimits()
        limits.answerMillis = 120_000  // behind a large import a node catches up first
        var join = ExportJoin()
        // Once rows have gone out, another node must go on behind them.
        var hasBegun = false
        var warning: String?
        do {
            try target.publicDoors().call(limits: limits) { client throws(ClientError) in
                if hasBegun, !join.canResume {
                    throw .malformedAnswer("the export was interrupted")
                }
                join.restart()
                // Also for a node that fails half-way, because its rows are in the output.
                defer { warning = warning ?? client.exportWarning }
                try client.export(
                    allowsStale: allowStale,
                    matchesAll: match != nil || addresses != nil,
                    includesExceptions: included.contains("exceptions") || addresses != nil,
                    includesAddresses: included.contains("addresses")
                ) { bytes in
                    let rows = join.take(bytes)
                    if rows.isEmpty { return }
                    hasBegun = true
                    take(rows)
                }
            }
        } catch {
            guard hasBegun else { throw error }
            throw Failure(error.code, "\(error); the export is incomplete, so run it again")
        }
        take(join.finish())
        if let warning { note("quell: warning: \(warning)") }
    }
}
