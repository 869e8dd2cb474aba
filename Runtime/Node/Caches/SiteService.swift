// The site listener of a full node: cache nodes connect here with a site key.
//
//     frame ──► SiteRights ──► CacheDownstream or NoticeDriver, as from any cache node
//     catalog, lease ──► SiteSettings ──► CacheDownstream
//
// Nothing from a site reaches the Core's peers, the member table or the witnesses.

import Address
import Cluster
import EventLoop
import NodeCatalog
import NodeConfig
import Servers
import Storage
import Suppression
import Token

/// The connections of sites; part of the node loop.
final class SiteService: PeerService {
    private struct Connection {
        let rights: SiteRights
        /// The node as its hello describes it.
        let sender: NodeReport
    }

    private unowned let node: NodeLoop
    private(set) var server: PeerServer?
    private var settings: SiteSettings
    /// The keys that the server accepts.
    private var keys: [UInt32: KnownSiteKey] = [:]
    private var connections: [PeerLinkID: Connection] = [:]
    /// The permitted writes since this node started, by the site's name.
    private var writesCounts: [String: UInt64] = [:]
    private var waiting: SiteWriteQueue<(link: PeerLinkID, write: CacheMessage)> = SiteWriteQueue()
    /// The time that this turn has spent on writes.
    private var spentNanos: UInt64 = 0
    private var faultsCount: Int = 0
    private var strangers: Strangers = Strangers()

    /// Opens the listener, which accepts no key before the node has a lease.
    init(on node: NodeLoop, host: String, port: Int) throws(LoopError) {
        self.node = node
        let now: UInt64 = Clock.bootNanoseconds()
        settings = SiteSettings(startedNanos: now)
        let all: Signatories = node.signatories
        _ = settings.update(
            all.believed.keys,
            from: all,
            node.catalog,
            functions: node.deploys.machine,
            nowNanos: now
        )
        var identity: PeerIdentity = node.ownIdentity
        identity.address = []
        var options: PeerOptions = PeerOptions()
        options.links = Cluster.Limits.guestsCount + options.strangers
        let server: PeerServer = try PeerServer(
            loop: node.loop,
            identity: identity,
            keys: PeerKeys(current: ClusterKey.random().link),
            service: self,
            options: options,
            site: .upstream([:])
        )
        do throws(LoopError) { try server.listen(host: host, port: port) } catch {
            server.close()
            throw error
        }
        self.server = server
    }

    func close() { server.take()?.close() }

    /// The rights of a connection; nil once it has closed.
    func rights(of link: PeerLinkID) -> SiteRights? { connections[link]?.rights }

    /// For each key in use or that has written, its connected nodes and its writes.
    var figures: [(site: String, nodesCount: Int, writesCount: UInt64)] {
        let nodes: [String: [Connection]] = Dictionary(
            grouping: connections.values,
            by: \.rights.key.name
        )
        return Set(keys.values.map(\.key.name)).union(writesCounts.keys).sorted()
            .map { ($0, nodes[$0]?.count ?? 0, writesCounts[$0] ?? 0) }
    }

    func tick(now: UInt64) {
        guard let facts: [String: String] = strangers.due(now: now) else { return }
        node.log.notice("the site listener refused connections: no valid site key", facts)
    }

    // MARK: settings

    /// Takes the node's new catalog, in which the settings of these names may have changed.
    func catalogChanged(_ changed: Set<[UInt8]>, from before: Catalog) {
        let catalog: Catalog = node.catalog
        acceptKeys()
        // The cluster secret, a link secret or a tenant decides whether other settings are usable.
        var names: Set<[UInt8]> = changed
        if catalog.secret != before.secret
            || changed.contains(where: { $0.starts(with: "link-secret/".utf8) })
        {
            names.formUnion(node.signatories.believed.keys)
        }
        for name in changed where name.starts(with: "tenant/".utf8) {
            guard let id: TenantID = PurgeOrders.owner(ofSetting: name) else { continue }
            names.formUnion(catalog.registers(of: .tenant(id)).map(\.name))
        }
        update(names)
    }

    /// Reconsiders which sites get a function's activation, after one of its versions has arrived.
    func versionArrived(of name: String) {
        update([Setting.function(Activation(name: name, digest: nil, previous: nil)).registerName])
    }

    private func update(_ names: Set<[UInt8]>) {
        let changes: SiteSettings.Changes = settings.update(
            names,
            from: node.signatories,
            node.catalog,
            functions: node.deploys.machine,
            nowNanos: Clock.bootNanoseconds()
        )
        send(changes)
    }

    /// Takes a lease that `LeaseGate.admitToContact` has passed.
    func proved(_ lease: Lease) {
        let wasOpen: Bool = settings.isOpen
        let released: SiteSettings.Changes = settings.release(under: lease)
        if settings.isOpen, !wasOpen { acceptKeys() }
        send(released)
    }

    /// Accepts the keys in use; the server at once stops reading from and sending to all others.
    private func acceptKeys() {
        guard settings.isOpen, let server, let secret = node.catalog.secret else { return }
        server.identity.clusterID = node.catalog.clusterID
        server.require(node.catalog.format)
        let active: [UInt32: KnownSiteKey] = node.catalog.siteKeys.filter { !$0.value.isRevoked }
        guard active != keys else { return }
        keys = active
        waiting.keep(keys: Set(active.keys))
        let secrets: [UInt32: SiteSecret] = active.compactMapValues { known in
            let name: [UInt8] = SiteKey.registerName(of: known.key.name)
            guard let bytes = try? secret.open(known.key.sealed, for: .siteKey, register: name)
            else { return nil }
            return SiteSecret(
                id: known.key.id,
                preSharedKey: Array(bytes.prefix(32)),
                staticKey: Array(bytes.suffix(32))
            )
        }
        server.accept(.upstream(secrets))
    }

    private func send(_ changes: SiteSettings.Changes) {
        guard !changes.isEmpty else { return }
        for (link, connection) in connections {
            guard let registers = changes.registers(for: connection.rights.key.tenants) else {
                server?.end(link)
                continue
            }
            if !registers.isEmpty {
                node.guests.step(.offered(CacheLink(raw: link.raw), registers))
            }
        }
    }

    // MARK: connections

    func linked(_ link: PeerLinkID, _ peer: PeerIdentity) {
        let id: UInt32 = SiteKey.id(of: peer.node)
        guard let known: KnownSiteKey = keys[id],
            connections.values.count(where: { $0.rights.key.id == id })
                < Cluster.Limits.siteLinksCount
        else { return server?.end(link) ?? () }
        let sender: NodeReport = NodeReport(
            node: peer.node,
            name: String(decoding: peer.name, as: UTF8.self),
            region: String(decoding: peer.region, as: UTF8.self),
            zone: String(decoding: peer.zone, as: UTF8.self),
            isCache: true
        )
        connections[link] = Connection(rights: known.rights, sender: sender)
        let profile: SiteProfile = SiteProfile(
            clusterID: node.catalog.clusterID,
            tenants: known.key.tenants
        )
        node.guests.linked(link, peer, site: (known.key, settings.registers(for: profile)))
    }

    func received(_ link: PeerLinkID, _ frame: Span<UInt8>) {
        guard let connection: Connection = connections[link] else { return }
        let isPermitted: Bool =
            PeerNotice.isNotice(frame)
            ? take(try? PeerNotice(decoding: frame), connection, link)
            : take(try? CacheMessage(decoding: frame), bytes: frame.count, connection.rights, link)
        guard !isPermitted else { return }
        server?.end(link)
        noteFault("a site sent a message that its key does not permit", connection.rights)
    }

    private func take(_ notice: PeerNotice?, _ connection: Connection, _ link: PeerLinkID) -> Bool {
        guard let notice else { return false }
        let verdict: SiteVerdict<PeerNotice> = connection.rights.judge(
            notice,
            from: connection.sender,
            functions: node.deploys.machine,
            installed: node.deploys.installedNames
        ) { node.catalog.key(principal: $0)?.tenant }
        if case .pass(let permitted) = verdict { node.notices.take(permitted, over: link) }
        return verdict != .close
    }

    private func take(
        _ message: CacheMessage?,
        bytes: Int,
        _ rights: SiteRights,
        _ link: PeerLinkID
    ) -> Bool {
        guard let message else { return false }
        switch rights.judge(message, functions: node.deploys.machine) {
        case .pass(let permitted):
            guard case .write(let write, _) = permitted else {
                node.guests.take(permitted, over: link)
                break
            }
            writesCounts[rights.key.name, default: 0] += 1
            if waiting.isEmpty, spentNanos < Limits.guestNanosPerTurn {
                submit(permitted, over: link)
            } else if !waiting.add((link, permitted), bytes: bytes, of: rights.key.id) {
                _ = node.guests.say(.written(write.id, .refused(.busy), []), over: link)
            }
        case .refuse(let id):
            _ = node.guests.say(.written(id, .refused(.busy), []), over: link)
            noteFault("a site sent a write that its key does not permit", rights)
        case .ignore: break
        case .close: return false
        }
        return true
    }

    private func submit(_ write: CacheMessage, over link: PeerLinkID) {
        let start: UInt64 = Clock.bootNanoseconds()
        node.guests.take(write, over: link)
        spentNanos += Clock.bootNanoseconds() - start
    }

    /// Submits waiting writes while this turn has time; true if some are left.
    func turn() -> Bool {
        while spentNanos < Limits.guestNanosPerTurn, let (link, write) = waiting.next() {
            submit(write, over: link)
        }
        spentNanos = 0
        return !waiting.isEmpty
    }

    private func noteFault(_ text: StaticString, _ rights: SiteRights) {
        faultsCount += 1
        guard faultsCount.isTold else { return }
        node.log.warning(text, ["site": rights.key.name, "messages": "\(faultsCount)"])
    }

    /// A site's write as this node stores it; nil once the connection has closed.
    ///
    /// Forwarders act on stored addresses, so one that is not its recipient's becomes a blank.
    func stored(_ write: HandedWrite, from link: PeerLinkID) -> HandedWrite? {
        guard let key: SiteKey = rights(of: link)?.key else { return nil }
        let drafts: [Draft] = write.drafts.map { (draft: Draft) -> Draft in
            guard case .refs(let refs) = draft else { return draft }
            let entries: [RefList.Entry] = refs.entries.map {
                $0.key.reason != .storedAddress || isOwnAddress($0)
                    ? $0 : RefList.Entry(key: $0.key, sealed: RefList.Entry.blank)
            }
            return .refs(RefList(entries, isAmendment: refs.isAmendment))
        }
        var stored: HandedWrite = HandedWrite(
            stamp: RequestStamp(
                id: SiteKeyFile.requestID(write.id, underKey: key.id),
                body: write.stamp.body,
                meaning: write.stamp.meaning
            ),
            actor: write.actor,
            label: write.label,
            drafts: drafts
        )
        stored.requestedMillis = write.requestedMillis
        return stored
    }

    private func isOwnAddress(_ entry: RefList.Entry) -> Bool {
        guard let tenant: KnownTenant = node.catalog.tenant(entry.key.person.tenant),
            let text: [UInt8] = try? tenant.ring.openRef(entry.sealed, of: entry.key),
            (try? CanonicalAddress.spelling(of: text.span)) == text
        else { return false }
        var address: CanonicalAddress = CanonicalAddress()
        do { try address.read(text.span) } catch { return false }
        return tenant.digester.recipient(of: address) == entry.key.person.recipient
    }

    func unlinked(_ link: PeerLinkID, _ why: PeerEnd) {
        connections[link] = nil
        node.guests.unlinked(link)
    }

    func drained(_ link: PeerLinkID) { node.guests.drained(link) }

    func stranger(from address: [UInt8], _ why: PeerEnd) { strangers.note(address, why) }

    func failed(address: [UInt8], _ why: PeerEnd) { strangers.note(address, why) }

    func datagram(from node: NodeID, _ bytes: Span<UInt8>) {}

    /// A site must not make this node believe that it was copied, which would stop its writes.
    func cloned(_ clone: PeerClone) {}
}
