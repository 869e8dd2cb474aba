// Fetches a function's log from the other nodes, and sends this node's log to those that ask.
//
//     GET /v1/functions/logs ─► member ── wantLog ──► its cache nodes
//                                      ── wantNodeLog ──► member ── wantLog ──► its cache node
//
// A log can contain personal data, so it travels only on request and no other node keeps it.

import AdminAPI
import Cluster
import FunctionHost
import NodeCatalog
import NodeConfig
import Servers
import Storage
import Suppression

/// All sides of that exchange; part of the node loop.
final class CacheLogDriver {
    /// A request for one node's log.
    private struct Question {
        let number: UInt64
        let link: PeerLinkID
        let notice: PeerNotice
        /// Nil until the request is sent.
        var deadline: Deadline?
        /// Gets nil if the node does not respond.
        let finish: ([FunctionLogEntry]?) -> Void
    }

    private unowned let node: NodeLoop
    /// Each serves a connection of some admin listener, which limits their number.
    private var questions: [Question] = []
    private var questionsCount: UInt64 = 0
    /// Requests that found no other node; a route cannot complete its own request.
    private var unanswered: [Exchange] = []

    init(on node: NodeLoop) { self.node = node }

    private var caches: [PeerLinkID: PeerIdentity] { node.hasGuests ? node.guests.linked : [:] }

    /// Asks every other node, and responds once each has answered or has had its time.
    func request(_ name: String, for exchange: Exchange) {
        var targets: [NodeID: (link: PeerLinkID, log: CacheLog)] = [:]
        for entry in node.fleet.connected {
            guard let route = entry.route, route != 0 else { continue }
            var log: CacheLog = CacheLog(name: entry.report.name, id: entry.report.node.raw)
            log.isMember = !entry.report.isCache
            targets[entry.report.node] = (PeerLinkID(raw: route), log)
        }
        for (link, peer) in caches {
            let name: String = String(decoding: peer.name, as: UTF8.self)
            targets[peer.node] = (link, CacheLog(name: name, id: peer.node.raw))
        }
        targets = targets.filter {
            node.catalog.deploys(to: $0.key, function: name, in: node.deploys.machine)
        }
        guard !targets.isEmpty else { return unanswered.append(exchange) }
        var logs: [CacheLog] = []
        for (id, target) in targets {
            ask(id, over: target.link, for: name) { [unowned node, count = targets.count] entries in
                logs.append(target.log)
                logs[logs.count - 1].entries = entries
                guard logs.count == count else { return }
                logs.sort { ($0.name, $0.id) < ($1.name, $1.id) }
                node.adminService.answer(logs, to: exchange)
            }
        }
        sendWaiting()
    }

    /// Takes a node's answer.
    func received(_ entries: [FunctionLogEntry], number: UInt64, over link: PeerLinkID) {
        guard let at = questions.firstIndex(where: { $0.number == number && $0.link == link })
        else { return }
        questions.remove(at: at).finish(entries)
        sendWaiting()
    }

    func tick(now: RunningTime) {
        while let exchange = unanswered.popLast() { node.adminService.answer([], to: exchange) }
        guard !questions.isEmpty else { return }
        while let at = questions.firstIndex(where: { $0.deadline?.hasPassed(at: now) == true }) {
            questions.remove(at: at).finish(nil)
        }
        sendWaiting()
    }

    /// Sends the newest entries of all versions of a function.
    func send(logOf name: String, number: UInt64, over link: PeerLinkID) {
        let all: [FunctionLogEntry] = node.deploys.ready(name)
            .flatMap { $0.lineEntries + $0.failureEntries }
            .sorted { ($0.atMillis, $0.number) < ($1.atMillis, $1.number) }
        let newest: [FunctionLogEntry] = Array(all.suffix(FunctionLogEntry.mostCount))
        _ = send(.log(number: number, newest), over: link)  // the peer reports a missing answer
    }

    /// Sends a member the log of this node, or of one of its cache nodes.
    func relay(logOf name: String, on id: NodeID, number: UInt64, over link: PeerLinkID) {
        guard id != node.identity.nodeID else {
            return send(logOf: name, number: number, over: link)
        }
        guard let cache = caches.first(where: { $0.value.node == id })?.key,
            node.catalog.deploys(to: id, function: name, in: node.deploys.machine)
        else { return }
        ask(id, over: cache, for: name) { [unowned self] entries in
            if let entries { _ = send(.log(number: number, entries), over: link) }
        }
        sendWaiting()
    }

    private func ask(
        _ id: NodeID,
        over link: PeerLinkID,
        for name: String,
        then finish: @escaping ([FunctionLogEntry]?) -> Void
    ) {
        questionsCount += 1
        let notice: PeerNotice =
            caches[link] == nil
            ? .wantNodeLog(number: questionsCount, function: name, id)
            : .wantLog(number: questionsCount, function: name)
        questions.append(
            Question(number: questionsCount, link: link, notice: notice, finish: finish)
        )
    }

    /// Sends the first few questions of each connection.
    private func sendWaiting() {
        var counts: [PeerLinkID: Int] = [:]
        for at in questions.indices {
            let link: PeerLinkID = questions[at].link
            counts[link, default: 0] += 1
            guard questions[at].deadline == nil, counts[link] ?? 0 <= Limits.logQuestionsCount
            else { continue }
            let isSent: Bool = send(questions[at].notice, over: link)
            let nanos: UInt64 = Limits.cacheLogNanos * (caches[link] == nil ? 2 : 1)
            questions[at].deadline = Deadline(after: isSent ? nanos : 0, from: node.now().running)
        }
    }

    private func send(_ notice: PeerNotice, over link: PeerLinkID) -> Bool {
        guard let server = node.holders?.server ?? node.peers.server(of: link), server.hasRoom(link)
        else { return false }
        let frame: [UInt8] = notice.encoded
        return server.send(link, frame.span)
    }
}
