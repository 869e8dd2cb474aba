// What the admin routes show of all nodes' reports: GET /v1/members/caches, the figures and results
// in GET /v1/functions, and the notes in GET /v1/status.

import Cluster
import NodeAPI
import NodeCatalog
import NodeConfig
import Suppression
import Wire

/// The fleet at the time of one request.
struct FleetView {
    let connected: [Fleet.Entry]
    let lost: [Fleet.Entry]
    /// Lost cache nodes, and other nodes without a report; the region is nil if it is unknown.
    let unreported: [(name: String, region: String?)]
}

extension AdminService {
    var fleetView: FleetView { view(ofNodes: { _ in true }) }

    /// The same without the sites that do not receive a function, for which no rollout waits.
    func narrowed(_ whole: FleetView, to function: String) -> FleetView {
        guard !catalog.siteKeys.isEmpty else { return whole }
        return view(ofNodes: { catalog.deploys(to: $0, function: function, in: deploys.machine) })
    }

    private func view(ofNodes isIncluded: (NodeID) -> Bool) -> FleetView {
        let fleet: Fleet = cluster.fleet
        let members: [MemberRow] = cluster.memberRows
        var missing: [(name: String, region: String?)] = []
        for peer in presentPeers where !peer.isLinked || fleet.entries[peer.node]?.route == nil {
            let row: MemberRow? = members.first { $0.record.node == peer.node }
            missing.append((peer.name, row?.record.facts.region))
        }
        for cache in cluster.cacheVersions where fleet.entries[cache.report.node] == nil {
            if isIncluded(cache.report.node) { missing.append((cache.report.name, nil)) }
        }
        let lost: [Fleet.Entry] = fleet.lost.filter { isIncluded($0.report.node) }
        for entry in lost { missing.append((entry.report.name, entry.report.region)) }
        let connected: [Fleet.Entry] = fleet.connected.filter { isIncluded($0.report.node) }
        return FleetView(connected: connected, lost: lost, unreported: missing)
    }

    func cacheNodes(into answer: inout HTTPAnswer) {
        let (view, now): (FleetView, Instant) = (fleetView, now())
        let rows: [Fleet.Entry] = (view.lost + view.connected).filter(\.report.isCache)
            .sorted { ($0.report.region, $0.report.name) < ($1.report.region, $1.report.name) }
        answer.json { json in
            json.beginObject()
            json.key("caches")
            json.beginArray()
            for row in rows {
                let report: NodeReport = row.report
                let absent: UInt64? = row.absentNanos(now: now.running).map { $0 / 1_000_000 }
                let state: String = absent != nil ? "lost" : report.isReady ? "ready" : "not_ready"
                let lagging: [String] = catalog.activations.filter {
                    absent == nil && !report.follows($0.activation, generation: $0.generation)
                        && catalog.deploys(
                            to: report.node,
                            function: $0.activation.name,
                            in: deploys.machine
                        )
                }.map(\.activation.name)
                json.beginObject()
                json.field("name", report.name)
                json.field("id", hexText(report.node.raw))
                json.field("region", report.region)
                json.field("zone", report.zone)
                json.field("site", catalog.site(of: report.node)?.key.name)
                json.field("state", state)
                json.moment("lost", absent.map { now.wallMillis - min(now.wallMillis, $0) } ?? 0)
                json.sortedNames("failing", report.functions.filter(\.value.isFailing).map(\.key))
                json.sortedNames("lagging", lagging)
                json.endObject()
            }
            json.endArray()
            json.sortedNames("unreported", view.unreported.dropLast(view.lost.count).map(\.name))
            json.endObject()
        }
    }

    /// The notes about lost cache nodes and failing functions.
    var fleetNotes: [HealthFinding] {
        var failing: [String: [String]] = [:]
        for entry in cluster.fleet.connected {
            for (name, one) in entry.report.functions where one.isFailing {
                failing[name, default: []].append(entry.report.name)
            }
        }
        let functions: [HealthFinding] = failing.sorted { $0.key < $1.key }.map { name, nodes in
            HealthFinding(
                .note,
                "function_failing",
                "function \(name) failed or answered with 5xx in the last ten minutes on "
                    + nodes.joined(separator: ", "),
                next: "see `quell fn status \(name)` and `quell fn logs \(name)`"
            )
        }
        return functions
            + cluster.fleet.lost.map(\.report).map { (report: NodeReport) -> HealthFinding in
                if let site: KnownSiteKey = catalog.site(of: report.node), site.isRevoked {
                    return HealthFinding(
                        .note,
                        "site_revoked",
                        node: report.name,
                        "cache node \(report.name) cannot connect, because the key of its site "
                            + "\(site.key.name) was revoked",
                        next: "stop it, or give it a new key from `quell site-key add`"
                    )
                }
                return HealthFinding(
                    .note,
                    "cache_lost",
                    node: report.name,
                    "cache node \(report.name) in region \(report.region) crashed or is cut off",
                    next: "check that machine; see `quell members --caches`"
                )
            }
    }

    /// Writes the elements of `figures`: the calls of each active version on each node.
    func figures(_ view: FleetView, for asker: FunctionAsker, into json: inout JSONWriter) {
        let names: Set<String> = Set(view.connected.flatMap(\.report.functions.keys))
        let shown: [String] = names.filter { isAuthorized(asker, $0) }.sorted()
        for report in view.connected.map(\.report) {
            for name in shown {
                guard let one = report.functions[name], let digest = one.running.digest else {
                    continue
                }
                json.beginObject()
                json.field("node", report.name)
                json.field("name", name)
                json.field("digest", hexText(digest.bytes))
                json.callCounts(one.total)
                json.field("cache", report.isCache)
                json.field("id", hexText(report.node.raw))
                json.field("region", report.region)
                json.endObject()
            }
        }
    }

    /// Writes which nodes lag or are missing, and the results of a canary or shadow.
    func progress(
        of activation: Activation,
        _ generation: UInt64,
        _ view: FleetView,
        into json: inout JSONWriter
    ) {
        let lagging: [NodeReport] = view.connected.map(\.report)
            .filter { !$0.follows(activation, generation: generation) }
        json.sortedNames("lagging", lagging.map(\.name))
        json.sortedNames("unreported", view.unreported.map(\.name))
        guard let trial = activation.trial else { return }
        if trial.kind == .shadow { comparison(of: activation, generation, view, into: &json) }
        let results: TrialResults = deploys.machine.results(of: activation.name)
        json.key("results")
        json.beginObject()
        json.callCounts(results.trial)
        json.field("verdict", results.verdict.rawValue)
        json.field("summary", results.words)
        if trial.isWatched {
            var missing: [String] = lagging.filter { trial.covers($0.region) }.map(\.name)
            missing += view.unreported.filter { $0.region.map(trial.covers) ?? true }.map(\.name)
            var oldest: UInt64 = 0
            for entry in view.connected where trial.covers(entry.report.region) {
                let age: UInt64 = now().running.nanos(since: entry.heard)
                oldest = max(oldest, age)
                if age > Limits.staleReportNanos { missing.append(entry.report.name) }
            }
            json.sortedNames("missing", Array(Set(missing)))
            json.field("oldest_report_ms", oldest / 1_000_000)
        }
        json.endObject()
    }
}

extension JSONWriter {
    mutating func sortedNames(_ member: StaticString, _ names: [String]) {
        key(member)
        beginArray()
        for name in names.sorted() { string(name) }
        endArray()
    }

    fileprivate mutating func callCounts(_ counts: CallCounts) {
        field("calls", counts.calls)
        field("failed", counts.failed)
        serverErrors(counts)
    }

    mutating func serverErrors(_ counts: CallCounts) {
        field("responses_5xx", counts.serverErrors)
        field("responses_503", counts.unavailable)
    }
}
