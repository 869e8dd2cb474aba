// Decides when a starting node stops waiting for its witness file, and when it may replace it.
//
// A rolled-back disk looks like any other, so a voter confirms no lease until it has read the file
// and holds the writes that it lists. It stores opt-outs meanwhile. If the file cannot be read, a
// lease from the other voters ends the wait, because they follow the same rule. Otherwise the wait
// times out, unless the file is required and this data directory has written it before.
//
// The default file is beside the configuration, so its disk is mounted: if it is missing, it is
// lost, and the node creates another once its wait has ended.
//
// The node keeps reading the file after the wait, so a disk that is mounted late still reveals a
// rollback (Docs/decisions/0028).

import Suppression

/// What one run of a node concludes from its witness file.
package struct WitnessGuard: Sendable {
    /// The result of the latest attempt to read the file.
    package enum Reading: Equatable, Sendable {
        /// The first attempt has not finished.
        case pending
        case unreadable
        /// There is no file, which is also how a disk looks before it is mounted.
        case missing
        /// The file is damaged, or belongs to another cluster or restore.
        case foreign
        case listing(Testimony)
    }

    /// A rule that the simulator leaves out, to show that it notices.
    enum Bug: CaseIterable, Sendable {
        case missingIsNew, requiredTimesOut, confirmsWhileLacking, readsOnce, ignoresOtherVoters
    }

    /// Whether the node must neither confirm nor use a lease.
    package private(set) var isWaiting: Bool = true
    /// The data directory records that the node has written this file before.
    package var isRecorded: Bool = false
    /// The node has been running for longer than it waits for a file that is not required.
    package var hasTimedOut: Bool = false
    var bug: Bug?
    private let isRequired: Bool
    private let isNewNode: Bool
    private let isDefault: Bool
    private var reading: Reading = .pending
    /// A list from the file with writes that the node lacks; it stays if the file disappears.
    private var unmet: Testimony?
    /// The writes on which the other voters' lease rests, some of which may be only in memory.
    private var leased: HeldSet?

    /// `isNewNode` means that the data directory was empty at the start.
    package init(isRequired: Bool, isNewNode: Bool, isDefault: Bool = false) {
        self.isDefault = isDefault
        self.isRequired = isRequired
        self.isNewNode = isNewNode
    }

    /// Whether the file lists writes that the node does not hold.
    package var lacksWrites: Bool { unmet != nil }

    /// Whether the wait for the file has no time limit.
    package var insistsOnFile: Bool { isRequired && isRecorded }

    /// Compares the file with the node's data, and reports missing writes to `hearing`.
    package mutating func judge(
        _ latest: Reading,
        by core: Core,
        in era: Era,
        nowNanos: UInt64,
        reportingTo hearing: inout Hearing
    ) {
        if isWaiting || bug != .readsOnce { reading = latest }
        // The earlier list comes first, because other nodes may keep extending a shared file.
        if let earlier: Testimony = unmet { compare(earlier, with: core, in: era) }
        if unmet == nil, case .listing(let list) = reading { compare(list, with: core, in: era) }
        if let unmet {
            hearing.hear(unmet, from: .file, nowNanos: nowNanos)
            if bug == .confirmsWhileLacking { isWaiting = false }
        } else if isWaiting {
            // A waiting node does not confirm its own lease, so any lease is from other voters.
            leased = core.lease.asOfNanos == nil ? nil : leased ?? core.visible
            isWaiting = !mayContinueUnread(holding: core.held)
        }
    }

    /// Ends the wait, because an operator has started a recovery since the node started.
    package mutating func release() { isWaiting = false }

    /// Whether a stopping node adds its last writes to the file.
    ///
    /// A voter stores opt-outs without a lease too, as just after a start or a change of voters. It
    /// then extends a file that it has read, but neither creates one nor sets one aside.
    package func listsAtStop(hasLease: Bool) -> Bool {
        guard !isWaiting, unmet == nil else { return false }
        if case .listing = reading { return true }
        return hasLease
    }

    /// The list that replaces the file as it was last judged; nil if the file must stay as it is.
    package func replacement(adding durable: Testimony) -> Testimony? {
        guard !isWaiting, unmet == nil else { return nil }
        switch reading {
        case .pending, .unreadable: return nil
        case .missing: return insistsOnFile && !isDefault ? nil : durable
        case .foreign: return durable
        case .listing(let list):
            let both: Testimony = list.joined(durable)
            let isSame: Bool = both.era == list.era && both.durable == list.durable
            return isSame && isRecorded ? nil : both
        }
    }

    private mutating func compare(_ list: Testimony, with core: Core, in era: Era) {
        let isMet: Bool = list.era < era || core.held.isSuperset(of: list.durable)
        unmet = isMet ? nil : list
        if isMet { isWaiting = false }
    }

    private func mayContinueUnread(holding held: HeldSet) -> Bool {
        switch reading {
        case .foreign: return true
        case .missing where (isNewNode || isDefault) && !isRecorded || bug == .missingIsNew:
            return true
        // A slow disk gets its time even under a lease: the other voters may have no witness.
        case .pending where !hasTimedOut: return false
        default: break
        }
        if let leased, held.isSuperset(of: leased), bug != .ignoresOtherVoters { return true }
        return hasTimedOut && (!insistsOnFile || bug == .requiredTimesOut)
    }
}
