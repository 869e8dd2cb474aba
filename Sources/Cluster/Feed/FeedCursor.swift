// Where a reader of the feed is, as the id of a Redis stream, `L-N`; both below 2^63.
//
//     L    life of a voter 22 bits | writes that it held 40             a cut, for every other node
//     N    0 | life of this node 20 | local sequence 32 | nth mark 10   a line of this life
//          1 | person 50 | nth of their marks 12                        during the present state
//
// The same set of writes has the same L on every node, without a word between them: what a life of
// a voter has committed only grows, so its number of writes names it. It names no writer, however
// many there were. A reader keeps the id as it is and compares nothing.

public import Suppression

/// What one life of a voter had committed at some moment.
public struct CutName: Equatable, Hashable, Sendable {
    /// Stands for node and epoch.
    public let voter: UInt32
    /// Writes that it held.
    public let count: UInt64

    static let countBits: UInt64 = 40

    /// Names the set of so many writes.
    public init(voter: UInt32, count: UInt64) {
        self.voter = voter
        self.count = min(count, (1 << CutName.countBits) - 1)
    }

    /// Names all that this life of a voter has committed.
    init(_ origin: Origin, _ held: HeldSet) {
        self.init(voter: origin.tag(bits: 22), count: held.count)
    }
}

/// A mark of one change: everything up to it was told.
public struct FeedLine: Equatable, Comparable, Sendable {
    /// The change, by its local sequence.
    public let sequence: UInt64
    /// Which of its marks.
    public let nth: Int

    /// So many marks has a change at most.
    public static let marksCount = 1 << 10

    /// Names a mark.
    public init(sequence: UInt64, nth: Int) {
        self.sequence = sequence
        self.nth = nth
    }

    /// Behind all of a change.
    public init(through sequence: UInt64) {
        self.init(sequence: sequence, nth: FeedLine.marksCount - 1)
    }

    /// The last change of which everything was told.
    public var whole: UInt64 { nth == FeedLine.marksCount - 1 ? sequence : max(sequence, 1) - 1 }

    /// Orders as the feed does.
    public static func < (a: FeedLine, b: FeedLine) -> Bool {
        (a.sequence, a.nth) < (b.sequence, b.nth)
    }
}

/// Up to where the present state was told, in the order of people.
public struct PersonPlace: Equatable, Sendable {
    /// The leading 50 bits of the last person's digest.
    public let person: UInt64
    /// Marks that were told of whoever shares them, less one.
    public let nth: Int

    /// Names a place.
    public init(person: UInt64, nth: Int) {
        self.person = person
        self.nth = min(nth, (1 << 12) - 1)
    }

    /// The leading bits of a person.
    public static func bits(of recipient: Recipient) -> UInt64 { recipient.high >> 14 }
}

/// Where a reader is.
public struct FeedCursor: Equatable, Sendable {
    /// In which order it reads there.
    public enum Place: Equatable, Sendable {
        /// Behind a line of one life of one node; the sequence without its upper half.
        case line(life: UInt32, FeedLine)
        /// Behind a person.
        case state(PersonPlace)
    }

    /// All of this it knows, on whichever node.
    public let cut: CutName
    /// For the node that said it.
    public let place: Place

    /// Puts both together.
    public init(cut: CutName, place: Place) {
        self.cut = cut
        self.place = place
    }

    /// Behind a line of this life.
    public init(cut: CutName, line: FeedLine, of life: Origin) {
        let low = FeedLine(sequence: line.sequence & 0xFFFF_FFFF, nth: line.nth)
        self.init(cut: cut, place: .line(life: life.feedTag(line.sequence), low))
    }

    /// The line, if this life said it; nil also for one that it cannot have said yet.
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

    /// Before what it names: that comes again.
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
    /// Some bits that stand for this life.
    fileprivate func tag(bits: UInt64, salt: UInt64 = 0) -> UInt32 {
        let mixed = SplitMix.mixed(node.raw ^ SplitMix.mixed(epoch.raw ^ SplitMix.mixed(salt)))
        return UInt32(mixed >> (64 - bits))
    }

    /// The life that lines are named by: another one for each 2^32 of them.
    fileprivate func feedTag(_ sequence: UInt64) -> UInt32 {
        tag(bits: 20, salt: sequence >> 32 + 1)
    }
}
