// /v1/functions on the admin listener: what serves, how it does, what it has logged, and what
// became of each artifact on each node.

import Cluster
import FunctionHost
import NodeAPI
import NodeCatalog
import NodeConfig
import Servers
import Suppression
import Token
import Wire

extension AdminService {
    /// The other members, without the former ID of a node that has started with an empty disk.
    var presentPeers: [KnownPeer] {
        let all: [KnownPeer] = cluster.knownPeers.filter { !$0.state.isGone }
        let running: Set<String> = Set(all.filter(\.isLinked).map(\.name) + [config.name])
        return all.filter { $0.isLinked || !running.contains($0.name) }
    }

    /// The cache nodes of all members, by name.
    private func allCaches(_ view: FleetView) -> [CacheVersions] {
        guard !config.isCache else { return [] }
        let known: [CacheVersions] = cluster.cacheVersions
        let ids: Set<NodeID> = Set(known.map(\.report.node))
        let others: [CacheVersions] = view.connected.map(\.report)
            .filter { $0.isCache && !ids.contains($0.node) }
            .map { CacheVersions(CacheReport(node: $0.node, name: $0.name), isRelayed: true) }
        return (known + others).sorted { $0.report.name < $1.report.name }
    }

    /// Every function with its counts and its last lines, then every version; of functions that are
    /// not the asker's own, what they are called and which version serves.
    func functions(_ call: Call, for asker: FunctionAsker, into answer: inout HTTPAnswer) {
        let isDebugging: Bool = call.parameter("debug") == Array("true".utf8)
        let runtime = deploys.runtime
        let notices = deploys.machine.notices.filter { isAuthorized(asker, $0.name) }
        let nodes: [KnownPeer] = presentPeers
        cluster.refreshFleet()
        let (view, fleet): (FleetView, Fleet) = (fleetView, cluster.fleet)
        let caches: [CacheVersions] = allCaches(view)
        let machine = deploys.machine
        let activations = catalog.activations.filter { isAuthorized(asker, $0.activation.name) }
            .sorted { $0.activation.name < $1.activation.name }
        // A key learns nothing about the functions of other tenants.
        func isVisible(_ name: String) -> Bool {
            asker.isAdmin || [nil, asker.tenantName].contains(FunctionName(name).tenant)
        }
        let bans = catalog.bans.filter { isVisible($0.name) }
        let (deployers, labels) = (catalog.deployers, deploys.labels)
        let ownName = config.name
        let transfers: [HealthFinding] = monitor.health.findings.filter {
            $0.cause == "function_arriving"
        }
        answer.json { json in
            json.beginObject()
            json.field("node", ownName)
            json.field("engine", runtime.engine)
            json.field("fleet_reports", true)
            json.key("functions")
            json.beginArray()
            for state in runtime.states where isVisible(state.name) {
                let detail: FunctionDetail = isAuthorized(asker, state.name) ? .all : .name
                let kept: [FunctionVersion] = deploys.ready(state.name)
                json.function(state, detail, kept: kept, withDebugLines: isDebugging)
            }
            json.endArray()
            json.key("activations")
            json.beginArray()
            for (activation, generation) in activations {
                write(activation, generation, narrowed(view, to: activation.name), into: &json)
            }
            json.endArray()
            json.key("versions")
            json.beginArray()
            for notice in notices {
                json.beginObject()
                json.field("name", notice.name)
                json.field("digest", hexText(notice.digest.bytes))
                json.field("bytes", Int(notice.bytes))
                json.key("published")
                json.time(millis: notice.publishedMillis)
                if let label = labels[notice.digest] {
                    json.field("version", label.version)
                    json.field("message", label.message)
                    json.key("signed_by")
                    json.beginArray()
                    for deployer in deployers where label.signers.contains(deployer.publicKey) {
                        json.string(deployer.name)
                    }
                    json.endArray()
                }
                json.key("variables")
                json.beginArray()
                for variable in deploys.grants(of: notice.digest)?.deployedVariables ?? [] {
                    json.beginObject()
                    json.field("name", variable.name)
                    json.field("value", variable.value)
                    json.endObject()
                }
                json.endArray()
                let version: Substring = hexText(notice.digest.bytes).prefix(12)
                json.key("transfers")
                json.beginArray()
                for one in transfers where one.problem.contains(version) {
                    json.beginObject()
                    json.field("node", one.node)
                    json.field("text", one.problem)
                    json.endObject()
                }
                json.endArray()
                json.key("nodes")
                json.beginArray()
                let trial = catalog.activation(of: notice.name)?.activation.trial
                let word = trial?.digest == notice.digest ? trial?.kind.word : nil
                func role(in region: String?) -> String? {
                    guard let word, let region else { return word ?? "active" }
                    return trial?.covers(region) == true ? word : nil
                }
                json.place(ownName, notice, machine.runs(notice.name), role(in: config.region))
                for node in nodes {
                    let told = machine.notice(of: notice.digest, by: node.node)
                    let region: String? = fleet.entries[node.node]?.report.region
                    json.place(node.name, told, isLinked: node.isLinked, role(in: region))
                }
                json.endArray()
                json.key("caches")
                json.beginArray()
                for cache in caches
                where catalog.deploys(
                    to: cache.report.node,
                    version: notice.digest,
                    in: deploys.machine
                ) {
                    let (name, id): (String, UInt64) = (cache.report.name, cache.report.node.raw)
                    let report: NodeReport? = fleet.entries[cache.report.node]?.report
                    var told = cache.report.versions.first { $0.digest == notice.digest }
                    if cache.isRelayed { told = report?.state(of: notice) ?? told }
                    if told == nil, cache.isRelayed, report == nil { continue }
                    json.place(name, told, isLinked: true, role(in: report?.region), id: id)
                }
                json.endArray()
                json.endObject()
            }
            json.endArray()
            json.key("figures")
            json.beginArray()
            figures(view, for: asker, into: &json)
            json.endArray()
            json.key("banned")
            json.beginArray()
            for ban in bans {
                json.beginObject()
                json.field("name", ban.name)
                json.field("digest", hexText(ban.digest.bytes))
                json.endObject()
            }
            json.endArray()
            json.endObject()
        }
    }
}

extension JSONWriter {
    /// This node's part of a version.
    fileprivate mutating func place(
        _ name: String,
        _ notice: ArtifactNotice,
        _ running: RunningVersion?,
        _ word: String?
    ) {
        var notice = notice
        let isServing = running?.digest == notice.digest || running?.trial == notice.digest
        notice.generation = isServing ? running?.generation ?? 0 : 0
        place(name, notice, isLinked: true, word)
    }

    /// A node's part of a version, as it told it.
    ///
    /// - Parameters:
    ///   - word: for one that answers or is compared; nil outside a canary's region.
    ///   - id: of a cache node, since several may have one name.
    fileprivate mutating func place(
        _ name: String,
        _ notice: ArtifactNotice?,
        isLinked: Bool,
        _ word: String?,
        id: UInt64? = nil
    ) {
        beginObject()
        field("name", name)
        if let id { field("id", hexText(id)) }
        let isActive = notice.map { $0.generation > 0 } ?? false
        field(
            "state",
            !isLinked ? "unreachable" : isActive ? word ?? "canary" : notice?.state.word ?? "absent"
        )
        field("generation", Int(notice?.generation ?? 0))
        if word == nil { field("excluded", true) }
        if case .failed(let why) = notice?.state { field("why", why) }
        endObject()
    }
}

extension NodeReport {
    /// A version as this node has it; nil unless it is loaded.
    fileprivate func state(of version: ArtifactNotice) -> ArtifactNotice? {
        guard loaded.contains(version.digest.head) else { return nil }
        let running: RunningVersion? = functions[version.name]?.running
        let isServing: Bool = [running?.digest, running?.trial].contains(version.digest)
        var notice: ArtifactNotice = version
        (notice.state, notice.generation) = (.ready, isServing ? running?.generation ?? 0 : 0)
        return notice
    }
}

/// How much is said of a function.
enum FunctionDetail {
    /// What it is called, and which version serves.
    case name
    /// The same, and what is wrong.
    case state
    /// The same, with counts, log and faults.
    case all
}

extension JSONWriter {
    /// Section 10.5's element of `functions`; `error` only where there is one.
    ///
    /// A module that the configuration put there counts as deployed, with generation 0: nobody has
    /// activated it over the cluster.
    ///
    /// - Parameter kept: versions whose lines and faults are told as well: one that was taken back
    ///   is the one that its author asks about.
    mutating func function(
        _ state: FunctionState,
        _ detail: FunctionDetail = .state,
        kept: [FunctionVersion] = [],
        withDebugLines: Bool = false
    ) {
        beginObject()
        field("name", state.name)
        field(
            "digest",
            state.version?.digest ?? (state.isMissing ? "" : "built-in:\(Version.number)")
        )
        field("generation", Int(clamping: state.generation))
        field("source", state.version == nil && !state.isMissing ? "built-in" : "deployed")
        if state.isRule, state.name != FunctionSpec.check.name { field("named_rule", true) }
        let problem = state.problem ?? state.version?.tally.lastFailure?.word
        if detail != .name, let problem {
            field("error", problem)
        }
        if detail == .all, let version = state.version {
            key("routes")
            beginArray()
            for route in version.grants.routes { string(route.pattern) }
            endArray()
            if let image = version.imageDigest { field("image", image) }
            field("calls", version.tally.calls)
            serverErrors(version.tally.counts)
            field("overruled", version.tally.overruled)
            key("failures")
            beginObject()
            for failure in CallFailure.allCases {
                key(failure.word)
                integer(version.tally.failures(failure))
            }
            endObject()
            key("log")
            beginArray()
            for line in version.log.lines { string(line.text) }
            endArray()
        }
        var versions = [state.version, state.trial?.version, state.lastGood].compactMap { $0 }
        let asked = Set(versions.map(\.digest))
        versions += kept.filter { !asked.contains($0.digest) }
        if detail == .all, !versions.isEmpty {
            linesAndFaults(versions.flatMap { $0.lineEntries + $0.failureEntries })
            if withDebugLines { lines("debug_lines", versions.flatMap(\.debugEntries)) }
        }
        endObject()
    }
}
