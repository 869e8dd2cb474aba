// What a node remembers of its comparisons and of damage, across restarts.

/// When a node last compared equal with each peer, and when it last found damage.
package struct RepairRecord: Codable, Equatable, Sendable {
    /// The time of the last comparison without a difference, by the peer's node ID in hexadecimal.
    package var equalMillis: [String: UInt64] = [:]
    /// When the node last found corrupt or missing data on its disk; 0 for never.
    package var damageMillis: UInt64 = 0
    /// The records that the node fetched from its peers to mend that damage.
    package var mendedCount: Int = 0

    package init() {}
}
