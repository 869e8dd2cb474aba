// `quell report` and `quell erase`: all that is kept of somebody, and the end of it, each as the
// signed statements of all nodes.

import ArgumentParser
import Client
import Foundation
import Token

struct ReportVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "report",
        abstract: "When somebody opted out, what happened since, and all that is kept of them.",
        discussion: """
            For a regulator, and for a person who asks. Every node signs what it keeps; \
            `quell verify` prints the same from the file. Exit code 2: some node's part is missing.

            EXAMPLE
              quell report ada@example.com --out ada.txt
            """
    )

    @OptionGroup var given: AddressArgument
    @Option(name: .long, help: "A new file for the signed statements.") var out: String?
    @OptionGroup var target: Target

    func run() throws {
        let signed = try SignedReport(try target.publicDoors(), about: try given.one())
        try signed.refuseTaken(out) { !$0.missing.isEmpty }
        try signed.finish(out)
        if !signed.report.missing.isEmpty { finish(.unknown) }
    }
}

struct Erase: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Forget somebody but for the marks that stop all mail to them; cannot be undone.",
        discussion: """
            Evidence, references and past opt-outs go on every node. A node that is off erases \
            when it is back: exit code 2 names it, and the same command completes the certificate \
            then. `quell scrub` clears what the files still hold in unused places.

            EXAMPLE
              quell erase ada@example.com --out certificate.txt
            """
    )

    /// Times that nodes are asked, half a second apart: a write reaches all within a second.
    private static let askingsCount: Int = 20

    @OptionGroup var given: AddressArgument
    @Option(name: .long, help: "A new file for the certificate: the signed statements.")
    var out: String?
    @OptionGroup var target: Target

    func run() throws {
        let doors = try target.publicDoors()
        let address = try given.one()
        var signed = try SignedReport(doors, about: address)
        try signed.refuseTaken(out) { !$0.erased.isEmpty && !$0.unerased.isEmpty }
        // Once more would move the date of the request.
        if !signed.report.isErasedWhereAsked {
            _ = try doors.call { client throws(ClientError) in
                try client.suppress(address: address.text, stream: "*", reason: "erasure")
            }
        }
        for asking in 0..<Erase.askingsCount where !signed.report.isErasedWhereAsked {
            if asking > 0 { Thread.sleep(forTimeInterval: 0.5) }
            signed = try SignedReport(doors, about: address)
        }
        try signed.finish(out)
        let left = signed.report.unerased
        guard left.isEmpty else {
            note("not yet certified by \(left.joined(separator: ", ")); run this again later")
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

    init(_ doors: Target.Doors, about address: GivenAddress) throws(Failure) {
        var texts: [String] = []
        var key: String = ""
        try EveryNode(doors).each { client throws(ClientError) in
            texts.append(try client.report(address: address.text))
            if key.isEmpty { key = try client.proof().key }
        }
        guard let notary = NotaryKey(hex: key) else {
            throw Failure(.internal, "no node has told a public key")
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
    }

    /// Refuses a file that is there, unless it is this report with some node's part missing.
    func refuseTaken(_ path: String?, isPart: (PersonReport) -> Bool) throws(Failure) {
        guard let path, FileManager.default.fileExists(atPath: path) else { return }
        let taken = Failure(.configuration, "\(path): exists; name a new file")
        var old: [Statement] = []
        do throws(Failure) {
            for text in statementTexts(in: try Files.read(path, limitBytes: 64 << 20)) {
                old.append(try notary.statement(text, named: path))
            }
        } catch { throw taken }
        guard !old.isEmpty, old.allSatisfy({ $0.kind == "report" && $0.subject == subject }),
            isPart(PersonReport(old))
        else { throw taken }
    }

    /// Prints it, and keeps the statements where a file is named.
    func finish(_ path: String?) throws(Failure) {
        report.write()
        guard let path else { return }
        try Files.replace(path, Array((texts.joined(separator: "\n") + "\n").utf8), mode: 0o600)
        print("anybody checks it with: quell verify \(path) --key \(key)")
    }
}

extension PersonReport {
    /// Prints it for people.
    func write() {
        print(heading)
        for line in dates { print("\t" + line) }
        print(marks.isEmpty ? "marks: none" : "marks:")
        for mark in marks { print("\t" + mark) }
        let title: String = erased.isEmpty ? "what happened:" : "what these marks say:"
        if !history.lines.isEmpty { print(title) }
        for line in history.lines { print("\t" + HistoryReport.text(of: line)) }
        if erased.isEmpty {
            print(answer)
            for line in history.gaps { print("\t" + line) }
            HistoryReport.writeExtent(of: history)
        } else {
            print("erased on \(erased.joined(separator: ", ")): nothing is kept but these marks")
            print("the keyed digest stays, so that no list brings this person back")
            if !unerased.isEmpty { print("not stated by \(unerased.joined(separator: ", "))") }
        }
        if history.erasure?.stands == true, !isErasedWhereAsked {
            print("the erasure is not carried out on every node: run `quell erase`")
        }
        if hidesEvidence { print("evidence is left out: the key lacks the scope consent") }
        if !missing.isEmpty { print("may lack what \(missing.joined(separator: ", ")) knows") }
    }

    /// When they first said no, and whether any such no was taken back.
    private var answer: String {
        let stops = history.lines.filter { !$0.isConsent && !$0.reason.hasSuffix("_bounce") }
        let isWhole: Bool = history.erasure == nil && history.expiredBefore == nil
        guard let first = stops.first else {
            return "no opt-out is known" + (isWhole ? "" : "; one that has ended may be gone")
        }
        let known: String = isWhole ? "" : " that is still known"
        let start = "the first opt-out\(known) is of \(first.at ?? "an unknown time")"
        let ended = stops.filter { !$0.stands }
        guard !ended.isEmpty else { return start + "; none\(known) was lifted" }
        return start + "; \(ended.count) of \(stops.count) were lifted or ended:"
    }
}
