// `quell stats`: opt-outs, complaints and bounces by campaign, as counts or one by one.

import ArgumentParser
import Client
import CommandSupport
import Wire

struct StatsVerb: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "stats",
        abstract: "Count opt-outs, complaints and bounces by day, campaign or provider.",
        discussion: """
            `suppressed` counts new suppressions in the whole cluster. `allowed` counts the \
            addresses that checks with a tag allowed. With --events, the command lists the \
            suppressions themselves, merged from all nodes; exit code 2 means that a node's \
            events may be missing. The API key needs the scope export. With --by tenant, the \
            command needs an admin key and lists all tenants, the most complaints first.

            EXAMPLE
              quell stats --by tenant --from 7d
              quell stats --by tag,reason
              quell stats --tag xmas-2030 --by provider --csv
              quell stats --events --from 2030-12-14 --reason complaint
              quell stats --observed
            """
    )

    private static let dimensions: [String] = [
        "day", "rule", "stream", "topic", "reason", "source", "tag", "provider", "outcome",
    ]
    private static let tenantColumns: [String] = [
        "tenant", "complaint", "complaint_percent", "unsubscribe", "hard_bounce", "soft_bounce",
        "allowed",
    ]
    private static let eventColumns: [String] = [
        "at", "person", "stream", "topic", "reason", "source", "tag", "counted", "id",
    ]

    @Option(
        name: .long,
        help: "First day in UTC, an age such as 7d, or a time with --events. (default: 29d)"
    )
    var from: String?
    @Option(name: .long, help: "Last day in UTC, an age, or a time with --events. (default: today)")
    var to: String?
    @Option(
        name: .long,
        help: """
            Columns to group by, separated by commas: day, stream, topic, reason, source, tag, \
            provider. With --observed: day, rule, stream, topic, outcome. Or only: tenant. \
            (default: day,reason)
            """
    )
    var by: String?
    @Option(name: .long, help: "Only this stream and suppressions of all mail; * for the latter.")
    var stream: String?
    @Option(name: .long, help: "Only this topic of the stream, and wider suppressions.")
    var topic: String?
    @Option(name: .long, help: "Only this reason, such as unsubscribe or complaint.")
    var reason: String?
    @Option(name: .long, help: "Only this source: one-click, page, api, function or mail.")
    var source: String?
    @Option(name: .long, help: "Only this campaign.")
    var tag: String?
    @Option(name: .long, help: "Only this mailbox provider, such as gmail or yahoo.")
    var provider: String?
    @Flag(name: .long, help: "List each suppression instead of counting; requires --from.")
    var events: Bool = false
    @Flag(name: .long, help: "Count what enforcement would do with mail sent in observe mode.")
    var observed: Bool = false
    @Flag(name: .long, help: "Print the result as CSV.")
    var csv: Bool = false
    @Flag(name: .long, help: "Print the result as JSON.")
    var json: Bool = false
    @OptionGroup var target: Target

    private var isByTenant: Bool {
        (by ?? "").split { $0 == "," || $0 == " " }.contains("tenant")
    }

    func validate() throws {
        if csv, json { throw ValidationError("Pass either --csv or --json.") }
        if events, by != nil { throw ValidationError("--events does not take --by.") }
        if events, from == nil { throw ValidationError("--events requires --from.") }
        let filters: [String?] = [stream, topic, reason, source, tag, provider]
        if observed, events || filters.contains(where: { $0 != nil }) {
            throw ValidationError("--observed takes --from, --to and --by, but no other filter.")
        }
        if isByTenant, by != "tenant" || observed || filters.contains(where: { $0 != nil }) {
            throw ValidationError("--by tenant takes --from and --to, and no filter or column.")
        }
    }

    func run() throws {
        func time(_ text: String) -> String {
            events ? TimeArgument.past(text) : TimeArgument.pastDay(text)
        }
        let given: [(StaticString, String?)] = [
            ("from", from.map(time)), ("to", to.map(time)),
            ("by", by), ("stream", stream), ("topic", topic),
            ("reason", reason), ("source", source), ("tag", tag), ("provider", provider),
        ]
        let query: [(StaticString, String)] = given.compactMap { name, value in
            value.map { (name, $0) }
        }
        if isByTenant { return try listTenants(query.filter { "\($0.0)" != "by" }) }
        let doors: Endpoints = try target.publicDoors()
        if events { return try listEvents(query, doors) }
        let counts = try doors.call { client throws(ClientError) in
            try observed ? client.observations(query) : client.counts(query)
        }
        if json { return print(counts.json) }
        let usual: String = observed ? "rule,topic,outcome" : "day,reason"
        var asked: [String] = (by ?? usual).split { $0 == "," || $0 == " " }.map(String.init)
        if asked.contains("topic") { asked.append("stream") }
        let isTable: Bool = Terminal.isInteractive && !csv
        let showsAllowed: Bool = !isTable || counts.rows.contains { $0["allowed"] != "0" }
        let totals: [String] =
            observed ? ["recipients"] : ["suppressed"] + (showsAllowed ? ["allowed"] : [])
        write(counts.rows, StatsVerb.dimensions.filter(asked.contains) + totals)
        guard isTable, !observed, !counts.rows.isEmpty else { return }
        let start: String = from.map { "From \(time($0))" } ?? "The 30 days"
        print("\n\(start) up to \(to.map(time) ?? "today"), in UTC.")
        print("SUPPRESSED counts new suppressions, except imports and Redis protocol writes.")
        guard showsAllowed else { return }
        print(
            "ALLOWED counts the messages that checks with a campaign (--tag) allowed."
        )
    }

    private func listTenants(_ query: [(StaticString, String)]) throws {
        let counts: Listing<ResponseRow> = try target.adminDoors().call {
            client throws(ClientError) in try client.tenantCounts(query)
        }
        if json { return print(counts.json) }
        write(counts.rows, StatsVerb.tenantColumns)
        guard Terminal.isInteractive, !csv, !counts.rows.isEmpty else { return }
        print("\nCOMPLAINT % and ALLOWED cover only mail with a campaign (--tag).")
        print("COMPLAINT % leaves out Gmail, which reports no complaints.")
    }

    private func listEvents(_ query: [(StaticString, String)], _ doors: Endpoints) throws {
        let nodes = try EveryNode(doors)
        var byID: [String: ResponseRow] = [:]
        var wholeSince: String?
        try nodes.each { client throws(ClientError) in
            let found: NodeEvents = try client.events(query)
            for row in found.rows { byID[row["id"] ?? ""] = row }
            wholeSince = [wholeSince, found.wholeSince].compactMap { $0 }.min()
        }
        let rows: [ResponseRow] = byID.map {
            (order: ($0.value["at"] ?? "") + $0.key, row: $0.value)
        }
        .sorted { $0.order < $1.order }.map(\.row)
        if json {
            let members: [(String, JSONValue)] = [
                ("events", .array(rows.map(\.value))), ("whole_since", .maybe(wholeSince)),
                ("unreached", .texts(nodes.unreached)),
            ]
            print(JSONValue(members: members).text)
        } else {
            write(rows, StatsVerb.eventColumns)
            let start: String? = wholeSince.map { Terminal.words(Table.time($0), piped: $0) }
            note(start.map { "the list is complete since \($0)" } ?? "events may be missing")
        }
        guard nodes.unreached.isEmpty else {
            note("not reached: \(nodes.unreached.joined(separator: ", ")); try again later")
            finish(.unknown)
        }
    }

    private func write(_ rows: [ResponseRow], _ columns: [String]) {
        guard csv || !Terminal.isInteractive else {
            let columns: [String] = columns.filter { $0 != "id" }
            let names: [String: String] = [
                "at": "time", "person": "recipient hash", "counted": "counted in totals",
                "complaint": "complaints", "complaint_percent": "complaint %",
                "unsubscribe": "opt-outs", "hard_bounce": "hard bounces",
                "soft_bounce": "soft bounces",
            ]
            let filters: [String?] = [stream, topic, reason, source, tag, provider]
            let empty: String =
                observed
                ? "No sender has reported mail in observe mode in this period."
                : "Nothing was recorded in this period"
                    + (filters.contains { $0 != nil } ? " for these filters." : ".")
            var table: Table = Table(columns.map { names[$0] ?? $0 }, empty: empty)
            for row in rows { table.add(columns.map { Table.time(row[$0]) }) }
            return table.write()
        }
        print(columns.joined(separator: csv ? "," : "\t"))
        for row in rows {
            let cells: [String] = columns.map { name in
                csv ? CSVText.field(row[name] ?? "") : Terminal.column(row[name] ?? "-")
            }
            print(cells.joined(separator: csv ? "," : "\t"))
        }
    }
}
