// What a sender calls people: a customer number, so that it can tell its own people of an opt-out
// without a list of digests.
//
//     count u16, 1 to 448 | each: mark key 33 B | length u8 | reference, sealed
//     a stored address (StoredAddress.swift) has a length u16
//     feedback (Feedback.swift): count 1 | key 33 B | is an amendment u8 | length u16 | sealed
//
// A reference is no part of a mark: marks are hashed and compared, and two nodes that hold the same
// writes must hold equal bytes, whatever else a sender told. So it is a write of its own, with a
// dot of its own, ahead of those whose people it names: who has the mark has its reference. Of two
// references under one key the later wins, and of two at one time the greater bytes.

/// What a sender calls somebody, as it lies on disks.
public struct KeptRef: Equatable, Sendable {
    /// When it was told.
    public let time: HybridTime
    /// The text, sealed for the mark.
    public let sealed: [UInt8]

    /// Pairs a reference with its time.
    public init(time: HybridTime, sealed: [UInt8]) {
        self.time = time
        self.sealed = sealed
    }

    /// Whether it takes the other's place; the same on every node.
    public func wins(over other: KeptRef) -> Bool {
        guard time == other.time else { return time > other.time }
        return other.sealed.lexicographicallyPrecedes(sealed)
    }
}

/// References for the people of one or more marks.
public struct RefList: Equatable, Sendable {
    /// A mark, and what the sender calls its person.
    public struct Entry: Equatable, Sendable {
        /// The mark.
        public let key: MarkKey
        /// The text, sealed for the mark.
        public let sealed: [UInt8]

        /// Pairs a mark with a reference.
        public init(key: MarkKey, sealed: [UInt8]) {
            self.key = key
            self.sealed = sealed
        }
    }

    /// One or more.
    public let entries: [Entry]
    /// The one entry is feedback on an opt-out that was written earlier.
    public let isAmendment: Bool

    /// Puts a list together.
    public init(_ entries: [Entry], isAmendment: Bool = false) {
        precondition((1...Limits.refsCount).contains(entries.count))
        precondition(entries.allSatisfy { (1...$0.key.sealedTextBytes).contains($0.sealed.count) })
        precondition(entries.count == 1 || entries.allSatisfy { $0.key.feedbackSubject == nil })
        precondition(!isAmendment || entries[0].key.feedbackSubject != nil)
        self.entries = entries
        self.isAmendment = isAmendment
    }

    /// Appends the bytes above.
    public func encode(into out: inout [UInt8]) {
        out.append(bigEndian: UInt16(entries.count))
        for entry in entries {
            entry.key.encode(into: &out)
            if entry.key.reason == .storedAddress {
                out.append(bigEndian: UInt16(entry.sealed.count))
            } else if entry.key.feedbackSubject == nil {
                out.append(UInt8(entry.sealed.count))
            } else {
                out.append(isAmendment ? 1 : 0)
                out.append(bigEndian: UInt16(entry.sealed.count))
            }
            out.append(contentsOf: entry.sealed)
        }
    }

    /// Reads a list.
    public init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        let count = Int(try cursor.u16(bytes))
        guard (1...Limits.refsCount).contains(count) else { throw .malformed }
        var entries: [Entry] = []
        var flag: UInt8 = 0
        for _ in 0..<count {
            let key = try MarkKey(bytes, at: &cursor)
            let isFeedback: Bool = key.feedbackSubject != nil
            if isFeedback { flag = try cursor.u8(bytes) }
            let isLong: Bool = isFeedback || key.reason == .storedAddress
            let length = isLong ? Int(try cursor.u16(bytes)) : Int(try cursor.u8(bytes))
            guard (1...key.sealedTextBytes).contains(length), flag <= 1, !isFeedback || count == 1
            else { throw .malformed }
            entries.append(Entry(key: key, sealed: try cursor.take(length, of: bytes)))
        }
        self.entries = entries
        isAmendment = flag == 1
    }
}
