// The Core for readers of the feed: a consent is told once a majority of the voters has it.

public import Suppression

extension Core {
    /// The life in which a node is linked; nil where it is not.
    public func life(of node: NodeID) -> Origin? { spread.peer(node)?.origin }

    /// Writes a mark into the own log once more, as this node has it.
    ///
    /// That entry is the one that readers are told of; it changes nothing else.
    /// - Returns: its local sequence; nil while there is no room.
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
