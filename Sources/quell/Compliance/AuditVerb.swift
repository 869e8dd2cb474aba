// `quell audit --sent LOG`: mail that went out after an opt-out. The number should be 0.

import ArgumentParser
import Client
import ClientBulk
import ClientProof
import CommandSupport
import Foundation
import NodeConfig
import Scratch
import Wire

struct Audit: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "audit",
        abstract: "Find mail in a send log that went out after an opt-out.",
        discussion: """
            The log is a CSV file with a header line and the columns address and sent, and \
            optionally stream and topic. NDJSON with the same field names also works. The API key \
            needs the scopes link, export and suppress. In a provider's event log, rows such as \
            opens and rejections are skipped.

            Exit code 0: no violation was found. 1: at least one was found. 2: none was found, but \
            some messages could not be evaluated.

            EXAMPLE
              quell audit --sent sent.csv --stream marketing --topic news
              quell audit --sent sent.ndjson --grace 10d
              quell audit --sent events.csv --stream marketing --only event=delivered
            """
    )

    /// Messages that are compared with one export: 300 MB of memory.
    private static let windowCount = 1_000_000
    private static let pieceBytes = 1 << 20

    @Option(name: .long, help: "The send log; - reads standard input.")
    var sent: String
    @Option(name: .long, help: "Stream for rows that do not name one.")
    var stream: String?
    @Option(name: .long, help: "Topic for rows that do not name one. (default: any)")
    var topic: String?
    @Option(name: .long, help: "Name of the address column. (default: detected)")
    var addressColumn: String?
    @Option(name: .long, help: "Name of the column with the send time. (default: detected)")
    var timeColumn: String?
    @Option(
        name: .long,
        parsing: .unconditional,
        help: """
            Time zone for times that lack one and for business days, such as UTC or +02:00. \
            (default: any)
            """
    )
    var zone: String?
    @Option(name: .long, help: "A stream to treat as transactional despite its class; repeatable.")
    var transactional: [String] = []
    @Option(
        name: .long,
        help: "How long after an opt-out sending is still tolerated, such as 60s or 10d."
    )
    var grace = "60s"
    @Flag(
        name: .long,
        help: "Count the messages that missed the GDPR, Gmail, Yahoo, CAN-SPAM and CASL deadlines."
    )
    var deadlines = false
    @Option(
        name: .long,
        help: ArgumentHelp(
            "Only rows with this value are sent messages; repeatable. (default: detected)",
            valueName: "column=value"
        )
    )
    var only: [String] = []
    @Flag(
        name: .long,
        inversion: .prefixedNo,
        help: "Count mail that is older than Quell's history as not evaluated."
    )
    var strict: Bool = true
    @Option(
        name: .long,
        help: ArgumentHelp(
            "When the tenant moved to this cluster; older mail counts as not evaluated.",
            valueName: "time"
        )
    )
    var movedAt: String?
    @OptionGroup var choice: ListChoice
    @OptionGroup var target: Target
    @Flag(name: .long, help: "Print one JSON object per finding, then a summary object.")
    var json = false

    /// What all windows add up to.
    private struct Total {
        var messages = 0
        var findings = 0
        var invalid = 0
        /// By the name of a deadline.
        var late: [String: Int] = [:]
        /// The same if messages without a known time zone may be in any.
        var lateInAnyZone: [String: Int] = [:]
        /// Somebody whose history says since when nodes know everything.
        var somebody: String?
        /// Rows that repeat a message, or whose message the provider rejected afterwards.
        var merged: Int = 0
        /// When the tenant's history starts, in milliseconds since 1970.
        var historyStart: UInt64?
        /// Messages without a finding from before that.
        var beforeHistory: Int = 0
    }

    /// Mail from before the history is not evaluated.
    private var doubtsOldMail: Bool { strict || movedAt != nil }

    func validate() throws {
        if let text = RowChoices(conditions: only).malformed {
            throw ValidationError("--only takes COLUMN=VALUE, not `\(text)`.")
        }
        if let movedAt, Audit.millis(movedAt) == nil {
            throw ValidationError("--moved-at takes a time such as 2030-01-31T12:00:00Z, or 30d.")
        }
    }

    private static func millis(_ time: String) -> UInt64? {
        AuditRules.millis(TimeArgument.past(time))
    }

    func run() throws {
        var rules = AuditRules()
        rules.stream = stream
        rules.topic = topic
        rules.transactional = Set(transactional)
        rules.graceMillis = try graceMillis()
        rules.measuresDelays = deadlines
        guard !deadlines || rules.graceMillis <= 172_800_000 else {
            throw Failure(
                .usage,
                "--grace \(grace) is too long for --deadlines; the maximum is 48 hours"
            )
        }
        let doors = try target.publicDoors()
        let nodes = try EveryNode(doors)
        let input = try open()
        guard
            var log = SentLog(
                addressColumn: addressColumn,
                timeColumn: timeColumn,
                zone: zone,
                only: only
            )
        else { throw Failure(.usage, "--zone: write UTC, +02:00 or -05:00") }
        var total = Total()
        var isEnd = false
        while !isEnd {
            var audit = SentAudit(rules)
            var fault: ClientError?
            let take = { (message: SentMessage) in
                do throws(ClientError) { try audit.add(message) } catch { fault = fault ?? error }
            }
            do {
                while !isEnd, audit.count < Audit.windowCount, fault == nil {
                    guard let piece = input.read(upTo: Audit.pieceBytes) else {
                        throw Failure(.configuration, "\(sent): cannot be read; check the path")
                    }
                    isEnd = piece.isEmpty
                    if isEnd { try log.finish(take) } else { try log.take(piece, take) }
                }
                if let fault { throw fault }
            } catch let error as ClientError { throw Failure(.rejectedRows, "\(sent): \(error)") }
            total.merged += audit.mergeEvents(of: log)
            if audit.count > 0 { try judge(&audit, doors, nodes, &total) }
            for (line, why) in audit.unjudged { log.fault(line, why) }
        }
        try end(log, total, nodes)
    }

    private func judge(
        _ audit: inout SentAudit,
        _ doors: Endpoints,
        _ nodes: EveryNode,
        _ total: inout Total
    ) throws {
        var limits = ClientLimits()
        limits.answerMillis = 120_000  // behind a large import a node catches up first
        var open = audit
        try doors.call(limits: limits) { client throws(ClientError) in
            // Begun anew at each node, or an export that broke off would count twice.
            open = audit
            try open.identify(client)
            defer { if let warning = client.exportWarning { note("quell: warning: \(warning)") } }
            try open.compare(withExportOf: client)
        }
        audit = open
        total.somebody = total.somebody ?? audit.somebody
        for (address, messages) in audit.undecided() {
            let history = try nodes.history(of: address)
            audit.judge(messages, by: history, isWhole: nodes.unreached.isEmpty)
        }
        let start: UInt64 = try total.historyStart ?? historyStart(nodes)
        total.historyStart = start
        total.beforeHistory += audit.countMessages(before: start, doubting: doubtsOldMail)
        write(audit.findings.sorted { $0.message.line < $1.message.line })
        total.messages += audit.count
        total.findings += audit.findings.count
        total.invalid += audit.invalidCount
        for one in OptOutDeadline.all {
            total.late[one.name, default: 0] += audit.lateCount(one)
            total.lateInAnyZone[one.name, default: 0] += audit.lateCount(one, inAnyZone: true)
        }
    }

    /// The time from which the cluster has seen every change of this tenant.
    private func historyStart(_ nodes: EveryNode) throws -> UInt64 {
        // A real recipient's history can start later, after an erasure.
        let since: String? = try nodes.history(of: "audit@example.com").wholeSince
        let now: UInt64 = UInt64(Date().timeIntervalSince1970 * 1_000)
        return max(since.flatMap(AuditRules.millis) ?? now, movedAt.flatMap(Audit.millis) ?? 0)
    }

    private func write(_ findings: [AuditFinding]) {
        var table: Table = Table(["Line", "Recipient", "Sent", "Suppressed since", "Reason"])
        for finding in findings {
            let message: SentMessage = finding.message
            let members: [(String, JSONValue)] = [
                ("line", .count(message.line)), ("sent", .string(message.time)),
                ("reason", .string(finding.reason)), ("since", .string(finding.since)),
            ]
            guard !json else {
                print(JSONValue(members: members).text)
                continue
            }
            let cells: [String] = [
                "\(message.line)", message.addresses.joined(separator: ", "),
                Terminal.isInteractive ? Table.times(in: message.times) : "",
                Table.time(finding.since), finding.reason,
            ]
            let why: String = "\(finding.reason) since \(finding.since)"
            table.add(cells, piped: "line \(message.line)\tsent \(message.times)\t\(why)")
        }
        if Terminal.isInteractive, !json, !findings.isEmpty {
            print("These messages were sent although the recipient was suppressed:")
        }
        table.write()
        if Terminal.isInteractive, !json,
            findings.contains(where: { $0.message.millis.count > 1_000 })
        {
            print("SENT is a range if the log lacks the time of day or the time zone (--zone).")
        }
    }

    private func end(_ log: SentLog, _ total: Total, _ nodes: EveryNode) throws {
        if let name = log.timeName, timeColumn == nil, name.lowercased() != "sent" {
            note("send times are read from the column `\(name)`; change this with --time-column")
        }
        for fault in log.faults { note("line \(fault.line): \(fault.why)") }
        let skipped: Int = log.skippedCount + total.merged
        if skipped > 0 {
            let cause: String =
                only.isEmpty
                ? "events such as opens and rejections are not messages; change this with --only"
                : "only rows that match --only are sent messages"
            note("\(Terminal.count(skipped, "row")) skipped: \(cause)")
        }
        var wholeSince: String?
        if let address = total.somebody {
            wholeSince = try nodes.history(of: address).wholeSince
        }
        let unjudged = log.faultsCount
        for one in OptOutDeadline.all where deadlines {
            let count = total.late[one.name] ?? 0
            let most = total.lateInAnyZone[one.name] ?? 0
            let row = JSONValue(members: [
                ("deadline", .string(one.name)), ("late", .count(count)),
                ("late_in_any_zone", .count(most)),
            ]).text
            let doubt = most > count ? " in UTC, up to \(most) in other zones; pass --zone" : ""
            let plain: String = "\(one.words); messages sent after this deadline: \(count)\(doubt)"
            print(
                json ? row : Terminal.words(plain, piped: "\(one.words)\t\(count) too late\(doubt)")
            )
        }
        if json {
            print(
                JSONValue(members: [
                    ("messages", .count(total.messages)),
                    ("violations", .count(total.findings)),
                    ("unjudged", .count(unjudged)),
                    ("invalid", .count(total.invalid)),
                    ("whole_since", .maybe(wholeSince)), ("skipped", .count(skipped)),
                    ("before_history", .count(total.beforeHistory)),
                ]).text
            )
        } else {
            let messages: String = Terminal.count(total.messages, "message")
            print(
                "\(messages) checked; \(total.findings) sent more than \(grace) after a "
                    + "suppression (change this grace period with --grace)"
            )
            if unjudged > 0 { print("\(unjudged) could not be judged") }
            if let wholeSince {
                print(
                    "Quell's history starts at \(Table.time(wholeSince)). The audit cannot see "
                        + "a suppression that was removed before then."
                )
            }
        }
        if total.findings > 0 { finish(.no) }
        if total.messages + unjudged == 0 { note("the log has no messages") }
        if unjudged > 0 || total.messages == 0 { finish(.unknown) }
    }

    private func open() throws(Failure) -> InputFile {
        let list: ListFile = try ListFile(sent, choice)
        defer { withExtendedLifetime(list) {} }
        guard let file = InputFile(list.path) else {
            throw Failure(.configuration, "\(sent): cannot be read; check the path")
        }
        return file
    }

    private func graceMillis() throws(Failure) -> UInt64 {
        guard let span = TimeSpan(grace), span.millis <= 3_650 * TimeSpan.Unit.days.rawValue else {
            throw Failure(.usage, "--grace \(grace): write 60s, 10m, 24h or 10d")
        }
        return span.millis
    }
}
