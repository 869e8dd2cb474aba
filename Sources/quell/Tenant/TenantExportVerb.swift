// `quell tenant export`: the records, history and consent evidence of a customer that leaves.

import ArgumentParser
import BulkLists
import Client
import ClientBulk
import CommandSupport

struct TenantExportVerb: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "export",
        abstract: "Export a tenant's records, history and consent evidence as NDJSON.",
        discussion: """
            Each line is one recipient. The tenant may be deleted. Exit code 2 means that the \
            export may lack some history or recent opt-outs, and 65 that a row of --addresses \
            could not be read.

            Without --addresses, recipients appear only as hashes, which no other cluster or \
            provider can match. `quell import` reads the records of those that have an address.

            EXAMPLE
              quell tenant export acme --addresses customers.csv > acme.ndjson
            """
    )

    @Argument(help: "Name of the tenant.")
    var name: String
    @Option(
        name: .long,
        help: ArgumentHelp("Add the addresses of the recipients in this list.", valueName: "file")
    )
    var addresses: String?
    @Option(name: .long, help: "The list's address column; detected if omitted.")
    var column: String?
    @OptionGroup var choice: ListChoice
    @Flag(name: .long, help: "No effect; the output is always one JSON object per line.")
    var json: Bool = false
    @OptionGroup var target: Target

    func validate() throws {
        guard addresses != nil || column ?? choice.sheet ?? choice.entry == nil else {
            throw ValidationError("--column, --sheet and --entry need --addresses.")
        }
    }

    func run() throws {
        let nodes: Endpoints = try target.adminDoors()
        var printer: TenantExportPrinter = TenantExportPrinter()
        var rejectedCount: Int = 0
        if let addresses { rejectedCount = try read(addresses, nodes, into: &printer) }
        var limits: ClientLimits = ClientLimits()
        limits.answerMillis = 120_000  // after a large import, a node catches up first
        var (isRestored, isErased): (Bool, Bool) = (false, false)
        var after: String?
        repeat {
            let page: TenantPage
            do throws(Failure) {
                page = try nodes.call(limits: limits) { client throws(ClientError) in
                    try client.page(ofTenant: name, after: after)
                }
                try printer.write(page.lines)
            } catch {
                guard printer.count > 0 else { throw error }
                throw Failure(error.code, "\(error); the export is incomplete, so run it again")
            }
            (isRestored, isErased) = (isRestored || page.isRestored, isErased || page.isErased)
            after = page.next
        } while after != nil
        let (gapsCount, shortenedCount): (Int, Int) = (printer.gapsCount, printer.shortenedCount)
        let matches: String = addresses.map { "; \(printer.matchedCount) found in \($0)" } ?? ""
        note("exported \(Terminal.count(printer.count, "recipient"))\(matches)")
        UnnamedRecipients.warn(
            count: printer.unnamedCount,
            remedy: "before a purge, pass a list that has them with --addresses, or export stored "
                + "addresses with `quell export --include addresses,exceptions` (restore a deleted "
                + "tenant first)"
        )
        if isErased {
            note("warning: \(name) was erased, so its history and consent evidence are missing")
        } else if gapsCount > 0 {
            note(
                "warning: the history of \(Terminal.count(gapsCount, "recipient")) is incomplete; "
                    + "other nodes may have the rest, so run `quell repair` and export again"
            )
        }
        if shortenedCount > 0, !isErased {
            note(
                "warning: the history of \(Terminal.count(shortenedCount, "recipient")) may lack "
                    + "events that expired or exceeded the limit, or that this node missed; run "
                    + "`quell repair` before the export to rule that out"
            )
        }
        if isRestored { note("warning: this node was restored, and may lack recent opt-outs") }
        if let addresses, rejectedCount > 0 {
            let rows: String = Terminal.count(rejectedCount, "row")
            throw Failure(.rejectedRows, "\(addresses): \(rows) could not be read")
        }
        if isErased || gapsCount > 0 || isRestored { finish(.unknown) }
    }

    /// Reads the list, and has a node hash its addresses; returns the number of rejected rows.
    private func read(
        _ path: String,
        _ nodes: Endpoints,
        into printer: inout TenantExportPrinter
    ) throws -> Int {
        let list: ListFile = try ListFile(path, choice)
        let rejectedCount: Int = try list.forEachBatch(column: column) { batch in
            let hashes: [String?] = try nodes.call { client throws(ClientError) in
                try client.people(batch, tenant: name)
            }
            printer.add(batch, hashes: hashes)
        }
        guard printer.hasAddresses else { throw Failure(.usage, "\(path) contains no address") }
        return rejectedCount
    }
}
