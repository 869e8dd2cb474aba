// Eras: a cluster that began again from a copy, and may lack what came after it.
//
//     restore ──► era/E, signed        closed: whom no mark denies is unknown; opt-outs are taken
//     accept  ──► accept/E, signed     open: leases count again
//
// A copy that is put back allows whoever opted out after it was made. So the node that restores it
// signs an era, numbered by the second in which it was opened and above any that the copy knows,
// and no node of the cluster shows a lease before an operator has accepted that very era: an
// acceptance that lies in a backup opens nothing when the backup is restored.
//
// Settings that are signed within an era count on from `base`, and so win over every one from
// before, whatever somebody wrote after the copy. Voters and functions are the exception: their
// generations are written by voters too, and stay below 2^32 (Signatories.swift).

public import Suppression

/// Numbers the beginnings of a cluster; 0 is its bootstrap.
public struct Era: Equatable, Comparable, Sendable {
    /// Seconds since 1970 when it was opened.
    public let number: UInt32

    /// Takes a stored number.
    public init(number: UInt32) { self.number = number }

    /// Opens one after all that are known; nil once there are no numbers left.
    public init?(after known: [Era], nowMillis: UInt64) {
        let last = known.max()?.number ?? 0
        let now = UInt32(clamping: nowMillis / 1_000)
        // The last one would leave no generations below `Limits.generationsEnd`.
        guard max(now, last) < .max - 1 else { return nil }
        number = max(now, last + 1)
    }

    /// The generation that settings from before the era get with it; later ones are above.
    public var base: UInt64 { UInt64(number) << 32 }

    /// Orders by time.
    public static func < (a: Era, b: Era) -> Bool { a.number < b.number }
}

/// What the registers say of eras.
public struct Eras: Equatable, Sendable {
    /// The latest; nil in a cluster that was never restored.
    public private(set) var latest: (era: Era, wholeMillis: UInt64)?
    /// Every one that is known.
    public private(set) var known: [Era] = []
    private var accepted: [Era] = []

    /// Of a cluster that was never restored.
    public init() {}

    /// Takes note of a setting, if it is about eras.
    public mutating func learn(_ setting: Setting) {
        switch setting {
        case .era(let era, let wholeMillis):
            known.append(era)
            if latest.map({ $0.era < era }) ?? true { latest = (era, wholeMillis) }
        case .accept(let era): accepted.append(era)
        default: break
        }
    }

    /// The latest era while nobody has accepted it: then no node may vouch for anything.
    public var closed: Era? {
        guard let latest, !accepted.contains(latest.era) else { return nil }
        return latest.era
    }

    /// The latest era that was accepted; nil for none.
    public var lastAccepted: Era? { accepted.filter(known.contains).max() }

    /// Whether a register came with the copy into an era that is closed.
    ///
    /// It may have been revoked since: what it permits sleeps until the era is accepted.
    public func isAsleep(_ register: Register) -> Bool {
        closed.map { register.generation <= $0.base } ?? false
    }

    /// The generation above which a new setting is written.
    public var base: UInt64 { latest?.era.base ?? 0 }

    /// Compares what is known.
    public static func == (a: Eras, b: Eras) -> Bool {
        a.known == b.known && a.accepted == b.accepted
            && a.latest?.wholeMillis == b.latest?.wholeMillis
    }
}
