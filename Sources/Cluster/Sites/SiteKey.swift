// The setting `site-key/NAME`, which lets a group of cache nodes connect without the cluster key.
//
//     name | ID u32 | tenant count u16, 0 for all | tenant u64 each | encrypted secrets
//
// The secrets are the pre-shared key and the X25519 private key of the site's handshake.

public import Suppression

extension Limits {
    /// The most tenants that one site key names: 8 KiB of a setting.
    public static let siteTenantsCount: Int = 1_024
    /// The most site keys in use, because each change of a setting sorts them again.
    public static let siteKeysCount: Int = 1_024
    /// Connections with one key: half of `guestsCount`, so that a thief leaves room for others.
    public static let siteLinksCount: Int = guestsCount / 2
    /// What a site gets in place of a link key's encrypted master: eight keys of 32 bytes.
    static let linkKeyPartsBytes: Int = 256
}

/// The tenants that a site key covers.
public struct SiteTenants: Equatable, Sendable {
    /// Empty for all present and future tenants.
    public let ids: Set<TenantID>

    /// Covers these tenants, or all of them if the list is empty.
    public init(_ ids: some Sequence<TenantID>) { self.ids = Set(ids) }

    /// Whether the cluster may have tenants that the key does not cover.
    public var isLimited: Bool { !ids.isEmpty }

    /// ID 0 owns the platform's keys and secrets, and no site key covers it.
    public func contains(_ tenant: TenantID) -> Bool {
        ids.isEmpty ? tenant.raw != 0 : ids.contains(tenant)
    }

    func encode(into out: inout [UInt8]) {
        out.append(bigEndian: UInt16(ids.count))
        for id in ids.sorted() { out.append(bigEndian: id.raw) }
    }

    init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        var ids: Set<TenantID> = []
        for _ in 0..<(try cursor.u16(bytes)) { ids.insert(TenantID(raw: try cursor.u64(bytes))) }
        self.ids = ids
    }
}

/// A site's key, as full nodes store it.
public struct SiteKey: Equatable, Sendable {
    /// The names of all such settings begin with this.
    public static let namePrefix: [UInt8] = Array("site-key/".utf8)

    /// The site's name, which is never used again.
    public let name: String
    /// Names the key in a hello, and is the first 32 bits of its nodes' IDs.
    public let id: UInt32
    /// The tenants that the site serves.
    public let tenants: SiteTenants
    /// The secrets of the handshake, encrypted under the cluster secret.
    public let sealed: [UInt8]

    /// Describes a key.
    public init(name: String, id: UInt32, tenants: SiteTenants, sealed: [UInt8]) {
        self.name = name
        self.id = id
        self.tenants = tenants
        self.sealed = sealed
    }

    /// The name of the setting of this site.
    public static func registerName(of site: String) -> [UInt8] { namePrefix + site.utf8 }

    /// The ID of the key that a node has connected with, if the node belongs to a site.
    public static func id(of node: NodeID) -> UInt32 { UInt32(node.raw >> 32) }

    func encode(into out: inout [UInt8]) {
        out.append(field: Array(name.utf8))
        out.append(bigEndian: id)
        tenants.encode(into: &out)
        out.append(field: sealed)
    }

    init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        name = try cursor.name(bytes)
        id = try cursor.u32(bytes)
        tenants = try SiteTenants(bytes, at: &cursor)
        sealed = try cursor.secret(bytes)
        guard id != 0 else { throw .malformed }
    }
}

extension Register {
    /// Whether this is a site's key, which no cache node receives and no restore keeps.
    public var isSiteKey: Bool { name.starts(with: SiteKey.namePrefix) }
}
