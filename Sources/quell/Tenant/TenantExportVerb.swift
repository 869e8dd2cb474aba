// `quell tenant export`: the records, history and consent evidence of a customer that leaves.

import ArgumentParser
import BulkLists
import Client
import CommandSupport
import Foundation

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
        var known: [String: String] = [:]
        var rejectedCount: Int = 0
        if let addresses { (known, rejectedCount) = try addressesByHash(in: addresses, nodes) }
        var limits: ClientLimits = ClientLimits()
        limits.answerMillis = 120_000  // after a large import, a node catches up first
        var (count, matchedCount, gapsCount): (Int, Int, Int) = (0, 0, 0)
        var (isRestored, isErased): (Bool, Bool) = (false, false)
        var shortenedCount: Int = 0
        var unnamedCount: Int = 0
        var after: String?
        repeat {
            let page: TenantExportPage
            do throws(Failure) {
                page = try nodes.call(limits: limits) { client throws(ClientError) in
                    try client.export(tenant: name, after: after)
                }
            } catch {
                guard count > 0 else { throw error }
                throw Failure(error.code, "\(error); the export is incomplete, so run it again")
            }
            let lines: [String] = page.recipients.map { $0.json(address: known[$0.hash]) + "\n" }
            do {
                let text: String = Terminal.escaped(lines.joined())
                try FileHandle.standardOutput.write(contentsOf: Data(text.utf8))
            } catch { throw Failure(.configuration, "standard output cannot be written") }
            count += lines.count
            matchedCount += page.recipients.count { known[$0.hash] != nil }
            unnamedCount += page.recipients.count { $0.isSuppressed && known[$0.hash] == nil }
            gapsCount += page.recipients.count { $0.hasGap }
            shortenedCount += page.recipients.count { $0.isShortened }
            (isRestored, isErased) = (isRestored || page.isRestored, isErased || page.isErased)
            after = page.next
        } while after != nil
        let matches: String = addresses.map { "; \(matchedCount) found in \($0)" } ?? ""
        note("exported \(Terminal.count(count, "recipient"))\(matches)")
        UnnamedRecipients.warn(
            count: unnamedCount,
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

    /// Reads the list, and has a node hash its addresses.
    private func addressesByHash(
        in path: String,
        _ nodes: Endpoints
    ) throws -> (known: [String: String], rejectedCount: Int) {
        let list: ListFile = try ListFile(path, choice)
        var known: [String: String] = [:]
        let rejectedCount: Int = try list.forEachBatch(column: column) { batch in
            let hashes: [String?] = try nodes.call { client throws(ClientError) in
                try client.people(batch, tenant: name)
            }
            for case (let address, let hash?) in zip(batch, hashes) where known[hash] == nil {
                known[hash] = address
            }
        }
        guard !known.isEmpty else { throw Failure(.usage, "\(path) contains no address") }
        return (known, rejectedCount)
    }
}
