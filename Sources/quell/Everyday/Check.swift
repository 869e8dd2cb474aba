// `quell check`: may I write to this person? The exit code is the answer.

import ArgumentParser
import BulkLists
import Client
import CommandSupport
import Foundation
import Wire

struct Check: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract: "Check whether mail may be sent to an address.",
        discussion: """
            Exit code 0: every address may be mailed. 1: at least one may not. 2: the answer is \
            unknown, so do not send now. Send only on 0.

            --file checks a list of any length, in the formats that `quell import` reads, and \
            prints one line per recipient. With --into DIR, the command splits the list into \
            may-send.txt, must-not.txt and ask-again.txt. These files appear after the whole list \
            is checked. Send only to may-send.txt. If rules deny or postpone messages, \
            by-rule.csv has the rule and the reason for each.

            Check ask-again.txt later, with another --into directory: its recipients are unknown \
            or deferred. In must-not.txt, the reason `list` means that the list itself shows an \
            opt-out, in any row. The files spell each address as the list does. The command first \
            deletes the files of an earlier run, except its own input. Exit code 65: a row has no \
            valid address.

            A recipient whom the list itself shows as opted out is denied. If a column is \
            doubtful, the command allows no row, exits with code 64 and names the flag that \
            decides. Where a frequency cap would count the mail, --file needs --message, \
            --preview or --no-preview.

            Without --topic, the check covers the whole stream; with --stream '*', it covers all \
            mail. A recipient who opted out of any part of that mail is denied.

            With --into and --json, the result has may_send, must_not, ask_again, rejected, \
            decisions, warnings and millis. If a rule denied or postponed a message, it also has \
            rules, each with rule, rule_reason, decision and count.

            EXAMPLE
              quell check ada@example.com --stream marketing --topic news
              quell check - --stream marketing < addresses.txt
              quell check --file audience.csv --stream marketing --into split
            """
    )

    @Argument(help: "Addresses to check; - reads them from standard input, one per line.")
    var addresses: [String] = []
    @Option(
        name: .long,
        help: "A recipient list to check instead, in any format that `quell import` reads."
    )
    var file: String?
    @Option(
        name: .long,
        help: "With --file: name or number of the address column. (default: detected)"
    )
    var column: String?
    @Option(name: .long, help: "With --file: directory for the three result files.")
    var into: String?
    @OptionGroup var choice: ListChoice
    @OptionGroup var rows: RowChoiceOptions
    @OptionGroup var scope: ScopeOptions
    @Option(
        name: .long,
        help: """
            Your ID for the message. A frequency cap counts repeated checks with the same ID once.
            """
    )
    var message: String?
    @Option(name: .long, help: "Campaign under which `quell stats` counts the allowed addresses.")
    var tag: String?
    @Option(name: .long, help: "NAME=VALUE for the rules, such as country=DE. Can be repeated.")
    var attribute: [String] = []
    @Option(
        name: .long,
        help: """
            With --file: NAME or NAME=COLUMN, an attribute from each row. Can be repeated. In \
            JSON, address.country names a nested member. An empty cell counts as missing, and a \
            cell with over 128 bytes or a line break rejects its row.
            """
    )
    var attributeColumn: [String] = []
    @Flag(name: .long, help: "Name the rule of every denial, also when the output is piped.")
    var explain: Bool = false
    @Flag(
        name: .long,
        inversion: .prefixedNo,
        help: "Spend no frequency cap and count no allows. Check again before you send."
    )
    var preview: Bool?
    @OptionGroup var target: Target
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func validate() throws {
        try Given.validate(addresses, file: file)
        guard file != nil || into == nil && column == nil else {
            throw ValidationError("--into and --column require --file.")
        }
        guard file != nil || !rows.all && rows.conditions.isEmpty else {
            throw ValidationError("--all and --where require --file.")
        }
        guard file != nil || rows.strict && rows.only.isEmpty && rows.encoding == nil else {
            throw ValidationError("--only, --no-strict and --encoding require --file.")
        }
        try rows.requireText(file)
        guard file != nil || rows.ignoreColumn.isEmpty else {
            throw ValidationError("--ignore-column requires --file.")
        }
        guard file != nil || attributeColumn.isEmpty else {
            throw ValidationError("--attribute-column requires --file.")
        }
        _ = (try attributes(), try attributeColumns())
    }

    private func attributeColumns() throws -> [AttributeColumn] {
        var names: Set<String> = Set(attribute.map { String($0.prefix { $0 != "=" }) })
        return try attributeColumn.map { text in
            guard let column = AttributeColumn(text), names.insert(column.name).inserted else {
                throw ValidationError(
                    "--attribute-column takes NAME or NAME=COLUMN, with each attribute once."
                )
            }
            return column
        }
    }

    private func attributes() throws -> MessageAttributes {
        var all: [String: String] = [:]
        for pair in attribute {
            guard let sign = pair.firstIndex(of: "="),
                all.updateValue(String(pair[sign...].dropFirst()), forKey: String(pair[..<sign]))
                    == nil
            else { throw ValidationError("--attribute takes NAME=VALUE, with each name once.") }
        }
        return MessageAttributes(all)
    }

    /// The two options that say what a failed run must delete, and what it must keep.
    private struct Paths: ParsableArguments {
        @Option var file: String?
        @Option var into: String?
        @Argument(parsing: .allUnrecognized) var others: [String] = []
    }

    /// Deletes an earlier run's results if these invalid arguments are a check with `--into`.
    static func removeEarlierResults(despite arguments: [String]) {
        guard arguments.first == configuration.commandName,
            let paths = try? Paths.parse(Array(arguments.dropFirst())),
            let file = paths.file, let into = paths.into
        else { return }
        do throws(Failure) {
            _ = try AudienceCheck.removeEarlierResults(in: into, except: file)
        } catch { note("quell: \(error.description)") }
    }

    func run() throws {
        var file: String? = self.file
        if let given = file, let into {
            file = try AudienceCheck.removeEarlierResults(in: into, except: given)
        }
        let doors = try target.publicDoors()
        if let file {
            let list: ListFile = try ListFile(file, choice, storesPipe: rows.strict)
            defer { withExtendedLifetime(list) {} }
            return try ask(doors, list.path)
        }
        let asked = try Given.addresses(addresses, file: file).map(\.text)
        var worst: FailureCode?
        for start in stride(from: 0, to: asked.count, by: ClientLimits.batchAddressesCount) {
            let end = min(asked.count, start + ClientLimits.batchAddressesCount)
            let batch = Array(asked[start..<end])
            let answer = try ask(doors, batch)
            if json {
                print(text(batch, answer.results, answer.stalenessMillis, answer.node))
            } else {
                write(batch, answer.results)
            }
            for result in answer.results {
                if !result.isKnown { worst = .unknown }
                if result.isKnown, !result.mayBeSent, worst == nil { worst = .no }
            }
        }
        if let worst { finish(worst) }
    }

    /// Asks about everybody in a list.
    private func ask(_ doors: Endpoints, _ file: String) throws {
        let check: AudienceCheck = AudienceCheck(
            file: file,
            column: column,
            choices: rows.choices,
            stream: scope.stream,
            topic: scope.topic,
            message: message,
            tag: tag,
            attributes: try attributes(),
            attributeColumns: try attributeColumns(),
            isPreview: preview,
            into: into,
            json: json
        )
        let code: FailureCode? = try check.run(doors) { people, answer in
            if json {
                print(text(people, answer.results, answer.stalenessMillis, answer.node))
            } else {
                write(people, answer.results)
            }
        }
        if let code { finish(code) }
    }

    private func ask(_ doors: Endpoints, _ batch: [String]) throws -> CheckAnswer {
        let attributes: MessageAttributes = try attributes()
        return try doors.call { client throws(ClientError) in
            let answer = client.check(
                stream: scope.stream,
                topic: scope.topic,
                addresses: batch,
                message: message,
                tag: tag,
                attributes: attributes,
                preview: preview ?? false
            )
            if let failure = answer.failure { throw failure }
            return answer
        }
    }

    private func write(_ batch: [String], _ results: [CheckResult]) {
        guard !Terminal.isInteractive else {
            var table: Table = Table([
                "Decision", "Address", "Reason", "Since", "Not before", "Rule name",
                "Rule's reason",
            ])
            for (address, result) in zip(batch, results) {
                let times: [String] = [Table.time(result.since), Table.time(result.notBefore)]
                let rule: [String] = [result.rule ?? "", result.ruleReason ?? ""]
                let reason: String = result.reason ?? (result.rule == nil ? "" : "a deployed rule")
                let decision: [String] = [
                    result.word, address, reason == "list" ? "opted out in this file" : reason,
                ]
                table.add(decision + times + rule)
            }
            return table.write()
        }
        for (address, result) in zip(batch, results) {
            var line = "\(result.word)\t\(address)"
            if let reason = result.reason { line += "\t\(reason)" }
            if let since = result.since { line += " since \(since)" }
            if let notBefore = result.notBefore { line += "\tnot before \(notBefore)" }
            if let rule = (explain ? result.rule : result.shownRule) {
                line += "\trule \(rule)" + (result.ruleReason.map { ": \($0)" } ?? "")
            }
            print(line)
        }
    }

    private func text(
        _ batch: [String],
        _ results: [CheckResult],
        _ stalenessMillis: Int64?,
        _ node: String?
    ) -> String {
        let results = zip(batch, results).map { address, result -> JSONValue in
            var members: [(String, JSONValue)] = [
                ("address", .string(address)), ("decision", .string(result.word)),
                ("reason", .maybe(result.reason)), ("since", .maybe(result.since)),
            ]
            if let notBefore = result.notBefore {
                members.append(("not_before", .string(notBefore)))
            }
            if let rule = result.rule {
                members += [("rule", .string(rule)), ("rule_reason", .maybe(result.ruleReason))]
            }
            return JSONValue(members: members)
        }
        return JSONValue(members: [
            ("results", .array(results)), ("staleness_ms", .count(stalenessMillis)),
            ("node", .maybe(node)),
        ]).text
    }
}

extension CheckResult {
    /// The rule in a piped row, which omits the rule `check` unless it declared the reason.
    fileprivate var shownRule: String? {
        rule == "check" && [nil, "frequency_cap", "rule_failed"].contains(ruleReason) ? nil : rule
    }
}
