// A ledger: every fact of the history, sealed once, in a chain of files outside of the nodes.
//
//     seal      QLG1 | SHA-256 of the seal before, zeros in the first | milliseconds u64
//                    | u8 1 where every node was read | entries
//     entry     u8 0 sealed, 1 accepted as it is, 2 accepted as gone, 3 lifted, 4 erased | fact
//     fact      kind u8 | node u64 | mark key 33 B | dot 24 B | time u64 | fingerprint 16 B
//
// Nodes share no order of changes, so the ledger makes one: the order in which it first saw them.
// Its head is the SHA-256 of its last seal (Docs/decisions/0032).

internal import Suppression

/// One fact as a node tells it.
struct LedgerFact: Hashable, Sendable {
    /// What a fact is about: there is one of each.
    struct Place: Hashable, Sendable {
        /// 0 for what every node has alike.
        let node: UInt64
        let key: MarkKey
        let dot: Dot
    }

    /// Numbers as in `Fact.Kind` of Storage.
    enum Kind: UInt8, Sendable {
        case suppression = 1
        case imported, dated, pastRow, importedRow, datedRow, damaged, standing, covered
    }

    /// What it says.
    struct Content: Hashable, Sendable {
        let kind: Kind
        let high: UInt64
        let low: UInt64
    }

    let place: Place
    let content: Content

    /// Reads one, and the time that comes with it.
    static func read(
        _ bytes: Span<UInt8>,
        at cursor: inout ByteCursor
    ) throws(DecodeError) -> (fact: LedgerFact, millis: UInt64) {
        guard let kind = Kind(rawValue: try cursor.u8(bytes)) else { throw .malformed }
        let node = try cursor.u64(bytes)
        let key = try MarkKey(bytes, at: &cursor)
        // Not as a dot is read elsewhere: the key of a damaged row may be anything.
        let writer = NodeID(raw: try cursor.u64(bytes))
        let origin = Origin(node: writer, epoch: Epoch(raw: try cursor.u64(bytes)))
        let dot = Dot(origin: origin, sequence: try cursor.u64(bytes))
        let millis = try cursor.u64(bytes)
        let high = try cursor.u64(bytes)
        let content = Content(kind: kind, high: high, low: try cursor.u64(bytes))
        return (LedgerFact(place: Place(node: node, key: key, dot: dot), content: content), millis)
    }

    /// Appends it without its time, which an erasure could not take out of a seal.
    func encode(into out: inout [UInt8]) {
        out.append(content.kind.rawValue)
        out.append(bigEndian: place.node)
        place.key.encode(into: &out)
        place.dot.encode(into: &out)
        out.append(bigEndian: UInt64(0))
        out.append(bigEndian: content.high)
        out.append(bigEndian: content.low)
    }
}

/// What is wrong with bytes that should be a seal, or facts.
public enum LedgerFault: Error, Equatable, Sendable {
    /// They are none.
    case malformed
    /// The seal names another one as the one before it.
    case unchained
}

/// What the seals say about some of the recipients.
///
/// Everything that a `Sealing` compares is about one recipient, so a large ledger is compared in
/// parts (`LedgerRecords`).
public struct Ledger: Sendable {
    /// What an entry does.
    enum Entry: UInt8 {
        case sealed, accepted, gone, lifted, erased
    }

    /// A fact that was sealed.
    struct Sealed: Sendable {
        let content: LedgerFact.Content
        /// A seal has noted that this suppression stands no more.
        var isLifted: Bool = false
        /// It came, or was lifted, after this: when the seal before was begun that read every node.
        var afterMillis: UInt64 = 0
        /// Of a `Sealing`: some node still has it.
        var isSeen: Bool = false
        /// Of a `Sealing`: no seal had it.
        var isFresh: Bool = false
    }

    var facts: [LedgerFact.Place: Sealed] = [:]
    private(set) var accepted: Set<LedgerFact> = []
    /// The nodes whose own rows were sealed, also those that no longer exist.
    private(set) var nodes: Set<UInt64> = []
    /// When the last seal was begun that read every node.
    let wholeMillis: UInt64

    /// No entry yet; `chain` has read every seal.
    public init(of chain: LedgerChain) { wholeMillis = chain.wholeMillis }

    /// Takes records that `LedgerChain` made of entries, in the order of the seals.
    public mutating func take(_ records: [UInt8]) throws(LedgerFault) {
        var cursor = ByteCursor()
        do throws(DecodeError) {
            while cursor.offset < records.count {
                guard let entry = Entry(rawValue: try cursor.u8(records.span)) else {
                    throw .malformed
                }
                let (fact, after) = try LedgerFact.read(records.span, at: &cursor)
                take(entry, fact, after: after)
            }
        } catch { throw .malformed }
    }

    private mutating func take(_ entry: Entry, _ fact: LedgerFact, after: UInt64) {
        if fact.place.node != 0 { nodes.insert(fact.place.node) }
        switch entry {
        case .sealed: facts[fact.place] = Sealed(content: fact.content, afterMillis: after)
        case .accepted: accepted.insert(fact)
        case .gone, .erased: facts[fact.place] = nil
        case .lifted:
            facts[fact.place]?.isLifted = true
            facts[fact.place]?.afterMillis = after
        }
    }
}

/// Reads the seals of a ledger in pieces, and keeps nothing of their entries.
public struct LedgerChain: Sendable {
    /// Bytes of a seal before its first entry.
    public static let openingBytes: Int = 45
    private static let magic: [UInt8] = Array("QLG1".utf8)

    /// The SHA-256 of each seal.
    public private(set) var heads: [[UInt8]] = []
    /// Findings that an operator has accepted, in all seals.
    public private(set) var acceptedCount: Int = 0
    /// When the last seal was begun that read every node.
    private(set) var wholeMillis: UInt64 = 0
    /// The same before the seal that is being read, as the eight bytes of a fact's time.
    private var afterBytes: [UInt8] = []

    /// No seal yet.
    public init() {}

    /// What the next seal names as the one before it.
    private var head: [UInt8] { heads.last ?? [UInt8](repeating: 0, count: 32) }

    /// The first bytes of the next seal.
    public func opening(atMillis millis: UInt64, isWhole: Bool) -> [UInt8] {
        var out: [UInt8] = LedgerChain.magic + head
        out.append(bigEndian: millis)
        return out + [isWhole ? 1 : 0]
    }

    /// Begins the next seal with its first bytes; after a fault the chain is of no use.
    public mutating func begin(_ opening: [UInt8]) throws(LedgerFault) {
        guard opening.starts(with: LedgerChain.magic) else { throw .malformed }
        guard opening.dropFirst(LedgerChain.magic.count).starts(with: head) else {
            throw .unchained
        }
        guard opening.count == LedgerChain.openingBytes else { throw .malformed }
        afterBytes = []
        afterBytes.append(bigEndian: wholeMillis)
        guard opening.last == 1 else { return }
        wholeMillis = opening.dropLast().suffix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// Turns whole entries of that seal into records for `Ledger`.
    ///
    /// A seal has no time in its facts. The record has there when the seal before was begun.
    public mutating func records(of entries: consuming [UInt8]) throws(LedgerFault) -> [UInt8] {
        var records: [UInt8] = entries
        guard records.count.isMultiple(of: LedgerRecords.recordBytes) else { throw .malformed }
        for start in stride(from: 0, to: records.count, by: LedgerRecords.recordBytes) {
            guard let entry = Ledger.Entry(rawValue: records[start]),
                LedgerFact.Kind(rawValue: records[start + 1]) != nil
            else { throw .malformed }
            if entry == .accepted || entry == .gone { acceptedCount += 1 }
            for at in 0..<8 { records[start + LedgerRecords.millisOffset + at] = afterBytes[at] }
        }
        return records
    }

    /// Ends that seal, which has this SHA-256.
    public mutating func end(head: [UInt8]) { heads.append(head) }
}

/// Entries and facts as records of one length, which can be sorted into parts unread.
///
/// A record is one byte and a fact: the entry's byte, or for a node's fact any byte.
public enum LedgerRecords {
    /// Bytes of a record.
    public static let recordBytes: Int = 91
    fileprivate static let millisOffset: Int = 67
    private static let personOffset: Int = 10
    private static let dotOffset: Int = 43

    /// The records of a page of facts in hexadecimal digits.
    public static func records(ofFacts text: String) throws(LedgerFault) -> [UInt8] {
        let digits: [UInt8] = Array(text.utf8)
        let factBytes: Int = recordBytes - 1
        guard digits.count.isMultiple(of: 2 * factBytes) else { throw .malformed }
        let count: Int = digits.count / (2 * factBytes)
        var records: [UInt8] = [UInt8](repeating: 0, count: count * recordBytes)
        for fact in 0..<count {
            for at in 0..<factBytes {
                let digit: Int = 2 * (fact * factBytes + at)
                guard let high = digits[digit].hexValue, let low = digits[digit + 1].hexValue else {
                    throw .malformed
                }
                records[fact * recordBytes + 1 + at] = high << 4 | low
            }
            guard LedgerFact.Kind(rawValue: records[fact * recordBytes + 1]) != nil else {
                throw .malformed
            }
        }
        return records
    }

    /// A well-mixed number that is equal for all records that must be compared together.
    ///
    /// Those are a recipient's. Acts of admins have no recipient, and each stands alone.
    public static func group(ofRecordAt start: Int, in records: [UInt8]) -> UInt64 {
        func mixed(_ offset: Int) -> UInt64? {
            var (sum, bits): (UInt64, UInt64) = (0, 0)
            for word in 0..<3 {
                var value: UInt64 = 0
                for at in 0..<8 { value = value << 8 | UInt64(records[offset + 8 * word + at]) }
                sum = SplitMix.mixed(sum ^ value)
                bits |= value
            }
            return bits == 0 ? nil : sum
        }
        return mixed(start + personOffset) ?? mixed(start + dotOffset) ?? 0
    }
}
