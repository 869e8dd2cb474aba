// `quell lint`: why a mailbox provider shows no button for a message.

import ArgumentParser
import Foundation
import Token

struct Lint: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Say why a provider would show no Unsubscribe button for a message.",
        discussion: """
            Send a message to yourself and save its source. It needs no node, and whether the \
            signature holds is not checked: Authentication-Results in that source says so.

            The exit code is 1 where something stands against a button.

            EXAMPLE
              quell lint message.eml
            """
    )

    @Argument(help: "The source of a message, or - for standard input.") var file: String
    @Flag(name: .long, help: "Print JSON.") var json = false

    func run() throws {
        guard file == "-" || FileManager.default.fileExists(atPath: file) else {
            throw Failure(.usage, "\(file): no such file")
        }
        let message =
            file == "-"
            ? Array(FileHandle.standardInput.readData(ofLength: Lint.mostBytes))
            : try Files.read(file, limitBytes: Lint.mostBytes)
        let findings = MessageLint.findings(in: message)
        if json {
            let rows = findings.map {
                JSONText.object([
                    ("field", .text($0.field)), ("text", .text($0.text)),
                ])
            }
            print(JSONText.object([("findings", .list(rows))]))
        } else if findings.isEmpty {
            print("nothing stands against a button, if the signature holds")
        } else {
            for finding in findings { print("\(finding.field) \(finding.text)") }
        }
        if !findings.isEmpty { finish(.no) }
    }

    /// A message of the largest that providers take.
    private static let mostBytes = 67_108_864
}
