// Tracks one reader's position in the change feed, and produces its next entries.
//
// A new reader first gets all current records, ordered by recipient, and then each later change. If
// this node can resume from the reader's cursor, the reader gets only the changes.
//
// An entry has a record's current state, read from the same view as a check. The reader waits in
// three cases:
// - After it switches from another node, until this node has every write that was durable at the
//   time of the switch.
// - Before it gets the current records, until the database has all writes up to the position from
//   which it will then follow changes. Such a resume point is called a cut (FeedCuts.swift).
// - Before it is told that a suppression was removed, until the database has merged any import that
//   may suppress the recipient again.

package import Cluster
import Storage
package import Suppression

/// One entry of the feed.
package struct ToldMark {
    /// The reader's position after this entry.
    package let cursor: FeedCursor
    package let key: MarkKey
    /// The suppression record; nil if it is damaged, which counts as suppressed.
    package let mark: Mark?
    /// The recipient's external ID; nil if the sender has not supplied one.
    package var ref: KeptRef?
    /// The feedback that the recipient gave with the current opt-out.
    package var feedback: KeptRef?
    /// The key of the record that supplied the external ID, if it came from another of the
    /// recipient's records.
    package var refKey: MarkKey?
}

/// Where a reader wants to begin.
package enum FeedStart: Equatable {
    /// The reader first gets all current records.
    case state
    /// The reader gets the changes that this node commits after the request has arrived.
    case end
    /// The reader resumes after this cursor.
    case behind(FeedCursor)
    /// A reader of all tenants resumes after this cursor, among this tenant's current records.
    case listing(FeedCursor, TenantID)
}

/// One reader's position in the feed.
package struct FeedReader {
    /// The result of a call to `read`.
    package enum Progress {
        /// More entries may be ready, so the caller should call `read` again.
        case more
        /// The reader has received every entry.
        case end
        /// The reader must wait, for example for a checkpoint or a lease.
        case waits
    }

    private struct Walk {
        /// Where the reader continues after it has listed the current records.
        let cut: FeedCut
        /// The log sequence number that the database must have applied before the reader is sent
        /// the current records.
        let needs: UInt64
        var after: MarkKey?
        var tenant: TenantID = TenantID(raw: 0)
        var person: UInt64
        /// The number of records seen so far whose recipient hash begins with `person`.
        var seen = 0
        /// How many records of which recipient to skip, because the reader already received them
        /// before it resumed from its cursor.
        var skips: (person: UInt64, count: Int)?
    }

    private enum Stage {
        case arriving(FeedStart, sinceNanos: UInt64)
        case state(Walk)
        case lines(FeedLine)
    }

    /// The only tenant to report on; nil to report on all tenants.
    private let tenant: TenantID?
    /// The only stream of mail to report on; nil to report on all streams.
    private let stream: StreamID?
    /// Whether to report exceptions: consents that allow one topic or stream despite a wider
    /// opt-out.
    ///
    /// A reader that is not told of an exception keeps suppressing the mail that the exception
    /// allows.
    package var includesExceptions: Bool = false
    /// The log position at which the node's feed ended when the request arrived.
    private let arrivalEnd: UInt64
    private var stage: Stage
    private var cut: FeedCut?
    /// The log position at which `renewCut` last searched for a newer resume point.
    private var soughtThrough: UInt64?
    private var own: Origin?
    /// Whether the reader has advanced far enough that another node, given its new cursor, would
    /// resume later than from its original cursor.
    ///
    /// A response must not end before this is true. Otherwise a reader that alternates between
    /// nodes would receive the same part of a large import for ever.
    package private(set) var isAhead = false
    /// The log sequence number of the last opt-out that was sent early, out of log order, because
    /// the reader is far behind.
    ///
    /// Nil if the reader polls instead of streaming, because every poll would repeat those
    /// opt-outs.
    private var hastenedThrough: UInt64?
    /// When the reader was last up to date.
    private var currentNanos: UInt64

    package init(
        _ start: FeedStart,
        tenant: TenantID?,
        stream: StreamID?,
        nowNanos: UInt64,
        feedEnd: UInt64,
        isOneReply: Bool = false
    ) {
        arrivalEnd = feedEnd
        self.tenant = tenant
        self.stream = stream
        hastenedThrough = isOneReply ? nil : 0
        currentNanos = nowNanos
        stage = .arriving(start, sinceNanos: nowNanos)
    }

    /// Whether this node has found the reader's starting position.
    package var hasArrived: Bool {
        if case .arriving = stage { false } else { true }
    }

    /// Whether the reader is receiving the current records, which precede the changes.
    package var isListing: Bool {
        if case .state = stage { true } else { false }
    }

    /// The tenant to which a cursor among the current records refers; 0 precedes all tenants.
    package var listedTenant: TenantID {
        if case .state(let walk) = stage { walk.tenant } else { TenantID(raw: 0) }
    }

    /// The reader's position; nil until `hasArrived`.
    package var cursor: FeedCursor? {
        guard let own, let cut else { return nil }
        switch stage {
        case .arriving: return nil
        case .state(let walk):
            let place = PersonPlace(person: walk.person, nth: max(walk.seen, 1) - 1)
            return FeedCursor(cut: cut.name, place: .state(place))
        case .lines(let line): return FeedCursor(cut: cut.name, line: line, of: own)
        }
    }

    /// Appends the reader's next feed entries to `told`, until it has about `limit` entries.
    package mutating func read(
        _ feed: LoopFeed,
        _ view: inout View,
        now: Instant,
        limit: Int,
        into told: inout [ToldMark]
    ) throws -> Progress {
        guard let through = feed.through, through >= arrivalEnd, let own = feed.own else {
            return .waits
        }
        self.own = own
        switch stage {
        case .arriving(let start, let sinceNanos):
            currentNanos = now.bootNanos
            return try arrive(start, sinceNanos, feed, &view, through: through, own, now)
        case .state(let walk): return try tellState(walk, feed, &view, limit: limit, into: &told)
        case .lines(let line):
            // The changes that this slow reader needs were deleted from the feed, so it starts
            // again with all current records.
            if feed.changes(from: line) == nil,
                try line < FeedLine(through: view.feedStart(of: tenant))
            {
                stage = .arriving(.state, sinceNanos: 0)
                return .more
            }
            renewCut(feed, own, through: through, now, of: &told, from: told.count)
            let room = min(limit / 2, overdue(feed, now).count)
            let first = told.count
            let progress = try tellLines(
                line,
                feed,
                &view,
                through: through,
                own,
                now,
                limit: limit - told.count - room,
                into: &told
            )
            if case .end = progress { currentNanos = now.bootNanos }
            renewCut(feed, own, through: through, now, of: &told, from: first)
            // Send new opt-outs early (out of log order) only after the in-order entries. If those
            // entries brought the reader up to date, it then gets no opt-out twice.
            try hasten(feed, &view, now, limit: room, into: &told)
            return progress
        }
    }

    /// Updates the cursors of the entries from index `first` on, so that they name the newest
    /// resume point (cut) that the reader has passed.
    ///
    /// Other nodes continue from that point, so without the update a reader that switches nodes
    /// after each response would never advance. The search is skipped if the reader has not moved.
    private mutating func renewCut(
        _ feed: LoopFeed,
        _ own: Origin,
        through: UInt64,
        _ now: Instant,
        of told: inout [ToldMark],
        from first: Int
    ) {
        guard case .lines(let line) = stage else { return }
        var row = feed.newestCut
        if row.map({ $0.high > line.whole }) ?? true {
            guard line.whole != soughtThrough else { return }
            row = feed.cuts.known(through: line.whole, nowMillis: now.wallMillis)
        }
        soughtThrough = line.whole
        guard let row, row.low >= cut?.low ?? 0 else { return }
        if row.low > cut?.low ?? 0 { isAhead = true }
        cut = row
        for at in (first..<told.count).reversed() {
            let place = told[at].cursor.line(in: own, through: through)
            guard let place, place.whole >= row.high else { return }
            told[at] = told[at].naming(row.name)
        }
    }

    // MARK: finding the start

    private mutating func arrive(
        _ start: FeedStart,
        _ sinceNanos: UInt64,
        _ feed: LoopFeed,
        _ view: inout View,
        through: UInt64,
        _ own: Origin,
        _ now: Instant
    ) throws -> Progress {
        let first = try view.feedStart(of: tenant)
        if case .behind(let cursor) = start, let line = cursor.line(in: own, through: through),
            line >= FeedLine(through: first)
        {
            let low = feed.cuts.find(cursor.cut)?.low ?? 0
            cut = FeedCut(cursor.cut, low: low, high: line.sequence, millis: now.wallMillis)
            stage = .lines(line)
            return .more
        }
        guard let asOf = feed.asOfNanos, asOf >= sinceNanos else { return .waits }
        let resumed: (FeedCursor, TenantID)? =
            switch start {
            case .behind(let cursor): (cursor, tenant ?? TenantID(raw: 0))
            case .listing(let cursor, let listed): (cursor, listed)
            case .state, .end: nil
            }
        if let (cursor, listed) = resumed, let row = feed.cuts.find(cursor.cut), row.low >= first {
            cut = FeedCut(cursor.cut, low: row.low, high: row.high, millis: row.millis)
            guard case .state(let place) = cursor.place else {
                stage = .lines(FeedLine(through: row.low))
                return .more
            }
            // The reader began to receive the current records from another node, which may have had
            // writes that this node lacks. Use this node's own resume point, so that the reader
            // gets those writes later, as changes.
            cut = row
            var walk = Walk(cut: row, needs: max(row.high, through), person: place.person)
            walk.tenant = listed
            walk.after = MarkKey(
                person: Person(
                    tenant: listed,
                    recipient: Recipient(high: place.person << 14, low: 0)
                ),
                scope: .tenant,
                reason: Reason(raw: 0)
            )
            walk.skips = (place.person, place.nth + 1)
            stage = .state(walk)
            return .more
        }
        // The reader needs a resume point from which to follow changes, so wait until this node has
        // one. Just after an upgrade, the preferred one can precede the index of all tenants.
        var best: FeedCut? = feed.cuts.known(through: through, nowMillis: now.wallMillis)
        if tenant == nil, best?.low ?? 0 < first {
            best = feed.cuts.rows.filter { $0.high <= through }.max { $0.low < $1.low }
        }
        guard let row = best, row.low >= first else { return .waits }
        if case .end = start {
            // `row` may include writes that the reader has yet to receive. Without an earlier
            // resume point, name the empty set, from which another node sends everything.
            cut =
                feed.cuts.known(through: arrivalEnd, nowMillis: now.wallMillis)
                ?? FeedCut(CutName(voter: 1, count: 0), low: 0, high: 0, millis: now.wallMillis)
            stage = .lines(FeedLine(through: arrivalEnd))
        } else {
            cut = row
            stage = .state(Walk(cut: row, needs: max(row.high, through), person: 0))
        }
        return .more
    }

    // MARK: producing entries

    private mutating func tellState(
        _ before: Walk,
        _ feed: LoopFeed,
        _ view: inout View,
        limit: Int,
        into told: inout [ToldMark]
    ) throws -> Progress {
        guard try view.watermark() >= before.needs else { return .waits }
        var walk = before
        var count = 0
        let name = walk.cut.name
        let first = told.count
        try view.forEachMark(of: tenant, after: walk.after, limit: limit) { key, mark in
            count += 1
            walk.after = key
            if key.person.tenant != walk.tenant {
                (walk.tenant, walk.seen, walk.skips) = (key.person.tenant, 0, nil)
            }
            let person = PersonPlace.bits(of: key.person.recipient)
            walk.seen = person == walk.person ? walk.seen + 1 : 1
            walk.person = person
            if let skips = walk.skips, skips.person == person, walk.seen <= skips.count { return }
            guard isWanted(key) else { return }
            let place = PersonPlace(person: person, nth: walk.seen - 1)
            told.append(
                ToldMark(
                    cursor: FeedCursor(cut: name, place: .state(place)),
                    key: key,
                    mark: feed.sure(key, mark),
                    ref: nil
                )
            )
        }
        for at in first..<told.count { told[at] = try told[at].named(feed, &view) }
        isAhead = true
        if count < limit {
            stage = .lines(FeedLine(through: walk.cut.low))
        } else {
            stage = .state(walk)
        }
        return .more
    }

    /// Returns the new opt-outs to send early, out of log order, if the reader is far behind;
    /// otherwise returns none.
    private func overdue(_ feed: LoopFeed, _ now: Instant) -> ArraySlice<FeedChange> {
        guard case .lines(let line) = stage, let last = hastenedThrough,
            now.bootNanos > currentNanos + Limits.feedBehindNanos
        else { return [] }
        return feed.optOuts(after: max(last, line.sequence))
    }

    /// Sends new opt-outs early to a reader that is still working through a large import.
    ///
    /// The cursor does not move, so the reader gets them again when it reaches them.
    private mutating func hasten(
        _ feed: LoopFeed,
        _ view: inout View,
        _ now: Instant,
        limit: Int,
        into told: inout [ToldMark]
    ) throws {
        guard let cursor, view.isComplete else { return }
        for one in overdue(feed, now).prefix(limit) {
            hastenedThrough = one.sequence
            let key = one.change.markKey(0)
            guard isWanted(key) else { continue }
            let mark = feed.sure(key, try view.mark(key))
            guard mark?.isSuppressed(atSeconds: now.wallMillis / 1_000) ?? true else { continue }
            let one = ToldMark(cursor: cursor, key: key, mark: mark, ref: nil)
            told += try exceptions(dependingOn: key, at: cursor, feed, &view)
            told.append(try one.named(feed, &view))
        }
    }

    /// Returns feed entries for the exceptions (consents that override a wider opt-out) that a
    /// change of this record may affect.
    ///
    /// These entries precede the record's own entry and carry the previous cursor, so an
    /// interrupted reader gets all of them again.
    private func exceptions(
        dependingOn key: MarkKey,
        at cursor: FeedCursor,
        _ feed: LoopFeed,
        _ view: inout View
    ) throws -> [ToldMark] {
        guard includesExceptions, key.scope.topic == .any, !key.reason.isException else {
            return []
        }
        var found: [ToldMark] = []
        try view.forEachMark(of: key.person) { other, mark in
            guard other.overridden == key || other.reason.isException && key.reason == .erasure,
                isWanted(other), let mark = feed.sure(other, mark), !mark.isEmpty
            else { return }
            found.append(ToldMark(cursor: cursor, key: other, mark: mark, ref: nil))
        }
        return try found.map { try $0.named(feed, &view) }
    }

    private mutating func tellLines(
        _ first: FeedLine,
        _ feed: LoopFeed,
        _ view: inout View,
        through: UInt64,
        _ own: Origin,
        _ now: Instant,
        limit: Int,
        into told: inout [ToldMark]
    ) throws -> Progress {
        // Wait if this worker thread has missed a change from the node loop, because its view of
        // the records may then be outdated.
        guard let cut, view.isComplete else { return .waits }
        var line = first
        defer { stage = .lines(line) }
        let end = told.count + limit
        let seconds = now.wallMillis / 1_000
        /// Appends a feed entry for each record of a change that the reader has not yet received;
        /// returns false if it had to stop early.
        func tell(
            _ sequence: UInt64,
            _ keys: (Int) -> MarkKey,
            _ count: Int,
            _ change: Change?
        ) throws -> Bool {
            var nth = sequence == line.sequence ? line.nth + 1 : 0
            while nth < count {
                guard told.count < end else { return false }
                let key = keys(nth)
                if isWanted(key) {
                    var mark = try view.mark(key)
                    if let change { mark?.merge(change.mark(nth)) }
                    mark = feed.sure(key, mark)
                    // Skip a record that is still empty, as when a recipient's feedback on an
                    // opt-out arrives before the opt-out itself. The opt-out's own entry will
                    // include the feedback.
                    if change == nil, mark == Mark() {
                        nth += 1
                        continue
                    }
                    let isLifted = mark.map { !$0.isSuppressed(atSeconds: seconds) } ?? false
                    if isLifted, view.memory().hasSeenRecently(key) { return false }
                    let before = FeedCursor(cut: cut.name, line: line, of: own)
                    told += try exceptions(dependingOn: key, at: before, feed, &view)
                    line = FeedLine(sequence: sequence, nth: nth)
                    let cursor = FeedCursor(cut: cut.name, line: line, of: own)
                    let one = ToldMark(cursor: cursor, key: key, mark: mark, ref: nil)
                    told.append(try one.named(feed, &view))
                }
                nth += 1
            }
            line = FeedLine(through: sequence)
            return true
        }
        if let changes = feed.changes(from: line) {
            // Wait until the database has the external IDs that were dropped from memory.
            guard try view.watermark() >= feed.refsBefore else { return .waits }
            for (count, one) in changes.enumerated() {
                if count == Limits.feedLooksCount { return .more }
                let change = one.change
                if let key = change.amendedKey {
                    if try tell(one.sequence, { _ in key }, 1, nil) { continue }
                    return told.count < end ? .waits : .more
                }
                guard change.isTold(to: tenant) else {
                    line = max(line, FeedLine(through: one.sequence))
                    continue
                }
                if try !tell(one.sequence, change.markKey, change.markCount, change) {
                    return told.count < end ? .waits : .more
                }
            }
            line = FeedLine(through: max(through, line.sequence))
            return .end
        }
        let watermark = try view.watermark()
        guard line < FeedLine(through: watermark) else { return .waits }
        var entries: [(sequence: UInt64, entry: FeedEntry)] = []
        let isEnd = try view.forEachFeedEntry(of: tenant, from: line.sequence) {
            entries.append(($0, $1))
            // Read one entry more than `limit`, because the reader may already have received the
            // first entry.
            return entries.count <= limit
        }
        for (sequence, entry) in entries {
            let keys = try view.keys(of: entry)
            if try !tell(sequence, { keys[$0] }, keys.count, nil) {
                return told.count < end ? .waits : .more
            }
        }
        if isEnd { line = FeedLine(through: watermark) }
        return .more
    }

    /// Whether the record matches the reader's tenant, stream and options.
    ///
    /// The tenant must be checked, because the changes in memory belong to all tenants.
    private func isWanted(_ key: MarkKey) -> Bool {
        guard tenant == nil || key.person.tenant == tenant else { return false }
        if key.reason.holdsOnlyConsents, !(includesExceptions && key.reason.isException) {
            return false
        }
        return stream == nil || key.scope.stream == stream || key.scope.stream == .any
    }
}

extension Change {
    /// Whether this change appears in the tenant's feed as soon as it is committed; a consent does
    /// not, because it must first become durable.
    ///
    /// All records of a change belong to one tenant, so checking the first is enough.
    fileprivate func isTold(to tenant: TenantID?) -> Bool {
        if case .consent = body { return false }
        return markCount > 0 && (tenant == nil || markKey(0).person.tenant == tenant)
    }
}

extension ToldMark {
    /// Returns a copy of this entry whose cursor names the given resume point.
    fileprivate func naming(_ cut: CutName) -> ToldMark {
        let cursor = FeedCursor(cut: cut, place: cursor.place)
        return ToldMark(cursor: cursor, key: key, mark: mark, ref: ref, feedback: feedback)
    }

    /// Returns this entry, filling in a missing external ID with the latest one from the
    /// recipient's other records.
    package func withRecipientsRef(_ feed: LoopFeed, _ view: inout View) throws -> ToldMark {
        guard ref == nil else { return self }
        var others: [MarkKey] = []
        try view.forEachMark(of: key.person) { other, _ in
            if other != key { others.append(other) }
        }
        guard !others.isEmpty, try view.mark(key.person.erasure)?.suppressions.isEmpty ?? true
        else { return self }
        var best: ToldMark = self
        for other in others {
            let told = ToldMark(cursor: cursor, key: other, mark: nil, ref: nil)
            guard let found = try told.named(feed, &view).ref, best.ref.map(found.wins) ?? true
            else { continue }
            (best.ref, best.refKey) = (found, other)
        }
        return best
    }

    /// Returns this entry with the recipient's external ID and feedback added.
    fileprivate func named(_ feed: LoopFeed, _ view: inout View) throws -> ToldMark {
        var ref = try view.ref(of: key)
        // Prefer the external ID in memory only while the database lacks its write. After that the
        // database decides, because an erasure of the recipient may have deleted the ID there.
        if let newer = feed.refs[key], try newer.sequence > view.watermark(),
            ref.map(newer.ref.wins) ?? true,
            try view.mark(key.person.erasure)?.suppressions.isEmpty ?? true
        {
            ref = newer.ref
        }
        let feedback: KeptRef? = try feedback(feed, &view)
        return ToldMark(cursor: cursor, key: key, mark: mark, ref: ref, feedback: feedback)
    }

    private func feedback(_ feed: LoopFeed, _ view: inout View) throws -> KeptRef? {
        guard !key.reason.isBounce else { return nil }
        // Skip the lookup of feedback for imported records, which make up most of a large feed.
        guard mark?.suppressions.contains(where: { $0.shownSource != .imported }) == true else {
            return nil
        }
        var newer: KeptRef?
        if let known = feed.refs[key.feedbackKey], try known.sequence > view.watermark() {
            newer = known.ref
        }
        return try view.feedback(of: key, newer: newer)
    }
}

extension LoopFeed {
    /// Returns the record as feed readers may see it, without the consents that are not yet
    /// durable.
    ///
    /// Nil means that the record's state is unknown, so the recipient must count as suppressed.
    fileprivate func sure(_ key: MarkKey, _ mark: Mark?) -> Mark? {
        guard let late = late[key], let mark else { return mark }
        guard var before = late.before else { return nil }
        before.merge(mark.withoutConsents)
        return before
    }
}

extension View {
    /// Returns the keys of the records that a feed entry changes.
    ///
    /// The result is empty for a consent, because a second entry publishes the consent once it is
    /// durable.
    fileprivate mutating func keys(of entry: FeedEntry) throws -> [MarkKey] {
        switch entry {
        case .mark(let key): return [key]
        case .consent, .purged: return []
        case .write(let dot):
            switch try target(of: dot) {
            case .mark(let key): return [key]
            case .whole(let bytes):
                let change = try Change(decoding: bytes.span)
                return (0..<change.markCount).map(change.markKey)
            case .register, nil: return []
            case .damaged: throw StorageError.corrupt("the change feed refers to a damaged write")
            }
        }
    }
}
