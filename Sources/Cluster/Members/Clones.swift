// Two nodes under one id: a data directory was copied, and both copies run.
//
//     n1  links the original, which answers, while the copy asks for its place
//            ├─► to the copy:      farewell "cloned"    each time that it dials, every 5 s at most
//            └─► to the original:  the frame "cloned"   each time as well
//
//     n1 and all others   hear nothing from that id any more, as if it were not linked
//     both copies         take no writes: what they mint could be two writes under one number
//
// Nobody says when it is over. It is when no word of it has come for a while, since the copy that
// is left dials no more, or is linked in the other's place; so nothing has to be restarted.

public import Suppression

/// The ids under which two nodes answer, as far as this node was told; a plain value.
public struct Clones: Sendable {
    private struct Word {
        let node: NodeID
        let teller: NodeID
        /// The teller had no place for us, because another life of us has it.
        let isDisplaced: Bool
        let firstNanos: UInt64
        var heardNanos: UInt64

        /// Whoever starts again within the moment in which its last link is given up is turned away
        /// as well, and is nobody's copy.
        var counts: Bool {
            !isDisplaced || heardNanos - firstNanos >= Limits.displacedPatienceNanos
        }
    }

    private var words: [Word] = []

    /// Knows of none.
    public init() {}

    /// Whether two nodes answer under this id.
    public func isCloned(_ node: NodeID) -> Bool {
        words.contains { $0.node == node && $0.counts }
    }

    /// Whether there is any such id.
    public var isEmpty: Bool { !words.contains(where: \.counts) }

    /// Somebody has seen both.
    ///
    /// - Parameters:
    ///   - node: the id that both have.
    ///   - teller: who says so, perhaps this node.
    ///   - isDisplaced: the teller turned this node away for the other one.
    ///   - now: the boot clock, in nanoseconds.
    /// - Returns: whether that is news.
    public mutating func told(
        of node: NodeID,
        by teller: NodeID,
        isDisplaced: Bool,
        now: UInt64
    ) -> Bool {
        let wasCloned = isCloned(node)
        if let at = words.firstIndex(where: { $0.node == node && $0.teller == teller }) {
            words[at].heardNanos = now
        } else if words.count < Limits.clonesCount {
            words.append(
                Word(
                    node: node,
                    teller: teller,
                    isDisplaced: isDisplaced,
                    firstNanos: now,
                    heardNanos: now
                )
            )
        }
        return !wasCloned && isCloned(node)
    }

    /// A link to a peer stands: whoever turned this node away takes it now.
    public mutating func linked(_ peer: NodeID) {
        words.removeAll { $0.teller == peer && $0.isDisplaced }
    }

    /// The ids of which nothing was said for so long that one of the two must be gone.
    public mutating func ended(now: UInt64) -> [NodeID] {
        let before = Set(words.filter(\.counts).map(\.node))
        words.removeAll { now >= $0.heardNanos + Limits.cloneNanos }
        return before.filter { !isCloned($0) }.sorted()
    }
}

extension Limits {
    /// Nanoseconds after the last word of a clone until there is none: three of the longest waits
    /// between dials (5 s), so that one lost dial ends nothing.
    public static let cloneNanos: UInt64 = 15_000_000_000
    /// Nanoseconds for which a peer must have turned this node away: a link that is dead is given
    /// up 2 s after another life has asked for its place.
    public static let displacedPatienceNanos: UInt64 = 3_000_000_000
    /// Words that are remembered: each linked peer may tell of this node, and of some others.
    public static let clonesCount = 256
}
