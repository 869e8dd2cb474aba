// One round of `quell seal`: what the nodes have, held against what was sealed.
//
//     other than sealed             changed       cannot be read                      damaged
//     sealed, and there no more     missing       new, and dated before the last seal backdated
//     stood, and stands no more without a consent                                     lifted
//
// Three things may go without a finding: what an erasure takes, what has expired, and repeats of an
// opt-out beyond those that a mark keeps. None excuses the end of an opt-out, and an erasure
// excuses nothing once a seal has noted its end. Opt-outs are never backdated: lists bring old
// dates, and a node that was cut off brings old clicks. Consents are, since none counts before a
// majority has it.

internal import Suppression

/// Something that is not as it was sealed.
public struct LedgerFinding: Sendable {
    /// What is wrong.
    public enum Kind: String, Sendable {
        case changed, damaged, missing, backdated, lifted
    }

    /// What is wrong.
    public let kind: Kind
    /// Where; nil for what no node has.
    public let node: String?
    let fact: LedgerFact

    /// The person's digest, as exports have it; nil for an act of an admin.
    public var person: String? {
        let person = fact.place.key.person
        guard person.tenant.raw != 0 else { return nil }
        return hexText(person.recipient.high) + hexText(person.recipient.low)
    }

    /// The write, as a history names it.
    public var id: String {
        let dot = fact.place.dot
        let node = hexText(dot.origin.node.raw)
        return "\(node)-\(hexText(dot.origin.epoch.raw))-\(dot.sequence)"
    }
}

/// What the nodes have said about retention and erased tenants.
public struct PermittedDeletions: Sendable {
    var horizons: [UInt64: [UInt8: UInt64]] = [:]
    /// Deleted tenants whose data is erased.
    fileprivate var erasedTenants: Set<UInt64> = []

    /// Permits no deletion.
    public init() {}

    /// Learns from a node's page how far retention has come; no rule is shorter than 30 days by the
    /// sealer's own clock.
    public mutating func addRules(from page: FactsPage, nowMillis: UInt64) {
        let latest: UInt64 = nowMillis - min(nowMillis, 30 * 86_400_000)
        let told: [UInt64: [UInt8: UInt64]] = page.horizons.mapValues { reasons in
            reasons.filter { $0.value > 0 }.mapValues { min($0, latest) }
        }
        horizons.merge(told) { $0.merging($1, uniquingKeysWith: max) }
        // Tenant 0 holds the audit log, which is never erased.
        erasedTenants.formUnion(page.erasedTenants.filter { $0 != 0 })
    }
}

/// Takes every node's facts about some recipients, and makes their entries of the next seal.
public struct Sealing: Sendable {
    private struct Rows: Hashable {
        let node: UInt64
        let key: MarkKey
    }

    /// Milliseconds by which a consent may be older than a seal that lacks it: clocks differ, and a
    /// state is behind its log during a large import.
    static let slackMillis: UInt64 = 600_000
    /// Dropped suppressions that a node keeps of one mark; `pastOfMarkCount` of Storage.
    static let pastCount: Int = 32

    private var ledger: Ledger
    private var entries: [UInt8] = []
    /// Whose erasure stands, or has ended since the last seal that read every node.
    private var erased: Set<Person> = []
    /// Marks with a consent that is no older than that seal.
    private var consented: Set<MarkKey> = []
    /// What marks have now, by node; nodes tell it of those that may have dropped something.
    private var standing: [MarkKey: [LedgerFact.Place]] = [:]
    private var covered: [MarkKey: [LedgerFact.Place]] = [:]
    /// Suppressions that have left a mark with no later one in their place, and on which node.
    private var ended: [LedgerFact.Place: String] = [:]
    private var pastCounts: [Rows: Int] = [:]
    private var crowded: Set<MarkKey> = []
    private var reimported: Set<MarkKey> = []
    /// What is not as it was sealed.
    public private(set) var findings: [LedgerFinding] = []
    /// Facts that no seal had.
    public private(set) var freshCount: Int = 0
    /// Sealed facts that an erasure has taken.
    public private(set) var erasedCount: Int = 0

    /// Sealed facts that may have expired, and are gone.
    public private(set) var expiredCount: Int = 0
    private let permitted: PermittedDeletions

    /// Begins behind a ledger's last seal.
    public init(after ledger: consuming Ledger, permitting permitted: PermittedDeletions) {
        self.ledger = ledger
        self.permitted = permitted
    }

    /// Facts that are sealed, or will be.
    public var factsCount: Int { ledger.facts.count }

    /// Takes records of a node's facts, in the order in which the node gave them.
    public mutating func take(_ page: [UInt8], of node: String) throws(LedgerFault) {
        var cursor = ByteCursor()
        do throws(DecodeError) {
            while cursor.offset < page.count {
                try cursor.skip(1, of: page.span)
                let (fact, millis) = try LedgerFact.read(page.span, at: &cursor)
                note(fact, millis, of: node)
                if fact.content.kind == .standing || fact.content.kind == .covered { continue }
                if let kind = compare(fact, millis) {
                    findings.append(LedgerFinding(kind: kind, node: node, fact: fact))
                }
            }
        } catch { throw .malformed }
    }

    /// A consent from before this was there when the last seal read every node.
    private var oldestMillis: UInt64 {
        ledger.wholeMillis - min(ledger.wholeMillis, Sealing.slackMillis)
    }

    /// Remembers what may explain a fact that is missing, or an opt-out that has ended.
    private mutating func note(_ fact: LedgerFact, _ millis: UInt64, of node: String) {
        let place = fact.place
        let key = place.key
        switch fact.content.kind {
        case .suppression, .imported:
            guard key.reason == .erasure, ledger.facts[place]?.isLifted != true else { return }
            erased.insert(key.person)
        case .standing: standing[key, default: []].append(place)
        case .covered: covered[key, default: []].append(place)
        case .dated: if millis >= oldestMillis { consented.insert(key) }
        case .pastRow, .importedRow:
            if !place.isReached(by: standing[key]?.filter { $0.node == place.node }) {
                ended[LedgerFact.Place(node: 0, key: key, dot: place.dot)] = node
            }
            countPastRow(place, fact.content.kind)
        case .datedRow, .damaged: break
        }
    }

    /// Notes the records whose rows show that a node may have left repeats out.
    private mutating func countPastRow(_ place: LedgerFact.Place, _ kind: LedgerFact.Kind) {
        guard kind == .pastRow || kind == .importedRow else { return }
        if kind == .importedRow { reimported.insert(place.key) }
        let rows = Rows(node: place.node, key: place.key)
        pastCounts[rows, default: 0] += 1
        if pastCounts[rows] == Sealing.pastCount { crowded.insert(place.key) }
    }

    private mutating func compare(_ fact: LedgerFact, _ millis: UInt64) -> LedgerFinding.Kind? {
        let sealed = ledger.facts[fact.place]?.content
        ledger.facts[fact.place]?.isSeen = true
        if sealed == fact.content || ledger.accepted.contains(fact) { return nil }
        if fact.content.kind == .damaged { return .damaged }
        if sealed != nil, !wasCopied(fact) { return .changed }
        ledger.facts[fact.place] = Ledger.Sealed(content: fact.content, isSeen: true, isFresh: true)
        enter(.sealed, fact)
        freshCount += 1
        return fact.content.kind == .dated && millis < oldestMillis ? .backdated : nil
    }

    /// Whether a node's row now equals one that an earlier seal recorded for another node.
    ///
    /// Repair replaces a row that lacks a time with a peer's row that has it.
    private func wasCopied(_ fact: LedgerFact) -> Bool {
        guard fact.place.node != 0 else { return false }
        return ledger.nodes.contains { node in
            let place = LedgerFact.Place(node: node, key: fact.place.key, dot: fact.place.dot)
            guard let other = ledger.facts[place] else { return false }
            return !other.isFresh && other.content == fact.content
        }
    }

    private mutating func enter(_ entry: Ledger.Entry, _ fact: LedgerFact) {
        entries.append(entry.rawValue)
        fact.encode(into: &entries)
    }

    /// Looks for what was sealed and is there no more, or stands no more.
    ///
    /// - Parameters:
    ///   - read: names of the nodes that were read to their end, by id.
    ///   - isWhole: they are all. Else what they lack may be on another one.
    public mutating func finish(read: [UInt64: String], isWhole: Bool) {
        let successors: [MarkKey: [LedgerFact.Place]] = successors
        // Rows that may have expired still explain the repeats that were left out after them.
        for (place, sealed) in ledger.facts where !sealed.isSeen && hasExpired(place, sealed, []) {
            countPastRow(place, sealed.content.kind)
        }
        for (place, sealed) in ledger.facts {
            guard place.node == 0 ? isWhole : read[place.node] != nil else { continue }
            let fact = LedgerFact(place: place, content: sealed.content)
            if !sealed.isSeen {
                let others: [LedgerFact.Place] = successors[place.key] ?? []
                let hasLeft: Bool = sealed.isLifted || place.isReached(by: standing[place.key])
                if excusesErased(fact, hasLeft: hasLeft) { continue }
                if hasExpired(place, sealed, others) {
                    expiredCount += 1
                    continue
                }
                let wasStored: Bool = read.keys.contains { node in
                    let row = LedgerFact.Place(node: node, key: place.key, dot: place.dot)
                    return ledger.facts[row] != nil
                }
                if !wasStored, excusesRepeat(fact, hasLeft: hasLeft, others) { continue }
                findings.append(LedgerFinding(kind: .missing, node: read[place.node], fact: fact))
            } else if !sealed.isLifted, let node = ended[place] {
                enter(.lifted, fact)
                if sealed.isFresh || consented.contains(place.key) { continue }
                if place.key.reason != .erasure, lostItsConsent(place) { continue }
                findings.append(LedgerFinding(kind: .lifted, node: node, fact: fact))
            } else if !sealed.isLifted, place.node == 0, sealed.content.kind != .dated,
                place.isReached(by: covered[place.key]),
                sealed.isFresh || consented.contains(place.key)
            {
                // Lifted, and a later one stands in its place.
                enter(.lifted, fact)
            }
        }
    }

    /// Of marks with a rule of retention: consents, and opt-outs not lifted, that are there.
    private var successors: [MarkKey: [LedgerFact.Place]] {
        var found: [MarkKey: [LedgerFact.Place]] = [:]
        for (place, sealed) in ledger.facts where sealed.isSeen && !sealed.isLifted {
            guard place.node == 0, horizon(of: place.key) != nil else { continue }
            found[place.key, default: []].append(place)
        }
        return found
    }

    private func horizon(of key: MarkKey) -> UInt64? {
        permitted.horizons[key.person.tenant.raw]?[key.reason.raw]
    }

    /// Whether retention may have taken a fact: never the last word on a mark, nor an opt-out that
    /// stood at the last seal and has no end of its own.
    private func hasExpired(
        _ place: LedgerFact.Place,
        _ sealed: Ledger.Sealed,
        _ others: [LedgerFact.Place]
    ) -> Bool {
        // A row that repair copied is new on its node, but as old as the fact that it records.
        let shared = LedgerFact.Place(node: 0, key: place.key, dot: place.dot)
        let afterMillis: UInt64 = min(sealed.afterMillis, ledger.facts[shared]?.afterMillis ?? .max)
        guard let horizon = horizon(of: place.key), afterMillis < horizon + Sealing.slackMillis
        else { return false }
        let isFollowed: Bool = others.contains { $0.dot != place.dot }
        switch sealed.content.kind {
        case .suppression, .imported:
            return sealed.isLifted || place.key.reason.mayExpire && isFollowed
        case .dated, .datedRow: return isFollowed
        default: return true
        }
    }

    /// Whether a mark has lifted this, and an erasure may have taken the consent.
    private func lostItsConsent(_ place: LedgerFact.Place) -> Bool {
        erased.contains(place.key.person) && place.isReached(by: covered[place.key])
    }

    /// Whether an erasure may have deleted a fact; the next seal records that.
    private mutating func excusesErased(_ fact: LedgerFact, hasLeft: Bool) -> Bool {
        let (place, kind) = (fact.place, fact.content.kind)
        let isSuppression = kind == .suppression || kind == .imported
        let isErased: Bool =
            erased.contains(place.key.person)
            && (!isSuppression || hasLeft || lostItsConsent(place))
        guard isErased || permitted.erasedTenants.contains(place.key.person.tenant.raw) else {
            return false
        }
        enter(.erased, fact)
        erasedCount += 1
        return true
    }

    /// Whether a fact may be a repeat that was left out; the next seal records its removal.
    ///
    /// `others` are the `successors` of its record.
    private mutating func excusesRepeat(
        _ fact: LedgerFact,
        hasLeft: Bool,
        _ others: [LedgerFact.Place]
    ) -> Bool {
        let (place, kind) = (fact.place, fact.content.kind)
        let isRepeat =
            crowded.contains(place.key) || kind == .imported && reimported.contains(place.key)
        guard kind == .suppression || kind == .imported, isRepeat else { return false }
        if hasLeft { return true }
        guard consented.contains(place.key), place.isReached(by: covered[place.key]) else {
            // A node reports a record's active suppressions only while it has history rows.
            return place.isReached(
                by: others.filter { ledger.facts[$0]?.content.kind != .dated && ended[$0] == nil }
            )
        }
        enter(.lifted, fact)
        return true
    }

    /// The entries for the next seal, which accept the findings and name them for ever.
    public var sealEntries: [UInt8] {
        var out: [UInt8] = entries
        for finding in findings {
            let entry: Ledger.Entry = finding.kind == .missing ? .gone : .accepted
            out.append(entry.rawValue)
            finding.fact.encode(into: &out)
        }
        return out
    }
}

extension LedgerFact.Place {
    /// Whether one of these has this dot, or a later one of its origin.
    fileprivate func isReached(by others: [LedgerFact.Place]?) -> Bool {
        (others ?? []).contains { $0.dot.origin == dot.origin && $0.dot.sequence >= dot.sequence }
    }
}
