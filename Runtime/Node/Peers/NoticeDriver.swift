// Exchanges what only operators look at: the last use of API keys, and each node's profile.
//
// A node passes on every use that is later than the one it knew, so a use reaches all nodes,
// including cache nodes, at the cost of one entry per key, connection and minute. A connection
// that is new, or had no room for a notice, gets everything. A node without settings sends nothing.

import AdminAPI
import Cluster
import Foundation
import NodeCatalog
import NodeConfig
import Servers
import Storage
import Suppression
import Synchronization

/// The result of a look at the disks, which a thread of its own takes because it may block.
private final class DiskFinding: Sendable {
    let hasBackupsOnDataDisk: Atomic<Bool> = Atomic(false)
}

/// Sends and receives the notices of one node.
final class NoticeDriver {
    private unowned let node: NodeLoop
    let cacheLogs: CacheLogDriver
    let reports: FleetDriver
    let traffic: FleetTraffic
    private let disks: DiskFinding = DiskFinding()
    /// The minute of each key's last use, including keys that this node has yet to receive.
    private var minutes: [UInt64: UInt32] = [:]
    /// The entries that changed since the last round.
    private var news: [UInt64: UInt32] = [:]
    private var keysCount: Int = 0
    private var isStored: Bool = true
    private var informed: Set<PeerLinkID> = []
    private var sentProfiles: [PeerLinkID: NodeProfile] = [:]
    private var profiles: [PeerLinkID: NodeProfile] = [:]
    /// What each connection was last told about the edge: cache nodes, or the full nodes.
    private var sentEdges: [PeerLinkID: PeerNotice] = [:]
    private var caches: [PeerLinkID: [CacheReport]] = [:]
    /// The hashes of finished purges that each connection has received and reported.
    private var sentPurges: [PeerLinkID: UInt64] = [:]
    private var purges: [PeerLinkID: UInt64] = [:]
    private var wasReady: Bool = false
    private var nextRoundNanos: UInt64 = 0
    private var nextStoreNanos: UInt64 = 0

    init(on node: NodeLoop) {
        self.node = node
        cacheLogs = CacheLogDriver(on: node)
        reports = FleetDriver(on: node)
        traffic = FleetTraffic(on: node)
        if let stored = node.identity.keyUses,
            case .keyUses(let uses)? = try? PeerNotice(decoding: stored.span)
        {
            minutes = uses.filter { $0.value <= latestMinute }
        }
        guard !node.config.backupFolder.isEmpty else { return }
        Thread { [config = node.config, disks] in
            disks.hasBackupsOnDataDisk.store(config.hasBackupsOnDataDisk(), ordering: .relaxed)
        }.start()
    }

    /// A use after this minute comes from a wrong clock, and would hide all real ones.
    private var latestMinute: UInt32 { KeyMeter.minute(of: node.now()) + Limits.keyUseSkewMinutes }

    /// Takes a peer's notice; one that cannot be read is ignored, like one that was lost.
    func received(_ frame: Span<UInt8>, over link: PeerLinkID) {
        take(try? PeerNotice(decoding: frame), over: link)
    }

    /// Handles a notice; a site's must have passed `SiteRights`.
    func take(_ notice: PeerNotice?, over link: PeerLinkID) {
        switch notice {
        case .keyUses(let uses)?:
            let latest: UInt32 = latestMinute
            for (key, minute) in uses where minute <= latest {
                let hasRoom: Bool = minutes.count < keysCount + Limits.keyUsesCount
                if hasRoom || minutes[key] != nil { note(key, usedIn: minute) }
            }
        case .profile(let profile)?: profiles[link] = profile
        case .wantLog(let number, let name)?:
            cacheLogs.send(logOf: name, number: number, over: link)
        case .log(let number, let entries)?: cacheLogs.received(entries, number: number, over: link)
        case .caches(let reports)?:
            caches[link] = reports
            passOn(reports)
        case .fullNodes(let addresses)?: node.holders?.learn(addresses)
        case .purged(let hash)?: purges[link] = hash
        case .fleet(let update)?: reports.received(update, over: link)
        case .shadow(let report, let isRelayed)?:
            reports.shadows.received(report, isRelayed: isRelayed)
        case .traffic(let report)?: traffic.received(report)
        case .wantNodeLog(let number, let name, let id)?:
            cacheLogs.relay(logOf: name, on: id, number: number, over: link)
        case nil: break
        }
    }

    /// The cache nodes of the other members.
    var relayedCaches: [CacheReport] { caches.values.flatMap { $0 } }

    private func passOn(_ reports: [CacheReport]) {
        for report in reports where !report.trials.isEmpty {
            node.deploys.step(.reported(cache: report.node, report.trials))
        }
    }

    /// The notices about the edge for members and for cache nodes; nil on a cache node.
    private var edgeNotices: (members: PeerNotice, caches: PeerNotice)? {
        guard !node.config.isCache else { return nil }
        guard node.hasGuests else { return (.caches([]), .fullNodes([:])) }
        var addresses: [NodeID: String] = [:]
        for row in node.memberRows where !row.state.isGone && row.record.facts.holds == .all {
            addresses[row.record.node] = row.record.facts.address
        }
        return (.caches(node.guests.relayedReports), .fullNodes(addresses))
    }

    /// The latest health report that came over a connection.
    func health(over link: PeerLinkID) -> HealthReport? { profiles[link]?.health }

    /// Makes the next tick send this node's report, without waiting for the next round.
    func reportSoon() { nextRoundNanos = 0 }

    /// Once a tick; `server` has the connections to members, or to a cache node's upstream nodes.
    func tick(now: UInt64, over server: PeerServer?) {
        cacheLogs.tick(now: node.now().running)
        reports.tick()
        guard now >= nextRoundNanos || node.isReady != wasReady else { return }
        wasReady = node.isReady
        nextRoundNanos = now + Limits.noticeRoundNanos
        readMeters()
        var profile: NodeProfile = node.config.profile
        profile.hasBackupsOnDataDisk = disks.hasBackupsOnDataDisk.load(ordering: .relaxed)
        let links: [PeerLinkState] = server?.links ?? []
        // Sites report, but receive none of these notices.
        let reporting: [PeerLinkState] = links + (node.peers.siteServer?.links ?? [])
        let ids: Set<PeerLinkID> = Set(reporting.map(\.id))
        informed.formIntersection(ids)
        profiles = profiles.filter { ids.contains($0.key) }
        for link in reporting where !link.peer.holdsAll {
            profile.limitations.formUnion(profiles[link.id]?.limitations ?? [])
        }
        node.adminService.profiles = [profile] + profiles.values.sorted { $0.name < $1.name }
        sentProfiles = sentProfiles.filter { ids.contains($0.key) }
        sentEdges = sentEdges.filter { ids.contains($0.key) }
        caches = caches.filter { ids.contains($0.key) }
        exchangePurges(over: links, server)
        reports.round(over: reporting)
        // Again, because a report can arrive before the activation that it is about.
        passOn(relayedCaches)
        guard node.catalog.clusterID != 0, let server else { return }
        traffic.round(now: now, over: server)
        let edges: (members: PeerNotice, caches: PeerNotice)? = edgeNotices
        var forCaches: NodeProfile = profile
        if !links.isEmpty {
            profile.health = node.healthWatch.ownReport
            if links.contains(where: { !$0.peer.holdsAll }) { forCaches.health = node.health }
        }
        let changes: [[UInt8]] = frames(of: news)
        news = [:]
        var everything: [[UInt8]]?
        for link in links where !link.peer.isHandingOver {
            var owed: [[UInt8]] = changes
            if informed.insert(link.id).inserted {
                owed = everything ?? frames(of: minutes)
                everything = owed
            }
            let current: NodeProfile = link.peer.holdsAll ? profile : forCaches
            if sentProfiles.updateValue(current, forKey: link.id) != current {
                owed.insert(PeerNotice.profile(current).encoded, at: 0)
            }
            if let edge: PeerNotice = link.peer.holdsAll ? edges?.members : edges?.caches,
                sentEdges.updateValue(edge, forKey: link.id) ?? .caches([]) != edge
            {
                owed.append(edge.encoded)
            }
            for frame in owed where !(server.hasRoom(link.id) && server.send(link.id, frame.span)) {
                informed.remove(link.id)
                sentProfiles[link.id] = nil
                sentEdges[link.id] = .keyUses([:])  // differs from every notice about the edge
            }
        }
        if now >= nextStoreNanos, !isStored {
            nextStoreNanos = now + Limits.keyUseStoreNanos
            store()
        }
    }

    /// Tells the other members whether this node has finished purging, and passes on their reports.
    private func exchangePurges(over links: [PeerLinkState], _ server: PeerServer?) {
        guard !node.catalog.purged.isEmpty, !node.config.isCache, let server else { return }
        let own: UInt64 = node.finishedPurgesHash
        let frame: [UInt8] = PeerNotice.purged(own).encoded
        var reports: [NodeID: UInt64] = [:]
        for link in links where link.peer.holdsAll && !link.peer.isHandingOver {
            reports[link.peer.node] = purges[link.id]
            guard sentPurges[link.id] != own, server.hasRoom(link.id),
                server.send(link.id, frame.span)
            else { continue }
            sentPurges[link.id] = own
        }
        let ids: Set<PeerLinkID> = Set(links.map(\.id))
        sentPurges = sentPurges.filter { ids.contains($0.key) }
        purges = purges.filter { ids.contains($0.key) }
        node.adminService.finishedPurges = reports
    }

    /// Stores the latest uses before the node exits.
    func close() {
        readMeters()
        if !isStored { store() }
    }

    /// Makes the table and the meters agree on the later time.
    private func readMeters() {
        keysCount = 0
        node.catalog.forEachMeter { key, meter in
            keysCount += 1
            note(key, usedIn: meter.lastMinute)
            meter.noteUse(inMinute: minutes[key] ?? 0)
        }
    }

    private func note(_ key: UInt64, usedIn minute: UInt32) {
        guard minute > minutes[key] ?? 0 else { return }
        minutes[key] = minute
        news[key] = minute
        isStored = false
    }

    private func store() {
        isStored = true
        if !node.config.isCache { node.store.keep(keyUses: PeerNotice.keyUses(minutes).encoded) }
    }

    private func frames(of uses: [UInt64: UInt32]) -> [[UInt8]] {
        let all: [(UInt64, UInt32)] = uses.map { ($0.key, $0.value) }
        return stride(from: 0, to: all.count, by: Limits.keyUsesCount).map { start in
            let part = Dictionary(uniqueKeysWithValues: all[start...].prefix(Limits.keyUsesCount))
            return PeerNotice.keyUses(part).encoded
        }
    }
}
