// `quell verify`: statements are checked with a public key, and nothing else.

import ArgumentParser
import Client
import ClientProof
import CommandSupport
import Foundation
import Suppression
import Token

struct Verify: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Verify signed receipts, checks and reports offline.",
        discussion: """
            Exit code 0: every statement is signed by this key. 1: a statement is not, or the \
            ledger lacks its checkpoint. 2: all signatures are valid, but a report lacks a node's \
            statement.

            EXAMPLE
              quell verify receipt.txt --key 3b6a27bc...
              quell verify head.txt --key 3b6a27bc... --ledger /var/lib/quell-ledger
            """
    )

    /// A signed check of 10,000 long addresses is 5 MB.
    private static let fileBytes: Int = 64 << 20

    @Argument(help: "File with signed statements, one per line; - reads standard input.")
    var file: String
    @Option(name: .long, help: "The cluster's public keys, as `quell proof` prints them.")
    var key: String
    @Option(
        name: .long,
        help: """
            Ledger directory of `quell seal`, which must contain the checkpoints that the \
            statements name.
            """
    )
    var ledger: String?
    @Flag(name: .long, help: "Print the content of each statement as JSON.")
    var json: Bool = false

    func run() throws {
        guard let key = NotaryKey(hex: key) else {
            throw Failure(
                .usage,
                "--key: write the 64 hexadecimal digits of each key, as `quell proof` prints them"
            )
        }
        let saved: String = try Files.text(file, limitBytes: file == "-" ? .max : Verify.fileBytes)
        let texts: [[UInt8]] = statementTexts(in: saved)
        guard !texts.isEmpty else { throw Failure(.no, "\(file) contains no statement") }
        var statements: [Statement] = []
        for (number, text) in texts.enumerated() {
            statements.append(try key.statement(text, named: "statement \(number + 1)"))
        }
        if let ledger { try hold(statements.compactMap(\.head), against: ledger) }
        let reports = Dictionary(grouping: statements.filter { $0.kind == "report" }, by: \.subject)
            .sorted { $0.key < $1.key }.map { PersonReport($0.value) }
        if json {
            for one in statements { print(one.text) }
        } else {
            for one in statements where one.kind != "report" {
                for line in Terminal.isInteractive ? one.plainLines : one.lines { print(line) }
            }
            for report in reports { report.write() }
            print(
                "Valid: \(Terminal.count(statements.count, "statement is", "statements are")) "
                    + "signed by this key and unchanged."
            )
        }
        if reports.contains(where: { !$0.missing.isEmpty }) { finish(.unknown) }
    }

    private func hold(_ heads: [SealHead], against directory: String) throws(Failure) {
        guard !heads.isEmpty else {
            throw Failure(.no, "no statement names a checkpoint, so the ledger cannot be verified")
        }
        let known: [String] = try LedgerFolder(path: directory).read().heads.map { hexText($0) }
        for head in heads where !known.has(head) {
            throw Failure(
                .no,
                "\(directory) does not contain checkpoint \(head.number) as it was signed"
            )
        }
        note(
            "\(directory) matches the signed statements up to checkpoint "
                + "\(heads.map(\.number).max() ?? 0)"
        )
    }
}

extension NotaryKey {
    /// What a text states, if this key has signed it.
    func statement(_ text: [UInt8], named name: String) throws(Failure) -> Statement {
        let json: [UInt8]
        do throws(TokenError) { json = try open(text) } catch .forged {
            throw Failure(.no, "\(name) was changed, or is not signed by this key")
        } catch {
            throw Failure(.no, "\(name) is not a signed statement, or was truncated or changed")
        }
        guard let statement = Statement(json) else {
            throw Failure(.no, "\(name) is signed, but this release cannot read it")
        }
        return statement
    }
}
