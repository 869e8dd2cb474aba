// Exchanges request counts, so that each member's Traffic page covers the whole fleet.
//
// The counts take the same two hops as the reports about functions (Fleet.swift), and travel only
// when they have changed or a connection is new. A node's first report is only a baseline, because
// its requests may be hours old.

import AdminAPI
import Cluster
import NodeConfig
import Servers
import Suppression

extension Limits {
    /// Nanoseconds between two reports of a busy node; the charts have one bar for each minute.
    fileprivate static let trafficReportNanos: UInt64 = 2_000_000_000
    /// The largest sum of other nodes' counts, which leaves room to add this node's own.
    fileprivate static let fleetTrafficCount: UInt64 = 1 << 62
}

/// Sends this node's counts, and adds up those of all others.
final class FleetTraffic {
    private unowned let node: NodeLoop
    private let run: UInt64 = .random(in: .min ... .max)
    /// The latest report of each node, including this one.
    private(set) var reports: [NodeID: TrafficReport] = [:]
    /// The growth of the other nodes' counts since this node started.
    private(set) var others: [TrafficHistory.Series: UInt64] = [:]
    private var sent: [PeerLinkID: [NodeID: TrafficReport]] = [:]
    private var nextNanos: UInt64 = 0

    init(on node: NodeLoop) { self.node = node }

    /// Takes a report; one that has already come through another member adds nothing.
    func received(_ report: TrafficReport) {
        guard node.fleet.entries[report.node] != nil else { return }
        var latest: TrafficReport = report
        if let known: TrafficReport = reports[report.node], known.run == report.run {
            latest.totals = zip(known.totals, report.totals).map(max)
            let growth: [UInt64] = zip(latest.totals, known.totals).map { $0 - $1 }
            for (series, count) in zip(TrafficHistory.Series.allCases, growth) {
                let sum: UInt64 = others[series] ?? 0
                others[series] = sum + min(count, Limits.fleetTrafficCount - sum)
            }
        }
        reports[report.node] = latest
    }

    /// Once in each round of notices, after the reports about functions.
    func round(now: UInt64, over server: PeerServer) {
        let own: NodeID = node.notices.reports.ownID
        if now >= nextNanos {
            nextNanos = now + Limits.trafficReportNanos
            let totals: [TrafficHistory.Series: UInt64] = node.recorder.ownTotals
            reports[own] = TrafficReport(
                node: own,
                run: run,
                format: node.config.release.format,
                totals: TrafficHistory.Series.allCases.map { totals[$0] ?? 0 }
            )
        }
        reports = reports.filter { node.fleet.entries[$0.key] != nil }
        let links: [PeerLinkState] = server.links + (node.peers.siteServer?.links ?? [])
        let caches: Set<NodeID> = Set(links.filter { !$0.peer.holdsAll }.map(\.peer.node))
        let due: [TrafficReport] = (caches + [own]).compactMap { reports[$0] }
        let before: [PeerLinkID: [NodeID: TrafficReport]] = sent
        sent = [:]
        for link in links where link.peer.holdsAll {
            guard link.protocolVersion >= TrafficReport.firstFormat, !link.peer.isHandingOver
            else { continue }
            for report in due {
                let isKnown: Bool = before[link.id]?[report.node] == report
                let frame: [UInt8] = isKnown ? [] : PeerNotice.traffic(report).encoded
                if isKnown || server.hasRoom(link.id) && server.send(link.id, frame.span) {
                    sent[link.id, default: [:]][report.node] = report
                }
            }
        }
    }
}
