// The mark: what is known about one key, as a register that no clock can decide.
//
// Two maps from origin to the highest sequence number:
//
//     U  suppressions     which dots suppress
//     C  covered          which dots a consent has named
//
//     suppressed  <=>  some origin has U > C
//
// Merge is the pointwise maximum of both maps; an entry of U at or below C is dropped (the
// canonical form). Maximum commutes, associates and is idempotent, so nodes that have seen the same
// writes in any order hold equal bytes. A consent covers only what it names: an opt-out that
// happened elsewhere at the same time has a dot above C and stays (DESIGN 4, S1). This is an
// observed-remove register; compare Shapiro et al., "A comprehensive study of CRDTs" (2011),
// section 3.3.5.
//
// An origin never leaves both maps, so their common size only grows. Past `Limits.markOriginsCount`
// a merge gives `overfull`, which absorbs every other mark and suppresses for good. Replicas still
// agree in any order, and no merge produces a mark that cannot be stored, read or sent.

/// One surviving dot that suppresses, with what people want to know about it.
public struct SuppressingDot: Equatable, Sendable {
    /// The write.
    public let dot: Dot
    /// 1 for the layout below; any other kind is a newer version's, kept in `opaque` and obeyed.
    public let kind: UInt8
    /// When the origin minted it.
    public let time: HybridTime
    /// Through which door.
    public let source: Source
    /// The source that users see: of an import, that of the suppression which it repeats.
    public let shownSource: Source
    /// Whether it is an import's write whose `time` is its own, and whose date is `since`.
    ///
    /// Before format 5, `time` is the date that an import displays.
    public let keepsWriteTime: Bool
    /// Whose key it came with, by the leading 64 bits of its hash; 0 for nobody's. Of a bounce that
    /// a mail or a function reported, a keyed digest of its domain. Of an import, its ID. Of a
    /// replayed click, its time (ClickTime.swift).
    public let evidence: UInt64
    /// Seconds since 1970 after which this dot alone no longer suppresses; 0 for never.
    ///
    /// A later dot of the same origin replaces this one in U, so whoever mints must not shorten:
    /// the new dot expires no sooner than the origin's own live dot of the key, and never if that
    /// never does.
    public let expiresSeconds: UInt64
    /// When the active suppression that this one repeats began, in milliseconds since 1970; 0 if
    /// it repeats none.
    public let repeatsSinceMillis: UInt64
    /// What it is counted under; empty before format 4, and for imports.
    public let label: CountLabel
    /// Of an import with an ID: the writes of the same origin that it replaced (ImportID.swift).
    public internal(set) var replaced: [SuppressingWrite] = []
    /// The bytes of a kind that this version does not know; empty for kind 1.
    public let opaque: [UInt8]

    /// The kind that this version writes.
    public static let currentKind: UInt8 = 1

    /// A suppression of the current kind; `source` may come from `Source.repeatedByImport`.
    public init(
        dot: Dot,
        time: HybridTime,
        source: Source,
        evidence: UInt64 = 0,
        expiresSeconds: UInt64 = 0,
        repeatsSinceMillis: UInt64 = 0,
        label: CountLabel = CountLabel()
    ) {
        self.dot = dot
        kind = SuppressingDot.currentKind
        self.time = time
        keepsWriteTime = source.shownByImport != nil
        shownSource = source.shownByImport ?? source
        self.source = keepsWriteTime ? .imported : source
        self.evidence = evidence
        self.expiresSeconds = expiresSeconds
        self.repeatsSinceMillis = repeatsSinceMillis
        self.label = label
        opaque = []
    }

    /// A suppression of a newer kind, carried as bytes.
    public init(dot: Dot, kind: UInt8, opaque: [UInt8]) {
        precondition(kind != SuppressingDot.currentKind)
        self.dot = dot
        self.kind = kind
        time = HybridTime(raw: 0)
        source = Source(raw: 0)
        shownSource = source
        keepsWriteTime = false
        evidence = 0
        expiresSeconds = 0
        repeatsSinceMillis = 0
        label = CountLabel()
        self.opaque = opaque
    }

    /// When mail was stopped: the time of this write, or of the one that it repeats.
    public var since: HybridTime {
        repeatsSinceMillis > 0 ? min(time, HybridTime(raw: repeatsSinceMillis << 16)) : time
    }

    /// Whether this dot still suppresses at a wall-clock time, with slack for clocks that disagree.
    public func isLive(atSeconds now: UInt64) -> Bool {
        expiresSeconds == 0 || now < expiresSeconds
            || now - expiresSeconds < Limits.expirySlackSeconds
    }
}

/// The replicated state of one key.
public struct Mark: Equatable, Sendable {
    /// U: at most one entry an origin, its highest, ordered by origin, none at or below C.
    public private(set) var suppressions: [SuppressingDot]
    /// C: at most one entry an origin, its highest, ordered by origin.
    public private(set) var covered: [Dot]

    /// The mark of a key that nobody wrote.
    public init() {
        suppressions = []
        covered = []
    }

    /// The mark that one suppression makes.
    public init(_ suppression: SuppressingDot) {
        suppressions = [suppression]
        covered = []
    }

    /// The mark that one consent makes: nothing but C.
    public init(covering dots: [Dot]) {
        suppressions = []
        covered = []
        for dot in dots { cover(dot) }
    }

    /// The record of a key that too many node runs wrote. No consent removes it.
    public static let overfull: Mark = Mark(
        SuppressingDot(
            dot: Dot(origin: Origin(node: NodeID(raw: .max), epoch: Epoch(raw: .max)), sequence: 1),
            kind: .max,
            opaque: []
        )
    )

    /// Whether this is `overfull`.
    public var isOverfull: Bool {
        suppressions.count == 1 && suppressions[0].kind == .max && self == Mark.overfull
    }

    /// Whether releases up to 0.2.0 take this record for damaged; they read 512 runs in each list.
    public var needsFormat4: Bool { max(suppressions.count, covered.count) > 512 }

    /// What it says against writing, without what it lifts.
    public var withoutConsents: Mark {
        var mark = self
        mark.covered = []
        return mark
    }

    /// The record without the consents that cover writes of these origins.
    public func withoutConsents(of origins: [Origin]) -> Mark {
        var mark = self
        mark.covered.removeAll { origins.contains($0.origin) }
        return mark
    }

    /// True for the mark of a key that nobody wrote.
    public var isEmpty: Bool { suppressions.isEmpty && covered.isEmpty }

    /// Whether any dot suppresses at this wall-clock time.
    public func isSuppressed(atSeconds now: UInt64) -> Bool {
        suppressions.contains { $0.isLive(atSeconds: now) }
    }

    /// The time of the oldest dot that suppresses now; nil when none does.
    public func since(atSeconds now: UInt64) -> HybridTime? {
        var oldest: HybridTime?
        for at in suppressions.indices where suppressions[at].isLive(atSeconds: now) {
            oldest = min(oldest ?? suppressions[at].since, suppressions[at].since)
        }
        return oldest
    }

    /// When the last dot that suppresses now expires; nil when one of them never does, or none
    /// does.
    public func end(atSeconds now: UInt64) -> UInt64? {
        var end: UInt64 = 0
        for suppression in suppressions where suppression.isLive(atSeconds: now) {
            guard suppression.expiresSeconds > 0 else { return nil }
            end = max(end, suppression.expiresSeconds)
        }
        return end > 0 ? end : nil
    }

    /// Whether this mark already tells all that the dot of a suppression could.
    public func hasSeen(_ dot: Dot) -> Bool {
        let at: Int = suppressionIndex(of: dot.origin)
        let isNamed: Bool =
            at < suppressions.count && suppressions[at].dot.origin == dot.origin
            && suppressions[at].dot.sequence >= dot.sequence
        return isNamed || covers(dot) || isOverfull
    }

    /// Whether what the dot of a suppression said stands no more: a consent has covered it, or the
    /// mark is not the one that had it.
    ///
    /// - Parameter isCommitted: it is on the disk, so this mark should have it.
    public func isUndone(_ dot: Dot, isCommitted: Bool) -> Bool {
        covers(dot) || isCommitted && !hasSeen(dot)
    }

    /// Whether a consent has named this dot, or a later one of its origin.
    public func covers(_ dot: Dot) -> Bool {
        coveredDot(of: dot.origin).map { $0.sequence >= dot.sequence } ?? false
    }

    /// Pointwise maximum of both maps, then the canonical form.
    public mutating func merge(_ other: Mark) {
        guard !isEmpty, !other.isOverfull else {
            self = other
            return
        }
        guard !isOverfull else { return }
        for suppression in other.suppressions { add(suppression) }
        for dot in other.covered { cover(dot) }
        guard suppressions.count + covered.count > Limits.markOriginsCount else { return }
        let onlySuppressing: Int = suppressions.count { coveredDot(of: $0.dot.origin) == nil }
        if onlySuppressing + covered.count > Limits.markOriginsCount { self = .overfull }
    }

    /// Adds one suppression, whatever the number of origins.
    mutating func add(_ suppression: SuppressingDot) {
        if covers(suppression.dot) { return }
        let origin = suppression.dot.origin
        let at = suppressionIndex(of: origin)
        if at == suppressions.count || suppressions[at].dot.origin != origin {
            suppressions.insert(suppression, at: at)
        } else if suppressions[at].dot.sequence < suppression.dot.sequence {
            let earlier = suppressions[at]
            suppressions[at] = suppression
            suppressions[at].replace(earlier)
        } else {
            suppressions[at].replace(suppression)
        }
        if let named = coveredDot(of: origin) { suppressions[at].forgetReplaced(through: named) }
    }

    private mutating func cover(_ dot: Dot) {
        let at = coveredIndex(of: dot.origin)
        if at == covered.count || covered[at].origin != dot.origin {
            covered.insert(dot, at: at)
        } else if covered[at].sequence < dot.sequence {
            covered[at] = dot
        }
        let named = covered[at]
        let place: Int = suppressionIndex(of: named.origin)
        guard place < suppressions.count, suppressions[place].dot.origin == named.origin else {
            return
        }
        if suppressions[place].dot.sequence <= named.sequence {
            suppressions.remove(at: place)
        } else {
            suppressions[place].forgetReplaced(through: named)
        }
    }

    private func coveredDot(of origin: Origin) -> Dot? {
        let at: Int = coveredIndex(of: origin)
        return at < covered.count && covered[at].origin == origin ? covered[at] : nil
    }

    private func suppressionIndex(of origin: Origin) -> Int {
        lowerBound(count: suppressions.count) { suppressions[$0].dot.origin < origin }
    }

    private func coveredIndex(of origin: Origin) -> Int {
        lowerBound(count: covered.count) { covered[$0].origin < origin }
    }
}

/// The first index of a sorted list whose element is not below what is searched.
@inline(__always)
private func lowerBound(count: Int, isBelow: (Int) -> Bool) -> Int {
    var (low, high): (Int, Int) = (0, count)
    while low < high {
        let middle: Int = (low + high) / 2
        if isBelow(middle) { low = middle + 1 } else { high = middle }
    }
    return low
}
