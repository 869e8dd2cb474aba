// `quell lint`: why a mailbox provider shows no button for a message.

import ArgumentParser
import CommandSupport
import Foundation
import Milter
import NodeConfig
import Token
import Wire

struct Lint: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lint",
        abstract: "Check a message for the headers that one-click unsubscribe needs.",
        discussion: """
            Explains why a mailbox provider would show no Unsubscribe button. Send a message to \
            yourself, save its source and pass the file. The command needs no node. It does not \
            verify the DKIM signature; see the message's Authentication-Results header for that.

            Exit code 1: a problem was found, such as an unreplaced or mistyped \
            QUELL_UNSUBSCRIBE_URL.

            EXAMPLE
              quell lint message.eml
            """
    )

    @Argument(help: "File with the message source; - reads standard input.")
    var file: String
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func run() throws {
        guard file == "-" || FileManager.default.fileExists(atPath: file) else {
            throw Failure(.usage, "\(file): no such file")
        }
        let message =
            file == "-"
            ? Array(FileHandle.standardInput.readData(ofLength: Lint.mostBytes))
            : try Files.read(file, limitBytes: Lint.mostBytes)
        var findings: [(field: String, text: String)] = MessageLint.findings(in: message)
            .map { (field: $0.field, text: $0.text) }
        findings += PlaceholderLint.findings(in: message, distance: editDistance)
        if json {
            let rows = findings.map {
                JSONValue(members: [
                    ("field", .string($0.field)), ("text", .string($0.text)),
                ])
            }
            print(JSONValue(members: [("findings", .array(rows))]).text)
        } else if findings.isEmpty {
            print("the message qualifies for an Unsubscribe button, if its DKIM signature is valid")
        } else {
            for finding in findings {
                let line: String = "\(finding.field) \(finding.text)"
                let command: String = "set a URL with `quell tenant domains TENANT --public-url`"
                print(line.replacing("set public_url", with: command))
            }
        }
        if !findings.isEmpty { finish(.no) }
    }

    /// A message of the largest that providers take.
    private static let mostBytes = 67_108_864
}
