// One round of `quell seal`: what the nodes have, held against what was sealed.
//
//     other than sealed             changed       cannot be read                      damaged
//     sealed, and there no more     missing       new, and dated before the last seal backdated
//
// Two things may go without a finding: what an erasure takes, and repeats of an opt-out beyond
// those that a mark keeps. Opt-outs are never backdated: lists bring old dates, and a node that was
// cut off brings old clicks. Consents are, since none counts before a majority has it.

internal import Suppression

/// Something that is not as it was sealed.
public struct LedgerFinding: Sendable {
    /// What is wrong.
    public enum Kind: String, Sendable {
        case changed, damaged, missing, backdated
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
        return LedgerFinding.hex(person.recipient.high) + LedgerFinding.hex(person.recipient.low)
    }

    /// The write, as a history names it.
    public var id: String {
        let dot = fact.place.dot
        let node = LedgerFinding.hex(dot.origin.node.raw)
        return "\(node)-\(LedgerFinding.hex(dot.origin.epoch.raw))-\(dot.sequence)"
    }

    private static func hex(_ number: UInt64) -> String {
        let digits = String(number, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }
}

/// Takes the facts of every node, and makes the next seal.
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
    private var erased: Set<Person> = []
    private var pastCounts: [Rows: Int] = [:]
    private var crowded: Set<MarkKey> = []
    private var reimported: Set<MarkKey> = []
    /// What is not as it was sealed.
    public private(set) var findings: [LedgerFinding] = []
    /// Facts that no seal had.
    public private(set) var freshCount: Int = 0
    /// Sealed facts that an erasure has taken.
    public private(set) var erasedCount: Int = 0

    /// Begins behind a ledger's last seal.
    public init(after ledger: consuming Ledger) { self.ledger = ledger }

    /// Facts that are sealed, or will be.
    public var factsCount: Int { ledger.facts.count }

    /// Takes a page of a node's facts.
    public mutating func take(_ page: [UInt8], of node: String) throws(LedgerFault) {
        var cursor = ByteCursor()
        do throws(DecodeError) {
            while cursor.offset < page.count {
                let (fact, millis) = try LedgerFact.read(page.span, at: &cursor)
                note(fact)
                if let kind = compare(fact, millis) {
                    findings.append(LedgerFinding(kind: kind, node: node, fact: fact))
                }
            }
        } catch { throw .malformed }
    }

    /// Remembers what may explain a fact that is missing.
    private mutating func note(_ fact: LedgerFact) {
        let key = fact.place.key
        switch fact.content.kind {
        case .suppression, .imported: if key.reason == .erasure { erased.insert(key.person) }
        case .pastRow, .importedRow:
            if fact.content.kind == .importedRow { reimported.insert(key) }
            let rows = Rows(node: fact.place.node, key: key)
            pastCounts[rows, default: 0] += 1
            if pastCounts[rows] == Sealing.pastCount { crowded.insert(key) }
        case .dated, .datedRow, .damaged: break
        }
    }

    private mutating func compare(_ fact: LedgerFact, _ millis: UInt64) -> LedgerFinding.Kind? {
        let sealed = ledger.facts[fact.place]?.content
        ledger.facts[fact.place]?.isSeen = true
        if sealed == fact.content || ledger.accepted.contains(fact) { return nil }
        if fact.content.kind == .damaged { return .damaged }
        if sealed != nil { return .changed }
        ledger.facts[fact.place] = (fact.content, true)
        entries.append(Ledger.Entry.sealed.rawValue)
        fact.encode(into: &entries)
        freshCount += 1
        let oldest = ledger.wholeMillis - min(ledger.wholeMillis, Sealing.slackMillis)
        return fact.content.kind == .dated && millis < oldest ? .backdated : nil
    }

    /// Looks for what was sealed and is there no more.
    ///
    /// - Parameters:
    ///   - read: names of the nodes that were read to their end, by id.
    ///   - isWhole: they are all. Else what they lack may be on another one.
    public mutating func finish(read: [UInt64: String], isWhole: Bool) {
        for (place, sealed) in ledger.facts where !sealed.isSeen {
            guard place.node == 0 ? isWhole : read[place.node] != nil else { continue }
            if erased.contains(place.key.person) {
                erasedCount += 1
                continue
            }
            let kind = sealed.content.kind
            if kind == .suppression || kind == .imported, crowded.contains(place.key) { continue }
            if kind == .imported, reimported.contains(place.key) { continue }
            let fact = LedgerFact(place: place, content: sealed.content)
            findings.append(LedgerFinding(kind: .missing, node: read[place.node], fact: fact))
        }
    }

    /// The next seal, which accepts the findings and names them for ever.
    public func seal(atMillis millis: UInt64, isWhole: Bool) -> [UInt8] {
        var out: [UInt8] = Ledger.magic + ledger.head
        out.append(bigEndian: millis)
        out.append(isWhole ? 1 : 0)
        out += entries
        for finding in findings {
            let entry: Ledger.Entry = finding.kind == .missing ? .gone : .accepted
            out.append(entry.rawValue)
            finding.fact.encode(into: &out)
        }
        return out
    }
}
