// What nodes say to each other about handlers' records, in frames of their own.
//
//     1  has      asks u8 | count u16 | count x (node u64, epoch u64, time u64)
//     2  records  last u8 | records up to the end
//
// Scuttlebutt reconciliation (van Renesse and others, "Efficient Reconciliation and Flow Control
// for Anti-Entropy Protocols", 2008): whoever has told up to which time it has each life gets the
// newest records above that, in the order of their times. So a key that is written a thousand times
// is sent once, and a node that lost its file says nothing and gets everything.

public import Suppression

/// How far a node has what a life wrote.
public struct StateReach: Equatable, Sendable {
    /// The life.
    public let origin: Origin
    /// All that it wrote up to here, or what took its place.
    public let time: HybridTime

    /// Puts one together.
    public init(origin: Origin, time: HybridTime) {
        self.origin = origin
        self.time = time
    }

    /// Appends 24 bytes.
    public func encode(into out: inout [UInt8]) {
        out.append(bigEndian: origin.node.raw)
        out.append(bigEndian: origin.epoch.raw)
        out.append(bigEndian: time.raw)
    }

    /// Reads them.
    public init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        origin = try Origin(state: bytes, at: &cursor)
        time = HybridTime(raw: try cursor.u64(bytes))
    }
}

/// A frame between two nodes.
public enum StateMessage: Equatable, Sendable {
    /// What the sender has; where it asks, it wants a word even if there is nothing for it.
    case has([StateReach], asks: Bool)
    /// What the receiver lacks; the last ones, or some of many.
    case records([StateRecord], isLast: Bool)

    /// What a node says on which no function keeps anything, when it is asked.
    public static let nothing = StateMessage.records([], isLast: true)

    /// The bytes of a frame.
    public var encoded: [UInt8] {
        var out: [UInt8] = []
        switch self {
        case .has(let reaches, let asks):
            out = [1, asks ? 1 : 0]
            out.append(bigEndian: UInt16(clamping: reaches.count))
            for reach in reaches.prefix(Int(UInt16.max)) { reach.encode(into: &out) }
        case .records(let records, let isLast):
            out.reserveCapacity(2 + records.reduce(0) { $0 + $1.byteCount })
            out.append(2)
            out.append(isLast ? 1 : 0)
            for record in records { record.encode(into: &out) }
        }
        return out
    }

    /// Reads a frame.
    public init(decoding bytes: Span<UInt8>) throws(DecodeError) {
        var cursor = ByteCursor()
        let kind = try cursor.u8(bytes)
        let flag = try cursor.u8(bytes)
        guard flag <= 1 else { throw .malformed }
        switch kind {
        case 1:
            let count = Int(try cursor.u16(bytes))
            guard count <= Limits.stateLivesCount, cursor.remaining(bytes) == 24 * count else {
                throw .malformed
            }
            var reaches: [StateReach] = []
            for _ in 0..<count { reaches.append(try StateReach(bytes, at: &cursor)) }
            self = .has(reaches, asks: flag == 1)
        case 2:
            var records: [StateRecord] = []
            while cursor.remaining(bytes) > 0 {
                records.append(try StateRecord(bytes, at: &cursor))
            }
            self = .records(records, isLast: flag == 1)
        default: throw .malformed
        }
    }

    /// Whether a frame wants an answer from a node on which no function keeps anything.
    public static func asks(_ frame: Span<UInt8>) -> Bool {
        frame.count >= 2 && frame[0] == 1 && frame[1] == 1
    }
}
