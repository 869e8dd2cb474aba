// Chooses the peer from which a node fetches an artifact.
//
// A voter announces a new artifact before a site's replica has it. If the site's cache nodes all
// fetched it then, each copy would cross the site's line. So they wait a while for the replica.

public import Suppression

extension Limits {
    /// Nanoseconds per byte that a nearby node gets for its own fetch: a piece in 260 ms.
    static let nearbyFetchNanosPerByte: UInt64 = 4_000
}

/// What a node knows about the distances of its peers.
public struct ArtifactSources: Sendable {
    /// The peers to ask before all others, the nearest first.
    public var nearest: [NodeID] = []
    /// The longest wait until one of them has an artifact; 0 on a full node, which never waits.
    public var patienceNanos: UInt64 = 0
    private var waits: [ArtifactDigest: Deadline] = [:]

    /// Chooses one of the `holders` of an artifact, or nil to wait for one of the `lacking` peers.
    mutating func choose(
        for notice: ArtifactNotice,
        among holders: [NodeID],
        lacking: [NodeID],
        now: RunningTime
    ) -> NodeID? {
        if let near: NodeID = nearest.first(where: holders.contains) { return near }
        // A starting cache node does not know yet whether a replica is near.
        let isUndecided: Bool = nearest.isEmpty && notice.bytes > Limits.pieceBytes
        guard isUndecided || nearest.contains(where: lacking.contains) else { return holders.first }
        let nanos: UInt64 =
            Limits.pieceDeadlineNanos + UInt64(notice.bytes) * Limits.nearbyFetchNanosPerByte
        let deadline: Deadline =
            waits[notice.digest] ?? Deadline(after: min(nanos, patienceNanos), from: now)
        waits[notice.digest] = deadline
        return deadline.hasPassed(at: now) ? holders.first : nil
    }

    /// Forgets the waits for all other artifacts.
    mutating func keepWaits(for missing: [ArtifactNotice]) {
        waits = waits.filter { wait in missing.contains { $0.digest == wait.key } }
    }
}
