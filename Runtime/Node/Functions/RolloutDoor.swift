// The door of function versions: what the machine orders is carried out here.
//
//     link, register, lease, time ──► machine ──► send, keep, prepare, activate, record, refuse
//     keep, prepare               on the functions' thread; what came of it comes back as a message
//     activate                    every serving loop gets the versions, and takes them between two
//                                 of its turns
//     record, revert, answers     to the node loop, which has the registers and the admin listener
//
// The machine hears of registers, leases and voters once a turn, by comparing: nothing here runs
// inside a step of the Core.

import AdminAPI
import Cluster
import EventLoop
import FunctionHost
import FunctionKit
import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
import Servers
import Storage
import Suppression
import Synchronization
import Token
import Wire
import WorkerCore

/// What came of a deploy and concerns others than functions: the node loop answers, writes or logs.
enum RolloutOutcome {
    /// An artifact is on the disk; these have published it.
    case published(ArtifactNotice, [Exchange])
    /// The machine has taken an artifact of this function.
    case arrived(String)
    /// It could not be kept, and why.
    case unpublished([Exchange], why: String)
    /// A majority would run it: the register is to say so, in the name of whoever asked.
    case agreed(Activation, generation: UInt64, by: FunctionAsker, Exchange)
    /// It is not activated.
    case refused(Exchange, RolloutRefusal)
    /// A majority says that it is broken: the register is to say so, in nobody's name.
    case broken(Activation, generation: UInt64)
    /// Another version answers from now on.
    case serves(Activation, RunningVersion)
    /// Every serving loop has said what it runs, or has had its time.
    case probed(FunctionProbe)
}

/// Drives the machine; the node loop's own.
final class RolloutDoor: FunctionDeployments {
    private(set) var machine: Rollout
    private let thread: FunctionThread
    private let log: NodeLog
    private let clock: RunningClock
    private let metrics: NodeMetrics
    private let doors: [LoopDoor]
    /// What the node came with, to go back to.
    private var first: FunctionRuntime
    /// What lay on the disk.
    private let found: [ArtifactNotice]
    private var peers: PeerDoor?
    private var pacer: PiecePacer
    private var tell: (RolloutOutcome) -> Void = { _ in }
    /// The registers as they are now; the machine hears of them at the end of the turn.
    var catalog: Catalog
    /// Ready to serve.
    private var versions: [ArtifactDigest: FunctionVersion]
    /// The files, for peers that want them.
    private var files: [ArtifactDigest: [UInt8]] = [:]
    /// What those say to people.
    private(set) var labels: [ArtifactDigest: ArtifactLabel] = [:]
    /// The one that is carried out, and those that came of it.
    private var events: [RolloutEvent] = []
    /// Who waits for an artifact to be kept.
    private var publishing: [ArtifactDigest: [Exchange]] = [:]
    /// Who waits for a register, and as whom.
    private var asking: [UInt64: (exchange: Exchange, asker: FunctionAsker)] = [:]
    /// Their questions, in this turn.
    private var asked: [RolloutEvent] = []
    private var probes: [UInt64: FunctionProbe] = [:]
    private var nextNumber: UInt64 = 1
    /// Loops that have not got the newest versions.
    private var owed: Set<Int> = []
    /// Artifacts whose files may go with the next list.
    private var dropped: [ArtifactDigest] = []
    private var mustNote = false
    /// Who waits for each verification of the files, oldest first.
    private var verifying: [(Bool) -> Void] = []
    /// The same for each inspection.
    private var inspecting: [(VersionInspection?) -> Void] = []
    // What the machine has heard of.
    private var knownGenerations: [String: RunningVersion] = [:]
    private var knownDeployers: [[UInt8]] = []
    private var knownErasedCount: Int = 0
    private var knownPurgedCount: Int = 0
    /// The names of purged tenants, which only the names of their functions still show.
    private var purgedOwners: Set<String> = []
    private var knownVoters: UInt64 = 0
    private var knownCatalog: Catalog?
    private var knownLease: UInt64?
    private let isCache: Bool
    /// On a site: the tenants of the key that it has last connected with.
    private var siteTenants: SiteTenants?
    /// What the counts of a version were when it was put on trial.
    private var baselines: [ArtifactDigest: TrialBaseline] = [:]
    /// Until when a starting node waits for the active versions; nil before it can answer checks.
    private var startDeadline: Deadline?
    /// That wait is over. Later deploys must not take the node out of its load balancer.
    private(set) var hasStarted: Bool = false
    private var unread = UnreadEvents()
    private lazy var logCopier: FunctionLogCopier = FunctionLogCopier(log)

    init(_ start: FunctionStart, _ parts: NodeParts) {
        machine = Rollout(
            own: parts.identity.nodeID,
            voters: parts.boot.voters,
            running: start.contents.running
        )
        machine.region = parts.config.region
        // Most of a rule's grace period must remain for a fetch from another upstream node.
        if parts.config.isCache {
            machine.sources.patienceNanos = parts.config.stalenessBoundNanos / 4
        }
        thread = FunctionThread(
            start.shelf,
            start.settings,
            start.runtime.workshop,
            parts.mailbox
        )
        pacer = PiecePacer(boundNanos: parts.config.stalenessBoundNanos)
        log = parts.log
        clock = parts.loop.clock
        metrics = parts.metrics
        doors = parts.doors
        catalog = parts.catalog
        isCache = parts.config.isCache
        first = start.first
        found = start.contents.artifacts.map(\.notice)
        versions = start.versions
        for file in start.contents.artifacts { hold(file.bytes, file.notice.digest) }
    }

    private func hold(_ bytes: [UInt8], _ digest: ArtifactDigest) {
        files[digest] = bytes
        labels[digest] = ArtifactLabel(bytes)
    }

    /// From now on peers hear of versions; tells the machine what lies on the disk.
    func open(_ peers: PeerDoor, tell: @escaping (RolloutOutcome) -> Void) {
        self.peers = peers
        self.tell = tell
        for notice in found { keep(notice) }
    }

    private func keep(_ found: ArtifactNotice) {
        var notice: ArtifactNotice = found
        notice.owner = labels[notice.digest]?.owner
        step(.kept(notice))
        tell(.arrived(notice.name))
    }

    /// On a site: deletes the versions that its key does not cover, now and when they arrive.
    func restrict(to tenants: SiteTenants) {
        guard tenants != siteTenants else { return }
        siteTenants = tenants
        dropUncovered(besides: [])
    }

    private func dropUncovered(besides known: Set<ArtifactDigest>) {
        guard let siteTenants else { return }
        let found: [ArtifactDigest] = machine.notices.map(\.digest).filter { digest in
            let owner: TenantID? = machine.owner(ofVersion: digest).flatMap(catalog.tenantID)
            return owner.map { !siteTenants.contains($0) } ?? false
        }
        step(.uncovered(known.union(found)))
    }

    /// The functions that this node has without a deploy.
    var installedNames: Set<String> { Set(first.states.map(\.name)) }

    /// Ends the functions' thread after what it has.
    func close() {
        _ = thread.post(.end)
        peers = nil
        tell = { _ in }
    }

    // MARK: in

    /// Hands an event to the machine and carries out what follows; an event that comes of that
    /// waits for its end, or peers would hear the newer word first.
    func step(_ event: RolloutEvent) {
        if case .unlinked(let node) = event { pacer.unlinked(node) }
        if case .received(_, .have) = event, let members: [NodeID] = peers?.nearestFirst {
            machine.sources.nearest = members
        }
        events.append(event)
        guard events.count == 1 else { return }
        var effects: [RolloutEffect] = []
        while let next = events.first {
            effects.removeAll(keepingCapacity: true)
            machine.step(next, now: clock.instant, into: &effects)
            for effect in effects { execute(effect) }
            events.removeFirst()
        }
    }

    /// Lets a cache node fetch from these upstream nodes.
    func prefer(_ upstream: [NodeID]) { machine.sources.nearest = upstream }

    /// Once a turn: what else has changed, and what must be written down.
    ///
    /// - Parameter asOfNanos: all that was durable before is known here; nil: nothing proves it.
    func turn(_ voters: VoterSet, asOfNanos: UInt64?) {
        if knownVoters != voters.generation {
            knownVoters = voters.generation
            step(.voters(voters))
        }
        if knownCatalog !== catalog {
            knownCatalog = catalog
            registersChanged()
        }
        if machine.isWaiting || machine.isReverting, knownLease != asOfNanos {
            knownLease = asOfNanos
            step(.vouched(asOfNanos: asOfNanos))
        }
        note()
    }

    /// What failed for want of trust is tried again when somebody is trusted, and when a register
    /// names it: then its signer was trusted once.
    private func registersChanged() {
        if machine.banned != catalog.banned {
            step(.banned(catalog.banned))
            endOwnModules()
        }
        if knownErasedCount != catalog.tenantsCount(.erased)
            || knownPurgedCount != catalog.purgedTenants.count
        {
            removeErasedFunctions()
        }
        var mustRetry = false
        for (activation, generation) in catalog.activations + lostActivations {
            let version: RunningVersion = RunningVersion(
                generation: generation,
                digest: activation.digest,
                trial: activation.trial?.digest
            )
            guard knownGenerations[activation.name] != version else { continue }
            #if FAULTS
                FaultPoint.registerSeen.reach()
            #endif
            knownGenerations[activation.name] = version
            step(.registered(activation, generation: generation))
            mustRetry = true
        }
        if knownDeployers != catalog.trustedDeployers {
            knownDeployers = catalog.trustedDeployers
            mustRetry = true
        }
        if mustRetry { step(.trusted) }
    }

    /// On a cache node: a removal for each function whose activation the cluster has lost.
    private var lostActivations: [(activation: Activation, generation: UInt64)] {
        guard isCache, catalog.clusterID != 0 else { return [] }
        let restarted: [String] = found.map(\.name).filter { machine.runs($0) != nil }
        return Set(restarted).union(knownGenerations.keys)
            .subtracting(catalog.activations.map(\.activation.name))
            .map { (Activation(name: $0, digest: nil, previous: nil), 0) }
    }

    /// The tenant in a function's name, if that tenant is purged.
    private func purgedOwner(of function: String) -> String? {
        guard !catalog.purgedTenants.isEmpty, let owner = FunctionName(function).tenant else {
            return nil
        }
        return catalog.isPurged(named: Array(owner.utf8)) ? owner : nil
    }

    /// Whether a function of a purged tenant has yet to be stopped, or its file to be deleted.
    var hasPurgedFunctions: Bool {
        knownPurgedCount != catalog.purgedTenants.count || !dropped.isEmpty
    }

    /// Stops the functions of erased and purged tenants and deletes their files.
    private func removeErasedFunctions() {
        let names: [String] = catalog.tenants(.erased).map {
            String(decoding: $0.name, as: UTF8.self)
        }
        knownErasedCount = names.count
        knownPurgedCount = catalog.purgedTenants.count
        let serving: [String] = metrics.functions.withLock { $0 }.states.map(\.name)
        let functions: [String] = machine.notices.map(\.name) + serving + knownGenerations.keys
        purgedOwners = purgedOwners.filter { catalog.isPurged(named: Array($0.utf8)) }
        purgedOwners.formUnion(functions.compactMap { purgedOwner(of: $0) })
        step(.erased(tenants: purgedOwners.union(names)))
        knownGenerations = knownGenerations.filter { !machine.isErased($0.key) }
        for state in metrics.functions.withLock({ $0 }).states where machine.isErased(state.name) {
            metrics.functions.withLock { $0 = $0.without(state.name) }
            mustNote = true
        }
        postFunctions()
    }

    /// Ends what the configuration put here and is banned; the machine knows what was deployed.
    private func endOwnModules() {
        let banned = catalog.bannedWords
        first = first.without(modules: banned)
        let serving = metrics.functions.withLock { $0 }
        for state in serving.states where machine.runs(state.name)?.digest == nil {
            guard let digest = state.version?.digest, banned.contains(digest) else { continue }
            log.warning("a configured module was banned", ["function": state.name])
            let ended = FunctionState(
                name: state.name,
                version: nil,
                lastGood: nil,
                generation: state.generation,
                problem: "its module was banned"
            )
            publish(ended)
        }
    }

    /// Once a tick.
    func tick(now: UInt64) {
        observeTrials(now: now)
        tellUnreadEvents(now: now)
        step(.ticked)
        for index in owed { postFunctions(to: index) }
        for (number, probe) in probes
        where probe.deadline.hasPassed(at: clock.now) {
            probes[number] = nil
            tell(.probed(probe))
        }
    }

    private func note() {
        guard mustNote else { return }
        let machine = machine
        let names = Set(machine.notices.map(\.name)).union(knownGenerations.keys)
        var running: [String: RunningVersion] = [:]
        for name in names { running[name] = machine.runs(name) }
        let job = FunctionJob.note(machine.notices, running, dropped: dropped)
        guard thread.post(job) else { return }
        mustNote = false
        dropped = []
    }

    private func execute(_ effect: RolloutEffect) {
        switch effect {
        case .send(let node, let message): peers?.send(.rollout(message), to: node)
        case .sendPiece(let node, let digest, let offset): sendPiece(digest, offset, to: node)
        case .keep(let digest, let millis, let bytes, let from):
            let job = FunctionJob.take(digest, publishedMillis: millis, bytes, from: from)
            if !thread.post(job) { step(.spoiled(digest, from: from)) }
        case .prepare(let digest): prepare(digest)
        case .drop(let digest):
            files[digest] = nil
            labels[digest] = nil
            versions[digest] = nil
            dropped.append(digest)
            mustNote = true
        case .activate(let activation, let running): activate(activation, running)
        case .lack(let name, let wanted):
            log.warning("an active function has not arrived yet", ["function": name])
            var state = FunctionState(
                name: name,
                version: nil,
                lastGood: nil,
                generation: wanted.generation,
                isMissing: true,
                problem: "its artifact has not arrived or cannot be prepared"
            )
            state.isNamedRule = catalog.activation(of: name)?.activation.isNamedRule ?? false
            publish(state)
        case .record(let ticket, let activation, let generation):
            guard let (exchange, asker) = asking.removeValue(forKey: ticket) else { return }
            tell(.agreed(activation, generation: generation, by: asker, exchange))
        case .revert(let activation, let generation):
            tell(.broken(activation, generation: generation))
        case .refuse(let ticket, let refusal):
            guard let asking = asking.removeValue(forKey: ticket) else { return }
            tell(.refused(asking.exchange, refusal))
        }
    }

    private func sendPiece(_ digest: ArtifactDigest, _ offset: UInt32, to node: NodeID) {
        guard let file = files[digest], Int(offset) < file.count else { return }
        let missing: Range<Int> = Int(offset)..<file.count
        var count: Int = min(Int(Cluster.Limits.pieceBytes), missing.count)
        // Only a cache node's checks wait behind the pieces.
        if let peers, !peers.isMember(node) {
            let trip: UInt64 =
                peers.server?.shortestRoundTripNanos(to: node)
                ?? peers.siteServer?.shortestRoundTripNanos(to: node) ?? 0
            count = pacer.nextBytes(of: missing, for: node, roundTripNanos: trip, now: clock.now)
        }
        let piece = RolloutMessage.piece(
            digest,
            offset: offset,
            total: UInt32(file.count),
            Array(file[missing.prefix(count)])
        )
        peers?.send(.rollout(piece), to: node)
    }

    private func prepare(_ digest: ArtifactDigest) {
        if versions[digest] != nil { return step(.prepared(digest, failure: nil)) }
        guard let file = files[digest] else { return }
        // What a register names was signed by somebody who was trusted then.
        let isNamed = catalog.activations.contains {
            $0.activation.digest == digest || $0.activation.previous == digest
                || $0.activation.trial?.digest == digest
        }
        let trusted = isNamed ? catalog.deployers.map(\.publicKey) : catalog.trustedDeployers
        if !thread.post(.prepare(digest, file, trusted: trusted, isDeployed: isNamed)) {
            step(.prepared(digest, failure: "too many function operations are queued"))
        }
    }

    /// The functions' thread is done with something.
    func took(_ result: FunctionResult) {
        switch result {
        case .kept(let notice, let bytes):
            hold(bytes, notice.digest)
            mustNote = true
            keep(notice)
            dropUncovered(besides: machine.uncovered)
            // It came from a peer that does not have the order yet.
            if purgedOwner(of: notice.name) != nil { removeErasedFunctions() }
            let waiting = publishing.removeValue(forKey: notice.digest) ?? []
            tell(.published(notice, waiting))
        case .spoiled(let digest, let node, let why):
            log.warning(
                "an artifact was refused",
                ["function.digest": hexText(digest.bytes), "cause": why]
            )
            if let node { step(.spoiled(digest, from: node)) }
            tell(.unpublished(publishing.removeValue(forKey: digest) ?? [], why: why))
        case .version(let digest, let version, let workshop):
            // An artifact that was dropped during its preparation must not stay in memory.
            if files[digest] != nil { versions[digest] = version }
            let runtime = metrics.functions.withLock { $0 }
            if runtime.workshop == nil, let state = runtime.states.first {
                metrics.functions.withLock { $0 = $0.with(state, workshop) }
            }
            step(.prepared(digest, failure: nil))
            refresh(version.spec.name)
            #if FAULTS
                peers?.flush()
                FaultPoint.readySaid.reach()
            #endif
        case .failed(let digest, let why):
            log.warning(
                "a function version cannot serve",
                ["function.digest": hexText(digest.bytes), "cause": why]
            )
            step(.prepared(digest, failure: why))
        case .unwritten(let why):
            log.warning("the active function versions could not be saved", ["cause": why])
        case .inspected(let inspection): inspecting.removeFirst()(inspection)
        case .verified(let damagedCount):
            if damagedCount > 0 {
                log.warning("function files were corrupt or missing; writing them again")
                metrics.corruptionFound.add(1)
                mustNote = true
            }
            let done: (Bool) -> Void = verifying.removeFirst()
            done(damagedCount == 0)
        }
    }

    /// Mends the files from memory, and reports whether all are known to have been intact.
    func verifyFiles(then done: @escaping (Bool) -> Void) {
        if thread.post(.verify(files)) { verifying.append(done) } else { done(false) }
    }

    // MARK: serving

    /// Whether a starting node still waits for the active versions.
    var delaysReadiness: Bool { !hasStarted && machine.expectsActiveVersion }

    /// Begins or ends that wait; once a tick while the node can answer checks.
    func awaitActiveVersions() {
        let deadline: Deadline =
            startDeadline ?? Deadline(after: Limits.startingFunctionsNanos, from: clock.now)
        startDeadline = deadline
        let isLoaded: Bool = knownCatalog === catalog && !machine.expectsActiveVersion
        hasStarted = isLoaded || deadline.hasPassed(at: clock.now)
    }

    private func activate(_ activation: Activation, _ running: RunningVersion) {
        let name = activation.name
        mustNote = true
        tell(.serves(activation, running))
        for case let digest? in [running.digest, running.trial] {
            baselines[digest] = versions[digest].map {
                TrialBaseline($0.tally, running.generation)
            }
        }
        guard let digest = running.digest else {
            // A rule's first version may be on trial, with no active one beside it.
            guard first.state(name) != nil || running.trial != nil else {
                metrics.functions.withLock { $0 = $0.without(name) }
                return postFunctions()
            }
            return publish(state(activation, running, first.state(name)?.version, lastGood: nil))
        }
        let before = activation.previous.flatMap { versions[$0] }
        publish(state(activation, running, versions[digest], lastGood: before))
        #if FAULTS
            FaultPoint.flipped.reach()
        #endif
    }

    /// The version before may have become ready after this one began to serve.
    private func refresh(_ name: String) {
        guard let running = machine.runs(name), let digest = running.digest,
            let activation = catalog.activation(of: name)?.activation,
            let previous = activation.previous,
            let known = metrics.functions.withLock({ $0.state(name) }),
            known.version != nil, known.lastGood == nil, let before = versions[previous]
        else { return }
        let version = versions[digest] ?? known.version
        publish(state(activation, running, version, lastGood: before))
    }

    private func state(
        _ activation: Activation,
        _ running: RunningVersion,
        _ version: FunctionVersion?,
        lastGood: FunctionVersion?
    ) -> FunctionState {
        var state = FunctionState(
            name: activation.name,
            version: version,
            lastGood: lastGood,
            generation: running.generation
        )
        state.trial = trial(activation, running)
        state.isReverted = activation.revert != nil
        return state
    }

    private func publish(_ state: FunctionState) {
        metrics.functions.withLock { $0 = $0.with(state, nil) }
        postFunctions()
    }

    private func postFunctions() { for index in doors.indices { postFunctions(to: index) } }

    /// A loop that cannot take the versions now keeps those that it has.
    private func postFunctions(to index: Int) {
        let runtime = metrics.functions.withLock { $0 }
        if doors[index].mailbox.post(.functions(runtime)) {
            owed.remove(index)
        } else {
            owed.insert(index)
        }
    }

    /// What functions did not understand is told to the log.
    private func tellUnreadEvents(now: UInt64) {
        let versions = metrics.functions.withLock { runtime in
            runtime.states.flatMap { [$0.version, $0.trial?.version].compactMap { $0 } }
        }
        let counts = versions.map {
            (function: $0.spec.name, digest: $0.digest, unread: $0.tally.events(.unread))
        }
        for event in unread.due(counts, now: now) {
            log.warning(
                "a function did not understand events that it was sent",
                [
                    "function": event.function, "function.digest": event.digest,
                    "events": "\(event.events)",
                ]
            )
        }
    }

    // MARK: trials

    /// Once a tick: what came of the versions on trial.
    private func observeTrials(now: UInt64) {
        var reports = machine.watched(now: now)
        guard !reports.isEmpty else { return }
        for at in reports.indices {
            guard let version = versions[reports[at].digest],
                let baseline = baselines[reports[at].digest],
                baseline.generation == reports[at].generation
            else { continue }
            baseline.add(version.tally, to: &reports[at])
            reports[at].isPinned = version.isPinned
        }
        step(.observed(reports))
    }

    /// The versions that this node could run at once, as a `NodeReport` names them.
    var loadedHeads: Set<UInt64> { Set(versions.keys.map(\.head)) }

    /// The versions of a function that run on this node, and their calls.
    func report(of state: FunctionState) -> FunctionReport {
        let running: RunningVersion? = machine.runs(state.name)
        let digest: ArtifactDigest? = state.version.flatMap {
            running?.digest ?? ArtifactDigest(hex: $0.digest)
        }
        let trial: ArtifactDigest? = state.trial == nil ? nil : running?.trial
        func recent(_ total: CallCounts?, _ digest: ArtifactDigest?) -> CallCounts {
            let start: CallCounts = digest.flatMap { baselines[$0]?.counts } ?? CallCounts()
            return total?.combined(with: start) { $0 - min($0, $1) } ?? CallCounts()
        }
        var report: FunctionReport = FunctionReport(
            RunningVersion(generation: state.generation, digest: digest, trial: trial)
        )
        report.total = state.version?.tally.counts ?? CallCounts()
        report.active = recent(report.total, digest)
        report.trial = recent(state.trial?.version.tally.counts, trial)
        return report
    }

    /// What a serving loop needs of the version on trial; nil where there is none.
    private func trial(_ activation: Activation, _ running: RunningVersion) -> FunctionTrial? {
        guard let trial = activation.trial, running.trial == trial.digest,
            let version = versions[trial.digest]
        else { return nil }
        return FunctionTrial(
            version: version,
            isCanary: trial.kind == .canary,
            percent: Int(trial.percent)
        )
    }

    // MARK: admins

    var runtime: FunctionRuntime { metrics.functions.withLock { $0 } }

    func isBuiltIn(_ name: String) -> Bool { Functions.isBuiltIn(name) }

    /// The versions of a function that are ready here, whether or not they serve.
    func ready(_ name: String) -> [FunctionVersion] {
        machine.notices(of: name).compactMap { versions[$0.digest] }
    }

    /// Copies what is new in the versions' logs to the node's log.
    func copyLogs(_ scope: FunctionLogScope) {
        guard scope != .off else { return }
        logCopier.post(versions.values + runtime.states.compactMap(\.version), scope: scope)
    }

    /// A version, and those that differ from it in their message alone.
    func twins(of digest: ArtifactDigest) -> Set<ArtifactDigest> {
        guard let bare = labels[digest]?.bareDigest else { return [digest] }
        return Set(labels.filter { $0.value.bareDigest == bare }.keys).union([bare])
    }

    /// What a version is told beside its requests, as its manifest says; nil where it is not here.
    func grants(of digest: ArtifactDigest) -> Grants? {
        if let version = versions[digest] { return version.grants }
        guard let file = files[digest] else { return nil }
        do throws(LoadError) {
            return try Artifact(head: file).manifest.grants
        } catch { return nil }
    }

    /// Keeps an artifact; whoever published it hears of that. False when too much waits.
    func publish(
        _ file: [UInt8],
        _ artifact: Artifact,
        _ digest: ArtifactDigest,
        for exchange: Exchange
    ) -> Bool {
        // One that is here is published again: that makes it the newest on all nodes, whatever
        // their clocks say, and where it failed it is tried once more.
        var notice = ArtifactNotice(artifact, digest, Clock.wallMilliseconds())
        if let known = machine.notices.first(where: { $0.digest == digest }) {
            notice.publishedMillis = max(notice.publishedMillis, known.publishedMillis + 1)
        }
        guard thread.post(.keep(file, notice, known: files[digest])) else { return false }
        publishing[notice.digest, default: []].append(exchange)
        return true
    }

    /// Asks the voters, once `serveAsked` is called.
    func ask(
        _ name: String,
        _ proposal: RolloutRequest,
        by asker: FunctionAsker,
        for exchange: Exchange
    ) {
        asking[nextNumber] = (exchange, asker)
        asked.append(.asked(ticket: nextNumber, name: name, proposal))
        nextNumber += 1
    }

    /// Lets the machine hear what admins asked for: what it refuses at once can only be answered
    /// when the exchange is known to wait.
    func serveAsked() { while !asked.isEmpty { step(asked.removeFirst()) } }

    func inspect(
        _ new: FunctionVersion,
        against active: FunctionVersion?,
        then done: @escaping (VersionInspection?) -> Void
    ) -> Bool {
        func stored(_ version: FunctionVersion) -> Inspector.Stored {
            (version, ArtifactDigest(hex: version.digest).flatMap { files[$0] })
        }
        guard thread.post(.inspect(stored(new), against: active.map(stored))) else { return false }
        inspecting.append(done)
        return true
    }

    /// Asks every serving loop for what it runs.
    func probe(_ name: String, _ digest: String?, for exchange: Exchange) {
        let number = nextNumber
        nextNumber += 1
        probes[number] = FunctionProbe(
            exchange: exchange,
            name: name,
            digest: digest,
            deadline: Deadline(after: Limits.probeNanos, from: clock.now)
        )
        for door in doors {
            // A loop whose mailbox is full does not answer, and is counted so.
            _ = door.mailbox.post(.probe(number, function: name, digest: digest))
        }
    }

    /// A serving loop has asked its smoke requests.
    func probed(_ number: UInt64, _ digest: String?, _ isWell: Bool) {
        probes[number]?.digests.append(digest)
        if !isWell { probes[number]?.isWell = false }
        guard let probe = probes[number], probe.digests.count == doors.count else { return }
        probes[number] = nil
        tell(.probed(probe))
    }
}

extension NodeLoop {
    /// Answers, writes or logs what came of a deploy.
    func deployed(_ outcome: RolloutOutcome) {
        switch outcome {
        case .published(let notice, let exchanges):
            for exchange in exchanges { adminService.published(notice, exchange) }
        case .arrived(let name): sites?.versionArrived(of: name)
        case .unpublished(let exchanges, let why):
            for exchange in exchanges {
                complete(exchange) {
                    $0.unavailable("The artifact cannot be stored: \(why).")
                }
            }
        case .agreed(let activation, let generation, let asker, let exchange):
            adminService.record(activation, generation, by: asker, exchange)
        case .refused(let exchange, let refusal): adminService.refuse(exchange, refusal)
        case .broken(let activation, let generation): revert(activation, generation)
        case .serves(let activation, let running): say(activation, running)
        case .probed(let probe): adminService.answer(probe)
        }
    }

    /// A majority of voters says that a version is broken: the register says so.
    ///
    /// Nobody signs it. It may name nothing but versions that a deployer has signed, and the next
    /// admin's word is of a higher generation (Signatories).
    private func revert(_ activation: Activation, _ generation: UInt64) {
        let known = catalog.activation(of: activation.name)?.generation ?? 0
        guard known + 1 == generation, !peers.isCloned else { return }
        log.warning(
            "voters are rolling back a function version",
            ["function": activation.name, "function.votes": words(activation.revert)]
        )
        let setting = Setting.function(activation)
        let register = Register(
            name: setting.registerName,
            generation: generation,
            final: false,
            value: setting.value,
            author: [],
            signature: []
        )
        request([.register(register)], policy: .strict, waiter: .nobody)
    }

    /// Who voted, and why, in one line.
    private func words(_ revert: Revert?) -> String {
        (revert?.votes ?? []).map { vote in
            let cause = FaultVote.word(for: vote.cause) ?? "no cause"
            return "\(name(of: vote.voter)): \(cause), \(vote.failed) of \(vote.calls) calls"
        }.joined(separator: "; ")
    }

    /// What people call a node.
    func name(of node: NodeID) -> String {
        if node == identity.nodeID { return config.name }
        return knownPeers.first { $0.node == node }?.name ?? fleet.entries[node]?.report.name
            ?? hexText(node.raw)
    }

    /// What changes for those who ask, in the log.
    private func say(_ activation: Activation, _ running: RunningVersion) {
        var facts = [
            "function": activation.name, "function.generation": "\(running.generation)",
            "function.digest": running.digest.map { hexText($0.bytes) } ?? "built-in",
        ]
        if let trial = activation.trial, running.trial != nil {
            facts["function.\(trial.kind.word)"] = hexText(trial.digest.bytes)
            facts["function.percent"] = "\(trial.percent)"
        }
        guard let revert = activation.revert else {
            return log.notice("a function version is active", facts)
        }
        facts["function.broken"] = hexText(revert.digest.bytes)
        facts["function.votes"] = words(revert)
        log.warning("a function version was rolled back by the voters", facts)
    }
}
