// A reader's position in the feed, in the form of a Redis stream ID: `L-N`, both below 2^63.
//
//     L    voter's run 22 bits | number of its writes 40          a cut, valid on every node
//     N    0 | this node's run 20 | log number 32 | record 10     while reading changes
//          1 | recipient 50 | record 12                           while listing current records
//
// During one run, a voter's held set only grows, so its size identifies it. Nodes therefore agree
// on the meaning of L without extra messages. A reader stores cursors, and must not compare them.

public import Suppression

/// Identifies a cut: the writes that one run of a voter had committed at some moment.
public struct CutName: Equatable, Hashable, Sendable {
    /// A hash of the voter's node ID and epoch.
    public let voter: UInt32
    /// The number of writes that the voter held.
    public let count: UInt64

    static let countBits: UInt64 = 40

    /// Identifies the voter's held set of this size.
    public init(voter: UInt32, count: UInt64) {
        self.voter = voter
        self.count = min(count, (1 << CutName.countBits) - 1)
    }

    /// Identifies the current held set of this run of a voter.
    init(_ origin: Origin, _ held: HeldSet) {
        self.init(voter: origin.tag(bits: 22), count: held.count)
    }
}

/// The position of one record within this node's sequence of changes.
public struct FeedLine: Equatable, Comparable, Sendable {
    /// The change, by its local sequence.
    public let sequence: UInt64
    /// The index of the record within the change.
    public let nth: Int

    /// The most records that one change can have.
    public static let marksCount = 1 << 10

    /// Creates a position.
    public init(sequence: UInt64, nth: Int) {
        self.sequence = sequence
        self.nth = nth
    }

    /// The position after all records of a change.
    public init(through sequence: UInt64) {
        self.init(sequence: sequence, nth: FeedLine.marksCount - 1)
    }

    /// The log number of the last change that was delivered completely.
    public var whole: UInt64 { nth == FeedLine.marksCount - 1 ? sequence : max(sequence, 1) - 1 }

    /// Orders as the feed does.
    public static func < (a: FeedLine, b: FeedLine) -> Bool {
        (a.sequence, a.nth) < (b.sequence, b.nth)
    }
}

/// A position in the listing of current records, which is ordered by recipient hash.
public struct PersonPlace: Equatable, Sendable {
    /// The leading 50 bits of the last recipient's hash.
    public let person: UInt64
    /// The index of the last record among those whose recipient hash begins with these bits.
    public let nth: Int

    /// Names a place.
    public init(person: UInt64, nth: Int) {
        self.person = person
        self.nth = min(nth, (1 << 12) - 1)
    }

    /// The leading 50 bits of a recipient hash.
    public static func bits(of recipient: Recipient) -> UInt64 { recipient.high >> 14 }
}

/// Where a reader is.
public struct FeedCursor: Equatable, Sendable {
    /// A position among the changes, or among the current records.
    public enum Place: Equatable, Sendable {
        /// After a change in one run of one node; only the lower 32 bits of its number are kept.
        case line(life: UInt32, FeedLine)
        /// After a record in the listing of current records.
        case state(PersonPlace)
    }

    /// Writes that the reader has certainly seen; another node resumes from here.
    public let cut: CutName
    /// The exact position on the node that issued the cursor.
    public let place: Place

    /// Creates a cursor.
    public init(cut: CutName, place: Place) {
        self.cut = cut
        self.place = place
    }

    /// The cursor after a position in this run's feed.
    public init(cut: CutName, line: FeedLine, of life: Origin) {
        let low = FeedLine(sequence: line.sequence & 0xFFFF_FFFF, nth: line.nth)
        self.init(cut: cut, place: .line(life: life.feedTag(line.sequence), low))
    }

    /// The cursor's position; nil if another run issued it, or if it is beyond `last`.
    public func line(in life: Origin, through last: UInt64) -> FeedLine? {
        guard case .line(let tag, let line) = place else { return nil }
        let upper = last >> 32
        for high in [upper, upper &- 1] where high <= upper {
            let sequence = high << 32 | line.sequence
            guard sequence <= last, life.feedTag(sequence) == tag else { continue }
            return FeedLine(sequence: sequence, nth: line.nth)
        }
        return nil
    }

    /// The preceding cursor, from which a reader gets this entry again.
    public var before: FeedCursor {
        switch place {
        case .line(let life, let line) where line.nth > 0:
            let last = FeedLine(sequence: line.sequence, nth: line.nth - 1)
            return FeedCursor(cut: cut, place: .line(life: life, last))
        case .line(let life, let line):
            let last = FeedLine(through: max(line.sequence, 1) - 1)
            return FeedCursor(cut: cut, place: .line(life: life, last))
        case .state(let place) where place.nth > 0:
            let last = PersonPlace(person: place.person, nth: place.nth - 1)
            return FeedCursor(cut: cut, place: .state(last))
        case .state(let place):
            let last = PersonPlace(person: max(place.person, 1) - 1, nth: .max)
            return FeedCursor(cut: cut, place: .state(last))
        }
    }

    /// `L-N`.
    public var text: String {
        let left = UInt64(cut.voter) << CutName.countBits | cut.count
        let right: UInt64 =
            switch place {
            case .line(let life, let line):
                UInt64(life) << 42 | line.sequence << 10 | UInt64(line.nth)
            case .state(let place): 1 << 62 | place.person << 12 | UInt64(place.nth)
            }
        return "\(left)-\(right)"
    }

    /// Reads what `text` wrote; nil for anything else.
    public init?(text: [UInt8]) {
        let halves = text.split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false)
        guard halves.count == 2, let left = number(halves[0]), let right = number(halves[1]),
            left > 0
        else { return nil }
        cut = CutName(
            voter: UInt32(left >> CutName.countBits),
            count: left & ((1 << CutName.countBits) - 1)
        )
        if right >> 62 == 1 {
            let person = right >> 12 & (1 << 50 - 1)
            place = .state(PersonPlace(person: person, nth: Int(right & (1 << 12 - 1))))
        } else {
            let line = FeedLine(
                sequence: right >> 10 & 0xFFFF_FFFF,
                nth: Int(right & (1 << 10 - 1))
            )
            place = .line(life: UInt32(right >> 42), line)
        }
    }
}

/// A decimal number below 2^63, without a sign.
private func number(_ digits: ArraySlice<UInt8>) -> UInt64? {
    guard (1...19).contains(digits.count) else { return nil }
    var value: UInt64 = 0
    for digit in digits {
        guard (0x30...0x39).contains(digit) else { return nil }
        value = value * 10 + UInt64(digit - 0x30)
    }
    return value >> 63 == 0 ? value : nil
}

extension Origin {
    /// A short hash of this node ID and epoch.
    fileprivate func tag(bits: UInt64, salt: UInt64 = 0) -> UInt32 {
        let mixed = SplitMix.mixed(node.raw ^ SplitMix.mixed(epoch.raw ^ SplitMix.mixed(salt)))
        return UInt32(mixed >> (64 - bits))
    }

    /// The hash of this run for a cursor, which changes after every 2^32 log numbers.
    fileprivate func feedTag(_ sequence: UInt64) -> UInt32 {
        tag(bits: 20, salt: sequence >> 32 + 1)
    }
}
