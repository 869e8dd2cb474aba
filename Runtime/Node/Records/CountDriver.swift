// Moves counts between the worker threads, the store and the other nodes (Cluster's CountExchange).
//
//     worker threads, peers, cache nodes ──► one merge a second ──► store ── risen rows ──► peers
//
// A cache node has no table of counts, and sends its rows to an upstream node.

import AdminAPI
import Cluster
import EventLoop
import NodeCatalog
import NodeConfig
import NodeShared
import Storage
import Suppression

/// Runs the exchange of counts on the node loop.
final class CountDriver {
    private unowned let node: NodeLoop
    var exchange: CountExchange = CountExchange()
    /// Rows on their way to the store.
    private var pending: [[UInt8]: UInt64] = [:]
    private var flushNanos: UInt64 = 0
    private var resendNanos: UInt64 = 0
    private var expiredDay: UInt16?
    private var budget: TagBudget = TagBudget()

    init(on node: NodeLoop) { self.node = node }

    /// The label for a write's suppressions.
    ///
    /// An opt-out is never refused for its tag, so tags beyond the daily limit become `other`.
    func label(_ asked: CountLabel, for drafts: [Draft]) -> CountLabel {
        guard asked.tag != .untagged, case .suppress(let key, _, _, _)? = drafts.last,
            !budget.admits(asked.tag, of: key.person.tenant, day: today)
        else { return asked }
        return CountLabel(tag: .other, provider: asked.provider)
    }

    func linked(_ peer: NodeID) { exchange.linked(peer) }

    func unlinked(_ peer: NodeID) { exchange.unlinked(peer) }

    func received(_ message: CountMessage, from peer: NodeID) {
        switch message {
        case .rows(let rows): take(rows)
        case .summary, .want:
            guard let reply = exchange.reply(to: message, page: page) else { return }
            node.peers.send(.counts(reply), to: peer)
        }
    }

    /// Queues rows for the store; beyond the limit they are dropped, and arrive again later.
    func take(_ rows: [CountRow]) {
        guard pending.count < Limits.pendingCountRowsCount else { return }
        let purged: PurgeOrders = node.signatories.purged
        for row in rows where !purged.contains(ownerOfRow: row.key) {
            pending[row.key] = max(row.value, pending[row.key] ?? 0)
        }
    }

    func tick(now: UInt64) {
        guard node.catalog.clusterID != 0 else { return }
        if now >= flushNanos || node.metrics.counts.hasNewName {
            flushNanos = now + Limits.countFlushNanos
            let isResend: Bool = now >= resendNanos
            if isResend { resendNanos = now + Limits.countResendNanos }
            flush(all: isResend)
        }
        guard node.holders == nil else { return }
        // With a lease, the node has also compared its clock with those of a majority.
        if expiredDay != today, node.lease.current.asOfNanos != nil, !node.clocks.isDisputed {
            expiredDay = today
            node.store.change(counts: .expire)
        }
        for (peer, message) in exchange.ticked(now: now, page: page) {
            node.peers.send(.counts(message), to: peer)
        }
    }

    /// Passes on what has been collected.
    func flush(all: Bool) {
        let inbox: CountInbox = node.metrics.counts
        let own: [CountRow] = all ? inbox.takeAll(today: today) : inbox.takeChanged()
        if let holders = node.holders {
            for message in CountMessage.pages(of: own) { holders.send(message) }
            return
        }
        let rows: [CountRow] = own + pending.map { CountRow(key: $0.key, value: $0.value) }
        pending = [:]
        if !rows.isEmpty { node.store.change(counts: .merge(rows)) }
    }

    private var today: UInt16 { CountKey.day(ofMillis: Clock.wallMilliseconds()) }

    private func page(after key: [UInt8]) -> [CountRow] {
        do {
            return try node.view.read {
                try $0.countRows(after: key, limit: Cluster.Limits.countRowsCount)
            }
        } catch {
            node.log.warning("the counts cannot be read", error)
            return []
        }
    }
}
