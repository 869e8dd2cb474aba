// What stands under a key before the next write of it, as far as that write must know.
//
// Of each origin a mark keeps the newest suppression, and a consent that covers a dot covers all of
// that origin before it. So the later of two dots of one life speaks for both, and two promises
// rest on knowing the earlier one (Docs/decisions/0014):
//
//     undo    takes back the click of its own page, and no opt-out that was there before
//     ends    a pause that comes behind a stop for good, or a longer one, does not end it
//
// Whatever this life wrote under a key is in one of three places when the next dot is minted:
//
//     shown      the marks, which the shell looks up: `Standing`
//     pending    on its way to the log
//     forgone    the log refused it; peers may hold it, and may have acknowledged it

public import Suppression

/// What the shell knows of a key when somebody writes it.
public struct Standing: Equatable, Sendable {
    /// The key's own mark; nil where it cannot be known, which counts as a stop for good.
    public private(set) var mark: Mark?
    /// Whether all that the key would stop is stopped already, by its mark or by another for good.
    public private(set) var isStopped: Bool
    /// When an imported suppression began in the cluster that exported it; 0 if unknown.
    package var exportedSinceMillis: UInt64 = 0

    /// Puts together what was looked up.
    public init(mark: Mark?, isStopped: Bool) {
        self.mark = mark
        self.isStopped = isStopped
    }

    /// Reads it from the records of the key's recipient.
    ///
    /// Behind a pause there is something to take back, for mail would have come again; behind an
    /// unsubscribe, too, where the key stops receipts as well.
    public init(before key: MarkKey, in known: RecipientRecords) {
        let own: KeyedMark =
            known.records.first { $0.key == key } ?? KeyedMark(key: key, mark: Mark())
        mark = own.mark
        // An undo would remove the record's earlier writes too, also those with an exception.
        isStopped =
            own.mark?.isSuppressed(atSeconds: known.nowSeconds) ?? true
            || known.ruling(on: key.scope, key.reason.strictestClass).stops
                .contains(where: \.isWholeAndPermanent)
    }

    /// When the active suppression that a new write of `origin` replaces began; 0 if there is none.
    func sinceMillis(of origin: Origin, nowSeconds: UInt64) -> UInt64 {
        guard let earlier = mark?.suppressions.first(where: { $0.dot.origin == origin }),
            earlier.isLive(atSeconds: nowSeconds)
        else { return exportedSinceMillis }
        return earlier.since.wallMillis
    }

    /// Nobody has written anything that matters here.
    public static let nothing = Standing(mark: Mark(), isStopped: false)
    /// Nobody can tell: nothing is taken back, and nothing ends.
    public static let unknown = Standing(mark: nil, isStopped: true)
}

/// When suppressions end, in seconds since 1970, so that the later one wins by `max`.
enum End {
    static let ofNothing: UInt64 = 0
    static let never = UInt64.max

    static func of(_ suppression: SuppressingDot) -> UInt64 {
        suppression.expiresSeconds == 0 ? never : suppression.expiresSeconds
    }
}

extension Core {
    /// The drafts whose dots an undo may name: those before which nothing stopped this mail.
    ///
    /// - Parameters:
    ///   - drafts: what is about to be requested, in this very turn.
    ///   - standing: what was looked up in this turn, one a draft.
    /// - Returns: places in `drafts`.
    public func undoable(_ drafts: [Draft], _ standing: [Standing]) -> [Int] {
        drafts.indices.filter { n in
            guard case .suppress(let key, _, _, _) = drafts[n] else { return false }
            if bugs.has(.undoCoversOlder) { return true }
            return !isDamaged && !standing[n].isStopped
                && unshownEnd(of: key, standing[n]) == End.ofNothing
        }
    }

    /// When a suppression ends that was asked to end: no sooner than what this life wrote before.
    ///
    /// - Parameters:
    ///   - asked: seconds since 1970.
    ///   - key: the mark.
    ///   - standing: what was looked up of it.
    ///   - changes: minted before it by the same request.
    /// - Returns: seconds since 1970, 0 for never.
    func end(
        _ asked: UInt64,
        of key: MarkKey,
        _ standing: Standing,
        after changes: [Change]
    ) -> UInt64 {
        if bugs.has(.pauseEndsStop) { return asked }
        var end = max(asked, unshownEnd(of: key, standing))
        for change in changes { end = max(end, change.end(of: key, by: own)) }
        if let mark = standing.mark {
            for known in mark.suppressions where known.dot.origin == own {
                end = max(end, End.of(known))
            }
        } else {
            end = End.never
        }
        return end == End.never ? 0 : end
    }

    /// Whether this life has written under a key what no check can see yet, some kinds aside.
    public func hasUnshown(_ key: MarkKey, besides isSpared: (SuppressingDot) -> Bool) -> Bool {
        if forgone.end(of: key) != End.ofNothing { return true }
        return pending.contains { one in
            if case .suppress(_, let said) = one.change.body, isSpared(said) { return false }
            return one.change.end(of: key, by: own) != End.ofNothing
        }
    }

    /// When what this life wrote under a key, and no check can see yet, ends.
    private func unshownEnd(of key: MarkKey, _ standing: Standing) -> UInt64 {
        pending.reduce(bugs.has(.undoForgetsRefused) ? End.ofNothing : forgone.end(of: key)) {
            max($0, $1.change.end(of: key, by: own, shown: standing.mark))
        }
    }
}

/// Own writes that the log refused.
///
/// They went to the peers all the same, and may come back.
struct Forgone: Sendable {
    private var ends: [MarkKey: UInt64] = [:]
    /// More was refused than is remembered: any key may be among it.
    private(set) var isFull = false

    /// The log refused a write of this life.
    mutating func insert(_ change: Change) {
        for n in 0..<change.markCount where !change.mark(n).suppressions.isEmpty {
            guard ends.count < Limits.forgoneKeysCount else {
                isFull = true
                return
            }
            let key = change.markKey(n)
            ends[key] = max(ends[key] ?? End.ofNothing, change.mark(n).end(by: change.dot.origin))
        }
    }

    /// When what was refused under a key ends.
    func end(of key: MarkKey) -> UInt64 { isFull ? End.never : ends[key] ?? End.ofNothing }
}

extension Change {
    /// When what this says against a key by dots of an origin ends.
    ///
    /// The feed and repair append copies of a record, whose writes `shown` may have removed since.
    fileprivate func end(of key: MarkKey, by origin: Origin, shown: Mark? = nil) -> UInt64 {
        switch body {
        case .suppress(let other, let suppression):
            return other == key && dot.origin == origin ? End.of(suppression) : End.ofNothing
        case .list(let list):
            let isThere =
                dot.origin == origin && list.tenant == key.person.tenant
                && list.reason == key.reason && list.scope == key.scope
                && list.recipients.contains(key.person.recipient)
            return isThere ? End.never : End.ofNothing
        case .merged(let merged):
            guard let (other, mark) = merged.mark, other == key else { return End.ofNothing }
            return mark.end(by: origin, shown: shown)
        case .consent, .register, .holds, .own, .refs, .opaque: return End.ofNothing
        }
    }
}

extension Mark {
    /// When the suppression of an origin ends.
    fileprivate func end(by origin: Origin, shown: Mark? = nil) -> UInt64 {
        suppressions.reduce(End.ofNothing) {
            $1.dot.origin == origin && shown?.covers($1.dot) != true ? max($0, End.of($1)) : $0
        }
    }
}
