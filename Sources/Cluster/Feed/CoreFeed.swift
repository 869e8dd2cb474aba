// What the change feed needs from `Core` to report a consent only once it is durable.

public import Suppression

extension Core {
    /// The ID and epoch of a connected node; nil if it is not connected.
    public func life(of node: NodeID) -> Origin? { spread.peer(node)?.origin }

    /// Appends a record to this node's log again, only to produce an entry in the feed.
    ///
    /// - Returns: its log number; nil while the log has no room.
    public mutating func repeatMark(
        _ key: MarkKey,
        _ mark: Mark,
        for consent: Dot,
        into effects: inout [Effect]
    ) -> UInt64? {
        guard !hasFailed, pending.count < bounds.pendingChangesCount else { return nil }
        let sequence = nextLocalSequence
        let merged = Merged(.mark(key, mark), dots: [consent])
        persist(.note(.merged(merged)), isShown: false, into: &effects)
        return sequence
    }
}
