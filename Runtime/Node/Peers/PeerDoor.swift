// The door to the other nodes: frames in, events for the Core; messages of the Core, frames out.
//
//     link up ──► .linked(peer)      frame ──► decode ──► .received(from, message)
//     .send(to, message) ──► joined with its neighbours of the turn ──► encode ──► one write a link
//
// Nothing is decided here. A message for a node that is not linked any more is dropped, and so is
// one for a peer that does not read: the Core says everything again that matters, by held sets and
// pulls (DESIGN 7).

import AdminAPI
import Cluster
import EventLoop
import Glibc
import NodeAPI
import NodeCatalog
import NodeConfig
import Servers
import Storage
import Suppression

/// All links of this node; the node loop's own.
final class PeerDoor: PeerService {
    private final class Linked {
        let id: PeerLinkID
        let identity: PeerIdentity
        /// The protocol that both ends speak.
        let version: UInt16
        /// Writes said last in this turn, to leave in one frame with those that are said next.
        var changes: [Change] = []
        var changesBytes = 0
        /// Receipts said last in this turn; only one of the two kinds waits at a time.
        var receipts: [DotRange] = []
        var generation: UInt64 = 0

        init(id: PeerLinkID, identity: PeerIdentity, version: UInt16) {
            self.id = id
            self.identity = identity
            self.version = version
        }

        /// Adds to what waits; false when that must go first.
        func keep(_ more: [Change]) -> Bool {
            let bytes = more.reduce(0) { $0 + $1.approximateBytes }
            guard receipts.isEmpty,
                changes.count + more.count <= Cluster.Limits.changesPerMessageCount,
                changesBytes + bytes <= Cluster.Limits.changesMessageBytes
            else { return false }
            changes.append(contentsOf: more)
            changesBytes += bytes
            return true
        }

        /// As the other one; receipts of two generations are two messages.
        func keep(_ more: [DotRange], _ generation: UInt64) -> Bool {
            guard changes.isEmpty, receipts.isEmpty || generation == self.generation,
                receipts.count + more.count <= Cluster.Limits.rangesPerMessageCount
            else { return false }
            self.generation = generation
            for range in more { receipts.append(joined: range) }
            return true
        }

        /// Starts anew, with as much as the Core puts into one message.
        func begin(_ more: [Change]) {
            changes = more
            changesBytes = more.reduce(0) { $0 + $1.approximateBytes }
        }

        func begin(_ more: [DotRange], _ generation: UInt64) {
            receipts = more
            self.generation = generation
        }
    }

    private let log: NodeLog
    private let release: Release
    /// Addresses whose node speaks other versions of the protocol than this one.
    private(set) var refused: [String: ClosedRange<UInt16>] = [:]
    private var finalizedFormat: UInt16 = 0
    private let step: (Event) -> Void
    /// Who is there; nil before the node runs.
    let members: MemberDoor?
    private(set) var server: PeerServer?
    private var links: [NodeID: Linked] = [:]
    private var nodes: [PeerLinkID: NodeID] = [:]
    private var buffer: [UInt8] = []
    /// Frames of this turn that may be lost; they leave behind all others.
    private var asides: [(link: PeerLinkID, bytes: [UInt8])] = []
    /// Bytes of those that links took.
    private(set) var asideBytes = 0
    /// Takes such frames of peers.
    var heardAside: (Span<UInt8>, NodeID) -> Void = { _, _ in }
    /// Takes the notices of members and cache nodes.
    var heardNotice: (Span<UInt8>, PeerLinkID) -> Void = { _, _ in }
    /// Responds to a message of an evicted node; nil closes its connection.
    var takeHandover: (Message, NodeID) -> Message? = { _, _ in nil }
    /// Connections of evicted nodes. They are in neither `links` nor `nodes`, so nothing else is
    /// sent to them or accepted from them.
    private var handovers: [PeerLinkID: NodeID] = [:]
    /// Messages that found no link or no room.
    private(set) var dropped = 0
    /// Frames that no version of ours sends.
    private(set) var malformed = 0
    /// Bytes of the pages that came.
    private(set) var pageBytes: UInt64 = 0
    /// A node that belongs to a cluster has connected since the start.
    private(set) var hasMetCluster: Bool = false
    private var strangers = Strangers()
    private var failures = DialFailures()
    /// Ids under which two nodes answer.
    private var clones = Clones()
    private var own = NodeID(raw: 0)

    /// Cache nodes: no members, and unknown to the Core.
    var guests: CacheDownstream?
    /// The site listener, if it is on.
    var siteServer: PeerServer?
    /// Function versions for who is no member here: a cache node, or its holder.
    var tellOther: (RolloutMessage, NodeID) -> Void = { _, _ in }

    /// Two nodes answer under this one's id: both must refuse writes (DESIGN 14).
    var isCloned: Bool { clones.isCloned(own) }

    /// This node was ruled out of the cluster: it must serve nobody.
    var isEvicted: Bool { members?.isEvicted ?? false }

    /// Connections and packets on the peer port without the cluster's key.
    var strangersCount: Int {
        guard let counters = server?.counters else { return 0 }
        return counters.strangers + counters.turnedAway + counters.refusedDatagrams
    }

    /// Two nodes answer under some id, this node's or another's.
    var seesClones: Bool { !clones.isEmpty }

    /// Whether what comes from a node counts for nothing now.
    func isCloned(_ node: NodeID) -> Bool { clones.isCloned(node) }

    /// - Parameter step: hands an event to the Core and carries out what follows.
    init(
        log: NodeLog,
        release: Release,
        members: MemberDoor? = nil,
        step: @escaping (Event) -> Void
    ) {
        self.log = log
        self.release = release
        self.members = members
        self.step = step
    }

    /// Opens the peer port and dials.
    func open(
        on loop: Loop,
        _ identity: PeerIdentity,
        _ keys: PeerKeys,
        _ config: Config
    ) throws(LoopError) {
        var options = PeerOptions()
        options.seed = identity.epoch.raw
        options.links += Cluster.Limits.guestsCount
        let server = try PeerServer(
            loop: loop,
            identity: identity,
            keys: keys,
            service: self,
            options: options
        )
        self.server = server
        own = identity.node
        do throws(LoopError) {
            members?.open(server)
            if let host = config.peerHost { try server.listen(host: host, port: config.peerPort) }
            for peer in config.join { try server.dial(host: peer.host, port: peer.port) }
        } catch {
            server.close()
            self.server = nil
            members?.close()
            throw error
        }
    }

    /// Says in later hellos which cluster this is, and speaks no version before the one that the
    /// cluster has finalized.
    func belongs(to catalog: Catalog) {
        finalizedFormat = catalog.finalizedFormat
        server?.identity.clusterID = catalog.clusterID
        server?.require(catalog.format)
    }

    /// Links under these keys from now on.
    func accept(_ keys: PeerKeys) { server?.accept(keys) }

    /// What each linked node, cache nodes too, has of a key.
    func holdings(of key: PeerSecret) -> [PeerHolding] { server?.holdings(of: key) ?? [] }

    /// A connected node belongs to a cluster, so this node is not founding one.
    var seesCluster: Bool { links.values.contains { $0.identity.clusterID != 0 } }

    /// Who is linked now.
    var peers: [LinkedPeer] {
        guard let server else { return [] }
        return server.links.filter(\.peer.holdsAll).map { link in
            LinkedPeer(
                name: String(decoding: link.peer.name, as: UTF8.self),
                zone: String(decoding: link.peer.zone, as: UTF8.self),
                node: link.peer.node,
                epoch: link.peer.epoch,
                isEmpty: link.peer.clusterID == 0,
                format: link.peer.protocolRange.upperBound,
                roundTripNanos: link.roundTripNanos
            )
        }
    }

    /// Whether a connected node is a member, and so no cache node.
    func isMember(_ node: NodeID) -> Bool { links[node] != nil }

    /// The connected members by their round trip; nil on a cache node.
    var nearestFirst: [NodeID]? {
        guard let server else { return nil }
        return links.keys.map { (server.shortestRoundTripNanos(to: $0) ?? .max, $0) }
            .sorted { $0.0 < $1.0 }.map(\.1)
    }

    /// The lag and the shortest round trip of each connected member.
    var lines: Lines {
        var lines: Lines = Lines()
        for node in links.keys {
            lines.measured(
                node,
                lagNanos: server?.lagNanos(of: node) ?? 0,
                roundTripNanos: server?.shortestRoundTripNanos(to: node)
            )
        }
        return lines
    }

    /// Reads what has come; first thing of a turn.
    func serveReady() {
        server?.serveReady()
        siteServer?.serveReady()
        members?.serveReady()
        for (node, hash) in members?.takeHashes() ?? [] {
            step(.received(from: node, .heldHash(hash)))
        }
    }

    /// Writes what was said; before the own log's batch is posted, so that the disks work at once.
    func flush() {
        for node in links.keys { sendPending(to: node) }
        if !asides.isEmpty {
            for (link, bytes) in asides where server?.sendAside(link, bytes.span) == true {
                asideBytes += bytes.count
            }
            asides = []
        }
        server?.flush()
        siteServer?.flush()
    }

    func drain() {
        server?.drain()
        siteServer?.drain()
    }

    /// Whether every connection of the peer port has closed after `drain`.
    var isDrained: Bool { server?.isDrained ?? true }

    func close() {
        server?.close()
        (server, siteServer) = (nil, nil)
        members?.close()
        links = [:]
        nodes = [:]
    }

    // MARK: out

    /// Says something to a node, after everything said to it before.
    ///
    /// What waits grows in place: joined as whole messages, forty writes a turn were copied forty
    /// times each, a fifth of the node loop's time at 64 connections (perf).
    func send(_ message: Message, to node: NodeID) {
        let isKept: Bool?
        switch message {
        case .changes(let changes): isKept = links[node]?.keep(changes)
        case .receipts(let generation, let ranges):
            isKept = links[node]?.keep(ranges, generation)
        default: isKept = links[node] == nil ? nil : false
        }
        guard let isKept else {
            if case .rollout(let message) = message { return tellOther(message, node) }
            dropped += 1
            return
        }
        if isKept { return }
        sendPending(to: node)
        switch message {
        case .changes(let changes): links[node]?.begin(changes)
        case .receipts(let generation, let ranges): links[node]?.begin(ranges, generation)
        default: if let linked = links[node] { write(message, to: linked) }
        }
    }

    /// Says something that may be lost, if nothing else waits for the node.
    func sendAside(_ bytes: [UInt8], to node: NodeID) {
        if let link = links[node]?.id { asides.append((link, bytes)) }
    }

    private func sendPending(to node: NodeID) {
        guard let linked = links[node] else { return }
        if !linked.changes.isEmpty {
            let changes = linked.changes
            (linked.changes, linked.changesBytes) = ([], 0)
            write(.changes(changes), to: linked)
        } else if !linked.receipts.isEmpty {
            let receipts = linked.receipts
            linked.receipts = []
            write(.receipts(generation: linked.generation, receipts), to: linked)
        }
    }

    private func write(_ message: Message, to linked: Linked) {
        guard let server else { return }
        guard server.hasRoom(linked.id) else {
            dropped += 1
            return
        }
        buffer.removeAll(keepingCapacity: true)
        message.encode(into: &buffer, version: linked.version)
        if !server.send(linked.id, buffer.span) { dropped += 1 }
    }

    // MARK: cache nodes

    /// Sends to a cache node; false without room, where a frame more would end the link.
    func say(_ frame: [UInt8], over link: PeerLinkID) -> Bool {
        hasRoom(link) && server(of: link)?.send(link, frame.span) ?? false
    }

    /// The listener that a cache node has connected to.
    func server(of link: PeerLinkID) -> PeerServer? { link.isOfSite ? siteServer : server }

    /// Whether a cache node's link takes another frame.
    func hasRoom(_ link: PeerLinkID) -> Bool { server(of: link)?.hasRoom(link) ?? false }

    /// Ends the link with a cache node.
    func end(_ link: PeerLinkID) { server(of: link)?.end(link) }

    // MARK: in

    func linked(_ link: PeerLinkID, _ peer: PeerIdentity) {
        if peer.clusterID != 0 { hasMetCluster = true }
        if peer.isHandingOver { return handovers[link] = peer.node }
        if links.isEmpty { failures = DialFailures() }
        refused[String(decoding: peer.place, as: UTF8.self)] = nil
        if !peer.holdsAll, let guests { return guests.linked(link, peer) }
        // The places beyond are those of cache nodes.
        guard links.count < PeerOptions().links else { return server?.end(link) ?? () }
        let name = String(decoding: peer.name, as: UTF8.self)
        let version = min(release.format, peer.protocolRange.upperBound)
        links[peer.node] = Linked(id: link, identity: peer, version: version)
        nodes[link] = peer.node
        log.notice("linked", ["peer.name": name, "peer.id": hexText(peer.node.raw)])
        members?.linked(peer)
        clones.linked(peer.node)
        if !clones.isCloned(peer.node) { step(.linked(Peer(peer))) }
    }

    func received(_ link: PeerLinkID, _ frame: Span<UInt8>) {
        if PeerNotice.isNotice(frame), handovers[link] == nil { return heardNotice(frame, link) }
        guard let node = nodes[link] else {
            if let node = handovers[link] { return answerHandover(frame, from: node, over: link) }
            return guests?.received(link, frame) ?? ()
        }
        members?.heard(from: node)
        guard !clones.isCloned(node) else { return }
        do {
            let version = links[node]?.version ?? release.format
            let message = try Message(decoding: frame, version: version)
            if case .page = message { pageBytes += UInt64(frame.count) }
            step(.received(from: node, message))
        } catch {
            malformed += 1
            if malformed.isTold {
                log.warning(
                    "a peer sent an invalid message; disconnecting",
                    ["peer.id": hexText(node.raw), "cause": "\(error)", "messages": "\(malformed)"]
                )
            }
            server?.end(link)
        }
    }

    private func answerHandover(_ frame: Span<UInt8>, from node: NodeID, over link: PeerLinkID) {
        guard let offer = try? Message(decoding: frame), let answer = takeHandover(offer, node)
        else { return end(link) }
        var bytes: [UInt8] = []
        answer.encode(into: &bytes)
        if !say(bytes, over: link) { end(link) }
    }

    func receivedAside(_ link: PeerLinkID, _ frame: Span<UInt8>) {
        if let node = nodes[link], !clones.isCloned(node) { heardAside(frame, node) }
    }

    func unlinked(_ link: PeerLinkID, _ why: PeerEnd) {
        guard handovers.removeValue(forKey: link) == nil else { return }
        // Last: whether another link stands decides what a voter believes.
        defer { if why == .farewell(.evicted) { members?.evicted() } }
        guard let node = nodes.removeValue(forKey: link) else {
            return guests?.unlinked(link) ?? ()
        }
        guard links[node]?.id == link else { return }
        links[node] = nil
        members?.unlinked(node)
        log.notice("unlinked", ["peer.id": hexText(node.raw), "cause": "\(why)"])
        step(.unlinked(node))
    }

    func drained(_ link: PeerLinkID) { guests?.drained(link) }

    func datagram(from node: NodeID, _ bytes: Span<UInt8>) { members?.took(bytes, from: node) }

    func cloned(_ clone: PeerClone) {
        let isNews = clones.told(
            of: clone.node,
            by: clone.teller,
            isDisplaced: clone.isDisplaced,
            now: Clock.bootNanoseconds()
        )
        guard isNews else { return }
        let places = clone.addresses.map { String(decoding: $0, as: UTF8.self) }
        log.warning(
            clone.node == own
                ? "a data directory was copied (this one): no writes until one of the two stops"
                : "a data directory was copied: both nodes are ignored until one stops",
            ["peer.id": hexText(clone.node.raw), "addresses": places.joined(separator: " ")]
        )
        // To all that decides here the node is not linked; its link stays, and tells it why.
        if clone.node != own, links[clone.node] != nil { step(.unlinked(clone.node)) }
    }

    func stranger(from address: [UInt8], _ why: PeerEnd) { strangers.note(address, why) }

    /// Once a tick: strangers have a line in the log, and of two nodes under one id one may be
    /// gone.
    func tick(now: UInt64) {
        if let told = strangers.due(now: now) {
            log.notice("strangers reached the peer port: they lack the cluster key", told)
        }
        guard seesClones else { return }
        for node in clones.ended(now: now) {
            log.notice("this node ID is no longer duplicated", ["peer.id": hexText(node.raw)])
            if let linked = links[node] { step(.linked(Peer(linked.identity))) }
        }
    }

    func failed(address: [UInt8], _ why: PeerEnd) {
        if case .failed(-ECONNREFUSED) = why { members?.refused(address: address) }
        if case .otherProtocol(let theirs) = why { return refuse(address, theirs) }
        if why == .farewell(.evicted) { members?.evicted() }
        guard
            let facts = failures.news(
                address,
                why,
                isAlone: links.isEmpty,
                finalizedFormat: finalizedFormat
            )
        else { return }
        log.notice("no connection to a peer", facts)
    }

    /// Told once for each address, and shown for as long as it does not link.
    private func refuse(_ address: [UInt8], _ theirs: ClosedRange<UInt16>) {
        let place = String(decoding: address, as: UTF8.self)
        guard refused[place] != theirs, refused.count < Cluster.Limits.peersCount else { return }
        refused[place] = theirs
        log.warning(
            "a node of another release or format cannot connect",
            [
                "address": place, "peer.speaks": theirs.words,
                "node.speaks": server?.identity.protocolRange.words ?? "",
                "help": DialFailures.advice(for: theirs, finalizedFormat: finalizedFormat),
            ]
        )
    }
}

extension NodeLoop {
    /// What links tell others of this node.
    var ownIdentity: PeerIdentity {
        PeerIdentity(
            node: identity.nodeID,
            epoch: identity.epoch,
            name: Array(config.name.utf8),
            zone: Array(config.zone.utf8),
            region: Array(config.region.utf8),
            clusterID: catalog.clusterID,
            holdsAll: !config.isCache,
            protocolRange: config.release.speaks(
                in: config.isCache ? Format.oldestLive : catalog.format
            ),
            // Nobody dials a cache node.
            address: config.isCache
                ? [] : Array(addressText(config.advertiseHost, config.peerPort).utf8)
        )
    }

    /// Whether this node and a live member are both replicas, which may be at sites that cannot
    /// reach each other. The voters compare their data with both.
    func needsNoConnection(to member: NodeID, _ state: MemberState) -> Bool {
        state != .unreachable
            && [member, identity.nodeID].allSatisfy { core.votersInForce.slot(of: $0) == nil }
    }

    /// All other nodes, and voters that nobody has told of yet.
    var knownPeers: [KnownPeer] {
        if let holders { return holders.peers }
        let rows = memberRows.filter { $0.record.node != identity.nodeID }
        let held = core.held
        let lacking = progress.lacking(held: held)
        let linked = Set(peers.peers.map(\.node))
        let slots = core.votersInForce.slots
        func known(_ node: NodeID, _ name: String, _ row: MemberRow?) -> KnownPeer {
            let isGone = row?.state.isGone ?? false
            let isIndirect: Bool =
                !linked.contains(node) && needsNoConnection(to: node, row?.state ?? .unreachable)
            return KnownPeer(
                name: name,
                node: node,
                state: row?.state ?? .unreachable,
                isLinked: linked.contains(node),
                isCloned: peers.isCloned(node),
                roundTripNanos: row?.roundTripNanos,
                behind: isGone || isIndirect ? 0 : progress.behind(node, held: held),
                lacking: lacking[node] ?? 0,
                isClose: linked.contains(node) || slots.contains { $0.node == node }
            )
        }
        var every = rows.map { known($0.record.node, $0.record.facts.name, $0) }
        for slot in slots where slot.node != identity.nodeID {
            if rows.contains(where: { $0.record.node == slot.node }) { continue }
            every.append(known(slot.node, slot.name, nil))
        }
        return every.sorted { $0.name < $1.name }
    }

    var cacheVersions: [CacheVersions] {
        let own: [CacheReport] = hasGuests ? Array(guests.reports.values) : []
        var seen: Set<NodeID> = []
        let all: [CacheVersions] =
            own.map { CacheVersions($0, isRelayed: false) }
            + notices.relayedCaches.map { CacheVersions($0, isRelayed: true) }
        return all.filter { seen.insert($0.report.node).inserted }
            .sorted { ($0.report.name, $0.report.node.raw) < ($1.report.name, $1.report.node.raw) }
    }

    var fleet: Fleet { notices.reports.fleet }

    var shadows: ShadowLedger { notices.reports.shadows.ledger }

    func refreshFleet() { notices.reports.refresh() }

    func requestCacheLogs(of function: String, for exchange: Exchange) {
        notices.cacheLogs.request(function, for: exchange)
    }

    /// Every peer that should be equal: not those that left or were ruled out.
    var repairPeers: [KnownPeer] { knownPeers.filter { !$0.state.isGone } }
}

extension Int {
    /// Whether the log hears of a fault with this count: of the first, the second, the fourth and
    /// so on, as whoever sends one can send many.
    var isTold: Bool { nonzeroBitCount == 1 }
}

extension Peer {
    /// A linked node, as the Core knows it.
    fileprivate init(_ peer: PeerIdentity) {
        self.init(
            origin: peer.origin,
            name: String(decoding: peer.name, as: UTF8.self),
            zone: String(decoding: peer.zone, as: UTF8.self),
            holds: peer.holdsAll ? .all : .cache
        )
    }
}

extension [DotRange] {
    /// Adds a range, to the one before it where it follows that.
    fileprivate mutating func append(joined range: DotRange) {
        if let end = last, end.origin == range.origin,
            end.interval.last + 1 == range.interval.first
        {
            let interval = SequenceInterval(first: end.interval.first, last: range.interval.last)
            self[count - 1] = DotRange(origin: range.origin, interval: interval)
        } else {
            append(range)
        }
    }
}
