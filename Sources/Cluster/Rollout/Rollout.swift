// Function versions on their way to every node: who has which, and when one begins to serve.
//
//     published or fetched ─► kept ─► preparing ─┬─► ready ───────────────┐
//                                                └─► failed(why)          │
//     asked ─► poll ─► a majority of voters is ready ─► register written  │
//                          └─► not within 2 s: refused                    ▼
//     register shown ─► a lease from after that ─► and the version ready ─► activate
//                                                                             │
//     register written by voters ◄─ a majority says it is broken ◄─ reports ◄─┘
//
// Nobody leads. Every node fetches what is announced, prepares it by itself and says what came of
// it. Activating writes one register, whose highest generation wins (DESIGN 8). Two things keep an
// isolated minority at its last version: the poll before the register is written, and the lease
// that must have been earned after the register was seen. Registers show themselves when the own
// log has them, which a minority's log does as well; a new lease takes a majority.
//
// Polls and what keeps two of them apart stand in RolloutPolls.swift, versions on trial and votes
// against a version in RolloutTrials.swift, artifacts in RolloutArtifacts.swift, and their
// transfer in RolloutFetching.swift.

public import Suppression

/// The machine; a value.
public struct Rollout: Sendable {
    /// What a register asks for.
    struct Wanted: Equatable, Sendable {
        let activation: Activation
        let generation: UInt64
        /// When this node saw it.
        let seenNanos: UInt64
    }

    let own: NodeID
    /// This node's region, which decides whether it runs a regional canary.
    public var region: String = ""
    var artifacts: [ArtifactDigest: ArtifactNotice] = [:]
    var wanted: [String: Wanted] = [:]
    var running: [String: RunningVersion] = [:]
    /// What served last before each function's present version: after a rollback no register names
    /// it, and somebody may want it back.
    private(set) var left: [String: ArtifactDigest] = [:]
    /// For each function, the latest upload of a version that this process has stopped serving.
    private(set) var leftUploadMillis: [String: UInt64] = [:]
    /// Versions that no node may run any more.
    public internal(set) var banned: Set<ArtifactDigest> = []
    /// On a site: the versions of tenants that its key does not cover.
    public internal(set) var uncovered: Set<ArtifactDigest> = []
    private var erasedTenants: Set<String> = []
    var peers: [NodeID: [ArtifactDigest: ArtifactNotice]] = [:]
    /// Peers that sent something else under this name, or nothing: asked again after a while.
    var spoilers: [ArtifactDigest: Set<NodeID>] = [:]
    private var forgivenNanos: UInt64 = 0
    /// When this node last tried again what it should serve and cannot.
    var retriedNanos: UInt64 = 0
    /// Artifacts whose preparation began before the trusted keys or the activations last changed.
    var outdatedPreparations: Set<ArtifactDigest> = []
    var fetch: Fetch?
    /// Fetches that were interrupted, the oldest first.
    var pausedFetches: [Fetch] = []
    /// How long a piece may take, judged by the last one.
    var pieceWaitNanos: UInt64 = 0
    /// Since when each peer owes a piece.
    var unansweredRequests: [NodeID: RunningTime] = [:]
    /// Which peers to fetch from.
    public var sources: ArtifactSources = ArtifactSources()
    /// Came whole, and is on its way to the disk.
    var landing: Set<ArtifactDigest> = []
    /// Functions that should serve here and cannot.
    private var lacking: Set<String> = []
    var polls: [Poll] = []
    var nextPoll: UInt64 = 1
    /// Whom this node has promised its vote, by function.
    var promises: [String: Promise] = [:]
    var voters: VoterSet
    /// What each node has seen of the versions on trial.
    var reports = TrialReports()
    private(set) var asOfNanos: UInt64?
    /// The time of the present step, for timeouts; each `now` is on the lease clock.
    private(set) var runningTime: RunningTime = .distantPast
    /// What was said last, so that nothing is said twice.
    private var said: [ArtifactNotice] = []

    /// Begins with what an earlier life left.
    ///
    /// - Parameters:
    ///   - running: what serves already, from the file that the earlier life wrote.
    public init(own: NodeID, voters: VoterSet, running: [String: RunningVersion] = [:]) {
        self.own = own
        self.voters = voters
        self.running = running
    }

    /// What this node has, by name and age.
    public var notices: [ArtifactNotice] { Rollout.sorted(artifacts.values) }

    /// What this node has of one function, the newest first.
    public func notices(of name: String) -> [ArtifactNotice] {
        Rollout.sorted(artifacts.values.filter { $0.name == name })
    }

    private static func sorted(_ notices: some Sequence<ArtifactNotice>) -> [ArtifactNotice] {
        notices.sorted {
            ($0.name, $1.publishedMillis, $0.digest) < ($1.name, $0.publishedMillis, $1.digest)
        }
    }

    /// What a peer has said of an artifact; nil for nothing.
    public func notice(of digest: ArtifactDigest, by node: NodeID) -> ArtifactNotice? {
        guard var told = peers[node]?[digest] else { return nil }
        // It was published again since, and the node is about to try it once more.
        if case .failed = told.state, let own = artifacts[digest],
            told.publishedMillis < own.publishedMillis
        {
            told.state = .preparing
        }
        return told
    }

    /// The function of an artifact that this node has.
    public func function(of digest: ArtifactDigest) -> String? { artifacts[digest]?.name }

    /// What serves of a function.
    public func runs(_ name: String) -> RunningVersion? { running[name] }

    /// Whether some function should run another version here than it does: leases matter then.
    public var isWaiting: Bool { wanted.contains { running[$0.key] != target(of: $0.value) } }

    /// Whether a lease has proved all that the registers seen so far ask for.
    public var isSettled: Bool {
        !isWaiting || wanted.values.allSatisfy { asOfNanos ?? 0 > $0.seenNanos }
    }

    /// Whether the cluster has a version of this function serving and this node has none.
    public func lacks(_ name: String) -> Bool { lacking.contains(name) }

    /// Whether an active version does not run here yet, but can still be fetched or prepared.
    public var expectsActiveVersion: Bool {
        wanted.contains { name, wish in
            guard let digest = wish.activation.digest, running[name]?.digest != digest else {
                return false
            }
            if case .failed? = artifacts[digest]?.state { return false }
            return artifacts[digest] != nil || !peers.isEmpty
        }
    }

    private func target(of wanted: Wanted) -> RunningVersion {
        let trial = wanted.activation.trial(in: region)?.digest
        return RunningVersion(
            generation: wanted.generation,
            digest: wanted.activation.digest,
            // What cannot be tried here is not: what serves, serves.
            trial: isReady(trial) ? trial : nil
        )
    }

    func isReady(_ digest: ArtifactDigest?) -> Bool {
        guard let digest else { return true }
        return artifacts[digest]?.state == .ready
    }

    /// Takes one event and appends what must be done.
    public mutating func step(
        _ event: RolloutEvent,
        now instant: Instant,
        into effects: inout [RolloutEffect]
    ) {
        let now: UInt64 = instant.bootNanos
        runningTime = instant.running
        switch event {
        case .linked(let node):
            peers[node] = peers[node] ?? [:]
            // Who has nothing says nothing: a version of Quell without functions hears no word
            // that it does not know.
            if !announced.isEmpty { effects.append(.send(node, .have(announced))) }
            if !reports.said.isEmpty { effects.append(.send(node, .report(reports.said))) }
        case .unlinked(let node):
            peers[node] = nil
            reports.unlinked(node)
            unansweredRequests[node] = nil
            if fetch?.from == node { pauseFetch() }
        case .received(let node, let message):
            guard peers[node] != nil else { return }
            received(message, from: node, now: now, into: &effects)
        case .kept(let notice): keep(notice, into: &effects)
        case .spoiled(let digest, let node):
            landing.remove(digest)
            spoilers[digest, default: []].insert(node)
        case .prepared(let digest, let failure): prepared(digest, failure, into: &effects)
        case .trusted: retry(into: &effects)
        case .registered(let activation, let generation):
            wanted[activation.name] = Wanted(
                activation: activation.without(banned),
                generation: generation,
                seenNanos: now
            )
            reports.begin(activation.name, generation)
            yieldFetch(to: activation.digest)
        case .observed(let seen): observed(seen, now: now, into: &effects)
        case .reported(let cache, let seen):
            // Only a voter's own report may count as its vote for a rollback.
            if voters.slot(of: cache) == nil {
                for one in seen { reports.fold(one, byCache: cache) }
            }
        case .counted(let name, let all): reports.count(name, all)
        case .vouched(let asOf): asOfNanos = asOf
        case .banned(let digests): ban(digests, into: &effects)
        case .erased(let tenants): erase(tenants)
        case .uncovered(let digests): dropUncovered(digests, into: &effects)
        case .voters(let set): voters = set
        case .asked(let ticket, let name, let proposal):
            let deadline: Deadline = Deadline(after: Limits.pollNanos, from: runningTime)
            ask(ticket, name, proposal, until: deadline, now: now, into: &effects)
        case .ticked: ticked(now: now, into: &effects)
        }
        // Reports and pieces are frequent, and with hundreds of artifacts the rest takes long.
        let isReport: Bool =
            switch event {
            case .observed, .reported, .counted, .received(_, .report), .received(_, .want): true
            case .received(_, .piece): fetch != nil
            default: false
            }
        settle(now: now, mayChangeArtifacts: !isReport, into: &effects)
    }

    /// Whether a function belongs to an erased tenant.
    public func isErased(_ name: String) -> Bool {
        !erasedTenants.isEmpty
            && Rollout.owner(of: name).map { erasedTenants.contains(String($0)) } ?? false
    }

    /// Forgets the functions of these tenants; `forget` then drops their artifacts.
    ///
    /// It needs no lease, because an erasure is final and the tenant can send no mail.
    private mutating func erase(_ tenants: Set<String>) {
        erasedTenants = tenants
        let names: [String] = Set(wanted.keys).union(running.keys).filter { isErased($0) }.sorted()
        for name in names {
            wanted[name] = nil
            running[name] = nil
            left[name] = nil
            leftUploadMillis[name] = nil
            lacking.remove(name)
        }
        discardFetches { Rollout.owner(of: $0.name).map { tenants.contains(String($0)) } ?? false }
    }

    private mutating func ticked(now: UInt64, into effects: inout [RolloutEffect]) {
        endPolls(now: now, into: &effects)
        expireFetches()
        if now >= forgivenNanos + Limits.forgiveNanos {
            forgivenNanos = now
            spoilers = [:]
        }
        retryNamed(now: now, into: &effects)
    }

    /// Flips what may be flipped, fetches, forgets and says what is new.
    private mutating func settle(
        now: UInt64,
        mayChangeArtifacts: Bool,
        into effects: inout [RolloutEffect]
    ) {
        let effectsBefore: Int = effects.count
        for (name, wish) in wanted.sorted(by: { $0.key < $1.key }) {
            let target = target(of: wish)
            guard running[name] != target else { continue }
            // What is banned is not served until the next lease, nor until another version is here.
            let isBanned = stop(name)
            guard isBanned || asOfNanos.map({ $0 > wish.seenNanos }) ?? false else { continue }
            guard isReady(target.digest) else {
                // What runs goes on; what never ran here is missing.
                if running[name]?.digest == nil, lacking.insert(name).inserted {
                    effects.append(.lack(name: name, target))
                }
                continue
            }
            lacking.remove(name)
            if running[name]?.digest != target.digest {
                reports.began(name, now: now)
                left[name] = running[name]?.digest
                leftUploadMillis[name] = max(leftUploadMillis[name] ?? 0, uploadMillis(left[name]))
            }
            running[name] = target
            effects.append(.activate(wish.activation, target))
        }
        judge(now: now, into: &effects)
        guard mayChangeArtifacts || effects.count > effectsBefore else { return }
        forget(into: &effects)
        fetchNext(into: &effects)
        let notices = announced
        guard notices != said else { return }
        said = notices
        for node in peers.keys.sorted(by: { $0.raw < $1.raw }) {
            effects.append(.send(node, .have(notices)))
        }
    }

    /// Ends a version that is banned, and says whether there was one.
    private mutating func stop(_ name: String) -> Bool {
        guard let now = running[name] else { return false }
        if let digest = now.digest, banned.contains(digest) {
            running[name] = nil
            return true
        }
        return now.trial.map(banned.contains) ?? false
    }

    /// What this node says of its artifacts.
    private var announced: [ArtifactNotice] {
        var notices = notices
        // Only a finalized cluster has tenants' functions, and peers that read a longer list.
        let hasOwned: Bool = notices.contains { Rollout.owner(of: $0.name) != nil }
        let most: Int = hasOwned ? Limits.artifactsCount : Limits.sharedArtifactsCount
        if notices.count > most {
            // Nobody can fetch what is left out, so that is never what must serve.
            let named = named
            notices =
                notices.filter { named.contains($0.digest) }
                + notices.filter { !named.contains($0.digest) }
        }
        return notices.prefix(most).map { notice in
            var notice = notice
            let serving = running[notice.name]
            let isServing = serving?.digest == notice.digest || serving?.trial == notice.digest
            notice.generation = isServing ? serving?.generation ?? 0 : 0
            return notice
        }
    }

    // MARK: peers

    private mutating func received(
        _ message: RolloutMessage,
        from node: NodeID,
        now: UInt64,
        into effects: inout [RolloutEffect]
    ) {
        switch message {
        case .have(let notices):
            peers[node] = Dictionary(notices.map { ($0.digest, $0) }) { first, _ in first }
            for notice in notices { renew(notice, into: &effects) }
        case .want(let digest, let offset):
            guard let notice = artifacts[digest], offset < notice.bytes else { return }
            effects.append(.sendPiece(node, digest, offset: offset))
        case .piece(let digest, let offset, let total, let bytes):
            took(digest, offset, total, bytes, from: node, into: &effects)
        case .poll(let poll):
            let answer = answer(to: poll, from: node, now: now)
            effects.append(.send(node, .vote(number: poll.number, answer)))
        case .vote(let number, let answer):
            voted(number, answer, by: node, now: now, into: &effects)
        case .report(let seen): reports.told(seen, by: node)
        }
    }
}
