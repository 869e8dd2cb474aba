// Lets only one of several concurrent requests name the next recovery key.
//
// A recovery key names its successor once, and a node keeps the first successor that it hears of.
// So two must never be written. Claim.swift has the steps of a request.

public import Suppression

/// One request's announcement that it is about to name the next recovery key.
public struct RecoveryClaim: Claim {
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

    /// Whether the other request names another successor of the same key.
    public func conflicts(with other: RecoveryClaim) -> Bool {
        other.after == after && other.key != key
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
