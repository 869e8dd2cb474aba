// Lets only one of several concurrent requests create a tenant.
//
// Otherwise two customers would both be told that the name is theirs, and the API key of one of
// them would stop working. Claim.swift has the steps of a request.

public import Suppression

/// One request's announcement that it is about to create a tenant.
public struct TenantClaim: Claim {
    /// The ID that the requested name has.
    public let tenant: TenantID
    /// Random.
    public let id: UInt64
    /// The node that serves the request.
    public let node: NodeID
    /// When the claim was made, in milliseconds since 1970.
    public let millis: UInt64

    /// Creates a claim.
    public init(_ tenant: TenantID, id: UInt64, node: NodeID, millis: UInt64) {
        self.tenant = tenant
        self.id = id
        self.node = node
        self.millis = millis
    }

    /// Whether the other claim is another request's for the same name.
    public func conflicts(with other: TenantClaim) -> Bool {
        other.tenant == tenant && other.id != id
    }

    func encode(into out: inout [UInt8]) {
        for number in [tenant.raw, id, node.raw, millis] { out.append(bigEndian: number) }
    }

    init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        tenant = TenantID(raw: try cursor.u64(bytes))
        id = try cursor.u64(bytes)
        node = NodeID(raw: try cursor.u64(bytes))
        millis = try cursor.u64(bytes, below: Limits.keyMillisEnd)
    }
}
