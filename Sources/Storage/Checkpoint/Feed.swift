// The feed: in which order writes came into this node's log, so that a reader can go on behind the
// last one that it was told of.
//
//     key     tenant u64 | local sequence of the last entry u64
//     value   entries, local sequences rising:
//                 u8 1 writes      first local sequence u64 | count u32 | first dot 24 B
//                 u8 2 consents    the same
//                 u8 3 a mark      local sequence u64 | mark key 33 B
//
// It says which writes came and not what they did: marks are looked up when somebody reads, by the
// index, so two changes between two reads are one line. A run of writes of one origin costs 37
// bytes, whatever its length; a list of people is one write. What a pull or a repair brought is
// named by its key, because the dots that come with it may lead to another person's mark.
//
// A consent is entered when it comes, and readers pass over it: until a majority of voters has it,
// it could still be lost, and who was told would write to somebody for ever. Then the node writes
// the mark into its log once more, as a merged one that names the consent's dot, and that entry is
// told. `late` in the table `meta` has those for which it is still to be done.

public import Suppression

/// What one place of the feed is about.
public enum FeedEntry: Equatable, Sendable {
    /// A suppression, or a list of them; the index leads to the marks.
    case write(Dot)
    /// A consent that readers are told of later.
    case consent(Dot)
    /// This mark, whatever changed in it.
    case mark(MarkKey)
    /// Stands for entries that the index names, but that a purge of their tenant has deleted.
    case purged
}

extension FeedEntry {
    /// What readers hear of a change; nil for what is about no mark.
    init?(of change: Change) {
        switch change.body {
        case .suppress, .list: self = .write(change.dot)
        case .consent: self = .consent(change.dot)
        case .merged(let merged):
            guard let mark = merged.mark else { return nil }
            self = .mark(mark.key)
        case .refs:
            guard let key = change.amendedKey else { return nil }
            self = .mark(key)
        case .register, .holds, .own, .opaque: return nil
        }
    }
}

/// A consent of which readers are still to be told.
public struct LateConsent: Equatable, Sendable {
    /// The consent.
    public let dot: Dot
    /// What it lifts.
    public let key: MarkKey

    /// Pairs a consent with its mark.
    public init(dot: Dot, key: MarkKey) {
        self.dot = dot
        self.key = key
    }
}

/// Entries of one tenant on their way to the disk.
private struct FeedRecord {
    private enum Kind: UInt8 {
        case writes = 1
        case consents = 2
        case mark = 3
    }

    private(set) var last: UInt64 = 0
    private(set) var runsCount = 0
    private(set) var bytes: [UInt8] = []
    private var run: (kind: Kind, first: UInt64, dot: Dot, count: UInt32)?

    mutating func append(_ entry: FeedEntry, at sequence: UInt64) {
        last = sequence
        switch entry {
        case .write(let dot): append(.writes, dot, at: sequence)
        case .consent(let dot): append(.consents, dot, at: sequence)
        case .mark(let key):
            closeRun()
            runsCount += 1
            bytes.append(Kind.mark.rawValue)
            bytes.append(bigEndian: sequence)
            key.encode(into: &bytes)
        case .purged: break
        }
    }

    private mutating func append(_ kind: Kind, _ dot: Dot, at sequence: UInt64) {
        if let run, run.kind == kind, run.dot.origin == dot.origin, run.count < .max,
            run.first + UInt64(run.count) == sequence,
            run.dot.sequence + UInt64(run.count) == dot.sequence
        {
            self.run = (kind, run.first, run.dot, run.count + 1)
            return
        }
        closeRun()
        runsCount += 1
        run = (kind, sequence, dot, 1)
    }

    mutating func closeRun() {
        guard let (kind, first, dot, count) = run.take() else { return }
        bytes.append(kind.rawValue)
        bytes.append(bigEndian: first)
        bytes.append(bigEndian: count)
        dot.encode(into: &bytes)
    }

    /// Calls `body` with each entry from a place on, until it says false.
    ///
    /// - Returns: false when the body ended the walk.
    static func read(
        _ bytes: Span<UInt8>,
        at cursor: inout ByteCursor,
        from start: UInt64,
        _ body: (UInt64, FeedEntry) -> Bool
    ) throws(DecodeError) -> Bool {
        while cursor.remaining(bytes) > 0 {
            guard let kind = Kind(rawValue: try cursor.u8(bytes)) else { throw .malformed }
            let first = try cursor.u64(bytes)
            if kind == .mark {
                let key = try MarkKey(bytes, at: &cursor)
                if first >= start, !body(first, .mark(key)) { return false }
                continue
            }
            let count = UInt64(try cursor.u32(bytes))
            let dot = try Dot(bytes, at: &cursor)
            var nth = start > first ? start - first : 0
            while nth < count {
                let next = Dot(origin: dot.origin, sequence: dot.sequence + nth)
                let entry = kind == .writes ? FeedEntry.write(next) : .consent(next)
                if !body(first + nth, entry) { return false }
                nth += 1
            }
        }
        return true
    }
}

extension Checkpoint {
    /// Begins the feed anew where marks were written without it: by a release that knows none, or
    /// from a backup.
    mutating func openFeed() throws(StorageError) {
        let transaction = try WriteTransaction(environment)
        isFed = try transaction.number(.joining, in: tables.meta) != 1
        guard try transaction.number(.feedEnd, in: tables.meta) == watermark else {
            try transaction.set(.feedStart, to: watermark, in: tables.meta)
            try transaction.set(.feedEnd, to: watermark, in: tables.meta)
            try transaction.delete(MetaName.feedLate.key, in: tables.meta)
            try transaction.delete(MetaName.historyFrom.key, in: tables.meta)
            return try transaction.commit()
        }
        guard
            case .intact = try transaction.read(
                MetaName.feedLate.key,
                in: tables.meta,
                into: &buffer
            )
        else { return }
        do throws(DecodeError) {
            var cursor = buffer.cursor
            while cursor.remaining(buffer.bytes.span) > 0 {
                let dot = try Dot(buffer.bytes.span, at: &cursor)
                let key = try MarkKey(buffer.bytes.span, at: &cursor)
                late[dot] = key
            }
        } catch { throw .corrupt("the field 'feed_late' of the data directory is damaged") }
        // A full list may lack some, of which readers would never hear: they get the present state.
        guard late.count >= Limits.lateConsentsCount else { return }
        try transaction.set(.feedStart, to: watermark, in: tables.meta)
        try transaction.commit()
    }

    /// Enters changes in the transaction that merges them.
    ///
    /// - Returns: the consents of which readers are still to be told.
    mutating func enter(
        _ changes: ArraySlice<LoggedChange>,
        through: UInt64,
        _ transaction: borrowing WriteTransaction
    ) throws(StorageError) -> [Dot: MarkKey] {
        guard isFed else { return self.late }
        var late = self.late
        var isOther = false
        var records: [TenantID: FeedRecord] = [:]
        var index: FeedIndex = FeedIndex()
        for logged in changes {
            let change: Change = logged.change
            guard let key = change.markCount > 0 ? change.markKey(0) : change.amendedKey,
                let entry = FeedEntry(of: change)
            else { continue }
            if case .consent(let dot) = entry {
                late[dot] = key
                isOther = true
            }
            if !late.isEmpty, case .merged(let merged) = logged.change.body {
                for dot in merged.dots where late.removeValue(forKey: dot) != nil { isOther = true }
            }
            let tenant = key.person.tenant
            index.append(tenant, at: logged.sequence)
            records[tenant, default: FeedRecord()].append(entry, at: logged.sequence)
            if let full = records[tenant], full.runsCount >= Limits.feedRunsCount {
                try put(full, of: tenant, transaction)
                records[tenant] = nil
            }
        }
        for (tenant, rest) in records { try put(rest, of: tenant, transaction) }
        try index.write(after: watermark, transaction, tables)
        if isOther { try write(late: late, transaction) }
        try transaction.set(.feedEnd, to: through, in: tables.meta)
        return late
    }

    /// Stores the consents that the feed has yet to report.
    func write(
        late: [Dot: MarkKey],
        _ transaction: borrowing WriteTransaction
    ) throws(StorageError) {
        var value: [UInt8] = []
        for (dot, key) in late.prefix(Limits.lateConsentsCount) {
            dot.encode(into: &value)
            key.encode(into: &value)
        }
        try transaction.put(Record(key: MetaName.feedLate.key, value: value), in: tables.meta)
    }

    private mutating func put(
        _ entries: FeedRecord,
        of tenant: TenantID,
        _ transaction: borrowing WriteTransaction
    ) throws(StorageError) {
        var entries = entries
        entries.closeRun()
        record.begin {
            $0.append(bigEndian: tenant.raw)
            $0.append(bigEndian: entries.last)
        }
        record.seal { $0.append(contentsOf: entries.bytes) }
        try transaction.put(record, in: tables.feed)
    }

    /// Forgets what came up to here, some records at a time.
    ///
    /// - Returns: true while there are more.
    mutating func trimFeed(through sequence: UInt64) throws(StorageError) -> Bool {
        let transaction = try WriteTransaction(environment)
        var old: [[UInt8]] = []
        do {
            var start: [UInt8]? = [0]
            let cursor = try transaction.cursor(tables.feed)
            while let from = start, old.count < Limits.feedTrimCount {
                start = nil
                _ = try cursor.seek(from) { key, _ in
                    var place = ByteCursor()
                    do throws(DecodeError) {
                        let tenant = try place.u64(key)
                        let last = try place.u64(key)
                        var next: [UInt8] = []
                        if last <= sequence {
                            old.append([])
                            old[old.count - 1].append(bigEndian: tenant)
                            old[old.count - 1].append(bigEndian: last)
                            next.append(bigEndian: tenant)
                            next.append(bigEndian: last + 1)
                        } else if tenant < .max {
                            next.append(bigEndian: tenant + 1)
                        }
                        if !next.isEmpty { start = next }
                    } catch { start = nil }  // no key of ours
                }
            }
        }
        for key in old { try transaction.delete(key, in: tables.feed) }
        if let start = try transaction.number(.feedStart, in: tables.meta), start < sequence {
            try transaction.set(.feedStart, to: sequence, in: tables.meta)
        }
        try transaction.commit()
        return old.count == Limits.feedTrimCount
    }

    /// Keeps what readers go on by after a restart: bytes of the shell's.
    func keep(cuts: [UInt8]) throws(StorageError) {
        let transaction = try WriteTransaction(environment)
        try transaction.put(Record(key: MetaName.feedCuts.key, value: cuts), in: tables.meta)
        try transaction.commit()
    }
}

extension StateFile {
    /// The feed has all that came after this local sequence.
    func feedStart() throws(StorageError) -> UInt64 {
        var buffer = Unsealed()
        let found = try Snapshot(environment).read(
            MetaName.feedStart.key,
            in: tables.meta,
            into: &buffer
        )
        return try metaNumber(found, buffer, .feedStart) ?? 0
    }

    /// What `keep(cuts:)` left; nil if there is nothing that can be read.
    func feedCuts() throws(StorageError) -> [UInt8]? {
        var buffer = Unsealed()
        let found = try Snapshot(environment).read(
            MetaName.feedCuts.key,
            in: tables.meta,
            into: &buffer
        )
        return found == .intact ? buffer.value : nil
    }
}

extension ReadTransaction {
    /// The feed has all that came after this local sequence, and nothing before it.
    public func feedStart() throws(StorageError) -> UInt64 {
        try number(.feedStart) ?? watermark
    }

    /// Calls `body` with a tenant's entries in the order in which they came, until it says false.
    ///
    /// It begins at the local sequence `start`.
    /// - Returns: false when the body ended the walk.
    /// - Throws: `.corrupt` where an entry cannot be read: who passed over it would miss somebody.
    public func forEachFeedEntry(
        of tenant: TenantID,
        from start: UInt64,
        _ body: (UInt64, FeedEntry) -> Bool
    ) throws(StorageError) -> Bool {
        var after: [UInt8] = []
        after.append(bigEndian: tenant.raw)
        after.append(bigEndian: max(start, 1) - 1)
        var isDamaged = false
        var buffer = Unsealed()
        var goesOn = true
        _ = try walk(\.feed, after: after) { key, value in
            do throws(DecodeError) {
                var cursor = ByteCursor()
                guard try cursor.u64(key) == tenant.raw else { return false }
                try buffer.open(key: key, value: value)
                var place = buffer.cursor
                goesOn = try FeedRecord.read(buffer.bytes.span, at: &place, from: start, body)
            } catch { isDamaged = true }
            return goesOn && !isDamaged
        }
        guard !isDamaged else { throw .corrupt("an entry of the feed is damaged") }
        return goesOn
    }
}
