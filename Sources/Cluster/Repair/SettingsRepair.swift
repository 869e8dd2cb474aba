// Repair of replicated settings: which of a peer's settings a node takes, and when a node whose
// stored settings were damaged trusts them again (Docs/decisions/0070).
//
// The comparison is that of `HistoryRepair`, over a `SettingsTable`. A peer's setting passes the
// same checks as one that arrives by replication, so repair cannot forge or roll back a setting.

public import Suppression

/// All repair of settings on one node.
public struct SettingsRepair: Sendable {
    /// What the node must do, in this order.
    public enum Step: Equatable, Sendable {
        case send(to: NodeID, Message)
        /// Store these settings, then apply them, then call `stored`.
        case store(ticket: UInt64, [Register], HistoryCounts)
        /// The settings are whole again: declare the stored ones correct.
        case mended
        /// Call `work` again after serving other requests.
        case again
        /// The comparison that `begin` started has ended.
        case report(HistoryComparison)
    }

    /// A rule that the simulator leaves out, to show that it notices.
    enum Bug: CaseIterable, Sendable {
        case signatureNotChecked, onlyMissingNames, damagedPeerTrusted, laggingPeerTrusted
        case dryRunWrites, tableNotUpdated
    }

    var bug: Bug?
    /// The start found corrupt, outdated or missing settings, and they are not mended yet.
    public private(set) var isDamaged: Bool
    private var machine: HistoryRepair = HistoryRepair(over: .settings)
    private var table: SettingsTable = SettingsTable()
    /// The names that have changed since the table was read; nil before its first use.
    private var outdated: Set<[UInt8]>?
    private var peer: NodeID?
    /// The peers all of whose settings this damaged node has got.
    private var copied: Set<NodeID> = []

    /// Set in the number of each message, to tell it from those about history.
    private static let numberFlag: UInt32 = 1 << 31

    /// Begins with what the start has found.
    public init(isDamaged: Bool) { self.isDamaged = isDamaged }

    /// Whether a message of history repair with this number is about settings.
    public static func owns(_ number: UInt32) -> Bool { number & numberFlag != 0 }

    /// Whether `work` has nothing to do.
    public var isIdle: Bool { machine.isIdle }

    /// Whether these nodes, which must be all others, can supply no setting that is missing here.
    public func hasAllSettings(of others: [NodeID]) -> Bool {
        !isDamaged || copied.isSuperset(of: others)
    }

    /// Trusts the settings as they are now.
    public mutating func accept() { isDamaged = false }

    /// Notes the names whose setting in effect has changed.
    public mutating func changed(_ names: Set<[UInt8]>) {
        if bug != .tableNotUpdated { outdated?.formUnion(names) }
    }

    /// Starts a comparison, after the previous one has reported.
    public mutating func begin(with peer: NodeID, isDry: Bool) {
        self.peer = peer
        machine.begin(with: peer, isDry: isDry)
    }

    /// Takes a request or an answer.
    public mutating func received(_ message: HistoryMessage, number: UInt32, from peer: NodeID) {
        var message: HistoryMessage = message
        if bug == .laggingPeerTrusted, case .open(let millis, _) = message {
            message = .open(fromMillis: millis, held: HeldSet())
        }
        if bug == .damagedPeerTrusted, case .opened = message { message = .opened(fromMillis: 1) }
        machine.received(message, number: number & ~SettingsRepair.numberFlag, from: peer)
    }

    /// Ends a `store`; `counts` is nil if the settings could not be written.
    public mutating func stored(ticket: UInt64, _ counts: HistoryCounts?) {
        machine.merged(ticket: ticket, counts)
    }

    /// The connection to a peer was closed or replaced.
    public mutating func unlinked(_ peer: NodeID) { machine.unlinked(peer) }

    /// Does one turn's share of the work; `isSigned` verifies a setting's signatures.
    public mutating func work(
        _ signatories: Signatories,
        writes: (committed: HeldSet, shown: HeldSet),
        lines: Lines = Lines(),
        now: RunningTime,
        isSigned: (Register) -> Bool
    ) -> [Step] {
        var names: Set<[UInt8]> = outdated.take() ?? Set(signatories.believed.keys)
        let batch: Set<[UInt8]> = Set(names.prefix(Limits.reviewedSettingsCount))
        table.update(batch, from: signatories.believed)
        names.subtract(batch)
        outdated = names
        guard names.isEmpty else { return [.again] }
        table.shown = writes.shown
        table.isWhole = !isDamaged
        var steps: [Step] = []
        var isCovered: Bool = false
        for effect in machine.work(table, committed: writes.committed, lines: lines, now: now) {
            switch effect {
            case .send(let node, let number, let message):
                steps.append(.send(to: node, .history(number | SettingsRepair.numberFlag, message)))
            case .merge(let ticket, let rows, let isDry):
                let (taken, counts) = choose(rows, for: signatories, isSigned: isSigned)
                if taken.isEmpty || isDry && bug != .dryRunWrites {
                    machine.merged(ticket: ticket, counts)
                    steps.append(.again)
                } else {
                    steps.append(.store(ticket: ticket, taken, counts))
                }
            case .extend: isCovered = true
            case .again: steps.append(.again)
            case .checkpoint, .deleteDamaged: break
            case .report(let report):
                let isFinished: Bool = report.failure == nil || report.failure == .incomplete
                if isDamaged, let peer, isFinished, !report.isDry, report.here.conflicts == 0 {
                    copied.insert(peer)
                    isDamaged = !isCovered
                    if isCovered { steps.append(.mended) }
                }
                steps.append(.report(report))
            }
        }
        return steps
    }

    /// The offered settings that are valid and newer than those of the same signer here.
    private func choose(
        _ rows: [HistoryRow],
        for signatories: Signatories,
        isSigned: (Register) -> Bool
    ) -> ([Register], HistoryCounts) {
        var merged: Signatories = signatories
        var taken: [Register] = []
        var counts: HistoryCounts = HistoryCounts()
        for row in rows {
            var cursor: ByteCursor = ByteCursor()
            let bytes: [UInt8] = row.value
            let register: Register
            do { register = try Register(bytes.span, at: &cursor) } catch {
                counts.conflicts += 1
                continue
            }
            // The peer has missed the purge, and gets the order in this comparison.
            if merged.purged.purgedOwner(ofSetting: register.name) != nil { continue }
            let isValid: Bool = bug == .signatureNotChecked || isSigned(register)
            if let fault = merged.refuses(register, isSigned: isValid) {
                // The peer has missed the retirement, and gets it in this comparison.
                if fault != .retired { counts.conflicts += 1 }
                continue
            }
            let known: Register? = merged.all(named: register.name).first {
                $0.patron == register.patron
            }
            if let known, bug == .onlyMissingNames || !register.wins(over: known) { continue }
            merged.keep(register)
            taken.append(register)
        }
        taken.removeAll { merged.purged.purgedOwner(ofSetting: $0.name) != nil }
        counts.missing = UInt64(taken.count { merged.believed[$0.name] == $0 })
        counts.written = counts.missing
        return (taken, counts)
    }
}
