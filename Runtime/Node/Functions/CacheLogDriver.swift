// Fetches a function's log from the connected cache nodes, and on a cache node sends it.
//
//     GET /v1/functions/logs ─► upstream node ── wantLog ──► each cache node
//                            ◄─               ◄── log ─────
//
// A log can contain personal data, so it travels only on request and no upstream node keeps it.

import AdminAPI
import Cluster
import FunctionHost
import NodeCatalog
import NodeConfig
import Servers
import Suppression

/// Both ends of that exchange; part of the node loop.
final class CacheLogDriver {
    private struct Pending {
        let exchange: Exchange
        let deadline: Deadline
        var logs: [PeerLinkID: CacheLog]
        var awaited: Set<PeerLinkID>
    }

    private unowned let node: NodeLoop
    /// Each holds a connection of the admin listener, which limits their number.
    private var pending: [UInt64: Pending] = [:]
    private var requestsCount: UInt64 = 0

    init(on node: NodeLoop) { self.node = node }

    /// Asks these cache nodes, and responds once all have answered or the time is up.
    func request(_ name: String, from caches: [PeerLinkID: PeerIdentity], for exchange: Exchange) {
        requestsCount += 1
        let frame: [UInt8] = PeerNotice.wantLog(number: requestsCount, function: name).encoded
        let asked: [PeerLinkID] = caches.keys.filter {
            node.catalog.has(.cacheLogs) && node.peers.say(frame, over: $0)
        }
        pending[requestsCount] = Pending(
            exchange: exchange,
            deadline: Deadline(
                after: asked.isEmpty ? 0 : Limits.cacheLogNanos,
                from: node.now().running
            ),
            logs: caches.mapValues {
                CacheLog(name: String(decoding: $0.name, as: UTF8.self), id: $0.node.raw)
            },
            awaited: Set(asked)
        )
    }

    /// Takes a cache node's answer.
    func received(_ entries: [FunctionLogEntry], number: UInt64, over link: PeerLinkID) {
        guard pending[number]?.awaited.remove(link) != nil else { return }
        pending[number]?.logs[link]?.entries = entries
        if pending[number]?.awaited.isEmpty == true { respond(number) }
    }

    func tick(now: RunningTime) {
        for (number, request) in pending where request.deadline.hasPassed(at: now) {
            respond(number)
        }
    }

    /// On a cache node: sends the newest entries of all versions of a function.
    func send(logOf name: String, number: UInt64, over link: PeerLinkID) {
        guard let server = node.holders?.server, server.hasRoom(link) else { return }
        let all: [FunctionLogEntry] = node.deploys.ready(name)
            .flatMap { $0.lineEntries + $0.failureEntries }
            .sorted { ($0.atMillis, $0.number) < ($1.atMillis, $1.number) }
        let newest: [FunctionLogEntry] = Array(all.suffix(FunctionLogEntry.mostCount))
        let frame: [UInt8] = PeerNotice.log(number: number, newest).encoded
        _ = server.send(link, frame.span)  // the upstream node reports a missing answer
    }

    private func respond(_ number: UInt64) {
        guard let request = pending.removeValue(forKey: number) else { return }
        let logs: [CacheLog] = request.logs.values.sorted { ($0.name, $0.id) < ($1.name, $1.id) }
        node.adminService.answer(logs, to: request.exchange)
    }
}
