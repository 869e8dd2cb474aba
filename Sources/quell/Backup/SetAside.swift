// `quell recover set-aside`: empties a damaged node's data directory without deleting anything.

import ArgumentParser
import Backups
import CommandSupport
import Node
import Wire

struct SetAside: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set-aside",
        abstract: "Set a stopped node's damaged data aside, so that its peers refill it.",
        discussion: """
            Moves the data into a folder within the data directory. At its next start, the node \
            joins with a new ID and copies the data of the other nodes. If it was a voter, confirm \
            the new ID with `quell voters replace`. If no other node has the data, use `quell \
            restore` instead.

            With --json, the result has data and folder.

            EXAMPLE
              quell recover set-aside --data /var/lib/quell
            """
    )

    @Option(name: .customLong("data"), help: "Data directory of the stopped node.")
    var directory: String
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func run() throws {
        let folder: String
        do { folder = try StorageChild.setAside(directory) } catch {
            throw Failure(.configuration, "\(error)")
        }
        LastFailure(in: directory).clear()
        note(
            "quell: \(folder) may have opt-outs that reached no other node, and erasures do not "
                + "reach it; see \"Damaged database pages\" in the manual"
        )
        if json {
            return print(
                JSONValue(members: [("data", .string(directory)), ("folder", .string(folder))]).text
            )
        }
        print("moved the data to \(folder)")
        print("start the node; if it was a voter, then run: quell voters replace NAME")
    }
}
