// Everything that an admin route can read from its node or ask it to do.
//
// The node loop and its drivers implement these protocols, and unit tests implement them in
// memory. All calls happen on the node loop's thread, and none blocks. No protocol exposes the
// Core, the store or a mailbox.

package import Backups
package import Cluster
package import FunctionHost
package import NodeAPI
package import NodeCatalog
package import Servers
package import Storage
package import Suppression
package import Token
package import Wire

/// The connections of the admin listener, and the clock.
package protocol AdminListener: AnyObject {
    func now() -> Instant
    /// Sends the response to a request whose route returned `.later`.
    func complete(_ exchange: Exchange, _ body: (inout HTTPAnswer) -> Void)
    /// Whether the client has stopped waiting for the response.
    func isAbandoned(_ exchange: Exchange) -> Bool
    /// Whether the client is on loopback, and no proxy has forwarded its request.
    func isLocal(_ exchange: Exchange) -> Bool
    /// Passes a request to a worker thread, which responds to it; false if that thread is busy.
    func relay(_ route: AdminRoute, _ call: Call, as key: KnownKey, _ exchange: Exchange) -> Bool
}

/// The replicated settings.
package protocol SettingsStore: AnyObject {
    var catalog: Catalog { get }
    var signatories: Signatories { get }
    /// The node has every setting acknowledged before this boot time; nil without a lease.
    var provenNanos: UInt64? { get }
    /// Replaces `provenNanos` under `max_offline_action: hold`, where the voters grant no lease.
    ///
    /// Since this boot time, a majority of the voters has reported that it waits for an operator.
    /// Nil unless this node has all writes that its peers have listed. `UInt64.max` if the
    /// only voter needs no lease (`Core.hasAllSettingsWithoutLease`).
    var heldMajorityNanos: UInt64? { get }
    /// Asks the voters for a lease now, without waiting for the next renewal.
    func requestLease()
    /// Whether the node may lack settings that were acknowledged more than a few seconds ago.
    var isOutOfContact: Bool { get }
    /// The generation for the next write of a setting; nil if it cannot be replaced.
    func nextGeneration(of name: [UInt8]) -> UInt64?
    /// Replicates signed settings.
    ///
    /// With a request to answer, the node later calls `AdminService.acknowledged` or `refused`.
    func write(_ registers: [Register], answering request: (Exchange, AdminAnswer)?)
}

/// The members and voters of the cluster.
package protocol ClusterControl: AnyObject {
    /// This node's ID and epoch.
    var origin: Origin { get }
    var voters: VoterSet { get }
    /// Whether this node is a voter that has caught up.
    var isSeated: Bool { get }
    /// Whether another running node has this node's ID.
    var isCloned: Bool { get }
    var isEvicted: Bool { get }
    /// All members, including this node.
    var memberRows: [MemberRow] { get }
    /// All other nodes, including those that have left.
    var knownPeers: [KnownPeer] { get }
    /// The other nodes that are still members.
    var repairPeers: [KnownPeer] { get }
    var linkedPeers: [LinkedPeer] { get }
    /// The cache nodes that are connected to this node, with their versions of functions.
    var cacheVersions: [CacheVersions] { get }
    /// The latest reports of all nodes about their functions.
    var fleet: Fleet { get }
    /// The nodes' counts for the running shadows.
    var shadows: ShadowLedger { get }
    /// Brings this node's own report, and the results of canaries and shadows, up to date.
    func refreshFleet()
    /// Fetches a function's log from the other nodes, then calls `AdminService.answer`.
    func requestCacheLogs(of function: String, for exchange: Exchange)
    /// The names of the members that store suppression records.
    var keepers: [String] { get }
    func name(of node: NodeID) -> String
    /// Whether the voter in this slot has confirmed a lease request.
    func hasConfirmed(slot: Int) -> Bool
    /// For each connected peer, whether it has shown that it has this cluster key.
    func holdings(of key: PeerSecret) -> [PeerHolding]
    /// Evicts a member, and returns the number of its writes that may lack a majority.
    func evict(_ node: NodeID) -> UInt64
    /// Makes this node leave, unless it must stay.
    func leave() -> LeaveOutcome
    /// Asks another node to leave, and responds to the request with the outcome.
    func askToLeave(_ node: NodeID, name: String, _ exchange: Exchange)
    /// Proposes the next set of voters; the request is answered as in `SettingsStore.write`.
    func propose(_ voters: VoterSet, _ exchange: Exchange, _ answer: AdminAnswer)
}

/// What decides whether a cluster may continue after a restore, an outage or a lost majority.
package protocol RecoveryState: AnyObject {
    /// Checks fail closed until an operator accepts that opt-outs may be missing.
    var isClosed: Bool { get }
    /// The node was offline for long, and is configured to wait for an operator.
    var isHeld: Bool { get }
    /// The most urgent state of distrust, with its exit.
    var distrust: Distrust? { get }
    var isJoining: Bool { get }
    /// The offline periods that no operator has accepted yet.
    var dark: DarkTime? { get }
    /// The node has every write acknowledged before this time; 0 if unknown.
    var wholeMillis: UInt64 { get }
    /// Writes that any node has ever reported and that this node lacks.
    var missingWritesCount: Int { get }
    /// Writes that a connected node has and that the given node lacks.
    func lackingWritesCount(of node: NodeID) -> UInt64
    /// For how long a voter has been unreachable.
    func missingNanos(of voter: NodeID, now: UInt64) -> UInt64
    /// Whether a connected node waits for an operator.
    func isAnybodyWaiting(now: UInt64) -> Bool
}

/// The node's health and counters.
package protocol NodeMonitor: AnyObject {
    /// `voter`, `learner` or `edge`.
    var role: String { get }
    /// Why the node cannot answer checks; nil if it can.
    var unready: Unready? { get }
    /// The findings about the whole cluster.
    var health: HealthReport { get }
    /// The checksum of the suppression records at the last checkpoint.
    var digest: MarkDigest? { get }
    /// When the cluster's last backup was made.
    var backupMillis: UInt64? { get }
    var diskFormat: UInt64 { get }
    /// The IDs of all writes that this node has.
    var heldWrites: HeldSet { get }
    /// The size of state.mdb; 0 if the file is missing.
    var stateBytes: Int { get }
    /// The protocol versions of peers that this node cannot talk to, by address.
    var refusedPeers: [String: ClosedRange<UInt16>] { get }
    var joining: Joining { get }
    /// When the node was offline before this start; nil after an ordinary restart.
    var offlinePeriod: (fromMillis: UInt64, untilMillis: UInt64)? { get }
    /// The answer for a load balancer, which also considers what the worker threads were told.
    func publishedUnready(forOptOuts: Bool) -> Unready?
    /// Why the next voter must not be stopped, although this node may answer checks.
    var unreadyAsVoter: Unready? { get }
    /// Whether this node may stop; after a yes to a drained voter, no other voter counts on it.
    func askToStop() -> StopAnswer
    /// The age of the lease; nil without one.
    func stalenessNanos(now: UInt64) -> UInt64?
    /// Suppression records, own writes that lack a majority, and domains on probation.
    func counts() -> (marks: Int, owed: Int, probations: Int)
    func currentTraffic() -> TrafficHistory
    /// The newest format of a node's release; nil if the node has not reported it.
    func reportedFormat(of node: NodeID) -> UInt16?
    /// The text of `/metrics`.
    func metricsPage() -> [UInt8]
}

/// The history and the audit log on this node's disk.
package protocol HistoryReader: AnyObject {
    /// The position in the write log of the last change that belongs in the audit log.
    var lastAudited: UInt64 { get }
    func requestCheckpoint()
    /// Whether `acts` includes the changes up to this position.
    func hasCheckpointed(_ sequence: UInt64) throws -> Bool
    func facts(after place: [UInt8], limit: Int) throws -> (facts: [Fact], next: [UInt8]?)
    func acts(after place: [UInt8], limit: Int) throws -> (acts: [Act], next: [UInt8]?)
    /// Reads a setting by its name on disk, which may include its signer.
    func storedSetting(_ name: [UInt8]) throws -> Register?
    /// Whether the tenant is to be erased and this node has nothing left to delete.
    func hasErased(_ tenant: KnownTenant) -> Bool
    /// The hash of the catalog's purge orders once this node has finished them all; otherwise 0.
    var finishedPurgesHash: UInt64 { get }
}

/// The versions of functions.
package protocol FunctionDeployments: AnyObject {
    /// A copy of the rollout's state, which has each node's reports.
    var machine: Rollout { get }
    /// The versions that serve requests now.
    var runtime: FunctionRuntime { get }
    var labels: [ArtifactDigest: ArtifactLabel] { get }
    func isBuiltIn(_ name: String) -> Bool
    /// The versions of a function that are compiled on this node.
    func ready(_ name: String) -> [FunctionVersion]
    /// A version, and those that differ from it only in their message.
    func twins(of digest: ArtifactDigest) -> Set<ArtifactDigest>
    /// What a version's manifest requests; nil if this node lacks the version.
    func grants(of digest: ArtifactDigest) -> Grants?
    /// Stores an artifact, then calls `AdminService.published`; false if the queue is full.
    func publish(
        _ file: [UInt8],
        _ head: Artifact,
        _ digest: ArtifactDigest,
        for exchange: Exchange
    ) -> Bool
    /// Polls the voters, then calls `AdminService.record` or `refuse`.
    func ask(
        _ name: String,
        _ proposal: RolloutRequest,
        by asker: FunctionAsker,
        for exchange: Exchange
    )
    /// Compares two versions on another thread; false if its queue is full.
    ///
    /// `done` gets nil if the node had no memory for them.
    func inspect(
        _ new: FunctionVersion,
        against active: FunctionVersion?,
        then done: @escaping (VersionInspection?) -> Void
    ) -> Bool
    /// Asks each worker thread which version it runs, then calls `AdminService.answer`.
    func probe(_ name: String, _ digest: String?, for exchange: Exchange)
}

/// Compares this node's records with its peers'.
package protocol RepairControl: AnyObject {
    /// The running repair, then those that wait.
    var orders: [RepairOrder] { get }
    /// Differences that the running repair has found, and those that it has resolved.
    var progress: (found: Int, settled: Int) { get }
    var isDamaged: Bool { get }
    var record: RepairRecord { get }
    /// This node is damaged, and no peer can repair it.
    var isStranded: Bool { get }
    /// Queues a repair; false if too many wait.
    func begin(_ order: RepairOrder) -> Bool
    /// Trusts the remaining records of a damaged node again, and logs the reason.
    func endQuarantine(_ why: StaticString)
}

/// The one backup that a node makes at a time.
package protocol BackupControl: AnyObject {
    /// Starts a backup, and responds once its snapshot can be taken.
    func begin(after last: BackupHead?, isIncrement: Bool, _ exchange: Exchange) throws(Refused)
    /// Responds with a piece of the running backup, now or when the piece is ready.
    func give(
        piece number: Int?,
        of backup: [UInt8]?,
        by admin: AdminKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws(Refused) -> Disposition
}
