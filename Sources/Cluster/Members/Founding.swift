// Whether the first voter of a configuration may create a cluster in an empty data directory.
//
// A replaced disk looks like a first start, and a second cluster would allow every recipient. So
// the node relies on what outlives the disk: files beside its configuration, and its former peers,
// which keep dialing its address.

/// The decision of one start of that node.
public struct Founding: Sendable {
    /// What the node finds outside its data directory.
    public struct Evidence: Equatable, Sendable {
        /// The node has `bootstrap: true`, or the permit that `quell init` writes.
        public var isAuthorized: Bool = false
        /// A marker says that the data directory has belonged to a cluster.
        public var hasMarker: Bool = false
        /// No cluster has used the keys, so there can be no former peer.
        public var hasUnusedKeys: Bool = false

        /// Nothing was found.
        public init() {}

        /// Whether only contact from a former peer would prevent a new cluster.
        public var permitsFounding: Bool { isAuthorized && !hasMarker }
    }

    /// The state of the node's peer connections.
    public struct Peers: Sendable {
        /// Since this start, a node that belongs to a cluster has connected, even a cache node.
        public var hasMetCluster: Bool = false
        /// A node that can supply a cluster's data is connected.
        public var canJoin: Bool = false
        /// The number of other configured voters that are connected and empty.
        public var emptyVotersCount: Int = 0

        /// No peer has connected.
        public init() {}
    }

    /// What the node does now.
    public enum Step: Equatable, Sendable {
        case found
        /// Wait for peers, or for their data.
        case wait
        /// The node may not create a cluster, and has found none to join.
        case refuse
    }

    /// A rule that the simulator leaves out, to show that it notices.
    enum Bug: CaseIterable, Sendable {
        case permitNotNeeded, markerIgnored, formerPeerIgnored, foundsWithoutListening
        case absentVoterIsEmpty, refusesWhileJoining
    }

    var bug: Bug?
    private let evidence: Evidence
    private let votersCount: Int
    private let acceptsPeers: Bool

    /// Prepares the decision; `votersCount` includes this node.
    public init(_ evidence: Evidence, votersCount: Int, acceptsPeers: Bool) {
        self.evidence = evidence
        self.votersCount = votersCount
        self.acceptsPeers = acceptsPeers
    }

    /// The next step, after the peer port has been open for `listenedNanos`.
    public func step(_ peers: Peers, listenedNanos: UInt64) -> Step {
        let hasListened: Bool = !acceptsPeers || listenedNanos >= Limits.foundingListenNanos
        guard evidence.isAuthorized || bug == .permitNotNeeded,
            !evidence.hasMarker || bug == .markerIgnored,
            !peers.hasMetCluster || bug == .formerPeerIgnored
        else {
            return hasListened && (!peers.canJoin || bug == .refusesWhileJoining) ? .refuse : .wait
        }
        guard hasListened || evidence.hasUnusedKeys || bug == .foundsWithoutListening,
            peers.emptyVotersCount == votersCount - 1 || bug == .absentVoterIsEmpty
        else { return .wait }
        return .found
    }
}
