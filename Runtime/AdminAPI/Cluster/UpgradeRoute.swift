// `quell upgrade`: which release each member runs, and from when on the newest format is written.
//
//     GET  /v1/upgrade    {"format","runs","finalized","members":[{"name","runs"}],"waiting"}
//     POST /v1/upgrade    {"action":"finalize"} -> 200 {"format"}; 409 says who does not run it yet
//
// A member's release is the highest protocol version in its hello; one that is not linked cannot be
// asked, and is named too. `finalize` sets the register `format`; every node that sees it raises
// the number in both of its files and writes the new layout from then on (DESIGN 15).

import Cluster
import NodeAPI
import NodeCatalog
import NodeConfig
import Servers
import Storage
import Suppression
import Token
import Wire

extension AdminService {
    func finalize(
        _ call: Call,
        by admin: AdminKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        guard try call.json().required("action") == "finalize" else {
            throw Refused(.badRequest, "`action` must be finalize.")
        }
        let format = config.release.format
        let behind = releases.filter { ($0.format ?? 0) < format }.map { row in
            row.format.map { "\(row.name) runs \($0)" } ?? "\(row.name) is not reached"
        }
        guard behind.isEmpty else {
            let who = behind.joined(separator: ", ")
            throw Refused(.conflict, "Not every member runs format \(format): \(who).")
        }
        let caches: [String] = olderCaches
        guard caches.isEmpty else {
            throw Refused(
                .conflict,
                "These cache nodes run an earlier release, and could no longer connect: "
                    + "\(caches.joined(separator: ", ")). Upgrade or stop them first."
            )
        }
        let outdated: [String] = outdatedFunctions.map { "\($0.problem): \($0.next)." }
        guard try call.json().flag("force") || outdated.isEmpty else {
            throw Refused(
                .conflict,
                "Nothing was finalized. \(outdated.joined(separator: " ")) "
                    + "To finalize all the same, pass --force."
            )
        }
        let reply = AdminAnswer.object { $0.field("format", Int(format)) }
        return try set([(.format(format), final: false)], by: admin, exchange, reply)
    }

    /// The names of the cache nodes that run the previous release.
    private var olderCaches: [String] {
        monitor.health.findings.filter { $0.cause == "older_cache" }.map(\.node)
    }

    /// What each connected cache node runs; nil if neither it nor its upstream node has said.
    private var cacheReleases: [(name: String, format: UInt16?)] {
        let older: [String] = olderCaches
        return cluster.fleet.connected.map(\.report).filter(\.isCache).map { report in
            let previous: UInt16? = older.contains(report.name) ? config.release.format - 1 : nil
            return (report.name, monitor.reportedFormat(of: report.node) ?? previous)
        }
    }

    /// What each member runs, this one included; nil for one that is not linked.
    var releases: [(name: String, format: UInt16?)] {
        let linked = cluster.linkedPeers
        let others = cluster.knownPeers.filter { !$0.state.isGone }.map { peer in
            (name: peer.name, format: linked.first { $0.node == peer.node }?.format)
        }
        return [(name: config.name, format: config.release.format)] + others
    }

    func write(
        _ releases: [(name: String, format: UInt16?)],
        into json: inout JSONWriter
    ) {
        json.beginObject()
        json.field("format", Int(monitor.diskFormat))
        json.field("runs", Int(config.release.format))
        json.field("finalized", catalog.finalizedFormat == config.release.format)
        json.releases("members", releases)
        json.releases("caches", cacheReleases)
        json.key("waiting")
        json.beginArray()
        for feature in Feature.all where !catalog.has(feature) {
            json.beginObject()
            json.field("name", feature.name)
            json.field("title", feature.title)
            json.field("format", Int(feature.firstFormat))
            json.endObject()
        }
        json.endArray()
        json.endObject()
    }
}

extension JSONWriter {
    fileprivate mutating func releases(
        _ member: StaticString,
        _ rows: [(name: String, format: UInt16?)]
    ) {
        key(member)
        beginArray()
        for (name, format) in rows {
            beginObject()
            field("name", name)
            key("runs")
            if let format { integer(Int(format)) } else { null() }
            endObject()
        }
        endArray()
    }

    /// What a node runs and writes, and whom it cannot speak with.
    mutating func release(_ service: AdminService) {
        beginObject()
        field("runs", Int(service.config.release.format))
        field("disk", Int(service.monitor.diskFormat))
        key("refused")
        beginArray()
        for (address, theirs) in service.monitor.refusedPeers.sorted(by: { $0.key < $1.key }) {
            beginObject()
            field("address", address)
            field("speaks", theirs.words)
            endObject()
        }
        endArray()
        endObject()
    }
}
