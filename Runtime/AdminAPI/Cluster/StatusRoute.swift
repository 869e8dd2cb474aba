// GET /readyz, /v1/members and /v1/status: what this node reports about itself and its peers.

import Cluster
import FunctionHost
import NodeAPI
import NodeCatalog
import NodeConfig
import Suppression
package import Wire

extension AdminService {
    func ready(_ call: Call, into answer: inout HTTPAnswer) {
        guard call.parameter("for") != Array("stop".utf8) else {
            let stop: StopAnswer = monitor.askToStop()
            return answer.mayStop(stop.mayStop, because: stop.reason)
        }
        let forOptOuts = call.parameter("for") == Array("unsubscribe".utf8)
        var cause: Unready? = monitor.publishedUnready(forOptOuts: forOptOuts)
        if cause == nil, call.parameter("for") == Array("voter".utf8) {
            cause = monitor.unreadyAsVoter
        }
        answer.readiness(cause, clusterID: catalog.clusterID)
    }

    func members(into answer: inout HTTPAnswer) {
        answer.json { json in
            json.beginObject()
            json.key("members")
            json.beginArray()
            for row in cluster.memberRows { json.member(row) }
            json.endArray()
            json.endObject()
        }
    }

    /// Section 10.5's element for this node.
    ///
    /// A tenant's own key does not get the figures that include other tenants' suppressions.
    func status(for tenant: KnownTenant?, into answer: inout HTTPAnswer) {
        let isForTenant: Bool = tenant != nil
        let now = now().bootNanos
        let staleness = monitor.stalenessNanos(now: now)
        let counts: (marks: Int, owed: Int, probations: Int) = monitor.counts()
        let isValid = staleness.map { $0 <= config.stalenessBoundNanos } ?? false
        var health: HealthReport = monitor.health
        if !isForTenant { health.findings += fleetNotes + grantFindings(as: .note) }
        answer.json { json in
            json.beginObject()
            json.field("name", config.name)
            json.field("node_id", hexText(cluster.origin.node.raw))
            json.field("epoch", hexText(cluster.origin.epoch.raw))
            json.field("zone", config.zone)
            json.field("region", config.region)
            json.field("role", monitor.role)
            json.field("holds", config.isCache ? "cache" : "all")
            json.field("ready", monitor.unready == nil)
            json.key("why")
            if let unready = monitor.unready { json.string(unready.words) } else { json.null() }
            if let code = monitor.unready?.code { json.field("why_code", code.rawValue) }
            json.field("cloned", cluster.isCloned)
            json.field("evicted", cluster.isEvicted)
            json.key("lease")
            json.beginObject()
            json.field("valid", isValid)
            json.staleness(staleness)
            json.endObject()
            json.key("marks")
            json.beginObject()
            json.key("count")
            if isForTenant { json.null() } else { json.integer(counts.marks) }
            // Null until the cluster's secret, and with it the key of the hash, is known.
            json.field(
                "digest",
                monitor.digest.map { hexText($0.sum) + hexText(UInt64($0.check)).suffix(4) }
            )
            json.endObject()
            json.field("owed", counts.owed)
            json.key("probations")
            if isForTenant { json.null() } else { json.integer(counts.probations) }
            json.key("backup")
            if let millis = monitor.backupMillis { json.time(millis: millis) } else { json.null() }
            json.key("format")
            json.release(self)
            json.key("joining")
            json.joining(monitor.joining.progress, missing: monitor.joining.missing.count)
            json.key("restored")
            json.era(catalog.eras)
            json.moment("last_damage", isForTenant ? 0 : repairs.record.damageMillis)
            json.field("mended", isForTenant ? 0 : repairs.record.mendedCount)
            json.key("off")
            json.absence(monitor.offlinePeriod)
            json.health(health, isForTenant: isForTenant)
            json.key("peers")
            json.beginArray()
            for peer in cluster.knownPeers {
                json.peer(peer, equalMillis: repairs.record.equalMillis[hexText(peer.node.raw)])
            }
            json.endArray()
            json.key("functions")
            json.beginArray()
            for state in deploys.runtime.states {
                let owner: [UInt8]? = FunctionName(state.name).tenant.map { Array($0.utf8) }
                if !isForTenant || owner == nil || owner == tenant?.name { json.function(state) }
            }
            json.endArray()
            json.endObject()
        }
    }
}

extension JSONWriter {
    /// The causes whose text names no path, and no key or function of any tenant.
    private static let causesForTenants: Set<String> = [
        "node_down", "new_disk", "voters_apart", "voter_change", "tolerance", "joining",
        "not_ready", "local_writes", "backup_old",
    ]

    fileprivate mutating func health(_ report: HealthReport, isForTenant: Bool) {
        key("tolerated_failures")
        if let count: Int = report.toleratedFailures { integer(count) } else { null() }
        let shown: [HealthFinding] = report.findings.filter {
            !isForTenant || JSONWriter.causesForTenants.contains($0.cause)
        }
        // Apart, because a program written for an earlier release takes each finding for a problem.
        findings("findings", shown.filter { $0.kind != .note })
        findings("notes", shown.filter { $0.kind == .note })
    }

    private mutating func findings(_ member: StaticString, _ all: [HealthFinding]) {
        key(member)
        beginArray()
        for finding in all {
            let name: String? = finding.node.isEmpty ? nil : finding.node
            beginObject()
            field("kind", String(describing: finding.kind))
            field("cause", finding.cause)
            field("node", name)
            field("problem", finding.problem)
            field("next", finding.next)
            endObject()
        }
        endArray()
    }

    fileprivate mutating func peer(_ peer: KnownPeer, equalMillis: UInt64?) {
        beginObject()
        field("name", peer.name)
        field("state", peer.state.name)
        roundTrip(peer.roundTripNanos)
        field("behind", peer.behind)
        field("cloned", peer.isCloned)
        moment("last_equal", equalMillis ?? 0)
        endObject()
    }

    fileprivate mutating func member(_ row: MemberRow) {
        let facts = row.record.facts
        beginObject()
        field("name", facts.name)
        field("node_id", hexText(facts.node.raw))
        field("epoch", hexText(facts.origin.epoch.raw))
        field("zone", facts.zone)
        field("region", facts.region)
        field("role", row.role)
        field("holds", facts.holds == .all ? "all" : "cache")
        field("address", facts.address)
        field("state", row.state.name)
        field("incarnation", Int(row.record.incarnation))
        roundTrip(row.roundTripNanos)
        endObject()
    }

    private mutating func roundTrip(_ nanos: UInt64?) {
        key("rtt_ms")
        if let nanos {
            number(Double(nanos / 1_000) / 1_000)
        } else {
            null()
        }
    }

    /// How far a node has come; null when it is through.
    mutating func joining(_ progress: Joining.Progress?, missing: UInt64) {
        guard let progress else { return null() }
        beginObject()
        field("percent", progress.percent)
        field("writes", Int(clamping: progress.held))
        field("of", Int(clamping: progress.of))
        field("bytes", Int(clamping: progress.bytes))
        field("bytes_per_second", Int(clamping: progress.bytesPerSecond))
        field("compared", progress.compared)
        field("missing", Int(clamping: missing))
        endObject()
    }

    /// What a restored cluster may lack; null once that was accepted, and in any other cluster.
    mutating func era(_ eras: Eras) {
        guard eras.closed != nil else { return null() }
        beginObject()
        moment("whole_until", eras.latest?.wholeMillis ?? 0)
        endObject()
    }

    /// From when until when the node was off before this life; null for a restart.
    mutating func absence(_ period: (fromMillis: UInt64, untilMillis: UInt64)?) {
        guard let period else { return null() }
        beginObject()
        moment("from", period.fromMillis)
        moment("until", period.untilMillis)
        endObject()
    }

    /// A moment as text; null for 0, which nobody knows.
    package mutating func moment(_ name: StaticString, _ millis: UInt64) {
        key(name)
        if millis > 0 { string(Timestamp.text(millis: millis)) } else { null() }
    }
}
