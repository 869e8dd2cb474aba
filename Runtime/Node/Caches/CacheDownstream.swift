// The door to cache nodes, on a node that keeps all marks.
//
//     lookup ──► Holder ──► marks, read as a check of this node would ──► answer
//     scan   ──► Holder ──► verdicts, decided as this node's own checks ──► answer
//     what the Core shows and vouches for ──► Holder ──► news, registers, beats
//     write  ──► the Core, as if somebody had asked here ──► written
//
// A cache node is no member: neither the Core nor the member table hears of it, and nothing is
// remembered of it once its link ends. Without any, a node pays one branch an effect.

import AdminAPI
import Cluster
import EventLoop
import NodeCatalog
import NodeConfig
import NodeShared
import Servers
import Storage
import Suppression

final class CacheDownstream {
    private unowned let node: NodeLoop
    private var machine: Holder
    private(set) var linked: [PeerLinkID: PeerIdentity] = [:]
    /// What each cache node last reported of its functions.
    private(set) var reports: [PeerLinkID: CacheReport] = [:]
    /// The one that is carried out, and those that came of it.
    private var events: [HolderEvent] = []
    private var buffer: [UInt8] = []
    /// Questions that wait for a later turn, and how long this one may still read.
    private var waiting: [(number: UInt64, question: GuestQuestion)] = []
    private var nanosLeft: UInt64 = Limits.guestNanosPerTurn
    private var away = ReadingsAway()
    /// Links that had a part of the registers in this turn, and may have the next in another.
    private var fed: [PeerLinkID] = []
    /// The site key of each site's write that has no answer yet, and how many each key has.
    private var siteWrites: [UInt64: UInt32] = [:]
    private var siteWritesCounts: [UInt32: Int] = [:]

    init(on node: NodeLoop) {
        self.node = node
        machine = Holder(bounds: node.config.cacheBounds)
    }

    /// Cache nodes that are linked.
    var count: Int { linked.count }

    /// What other members must hear: the results of trials, and the versions that a cache node
    /// should run and does not.
    var relayedReports: [CacheReport] {
        var wanted: [ArtifactDigest: UInt64] = [:]
        for (activation, generation) in node.catalog.activations {
            for case let digest? in [activation.digest, activation.trial?.digest] {
                wanted[digest] = generation
            }
        }
        let all: Rollout = node.deploys.machine
        let own: [ArtifactNotice] = all.notices.filter { wanted[$0.digest] != nil }
        return reports.values.compactMap { whole in
            var report: CacheReport = whole
            report.versions = own.compactMap { notice in
                guard node.catalog.deploys(to: whole.node, version: notice.digest, in: all)
                else { return nil }
                if let told = whole.versions.first(where: { $0.digest == notice.digest }) {
                    return told.generation == wanted[notice.digest] ? nil : told
                }
                var missing: ArtifactNotice = notice
                (missing.state, missing.generation) = (.preparing, 0)
                return missing
            }
            return report.versions.isEmpty && report.trials.isEmpty ? nil : report
        }.sorted { $0.node.raw < $1.node.raw }
    }

    // MARK: links

    /// `site` has the key of a site's node, and the settings that it may receive.
    func linked(_ link: PeerLinkID, _ peer: PeerIdentity, site: (SiteKey, [Register])? = nil) {
        let name = String(decoding: peer.name, as: UTF8.self)
        var facts: [String: String] = ["peer.name": name]
        facts["site"] = site?.0.name
        node.log.notice("a cache node connected", facts)
        linked[link] = peer
        reports[link] = CacheReport(node: peer.node, name: name)
        node.hasGuests = true
        if let (key, registers) = site {
            step(.linkedSite(CacheLink(raw: link.raw), registers, key.tenants))
        } else {
            step(.linked(CacheLink(raw: link.raw), node.signatories.all))
        }
        step(.did(.vouch(node.lease)))
        if let said = node.witnesses.said { _ = say(.testimony(said), over: link) }
        node.deploys.step(.linked(peer.node))
    }

    func unlinked(_ link: PeerLinkID) {
        guard let peer = linked.removeValue(forKey: link) else { return }
        let name = String(decoding: peer.name, as: UTF8.self)
        node.log.notice("a cache node disconnected", ["peer.name": name])
        reports[link] = nil
        node.deploys.step(.unlinked(peer.node))
        step(.unlinked(CacheLink(raw: link.raw)))
        // Writes of the last one may still be on their way; they need no guest.
        node.hasGuests = !linked.isEmpty
    }

    func drained(_ link: PeerLinkID) {
        if linked[link] != nil { step(.filled(CacheLink(raw: link.raw), false)) }
    }

    func received(_ link: PeerLinkID, _ frame: Span<UInt8>) {
        guard linked[link] != nil else { return }
        do { take(try CacheMessage(decoding: frame), over: link) } catch {
            node.log.warning("a cache node sent an invalid message; disconnecting", error)
            node.peers.end(link)
        }
    }

    /// Handles a message; a site's must have passed `SiteRights`.
    func take(_ message: CacheMessage, over link: PeerLinkID) {
        guard let peer = linked[link] else { return }
        switch message {
        // It fetches what it lacks. Its reports can stop a promotion, but are no votes.
        case .rollout(.want(let digest, let offset)):
            node.deploys.step(.received(peer.node, .want(digest, offset: offset)))
        case .rollout(.have(let reported)): reports[link]?.versions = reported
        case .rollout(.report(let trials)):
            reports[link]?.trials = trials
            node.deploys.step(.reported(cache: peer.node, trials))
        case .rollout: break
        case .counts(.rows(let rows)): node.counter.take(rows)
        case .testimony(let testimony): node.witnesses.hear(testimony, from: .cache)
        default: step(.received(CacheLink(raw: link.raw), message))
        }
    }

    // MARK: the machine

    /// Hands an event to the machine and carries out what follows; what comes of that waits for its
    /// end.
    func step(_ event: HolderEvent) {
        if case .wrote(let number, _) = event, let key = siteWrites.removeValue(forKey: number) {
            siteWritesCounts[key, default: 0] -= 1
        }
        events.append(event)
        guard events.count == 1 else { return }
        var effects: [HolderEffect] = []
        while let next = events.first {
            effects.removeAll(keepingCapacity: true)
            machine.step(next, now: node.now(), into: &effects)
            for effect in effects { execute(effect) }
            events.removeFirst()
        }
    }

    private func execute(_ effect: HolderEffect) {
        switch effect {
        case .send(let link, let message): send(message, over: link)
        case .end(let link): node.peers.end(PeerLinkID(link))
        case .read(let number, let people): begin(number, .records(people))
        case .decide(let number, let scan): begin(number, .verdicts(scan))
        case .write(let number, let write, let isAgain):
            guard let link = machine.link(ofWrite: number).map({ PeerLinkID($0) }), link.isOfSite
            else { return request(write, isAgain: isAgain, number: number) }
            guard let stored: HandedWrite = node.sites?.stored(write, from: link),
                takesPlace(for: number, of: link)
            else { return node.answer(.guest(number), .busy) }
            request(stored, isAgain: isAgain, number: number)
        }
    }

    /// A site may have one more waiting write only while more places are free than it has.
    private func takesPlace(for number: UInt64, of link: PeerLinkID) -> Bool {
        let free: Int = Cluster.Limits.waitingWritesCount - node.core.waitingCount
        guard let key: UInt32 = node.sites?.rights(of: link)?.key.id,
            siteWritesCounts[key, default: 0] < free
        else { return false }
        siteWrites[number] = key
        siteWritesCounts[key, default: 0] += 1
        return true
    }

    /// Whether the write with this number came from a site.
    func isFromSite(write number: UInt64) -> Bool {
        machine.link(ofWrite: number).map { PeerLinkID($0).isOfSite } ?? false
    }

    private func request(_ write: HandedWrite, isAgain: Bool, number: UInt64) {
        if node.earlyConsents.mustWait(write.drafts) {
            node.earlyConsents.postpone(write.drafts, by: write.actor, for: .guest(number)) {
                $0.requested(write, isAgain: isAgain, number: number)
            }
        } else {
            node.requested(write, isAgain: isAgain, number: number)
        }
    }

    /// Reads at once while this turn has time, and otherwise leaves it to a serving loop.
    private func begin(_ number: UInt64, _ question: GuestQuestion) {
        if nanosLeft > 0, waiting.isEmpty { return events.append(read(number, question)) }
        let now = Clock.bootNanoseconds()
        // On a stopping node, some worker threads may have exited.
        guard node.ending == nil,
            let loop = away.send(number, question, of: node.doors.count, now: now)
        else { return waiting.append((number, question)) }
        node.tell(loop, .read(number, question, node.recentImports))
    }

    /// The lease's age was taken when the question came, so marks may be read at any time after it.
    private func read(_ number: UInt64, _ question: GuestQuestion) -> HolderEvent {
        // The memory first, then a snapshot that is not older: both anew.
        node.view.endTurn()
        let now: Instant = node.now()
        let found = node.view.answer(question, number: number, node.recentImports, now: now)
        nanosLeft -= min(nanosLeft, Clock.bootNanoseconds() - now.bootNanos)
        return found
    }

    /// A serving loop has read for a question.
    func found(_ number: UInt64, _ answer: HolderEvent) {
        if away.returned(number) { step(answer) }
    }

    /// Once a tick.
    func tick() {
        waiting += away.lost(now: Clock.bootNanoseconds())
        // Drop the questions of closed connections, or a site could add more by reconnecting.
        waiting.removeAll { !machine.awaitsReading($0.number) }
        step(.ticked)
    }

    /// Once a turn: receipts, leases and acknowledgments go on between the look-ups.
    ///
    /// - Returns: whether some wait for the next one.
    func turn() -> Bool {
        let ready = fed.prefix(Limits.guestsFedPerTurnCount)
        fed.removeFirst(ready.count)
        for link in ready where linked[link] != nil && node.peers.hasRoom(link) {
            step(.filled(CacheLink(raw: link.raw), false))
        }
        nanosLeft = Limits.guestNanosPerTurn
        var count = 0
        while nanosLeft > 0, count < waiting.count {
            step(read(waiting[count].number, waiting[count].question))
            count += 1
        }
        waiting.removeFirst(count)
        return !waiting.isEmpty || !fed.isEmpty
    }

    /// Tells every cache node what is durable; what finds no room is in the next word.
    func tell(_ testimony: Testimony) {
        for link in linked.keys { _ = say(.testimony(testimony), over: link) }
    }

    /// Says something of function versions to a cache node.
    func send(_ message: RolloutMessage, to node: NodeID) {
        guard let link = linked.first(where: { $0.value.node == node })?.key else { return }
        // What finds no room is made good by the next word, or asked for again.
        _ = say(.rollout(message), over: link)
    }

    private func send(_ message: CacheMessage, over link: CacheLink) {
        let id = PeerLinkID(link)
        let isSaid = say(message, over: id)
        // Before anything else happens: nothing then overtakes what waits for room.
        if !isSaid || !node.peers.hasRoom(id) { events.insert(.filled(link, true), at: 1) }
        guard !message.mayBeSkipped else { return }
        // Whoever lacks a setting would judge by older ones.
        if isSaid { fed.append(id) } else { node.peers.end(id) }
    }

    /// Every message to a cache node passes here; false if the connection did not take it.
    func say(_ message: CacheMessage, over link: PeerLinkID) -> Bool {
        let permitted: CacheMessage? =
            link.isOfSite
            ? node.sites?.rights(of: link)?.outgoing(message, functions: node.deploys.machine)
            : message
        guard let message = permitted else { return false }
        buffer.removeAll(keepingCapacity: true)
        message.encode(into: &buffer)
        return node.peers.say(buffer, over: link)
    }
}

extension PeerLinkID {
    fileprivate init(_ link: CacheLink) { self.init(raw: link.raw) }
}
