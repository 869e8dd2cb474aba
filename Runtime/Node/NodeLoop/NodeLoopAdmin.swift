// The node loop's side of the admin routes. AdminAPI's NodeInterfaces.swift documents each member.

import AdminAPI
import Cluster
import EventLoop
import Glibc
import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
import Servers
import Storage
import Suppression

extension NodeLoop: AdminListener {
    func relay(_ route: AdminRoute, _ call: Call, as key: KnownKey, _ exchange: Exchange) -> Bool {
        let relayed = RelayedCall(exchange: exchange, route: route, call: call, key: key)
        return doors[0].mailbox.post(.relayed(relayed))
    }
}

extension NodeLoop: SettingsStore {
    var provenNanos: UInt64? { proof.asOfNanos }
    var isOutOfContact: Bool { admission.isOutOfContact }

    func requestLease() { step(.leaseWanted) }

    func write(_ registers: [Register], answering pending: (Exchange, AdminAnswer)?) {
        let waiter: Waiter = pending.map { .admin($0, $1) } ?? .nobody
        request(registers.map(Draft.register), policy: .strict, waiter: waiter)
    }
}

extension NodeLoop: ClusterControl {
    var origin: Origin { Origin(node: identity.nodeID, epoch: identity.epoch) }
    var voters: VoterSet { core.votersInForce }
    var isSeated: Bool { core.isSeated }
    var isCloned: Bool { peers.isCloned }
    var isEvicted: Bool { peers.isEvicted }
    var linkedPeers: [LinkedPeer] { peers.peers }

    func hasConfirmed(slot: Int) -> Bool { core.hasConfirmed(slot: slot) }

    func holdings(of key: PeerSecret) -> [PeerHolding] { peers.holdings(of: key) }

    func evict(_ node: NodeID) -> UInt64 {
        let count: UInt64 = core.owed(of: core.held.written(by: node)).count
        peers.members?.evict(node)
        return count
    }

    func leave() -> LeaveOutcome { leaves.beginLeaving() }

    func askToLeave(_ node: NodeID, name: String, _ exchange: Exchange) {
        leaves.ask(node, name: name, exchange)
    }

    func propose(_ voters: VoterSet, _ exchange: Exchange, _ answer: AdminAnswer) {
        let ticket: Ticket = newTicket()
        waiters[ticket] = .admin(exchange, answer)
        step(.proposed(ticket, voters))
    }
}

extension NodeLoop: RecoveryState {
    var isHeld: Bool { life.isHeld }
    var isJoining: Bool { core.isJoining }
    var dark: DarkTime? { life.dark }

    var missingWritesCount: Int {
        Int(clamping: progress.everything(held: core.held).subtracting(core.held).count)
    }

    func lackingWritesCount(of node: NodeID) -> UInt64 {
        let all: HeldSet = progress.union(held: core.held)
        return node == identity.nodeID
            ? all.subtracting(core.held).count : progress.lack(of: node, in: all)
    }

    func missingNanos(of voter: NodeID, now: UInt64) -> UInt64 {
        absences.missingNanos(voter, now: now)
    }

    func isAnybodyWaiting(now: UInt64) -> Bool { absences.isAnybodyWaiting(now: now) }
}

extension NodeLoop: NodeMonitor {
    var health: HealthReport { healthWatch.clusterReport }
    var joining: Joining { joiner.joining }
    var diskFormat: UInt64 { upgrade.format }
    var refusedPeers: [String: ClosedRange<UInt16>] { peers.refused }

    var offlinePeriod: (fromMillis: UInt64, untilMillis: UInt64)? {
        guard life.wasOff, let last = life.last else { return nil }
        return (last.wallMillis, life.beganMillis)
    }

    func publishedUnready(forOptOuts: Bool) -> Unready? {
        // Not before the serving loops have been told, and not a tick too long.
        let published: PublishedReadiness = forOptOuts ? metrics.writability : metrics.readiness
        let cause: Unready? = forOptOuts ? unwritable : unready
        return cause == .drained ? .stopping : cause ?? published.unready
    }

    func askToStop() -> StopAnswer { healthWatch.askToStop() }

    func counts() -> (marks: Int, owed: Int, probations: Int) {
        (metrics.marks.now, holders?.owedCount ?? owedCount, probation.bounces.openCount)
    }

    var heldWrites: HeldSet { core.held }

    var stateBytes: Int { store.stateBytes }

    func reportedFormat(of node: NodeID) -> UInt16? { notices.traffic.reports[node]?.format }

    func currentTraffic() -> TrafficHistory {
        recorder.noteTraffic()
        return recorder.traffic
    }
}

extension NodeLoop: HistoryReader {
    func requestCheckpoint() { store.requestCheckpoint() }

    func hasCheckpointed(_ sequence: UInt64) throws -> Bool { try view.shows(sequence) }

    func facts(after place: [UInt8], limit: Int) throws -> (facts: [Fact], next: [UInt8]?) {
        try view.facts(after: place, limit: limit)
    }

    func acts(after place: [UInt8], limit: Int) throws -> (acts: [Act], next: [UInt8]?) {
        try view.acts(after: place, limit: limit)
    }

    func storedSetting(_ name: [UInt8]) throws -> Register? {
        try view.read { try $0.register(name) }
    }

    func hasErased(_ tenant: KnownTenant) -> Bool { sweeper.hasErased(tenant) }

    var finishedPurgesHash: UInt64 { purges.finishedHash() }
}
