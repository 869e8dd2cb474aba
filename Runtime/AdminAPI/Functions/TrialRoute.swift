// Versions on trial, on the admin listener: begin, widen, end, promote, and what nodes have seen.
//
//     POST /v1/functions/canary    {"name","percent","digest"?,"region"?,"watched"?}
//                                  -> {"name","digest","generation","trial"}
//     POST /v1/functions/shadow    the same; 0 percent ends a trial
//     POST /v1/functions/promote   {"name","force"?} -> what is on trial serves
//
// Without `digest` it is about the version that is on trial already.

import Cluster
import FunctionHost
import FunctionKit
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    /// Puts a version on trial, changes its share, or ends the trial.
    func tryFunction(
        _ call: Call,
        _ kind: Trial.Kind,
        by asker: FunctionAsker,
        _ exchange: Exchange
    ) throws -> Disposition {
        let body = try call.json()
        let name = try body.required("name")
        try authorize(asker, name)
        guard let percent = body["percent"]?.integer, (0...100).contains(percent) else {
            throw Refused(.badRequest, "`percent` must be a number from 0 to 100.")
        }
        let now = catalog.activation(of: name)?.activation
        guard percent > 0 else {
            guard now?.trial != nil else { throw noTrial(name) }
            return try propose(name, .endTrial, by: asker, exchange)
        }
        // Without an active version, a rule allows everything, as the built-in check does.
        let isRule: Bool = deploys.ready(name).first?.spec.kind == .check
        guard now?.digest != nil || deploys.isBuiltIn(name) || isRule else {
            throw Refused(
                .conflict,
                "No version of \(name) is active yet, and a \(kind.word) runs beside one; deploy "
                    + "the first version without --\(kind.word)."
            )
        }
        let digest: ArtifactDigest
        if let text = try body.optional("digest") {
            digest = try published(name, text)
        } else {
            guard let trial = now?.trial else { throw noTrial(name) }
            digest = trial.digest
        }
        guard digest != now?.digest else {
            throw Refused(.conflict, "This version of \(name) is already active.")
        }
        let both: [String] = [digest, now?.digest].compactMap { $0.map { hexText($0.bytes) } }
        let versions: [FunctionVersion] = deploys.ready(name).filter { both.contains($0.digest) }
        if versions.contains(where: { $0.spec.kind == .forward }) {
            throw Refused(
                .conflict,
                "A function of kind forward runs in `quell forward`, and cannot have a "
                    + "\(kind.word); deploy it without --\(kind.word)."
            )
        }
        guard var trial = Trial(kind, percent: Int(percent), digest) else { throw noTrial(name) }
        // A change of the percentage must not spread a canary to other regions.
        if kind == .canary, let same = now?.trial, same.digest == digest {
            (trial.region, trial.isWatched) = (same.region, same.isWatched)
        }
        try limit(&trial, of: name, as: body)
        return try propose(name, .test(trial), by: asker, exchange)
    }

    /// Applies a request's `region` and `watched`.
    private func limit(_ trial: inout Trial, of name: String, as body: JSONValue) throws {
        let (region, isWatched): (String?, Bool) = (
            try body.optional("region"), try body.flag("watched")
        )
        guard region != nil || isWatched else { return }
        guard trial.kind == .canary else {
            throw Refused(.conflict, "Only a canary can have `region` or `watched`.")
        }
        if isWatched, catalog.functionGrants[name] != nil {
            throw Refused(
                .conflict,
                "\(name) has a grant, and the platform's events reach no canary."
            )
        }
        if isWatched { trial.isWatched = true }
        if let region { trial.region = region == "*" ? nil : region }
        let nodes: [Fleet.Entry] = narrowed(fleetView, to: name).connected
        guard nodes.contains(where: { trial.covers($0.report.region) }) else {
            throw Refused(
                .conflict,
                "No connected node is in that region; see `quell members --caches` and "
                    + "`quell members --json`."
            )
        }
    }

    /// Lets what is on trial serve.
    func promoteFunction(
        _ call: Call,
        by asker: FunctionAsker,
        _ exchange: Exchange
    ) throws -> Disposition {
        let body: JSONValue = try call.json()
        let name = try body.required("name")
        let asker: FunctionAsker = try authorize(asker, name, options: body)
        cluster.refreshFleet()
        let isForced: Bool = try body.flag("force")
        let isStrict: Bool = try body.requiresSecrets()
        guard let trial = catalog.activation(of: name)?.activation.trial else {
            throw noTrial(name)
        }
        let proposal: RolloutRequest = .promote(trial.digest, isForced: isForced)
        return try propose(name, proposal, requiresSecrets: isStrict, by: asker, exchange)
    }

    private func noTrial(_ name: String) -> Refused {
        Refused(.notFound, "\(name) has no canary or shadow version; see `quell fn status`.")
    }

    /// An activation as `fn status` shows it: what serves, what is tried, who said what of it.
    func write(
        _ activation: Activation,
        _ generation: UInt64,
        _ view: FleetView,
        into json: inout JSONWriter
    ) {
        json.beginObject()
        json.field("name", activation.name)
        json.field("generation", generation)
        json.field("digest", activation.digest.map { hexText($0.bytes) })
        json.field("previous", activation.previous.map { hexText($0.bytes) })
        if let trial = activation.trial { json.trial(trial) }
        if let grant = catalog.functionGrants[activation.name] {
            json.field("granted", hexText(grant.digest.bytes))
        }
        progress(of: activation, generation, view, into: &json)
        if let revert = activation.revert {
            json.key("reverted")
            json.beginObject()
            json.field("digest", hexText(revert.digest.bytes))
            json.key("votes")
            json.beginArray()
            for vote in revert.votes {
                json.beginObject()
                json.field("node", cluster.name(of: vote.voter))
                json.field("cause", FaultVote.word(for: vote.cause))
                json.field("failed", vote.failed)
                json.field("calls", vote.calls)
                json.endObject()
            }
            json.endArray()
            json.endObject()
        }
        json.key("reports")
        json.beginArray()
        let present: Set<NodeID> = Set(presentPeers.map(\.node) + [cluster.origin.node])
        let caches: [CacheReport] = cluster.cacheVersions.map(\.report)
        for case let digest? in [activation.digest, activation.trial?.digest] {
            var rows: [(name: String, node: NodeID, report: TrialReport)] = []
            for (node, report) in deploys.machine.reports(of: activation.name, digest) {
                if present.contains(node) {
                    rows.append((cluster.name(of: node), node, report))
                } else if let cache = caches.first(where: { $0.node == node }) {
                    rows.append((cache.name + " (cache)", node, report))
                } else if report.isBroken || report.loosened > 0 {
                    // It still counts against the version.
                    rows.append((cluster.name(of: node) + " (former)", node, report))
                }
            }
            for row in rows.sorted(by: { $0.name < $1.name }) {
                let told: FunctionReport? = cluster.fleet.entries[row.node]?.report.functions[
                    activation.name
                ]
                let counts: CallCounts? = digest == activation.digest ? told?.active : told?.trial
                write(
                    row.report,
                    told?.running.generation == generation ? counts : nil,
                    of: row.name,
                    into: &json
                )
            }
        }
        json.endArray()
        json.endObject()
    }

    private func write(
        _ report: TrialReport,
        _ counts: CallCounts?,
        of node: String,
        into json: inout JSONWriter
    ) {
        json.beginObject()
        json.field("node", node)
        json.field("digest", hexText(report.digest.bytes))
        json.field("broken", report.isBroken)
        json.field("cause", FaultVote.word(for: report.cause))
        json.field("calls", max(report.calls, counts?.calls ?? 0))
        json.field("failed", report.failed)
        if let counts { json.serverErrors(counts) }
        json.field("compared", report.compared)
        json.field("differing", report.differing)
        json.field("loosened", report.loosened)
        json.endObject()
    }
}

extension JSONWriter {
    /// `"trial":{"kind","percent","digest"}`
    mutating func trial(_ trial: Trial) {
        key("trial")
        beginObject()
        field("kind", trial.kind.word)
        field("percent", Int(trial.percent))
        field("digest", hexText(trial.digest.bytes))
        if let region = trial.region { field("region", region) }
        if trial.isWatched { field("watched", true) }
        endObject()
    }
}
