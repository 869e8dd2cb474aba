// `quell fn list|status|logs` and `quell deployer`: what serves, where, what it says, and whose
// signature counts.

import ArgumentParser
import Client
import CommandSupport
import Foundation
import FunctionProjects
import Node
import Wire

/// Options of verbs that only look.
struct FnLook: ParsableArguments {
    @OptionGroup var target: Target
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    /// What the first reachable node says.
    func listing() throws(Failure) -> FunctionListing {
        try target.adminDoors().call { client throws(ClientError) in try client.functions() }
    }

    /// The same with every cache node: each is known only to its upstream nodes.
    func listingWithCaches() throws(Failure) -> FunctionListing {
        let doors: Endpoints = try target.adminDoors()
        var limits: ClientLimits = ClientLimits()
        limits.answerMillis = 2_000  // a node that stands still must not hold up the command
        return try doors.call { client throws(ClientError) in
            var others: [QuellClient] = []
            for address in doors.addresses {
                others.append(try QuellClient(address: address, key: doors.key, limits: limits))
            }
            return try client.functions(
                withCachesOf: others.filter { $0.authority != client.authority }
            )
        }
    }
}

struct FnList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List functions with their active versions, routes and banned versions.",
        discussion: "EXAMPLE\n  quell fn list"
    )
    @OptionGroup var look: FnLook

    func run() throws {
        let listing = try look.listing()
        if look.json { return print(listing.json) }
        var table: Table = Table(
            ["Function", "Source", "Version", "Routes", "Message"],
            empty: "No functions."
        )
        for row in listing.functions {
            let message = listing.versions.first { $0.digest == row.digest }?.message ?? ""
            var words = [row.name, row.source, "generation \(row.generation)", row.digest]
            if !row.routes.isEmpty || !message.isEmpty {
                words.append(row.routes.joined(separator: " "))
            }
            if !message.isEmpty { words.append(FnVersions.line(message)) }
            let version: String =
                row.digest.allSatisfy(\.isHexDigit) ? String(row.digest.prefix(12)) : row.digest
            table.add(
                [row.name, row.source, version, row.routes.joined(separator: " "), message],
                piped: words.joined(separator: "\t")
            )
        }
        for row in listing.activations {
            guard let trial = row.trial else { continue }
            let version: String = "\(trial.kind) \(trial.digest.prefix(12)) (\(trial.percent)%)"
            table.add(remark: "\(row.name) also runs the \(version)", piped: nil)
        }
        for row in listing.banned {
            table.add(
                [row.name, "banned", String(row.digest.prefix(12))],
                piped: "\(row.name)\tbanned\t\t\(row.digest)"
            )
        }
        table.write()
    }
}

struct FnVersions: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "versions",
        abstract: "List published versions with their date, signer and description.",
        discussion: """
            With --json, the result has versions, each with name, digest, version, published, \
            signed_by, message and state (active, canary, shadow or kept).

            EXAMPLE
              quell fn versions greet
            """
    )
    @Argument(help: "Name of a function. (default: all)")
    var name: String?
    @OptionGroup var look: FnLook

    func run() throws {
        let listing = try look.listing()
        if let name { try listing.check(name) }
        let rows = listing.versions.filter { name ?? $0.name == $0.name }
        guard !look.json else {
            let texts = rows.map { row in
                JSONValue(members: [
                    ("name", .string(row.name)), ("digest", .string(row.digest)),
                    ("version", .string(row.version)), ("published", .string(row.published)),
                    ("signed_by", .texts(row.signers)),
                    ("state", .string(state(row, listing))), ("message", .string(row.message)),
                ])
            }
            return print(JSONValue(members: [("versions", .array(texts))]).text)
        }
        var table: Table = Table(
            ["Function", "Version", "State", "Label", "Published", "Signed by", "Message"],
            empty: "No published versions."
        )
        for row in rows {
            let published: String = Terminal.words(Table.time(row.published), piped: row.published)
            let state: String = state(row, listing)
            let words = [
                row.name, String(row.digest.prefix(12)),
                state == "kept" ? Terminal.words("not in use", piped: state) : state, row.version,
                published, row.signers.joined(separator: ", "), FnVersions.line(row.message),
            ]
            table.add(words)
        }
        table.write()
        if Terminal.isInteractive, !rows.isEmpty {
            print("VERSION is a hash of the function. LABEL is `version` in its function.yaml.")
        }
    }

    /// What becomes of it, as the registers say.
    private func state(_ row: VersionRow, _ listing: FunctionListing) -> String {
        let activation = listing.activations.first { $0.name == row.name }
        if activation?.digest == row.digest { return "active" }
        return activation?.trial.flatMap { $0.digest == row.digest ? $0.kind : nil } ?? "kept"
    }

    /// Text of somebody else on one line of a terminal: what would move its cursor, change its
    /// colours or turn the direction of writing is shown, not done.
    static func line(_ text: String) -> String {
        text.unicodeScalars.map { scalar in
            switch scalar.value {
            case 0..<0x20, 0x7f..<0xa0, 0x2028...0x202e, 0x2066...0x2069:
                scalar.escaped(asASCII: true)
            default: String(scalar)
            }
        }.joined()
    }
}

struct FnStatus: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Show the state of each version on each node, including errors.",
        discussion: """
            Any voter shows the calls of all nodes, and names the nodes that do not report. Calls \
            in `quell forward` are not counted.

            EXAMPLE
              quell fn status greet
            """
    )
    @Argument(help: "Name of a function. (default: all)")
    var name: String?
    @OptionGroup var look: FnLook

    func run() throws {
        let listing = try look.listingWithCaches()
        if let name { try listing.check(name) }
        defer { listing.noteProblems(of: name) }
        if look.json { return print(listing.json) }
        var table: Table = Table(["Function", "Source", "Calls on \(listing.node)", "Last error"])
        for row in listing.functions where name ?? row.name == row.name {
            let calls = row.isCounted ? "\t\(row.calls) calls on \(listing.node)" : ""
            let error = row.error.map { "\tlast error: \($0)" } ?? ""
            let count: String = row.isCounted ? "\(row.calls)" : ""
            table.add(
                [row.name, row.source, count, row.error.map(FnStatus.explained) ?? "none"],
                piped: "\(row.name)\t\(row.source)\(calls)\(error)"
            )
        }
        table.write()
        for row in listing.functions where name ?? row.name == row.name {
            listing.showFigures(of: row.name)
        }
        for row in listing.activations where name ?? row.name == row.name { show(row, listing) }
        for row in listing.versions where name ?? row.name == row.name {
            let signed = row.signers.isEmpty ? "" : " by \(row.signers.joined(separator: ", "))"
            let said = row.message.isEmpty ? "" : "\t\(FnVersions.line(row.message))"
            let words = "\(row.version)\tpublished \(row.published)\(signed)\(said)"
            let message: String =
                row.message.isEmpty ? "" : ", message: \(FnVersions.line(row.message))"
            let keys: String = row.signers.map { "`\($0)`" }.joined(separator: ", ")
            let noun: String = row.signers.count == 1 ? "key" : "keys"
            let signature: String = keys.isEmpty ? "" : ", signed with the deployer \(noun) \(keys)"
            print(
                "\n\(row.name), version \(row.digest.prefix(12)), published "
                    + "\(Table.time(row.published))\(signature)\(message)",
                piped: "\(row.name)\t\(row.digest.prefix(12))\t\(words)"
            )
            for variable in row.variables { print("  --var \(Terminal.column(variable))") }
            var nodes: Table = Table(["Node", "State", "Cause"])
            let caches: [VersionPlace] = row.caches.map {
                VersionPlace(node: "\($0.node) (cache)", state: $0.state, why: $0.why)
            }
            let wanted: ActivationRow? = listing.activations.first { $0.name == row.name }
            let trial: String? = wanted?.trial?.digest == row.digest ? wanted?.trial?.kind : nil
            let usual: String = wanted?.digest == row.digest ? "active" : trial ?? "ready"
            let places: [VersionPlace] = (row.places + caches).summarized(state: "excluded")
            for place in places.summarized(state: usual) {
                add(place, as: place.node, to: &nodes)
            }
            nodes.write()
        }
        // A deploy key may not read the status.
        let status: NodeStatus? = try? look.target.adminDoors().call { client throws(ClientError) in
            try client.status()
        }
        status?.noteFindings(of: ["rule_overdue"])
    }
}

extension FunctionListing {
    /// Whether it serves, has served or was published.
    fileprivate func knows(_ name: String) -> Bool {
        functions.contains { $0.name == name } || versions.contains { $0.name == name }
            || activations.contains { $0.name == name }
    }

    /// Throws for a function that is not there, or of which the key may see nothing.
    fileprivate func check(_ name: String) throws(Failure) {
        guard knows(name) else {
            let owned: [FunctionRow] = functions.filter { $0.name.hasSuffix("/" + name) }
            guard owned.count == 1 else { throw Failure(unknown: name) }
            throw Failure(.no, "\(name): no such function; did you mean `\(owned[0].name)`?")
        }
        try checkSight(of: name)
    }

    fileprivate func checkSight(of name: String) throws(Failure) {
        guard functions.contains(where: { $0.name == name && $0.isHidden }) else { return }
        throw Failure(.notPermitted, "\(name) is not one of the functions that this key may deploy")
    }
}

extension Failure {
    fileprivate init(unknown name: String) {
        self.init(.no, "\(name): no such function; `quell fn list` shows them")
    }
}

extension FnStatus {
    private static func explained(_ error: String) -> String {
        error == "trap" ? "the function threw or crashed; see `quell fn logs`" : error
    }

    private func add(_ place: VersionPlace, as name: String, to table: inout Table) {
        let state: String = place.state == "ready" ? "not in use" : place.state
        table.add(
            [name, state, place.why ?? ""],
            piped: "  \(name)\t\(place.state)\(place.why.map { "\t\($0)" } ?? "")"
        )
    }

    /// What is tried, what voters took back and why, and what nodes have seen.
    private func show(_ row: ActivationRow, _ listing: FunctionListing) {
        if let trial = row.trial {
            print(
                "\n\(row.name): \(trial.digest.prefix(12)) is a \(trial.kind) (\(trial.percent) %)"
                    + trial.regionWords,
                piped:
                    "\(row.name)\t\(trial.kind) \(trial.digest.prefix(12)) for \(trial.percent) %"
                    + trial.regionWords
            )
        }
        row.showComparison()
        if let reverted = row.reverted {
            print(
                "\n\(row.name): version \(reverted.prefix(12)) was rolled back automatically",
                piped: "\(row.name)\tvoters took back \(reverted.prefix(12))"
            )
            for vote in row.votes { print("  \(vote)") }
        }
        var table: Table = Table(["Node", "Version", "Results"])
        func result(_ node: String, _ digest: String, _ text: String) {
            let version: String = String(digest.prefix(12))
            table.add([node, version, text], piped: "  \(node)\t\(version)\t\(text)")
        }
        var listed: [TrialReportRow] = []
        for case let digest? in [row.digest, row.trial?.digest] {
            let (summed, others): ([TrialReportRow], [TrialReportRow]) = row.reports.filter {
                $0.digest == digest
            }
            .summarized {
                !$0.isBroken && [$0.failed, $0.serverErrors, $0.differing] == [0, 0, 0]
            }
            listed += others
            guard !summed.isEmpty else { continue }
            let calls: String = Terminal.count(summed.reduce(0) { $0 &+ $1.calls }, "call")
            result("\(summed.count) nodes", digest, "0 of \(calls) failed")
        }
        for report in listed {
            let calls: String = Terminal.count(report.calls, "call")
            let cell: String = Terminal.words(calls, piped: "\(report.calls) calls")
            var words = ["\(report.failed) of \(cell) failed"]
            if Terminal.isInteractive, report.serverErrors > 0 {
                words.append("\(report.serverErrors) got a 5xx response")
            }
            if report.isBroken {
                let cause: String = report.cause ?? "no word"
                let plain: String = cause == "trap" ? "it throws or crashes" : cause
                words.append(Terminal.words("BROKEN (\(plain))", piped: "broken: \(cause)"))
            }
            if row.trial?.kind == "shadow", report.digest == row.trial?.digest {
                let compared: String = "\(report.compared) compared"
                words.append(compared + Terminal.words(" with the active version", piped: ""))
                words.append(
                    Terminal.words(
                        Terminal.count(report.differing, "response differs", "responses differ"),
                        piped: "\(report.differing) differ"
                    )
                )
                if report.loosened > 0 || !Terminal.isInteractive {
                    let more: String = Terminal.words(
                        "mail that the active version denies",
                        piped: "more"
                    )
                    words.append("\(report.loosened) would allow \(more)")
                }
            }
            result(report.node, report.digest, words.joined(separator: ", "))
        }
        let silent: String = Terminal.words(
            "no counts from this node yet",
            piped: "no report"
        )
        var connected: [String] = []
        for version in listing.versions {
            let heard: [String] = row.reports.filter { $0.digest == version.digest }.map(\.node)
            for place in version.places where !heard.isEmpty && !heard.contains(place.node) {
                if place.state != "excluded" { result(place.node, version.digest, silent) }
                if place.state == "active", !row.lagging.contains(place.node),
                    !row.unreported.contains(place.node)
                {
                    connected.append(place.node)
                }
            }
        }
        if Terminal.isInteractive, !row.reports.isEmpty {
            print("\nCalls of \(row.name) on each node since the last deploy or rollback:")
        }
        table.write()
        if Terminal.isInteractive, row.trial?.kind == "shadow",
            listed.contains(where: { $0.digest == row.trial?.digest && $0.differing > 0 })
        {
            print(
                "A response also differs if only its wording, a header or a tag does, which "
                    + "changes no outcome.\n"
                    + "For a rule, the count is of messages that one version allows and the other "
                    + "denies or postpones."
            )
        }
        if !connected.isEmpty {
            note(
                "note: connected, but without counts of the active version of \(row.name): "
                    + connected.joined(separator: ", ")
                    + "; this is normal after a restart, and does not block `fn deploy --watch`"
            )
        }
        if Terminal.isInteractive, row.reports.contains(where: \.isBroken) {
            print(
                "After repeated failures, a node skips a version for a while and uses its "
                    + "fallback, such as the previous version.\n"
                    + "Next: run `quell fn logs \(row.name)`."
            )
        }
    }
}

struct FnLogs: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "logs",
        abstract: "Show a function's recent log lines and failures from all nodes.",
        discussion: """
            With --json, the result has name and lines, each with node, at, line and the digest of \
            the version that wrote it. With --follow, each line is one object.

            EXAMPLE
              quell fn logs greet --follow
            """
    )

    /// What is shown once, however often a node says it.
    private struct Line: Hashable {
        let node: String
        let at: String
        let text: String
        /// The version that wrote it.
        let digest: String
        /// Tells lines apart that say the same at one time; nil for a failure.
        var number: Int64?

        var version: String { String(digest.prefix(12)) }
    }

    /// What one node has of the function's log.
    struct Log {
        let node: String
        let rows: [LogRow]
        let faults: [FaultRow]
        var debugRows: [LogRow] = []
    }

    /// The result of asking all nodes once.
    struct Round {
        /// By the node's name; for a cache node, by its ID.
        var logs: [String: Log] = [:]
        /// The members that have the function; nil if no node knows it.
        var runners: Set<String>?
        /// The cache nodes that have the function.
        var caches: Set<String> = []
        /// The nodes that some member has no report from, such as lost cache nodes.
        var unreported: Set<String> = []
        /// The version that the voters have rolled back.
        var reverted: String?
    }

    @Argument(help: "Name of the function.")
    var name: String
    @Flag(name: .long, help: "Keep printing new lines, across deploys and restarts.")
    var follow = false
    @OptionGroup var look: FnLook

    func run() throws {
        let doors: Endpoints = try look.target.adminDoors()
        var round: Round = try FnLogs.poll(name, doors)
        guard !round.logs.isEmpty else {
            throw Failure(.unreachable, "no node can be reached; is one running?")
        }
        guard let runners = round.runners else { throw Failure(unknown: name) }
        let heard: [String] = round.logs.values.map(\.node)
        let lost: Set<String> = round.unreported.subtracting(runners.union(round.caches))
        for node in lost.subtracting(heard).sorted() {
            note("note: no logs from \(node), which is down or cut off")
        }
        for node in runners.subtracting(heard).sorted() {
            note(
                "note: no logs from \(node), which is unreachable or not listed in QUELL_ADMIN_URL"
            )
        }
        for node in round.caches.subtracting(heard).sorted() {
            note("note: no logs from the cache node \(node): it did not respond")
        }
        guard follow else {
            let all: [Line] = sorted(round.logs.values.flatMap(lines))
            if look.json {
                print(
                    JSONValue(members: [("name", .string(name)), ("lines", .array(all.map(json)))])
                        .text
                )
            } else {
                var table: Table = Table(
                    ["Node", "Time", "Version", "Message"],
                    empty: "\(name) has no recent log lines."
                )
                for line in all {
                    table.add(
                        [line.node, Table.time(line.at), line.version, FnLogs.message(line.text)],
                        piped: text(line)
                    )
                }
                table.write()
                if Terminal.isInteractive, round.logs.values.contains(where: { !$0.faults.isEmpty })
                {
                    print(
                        "The log has no request or exception text, which may be personal data. To "
                            + "see the exception, use `quell fn dev`, or add a fixture and run "
                            + "`quell fn test`."
                    )
                }
            }
            return
        }
        // A node that cannot be reached keeps the entry of its last response.
        var shown: [String: Log] = round.logs
        func write(_ fresh: [Line]) {
            for line in sorted(fresh) { print(look.json ? json(line) : text(line)) }
            fflush(nil)
        }
        write(round.logs.values.flatMap(lines))
        for _ in Polling(every: .milliseconds(500)).dropFirst() {
            round = try FnLogs.poll(name, doors)
            var fresh: [Line] = []
            for (key, log) in round.logs {
                let before: Log? = shown.updateValue(log, forKey: key)
                let known: Set<Line> = Set(before.map(lines) ?? [])
                fresh += lines(log).filter { !known.contains($0) }
                FnLogs.noteDropped(between: before?.rows ?? [], and: log.rows, on: log.node)
            }
            write(fresh)
        }
    }

    /// A line as a person reads it, without the level of `console.log`.
    static func message(_ text: String) -> String { String(text.trimmingPrefix("note ")) }

    /// Reports the lines that a node discarded between two responses; each version numbers its own.
    static func noteDropped(between old: [LogRow], and new: [LogRow], on node: String) {
        let count: Int64 = Dictionary(grouping: new, by: \.digest).reduce(0) { count, version in
            guard let first = version.value.first else { return count }
            let last: LogRow? = old.last { $0.digest == version.key }
            // After a restart, the numbers begin at 1 again.
            let isRestarted: Bool =
                last.map { first.number <= $0.number && first.at > $0.at } ?? true
            return count + max(0, first.number - 1 - (isRestarted ? 0 : last?.number ?? 0))
        }
        if count > 0 { note("note: dropped \(Terminal.count(count, "line")) from \(node)") }
    }

    /// Asks each node that can be reached, and through them the other nodes.
    static func poll(_ name: String, _ doors: Endpoints, debugs: Bool = false) throws -> Round {
        var round: Round = Round()
        var caches: [String: CacheLogRow] = [:]
        var members: Set<String> = []
        var isComplete: Bool = false
        for address in doors.addresses {
            let client: QuellClient
            let listing: FunctionListing
            do throws(ClientError) {
                client = try QuellClient(address: address, key: doors.key)
                listing = try debugs ? client.functionsWithDebugLogs() : client.functions()
            } catch {
                switch error {
                case .unreachable, .refused(status: 503, _, _): continue
                default: throw Failure(error)
                }
            }
            try listing.checkSight(of: name)
            let versions: [VersionRow] = listing.versions.filter { $0.name == name }
            if listing.knows(name) {
                round.runners = (round.runners ?? []).union(versions.flatMap(\.places).map(\.node))
            }
            let own: FunctionRow? = listing.functions.first { $0.name == name }
            round.logs[listing.node] = Log(
                node: listing.node,
                rows: own?.log ?? [],
                faults: own?.faults ?? [],
                debugRows: own?.debugLog ?? []
            )
            round.unreported.formUnion(listing.activations.first?.unreported ?? [])
            round.reverted = listing.activations.first { $0.name == name }?.reverted
            let connected: [String] = versions.flatMap(\.caches).map(\.node)
            round.caches.formUnion(connected)
            // The node itself comes first, and may be a cache node.
            let skipped: Int = connected.isEmpty ? 1 : 0
            members.formUnion(versions.flatMap { $0.places.dropFirst(skipped) }.map(\.node))
            // `run` names the nodes whose logs are missing.
            guard !isComplete, let found = try? client.fleetLogs(of: name) else { continue }
            for row in found.caches where row.isAnswered { caches[row.id] = row }
            for row in found.members where row.isAnswered && round.logs[row.node] == nil {
                round.logs[row.node] = Log(node: row.node, rows: row.log, faults: row.faults)
            }
            isComplete =
                round.unreported.isEmpty && (found.caches + found.members).allSatisfy(\.isAnswered)
        }
        let listed: Set<String> = Set(round.logs.keys).subtracting(members)
        for (node, rows) in Dictionary(grouping: caches.values, by: \.node) {
            if listed.contains(node) {
                // It was asked directly. Of several with this name, that one's ID is not known.
                guard rows.count > 1 else { continue }
                round.logs[node] = nil
            }
            for row in rows {
                round.logs[row.id] = Log(node: node, rows: row.log, faults: row.faults)
            }
        }
        return round
    }

    private func lines(_ log: Log) -> [Line] {
        log.faults.map { Line(node: log.node, at: $0.last, text: words($0), digest: $0.digest) }
            + log.rows.map {
                Line(node: log.node, at: $0.at, text: $0.text, digest: $0.digest, number: $0.number)
            }
    }

    private func sorted(_ lines: [Line]) -> [Line] {
        // RFC 3339 in UTC sorts as text; what one node says at one time stays in its order.
        lines.enumerated().sorted { ($0.element.at, $0.offset) < ($1.element.at, $1.offset) }
            .map(\.element)
    }

    private func text(_ line: Line) -> String {
        "\(line.node)\t\(line.at)\t" + Terminal.words(line.version + "\t", piped: "") + line.text
    }

    private func json(_ line: Line) -> JSONValue {
        JSONValue(members: [
            ("node", .string(line.node)), ("at", .string(line.at)), ("line", .string(line.text)),
            ("digest", .string(line.digest)),
        ])
    }

    /// One way in which calls fail, with function and line where this machine has built the
    /// version.
    private func words(_ fault: FaultRow) -> String {
        let (plain, field): (String, String) = FnLogs.wordings(of: fault)
        return look.json ? field : Terminal.words(plain, piped: field)
    }

    /// What went wrong and where, without anything from the request.
    static func cause(of fault: FaultRow) -> String {
        fault.detail
            ?? FaultNames.words(fault.cause, fault.places, FaultNames(digest: fault.digest))
    }

    /// Says once how to find a script's timeout, because the engine stops it without a stack.
    static func explainTimeout(_ fault: FaultRow) {
        guard fault.cause == "deadline", fault.places.isEmpty else { return }
        Terminal.noteOnce(
            "note: a script's timeout has no source line, and nodes keep no input. Look for a loop "
                + "that depends on the input, add long and unusual inputs as fixtures, and run "
                + "`quell fn test`, which names each fixture that times out"
        )
    }

    /// The fault as a sentence, and as the field of a piped row or of JSON.
    static func wordings(of fault: FaultRow) -> (plain: String, field: String) {
        let times = fault.count == 1 ? "once" : "\(fault.count) times"
        let what: String = cause(of: fault)
        let version: Substring = fault.digest.prefix(12)
        let field: String = "fault \(what); \(times) in \(version); first by \(fault.request)"
        let plain: String =
            "failed \(times) in version \(version): \(what) (first request: \(fault.request))"
        return (plain, field)
    }
}

struct DeployerVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "deployer",
        abstract: "Add, list or revoke the keys that may sign functions.",
        subcommands: [Add.self, List.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Allow a deployer key to sign functions.",
            discussion: "EXAMPLE\n  quell deployer add keys/deployer.key --name ci"
        )
        @Argument(
            help: """
                File with the deployer key (- reads standard input), or a public key as 64 \
                hexadecimal digits.
                """
        )
        var key: String
        @Option(name: .long, help: "Display name of the key.")
        var name = "deployer"
        @Flag(name: .long, help: "Generate a new key and write it to the file first.")
        var make = false
        @OptionGroup var options: RegisterOptions

        func run() throws {
            if make { try Files.create(key, Array((KeyFiles.deployer() + "\n").utf8), mode: 0o600) }
            let isPublic = key.count == 64 && key.allSatisfy(\.isHexDigit)
            let text =
                isPublic
                ? key : FunctionProject.publicKey(of: try Given.keyFile(key, in: "deployer add"))
            guard let text else {
                throw Failure(
                    .configuration,
                    "that is not a deployer key; `quell init` creates one"
                )
            }
            let done = try options.call { client throws(ClientError) in
                try client.addDeployer(key: text, name: name)
            }
            options.say(done, "the deployer key \(text) may now sign functions")
            // Both halves of a key are 64 digits, and nobody could deploy with the wrong one.
            if isPublic {
                note(
                    "note: interpreted as a public key; to add a deployer.key, pass its "
                        + "path instead"
                )
            }
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List deployer keys."
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let rows = try options.call { client throws(ClientError) in try client.deployers() }
            options.list(rows, ["Name", "Public key", "State"], empty: "No deployer keys.") {
                row,
                table in
                table.add([row.name, row.key], ended: "revoked", if: row.isRevoked)
            }
            guard !options.json else { return }
            for row in rows.rows where row.isRevoked { for line in row.stillRuns { note(line) } }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Revoke a deployer key permanently; its active versions keep running.",
            discussion: "EXAMPLE\n  quell deployer rm PUBLIC_KEY"
        )
        @Argument(help: "The public key, as 64 hexadecimal digits.")
        var key: String
        @OptionGroup var options: RegisterOptions
        @OptionGroup var confirmation: Confirmation

        func run() throws {
            try confirmation.require(
                "This will permanently revoke the deployer key \(key).",
                on: options.target
            )
            let done = try options.call { client throws(ClientError) in
                try client.removeDeployer(key: key)
            }
            options.say(done, "revoked the deployer key \(key)")
            guard !options.json else { return }
            let rows = try options.call { client throws(ClientError) in try client.deployers() }
            for line in rows.rows.first(where: { $0.key == key.lowercased() })?.stillRuns ?? [] {
                print(line)
            }
        }
    }
}

extension DeployerRow {
    /// A line for each version that it has signed and that answers.
    fileprivate var stillRuns: [String] {
        runs.map { "still runs, signed by \(Terminal.column(name)): \($0.name) \($0.digest)" }
    }
}
