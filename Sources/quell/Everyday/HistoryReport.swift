// `quell show --history`: what happened to somebody, joined from every node that answers.

import Client
import ClientProof
import CommandSupport
import Wire

/// Asks all nodes, and prints what they know together.
struct HistoryReport {
    private let doors: Endpoints
    private let isJSON: Bool

    init(_ doors: Endpoints, isJSON: Bool) {
        self.doors = doors
        self.isJSON = isJSON
    }

    /// Prints the history of each address; exit code 2 when a node was not reached, whose part may
    /// be missing.
    func write(_ addresses: [GivenAddress]) throws {
        let nodes = try EveryNode(doors)
        for address in addresses {
            let history: PersonHistory
            do throws(Failure) {
                history = try nodes.history(of: address.text, isDomain: address.isDomain)
            } catch { throw error.naming([address]) ?? error }
            if isJSON {
                print(
                    JSONValue(members: [
                        ("history", .array(history.lines.map(\.value))),
                        ("whole_since", .maybe(history.wholeSince)),
                        ("unreached", .texts(nodes.unreached)),
                    ]).text
                )
                continue
            }
            if addresses.count > 1 { print("\(address.name):") }
            if history.lines.isEmpty {
                print("\(address.name) has no history")
            }
            HistoryReport.write(history)
            HistoryReport.writeExtent(of: history)
            guard addresses.count == 1, !address.isDomain else { continue }
            var hash: String?
            try nodes.each { hash = hash ?? (try? $0.show(address: address.text))?.recipient }
            Show.noteHash(hash)
        }
        guard nodes.unreached.isEmpty else {
            note("not reached: \(nodes.unreached.joined(separator: ", ")); try again later")
            finish(.unknown)
        }
    }

    /// Says how much of what happened is known.
    static func writeExtent(of history: PersonHistory) {
        if let erasure = history.erasure {
            let time = erasure.at ?? "an unknown time"
            print("opt-outs and consents from before the erasure of \(time) may be gone")
        }
        if let time = history.expiredBefore {
            print("retention may have deleted entries that ended before \(Table.time(time))")
        }
        if history.lines.contains(where: { $0.source == "import" }) {
            print(
                "An imported suppression may show the date from its file. It took effect when "
                    + "the file was imported."
            )
        }
        if history.isTruncated { print("the history has reached its limit, and may lack changes") }
        if let since = history.wholeSince {
            print("The history is complete since \(Table.time(since)).")
        }
    }

    /// Prints the changes.
    static func write(_ history: PersonHistory, isAccessReport: Bool = false) {
        var table: Table = Table(["Time", "Event", "Mail", "Reason", "Source", "State", "Nodes"])
        for line in history.lines { add(line, to: &table, isAccessReport: isAccessReport) }
        table.write()
    }

    private static func add(_ line: HistoryLine, to table: inout Table, isAccessReport: Bool) {
        let place = "\(line.stream ?? "?"):\(line.topic ?? "?")"
        let time = line.at ?? "at an unknown time"
        let nodes = "on " + line.nodes.joined(separator: ",")
        // A last column, so that the others keep their places.
        let notes: [String] =
            line.authors + (line.domain.map { ["domain \($0)"] } ?? [])
            + line.exceptions.map { "except \($0.stream ?? "?"):\($0.topic ?? "?")" }
        let labels: [String] =
            [
                ("status", line.bounceStatus), ("tag", line.tag), ("provider", line.provider),
                ("written", line.written),
            ]
            .compactMap { name, value in value.map { "\(name) \(Terminal.column($0))" } }
            .filter { $0 != "provider other" }
        // An access report must be complete in a pipe too.
        let pipedNotes: [String] = isAccessReport ? notes + labels : notes
        let authors = pipedNotes.isEmpty ? "" : "\t" + pipedNotes.joined(separator: ", ")
        func row(_ event: String, state: String, remark: String?, piped: String) {
            let cells: [String] = [
                Table.time(line.at ?? "unknown"), event,
                RecordWords.mail(line.stream, line.topic, reason: line.reason),
                line.reason, line.source ?? "", state, line.nodes.joined(separator: ","),
            ]
            table.add(cells, piped: (isAccessReport ? "\t" : "") + piped)
            var details: [String] = []
            for text in notes + labels {
                details.append(text.hasPrefix("key ") ? "by API \(text)" : text)
            }
            if let remark { details.append(remark) }
            if !details.isEmpty { table.add(remark: details.joined(separator: ", "), piped: nil) }
        }
        if line.isConsent {
            let evidence = line.evidence ?? ""
            let removes: Bool = !["consent", "exception"].contains(line.reason)
            let event: String = removes ? "lifted" : "agreed"
            let words: (event: String, explanation: String)? = RecordWords.withoutRecipient(
                in: evidence
            )
            return row(
                words?.event ?? (removes ? "resubscribed" : "consented"),
                state: "",
                remark: words?.explanation ?? line.evidence.map { "evidence: \($0)" },
                piped: "\(time)\t\(event)\t\(place)\t\(line.reason)\t\(evidence)\t\(nodes)"
                    + authors
            )
        }
        func at(_ time: String) -> String { Terminal.words(Table.time(time), piped: time) }
        let end: String =
            if line.stands {
                line.until.map { "until \(at($0))" } ?? Terminal.words("in effect", piped: "stands")
            } else if let lifted = line.lifted {
                "\(RecordWords.removed) \(at(lifted))"
            } else if !line.isLifted, let until = line.until {
                "\(RecordWords.expired) \(at(until))"
            } else {
                RecordWords.removed
            }
        let source = line.source.map { "by \($0)" } ?? ""
        let feedback: String? = line.feedback.map { "feedback: " + Terminal.column($0) }
        let last: String = authors + (feedback.map { "\t\($0)" } ?? "")
        row(
            "suppressed",
            state: end,
            remark: feedback,
            piped: "\(time)\tsuppressed\t\(place)\t\(line.reason)\t\(source)\t\(end)\t\(nodes)"
                + last
        )
    }
}

/// Every node of a cluster, each on a connection that stays.
final class EveryNode {
    private var clients: [(address: String, client: QuellClient)] = []
    /// Who was not reached; asked no more, as each question would wait for it.
    private(set) var unreached: [String] = []
    private var last: Failure?

    init(_ doors: Endpoints) throws(Failure) {
        for address in doors.addresses {
            do throws(ClientError) {
                clients.append((address, try QuellClient(address: address, key: doors.key)))
            } catch { throw Failure(error) }
        }
    }

    /// What those who answer know together.
    func history(of address: String, isDomain: Bool = false) throws(Failure) -> PersonHistory {
        var history = PersonHistory()
        try each { client throws(ClientError) in
            history.join(try client.history(address: address, isDomain: isDomain))
        }
        return history
    }

    /// Asks one after the other; fails when none answers.
    func each(_ ask: (QuellClient) throws(ClientError) -> Void) throws(Failure) {
        for (node, client) in clients where !unreached.contains(node) {
            do throws(ClientError) {
                try ask(client)
            } catch {
                let failure = Failure(error, from: client)
                // A cache node saw no change, so nothing of it is missing.
                if failure.errorCode == .cacheNode {
                    clients.removeAll { $0.address == node }
                    last = failure
                    continue
                }
                guard failure.code == .unreachable else { throw failure }
                unreached.append(node)
                last = failure
            }
        }
        if unreached.count == clients.count, let last { throw last }
    }
}
