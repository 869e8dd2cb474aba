// A node in memory for the admin routes: it applies written settings at once and records calls.

import Backups
import Cluster
import EventLoop
import FunctionHost
import NodeAPI
import NodeCatalog
import NodeConfig
import Storage
import Suppression
import Testing
import Token
import Wire

@testable import AdminAPI
@testable import Servers

/// An HTTP response, taken apart.
struct Response {
    let status: Int
    let body: [UInt8]

    init(_ answer: consuming HTTPAnswer) {
        let bytes: [UInt8] = answer.finish()
        let end: [UInt8] = Array("\r\n\r\n".utf8)
        let start: Int = bytes.indices.first { bytes[$0...].starts(with: end) } ?? 0
        status = Int(String(decoding: bytes.dropFirst(9).prefix(3), as: UTF8.self)) ?? 0
        body = Array(bytes.dropFirst(start + end.count))
    }

    var text: String { String(decoding: body, as: UTF8.self) }

    subscript(name: String) -> JSONValue? { (try? JSONValue(parsing: body))?[name] }

    /// One member of each object in a list.
    func column(_ list: String, _ member: String) -> [String] {
        self[list]?.array?.compactMap { $0[member]?.string } ?? []
    }
}

/// Node n1, the only voter of a cluster that also has the replica n2.
final class FakeNode {
    let adminKey: AdminKey = .random()
    let origin: Origin = Origin(node: NodeID(raw: 1), epoch: Epoch(raw: 1))
    var voters: VoterSet
    let config: Config
    private let keyFile: ClusterKeyFile
    private(set) var signatories: Signatories = Signatories()
    private(set) var catalog: Catalog

    var provenNanos: UInt64?
    var heldMajorityNanos: UInt64?
    /// Whether the voters respond to a request for a lease.
    var hasMajority: Bool = true
    var hasClientLeft: Bool = false
    private var runningNanos: UInt64 = 1
    var wallMillis: UInt64 = 1_800_000_000_000
    var heldWrites: HeldSet = HeldSet()
    var lackingWrites: [NodeID: UInt64] = [:]
    var stateBytes: Int = 0
    var isCloned: Bool = false
    var unready: Unready?
    var finishedPurgesHash: UInt64 = 0
    var linkedPeers: [LinkedPeer] = []
    /// What the next writes are refused with, after they were applied locally.
    var refusal: Refusal?

    private(set) var written: [Register] = []
    private(set) var evicted: [NodeID] = []
    private(set) var proposed: [VoterSet] = []
    private(set) var relayedKeys: [KnownKey] = []
    private(set) var orders: [RepairOrder] = []
    private(set) var backupsBegun: [Bool] = []
    /// The last response that was sent after its route had returned.
    var deferred: Response?
    private var unanswered: [(Exchange, AdminAnswer)] = []

    private(set) lazy var service: AdminService = AdminService(
        config: config,
        log: NodeLog(name: "n1", level: "error"),
        node: self,
        deploys: self,
        repairs: self,
        backups: self
    )

    init() throws {
        let key: ClusterKey = .random()
        config = try Config(file: nil, environment: [:], flags: [:])
        keyFile = try #require(ClusterKeyFile(text: Array(key.hex.utf8)))
        let slot = VoterSlot(name: "n1", node: origin.node, lowestEpoch: origin.epoch, zone: "z1")
        voters = VoterSet(generation: 1, slots: [slot])
        catalog = Catalog(Signatories(), keyFile, opened: nil)
        let founding: [Setting] = [
            .clusterSecret(sealed: key.seal(ClusterSecret.random())),
            .admin(publicKey: adminKey.publicKey, hash: adminKey.hash),
            .voters(voters), .format(config.release.format),
        ]
        apply(
            founding.map {
                adminKey.signed(name: $0.registerName, generation: 1, final: false, value: $0.value)
            }
        )
    }

    func apply(_ registers: [Register]) {
        let faults = signatories.keep(registers) { $0.isWhollySigned }
        #expect(faults.isEmpty)
        let previous = (catalog: catalog, changed: signatories.takeChanged())
        catalog = Catalog(signatories, keyFile, opened: nil, previous: previous)
    }

    /// Serves a request, by default with the admin key; nil while its response is still to come.
    @discardableResult
    func send(
        _ method: HTTPMethod,
        _ target: String,
        _ body: String = "",
        key: String? = nil
    ) -> Response? {
        var bytes: [UInt8] = []
        func append(_ text: some StringProtocol) -> HTTPRange {
            bytes += text.utf8
            return HTTPRange(bytes.count - text.utf8.count, bytes.count)
        }
        let parts: [Substring] = target.split(separator: "?")
        var head = RequestHead()
        head.method = method
        head.path = append(parts[0])
        head.target = head.path
        if parts.count > 1 { head.query = append(parts[1]) }
        if key != "" { head.authorization = append("Bearer " + (key ?? adminKey.text)) }
        head.contentType = append("application/json")
        head.body = append(body)

        deferred = nil
        var answer = HTTPAnswer(after: [], isHead: false, closes: false, keepsOldAlive: false)
        let exchange = Exchange(slot: 0, generation: 0, request: 0)
        let result = service.serve(head: head, bytes: bytes.span, exchange: exchange, into: &answer)
        if result == .answered { return Response(answer) }
        turn()
        return deferred
    }

    /// Serves a request that must wait for a lease, and lets that wait end.
    func sendAndWait(
        _ method: HTTPMethod,
        _ target: String,
        _ body: String = "",
        hasLease: Bool = true
    ) -> Response? {
        hasMajority = false
        defer { hasMajority = true }
        #expect(send(method, target, body) == nil)
        hasMajority = hasLease
        requestLease()
        passDeadline()
        return deferred
    }

    /// Lets the time run out for the changes that wait.
    func passDeadline() {
        runningNanos += AdminAPI.Limits.leaseWaitNanos
        service.retryChanges()
        turn()
    }

    /// Runs the changes that can run, as the node's loop does, and responds to their writes.
    func turn() {
        service.resumeChanges()
        while !unanswered.isEmpty {
            let (exchange, answer) = unanswered.removeFirst()
            if let refusal {
                service.refused(exchange, answer, refusal)
            } else {
                service.acknowledged(exchange, answer)
            }
            service.resumeChanges()
        }
    }

    /// Connects n2, which runs a release of this format.
    func connectReplica(format: UInt16) {
        linkedPeers = [
            LinkedPeer(
                name: "n2",
                zone: "z1",
                node: NodeID(raw: 2),
                epoch: Epoch(raw: 1),
                isEmpty: false,
                format: format,
                roundTripNanos: nil
            )
        ]
    }
}

extension FakeNode: AdminListener, SettingsStore {
    var isOutOfContact: Bool { false }

    func now() -> Instant { Instant(bootNanos: runningNanos, wallMillis: wallMillis) }
    func isLocal(_ exchange: Exchange) -> Bool { false }
    func isAbandoned(_ exchange: Exchange) -> Bool { hasClientLeft }
    func requestLease() { if hasMajority { provenNanos = Clock.bootNanoseconds() } }

    func complete(_ exchange: Exchange, _ body: (inout HTTPAnswer) -> Void) {
        var answer = HTTPAnswer(after: [], isHead: false, closes: false, keepsOldAlive: false)
        body(&answer)
        deferred = Response(answer)
    }

    func relay(_ route: AdminRoute, _ call: Call, as key: KnownKey, _ exchange: Exchange) -> Bool {
        relayedKeys.append(key)
        return true
    }

    func nextGeneration(of name: [UInt8]) -> UInt64? {
        (catalog.registers[name]?.generation ?? 0) + 1
    }

    func write(_ registers: [Register], answering request: (Exchange, AdminAnswer)?) {
        written += registers
        apply(registers)
        if let request { unanswered.append(request) }
    }
}

extension FakeNode: ClusterControl {
    var isSeated: Bool { true }
    var isEvicted: Bool { false }
    var keepers: [String] { ["n1", "n2"] }
    var repairPeers: [KnownPeer] { knownPeers }

    var memberRows: [MemberRow] {
        [UInt64(1), 2].map { number in
            let facts = MemberFacts(
                origin: Origin(node: NodeID(raw: number), epoch: Epoch(raw: 1)),
                name: "n\(number)",
                zone: "z1",
                region: "local",
                address: "",
                holds: .all
            )
            let role: String = number == 1 ? "voter" : "edge"
            return MemberRow(
                record: MemberRecord(facts, incarnation: 0),
                state: .alive,
                role: role,
                roundTripNanos: nil
            )
        }
    }

    var knownPeers: [KnownPeer] {
        [
            KnownPeer(
                name: "n2",
                node: NodeID(raw: 2),
                state: .alive,
                isLinked: !linkedPeers.isEmpty,
                isCloned: false,
                roundTripNanos: nil,
                behind: 0,
                lacking: 0,
                isClose: true
            )
        ]
    }

    func name(of node: NodeID) -> String { "n\(node.raw)" }
    func hasConfirmed(slot: Int) -> Bool { true }
    func holdings(of key: PeerSecret) -> [PeerHolding] { [] }
    func leave() -> LeaveOutcome { .voter }
    func askToLeave(_ node: NodeID, name: String, _ exchange: Exchange) {}

    func evict(_ node: NodeID) -> UInt64 {
        evicted.append(node)
        return 7
    }

    func propose(_ voters: VoterSet, _ exchange: Exchange, _ answer: AdminAnswer) {
        proposed.append(voters)
        unanswered.append((exchange, answer))
    }
}

extension FakeNode: RecoveryState, NodeMonitor, HistoryReader {
    var isClosed: Bool { catalog.eras.closed != nil }
    var isHeld: Bool { false }
    var distrust: Distrust? { nil }
    var isJoining: Bool { false }
    var dark: DarkTime? { nil }
    var wholeMillis: UInt64 { 0 }
    var missingWritesCount: Int { 0 }
    var role: String { "voter" }
    var digest: MarkDigest? { nil }
    var backupMillis: UInt64? { nil }
    var health: HealthReport { HealthReport() }
    var diskFormat: UInt64 { UInt64(config.release.format) }
    var refusedPeers: [String: ClosedRange<UInt16>] { [:] }
    var joining: Joining { Joining(isJoining: false) }
    var offlinePeriod: (fromMillis: UInt64, untilMillis: UInt64)? { nil }

    func lackingWritesCount(of node: NodeID) -> UInt64 { lackingWrites[node] ?? 0 }
    func missingNanos(of voter: NodeID, now: UInt64) -> UInt64 { 0 }
    func isAnybodyWaiting(now: UInt64) -> Bool { false }
    var unreadyAsVoter: Unready? { nil }
    func askToStop() -> StopAnswer { .soleVoter }
    func publishedUnready(forOptOuts: Bool) -> Unready? { forOptOuts ? nil : unready }
    func stalenessNanos(now: UInt64) -> UInt64? { nil }
    func counts() -> (marks: Int, owed: Int, probations: Int) { (0, 0, 0) }

    func reportedFormat(of node: NodeID) -> UInt16? { nil }
    func currentTraffic() -> TrafficHistory { TrafficHistory() }
    func metricsPage() -> [UInt8] { [] }
    func hasErased(_ tenant: KnownTenant) -> Bool { false }

    func facts(after place: [UInt8], limit: Int) throws -> (facts: [Fact], next: [UInt8]?) {
        throw StorageError.full
    }

    func acts(after place: [UInt8], limit: Int) -> (acts: [Act], next: [UInt8]?) { ([], nil) }
    func storedSetting(_ name: [UInt8]) -> Register? { nil }
    var lastAudited: UInt64 { 0 }
    func requestCheckpoint() {}
    func hasCheckpointed(_ sequence: UInt64) -> Bool { true }
}

extension FakeNode: FunctionDeployments, RepairControl, BackupControl {
    var machine: Rollout { Rollout(own: origin.node, voters: voters) }
    var runtime: FunctionRuntime { .builtIn(["check"]) }
    var cacheVersions: [CacheVersions] { [] }
    var fleet: Fleet { Fleet() }
    var shadows: ShadowLedger { ShadowLedger() }
    func refreshFleet() {}
    func requestCacheLogs(of function: String, for exchange: Exchange) {}
    var labels: [ArtifactDigest: ArtifactLabel] { [:] }
    var progress: (found: Int, settled: Int) { (0, 0) }
    var isDamaged: Bool { false }
    var record: RepairRecord { RepairRecord() }
    var isStranded: Bool { false }

    func isBuiltIn(_ name: String) -> Bool { name == "check" }
    func ready(_ name: String) -> [FunctionVersion] { [] }
    func twins(of digest: ArtifactDigest) -> Set<ArtifactDigest> { [digest] }
    func grants(of digest: ArtifactDigest) -> Grants? { nil }
    func publish(_: [UInt8], _: Artifact, _: ArtifactDigest, for exchange: Exchange) -> Bool {
        false
    }
    func ask(_: String, _: RolloutRequest, by asker: FunctionAsker, for exchange: Exchange) {}
    func inspect(
        _: FunctionVersion,
        against active: FunctionVersion?,
        then done: @escaping (VersionInspection?) -> Void
    ) -> Bool { false }
    func probe(_ name: String, _ digest: String?, for exchange: Exchange) {}
    func endQuarantine(_ why: StaticString) {}

    func begin(_ order: RepairOrder) -> Bool {
        orders.append(order)
        return true
    }

    func begin(after last: BackupHead?, isIncrement: Bool, _ exchange: Exchange) {
        backupsBegun.append(isIncrement)
    }

    func give(
        piece number: Int?,
        of backup: [UInt8]?,
        by admin: AdminKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) -> Disposition { .later }
}
