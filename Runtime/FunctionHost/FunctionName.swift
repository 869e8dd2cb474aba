// A function's name in the cluster: `NAME` serves all tenants, and `TENANT/NAME` one.
//
// The owner is part of the name, so everything that goes by name (activations, deploy keys, logs,
// rollbacks) keeps tenants apart, and no deploy can move a function to another owner.

/// The two parts of a function's name.
public struct FunctionName: Equatable, Sendable {
    /// The tenant that owns the function; nil if it serves all tenants.
    public let tenant: String?
    /// The `name` in function.yaml.
    public let local: String

    /// Joins the parts.
    public init(tenant: String?, local: String) {
        self.tenant = tenant
        self.local = local
    }

    /// Splits a name.
    public init(_ name: String) {
        let slash: String.Index? = name.utf8.firstIndex(of: UInt8(ascii: "/"))
        tenant = slash.map { String(name[..<$0]) }
        local = slash.map { String(name[name.utf8.index(after: $0)...]) } ?? name
    }

    /// The whole name.
    public var text: String { tenant.map { "\($0)/\(local)" } ?? local }

    /// What to do if a function of this kind cannot belong to the tenant; nil if it can.
    public func tenantFault(_ kind: FunctionKind) -> String? {
        guard let tenant else { return nil }
        guard kind != .http else {
            return "kind http has no owner; one that can suppress names a tenant under `callers`"
        }
        let isName: Bool = tenant.utf8.allSatisfy {
            (0x61...0x7a).contains($0) || (0x30...0x39).contains($0) || "._-".utf8.contains($0)
        }
        guard isName, !tenant.isEmpty else { return "a tenant's name has only a-z 0-9 . _ -" }
        guard text.utf8.count > Limits.ownedNameBytes else { return nil }
        return "TENANT/NAME can have \(Limits.ownedNameBytes) characters at most"
    }
}
