// `quell scrub`: what was erased leaves the files of a node.

import ArgumentParser
import Node

struct ScrubVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scrub",
        abstract: "Clear what was erased out of the files of a node that is stopped.",
        discussion: """
            Free pages and old parts of the log keep sealed bytes until they are used again. Scrub \
            one node after the other; each needs room for a copy of its state.mdb. Exit code 2: \
            files that a start has set aside may still hold some.

            EXAMPLE
              quell scrub --data /var/lib/quell
            """
    )

    @Option(name: .customLong("data"), help: "Data directory.") var directory: String

    func run() throws {
        let aside: [String]
        do throws(Scrubbing.Fault) { aside = try Scrubbing.run(directory: directory) } catch {
            throw Failure(.configuration, error.description)
        }
        print("scrubbed \(directory)")
        guard aside.isEmpty else {
            note("not scrubbed, and yours to delete: \(aside.joined(separator: ", "))")
            finish(.unknown)
        }
    }
}
