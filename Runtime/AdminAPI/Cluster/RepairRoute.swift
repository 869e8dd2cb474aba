// `POST /v1/repair`: compare with every peer, or with one, and mend unless it is a dry run.
//
//     {"peer":"n2","dry_run":true,"deep":true}     all optional; no body: all peers, and mend
//     200 {"equal","verdict","peers":[{"peer","differences","in_flight","pushed","pulled",
//          "bytes_sent","bytes_received","bytes_floor","ratio","round_trips","seconds"}]}
//
// `verdict` is what the run found: clean, differs or unknown. `equal` is what holds after it.
//
// In a deep one every node first verifies all its marks: "deep":{"marks_damaged","memory_equal"}
// has the sum beside "peers", and each peer's own part in its row. "damaged":true is added if this
// node is still damaged afterwards.
//
// The answer comes when the last peer is done. A peer that could not be compared with has one
// member more, "failure", which says why. `GET /v1/repair` says how far the running one is.

import Cluster
import NodeAPI
import Servers
import Storage
import Suppression
package import Wire

extension AdminService {
    func repairProgress(into answer: inout HTTPAnswer) {
        answer.json { json in
            json.beginObject()
            json.field("running", !repairs.orders.isEmpty)
            json.field("peer", repairs.orders.first?.current?.name)
            json.field("found", repairs.progress.found)
            json.field("settled", repairs.progress.settled)
            json.endObject()
        }
    }

    func repair(_ call: Call, _ exchange: Exchange) throws -> Disposition {
        let wish = try RepairWish(call)
        var peers: [KnownPeer] = cluster.repairPeers
        if let name = wish.peer {
            peers = peers.filter { $0.name == name }
            guard !peers.isEmpty else {
                throw Refused(.notFound, "This node knows no peer \"\(name)\".")
            }
        }
        let order = RepairOrder(
            exchange: exchange,
            isDry: wish.isDry,
            isDeep: wish.isDeep,
            waiting: peers,
            all: peers
        )
        guard repairs.begin(order) else {
            throw Refused(.unavailable, "Other repairs are already waiting; try again in a moment.")
        }
        return .later
    }
}

/// What the body asks for.
private struct RepairWish {
    var peer: String?
    var isDry = false
    var isDeep = false

    init(_ call: Call) throws {
        guard !call.body.isEmpty else { return }
        let json = try call.json()
        guard json.members != nil else {
            throw Refused(
                .badRequest,
                "The body must be a JSON object; omit it to repair everything."
            )
        }
        peer = try json.optional("peer")
        isDry = try json.flag("dry_run")
        isDeep = try json.flag("deep")
    }
}

extension RepairOrder {
    /// What the run found, whether or not it was repaired.
    fileprivate func verdict(isDamaged: Bool) -> String {
        if reports.contains(where: { $0.report.failure != nil }) { return "unknown" }
        let tables: [HistoryComparison] = reports.flatMap { $0.report.tables }
        if tables.contains(where: { $0.differences > 0 }) { return "differs" }
        let audit = deep?.total
        let isWell = !isDamaged && audit.map { $0.isEqual && $0.damagedCount == 0 } ?? true
        let isClean = reports.allSatisfy { $0.report.isEqual && $0.report.differences == 0 }
        return isWell && isClean ? "clean" : "differs"
    }
}

extension HTTPAnswer {
    /// Section 10.5's shape.
    package mutating func repaired(_ order: RepairOrder, among peers: [KnownPeer], isDamaged: Bool)
    {
        var order = order
        for at in order.reports.indices where order.reports[at].report.failure == nil {
            guard order.deep?.silent.contains(order.reports[at].report.peer) == true else {
                continue
            }
            order.reports[at].report.failure = .silent
        }
        json { json in
            json.beginObject()
            json.field(
                "equal",
                order.reports.allSatisfy { $0.report.isEqual && $0.report.failure == nil }
            )
            json.field("verdict", order.verdict(isDamaged: isDamaged))
            if isDamaged { json.field("damaged", true) }
            json.key("peers")
            json.beginArray()
            for (name, report) in order.reports {
                let missing = report.missing.map { id in
                    peers.first { $0.node == id }?.name ?? "another node"
                }
                let audit = order.deep?.peers[report.peer]
                json.report(report, of: name, missing: missing, audit: audit)
            }
            json.endArray()
            if let deep = order.deep { json.deep(deep.total) }
            json.endObject()
        }
    }
}

extension JSONWriter {
    fileprivate mutating func deep(_ audit: Audit) {
        key("deep")
        beginObject()
        field("marks_damaged", audit.damagedCount)
        field("memory_equal", audit.isEqual)
        endObject()
    }

    private mutating func table(_ name: StaticString, _ comparison: HistoryComparison) {
        key(name)
        beginObject()
        field("differences", Int(clamping: comparison.differences))
        field("conflicts", Int(clamping: comparison.here.conflicts))
        field("pushed", Int(clamping: comparison.pushed))
        field("pulled", Int(clamping: comparison.pulled))
        endObject()
    }

    fileprivate mutating func report(
        _ report: RepairReport,
        of name: String,
        missing: [String],
        audit: Audit?
    ) {
        beginObject()
        field("peer", name)
        field("differences", Int(clamping: report.differences))
        if let inFlight = report.inFlight { field("in_flight", Int(clamping: inFlight)) }
        field("pushed", Int(clamping: report.pushed))
        field("pulled", Int(clamping: report.pulled))
        field("bytes_sent", Int(clamping: report.bytesSent))
        field("bytes_received", Int(clamping: report.bytesReceived))
        field("bytes_floor", Int(clamping: report.floorBytes))
        key("ratio")
        if report.differences > 0, report.floorBytes > 0 {
            number(
                Double(report.bytesSent + report.bytesReceived) / Double(report.floorBytes)
            )
        } else {
            null()
        }
        field("round_trips", Int(clamping: report.roundTrips))
        key("seconds")
        number(Double(report.nanoseconds / 1_000) / 1_000_000)
        if let history = report.history { table("history", history) }
        if let settings = report.settings { table("settings", settings) }
        if report.artifactsCount > 0 { field("artifacts_missing", report.artifactsCount) }
        if let audit { deep(audit) }
        if report.isDoubted { field("untrusted", true) }
        if let failure = report.failure {
            let lacked = ": it lacked the writes of \(missing.joined(separator: ", "))"
            field("failure", failure.word + (missing.isEmpty ? "" : lacked))
        }
        endObject()
    }
}
