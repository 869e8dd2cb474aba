// `quell suppress`, `show`, `consent`, `link`: what a person at the sender does to one address.

import ArgumentParser
import Client
import ClientBulk
import CommandSupport
import Foundation
import Wire

struct Suppress: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "suppress",
        abstract: "Stop mail to an address; returns once the suppression is durable.",
        discussion: """
            EXAMPLE
              quell suppress ada@example.com --stream marketing --topic news
              quell suppress ada@example.com --stream '*' --reason complaint
              quell suppress ada@example.com --stream marketing --reason pause \\
                --until 2030-01-31
            """
    )

    @OptionGroup var given: SubjectArgument
    @OptionGroup var scope: RecordScopeOptions
    @Option(
        name: .long,
        help: """
            One of unsubscribe, complaint, hard_bounce, soft_bounce, manual, import, legal, \
            erasure or pause. (default: unsubscribe; manual for a transactional stream, which an \
            unsubscribe does not stop; an essential stream needs a reason)
            """
    )
    var reason: String?
    @Option(
        name: .long,
        help: """
            When a soft_bounce or pause expires: a duration from now such as 30d, a time such as \
            2030-01-31T12:00:00Z, or a date (its end in UTC). Other reasons never expire. \
            (default: 14 days for soft_bounce, 30 days for pause)
            """,
        transform: TimeArgument.future
    )
    var until: String?
    @Option(
        name: .long,
        help: """
            The recipient's external ID, reported in the change feed. Requires a single address.
            """
    )
    var ref: String?
    @Option(name: .long, help: "Campaign under which `quell stats` counts the suppression.")
    var tag: String?
    @Flag(
        name: .long,
        help: "Print a signed receipt for each address, which `quell verify` can check."
    )
    var receipt = false
    @OptionGroup var target: Target
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func validate() throws {
        try scope.requireStream(for: given)
        guard until?.first?.isNumber == false else { return }
        throw ValidationError(
            "--until must be a duration such as 30d, a date such as 2030-01-31, or a time such as "
                + "2030-01-31T12:00:00Z."
        )
    }

    func run() throws {
        let doors = try target.publicDoors()
        var notes: Set<String> = []
        let all = try given.all()
        guard ref == nil || all.count == 1 else { throw Failure.refOfMany }
        var refused: [String] = []
        var isOneStored = false
        var unsignedCount = 0
        var needsReason: Failure?
        for address in all {
            let done: Suppressed
            if !address.isDomain, RowChoices.meansDomain(address.text, reason: reason) {
                let why: String =
                    "\(address.name): a wildcard blocks no domain; use --domain DOMAIN"
                guard all.count > 1 else { throw Failure(.usage, why) }
                refused.append(why)
                continue
            }
            do throws(Failure) {
                done = try doors.call { client throws(ClientError) in
                    try client.suppress(
                        address: address.text,
                        isDomain: address.isDomain,
                        stream: scope.stream,
                        topic: scope.topic,
                        reason: reason,
                        until: until,
                        ref: ref,
                        tag: tag,
                        receipt: receipt
                    )
                }
            } catch {
                // The node has stored this opt-out, and must get the remaining ones too.
                if error.errorCode == .essentialStream {
                    needsReason = error
                    isOneStored = true
                    continue
                }
                // One line that is no address must not leave those behind it in the mail.
                let named: Failure? = error.naming([address])
                guard all.count > 1, error.code == .usage else { throw named ?? error }
                let why: String = error.namingOptions(in: CommandLine.arguments)
                refused.append(named?.description ?? "\(address.name): \(why)")
                // Where nobody gets through, the stream or the reason is wrong and not the line.
                if refused.count >= 10, !isOneStored, named == nil { throw error }
                continue
            }
            isOneStored = true
            if !address.isDomain, let why = RowChoices.wildcardWarning(for: address.text),
                notes.insert(why).inserted
            {
                note("warning: \(why)")
            }
            if json {
                print(done.json)
                continue
            }
            let mail: String = RecordWords.mail(
                done.stopsAllMarketing ? "*" : scope.stream,
                scope.topic,
                reason: reason ?? "unsubscribe"
            )
            let expiry: String = done.until.map { " until \(Table.time($0))" } ?? ""
            let durability: String =
                done.durability == "quorum" ? "" : " (durability: \(done.durability))"
            let plain: String = "suppressed \(address.name) for \(mail)\(expiry)\(durability)"
            if receipt {
                note(plain)
                guard let signed = done.receipt else {
                    unsignedCount += 1
                    continue
                }
                print(signed)
            } else {
                print(plain)
            }
            if let why = done.note, notes.insert(why).inserted { note(why) }
        }
        for line in refused { note(line) }
        if let needsReason { throw needsReason }
        guard refused.isEmpty else {
            throw Failure(
                .rejectedRows,
                "\(refused.count) of \(all.count) addresses \(refused.count == 1 ? "is" : "are") "
                    + "not suppressed; see above"
            )
        }
        guard unsignedCount == 0 else {
            throw Failure(
                .unknown,
                Terminal.count(unsignedCount, "suppression has", "suppressions have")
                    + " no receipt"
            )
        }
    }
}

struct Show: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show",
        abstract: "Show the suppression records or the history of an address.",
        discussion: """
            EXAMPLE
              quell show ada@example.com
              quell show ada@example.com --history
            """
    )

    @OptionGroup var given: SubjectArgument
    @Flag(name: .long, help: "Show all changes in chronological order, merged from all nodes.")
    var history = false
    @OptionGroup var target: Target
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func run() throws {
        let doors = try target.publicDoors()
        let addresses = try given.all()
        if history { return try HistoryReport(doors, isJSON: json).write(addresses) }
        for address in addresses {
            let listing = try doors.call(about: [address]) { client throws(ClientError) in
                try client.show(address: address.text, isDomain: address.isDomain)
            }
            if json {
                print(listing.json)
                continue
            }
            if listing.rows.isEmpty {
                print("\(address.name) has no suppression records")
            } else if addresses.count > 1 {
                print("\(address.name):")
            }
            write(listing.rows)
            if addresses.count == 1 { Show.noteHash(listing.recipient) }
        }
    }

    static func noteHash(_ hash: String?) {
        if let hash { note("recipient hash, for the decision log: \(hash)") }
    }

    private func write(_ marks: [ShownMark]) {
        var table: Table = Table([
            "Mail", "Reason", "State", "Since", "Until", "Source", "Domain", "External ID",
        ])
        for mark in marks {
            let state: String = RecordWords.state(
                reason: mark.reason,
                isInEffect: mark.reason == "exception" ? mark.isActive == true : mark.isSuppressed,
                expires: mark.until != nil
            )
            let place = "\(mark.stream ?? "?"):\(mark.topic ?? "?")"
            let since = mark.since.map { " since \($0)" } ?? ""
            let until = mark.until.map { mark.isSuppressed ? " until \($0)" : " \($0)" } ?? ""
            let source = mark.source.map { " by \($0)" } ?? ""
            let ref = (mark.domain.map { "domain \($0)" } ?? mark.ref).map { ", \($0)" } ?? ""
            let cells: [String?] = [
                RecordWords.mail(mark.stream, mark.topic, reason: mark.reason), mark.reason, state,
                Table.time(mark.since), Table.time(mark.until), mark.source, mark.domain,
                mark.domain == nil ? mark.ref : nil,
            ]
            table.add(
                cells.map { $0 ?? "" },
                piped: "\(place)\t\(mark.reason)\t\(state)\(since)\(until)\(source)\(ref)"
            )
            for id in mark.ids {
                table.add(remark: "ID for `quell consent`: \(id)", piped: "\tid \(id)")
            }
            for consent in mark.consents {
                let since = consent.at.map { " \($0)" } ?? ""
                let time: String = Table.time(consent.at)
                let why: String? = RecordWords.withoutRecipient(in: consent.evidence)?.explanation
                table.add(
                    remark: why.map { "\(time): \($0)" }
                        ?? "consent \(time): \(consent.evidence)",
                    piped: "\tconsent\(since) \(consent.evidence)"
                )
            }
        }
        table.write()
    }
}

struct Consent: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "consent",
        abstract: "Resubscribe an address by recording the recipient's consent.",
        discussion: """
            Run the command first without --observed. It changes nothing, prints the IDs of the \
            matching suppressions and exits with code 1. Then run it again with --observed for \
            each suppression that the recipient agreed to remove. The command lists the \
            suppressions that remain, and exits with code 1 if one covers the whole stream and \
            topic that you named.

            With --json and without --observed, the result has ids.

            EXAMPLE
              quell consent ada@example.com --stream marketing --topic news --method phone
              quell consent ada@example.com --stream marketing --topic news \\
                --method phone --observed ID
            """
    )

    @OptionGroup var given: SubjectArgument
    @OptionGroup var scope: RecordScopeOptions
    @Option(name: .long, help: "Reason of the suppression to remove.")
    var reason = "unsubscribe"
    @Option(
        name: .long,
        help: "ID of a suppression to remove, from this command or `quell show`; repeatable."
    )
    var observed: [String] = []
    @Option(name: .long, help: "How the recipient gave consent, such as double-opt-in or phone.")
    var method: String
    @Option(name: .long, help: "Additional evidence of consent, as NAME=VALUE; repeatable.")
    var evidence: [String] = []
    @OptionGroup var target: Target
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func validate() throws { try scope.requireStream(for: given) }

    func run() throws {
        var proof = [(name: "method", value: method)]
        for item in evidence {
            let parts = item.split(separator: "=", maxSplits: 1).map(String.init)
            guard parts.count == 2 else {
                throw Failure(.usage, "--evidence \(item): write NAME=VALUE")
            }
            proof.append((name: parts[0], value: parts[1]))
        }
        let address = try given.one()
        let doors = try target.publicDoors()
        let outcome = try doors.call(about: [address]) { client throws(ClientError) in
            try client.consent(
                address: address.text,
                isDomain: address.isDomain,
                stream: scope.stream,
                topic: scope.topic,
                reason: reason,
                observed: observed.isEmpty ? nil : observed,
                evidence: proof
            )
        }
        switch outcome {
        case .covered(let count, let left, let text):
            let covered: String = RecordWords.mail(scope.stream, scope.topic, reason: reason)
            let place: String =
                Terminal.words(covered, piped: "\(scope.stream):\(scope.topic)") + " (\(reason))"
            if json {
                print(text)
            } else if left.isEmpty, count == 0 {
                print("nothing to remove: \(address.name) was already resubscribed in \(place)")
            } else if left.isEmpty {
                let noun: String = count == 1 ? "suppression" : "suppressions"
                print("removed \(count) \(noun) of \(address.name) in \(place)")
            } else {
                print("\(address.name) is still suppressed in \(place); you did not pass:")
                for id in left { print("  --observed \(id)") }
            }
            let stops: [RemainingStop] = RemainingStop.all(in: text)
            if !json, left.isEmpty, !stops.isEmpty {
                print(Consent.others)
                for one in stops { write(one.stream, one.topic, one.reason, domain: one.domain) }
            }
            // With only narrower records left, the consent has had its effect.
            let mail = NamedMail(stream: scope.stream, topic: scope.topic)
            let isAllStopped: Bool = stops.contains {
                mail.isWhollyStopped(
                    by: NamedRecord(stream: $0.stream, topic: $0.topic, reason: $0.reason)
                )
            }
            if !left.isEmpty || isAllStopped { finish(.no) }
        case .idsNeeded(let ids):
            if json {
                print(JSONValue(members: [("ids", .texts(ids))]).text)
            } else if ids.isEmpty {
                let place = "\(scope.stream):\(scope.topic)"
                print("\(address.name) has no suppression with the reason \(reason) in \(place)")
                try writeOthers(address, doors)
            } else {
                print(request(toConfirm: ids.count, of: address))
                for id in ids { print("  --observed \(id)") }
            }
            finish(.no)
        }
    }
}

extension Consent {
    private static let others: String =
        "The address has other suppressions. To remove one, repeat the command with:"

    /// Names the suppressions that a first run has found, and explains the second run.
    private func request(toConfirm count: Int, of address: GivenAddress) -> String {
        let found: String = Terminal.count(count, "suppression")
        let mail: String = RecordWords.mail(scope.stream, scope.topic, reason: reason)
        let ids: String = count == 1 ? "its ID" : "their IDs"
        return "Nothing was removed yet. \(address.name) has \(found) (\(reason)) for \(mail).\n"
            + "To confirm, repeat the command with \(ids), so that no newer opt-out is removed:"
    }

    /// What stands elsewhere, or for another reason: the person still gets no mail for it.
    private func writeOthers(_ address: GivenAddress, _ doors: Endpoints) throws {
        let marks: [ShownMark]
        do throws(Failure) {
            marks = try doors.call { client throws(ClientError) in
                try client.show(address: address.text, isDomain: address.isDomain)
                    .rows.filter(\.isSuppressed)
            }
        } catch {
            // A key that may lift need not be one that may see all.
            guard error.code == .notPermitted else { throw error }
            return print("to see other suppressions, run `quell show` with the scope suppress")
        }
        if marks.isEmpty { return print("there is no other suppression to remove") }
        print(Consent.others)
        for mark in marks {
            write(mark.stream ?? "?", mark.topic ?? "?", mark.reason, domain: mark.domain)
        }
    }

    private func write(_ stream: String, _ topic: String, _ reason: String, domain: String?) {
        let rule: String = domain.map { " --domain \($0)" } ?? ""
        print("  --stream '\(stream)' --topic '\(topic)' --reason \(reason)\(rule)")
        guard let domain, Terminal.isInteractive else { return }
        print("    --domain replaces the address, and removes the rule for everyone at \(domain).")
    }
}

struct MakeLink: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "link",
        abstract: "Create an unsubscribe link and List-Unsubscribe headers.",
        discussion: "EXAMPLE\n  quell link ada@example.com --stream marketing --topic news"
    )

    @OptionGroup var given: AddressArgument
    @OptionGroup var scope: ScopeOptions
    @Option(
        name: .long,
        help: """
            The recipient's external ID, stored encrypted in the link. Requires a single address.
            """
    )
    var ref: String?
    @Option(name: .long, help: "Campaign under which `quell stats` counts the link's opt-outs.")
    var tag: String?
    @OptionGroup var target: Target
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func run() throws {
        let all = try given.all()
        let asked = all.map(\.text)
        guard ref == nil || asked.count == 1 else { throw Failure.refOfMany }
        guard asked.count <= ClientLimits.batchAddressesCount else {
            throw Failure(.usage, "at most \(ClientLimits.batchAddressesCount) addresses at once")
        }
        let listing = try target.publicDoors().call(about: all) { client throws(ClientError) in
            try client.links(
                stream: scope.stream,
                topic: scope.topic,
                addresses: asked,
                refs: ref.map { [$0] },
                tag: tag
            )
        }
        if json { return print(listing.json) }
        for (number, link) in listing.rows.enumerated() {
            if number > 0 { print() }
            print(link.url)
            print()
            for field in link.headers { print("\(field.name): \(field.value)") }
            if let path = link.returnPath { print("\nMAIL FROM:<\(path)>") }
        }
    }
}

extension Failure {
    /// One name for several people.
    fileprivate static let refOfMany = Failure(
        .usage,
        "--ref requires a single address; for several, import a list with --ref-column"
    )
}
