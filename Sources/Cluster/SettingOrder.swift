// Decides when a node may sign an admin's change of a setting, and which number the change gets.
//
// The node signs only under a lease that is newer than the request, so it has seen every setting
// that was acknowledged before. It numbers the setting by the clock, so a write that was cut off
// just after its lease loses against every later command.

import Suppression

/// The rules by which a failed command does not overturn a later one.
package struct SettingOrder: Sendable {
    /// What a node does next with a request that waits.
    package enum Step: Sendable {
        case wait
        /// Validate the request and sign its settings.
        case sign
        /// Sign, but report a failure: a setting that this node lacks may win.
        case signUnconfirmed
        case refuse
    }

    /// A rule that the simulator leaves out, to show that it notices.
    enum Bug: CaseIterable, Sendable {
        case olderLeaseSuffices, clockIgnored, knownIgnored, removalRefused, abandonedRequestRuns
    }

    var bug: Bug?

    package init() {}

    /// Decides about a request that arrived at `requestedNanos`.
    ///
    /// The node has every setting that was acknowledged before `provenNanos`. An urgent request
    /// withdraws a permission, so it is never dropped. The client of an abandoned request has
    /// stopped waiting, and may have sent a later command to another node.
    package func step(
        requestedNanos: UInt64,
        provenNanos: UInt64?,
        isLate: Bool,
        isUrgent: Bool,
        isAbandoned: @autoclosure () -> Bool
    ) -> Step {
        if let provenNanos, provenNanos >= requestedNanos || bug == .olderLeaseSuffices {
            return isUrgent || bug == .abandonedRequestRuns || !isAbandoned() ? .sign : .refuse
        }
        guard isLate else { return .wait }
        return isUrgent && bug != .removalRefused ? .signUnconfirmed : .refuse
    }

    /// The generation of the write that follows generation `known`; nil if no number is left.
    package func generation(
        of name: [UInt8],
        after known: UInt64,
        in eras: Eras,
        nowMillis: UInt64
    ) -> UInt64? {
        var next: UInt64 = bug == .knownIgnored ? 1 : known + 1
        // The voters also write a function's setting, and only below 2^32.
        if !name.starts(with: "function/".utf8) {
            let usesClock: Bool = name != Setting.votersName && bug != .clockIgnored
            let startMillis: UInt64 = UInt64(eras.latest?.era.number ?? 0) * 1_000
            let ageMillis: UInt64 = usesClock ? nowMillis - min(nowMillis, startMillis) : 0
            let room: UInt64 = UInt64.max - eras.base
            next = max(next, eras.base + min(max(ageMillis, 1), room))
        }
        return next < Suppression.Limits.generationsEnd ? next : nil
    }
}

extension Core {
    /// Whether this node has every acknowledged setting, although it may get no lease.
    ///
    /// The only voter has no lease while its records are damaged, or while new voters catch up.
    /// No write is acknowledged without this voter, until it has voted for the next voter list.
    package var hasAllSettingsWithoutLease: Bool {
        guard let slot: Int = ownSlot, voters.outgoing.count == 1, voters.outgoing.contains(slot),
            choosing.acceptor.accepted == nil
        else { return false }
        guard voters.isJoint else { return isDamaged }
        // Without a majority, the node would store a change that cannot be acknowledged.
        var connected: SlotMask = SlotMask()
        for at in voters.slots.indices where at == slot || spread.peer(voters.slots[at].node) != nil
        {
            connected.insert(at)
        }
        // The witness file may yet show that this disk was rolled back.
        return isSeated && !awaitsWitness && voters.isMajority(connected)
    }
}
