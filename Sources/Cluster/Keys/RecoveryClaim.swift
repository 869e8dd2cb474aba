// Lets only one of several concurrent requests name the next recovery key.
//
// A recovery key names its successor once, and a node keeps the first successor that it hears of.
// So two must never be written. A request takes these steps (Docs/decisions/0047):
//
//     write a claim ──► a majority has it ──► get a newer lease ──► look at the other claims
//
// Of two requests, the one whose claim was acknowledged later sees the other claim. A request
// writes the successor only if it sees no rival. Otherwise the higher ID withdraws its claim, and
// the lower one waits for that. This is the one-bit mutual exclusion of Burns and Lamport.

public import Suppression

/// One request's announcement that it is about to name the next recovery key.
public struct RecoveryClaim: Equatable, Sendable {
    /// What a request does after it has seen the other claims.
    public enum Step: Equatable, Sendable {
        /// No other request can name another key now.
        case proceed
        /// The rival has yet to withdraw, to finish, or to be known as abandoned.
        case wait(for: RecoveryClaim)
        /// The rival goes first.
        case withdraw(for: RecoveryClaim)
    }

    /// Nanoseconds after its claim within which a request may proceed: its two waits take 4.5 s.
    public static let validNanos: UInt64 = 10_000_000_000
    /// The age at which a claim's request has ended, even if the clocks differ by 50 s.
    public static let abandonedMillis: UInt64 = 60_000

    /// Random.
    public let id: UInt64
    /// The public key that signs the successor.
    public let after: [UInt8]
    /// Both public halves of the successor.
    public let key: [UInt8]
    /// The node that serves the request.
    public let node: NodeID
    /// When the claim was made, in milliseconds since 1970.
    public let millis: UInt64

    /// Puts a claim together.
    public init(id: UInt64, after: [UInt8], key: [UInt8], node: NodeID, millis: UInt64) {
        self.id = id
        self.after = after
        self.key = key
        self.node = node
        self.millis = millis
    }

    /// Decides how this claim's request continues.
    ///
    /// - Parameters:
    ///   - claims: all that were not withdrawn, read under a lease newer than this claim.
    ///   - nowMillis: the wall clock.
    ///   - hasAllWrites: whether that node cannot hold a successor that this node has yet to see.
    /// - Returns: the next step.
    public func step(
        among claims: [RecoveryClaim],
        nowMillis: UInt64,
        hasAllWrites: (NodeID) -> Bool
    ) -> Step {
        var step: Step = .proceed
        for rival in claims where rival.after == after && rival.key != key {
            let isRunning: Bool = nowMillis < rival.millis + RecoveryClaim.abandonedMillis
            if isRunning, rival.id < id { return .withdraw(for: rival) }
            if isRunning || !hasAllWrites(rival.node) { step = .wait(for: rival) }
        }
        return step
    }

    func encode(into out: inout [UInt8]) {
        out.append(bigEndian: id)
        out.append(field: after)
        out.append(field: key)
        out.append(bigEndian: node.raw)
        out.append(bigEndian: millis)
    }

    init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        id = try cursor.u64(bytes)
        after = try cursor.secret(bytes)
        key = try cursor.secret(bytes)
        node = NodeID(raw: try cursor.u64(bytes))
        millis = try cursor.u64(bytes, below: Limits.keyMillisEnd)
    }
}
