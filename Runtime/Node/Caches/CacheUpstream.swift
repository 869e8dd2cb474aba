// A cache node's links to the nodes that keep all marks.
//
//     serving loops ── lookup ──► node loop ── one link a holder ──► holder
//                  ◄── marks to the loop that asked; news, beats and promises to all ──┘
//
// Each serving loop has a machine of its own for its checks; the one here takes the writes, hears
// the registers and tells the loops what was promised, before the caller hears yes. What finds no
// room in a loop's mailbox is a gap: that loop begins anew with a copy of the links.
//
// The node is a guest. It dials, listens to nobody, and is no member: holders forget it when its
// link ends.

import AdminAPI
import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
import Servers
import Suppression
import Token

final class CacheUpstream: PeerService {
    private struct Agreed {
        let ticket: Ticket
        let durability: Durability
        let dots: DotRange?
        let undoable: [Int]
    }

    /// Bits of a question's number that say whose it is: a serving loop's, or this thread's own.
    private static let loopBits = 9
    private static let ownLoop = NodeConfig.Limits.loopsCount

    private unowned let node: NodeLoop
    private let doors: [LoopDoor]
    private var machine: Cache
    private var effects: [CacheEffect] = []
    private(set) var server: PeerServer?
    private var linked: [PeerLinkID: PeerIdentity] = [:]
    let outbox: OutboxDriver
    private var choice: HolderChoice
    /// The connections that share the lookups, the best first.
    private var preferred: [CacheLink] = []
    /// The connections that artifacts are fetched from.
    private var sources: [CacheLink] = []
    private var sourceWaitTicks: UInt64 = 0
    /// Since when at most one upstream node has been connected.
    private(set) var aloneSinceNanos: UInt64?
    private var failures = DialFailures()
    /// What this turn says to each loop, in order.
    private var said: [[LoopMessage]]
    /// Loops that missed something.
    private var lost: Set<Int> = []
    /// The loops may ask: until a lease has proved which functions serve, a `check` that is active
    /// might be missing here, and nobody is allowed.
    private var isOpen = false
    /// Yes leaves once all loops know of it.
    private var agreed: [Agreed] = []
    private var registers: [Register] = []
    private var settings: UpstreamSettings
    /// On a site: the tenants of the key that it has last connected with.
    private var siteTenants: SiteTenants?
    /// The settings that each connection has sent; nil once one has sent all of them.
    private var firstParts: [CacheLink: [Register]]? = [:]
    private var firstSync: FirstSync?
    /// What holders have called durable.
    private var testimony: Testimony?
    /// This thread's last lookup on each connection; its answer brings the time of day.
    private var lookups: [PeerLinkID: (number: UInt64, sentNanos: UInt64)] = [:]
    private var buffer: [UInt8] = []
    /// Messages that found no room.
    private(set) var dropped = 0

    /// Dials the first holders.
    init(on node: NodeLoop, _ identity: PeerIdentity, _ keys: PeerKeys) throws {
        self.node = node
        outbox = try OutboxDriver(on: node)
        doors = node.doors
        settings = UpstreamSettings(isSite: node.config.isSite)
        said = Array(repeating: [], count: node.doors.count)
        machine = Cache(bounds: node.config.cacheBounds)
        machine.acknowledgesLocally =
            node.config.isCacheDiskPersistent && node.config.policy == .available
        var options = PeerOptions()
        options.seed = identity.epoch.raw
        // Machines made from one image have one directory, and each is a guest of its own.
        var identity = identity
        identity.node = NodeID(raw: .random(in: 1 ... .max))
        choice = HolderChoice(node.config.join, own: identity.node)
        let server = try PeerServer(
            loop: node.loop,
            identity: identity,
            keys: keys,
            service: self,
            options: options,
            site: node.keyDesk.file.site.map { SiteRole($0) }
        )
        self.server = server
        server.keepResolved(choice.likely)
        do throws(LoopError) {
            for holder in choice.dialed { try server.dial(host: holder.host, port: holder.port) }
        } catch {
            close()
            throw error
        }
    }

    /// Whether somebody without a mark would be allowed now.
    func mayAllow(now: UInt64) -> Bool { isOpen && machine.mayAllow(now: now) }

    /// Links under these keys from now on.
    func accept(_ keys: PeerKeys) { server?.accept(keys) }

    /// On a site: connects with the key in this text from now on, and keeps settings and outbox.
    func takeSiteKey(_ text: [UInt8]) {
        guard let file: SiteKeyFile = SiteKeyFile(text: text) else {
            return node.log.warning(
                "the site key file is not usable; the node keeps its current key",
                ["help": "store the output of `quell site-key add` there"]
            )
        }
        node.log.notice("the site key was read", ["key.id": hexText(file.id)])
        failures = DialFailures()
        server?.accept(SiteRole(file))
    }

    /// Whether some holder is linked.
    var isLinked: Bool { !linked.isEmpty }

    /// Whether an opt-out would be acknowledged: as durable, or from the outbox.
    func takesWrites(now: UInt64) -> Bool {
        isInContact(now: now)
            || machine.acknowledgesLocally && outbox.canCommit && !machine.outbox.isFull
    }

    /// Whether an upstream node has reached a majority lately.
    func isInContact(now: UInt64) -> Bool { machine.lease.isInContact(now: now) }

    /// The freshest lease of the upstream nodes.
    var lease: Lease { machine.lease }

    /// Age of what an answer would rest on.
    func reachNanos(now: UInt64) -> UInt64? { machine.reachNanos(now: now) }

    /// Everything durable before this moment can be known here.
    var asOfNanos: UInt64? { machine.asOfNanos }

    /// Opt-outs that no majority is known to have.
    var owedCount: Int { machine.owedCount + outbox.unloaded.count }

    /// The outbox's size, the age of its oldest entry, and how many opt-outs found it full.
    var outboxFigures: (count: Int, ageSeconds: Int, refusedCount: Int) {
        let unloaded: [HandedWrite] = outbox.unloaded
        let millis: UInt64 = node.now().wallMillis
        let oldest: UInt64 =
            machine.outbox.oldestMillis ?? unloaded.map(\.requestedMillis).min() ?? millis
        return (
            machine.outbox.count + unloaded.count, Int((millis - min(millis, oldest)) / 1_000),
            Int(clamping: machine.outbox.refusedCount)
        )
    }

    /// Takes the addresses of the full nodes from an upstream node.
    func learn(_ addresses: [NodeID: String]) {
        choice.learn(addresses.compactMapValues { PeerAddress($0) })
        server?.keepResolved(choice.likely)
    }

    /// The connection that closes once its successor serves.
    private var retiringLink: PeerLinkID? {
        choice.retiring.flatMap { server?.link(host: $0.host, port: $0.port) }
    }

    /// Who is linked, as status shows it.
    var peers: [KnownPeer] {
        (server?.links ?? []).filter { $0.id != retiringLink }.map { link in
            KnownPeer(
                name: String(decoding: link.peer.name, as: UTF8.self),
                node: link.peer.node,
                state: .alive,
                isLinked: true,
                isCloned: false,
                roundTripNanos: link.roundTripNanos,
                behind: 0,
                lacking: 0,
                isClose: true
            )
        }.sorted { $0.name < $1.name }
    }

    // MARK: the node loop's turn

    func serveReady() {
        if let sync = firstSync, let built = sync.built {
            firstSync = nil
            node.signatories = built.signatories
            node.renewCatalog(from: built.catalog)
            for (link, message) in sync.delayed where linked[PeerLinkID(link)] != nil {
                take(message, over: link)
            }
        }
        server?.serveReady()
        // Before the node's functions see the lease, or it could activate a lost version.
        if firstSync == nil {
            let (regained, lost) = settings.review(by: machine, now: Clock.bootNanoseconds())
            registers += regained
            if !lost.isEmpty { node.drop(lost, keeping: settings.remaining) }
        }
        if let stored = outbox.takeOutcome(now: Clock.bootNanoseconds()) { step(stored) }
    }

    func close() {
        outbox.close(machine.outbox)
        server?.close()
        server = nil
        linked = [:]
    }

    /// Once a tick.
    func tick() {
        // Upstream nodes must not be replaced for a silence that this node causes.
        guard firstSync == nil else { return }
        step(.ticked)
        if !isOpen, machine.asOfNanos != nil, node.deploys.machine.isSettled {
            isOpen = true
            lost = Set(doors.indices)
        }
        for loop in lost where !node.catalogOwed.contains(loop) {
            if doors[loop].mailbox.post(.resumeCache(machine)) { lost.remove(loop) }
        }
        guard let server else { return }
        let id = node.catalog.clusterID
        if server.identity.clusterID != id { server.identity.clusterID = id }
        let now = Clock.bootNanoseconds()
        let links = choice.dialed.map { holder in
            server.link(host: holder.host, port: holder.port).map { CacheLink(raw: $0.raw) }
        }
        // A holder that stood still may answer a hello long after it was replaced, and would take
        // the place of a chosen one.
        let retiring: PeerLinkID? = retiringLink
        for stray in linked.keys
        where stray != retiring && !links.contains(CacheLink(raw: stray.raw)) {
            server.end(stray)
        }
        aloneSinceNanos = linked.count > 1 ? nil : aloneSinceNanos ?? now
        let states: [HolderChoice.Reach] = zip(choice.dialed, links).map { address, link in
            if let link, let peer = linked[PeerLinkID(link)] {
                return .connected(peer.node, isProving: machine.isProving(link, now: now))
            }
            return server.isConnecting(host: address.host, port: address.port) ? .connecting : .down
        }
        let count: Int = observe(links, now: now)
        prefer(among: links)
        preferSources(allServe: count == links.count)
        if let old = choice.retired(serving: count, isConnected: retiring != nil) { hangUp(old) }
        let change = choice.replaced(states, now: now) ?? choice.improved(serving: count, now: now)
        guard let (old, other) = change else { return }
        // Its link may stand and prove nothing: a holder that joins, or was damaged.
        if let old, old != choice.retiring { hangUp(old) }
        do throws(LoopError) {
            try server.dial(host: other.host, port: other.port)
        } catch { node.log.warning("cannot connect to an upstream node; see --join", error) }
    }

    private func hangUp(_ address: PeerAddress) {
        let link: PeerLinkID? = server?.link(host: address.host, port: address.port)
        server?.forget(host: address.host, port: address.port)
        if let link { server?.end(link) }
    }

    /// Tells `choice` about the connection to each dialed address; returns how many serve.
    private func observe(_ links: [CacheLink?], now: UInt64) -> Int {
        let voters: [VoterSlot] = node.catalog.voters?.slots ?? []
        choice.distantVoters = Set(voters.filter { $0.zone != node.config.zone }.map(\.node))
        choice.unavailable = []
        var servingCount: Int = 0
        for case (let address, let link?) in zip(choice.dialed, links) {
            guard let peer: PeerIdentity = linked[PeerLinkID(link)],
                let distance: HolderDistance = machine.distance(ofServing: link, now: now)
            else { continue }
            servingCount += 1
            let upstream: HolderChoice.Upstream = HolderChoice.Upstream(
                name: String(decoding: peer.name, as: UTF8.self),
                distance: distance,
                isReplica: !voters.contains { $0.node == peer.node },
                roundTripNanos: server?.shortestRoundTripNanos(to: peer.node)
                    ?? machine.roundTripNanos(over: link)
            )
            choice.observe(upstream, at: address)
            for finding in node.notices.health(over: PeerLinkID(link))?.findings ?? []
            where ["node_down", "not_ready", "joining"].contains(finding.cause) {
                choice.unavailable.insert(finding.node)
            }
        }
        return servingCount
    }

    /// Directs lookups to the best connections.
    private func prefer(among links: [CacheLink?]) {
        var connected: [PeerAddress: CacheLink] = [:]
        for (address, link) in zip(choice.dialed, links) { connected[address] = link }
        let addresses: [PeerAddress] = choice.dialed.filter { connected[$0] != nil }
        let best: [CacheLink] = choice.preferred(among: addresses).compactMap { connected[$0] }
        guard !best.isEmpty, best != preferred else { return }
        preferred = best
        step(.preferred(best))
        tellLoops(.cache(.preferred(best)))
    }

    /// Directs the fetching of artifacts to the same connections.
    ///
    /// A starting node briefly waits for all of them, because a voter may connect before a replica.
    private func preferSources(allServe: Bool) {
        guard sources != preferred else { return }
        if sources.isEmpty, !allServe, sourceWaitTicks < Limits.firstSourceTicks {
            sourceWaitTicks += 1
            return
        }
        sources = preferred
        node.deploys.prefer(sources.compactMap { linked[PeerLinkID($0)]?.node })
    }

    /// Tells the loops, then those who wait for a yes.
    func flush() {
        // Once a turn: a catalog is made of all registers, however many of them came.
        if !registers.isEmpty { node.adopt(registers) }
        registers.removeAll()
        // In the turn of the first catalog, and so before any check or write.
        for write in outbox.load() { step(.found(write)) }
        outbox.commit(machine.outbox, now: Clock.bootNanoseconds())
        for loop in doors.indices where !said[loop].isEmpty {
            // Under an older catalog a loop would judge new marks by old settings.
            if node.catalogOwed.contains(loop) { lost.insert(loop) }
            if isOpen, !lost.contains(loop) {
                let taken = doors[loop].mailbox.post(contentsOf: said[loop])
                if taken < said[loop].count { lost.insert(loop) }
            }
            said[loop].removeAll(keepingCapacity: true)
        }
        server?.flush()
        // A loop that has ended answers nobody; any other that has not heard of a promise might
        // allow the person, so yes waits until the next tick has told it.
        lost = lost.filter { !doors[$0].mailbox.isClosed }
        guard lost.isEmpty else { return }
        for yes in agreed {
            let waiter = node.waiters.removeValue(forKey: yes.ticket)
            guard case .serving(let loop, let caller, _)? = waiter else { continue }
            node.tell(
                loop,
                .acknowledged(caller, yes.durability, yes.dots, undoable: yes.undoable)
            )
        }
        agreed.removeAll(keepingCapacity: true)
    }

    private func tellLoops(_ message: LoopMessage) {
        for loop in said.indices { said[loop].append(message) }
    }

    // MARK: questions and writes

    /// A loop asks a holder.
    ///
    /// Its number says which loop that was.
    func ask(_ link: CacheLink, number: UInt64, _ people: [Person], for loop: Int) {
        send(.lookup(number: number << Self.loopBits | UInt64(loop), people), over: link)
    }

    /// A loop sends a scan.
    func ask(_ link: CacheLink, number: UInt64, _ scan: Scan, for loop: Int) {
        send(.scan(number: number << Self.loopBits | UInt64(loop), scan), over: link)
    }

    /// Hands a caller's write to a holder.
    func hand(_ write: WriteMessage) {
        let waiter: Waiter = .serving(loop: write.loop, write.caller)
        let now: UInt64 = Clock.bootNanoseconds()
        let admission: WriteAdmission = node.leaseGate().admission(under: lease, nowNanos: now)
        if let refusal = admission.refusal(of: write.drafts, isOptOut: write.isOptOut) {
            return node.answer(waiter, refusal)
        }
        let ticket = node.newTicket()
        node.waiters[ticket] = waiter
        let id = Recipient(high: .random(in: .min ... .max), low: .random(in: .min ... .max))
        var handed = HandedWrite(
            stamp: write.stamp ?? RequestStamp(id: id, body: HandedWrite.nodeMadeBody),
            offersUndo: write.offersUndo,
            actor: write.actor,
            label: write.label,
            drafts: write.drafts
        )
        handed.requestedMillis = node.now().wallMillis
        step(.requested(ticket, handed))
    }

    /// Reports counts to one upstream node, which passes them on.
    func send(_ message: CountMessage) {
        guard let link = linked.keys.first else { return }
        send(.counts(message), over: CacheLink(raw: link.raw))
    }

    /// Says something of function versions to a holder.
    func send(_ message: RolloutMessage, to node: NodeID) {
        guard let link = linked.first(where: { $0.value.node == node })?.key else { return }
        send(.rollout(message), over: CacheLink(raw: link.raw))
    }

    private func send(_ message: CacheMessage, over link: CacheLink) {
        // After a change to a narrower key, such a question would close the connection again.
        guard siteTenants?.coversRecipients(of: message) != false else { return }
        let id = PeerLinkID(link)
        guard let server, server.hasRoom(id) else { return dropped += 1 }
        buffer.removeAll(keepingCapacity: true)
        message.encode(into: &buffer)
        if !server.send(id, buffer.span) { dropped += 1 }
    }

    // MARK: the machine

    private func step(_ event: CacheEvent) {
        effects.removeAll(keepingCapacity: true)
        machine.step(event, now: node.now(), into: &effects)
        for effect in effects {
            switch effect {
            case .send(let link, .lookup(let number, let people)):
                lookups[PeerLinkID(link)] = (number, Clock.kernelNanoseconds())
                ask(link, number: number, people, for: Self.ownLoop)
            case .send(let link, let message): send(message, over: link)
            case .end(let link): server?.end(PeerLinkID(link))
            case .set(let register): registers.append(register)
            case .promise(let promise): tellLoops(.cache(.promised(promise)))
            case .acknowledge(let ticket, let durability, let dots, let undoable):
                let yes = Agreed(
                    ticket: ticket,
                    durability: durability,
                    dots: dots,
                    undoable: undoable
                )
                agreed.append(yes)
            case .refuse(let ticket, let refusal):
                if let waiter = node.waiters.removeValue(forKey: ticket) {
                    node.answer(waiter, refusal)
                }
            case .keep(let write): outbox.keep(write.id)
            case .forget(let id): outbox.forget(id)
            // Checks are the loops'.
            case .answer, .scanned: break
            }
        }
    }

    // MARK: links

    func linked(_ link: PeerLinkID, _ peer: PeerIdentity) {
        guard peer.holdsAll else { return server?.end(link) ?? () }
        if !isLinked { failures = DialFailures() }
        linked[link] = peer
        let name = String(decoding: peer.name, as: UTF8.self)
        node.log.notice(
            "connected to an upstream node",
            ["peer.name": name, "peer.id": hexText(peer.node.raw)]
        )
        let distance: HolderDistance =
            !peer.region.elementsEqual(node.config.region.utf8)
            ? .far : peer.zone.elementsEqual(node.config.zone.utf8) ? .zone : .region
        // Before any question: a holder that lacks it vouches for none of its answers.
        if let testimony { send(.testimony(testimony), over: CacheLink(raw: link.raw)) }
        let event = CacheEvent.linked(CacheLink(raw: link.raw), peer.node, distance)
        step(event)
        tellLoops(.cache(event))
        node.deploys.step(.linked(peer.node))
    }

    func received(_ link: PeerLinkID, _ frame: Span<UInt8>) {
        guard linked[link] != nil else { return }
        if PeerNotice.isNotice(frame) { return node.notices.received(frame, over: link) }
        do {
            let message: CacheMessage = try CacheMessage(decoding: frame)
            if case .registers(_, let part, let isLast) = message {
                let now: UInt64 = Clock.bootNanoseconds()
                if node.config.isSite, let site = part.lazy.compactMap({ SiteProfile($0) }).first {
                    siteTenants = site.tenants.isLimited ? site.tenants : nil
                    node.deploys.restrict(to: site.tenants)
                }
                settings.received(part, isLast: isLast, over: CacheLink(raw: link.raw), now: now)
            }
            take(message, over: CacheLink(raw: link.raw))
        } catch {
            node.log.warning("an upstream node sent an invalid message; disconnecting", error)
            server?.end(link)
        }
    }

    /// Whether a message must wait for the first catalog; the last of many settings starts it.
    private func delays(_ message: CacheMessage, over link: CacheLink) -> Bool {
        if case .registers(_, let part, let isLast) = message {
            firstParts?[link, default: []].append(contentsOf: part)
            if isLast, let all = firstParts.take()?[link], all.count > Limits.inlineSyncCount {
                firstSync = FirstSync(all, after: node.signatories, node.keyDesk.file)
            }
        }
        guard let count = firstSync?.delayed.count else { return false }
        if count < Limits.delayedMessagesCount {
            firstSync?.delayed.append((link, message))
        } else {
            server?.end(PeerLinkID(link))
        }
        return true
    }

    private func take(_ message: CacheMessage, over link: CacheLink) {
        if delays(message, over: link) { return }
        switch message {
        case .marks(let answer):
            let loop = Int(answer.number & (1 << Self.loopBits - 1))
            let own = CacheAnswer(
                number: answer.number >> Self.loopBits,
                stalenessNanos: answer.stalenessNanos,
                bootNanos: answer.bootNanos,
                wallMillis: answer.wallMillis,
                peopleCount: answer.peopleCount,
                partial: answer.partial,
                marks: answer.marks
            )
            if loop < said.count { said[loop].append(.cache(.received(link, .marks(own)))) }
            guard loop == Self.ownLoop else { return }
            if let (number, sent) = lookups[PeerLinkID(link)], number == own.number,
                let id = linked[PeerLinkID(link)]?.node
            {
                node.clocks.heard(wallMillis: own.wallMillis, fromUpstream: id, sentNanos: sent)
            }
            step(.received(link, .marks(own)))
        case .verdicts(let answer):
            let loop: Int = Int(answer.number & (1 << Self.loopBits - 1))
            let own: ScanAnswer = ScanAnswer(
                number: answer.number >> Self.loopBits,
                stalenessNanos: answer.stalenessNanos,
                bootNanos: answer.bootNanos,
                verdicts: answer.verdicts
            )
            if loop < said.count { said[loop].append(.cache(.received(link, .verdicts(own)))) }
        case .registers(let count, _, let isLast):
            // The catalog that they make is posted first, by `flush`.
            step(.received(link, message))
            tellLoops(.cache(.received(link, .registers(count: count, [], isLast: isLast))))
        case .news, .beat:
            step(.received(link, message))
            tellLoops(.cache(.received(link, message)))
        case .rollout(let message):
            guard let peer = linked[PeerLinkID(link)] else { return }
            node.deploys.step(.received(peer.node, message))
        case .testimony(let said): testimony = testimony?.joined(said) ?? said
        case .counts: break
        case .written, .lookup, .scan, .write: step(.received(link, message))
        }
    }

    func unlinked(_ link: PeerLinkID, _ why: PeerEnd) {
        guard let peer = linked.removeValue(forKey: link) else { return }
        lookups[link] = nil
        settings.unlinked(CacheLink(raw: link.raw), now: Clock.bootNanoseconds())
        firstParts?[CacheLink(raw: link.raw)] = nil
        node.log.notice(
            "the connection to an upstream node closed",
            ["peer.name": String(decoding: peer.name, as: UTF8.self), "cause": "\(why)"]
        )
        let event = CacheEvent.unlinked(CacheLink(raw: link.raw))
        step(event)
        tellLoops(.cache(event))
        node.deploys.step(.unlinked(peer.node))
    }

    func drained(_ link: PeerLinkID) {}

    func datagram(from node: NodeID, _ bytes: Span<UInt8>) {}

    func cloned(_ clone: PeerClone) {}

    func stranger(from address: [UInt8], _ why: PeerEnd) {}

    func failed(address: [UInt8], _ why: PeerEnd) {
        guard
            let facts = failures.news(
                address,
                why,
                isAlone: !isLinked,
                isSite: node.config.isSite,
                finalizedFormat: node.catalog.finalizedFormat
            )
        else { return }
        node.log.notice("no connection to an upstream node", facts)
    }
}

extension PeerLinkID {
    fileprivate init(_ link: CacheLink) { self.init(raw: link.raw) }
}

extension SiteRole {
    fileprivate init(_ file: SiteKeyFile) {
        self = .site(
            SiteSecret(id: file.id, preSharedKey: file.preSharedKey, staticKey: file.publicKey)
        )
    }
}
