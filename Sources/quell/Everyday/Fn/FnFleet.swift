// What the commands print about many nodes: totals, the nodes that need attention, and those whose
// figures are missing.

import Client
import CommandSupport

extension Array {
    /// At a terminal, separates the healthy rows for one summary if they are more than five.
    func summarized(where isHealthy: (Element) -> Bool) -> (summed: [Element], listed: [Element]) {
        guard Terminal.isInteractive, count(where: isHealthy) > 5 else { return ([], self) }
        return (filter(isHealthy), filter { !isHealthy($0) })
    }
}

extension [VersionPlace] {
    /// The rows to print, where one may stand for all nodes in this state.
    func summarized(state: String) -> [VersionPlace] {
        let (summed, listed): (Self, Self) = summarized { $0.state == state }
        guard !summed.isEmpty else { return listed }
        return [VersionPlace(node: "\(summed.count) nodes", state: state, why: nil)] + listed
    }
}

extension TrialRow {
    var regionWords: String { region.map { " in region \($0)" } ?? "" }
}

extension ActivationRow {
    /// Warns if the function's grant belongs to another version than the active one.
    func warnOfLostGrant(active: String?) {
        guard let granted, granted != active else { return }
        note(
            "warning: the active version of \(name) lacks the grant, so the platform's events get "
                + "503: an admin must repeat `quell fn grant add \(name)`"
        )
    }

    /// Warns if the canary or shadow has clearly more errors than the active version.
    func warnOfWorseTrial() {
        guard let trial, let results, results.text("verdict") != "not_worse" else { return }
        note("warning: the \(trial.kind) of \(name) has more errors: \(results.text("summary"))")
    }
}

extension FunctionListing {
    /// Shows the calls of a function's active version on all nodes; a pipe gets only a note.
    func showFigures(of name: String) {
        let rows: [ResponseRow] = figures.filter { $0.text("name") == name }
        func sums(_ some: [ResponseRow]) -> [String] {
            ["calls", "failed", "responses_5xx"].map { field in
                String(some.reduce(Int64(0)) { $0 &+ $1.number(field) })
            }
        }
        let failing: [ResponseRow] = rows.filter {
            $0.number("failed") > 0 || $0.number("responses_5xx") > 0
        }
        let all: [String] = sums(rows)
        if Terminal.isInteractive, all[0] != "0" {
            var table: Table = Table(["Node", "Calls", "Failed", "5xx"])
            table.add(["total of " + Terminal.count(rows.count, "node")] + all)
            for row in failing { table.add([row.text("node")] + sums([row])) }
            print("\nCalls of the active version of \(name), and the nodes with errors:")
            table.write()
        } else if !failing.isEmpty {
            note(
                "note: of \(all[0]) calls of \(name), \(all[2]) got a 5xx response and \(all[1]) "
                    + "failed, on " + failing.map { $0.text("node") }.joined(separator: ", ")
            )
        }
    }

    /// Prints the warnings of `fn status`, for one function or all.
    func noteProblems(of name: String?) {
        let rows: [ActivationRow] = activations.filter { name ?? $0.name == $0.name }
        for row in rows {
            row.warnOfLostGrant(active: row.digest)
            row.warnOfWorseTrial()
            guard row.reports.contains(where: \.isBroken) else { continue }
            note(
                "note: the totals of \(row.name) count calls that a circuit breaker skipped as "
                    + "failed; a row's \"N of M calls failed\" has them only in M"
            )
        }
        if let missing = rows.first?.unreported, !missing.isEmpty {
            note("note: no figures from \(missing.joined(separator: ", "))")
        }
    }
}

extension Members {
    /// `quell members --caches`.
    func listCaches() throws {
        let found: ResponseRow = try target.adminDoors().call { client throws(ClientError) in
            try client.cacheNodes()
        }
        for name in found.texts("unreported") {
            note("note: \(name) does not report, so the list may be incomplete")
        }
        if json { return print(found.json) }
        let hasSites: Bool = found.rows("caches").contains { $0["site"] != nil }
        var table: Table = Table(
            ["Region", "Node", "State", "Zone", "Failing", "Lagging", "Lost at"]
                + (hasSites ? ["Site"] : []),
            empty: "No cache nodes."
        )
        let regions: [String: [ResponseRow]] = Dictionary(grouping: found.rows("caches")) {
            $0.text("region")
        }
        for (region, rows) in regions.sorted(by: { $0.key < $1.key }) {
            let (summed, listed): ([ResponseRow], [ResponseRow]) = rows.summarized {
                $0.text("state") == "ready" && ($0.texts("failing") + $0.texts("lagging")).isEmpty
            }
            let sites: [String: [ResponseRow]] = Dictionary(grouping: summed) { $0.text("site") }
            for (site, same) in sites.sorted(by: { $0.key < $1.key }) {
                let rest: [String] = hasSites ? ["", "", "", "", site] : []
                table.add([region, "\(same.count) nodes", "ready"] + rest)
            }
            for row in listed {
                let cells: [String] = [
                    region, row.text("name"), row.text("state"), row.text("zone"),
                    row.texts("failing").joined(separator: ","),
                    row.texts("lagging").joined(separator: ","),
                    Terminal.words(Table.time(row["lost"]), piped: row.text("lost")),
                ]
                table.add(cells + (hasSites ? [row.text("site")] : []))
            }
        }
        table.write()
    }
}
