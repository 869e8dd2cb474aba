// `quell upgrade status|finalize`: when every member runs the new release, its formats are written.

import ArgumentParser
import Client
import CommandSupport

struct UpgradeVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "upgrade",
        abstract: "Show the progress of a rolling upgrade, or finalize it.",
        discussion: """
            Upgrade one node at a time: stop it, replace the program and start it. Until you \
            finalize, upgraded nodes keep writing the previous format, so you can downgrade any of \
            them. After you finalize, the previous release cannot read the data.

            EXAMPLE
              quell upgrade status
              quell upgrade finalize
            """,
        subcommands: [Show.self, Finalize.self]
    )

    struct Show: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status",
            abstract: "Show each node's format version, and the features that wait."
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let seen = try options.call { client throws(ClientError) in try client.releases() }
            if options.json { return print(seen.json) }
            print(
                seen.isFinalized
                    ? "The cluster is finalized on data format \(seen.format)."
                    : "The cluster uses data format \(seen.format). Once every node is upgraded, "
                        + "run `quell upgrade finalize`."
            )
            var table: Table = Table(["Node", "Newest supported format"])
            for row in seen.rows {
                let format: String? = row.runs.map { Terminal.words("\($0)", piped: "runs \($0)") }
                table.add([row.name, format ?? "not reached"])
            }
            for row in seen.caches {
                let format: String = row.runs.map { "\($0)" } ?? "unknown"
                table.add(
                    ["\(row.name) (cache node)", format],
                    piped: "\(row.name)\truns \(format)\tcache node"
                )
            }
            table.write()
            // Scripts read every further line of standard output as a node.
            for title in seen.waiting { note("waits for `quell upgrade finalize`: \(title)") }
        }
    }

    struct Finalize: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "finalize",
            abstract: "Switch to the new format; you cannot downgrade afterwards.",
            discussion: """
                Every member must be reachable and run the new release. Otherwise the command \
                names the members that block it. It also refuses while a shipped function of an \
                earlier release is active, and prints the command that updates the function.

                EXAMPLE
                  quell upgrade finalize
                """
        )
        @OptionGroup var options: RegisterOptions
        @Flag(name: .long, help: "Keep the shipped functions of earlier releases.")
        var force: Bool = false
        @OptionGroup var confirmation: Confirmation

        func run() throws {
            try confirmation.require(
                "This will switch every node to the new format. You cannot downgrade afterwards.",
                on: options.target
            )
            let done = try options.call { client throws(ClientError) in
                try client.finalizeUpgrade(isForced: force)
            }
            options.say(
                done,
                "The upgrade is finalized: every node writes the newest format that it knows."
            )
        }
    }
}
