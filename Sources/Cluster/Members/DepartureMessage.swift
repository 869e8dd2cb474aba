// Messages about nodes that leave the cluster, and their bytes (Docs/internals/formats.md, Peer
// messages).
//
//     offer ───►  answer ◄───      an evicted node hands over suppressions (SuppressionHandover)
//     leave ───►  left   ◄───      a node passes `quell leave` on to the node that it names

public import Suppression

/// One `quell leave` that was passed on to another node.
public struct LeaveRequest: Equatable, Sendable {
    /// Chosen by the origin, and repeated in the response.
    public let number: UInt64
    /// The node that received the command.
    public let origin: NodeID
    /// The node that must leave.
    public let target: NodeID

    /// Names a request.
    public init(number: UInt64, origin: NodeID, target: NodeID) {
        self.number = number
        self.origin = origin
        self.target = target
    }
}

/// A node's response to a request to leave.
public enum LeaveOutcome: Equatable, Sendable {
    /// The node leaves.
    case left
    /// The node stays, because it is a voter.
    case voter
    /// The node stays, because so many of its writes are not yet on a majority of the voters.
    case owes(UInt64)
}

/// A message of protocol version 4 about a node that leaves or was evicted.
public enum DepartureMessage: Equatable, Sendable {
    /// The sender's writes that may be missing, and the contents of some of them.
    case offer(HeldSet, [Change])
    /// Of the offered writes, those that need no more work, and those that the sender lacks.
    case answer(settled: HeldSet, missing: HeldSet)
    /// Asks the target to leave.
    case leave(LeaveRequest)
    /// The target's response.
    case left(LeaveRequest, LeaveOutcome)

    static let kinds: ClosedRange<UInt8> = 80...83

    func encode(into out: inout [UInt8]) {
        switch self {
        case .offer(let writes, let changes):
            out.append(80)
            writes.encode(into: &out)
            out.append(bigEndian: UInt32(changes.count))
            for change in changes { out.append(change: change) }
        case .answer(let settled, let missing):
            out.append(81)
            settled.encode(into: &out)
            missing.encode(into: &out)
        case .leave(let request):
            out.append(82)
            request.encode(into: &out)
        case .left(let request, let outcome):
            out.append(83)
            request.encode(into: &out)
            switch outcome {
            case .left: out.append(0)
            case .voter: out.append(1)
            case .owes(let count):
                out.append(2)
                out.append(bigEndian: count)
            }
        }
    }

    init(kind: UInt8, _ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        switch kind {
        case 80:
            let writes: HeldSet = try cursor.heldSet(bytes)
            let count = Int(try cursor.u32(bytes))
            guard count <= Limits.pageDotsCount else { throw .malformed }
            var changes: [Change] = []
            for _ in 0..<count { changes.append(try cursor.change(bytes)) }
            self = .offer(writes, changes)
        case 81:
            let settled: HeldSet = try cursor.heldSet(bytes)
            self = .answer(settled: settled, missing: try cursor.heldSet(bytes))
        case 82: self = .leave(try LeaveRequest(bytes, at: &cursor))
        default:
            let request = try LeaveRequest(bytes, at: &cursor)
            switch try cursor.u8(bytes) {
            case 0: self = .left(request, .left)
            case 1: self = .left(request, .voter)
            case 2: self = .left(request, .owes(try cursor.u64(bytes)))
            default: throw .malformed
            }
        }
    }
}

extension LeaveRequest {
    fileprivate func encode(into out: inout [UInt8]) {
        out.append(bigEndian: number)
        out.append(bigEndian: origin.raw)
        out.append(bigEndian: target.raw)
    }

    fileprivate init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        number = try cursor.u64(bytes)
        origin = NodeID(raw: try cursor.u64(bytes))
        target = NodeID(raw: try cursor.u64(bytes))
    }
}
