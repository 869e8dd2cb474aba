// Decides what the Core must know about one write: what it repeats, what it replaces, what a page
// may offer to undo, and what counts once.
//
// A recipient's records are read at most once, and only if a decision depends on them. A one-click
// opt-out of a recipient that the filter has not seen therefore costs no lookup.

public import Suppression

/// The records of the node that takes a write; they do not change while it is planned.
public protocol RecordSource {
    /// Precedes the first read, because an older snapshot may lack what `recentImport` has dropped.
    func renewSnapshot()
    /// All records of a recipient; nil if they cannot be read.
    func records(of person: Person) -> RecipientRecords?
    /// False if the recipient certainly has no record in this key's scope.
    func mayHaveRecord(_ key: MarkKey) -> Bool
    /// What a large import has written in this key's scope, and `records` does not return yet.
    func recentImport(at key: MarkKey) -> RecentImport
}

/// Rows of an import that are only in memory, which has their scopes but not their reasons.
public enum RecentImport: Sendable {
    case absent, otherReason
    /// Some recent import has the reason of the key.
    case maybeSameReason
}

/// The decisions about one write.
public struct WritePlanner {
    /// A recipient's records cannot be read.
    public struct Unreadable: Error {}

    private let source: any RecordSource
    private let nowSeconds: UInt64
    private var read: [Person: RecordsByScope?] = [:]

    /// Starts without having read a record.
    public init(_ source: any RecordSource, nowSeconds: UInt64) {
        self.source = source
        self.nowSeconds = nowSeconds
    }

    /// A recipient's records; nil if they cannot be read.
    public mutating func records(of person: Person) -> RecordsByScope? {
        if let known: RecordsByScope? = read[person] { return known }
        if read.isEmpty { source.renewSnapshot() }
        let found: RecordsByScope? = source.records(of: person).map(RecordsByScope.init)
        read[person] = .some(found)
        return found
    }

    /// A record in which the write IDs that its exceptions cover count as removed.
    public mutating func markWithExceptions(_ key: MarkKey) throws(Unreadable) -> Mark {
        guard let known: RecordsByScope = records(of: key.person) else { throw Unreadable() }
        return known.governing(key.scope).markWithExceptions(key)
    }

    /// The `standing` of a `WriteRequest`, and the drafts that its response may offer to undo.
    ///
    /// - Parameters:
    ///   - drafts: the write.
    ///   - offersUndo: whether a page has sent it.
    ///   - starts: when delayed opt-outs and exported suppressions began, in milliseconds.
    ///   - core: evaluated only for a page.
    /// - Returns: `standing` is empty if nothing depends on it.
    public mutating func plan(
        _ drafts: [Draft],
        offersUndo: Bool = false,
        starts: [MarkKey: UInt64] = [:],
        core: @autoclosure () -> Core
    ) -> (standing: [Standing], undoable: [Int]) {
        // An opt-out from an outbox has a start, which needs a place in `standing`.
        let isLate: Bool = !starts.isEmpty && !drafts.contains(where: \.isImport)
        var standing: [Standing] = standing(of: drafts, isNeeded: offersUndo || isLate)
        for at in standing.indices where !starts.isEmpty {
            guard case .suppress(let key, _, _, _) = drafts[at] else { continue }
            standing[at].exportedSinceMillis = starts[key] ?? 0
        }
        let mayUndo: Bool = offersUndo && !drafts.contains { endsException($0) }
        return (countingOnce(drafts, standing), mayUndo ? core().undoable(drafts, standing) : [])
    }

    /// What each draft replaces; empty if none expires, may be a repeat or `isNeeded`.
    public mutating func standing(of drafts: [Draft], isNeeded: Bool = false) -> [Standing] {
        let source: any RecordSource = source
        func keyToRead(_ draft: Draft) -> MarkKey? {
            guard case .suppress(let key, _, _, _) = draft else { return nil }
            // A repeat of an active suppression keeps its start.
            return isNeeded || draft.mayEnd || source.mayHaveRecord(key) ? key : nil
        }
        guard isNeeded || drafts.contains(where: { keyToRead($0) != nil }) else { return [] }
        return drafts.map { keyToRead($0).map { standing(before: $0) } ?? .nothing }
    }

    private mutating func standing(before key: MarkKey) -> Standing {
        guard let known: RecordsByScope = records(of: key.person) else { return .unknown }
        let standing: Standing = Standing(before: key, in: known.governing(key.scope))
        return switch source.recentImport(at: key) {
        case .absent: standing
        case .otherReason: Standing(mark: standing.mark, isStopped: true)
        case .maybeSameReason: .unknown
        }
    }

    /// Whether a draft ends an exception, which no undo can restore.
    ///
    /// Removing its write ID would also remove the earlier opt-out, and so allow every topic.
    private mutating func endsException(_ draft: Draft) -> Bool {
        guard case .suppress(let key, _, _, _) = draft, key.scope.topic == .any else {
            return false
        }
        guard let known: RecordsByScope = records(of: key.person) else { return true }
        return !known.governing(key.scope).exceptionsInEffect(to: key, within: key.scope).isEmpty
    }

    /// Makes a page's "all mail" button count once, although it also stops the link's own list.
    ///
    /// The Core counts a write only if it is shown a record that does not suppress yet. So the
    /// narrower record is withheld; an opt-out without an expiry needs nothing else from it.
    private func countingOnce(_ drafts: [Draft], _ standing: [Standing]) -> [Standing] {
        guard drafts.count > 1 else { return standing }
        func newOptOut(at place: Int) -> Scope? {
            guard case .suppress(let key, .page, 0, _) = drafts[place], key.reason == .unsubscribe,
                standing.isEmpty
                    || standing[place].mark?.isSuppressed(atSeconds: nowSeconds) == false
            else { return nil }
            return key.scope
        }
        guard drafts.indices.contains(where: { newOptOut(at: $0) == .tenant }) else {
            return standing
        }
        return drafts.indices.map { place in
            if let scope: Scope = newOptOut(at: place), scope != .tenant { return .unknown }
            return standing.isEmpty ? .nothing : standing[place]
        }
    }
}
