// `quell export`: every mark of the tenant, one JSON object a line, on standard output.

import ArgumentParser
import Client
import Foundation

struct Export: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Write every mark as NDJSON.",
        discussion: """
            Addresses are not stored, so a row names its person by the keyed digest. Exit code 0 \
            means that the export is whole. When a node goes away in the middle, the next one goes \
            on where it was.

            EXAMPLE
              quell export > marks.ndjson
            """
    )

    @OptionGroup var target: Target
    @Flag(name: .long, help: "As always: one JSON object a line.")
    var json = false

    func run() throws {
        let output = FileHandle.standardOutput
        var limits = ClientLimits()
        limits.answerMillis = 120_000  // behind a large import a node catches up first
        var join = ExportJoin()
        // Once rows have gone out, another node must go on behind them.
        var hasBegun = false
        do {
            try target.publicDoors().call(limits: limits) { client throws(ClientError) in
                if hasBegun, !join.canResume { throw .malformedAnswer("the export broke off") }
                join.restart()
                try client.export { bytes in
                    let rows = join.take(bytes)
                    if rows.isEmpty { return }
                    hasBegun = true
                    output.write(Data(rows))
                }
            }
        } catch {
            guard hasBegun else { throw error }
            throw Failure(error.code, "\(error); what was written is not whole, so export again")
        }
        output.write(Data(join.finish()))
    }
}
