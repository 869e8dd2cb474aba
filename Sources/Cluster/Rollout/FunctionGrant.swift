// An admin's permission for a function to suppress recipients of every tenant.
//
//     grant/NAME    name | digest 32 B | tenant u64 | kind u8: 1 key, 2 secret | name of that
//
// A withdrawn grant has an empty digest and ends there. The grant is a setting of its own because
// deploy keys and voters also write a function's activation, and neither may extend the grant.

public import Suppression

/// The one version that may name tenants, and the one credential of the requests in which it may.
public struct FunctionGrant: Equatable, Sendable {
    /// What authenticates a request to a function.
    public struct Credential: Equatable, Sendable {
        /// The raw value is the byte on disk.
        public enum Kind: UInt8, Sendable {
            /// An API key; its name is never used again.
            case key = 1
            /// The secret with which the node verifies a provider's signature.
            case secret = 2
        }

        /// The tenant that owns the key or secret.
        public let tenant: TenantID
        /// Whether it is a key or a secret.
        public let kind: Kind
        /// The name of the key or secret.
        public let name: String

        /// Creates a credential.
        public init(tenant: TenantID, kind: Kind, name: String) {
            self.tenant = tenant
            self.kind = kind
            self.name = name
        }
    }

    /// The version.
    public let digest: ArtifactDigest
    /// The platform's credential.
    public let credential: Credential

    /// Creates a grant.
    public init(digest: ArtifactDigest, credential: Credential) {
        self.digest = digest
        self.credential = credential
    }

    /// Nil for a withdrawn grant.
    init?(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        guard let digest = ArtifactDigest(try cursor.secret(bytes)) else { return nil }
        let tenant: TenantID = TenantID(raw: try cursor.u64(bytes))
        guard let kind = Credential.Kind(rawValue: try cursor.u8(bytes)) else { throw .malformed }
        let name: String = try cursor.name(bytes)
        self.init(digest: digest, credential: Credential(tenant: tenant, kind: kind, name: name))
    }

    func encode(into out: inout [UInt8]) {
        out.append(field: digest.bytes)
        out.append(bigEndian: credential.tenant.raw)
        out.append(credential.kind.rawValue)
        out.append(field: Array(credential.name.utf8))
    }
}
