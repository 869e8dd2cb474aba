// The stable names of the errors that a caller acts on. Nodes send them and clients read them.
//
// An error's text may change in any release, but a code keeps its name and its meaning. Each code
// has a row in Docs/reference/http.md.

/// The `code` of a problem document, or of the reason why a node is not ready.
public enum ErrorCode: String, CaseIterable, Sendable {
    case invalidAddress = "invalid_address"
    case unknownPath = "unknown_path"
    case unknownTenant = "unknown_tenant"
    case unknownStream = "unknown_stream"
    case unknownTopic = "unknown_topic"
    case unknownKey = "unknown_key"
    case unknownSecret = "unknown_secret"
    case staleVersion = "stale_version"
    case essentialStream = "essential_stream"
    case unknownVoter = "unknown_voter"
    case nodeNotConnected = "node_not_connected"
    case voterBehind = "voter_behind"
    case cacheNode = "cache_node"
    case notJoined = "not_joined"
    case restrictedKey = "restricted_key"
    case staleExport = "stale_export"
    case evicted = "evicted"
    case needsRecovery = "needs_recovery"
}
