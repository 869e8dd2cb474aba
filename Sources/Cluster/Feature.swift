// The features that wait for `quell upgrade finalize`, each with the format that introduces it.
//
// Docs/operating/upgrade.md lists the same features, and a test compares the two. Every
// cluster has all that `Format.oldestLive` has, so only a later format can have features.

/// Something that nodes of the previous release would ignore, refuse or misread.
public struct Feature: Equatable, Sendable {
    /// Every feature; each is also a static property of this type.
    public static let all: [Feature] = [
        deployedVariables, publicKeys, authorizationHeader, fromHex,
    ]

    /// A version with values from `--var` or with `required_variables`, and a rule with variables.
    public static let deployedVariables: Feature = Feature(
        name: "deployed_variables",
        title: "Variables of a deploy or a rule",
        firstFormat: 10
    )

    /// A version that verifies public-key signatures.
    public static let publicKeys: Feature = Feature(
        name: "public_keys",
        title: "Public keys in functions",
        firstFormat: 10
    )

    /// A version that reads the header `Authorization`.
    public static let authorizationHeader: Feature = Feature(
        name: "authorization_header",
        title: "Authorization header in functions",
        firstFormat: 10
    )

    /// A script that calls `Uint8Array.fromHex`.
    public static let fromHex: Feature = Feature(
        name: "from_hex",
        title: "Uint8Array.fromHex",
        firstFormat: 10
    )

    /// Its name in `GET /v1/upgrade`.
    public let name: String
    /// What messages and the upgrade guide call the feature.
    public let title: String
    /// The first format, and version of the peer protocol, that has the feature.
    public let firstFormat: UInt16

    /// Whether a cluster of this format, or a peer connection of this version, has the feature.
    public func isAvailable(in format: UInt16) -> Bool { format >= firstFormat }
}
