// Which voters are missing and since when, and who waits for an operator.
//
//     linked here, or alive to somebody who is ──► seen        neither ──► missing since then
//     a node that is held or in doubt says so every second, as it confirms nothing
//
// A voter counts as missing only for as long as this life has watched: what was before its start,
// nobody knows.

import AdminAPI
import Cluster
import EventLoop
import NodeConfig
import Storage
import Suppression

/// What one life knows of others that are not there, or not believed.
struct Absences {
    private let beganNanos: UInt64
    private var seenNanos: [NodeID: UInt64] = [:]
    private var waitingNanos: [NodeID: UInt64] = [:]
    private var saidNanos: UInt64 = 0
    /// The command that the node has named since a time, and whether the log has it.
    private var advice: (command: String, nanos: UInt64, isLogged: Bool)?
    /// The node has found out whether most voters were offline with it.
    var hasComparedDowntime: Bool = false

    /// Begins to watch.
    init(beganNanos: UInt64) { self.beganNanos = beganNanos }

    /// These voters are there; others than voters are forgotten.
    mutating func saw(_ present: Set<NodeID>, of voters: VoterSet, now: UInt64) {
        seenNanos = seenNanos.filter { voters.slot(of: $0.key) != nil }
        for slot in voters.slots where present.contains(slot.node) { seenNanos[slot.node] = now }
    }

    /// For how long a voter has been missing.
    func missingNanos(_ node: NodeID, now: UInt64) -> UInt64 {
        now - min(now, seenNanos[node] ?? beganNanos)
    }

    /// A linked node says that it is held, or in doubt.
    mutating func waits(_ node: NodeID, now: UInt64) {
        waitingNanos = waitingNanos.filter { now < $0.value + 3 * AdminAPI.Limits.doubtWordNanos }
        waitingNanos[node] = now
    }

    /// Whether a node has said so a moment ago.
    func isWaiting(_ node: NodeID, now: UInt64) -> Bool {
        waitingNanos[node].map { now < $0 + 3 * AdminAPI.Limits.doubtWordNanos } ?? false
    }

    /// The time since which enough voters have said so to be a majority together with `own`.
    func majorityNanos(of voters: VoterSet, own: NodeID?) -> UInt64? {
        var heard: SlotMask = SlotMask()
        if let own, let slot = voters.slot(of: own) { heard.insert(slot) }
        if voters.isMajority(heard) { return .max }
        for (node, nanos) in waitingNanos.sorted(by: { $0.value > $1.value }) {
            if let slot = voters.slot(of: node) { heard.insert(slot) }
            if voters.isMajority(heard) { return nanos }
        }
        return nil
    }

    /// Whether any has.
    func isAnybodyWaiting(now: UInt64) -> Bool {
        waitingNanos.keys.contains { isWaiting($0, now: now) }
    }

    /// Whether it is time to log a command, because the node has needed it for a while.
    mutating func isAdviceDue(_ command: String?, now: UInt64) -> Bool {
        if command != advice?.command { advice = command.map { ($0, now, false) } }
        guard let advice, !advice.isLogged, now >= advice.nanos + Limits.stuckNanos else {
            return false
        }
        self.advice?.isLogged = true
        return true
    }

    /// Whether this node has to say so now.
    mutating func isWordDue(now: UInt64) -> Bool {
        guard now >= saidNanos + AdminAPI.Limits.doubtWordNanos else { return false }
        saidNanos = now
        return true
    }
}

extension NodeLoop {
    /// Once a tick.
    func absencesTick(now: UInt64) {
        let voters = core.votersInForce
        let linked = peers.peers.map(\.node)
        var present = Set(linked + [identity.nodeID])
        // A voter that is cut off from this node alone is there.
        if voters.slots.contains(where: { !present.contains($0.node) }) {
            present.formUnion(memberRows.filter { $0.state == .alive }.map(\.record.node))
        }
        absences.saw(present, of: voters, now: now)
        logDistrust(now: now)
        let isInDoubt = core.isDoubted && !core.isDark  // then the Core says so
        let isWaiting: Bool = life.isHeld || isInDoubt || witnesses.isOverdue
        guard isWaiting, absences.isWordDue(now: now) else { return }
        let own = Origin(node: identity.nodeID, epoch: identity.epoch)
        for node in linked { peers.send(.doubted(own), to: node) }
    }

    var heldMajorityNanos: UInt64? {
        if core.hasAllSettingsWithoutLease { return .max }
        let own: NodeID? = life.isHeld ? identity.nodeID : nil
        let nanos: UInt64? = absences.majorityNanos(of: core.votersInForce, own: own)
        return nanos != nil && missingWritesCount == 0 ? nanos : nil
    }

    /// What leases have proved in this life, unless they may have come from disks that went back.
    var trustedMillis: UInt64? {
        core.isDoubted || witnesses.hearing.upheld != nil ? nil : provenMillis
    }

    /// Everything acknowledged before this moment is shown here, for people; 0: never proved.
    ///
    /// Where this node was off, its disk may have been put back from before.
    var wholeMillis: UInt64 {
        let millis = life.dark?.wholeMillis ?? max(trustedMillis ?? 0, life.last?.wholeMillis ?? 0)
        // Then the disks went back before an earlier start, and nobody knows how far.
        if let said = witnesses.hearing.upheld?.testimony.millis, said < millis { return 0 }
        return millis - min(millis, Limits.wholeMarginMillis)
    }
}
