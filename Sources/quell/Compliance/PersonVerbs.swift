// `quell report` and `quell erase`: all that is kept of somebody, and the end of it, each as the
// signed statements of all nodes.

import ArgumentParser
import Client
import ClientProof
import CommandSupport
import Foundation
import Token
import Wire

struct ReportVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "report",
        abstract: "Create a signed report of all data stored about a recipient.",
        discussion: """
            Use it to answer a GDPR access request or a regulator. Every node signs a statement of \
            what it stores, and `quell verify` prints the same report from the saved file. Exit \
            code 2: a node's statement is missing.

            With --json, the result has history, whole_since, key and path. The fields missing, \
            erased and not_erased list nodes. The field statements has each node's decoded \
            statement, and signed has the originals, for `quell verify`.

            EXAMPLE
              quell report ada@example.com --out ada.txt
              quell report ada@example.com --format html > ada.html
            """
    )

    @OptionGroup var given: AddressArgument
    @Option(name: .long, help: "Output format; html is a page that the recipient can read.")
    var format: Format = .text
    @Option(name: .long, help: "New file to write the signed statements to.")
    var out: String?
    @OptionGroup var target: Target
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    enum Format: String, CaseIterable, ExpressibleByArgument {
        case text, html
    }

    func validate() throws {
        if json, format == .html { throw ValidationError("Pass either --json or --format html.") }
        if format == .html, [".html", ".htm"].contains(where: (out ?? "").lowercased().hasSuffix) {
            throw ValidationError(
                "--out saves the signed statements, not the page. To save the page, redirect the "
                    + "output: --format html > FILE.html"
            )
        }
    }

    func run() throws {
        let signed = try SignedReport(try target.publicDoors(), about: try given.one())
        try signed.refuseTaken(out) { !$0.missing.isEmpty }
        if format == .html {
            try signed.save(out)
            print(signed.report.html)
        } else {
            try signed.finish(out, isJSON: json)
        }
        if !signed.report.missing.isEmpty { finish(.unknown) }
    }
}

struct Erase: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "erase",
        abstract: "Erase a recipient's data (GDPR) and suppress all mail to them.",
        discussion: """
            Deletes consent evidence, external IDs and past opt-outs on every node. Only the \
            suppression records remain. This cannot be undone. Afterwards, `quell scrub` clears \
            leftover bytes from a node's files.

            Exit code 2: a node has not confirmed the erasure. An offline node erases the data \
            when it returns; run the same command again then to complete the certificate.

            With --json, the result has the fields that `quell report --help` lists.

            EXAMPLE
              quell erase ada@example.com --out certificate.txt
            """
    )

    /// How long the command waits for the nodes; a write reaches all within a second.
    private static let patience: Duration = .seconds(10)

    @OptionGroup var given: AddressArgument
    @Option(name: .long, help: "New file to write the erasure certificate to.")
    var out: String?
    @OptionGroup var target: Target
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false
    @OptionGroup var confirmation: Confirmation
    @OptionGroup var dryRun: DryRun

    func run() throws {
        let doors = try target.publicDoors()
        let address = try given.one()
        let effect: String =
            "This will permanently erase the data of \(address.text), and suppress all their mail."
        if !dryRun.isOn { try confirmation.require(effect, on: target, isAdmin: false) }
        var signed = try SignedReport(doors, about: address)
        try signed.refuseTaken(out) { !$0.erased.isEmpty && !$0.unerased.isEmpty }
        if dryRun.isOn {
            if !json { signed.report.write() }
            return DryRun.report(effect, isJSON: json)
        }
        // Once more would move the date of the request.
        if !signed.report.isErasedWhereAsked {
            _ = try doors.call { client throws(ClientError) in
                try client.suppress(address: address.text, stream: "*", reason: "erasure")
            }
            for _ in Polling(pausingFor: Erase.patience, every: .milliseconds(500)) {
                signed = try SignedReport(doors, about: address)
                if signed.report.isErasedWhereAsked { break }
            }
        }
        if Terminal.isInteractive, !json, signed.report.unerased.isEmpty {
            print("Erased \(address.text). Only the records below remain.\n")
        }
        try signed.finish(out, isJSON: json)
        let left = signed.report.unerased
        guard left.isEmpty else {
            note("not yet certified by \(left.joined(separator: ", ")); run this again later")
            if signed.report.isErasedWhereAsked {
                note("A node certifies only if it is running and listed in QUELL_URL.")
            }
            finish(.unknown)
        }
    }
}

/// What the nodes that answer state about somebody.
private struct SignedReport {
    let report: PersonReport
    private let key: String
    private let notary: NotaryKey
    private let subject: String?
    private let texts: [String]
    private let statements: [Statement]

    init(_ doors: Endpoints, about address: GivenAddress) throws(Failure) {
        var texts: [String] = []
        var keys: [String] = []
        do throws(Failure) {
            try EveryNode(doors).each { client throws(ClientError) in
                texts.append(try client.report(address: address.text))
                // During a rotation, one node may sign with a key that another has yet to receive.
                keys += try client.proofKeys().filter { !keys.contains($0) }
            }
        } catch { throw error.naming([address]) ?? error }
        let key: String = keys.joined(separator: ",")
        guard let notary = NotaryKey(hex: key) else {
            throw Failure(.internal, "no node returned a public key")
        }
        var statements: [Statement] = []
        for text in texts {
            statements.append(try notary.statement(Array(text.utf8), named: "a node's report"))
        }
        report = PersonReport(statements)
        self.key = key
        self.notary = notary
        subject = statements.first?.subject
        self.texts = texts
        self.statements = statements
    }

    /// Refuses a file that is there, unless it is this report with some node's part missing.
    func refuseTaken(_ path: String?, isPart: (PersonReport) -> Bool) throws(Failure) {
        guard let path, FileManager.default.fileExists(atPath: path) else { return }
        let taken = Failure(.configuration, "\(path): exists; name a new file")
        var old: [Statement] = []
        do throws(Failure) {
            for text in statementTexts(in: try Files.text(path, limitBytes: 64 << 20)) {
                old.append(try notary.statement(text, named: path))
            }
        } catch { throw taken }
        guard !old.isEmpty, old.allSatisfy({ $0.kind == "report" && $0.subject == subject }),
            isPart(PersonReport(old))
        else { throw taken }
    }

    /// Prints it, and keeps the statements where a file is named.
    func finish(_ path: String?, isJSON: Bool) throws(Failure) {
        if !isJSON { report.write() }
        try save(path)
        if let path, !isJSON {
            print("To verify the saved statements: quell verify \(path) --key \(key)")
        }
        if isJSON { print(json(path)) }
    }

    /// Writes the signed statements, if a file is named.
    func save(_ path: String?) throws(Failure) {
        guard let path else { return }
        try Files.replace(path, Array((texts.joined(separator: "\n") + "\n").utf8), mode: 0o600)
    }

    private func json(_ path: String?) -> String {
        let members: [(String, JSONValue)] = [
            ("history", .array(report.history.lines.map(\.value))),
            ("whole_since", .maybe(report.history.wholeSince)),
            ("missing", .texts(report.missing)), ("erased", .texts(report.erased)),
            ("not_erased", .texts(report.unerased)),
            ("statements", .array(statements.map(\.fields.value))), ("signed", .texts(texts)),
            ("key", .string(key)), ("path", .maybe(path)),
        ]
        return JSONValue(members: members).text
    }
}

extension PersonReport {
    /// Prints it for people.
    func write() {
        print("Data stored about \(recipient)")
        for line in dates { print("  signed by \(Table.times(in: line))", piped: "\t" + line) }
        print("\nSuppression records:")
        if marks.isEmpty, domainRules.isEmpty { print("None.") }
        var table: Table = Table(["Mail", "Reason", "State", "Since", "Until", "External ID"])
        for (record, line) in zip(records, marks) {
            let isException: Bool = record["reason"] == "exception"
            let isInEffect: Bool =
                isException ? record.flag("active") : record["suppressed"] != "false"
            let state: String = RecordWords.state(
                reason: record.text("reason"),
                isInEffect: isInEffect,
                expires: record["until"] != nil
            )
            let cells: [String] = [
                RecordWords.mail(record["stream"], record["topic"], reason: record["reason"]),
                record.text("reason"),
                state, Table.time(record["since"]),
                Table.time(record["until"]), record.text("ref"),
            ]
            table.add(cells, piped: "\t" + line)
        }
        for rule in domainRules {
            let domain: String = rule.domain ?? ""
            let cells: [String] = [
                RecordWords.mail(rule.stream, rule.topic, reason: rule.reason), rule.reason,
                RecordWords.state(reason: rule.reason, isInEffect: true, expires: false),
                Table.time(rule.at), "", "",
            ]
            let place: String = "\(rule.stream ?? "?"):\(rule.topic ?? "?")"
            let since: String = rule.at.map { "\tsince \($0)" } ?? ""
            table.add(cells, piped: "\t\(place)\t\(rule.reason)\(since)\tdomain \(domain)")
            table.add(remark: "a rule for all addresses at \(domain)", piped: nil)
        }
        table.write()
        if isAddressStored { print("the address itself is stored, encrypted") }
        if cappedMessagesCount > 0 {
            print("messages that count towards a frequency cap: \(cappedMessagesCount)")
        }
        if !history.lines.isEmpty {
            print(erased.isEmpty ? "\nHistory:" : "\nHistory that these records still show:")
        }
        HistoryReport.write(history, isAccessReport: true)
        print()
        if erased.isEmpty {
            print(answer)
            for line in history.gaps {
                let text: String = Table.times(in: line)
                    .replacing("other mark", with: "other suppression")
                    .replacing("its list came", with: "the list with it was imported")
                print("  " + text.replacing("\t", with: " "), piped: "\t" + line)
            }
            HistoryReport.writeExtent(of: history)
        } else {
            let (done, left) = (erased.joined(separator: ", "), unerased.joined(separator: ", "))
            print("Erased on \(done). Only what is shown above remains.")
            print("Quell keeps a hash of the address, so that mail to it stays blocked.")
            if !left.isEmpty {
                print("The erasure is not confirmed by \(left).")
            }
        }
        if history.erasure?.stands == true, !isErasedWhereAsked {
            print("The erasure is not complete on every node. Run `quell erase` again.")
        }
        if hidesEvidence {
            print("Consent evidence is not shown, because the API key lacks the scope `consent`.")
        }
        guard !missing.isEmpty else { return }
        let nodes: String = missing.joined(separator: ", ")
        print("This report may be incomplete: it has no up-to-date statement from \(nodes).")
    }

    /// When they first said no, and whether any such no was taken back.
    private var answer: String {
        let stops = history.lines.filter { !$0.isConsent && !$0.reason.hasSuffix("_bounce") }
        let isWhole: Bool =
            history.erasure == nil && history.expiredBefore == nil && !history.isTruncated
        guard let first = stops.first else {
            return "no opt-out is known" + (isWhole ? "" : "; one that has ended may be gone")
        }
        let known: String = isWhole ? "" : " that is still known"
        let time: String = first.at ?? "an unknown time"
        let start: String = "The first opt-out\(known) was at \(Table.time(time))"
        let ended = stops.filter { !$0.stands }
        guard !ended.isEmpty else { return start + "; none\(known) was removed" }
        let all: String = Terminal.count(stops.count, "suppression")
        return start
            + ". Of \(all) in the history, \(ended.count) no longer "
            + "\(ended.count == 1 ? "applies" : "apply"):"
    }
}
