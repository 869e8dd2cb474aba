// The hidden command with which a node or a restore reads a suspect data directory.
//
// The work is done in Runtime/Backups/StorageChild.swift.

import ArgumentParser
import Backups
import CommandSupport

struct StorageChildVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "storage-child",
        abstract: "Read a suspect data directory in a separate process.",
        discussion: "EXAMPLE\n  quell storage-child salvage DIR NEW_DIR",
        shouldDisplay: false
    )

    @Argument(parsing: .captureForPassthrough) var words: [String] = []

    func run() {
        let (lines, code) = StorageChild.work(words)
        for line in lines { print(line) }
        if let failure = FailureCode(rawValue: code) { finish(failure) }
    }
}
