// `quell scrub`: what was erased leaves the files of a node.

import ArgumentParser
import CommandSupport
import Node
import Wire

struct ScrubVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scrub",
        abstract: "Clear leftovers of erased data from a stopped node's files.",
        discussion: """
            Free database pages and old parts of the log keep encrypted data until they are \
            reused. Scrub one node at a time; each needs free space for a copy of state.mdb. Exit \
            code 2: files that the node set aside at startup may still contain erased data.

            With --json, the result has data and not_scrubbed.

            EXAMPLE
              quell scrub --data /var/lib/quell
            """
    )

    @Option(name: .customLong("data"), help: "Data directory of the stopped node.")
    var directory: String
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func run() throws {
        let aside: [String]
        do throws(Scrubbing.Fault) { aside = try Scrubbing.run(directory: directory) } catch {
            throw Failure(.configuration, error.description)
        }
        let object = JSONValue(members: [
            ("data", .string(directory)), ("not_scrubbed", .texts(aside)),
        ]).text
        print(json ? object : "scrubbed \(directory)")
        guard aside.isEmpty else {
            note("not scrubbed; delete these files yourself: \(aside.joined(separator: ", "))")
            finish(.unknown)
        }
    }
}
