// Eras, or restore generations: each restore of a cluster begins one, and may have lost writes.
//
// A restore writes the signed setting `era/E`. Checks then return only `deny` or `unknown`, but
// opt-outs are still stored. An operator's acceptance writes `accept/E`, after which checks can
// return `allow` again.
//
// A restored backup would allow mail to every recipient who opted out after the backup was made.
// The restoring node therefore signs a new era. Its number is the current time in seconds, and is
// higher than that of any era in the backup. No node answers `allow` on the strength of a lease
// until an operator has accepted that specific era. An older acceptance in the backup thus has no
// effect.
//
// Settings that are signed within an era have generations above its `base`. They therefore win over
// all earlier settings, including those written after the backup. Voter lists and functions are the
// exception: voters can write those without an admin, so a restore keeps their generations below
// 2^32 (Signatories.swift). A recovery from a lost majority does number its voter lists above
// `base` (Charter.swift).

public import Suppression

/// Identifies one restore of a cluster; number 0 stands for the time before any restore.
public struct Era: Equatable, Comparable, Sendable {
    /// The time of the restore, in seconds since 1970.
    public let number: UInt32

    /// Creates an era from its stored number.
    public init(number: UInt32) { self.number = number }

    /// Creates the ID of a new restore, higher than all known ones; nil if no number is left.
    public init?(after known: [Era], nowMillis: UInt64) {
        let last = known.max()?.number ?? 0
        let now = UInt32(clamping: nowMillis / 1_000)
        // Refuse the highest number, because the version numbers of settings derived from it would
        // reach `Limits.generationsEnd`.
        guard max(now, last) < .max - 1 else { return nil }
        number = max(now, last + 1)
    }

    /// The version number (generation) of the restored settings; settings written later have higher
    /// numbers.
    public var base: UInt64 { UInt64(number) << 32 }

    /// Orders restores by their time.
    public static func < (a: Era, b: Era) -> Bool { a.number < b.number }
}

/// The cluster's restores, and which of them an operator has accepted, according to the replicated
/// settings.
public struct Eras: Equatable, Sendable {
    /// The latest restore and the time up to which its data is complete; nil if never restored.
    public private(set) var latest: (era: Era, wholeMillis: UInt64)?
    /// All restores that this node knows of.
    public private(set) var known: [Era] = []
    private var accepted: [Era] = []

    /// Creates the state of a cluster that was never restored.
    public init() {}

    /// Records a setting that starts or accepts a restore, and ignores any other.
    public mutating func learn(_ setting: Setting) {
        switch setting {
        case .era(let era, let wholeMillis):
            known.append(era)
            if latest.map({ $0.era < era }) ?? true { latest = (era, wholeMillis) }
        case .accept(let era): accepted.append(era)
        default: break
        }
    }

    /// The latest restore if no operator has accepted it yet, in which case no node may allow mail.
    public var closed: Era? {
        guard let latest, !accepted.contains(latest.era) else { return nil }
        return latest.era
    }

    /// The latest restore that an operator has accepted; nil if there is none.
    public var lastAccepted: Era? { accepted.filter(known.contains).max() }

    /// Whether a setting was restored from a backup, and no operator has accepted that restore yet.
    ///
    /// A key in such a setting may have been revoked after the backup, so its permissions are
    /// suspended until an operator accepts the restore.
    public func isAsleep(_ register: Register) -> Bool {
        closed.map { register.generation <= $0.base } ?? false
    }

    /// New settings must have a version number (generation) above this one, to win over restored
    /// settings.
    public var base: UInt64 { latest?.era.base ?? 0 }

    /// Compares the known restores, their acceptances, and the time up to which the latest restore
    /// is complete.
    public static func == (a: Eras, b: Eras) -> Bool {
        a.known == b.known && a.accepted == b.accepted
            && a.latest?.wholeMillis == b.latest?.wholeMillis
    }
}
