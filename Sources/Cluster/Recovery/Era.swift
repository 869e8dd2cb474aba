// Eras, or restore generations: each restore of a cluster begins one, and may have lost writes.
//
//     restore ──► era/E, signed       closed: checks return deny or unknown; opt-outs are stored
//     accept  ──► accept/E, signed    open: checks can return allow again
//
// A restored backup would allow every recipient who opted out after the backup was made. The
// restoring node therefore signs a new era. Its number is the current time in seconds, and is
// higher than that of any era in the backup. No node lets checks use a lease until an operator has
// accepted that specific era. An older acceptance in the backup thus has no effect.
//
// Settings that are signed within an era have generations above its `base`. They therefore win over
// all earlier settings, including those written after the backup. Voters and functions are the
// exception: voters can write those without an admin, so their generations stay below 2^32
// (Signatories.swift).

public import Suppression

/// Identifies one restore of a cluster; 0 is the era in which the cluster was created.
public struct Era: Equatable, Comparable, Sendable {
    /// Seconds since 1970 when it was opened.
    public let number: UInt32

    /// Creates an era from its stored number.
    public init(number: UInt32) { self.number = number }

    /// Creates an era that is later than all known ones; nil if no number is left.
    public init?(after known: [Era], nowMillis: UInt64) {
        let last = known.max()?.number ?? 0
        let now = UInt32(clamping: nowMillis / 1_000)
        // The highest number would leave no generations below `Limits.generationsEnd`.
        guard max(now, last) < .max - 1 else { return nil }
        number = max(now, last + 1)
    }

    /// The generation that the restore gives to restored settings; later ones are higher.
    public var base: UInt64 { UInt64(number) << 32 }

    /// Orders by time.
    public static func < (a: Era, b: Era) -> Bool { a.number < b.number }
}

/// The eras and acceptances that a node knows from its replicated settings.
public struct Eras: Equatable, Sendable {
    /// The latest era and the time up to which its data is complete; nil if never restored.
    public private(set) var latest: (era: Era, wholeMillis: UInt64)?
    /// All known eras.
    public private(set) var known: [Era] = []
    private var accepted: [Era] = []

    /// Creates the state of a cluster that was never restored.
    public init() {}

    /// Records a setting that opens or accepts an era, and ignores any other.
    public mutating func learn(_ setting: Setting) {
        switch setting {
        case .era(let era, let wholeMillis):
            known.append(era)
            if latest.map({ $0.era < era }) ?? true { latest = (era, wholeMillis) }
        case .accept(let era): accepted.append(era)
        default: break
        }
    }

    /// The latest era if no operator has accepted it yet, in which case no node may allow mail.
    public var closed: Era? {
        guard let latest, !accepted.contains(latest.era) else { return nil }
        return latest.era
    }

    /// The latest era that an operator has accepted; nil if there is none.
    public var lastAccepted: Era? { accepted.filter(known.contains).max() }

    /// Whether a setting came from the backup of a restore that is not yet accepted.
    ///
    /// Such a key may have been revoked after the backup, so its permissions are suspended until
    /// the era is accepted.
    public func isAsleep(_ register: Register) -> Bool {
        closed.map { register.generation <= $0.base } ?? false
    }

    /// The generation above which a new setting is written.
    public var base: UInt64 { latest?.era.base ?? 0 }

    /// Compares the known eras, the acceptances and the latest era's time.
    public static func == (a: Eras, b: Eras) -> Bool {
        a.known == b.known && a.accepted == b.accepted
            && a.latest?.wholeMillis == b.latest?.wholeMillis
    }
}
