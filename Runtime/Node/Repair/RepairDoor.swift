// The door of repair: what the machine orders is carried out here, a little every turn.
//
//     quell repair, timer ──► order: every peer in turn ──► machine ──► answer with all reports
//     look-ups                one a turn, 256 marks, so that nobody's check waits longer than 1 ms
//     marks that came         through the Core's log, and taken only when that has committed them
//
// A damaged node (its marks are not those that it wrote) gives out no lease, and repairs itself
// every second. It is trusted again when it was found equal to others who hold what it holds
// (Cluster's RepairTrust): then what the disk says is written down as right, and the lease of the
// others counts.

import AdminAPI
import Cluster
import EventLoop
import NodeCatalog
import NodeConfig
import NodeShared
import Servers
import Storage
import Suppression

/// Drives the machine; the node loop's own.
///
/// It works with what the node loop has: its view of the marks, the Core's log, the peers.
final class RepairDoor: RepairControl {
    private unowned let node: NodeLoop
    private(set) var machine: Repair
    private var effects: [RepairEffect] = []
    /// Differences are still being read out of cells.
    private var isPeeling = false
    /// Look-ups for a turn that has time.
    private var reads: [RepairEffect] = []
    /// The look-up that was begun and goes on in the next turn, as with many tenants.
    private var search: (id: RepairID, marks: MarkSearch)?
    /// Marks that the log has no room for yet.
    private var merges: [(id: RepairID, rows: [RepairRow])] = []
    /// Marks on their way through the log.
    private var storing: [(id: RepairID, through: UInt64)] = []
    private(set) var orders: [RepairOrder] = []
    /// What proves to a damaged node that its marks are whole.
    private var trust: RepairTrust
    /// The marks are not those that this node wrote.
    private(set) var isDamaged: Bool
    /// How often the store has found damage.
    private var findingsCount = 0
    /// The store has not finished a pass since it started or last found damage.
    private var isMending = true
    let deep: DeepVerification
    let journal: RepairJournal
    private var nextNanos: UInt64?
    /// When a damaged node next tries to repair itself.
    private var retryNanos: UInt64 = 0
    private var verifiedNanos = Clock.bootNanoseconds()

    private static let readWarning: StaticString =
        "records for a peer could not be read; the comparison stops"
    static let damageWarning: StaticString =
        "stored records differ from what this node wrote: no lease until they are repaired"

    init(on node: NodeLoop) {
        self.node = node
        deep = DeepVerification(on: node)
        journal = RepairJournal(on: node)
        isDamaged = node.identity.damage.isOfState
        machine = Repair(own: node.identity.nodeID, isDamaged: isDamaged)
        trust = RepairTrust(held: node.identity.heldSet)
        if isDamaged { node.metrics.corruptionFound.add(1) }
    }

    var progress: (found: Int, settled: Int) { machine.progress }

    var record: RepairRecord { journal.record }

    // MARK: in

    /// A peer said something; some of it proves what it holds.
    func heard(_ message: Message, from peer: NodeID) {
        if isDamaged || !node.joiner.joining.isOver {
            trust.heard(message, from: peer, held: node.core.held)
        }
        if case .repair(let number, let message) = message {
            switch message {
            case .verify, .verified: return deep.heard(message, number: number, from: peer)
            default: break
            }
            step(.received(RepairID(peer: peer, number: number), message))
        }
    }

    /// A link came or went; what was said over the one before may be lost with it.
    func relinked(_ peer: NodeID) {
        trust.relinked(peer)
        deep.relinked(peer)
        step(.unlinked(peer))
    }

    /// Hands an event to the repair machine and carries out what follows.
    func step(_ event: RepairEvent) {
        var effects: [RepairEffect] = []
        swap(&effects, &self.effects)
        effects.removeAll(keepingCapacity: true)
        machine.step(event, in: context, now: node.loop.clock.now, into: &effects)
        for effect in effects { execute(effect) }
        swap(&effects, &self.effects)
    }

    private var context: RepairContext {
        // Listing the members has a cost, and only a conversation needs them.
        let others = machine.conversationsCount > 0 ? node.repairPeers : []
        // The progress learns of an order only at the next tick.
        let isCurrent: Bool = node.purges.progress.orders.hash == node.signatories.purged.hash
        return RepairContext(
            own: node.core.own,
            held: node.core.held,
            others: others.map { ($0.node, $0.isLinked) },
            ordersHash: isCurrent ? node.purges.progress.comparisonHash : nil,
            lines: node.core.lines,
            peersOnSlowLines: node.core.peersOnSlowLines
        )
    }

    private func execute(_ effect: RepairEffect) {
        switch effect {
        case .freeze: node.store.freeze()
        case .send(let id, let message): node.peers.send(.repair(id.number, message), to: id.peer)
        case .lookUp, .list, .read: reads.append(effect)
        case .merge(let id, let rows): merges.append((id, rows))
        case .again:
            isPeeling = true
            node.loop.again()
        case .proved(let peer, let isAsked): proved(equal: peer, isAsked: isAsked)
        case .exchanged(let peer):
            trust.exchanged(with: peer)
            if isProved { endQuarantine("the records match those of other nodes again") }
        case .drop(let consents):
            node.log.warning(
                "removing consents that a healthy node does not have",
                ["marks.count": "\(consents.count)"]
            )
            node.store.drop(consents)
            trust.dropped(held: node.core.heldOrArriving)
        case .report(let report):
            node.histories.compare(after: report, for: orders.first) { [unowned self] report in
                node.settings.compare(after: report, for: orders.first) { [unowned self] in
                    reported($0)
                }
            }
        }
    }

    /// A turn's share of the work.
    func turn() {
        if !orders.isEmpty { goOnRepairing() }
        mergeNext()
        while let first = storing.first, node.core.hasSettled(first.through) {
            storing.removeFirst()
            step(.stored(first.id))
        }
        if isPeeling || machine.isCatchingUp {
            isPeeling = false
            step(.turned)
        }
        if search == nil, !reads.isEmpty { read(reads.removeFirst()) }
        searchOn()
        if search != nil || !reads.isEmpty { node.loop.again() }
    }

    private func searchOn() {
        guard var current = search.take() else { return }
        do {
            guard let read = try node.view.step(&current.marks) else { return search = current }
            step(.found(current.id, read.found, read.gaps))
        } catch { node.log.warning(Self.readWarning, error) }
    }

    private func read(_ effect: RepairEffect) {
        guard let key = node.catalog.sketchKey else { return }
        do {
            switch effect {
            case .lookUp(let id, let ids, let orChanged):
                search = (id, MarkSearch(ids: ids, under: key, orChanged: orChanged))
            case .read(let id, let keys):
                step(.read(id, try keys.map { try node.view.storedMark($0) }))
            case .list(let id, let partition):
                step(.listed(id, try node.view.ids(ofPartition: partition, under: key)))
            default: break
            }
        } catch {
            node.log.warning(Self.readWarning, error)
        }
    }

    /// Whether records from a peer wait for room in the log or in the checkpointer's backlog.
    var hasRowsToMerge: Bool { !merges.isEmpty }

    private func mergeNext() {
        while let (id, rows) = merges.first {
            guard let through = node.merge(rows) else { return }
            merges.removeFirst()
            storing.append((id, through))
            if isDamaged { journal.mended(rows.count) }
        }
    }

    /// Once a tick.
    func tick() {
        step(.ticked)
        journal.tick()
        mergeNext()
        deep.beginPass()
        goOnRepairing()
        let now = Clock.bootNanoseconds()
        if !orders.isEmpty { retryNanos = now + Limits.damagedRetryNanos }
        let retries = isMendable && node.config.repairIntervalNanos > 0 && now >= retryNanos
        let isScheduled: Bool = isDue(mayBegin: node.isReady || node.isLeavingBalancer || isDamaged)
        if isScheduled { node.settings.verifyInBackground() }
        if isScheduled || retries, orders.isEmpty {
            retryNanos = now + Limits.damagedRetryNanos
            let all = node.repairPeers
            begin(RepairOrder(exchange: nil, isDry: false, waiting: all, all: all))
        }
        node.metrics.repairDamaged.set(isDamaged ? 1 : 0)
        let ageNanos = node.config.isCache ? 0 : now - min(now, verifiedNanos)
        node.metrics.verifyAge.set(Int(ageNanos / 1_000_000_000))
    }

    /// Whether the background's time has come; the first is one interval after the node is ready.
    private func isDue(mayBegin: Bool) -> Bool {
        let interval = node.config.repairIntervalNanos
        // A cache node has no records to compare.
        guard interval > 0, !node.config.isCache, mayBegin || nextNanos != nil else { return false }
        let now = Clock.bootNanoseconds()
        // A reload may have shortened the interval.
        let due = min(nextNanos ?? .max, now + interval)
        nextNanos = due
        guard now >= due else { return false }
        nextNanos = now + interval
        return true
    }

    // MARK: orders

    /// Takes an order; false when too many wait.
    @discardableResult
    func begin(_ order: RepairOrder) -> Bool {
        guard orders.count < Limits.repairOrdersCount else { return false }
        orders.append(order)
        // Begun in a later turn: with no peer linked it is over at once, and an answer that comes
        // before its request waits for one is lost.
        if order.exchange == nil { goOnRepairing() } else { node.loop.again() }
        return true
    }

    private func goOnRepairing() {
        while !machine.isBusy, var order = orders.first {
            guard order.current == nil else { return }
            if order.isDeep, order.deep == nil {
                guard let result = deep.result(among: order.all) else { return }
                order.deep = result
                orders[0] = order
            }
            guard !order.waiting.isEmpty else {
                if passAgain(&order) { continue }
                orders.removeFirst()
                finish(order)
                continue
            }
            let next = order.waiting.removeFirst()
            guard next.isLinked else {
                var report = RepairReport(peer: next.node)
                report.failure = .unreachable
                // A node with a new disk has a new ID. `quell doctor` reports the former one.
                let isFormer: Bool =
                    next.state != .alive
                    && order.all.contains { $0.name == next.name && $0.isLinked }
                if !isFormer, !order.isSecondPass { order.reports.append((next.name, report)) }
                orders[0] = order
                continue
            }
            order.current = next
            orders[0] = order
            trust.asks(next.node)
            let limit = Cluster.Limits.self
            let rounds = order.isForJoining ? limit.joinRoundsCount : limit.repairRoundsCount
            step(.asked(peer: next.node, isDry: order.isDry, roundsCount: rounds))
        }
    }

    /// What came from one peer, the peers before it may lack.
    private func passAgain(_ order: inout RepairOrder) -> Bool {
        let pulled = order.reports.dropFirst().contains {
            $0.report.pulled > 0 || $0.report.tables.contains { $0.pulled > 0 }
        }
        guard pulled, !order.isDry, !order.isSecondPass, !order.isForJoining else { return false }
        order.isSecondPass = true
        order.waiting = order.all
        orders[0] = order
        return true
    }

    private func reported(_ report: RepairReport) {
        guard var order = orders.first, let current = order.current else { return }
        order.current = nil
        if let at = order.reports.firstIndex(where: { $0.report.peer == current.node }) {
            order.reports[at].report.join(report)
        } else {
            order.reports.append((current.name, report))
        }
        orders[0] = order
        node.metrics.repairDifferences.add(report.differences)
        node.metrics.repairBytes.add(report.bytesSent + report.bytesReceived)
        if report.differences > 0 {
            node.log.notice(
                "records were compared",
                [
                    "peer.name": current.name, "repair.differences": "\(report.differences)",
                    "repair.equal": "\(report.isEqual)",
                ]
            )
        }
        goOnRepairing()
    }

    private func finish(_ order: RepairOrder) {
        if order.isForJoining { return order.reports.forEach { node.joiner.compared($0.report) } }
        // A run with some of the peers says nothing about the others.
        let isWhole = order.all.count >= node.repairPeers.count
        if isWhole {
            let indirect: [NodeID] = order.all
                .filter { !$0.isLinked && node.needsNoConnection(to: $0.node, $0.state) }
                .map(\.node)
            node.metrics.repairUnequal.set(
                order.reports.count { !$0.report.isEqual && !indirect.contains($0.report.peer) }
            )
        }
        guard let exchange = order.exchange else { return }
        let peers = node.repairPeers
        let staysDamaged = isDamaged && isWhole
        node.complete(exchange) {
            $0.repaired(order, among: peers, isDamaged: staysDamaged)
        }
    }

    /// A pass for `--deep` has ended; nil when it could not begin yet.
    func audited(_ audit: Audit?) {
        guard let audit else { return deep.audited(nil) }
        node.settings.verify { [unowned self] isIntact in
            let isEqual: Bool = audit.isEqual && isIntact
            deep.audited(Audit(damagedCount: audit.damagedCount, isEqual: isEqual))
        }
    }

    func tablesVerified(corruptRows: [String: Int]) { deep.found(corruptRows: corruptRows) }

    // MARK: trust

    /// The store has found corrupt or missing records: the quarantine begins, or begins again.
    func foundDamage(_ findingsCount: Int) {
        self.findingsCount = findingsCount
        isMending = true
        if !isDamaged {
            node.log.warning(Self.damageWarning, [:])
            node.metrics.corruptionFound.add(1)
        }
        isDamaged = true
        trust.begin(held: node.core.heldOrArriving)
        node.step(.damaged)
        step(.damaged(true))
    }

    /// The store has verified every record.
    func verified(isWhole: Bool) {
        verifiedNanos = Clock.bootNanoseconds()
        isMending = false
        guard isWhole, isDamaged, !node.settings.machine.isDamaged else { return }
        endQuarantine("the records were mended, and none was lost")
    }

    /// Whether the node is damaged, and has already got the settings that other nodes have.
    private var isMendable: Bool { isDamaged && node.settings.hasAllSettings }

    private var isProved: Bool {
        let others = node.repairPeers.map(\.node)
        return isMendable
            && trust.isOver(node.core.votersInForce, own: node.identity.nodeID, others: others)
    }

    /// Whether this node is damaged and no other can repair it, as far as it has compared.
    var isStranded: Bool {
        let others = node.repairPeers.map(\.node)
        return isMendable && !isMending
            && trust.isStranded(node.core.votersInForce, own: node.identity.nodeID, others: others)
    }

    private func proved(equal peer: NodeID, isAsked: Bool) {
        trust.proved(peer, isAsked: isAsked)
        journal.comparedEqual(with: peer)
        guard isMendable else { return }
        guard isProved else { return proveOn() }
        endQuarantine("the records match those of other nodes again")
    }

    /// Takes the records as they are now for those that the node wrote.
    func endQuarantine(_ why: StaticString) {
        isDamaged = false
        node.settings.accept()
        node.store.forgetDamage(findingsCount: findingsCount)
        node.step(.repaired)
        step(.damaged(false))
        node.log.notice(why, [:])
    }

    /// A voter has found this damaged node equal; who asked for that waits for the lease, and the
    /// other voters that it takes need not wait for the background's next round.
    private func proveOn() {
        guard orders.isEmpty else { return }
        let rest = node.repairPeers.filter { !trust.hasAnswered($0.node) }
        begin(RepairOrder(exchange: nil, isDry: false, waiting: rest, all: rest))
    }
}

extension RepairReport {
    /// The second pass over the same peer.
    fileprivate mutating func join(_ next: RepairReport) {
        isEqual = next.isEqual
        isDoubted = next.isDoubted
        failure = next.failure
        missing = next.missing
        if history == nil {
            history = next.history
        } else if let more = next.history {
            history?.join(more)
        }
        if settings == nil {
            settings = next.settings
        } else if let more = next.settings {
            settings?.join(more)
        }
        artifactsCount = next.artifactsCount
        if let more = next.inFlight { inFlight = (inFlight ?? 0) + more }
        differences += next.differences
        pushed += next.pushed
        pulled += next.pulled
        floorBytes += next.floorBytes
        nanoseconds += next.nanoseconds
        guard next.differences > 0 else { return }
        bytesSent += next.bytesSent
        bytesReceived += next.bytesReceived
        roundTrips += next.roundTrips
    }
}
