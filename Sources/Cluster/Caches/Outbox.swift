// The opt-outs that a cache node resends until they are durable.
//
// A mailbox provider or a recipient clicks once, so the node keeps a click even if it responds with
// an error. An entry leaves the outbox only when its own request ID is reported durable, or when a
// later click on the same records replaces it. The later click keeps its ID, because the earlier ID
// may be durable already, and a consent may have removed that suppression in between.

public import Suppression

/// The entries of a cache node's outbox, and the order in which they are resent.
public struct Outbox: Sendable {
    /// A write, and its last attempt.
    struct Entry: Sendable {
        var write: HandedWrite
        /// When the request arrived; 0 for an entry from the disk.
        let sinceNanos: UInt64
        let bytes: Int
        var attempt: WriteAttempt = WriteAttempt()
    }

    /// What became of a write that was offered to the outbox.
    enum Admission: Equatable {
        case added
        /// The write was combined with an entry for the same records, and `dropped` is the ID that
        /// no longer has an entry.
        case merged(HandedWrite, dropped: Recipient)
        case full
    }

    private var entries: [Recipient: Entry] = [:]
    /// The entries with a node-made ID, by their records.
    private var byKeys: [[MarkKey]: Recipient] = [:]
    /// The entries that wait for their next attempt, from `queueStart` on; some may be gone.
    private var queue: [Recipient] = []
    private var queueStart: Int = 0
    /// The entries whose last attempt has no answer yet, oldest first.
    private var sent: [Recipient] = []
    private var usage: (all: Usage, functions: Usage) = (Usage(), Usage())
    private var tenantCounts: [TenantID?: Int] = [:]
    private let limit: Usage
    private let bugs: SeededBugs
    /// How many writes found the outbox full.
    public private(set) var refusedCount: UInt64 = 0

    private struct Usage: Sendable {
        var count: Int = 0
        var bytes: Int = 0

        mutating func add(_ entry: Entry, times: Int) {
            count += times
            bytes += times * entry.bytes
        }
    }

    init(bounds: CacheBounds, bugs: SeededBugs) {
        limit = Usage(count: bounds.outboxCount, bytes: Limits.outboxBytes)
        self.bugs = bugs
    }

    /// The number of entries.
    public var count: Int { entries.count }

    /// Whether only tenants with few entries still find room.
    public var isFull: Bool { usage.all.count >= limit.count || usage.all.bytes >= limit.bytes }

    /// When the oldest entry was requested, in milliseconds since 1970; visits every entry.
    public var oldestMillis: UInt64? { entries.values.lazy.map(\.write.requestedMillis).min() }

    /// The write with this request ID, if it has an entry.
    public subscript(id: Recipient) -> HandedWrite? { entries[id]?.write }

    /// The ID of the entry that suppresses what this write does.
    func id(covering write: HandedWrite) -> Recipient? {
        write.hasNodeMadeID ? byKeys[write.keys] : entries[write.id]?.write.id
    }

    /// Adds a write, which is not resent before `resume`.
    ///
    /// A write from the disk (`sinceNanos` is 0) is never refused.
    mutating func add(_ write: HandedWrite, sinceNanos: UInt64) -> Admission {
        guard let known: Entry = id(covering: write).flatMap({ entries[$0] }) else {
            guard sinceNanos == 0 || hasRoom(for: write) else {
                refusedCount += 1
                return .full
            }
            insert(write, sinceNanos: sinceNanos)
            return .added
        }
        let isNewer: Bool =
            (sinceNanos, write.requestedMillis) >= (known.sinceNanos, known.write.requestedMillis)
        guard isNewer, write.id != known.write.id, !bugs.has(.repeatKeepsOldID) else {
            let merged: HandedWrite = known.write.absorbing(write)
            entries[merged.id]?.write = merged
            return .merged(merged, dropped: write.id)
        }
        let merged: HandedWrite = write.absorbing(known.write)
        _ = remove(known.write.id)
        insert(merged, sinceNanos: sinceNanos)
        return .merged(merged, dropped: known.write.id)
    }

    private func hasRoom(for write: HandedWrite) -> Bool {
        // A further quarter is kept for tenants with few entries, whatever the others have filled.
        let hasFew: Bool =
            tenantCounts[write.keys.first?.person.tenant, default: 0] < limit.count / 64
        let quarters: Int = hasFew ? 5 : 4
        func fits(_ used: Usage, part: Int) -> Bool {
            used.count < limit.count * quarters / 4 / part
                && used.bytes < limit.bytes * quarters / 4 / part
        }
        return fits(usage.all, part: 1) && (!write.isOfFunction || fits(usage.functions, part: 2))
    }

    private mutating func account(for entry: Entry, times: Int) {
        usage.all.add(entry, times: times)
        if entry.write.isOfFunction { usage.functions.add(entry, times: times) }
        let tenant: TenantID? = entry.write.keys.first?.person.tenant
        let count: Int = tenantCounts[tenant, default: 0] + times
        tenantCounts[tenant] = count > 0 ? count : nil
    }

    private mutating func insert(_ write: HandedWrite, sinceNanos: UInt64) {
        var bytes: [UInt8] = []
        write.encode(into: &bytes)
        let entry: Entry = Entry(write: write, sinceNanos: sinceNanos, bytes: bytes.count)
        entries[write.id] = entry
        if write.hasNodeMadeID { byKeys[write.keys] = write.id }
        account(for: entry, times: 1)
    }

    /// Removes the entry with this ID, and returns its write.
    mutating func remove(_ id: Recipient) -> HandedWrite? {
        guard let entry: Entry = entries.removeValue(forKey: id) else { return nil }
        if entry.write.hasNodeMadeID { byKeys[entry.write.keys] = nil }
        account(for: entry, times: -1)
        if let at = sent.firstIndex(of: id) { sent.remove(at: at) }
        if entries.isEmpty { (entries, byKeys, queue, queueStart) = ([:], [:], [], 0) }
        return entry.write
    }

    /// Queues an entry for its next attempt.
    mutating func resume(_ id: Recipient, after attempt: WriteAttempt) {
        guard entries[id] != nil else { return }
        entries[id]?.attempt = attempt
        if let at = sent.firstIndex(of: id) { sent.remove(at: at) }
        queue.append(id)
        // Replaced entries would otherwise pile up here while no upstream node is connected.
        guard queue.count > 2 * entries.count + Limits.handedCount else { return }
        var seen: Set<Recipient> = []
        queue = queue[queueStart...].filter { entries[$0] != nil && seen.insert($0).inserted }
        queueStart = 0
    }

    /// Queues an entry again if this upstream node has refused its last attempt.
    mutating func refused(_ id: Recipient, by node: NodeID) {
        guard var attempt = entries[id]?.attempt, attempt.holder == node, sent.contains(id) else {
            return
        }
        attempt.refuse()
        resume(id, after: attempt)
    }

    /// Queues the entries again whose last attempt is older than `nanos` and has no answer.
    mutating func expireAttempts(before nanos: UInt64) {
        while let id = sent.first, let attempt = entries[id]?.attempt, attempt.triedNanos < nanos {
            resume(id, after: attempt)
        }
    }

    /// The next entry to resend, if fewer than `window` are unanswered and its last attempt is not
    /// later than `nanos`.
    mutating func next(window: Int, triedBy nanos: UInt64) -> Entry? {
        while sent.count < window, queueStart < queue.count {
            if let entry: Entry = entries[queue[queueStart]] {
                return entry.attempt.triedNanos <= nanos ? entry : nil
            }
            queueStart += 1
        }
        return nil
    }

    /// Records that the entry which `next` returned has been sent.
    mutating func markSent(_ attempt: WriteAttempt) {
        let id: Recipient = queue[queueStart]
        queueStart += 1
        entries[id]?.attempt = attempt
        if let at = sent.firstIndex(of: id) { sent.remove(at: at) }
        sent.append(id)
    }
}

extension HandedWrite {
    fileprivate var isOfFunction: Bool {
        drafts.contains { if case .suppress(_, .function, _, _) = $0 { true } else { false } }
    }

    /// This write, with the earlier time and the later expiries of two writes of the same records.
    ///
    /// It also takes the address, external ID and survey answer that only the other write has.
    fileprivate func absorbing(_ other: HandedWrite) -> HandedWrite {
        var merged: HandedWrite = self
        merged.requestedMillis = min(requestedMillis, other.requestedMillis)
        for case (let at, .suppress(let key, let source, let end, let resolution))
            in drafts.enumerated()
        {
            for case .suppress(key, _, let otherEnd, _) in other.drafts {
                let later: UInt64 = min(end, otherEnd) == 0 ? 0 : max(end, otherEnd)
                merged.drafts[at] = .suppress(
                    key,
                    source: source,
                    expiresSeconds: later,
                    resolution
                )
            }
        }
        var named: Set<MarkKey> = []
        for case .refs(let refs) in drafts { named.formUnion(refs.entries.map(\.key)) }
        for case .refs(let refs) in other.drafts
        where merged.drafts.count < Limits.changesPerWriteCount
            && !refs.entries.contains(where: { named.contains($0.key) })
        {
            merged.drafts.insert(.refs(refs), at: 0)
        }
        return merged
    }
}
