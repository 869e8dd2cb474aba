// The two messages of a scan, and their bytes (Docs/internals/formats.md, Cache links).
//
// The cache node sends `scan`, with the recipient hashes to check. The upstream node answers with
// `verdicts`: one byte for each recipient, and the age of its lease.
//
// Consecutive queries about the same stream and topic share one header, so a recipient costs 16
// bytes, or 32 with the hash of its domain.

public import Suppression

/// A batch of checks for an upstream node to decide; the cache node does not cache the verdicts.
public struct Scan: Equatable, Sendable {
    /// The most queries in one message; that many take 32 KiB of hashes, and 5 ms to decide if each
    /// needs a database lookup.
    public static let queriesCount: Int = 2_048

    /// The checks to decide: at least one, and at most `queriesCount`.
    public let queries: [Query]
    /// Whether denials need their reason and time, which costs a database lookup each.
    public let wantsReasons: Bool

    /// Creates a batch of checks for an upstream node.
    public init(queries: [Query], wantsReasons: Bool) {
        self.queries = queries
        self.wantsReasons = wantsReasons
    }
}

/// The verdicts for a list of queries, in the same order; each takes one byte, except for a denial
/// that includes its reason.
public struct VerdictList: Equatable, Sendable {
    /// One decision for each query.
    public private(set) var decisions: [Decision]
    /// The full verdicts of the denials that include a reason, keyed by the index of their query.
    private(set) var reasons: [Int: Verdict] = [:]

    /// Creates a list of verdicts without reasons.
    public init(_ decisions: [Decision] = []) { self.decisions = decisions }

    /// The verdict at a position.
    public subscript(position: Int) -> Verdict {
        get {
            let decision: Decision = decisions[position]
            guard decision == .deny, let known = reasons[position] else {
                return Verdict(decision: decision)
            }
            return known
        }
        set {
            if newValue.reason != nil {
                reasons[position] = newValue
            } else if decisions[position] == .deny, !reasons.isEmpty {
                reasons[position] = nil
            }
            decisions[position] = newValue.decision
        }
    }

    /// Sets the decision for one query; the caller must not have stored a denial reason for that
    /// query.
    mutating func set(_ decision: Decision, at position: Int) { decisions[position] = decision }
}

/// An upstream node's answer to a scan.
public struct ScanAnswer: Equatable, Sendable {
    /// The number of the scan request that this message answers.
    public let number: UInt64
    /// The age of the upstream node's lease when the request arrived; nil if it had no lease.
    public let stalenessNanos: UInt64?
    /// The upstream node's CLOCK_BOOTTIME when the request arrived.
    public let bootNanos: UInt64
    /// The verdicts, in the order of the queries.
    public let verdicts: VerdictList

    /// Creates the answer to a scan.
    public init(number: UInt64, stalenessNanos: UInt64?, bootNanos: UInt64, verdicts: VerdictList) {
        self.number = number
        self.stalenessNanos = stalenessNanos
        self.bootNanos = bootNanos
        self.verdicts = verdicts
    }
}

extension Scan {
    func encode(into out: inout [UInt8]) {
        out.append(wantsReasons ? 1 : 0)
        out.append(bigEndian: UInt16(queries.count))
        var start: Int = 0
        while start < queries.count {
            let first: Query = queries[start]
            var end: Int = start + 1
            while end < queries.count, queries[end].sharesHeader(with: first) { end += 1 }
            out.append(bigEndian: first.person.tenant.raw)
            out.append(bigEndian: first.stream.raw)
            out.append(bigEndian: first.topic.raw)
            out.append(first.streamClass.rawValue)
            out.append(first.hasDomain ? 1 : 0)
            out.append(bigEndian: UInt16(end - start))
            out.append(atMost: (end - start) * 32) { writer in
                for at in start..<end {
                    writer.put(bigEndian: queries[at].person.recipient.high)
                    writer.put(bigEndian: queries[at].person.recipient.low)
                    guard first.hasDomain, let domain = queries[at].ofDomain else { continue }
                    writer.put(bigEndian: domain.person.recipient.high)
                    writer.put(bigEndian: domain.person.recipient.low)
                }
            }
            start = end
        }
    }

    init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        wantsReasons = try cursor.flag(bytes)
        let total: Int = Int(try cursor.u16(bytes))
        guard (1...Scan.queriesCount).contains(total) else { throw .malformed }
        var queries: [Query] = []
        queries.reserveCapacity(total)
        while queries.count < total {
            let tenant: TenantID = TenantID(raw: try cursor.u64(bytes))
            let stream: StreamID = StreamID(raw: try cursor.u32(bytes))
            let topic: TopicID = TopicID(raw: try cursor.u32(bytes))
            guard let kind = StreamClass(rawValue: try cursor.u8(bytes)) else { throw .malformed }
            let hasDomain: Bool = try cursor.flag(bytes)
            let count: Int = Int(try cursor.u16(bytes))
            guard count > 0, count <= total - queries.count else { throw .malformed }
            for _ in 0..<count {
                let recipient: Recipient = try cursor.recipient(bytes)
                queries.append(
                    Query(
                        person: Person(tenant: tenant, recipient: recipient),
                        stream: stream,
                        topic: topic,
                        streamClass: kind,
                        domain: hasDomain ? try cursor.recipient(bytes) : nil
                    )
                )
            }
        }
        self.queries = queries
    }
}

extension ScanAnswer {
    func encode(into out: inout [UInt8]) {
        out.append(bigEndian: number)
        out.append(staleness: stalenessNanos)
        out.append(bigEndian: bootNanos)
        out.append(bigEndian: UInt16(verdicts.decisions.count))
        out.append(contentsOf: verdicts.decisions.map(\.rawValue))
        out.append(bigEndian: UInt16(verdicts.reasons.count))
        for (position, decision) in verdicts.decisions.enumerated() where decision == .deny {
            guard let verdict = verdicts.reasons[position] else { continue }
            out.append(bigEndian: UInt16(position))
            out.append(verdict.reason?.raw ?? 0)
            out.append(verdict.since == nil ? 0 : 1)
            if let since = verdict.since { out.append(bigEndian: since.raw) }
        }
    }

    init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        number = try cursor.sequence(bytes)
        stalenessNanos = try cursor.staleness(bytes)
        bootNanos = try cursor.nanos(bytes)
        let count: Int = Int(try cursor.u16(bytes))
        guard count <= Scan.queriesCount else { throw .malformed }
        let decisions: [Decision] = try cursor.take(count, of: bytes).compactMap(Decision.init)
        guard decisions.count == count else { throw .malformed }
        var verdicts: VerdictList = VerdictList(decisions)
        var previous: Int = -1
        for _ in 0..<(try cursor.u16(bytes)) {
            let position: Int = Int(try cursor.u16(bytes))
            guard position > previous, position < count, decisions[position] == .deny else {
                throw .malformed
            }
            let reason: Reason = Reason(raw: try cursor.u8(bytes))
            let since: HybridTime? =
                try cursor.flag(bytes) ? HybridTime(raw: try cursor.u64(bytes)) : nil
            verdicts[position] = Verdict(decision: .deny, reason: reason, since: since)
            previous = position
        }
        self.verdicts = verdicts
    }
}

extension Query {
    fileprivate func sharesHeader(with other: Query) -> Bool {
        person.tenant == other.person.tenant && stream == other.stream && topic == other.topic
            && streamClass == other.streamClass && hasDomain == other.hasDomain
    }
}
