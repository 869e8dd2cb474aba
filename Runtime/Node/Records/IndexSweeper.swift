// Removes erased recipients and purged tenants from the index, in the background.
//
//     an erasure is counted ──► read a page each tick ──► wait for the other nodes ──► rewrite
//
// `IndexErasure` decides what is replaced and when. A pass stores its position once a minute.
// The entries of a purged tenant are pointed at its order; that alone waits for no other node.

import AdminAPI
import Cluster
import NodeCatalog
import NodeConfig
import NodeShared
import Storage
import Suppression

/// Sweeps the index of one node after erasures.
final class IndexSweeper {
    /// The part of a pass over the index that is stored next.
    private struct Pass {
        var sweep: IndexSweep
        var pagesCount: Int = 0
        var replacements: [(before: DotTarget, after: Change)] = []
        var bytes: Int = 0
        /// What this node held when the replacements were chosen; nil while more are collected.
        var held: HeldSet?
        var durableSinceNanos: UInt64?
    }

    /// Bytes of replacements in one transaction of the checkpointer.
    private static let rewriteBytes: Int = 4 << 20
    /// Pages after which the position is stored: a minute of ticks.
    private static let rewritePagesCount: Int = 600
    /// Nanoseconds between two looks at the counter, and at what the other nodes hold.
    private static let lookNanos: UInt64 = 500_000_000
    /// Nanoseconds before a pass that could not read the state begins again.
    private static let retryNanos: UInt64 = 600_000_000_000

    private unowned let node: NodeLoop
    private let rules: IndexErasure = IndexErasure()
    private var pass: Pass?
    /// The counter of the last finished pass, which the state may not show yet.
    private var sweptCount: UInt64?
    private var dueNanos: UInt64 = 0

    init(on node: NodeLoop) { self.node = node }

    /// Once a tick.
    func tick(now: UInt64) {
        // A node without a lease may lack records.
        guard now >= dueNanos, node.holders == nil, !node.purges.isWaiting,
            node.lease.current.permitsAllow(now: now, boundNanos: node.config.stalenessBoundNanos)
        else { return }
        do {
            if pass == nil { try begin(now: now) }
            guard var current = pass.take() else { return }
            if current.held == nil { try readPage(&current) }
            if let held = current.held, isSafe(&current, held, now: now) {
                node.store.rewrite(IndexRewrite(current.replacements, of: current.sweep))
                guard !current.sweep.isAtEnd else {
                    return sweptCount = current.sweep.erasuresCount
                }
                current = Pass(sweep: current.sweep)
            }
            pass = current
        } catch {
            node.log.warning("the index cannot be read to erase recipients", ["cause": "\(error)"])
            dueNanos = now + IndexSweeper.retryNanos
        }
    }

    private func begin(now: UInt64) throws {
        let due: IndexSweep? = try node.view.read { try $0.dueIndexSweep() }
        guard let due, due.erasuresCount != sweptCount else {
            return dueNanos = now + IndexSweeper.lookNanos
        }
        pass = Pass(sweep: due)
    }

    private func readPage(_ pass: inout Pass) throws {
        let last: Dot? = pass.sweep.last
        let page: [(Dot, DotTarget)] = try node.view.read { try $0.indexPage(after: last) }
        let orders: PurgeOrders = node.purges.progress.deletable
        for (dot, target) in page {
            pass.sweep.last = dot
            if let purged = orders.replacement(of: target, at: dot) {
                // External IDs of other tenants stay, unless their recipients were erased.
                let change: Change = try rules.rewritten(purged, erased: erasedRecord) ?? purged
                pass.replacements.append((target, change))
                pass.bytes += change.approximateBytes
                continue
            }
            // A write that is not held may be a list, of which only one record has come so far.
            guard let change = try replacement(of: target, at: dot), node.core.held.contains(dot)
            else { continue }
            pass.replacements.append((target, change))
            pass.bytes += change.approximateBytes
        }
        pass.sweep.isAtEnd = page.isEmpty
        pass.pagesCount += 1
        if page.isEmpty || pass.bytes >= IndexSweeper.rewriteBytes
            || pass.pagesCount >= IndexSweeper.rewritePagesCount
        {
            pass.held = node.core.heldOrArriving
        }
    }

    private func replacement(of target: DotTarget, at dot: Dot) throws -> Change? {
        switch target {
        case .mark(let key):
            guard let mark = try erasedRecord(key, dot), rules.forgets(dot, in: mark) else {
                return nil
            }
            return .erased(dot)
        case .whole(let bytes):
            return try rules.rewritten(try Change(decoding: bytes.span), erased: erasedRecord)
        case .register, .damaged: return nil
        }
    }

    /// The record of a recipient who was ever erased, unless the write came after their return.
    private func erasedRecord(_ key: MarkKey, _ dot: Dot?) throws -> Mark? {
        if node.catalog.tenant(key.person.tenant)?.isErased != true {
            guard node.view.memory().filter.hasSeen(key.person, .tenant),
                try node.view.storedMark(key.person.erasure)?.isEmpty == false,
                try !node.view.read({ try $0.hasRow(of: key, dot) })
            else { return nil }
        }
        guard dot != nil else { return Mark() }
        return try node.view.storedMark(key).flatMap { $0.isEmpty ? nil : $0 }
    }

    private func isSafe(_ pass: inout Pass, _ held: HeldSet, now: UInt64) -> Bool {
        if pass.replacements.allSatisfy({ $0.after.register != nil }) { return true }
        if pass.durableSinceNanos == nil, node.core.durable(of: held) == held {
            pass.durableSinceNanos = now
        }
        let isEverywhere: Bool = node.memberRows.allSatisfy { row in
            row.record.facts.holds != .all || row.state.isGone
                || row.record.node == node.identity.nodeID
                || node.progress.lack(of: row.record.node, in: held) == 0
        }
        let durableNanos: UInt64? = pass.durableSinceNanos.map { now - $0 }
        if rules.mayRewrite(durableNanos: durableNanos, isEverywhere: isEverywhere) { return true }
        dueNanos = now + IndexSweeper.lookNanos
        return false
    }
}
