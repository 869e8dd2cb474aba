// What the imports were about whose marks stand in `MarkMemory.recent` alone.
//
// That memory knows people and scopes, and answers a check; it cannot list a person's marks. But a
// list is of one scope and one reason, so a few of them name every mark that it may have:
//
//     lists of this tenant, not in the state yet     person                    so there is a mark
//     (marketing, news), import                  x   is in the memory there    under this key
//
// Who stopped what mail, and when, stays unknown until the state has it. That it is stopped is not.

import Storage
package import Suppression

/// Scopes and reasons of imports that the state does not show yet.
package struct RecentImports: Sendable {
    private struct Subject: Hashable, Sendable {
        let tenant: TenantID
        let scope: Scope
        let reason: Reason
    }

    /// With the last sequence number of each.
    private var subjects: [Subject: UInt64] = [:]
    /// Up to here some are not in the list, which has a bound.
    private var unlistedThrough: UInt64?

    package init() {}

    /// A change went where only people and scopes are known.
    package mutating func show(_ sequence: UInt64, _ change: Change) {
        // A list has one scope and one reason; any other import has one mark.
        guard change.markCount > 0 else { return }
        let key = change.markKey(0)
        let subject = Subject(tenant: key.person.tenant, scope: key.scope, reason: key.reason)
        if subjects[subject] == nil, subjects.count >= Limits.recentSubjectsCount {
            unlistedThrough = sequence
        } else {
            subjects[subject] = sequence
        }
    }

    /// The state has everything up to here.
    package mutating func checkpointed(through sequence: UInt64) {
        if !subjects.isEmpty { subjects = subjects.filter { $0.value > sequence } }
        if let last = unlistedThrough, last <= sequence { unlistedThrough = nil }
    }

    /// Whether some of these marks may have this reason.
    package func mayHave(_ reason: Reason) -> Bool {
        unlistedThrough != nil || subjects.keys.contains { $0.reason == reason }
    }

    /// The keys under which imports have suppressed a person that the state does not show yet.
    ///
    /// - Returns: nil when there may be others.
    package func keys(of person: Person, in memory: MarkMemory) -> [MarkKey]? {
        guard memory.hasSeenRecently(person) else { return [] }
        guard unlistedThrough == nil else { return nil }
        return subjects.keys.filter { $0.tenant == person.tenant }
            .map { MarkKey(person: person, scope: $0.scope, reason: $0.reason) }
            .filter(memory.hasSuppressedRecently)
    }
}

/// What is known of a row's mark before it is written.
package struct StandingMark {
    /// Through which door it came.
    ///
    /// A list that names it again must not take the place of a click.
    package var source = Source.imported
    /// Milliseconds since 1970, 0 for not known.
    var sinceMillis: UInt64 = 0
    /// The record; nil if it cannot be read, or if only the memory of a large import has it.
    package var mark: Mark?

    /// The source that an import's write of this row is stored with, and the one it displays.
    ///
    /// Before format 5 they are the same, so a row that repeats a click has no import ID. Nor has
    /// it over an unreadable record, whose click the write could not list as replaced.
    package func sources(keepingWriteTime: Bool) -> (own: Source, shown: Source) {
        (keepingWriteTime && mark != nil ? .imported : source, source)
    }

    /// The earlier of its date and a row's; 0 for not known.
    package func since(_ millis: UInt64) -> UInt64 {
        sinceMillis > 0 && (millis == 0 || sinceMillis < millis) ? sinceMillis : millis
    }
}

extension View {
    /// What suppresses this very key already; the marks are read only for people that the filter
    /// has seen.
    package mutating func standing(_ key: MarkKey, atSeconds seconds: UInt64) -> StandingMark? {
        let memory = memory()
        guard memory.filter.hasSeen(key.person, key.scope) else { return nil }
        do {
            // What cannot be read may be a click.
            guard let mark = try mark(key) else { return StandingMark(source: .api) }
            if mark.isSuppressed(atSeconds: seconds) {
                return StandingMark(
                    source: mark.shownSource,
                    sinceMillis: mark.since(atSeconds: seconds)?.wallMillis ?? 0,
                    mark: mark
                )
            }
        } catch { return StandingMark(source: .api) }
        return memory.recentSince(key).map { StandingMark(sinceMillis: $0) }
    }
}
