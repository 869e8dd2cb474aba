// The node loop: one thread that owns the Core, the log's next batch and the admin listener.
//
// Each turn: drain the mailbox, step the Core once per event, execute the effects in order, post
// one batch to the log. Nothing here decides; it carries out.

import AdminAPI
import Backups
import Cluster
import EventLoop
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

/// Why a node ends.
enum Ending: Equatable {
    /// SIGTERM or SIGINT: exit 0.
    case signal
    /// Something broke: exit 70.
    case failed(String)
    /// The node cannot run with this configuration: exit 78.
    case refused(String)
}

final class NodeLoop: Turn {
    private(set) var config: Config
    let live: LiveConfig
    /// The generation of `live` that `config` is; nil before the first turn.
    private var configGeneration: Int?
    let loop: Loop
    let store: Store
    let mailbox: Mailbox<NodeMessage>
    let reports: Mailbox<StoreEvent>
    let doors: [LoopDoor]
    let metrics: NodeMetrics
    /// Every register, and whose are believed.
    var signatories: Signatories
    var keyDesk: KeyCoordinator
    let identity: Opened
    let firstRegisters: [Register]
    let log: NodeLog
    let keeper: MarkKeeper
    private(set) var core: Core
    private(set) var catalog: Catalog
    /// Settings of tenants have changed, and `catalog` does not have them yet. This is true only
    /// while consecutive settings are shown, which then share one new catalog.
    var isCatalogBehind: Bool = false
    /// The registers that the start found on the disk, by name.
    private(set) lazy var storedRegisters: [[UInt8]: Register] = Dictionary(
        identity.registers.map { ($0.name, $0) }
    ) { first, _ in first }
    /// What the checks of this node stand on.
    private(set) var lease = Lease.void
    /// What the voters have confirmed, whether or not it may be shown.
    private(set) var proof = Lease.void
    /// The wall clock at the moment that the last proof vouched for.
    private(set) var provenMillis: UInt64?
    var view: View
    private var admin: HTTPServer?
    /// The server of the metrics listener, if that is on.
    private var exporter: HTTPServer?
    private(set) lazy var adminService: AdminService = AdminService(
        config: config,
        log: log,
        node: self,
        deploys: deploys,
        repairs: desk,
        backups: backups
    )
    private(set) var peers: PeerDoor
    /// Compares marks with the other nodes.
    private(set) lazy var desk = RepairDoor(on: self)
    /// Compares history and evidence with the other nodes.
    private(set) lazy var histories = HistoryRepairDriver(on: self)
    /// Compares settings and function artifacts with the other nodes.
    private(set) lazy var settings: SettingsRepairDriver = SettingsRepairDriver(on: self)
    /// Function versions.
    let deploys: RolloutDoor
    /// Links to the nodes that keep marks, where this one keeps none.
    private(set) var holders: CacheUpstream?
    /// The backup that is made here, if any.
    private(set) lazy var backups = BackupDriver(on: self)
    /// Cache nodes that ask this one.
    private(set) lazy var guests = CacheDownstream(on: self)
    /// The site listener, if it is on.
    private(set) var sites: SiteService?
    /// There are some: looked at for each effect of the Core.
    var hasGuests = false
    /// What functions keep.
    let state: CounterDriver
    private(set) lazy var founder: ClusterBootstrap = ClusterBootstrap(on: self)
    private var ticker: EventLoop.Timer?
    /// What ends it in good order; there before anybody can see that the node answers.
    var signals: Signals?
    private var messages: [NodeMessage] = []
    private var events: [StoreEvent] = []
    private var effects: [Effect] = []
    private var pages: [PageRead] = []
    private var nextVoters: VoterSet?
    /// What this turn shows to every serving loop: marks and leases, in order.
    private var shown: [LoopMessage] = []
    /// What it answers to each of them; leaves after all was shown to all.
    private var answers: [[LoopMessage]] = []
    private var batch: [Change] = []
    private var batchFirst: UInt64 = 0
    var waiters: [Ticket: Waiter] = [:]
    private(set) lazy var earlyConsents: EarlyConsents = EarlyConsents(on: self)
    private var nextTicket: UInt64 = 1
    private(set) var lastPersisted: UInt64
    private var lastCommitted: UInt64
    /// For the disk or a voter that a write waits for, and for the write behind it.
    private let vigils: (answer: Vigil?, next: Vigil?)
    private var pace: WritePace
    private(set) var checkpointed: UInt64
    private var shownThrough: UInt64
    private(set) var lastAudited: UInt64 = 0
    private(set) var backlog = ImportBacklog()
    /// What large imports were about that the state does not show yet.
    private(set) var recentImports = RecentImports()
    private(set) lazy var probation: BounceProbation = BounceProbation(on: self)
    private(set) lazy var recorder: TrafficRecorder = TrafficRecorder(on: self)
    private(set) lazy var sweeper: RetentionSweeper = RetentionSweeper(on: self)
    private(set) lazy var purges: PurgeDriver = PurgeDriver(on: self)
    private(set) lazy var counter: CountDriver = CountDriver(on: self)
    /// What the log has committed, on its way to whoever follows it.
    var feed: FeedCoordinator
    private(set) var digest: MarkDigest?
    /// Marks in the state at the last checkpoint.
    private(set) var marksCount: Int
    private(set) var catalogOwed: Set<Int> = []
    private(set) var listening: Set<Int> = []
    private var notifier: ServiceNotifier = ServiceNotifier()
    /// The log refused a write for want of space, and has taken none since.
    private(set) var isLogFull = false
    /// The cause with which the node exits after its store has failed.
    private var storeFailure: String = "see the log"
    /// When the full disk was last tried.
    private var triedNanos: UInt64 = 0
    /// Own writes that no majority of voters was known to hold when last asked.
    var owed: HeldSet
    var localAcknowledgments: LocalAcknowledgments
    /// Hands over this node's suppressions if it is evicted.
    private(set) lazy var handover = HandoverSender(on: self)
    private(set) lazy var leaves: LeaveCoordinator = LeaveCoordinator(on: self)
    private(set) lazy var notices: NoticeDriver = NoticeDriver(on: self)
    private(set) lazy var healthWatch: HealthWatch = HealthWatch(on: self)
    private(set) lazy var dependencies: DependencyWatch = DependencyWatch(on: self)
    var progress: PeerProgress
    private let beganJoining: Bool
    private(set) lazy var joiner: JoinDriver = JoinDriver(on: self, isJoining: beganJoining)
    /// What is noted of this life, and was of the one before.
    var life: DowntimeGuard
    /// Who is missing, and who waits for an operator.
    var absences = Absences(beganNanos: Clock.bootNanoseconds())
    /// Who knows more than the disks, and what this node tells them.
    private(set) lazy var witnesses: Witnesses = Witnesses(on: self)
    /// How far the clocks of peers are from this machine's.
    private(set) lazy var clocks: ClockWatch = ClockWatch(on: self)
    private(set) lazy var upgrade: UpgradeDriver = UpgradeDriver(on: self)
    private var drained: Set<Int> = []
    private var stopDeadline: StopDeadline?
    private var isClosingPeers: Bool = false
    private var lastTickNanos: UInt64 = 0
    /// Why the node must end; nil while it is well.
    private(set) var ending: Ending?
    /// Set by SIGUSR1: the node fails its readiness checks, but keeps serving.
    var isLeavingBalancer: Bool = false

    init(
        _ parts: NodeParts,
        keeper: MarkKeeper,
        view: consuming View,
        functions: FunctionStart
    ) {
        self.keeper = keeper
        config = parts.config
        live = parts.live
        loop = parts.loop
        store = parts.store
        mailbox = parts.mailbox
        reports = parts.reports
        doors = parts.doors
        answers = Array(repeating: [], count: parts.doors.count)
        metrics = parts.metrics
        signatories = parts.signatories
        keyDesk = KeyCoordinator(parts.keyFile, path: parts.config.clusterKeyFile)
        identity = parts.identity
        firstRegisters = parts.firstRegisters
        log = parts.log
        catalog = parts.catalog
        core = Core(parts.boot)
        owed = parts.identity.heldSet.written(by: parts.identity.nodeID)
        localAcknowledgments = LocalAcknowledgments(
            notes: parts.identity.notes,
            endedMillis: parts.life.last?.wallMillis ?? 0,
            startedMillis: parts.life.beganMillis
        )
        feed = FeedCoordinator(parts.identity)
        progress = PeerProgress(own: parts.boot.own)
        beganJoining = parts.boot.isJoining
        life = parts.life
        life.learn(parts.catalog.eras)
        peers = PeerDoor(log: parts.log, release: parts.config.release) { _ in }
        deploys = RolloutDoor(functions, parts)
        state = CounterDriver(parts)
        lastPersisted = parts.identity.nextLocalSequence - 1
        lastCommitted = lastPersisted
        let micros = parts.config.busyWaitMicros
        vigils = (Vigil(micros: micros), Vigil(micros: micros))
        pace = WritePace(micros: micros)
        checkpointed = parts.identity.watermark
        shownThrough = parts.identity.watermark
        digest = parts.identity.digest
        marksCount = parts.identity.marksCount
        self.view = view
        self.view.adopt(parts.catalog)
    }

    /// Serves until a signal or a failure ends it.
    func run(_ opening: Opening) throws {
        loop.turn = self
        var options = HTTPOptions()
        options.bounds.connections = Limits.adminConnectionsCount(descriptors: Descriptors.raised())
        options.bounds.connectionsPerPeer = Limits.adminConnectionsPerPeerCount
        options.bounds.closesIdleWhenFull = true
        let admin = try HTTPServer(loop: loop, service: adminService, options: options)
        let members = config.isCache ? nil : memberDoor()
        peers = PeerDoor(log: log, release: config.release, members: members) {
            [unowned self] in heard($0)
        }
        peers.heardAside = { [unowned self] in state.heard($0, from: $1, peers) }
        peers.heardNotice = { [unowned self] in notices.received($0, over: $1) }
        peers.takeHandover = { [unowned self] in takeHandover($0, from: $1) }
        let key = catalog.clusterKeys.links
        do {
            try open(admin, as: .admin)
            if config.metricsHost != nil {
                let service = MetricsService(adminService)
                options.bounds.connections = Limits.metricsConnectionsCount
                let server = try HTTPServer(loop: loop, service: service, options: options)
                exporter = server
                try open(server, as: .metrics)
            }
            if config.isCache {
                holders = try CacheUpstream(on: self, ownIdentity, key)
                peers.tellOther = { [unowned self] in holders?.send($0, to: $1) }
            } else {
                peers.guests = guests
                peers.tellOther = { [unowned self] in guests.send($0, to: $1) }
                if let (host, port) = config.address(of: .site) {
                    sites = try SiteService(on: self, host: host, port: port)
                    peers.siteServer = sites?.server
                }
                try peers.open(on: loop, ownIdentity, key, config)
                peers.belongs(to: catalog)
            }
        } catch {
            // A loop closes only once all on it is closed; peers that did not open are.
            admin.close()
            sites?.close()
            exporter?.close()
            signals?.close()
            throw error
        }
        self.admin = admin
        opening.waitForOthers()
        ticker = try EventLoop.Timer(
            on: loop,
            after: 0,
            every: Limits.tickMillis
        ) { [unowned self] in tick() }
        if let key = catalog.sketchKey { store.adopt(key) }
        if catalog.registers.isEmpty { founder.bootstrap() }
        joiner.begin()
        lifeBegins()
        witnesses.begin()
        deploys.open(peers) { [unowned self] in deployed($0) }
        loop.run()
        loop.close()
    }

    private func open(_ server: HTTPServer, as kind: ListenerKind) throws(LoopError) {
        guard let (host, port) = config.address(of: kind), let state = live.listeners[kind] else {
            return
        }
        try server.serve(state)
        try server.listen(host: host, port: port)
    }

    /// Takes over what a reload has changed.
    private func adoptConfig() {
        configGeneration = live.generation
        config = live.config
        core.limitPulls(toBytesPerSecond: config.pullBytesPerSecond)
        probation.setThreshold(config.massBouncesCount)
        for server in [admin, exporter] {
            server?.recorder?.logsRequests = config.accessLog != .off
        }
    }

    func turn(loop: Loop) {
        if live.generation != configGeneration { adoptConfig() }
        reports.drain(into: &events)
        for event in events { stored(event) }
        earlyConsents.requestEarly()
        mailbox.drain(into: &messages)
        for message in messages { take(message) }
        peers.serveReady()
        holders?.serveReady()
        handover.server?.serveReady()
        if sites?.turn() == true { loop.again() }
        if hasGuests, guests.turn() { loop.again() }
        if peers.isEvicted { reviewLease() }
        witnesses.accuseIfUpheld()
        desk.turn()
        histories.turn()
        let proofNanos: UInt64? = leaseGate().admitToRollout(proof).asOfNanos
        deploys.turn(core.votersInForce, asOfNanos: holders?.asOfNanos ?? proofNanos)
        settings.turn()
        if progress.isWatching {
            progress.settle(held: core.held, now: Clock.bootNanoseconds(), into: metrics.visible)
        }
        admin?.serveReady()
        exporter?.serveReady()
        adminService.resumeChanges()
        adminService.resumeAuditReads()
        deploys.serveAsked()
        state.turn(peers)
        // Peers first: their commits run beside ours, and any majority may answer.
        peers.flush()
        flushBatch()
        if core.awaitsCheckpoint(hasRepairRows: desk.hasRowsToMerge) {
            store.skipRest(at: checkpointed)
        }
        holders?.flush()
        handover.server?.flush()
        flushDoors()
        admin?.flush()
        exporter?.flush()
        view.endTurn()
        finishIfDrained()
        let underWay = max(waiters.count, Int(lastPersisted - min(lastPersisted, lastCommitted)))
        if underWay > 0 {
            let isOwn: Bool = !waiters.isEmpty
            pace.noteWrite(isOwn: isOwn, at: Clock.kernelNanoseconds())
            let isFew: Bool = underWay <= Suppression.Limits.vigilChangesCount
            loop.vigil = isFew && pace.isBackToBack ? vigils.answer : nil
        } else {
            pace.noteIdle(at: Clock.kernelNanoseconds())
        }
    }

    /// The clocks, read now.
    func now() -> Instant { loop.clock.instant }

    /// A number that names one request in this life of the node.
    func newTicket() -> Ticket {
        defer { nextTicket += 1 }
        return Ticket(raw: nextTicket)
    }

    /// Sends the response to an admin request; does nothing if its connection has closed.
    func complete(_ exchange: Exchange, _ body: (inout HTTPAnswer) -> Void) {
        _ = admin?.complete(exchange, body)
    }

    func isLocal(_ exchange: Exchange) -> Bool { admin?.isLocal(exchange) ?? false }

    func isAbandoned(_ exchange: Exchange) -> Bool {
        admin?.isAbandoned(exchange, afterMillis: AdminAPI.Limits.abandonedMillis) ?? true
    }

    private func take(_ message: NodeMessage) {
        switch message {
        case .write(let write)
        where earlyConsents.mustWait(write.drafts, isBulkUndo: write.isBulkUndo):
            let waiter: Waiter = .serving(loop: write.loop, write.caller)
            earlyConsents.postpone(write.drafts, by: write.actor, for: waiter) {
                $0.requested(write)
            }
        case .write(let write): requested(write)
        case .checkpoint(let loop, let caller):
            store.requestCheckpoint()
            if caller.asksForNodes { tell(loop, .nodes(caller, keepers)) }
            tell(loop, .checkpointing(caller, through: shownThrough))
        case .durability(let loop, let caller, let writes):
            tell(loop, .durable(caller, core.durable(of: writes), nanos: Clock.bootNanoseconds()))
            step(.leaseWanted)
        case .follow(let loop, let hasReaders): follow(loop, hasReaders)
        case .listening(let index): listening.insert(index)
        case .drained(let index): drained.insert(index)
        case .broken(_, let why): end(.failed(why))
        case .probed(let number, let digest, let isWell): deploys.probed(number, digest, isWell)
        case .function(let result): deploys.took(result)
        case .backup(let run, let news): backups.heard(run, news)
        case .sealedCursor(let text): witnesses.heardCursor(text)
        case .lookup(let loop, let link, let number, let people):
            holders?.ask(link, number: number, people, for: loop)
        case .scan(let loop, let link, let number, let scan):
            holders?.ask(link, number: number, scan, for: loop)
        case .outboxCommitted: break  // `serveReady` takes the outcome
        case .found(let number, let answer): guests.found(number, answer)
        case .relayed(let exchange, let answer):
            complete(exchange) { answer.write(into: &$0) }
        }
    }

    /// The table cannot forget what a corrupt record or a refused write has put into it.
    private func retireDenials() {
        guard keeper.denials?.retire() == true else { return }
        log.notice("after a disk fault, denial_memory is not used until the next start", [:])
    }

    private func stored(_ event: StoreEvent) {
        switch event {
        case .committed(let through, let count, let nanoseconds):
            metrics.logCommit.record(nanoseconds: nanoseconds)
            metrics.logRecords.add(UInt64(count))
            isLogFull = false
            lastCommitted = through
            if count <= Suppression.Limits.vigilChangesCount, pace.isBackToBack {
                loop.vigil = vigils.next
            }
            step(.committed(through: through))
            feed.commit(through: through)
        case .refused(let sequences, let error):
            log.warning("the log refused writes", error)
            isLogFull = true
            lastCommitted = max(lastCommitted, sequences.upperBound)
            progress.refused()
            if sequences.lowerBound <= shownThrough { retireDenials() }
            lastAudited = min(lastAudited, sequences.lowerBound - 1)
            backups.refused()
            step(.refused(first: sequences.lowerBound, last: sequences.upperBound))
            feed.refuse(sequences)
        case .checkpointRefused(let error): log.warning("the checkpoint is delayed", error)
        case .failed(let error):
            log.error("the store failed; no more writes are acknowledged", error)
            metrics.failed.set(1)
            storeFailure = "\(error)"
            step(.failed)
        case .checkpointed(let through, let marks, let digest, let nanoseconds):
            metrics.checkpoint.record(nanoseconds: nanoseconds)
            metrics.marks.set(marks)
            marksCount = marks
            checkpointed = max(checkpointed, through)
            self.digest = digest
            keeper.checkpointed(through: through)
            backlog.checkpointed(through: through)
            recentImports.checkpointed(through: through)
            step(.checkpointed(through: through))
        case .historyMerged(let ticket, let counts): histories.merged(ticket: ticket, counts)
        case .settingsStored(let count): settings.stored(damagedCount: count)
        case .counted(let rows): counter.exchange.raised(rows)
        case .purged(let tenants, let count): purges.emptied(tenants, erasuresCount: count)
        case .filled: keeper.filled()
        case .frozen(let sketch, let marks):
            desk.step(.frozen(sketch, marksCount: UInt64(marks)))
        case .tablesVerified(let rows): desk.tablesVerified(corruptRows: rows)
        case .audited(let audit): desk.audited(audit)
        case .proved(let isEqual):
            if isEqual { log.notice("all suppression records were verified", [:]) }
        case .damaged(let findingsCount):
            retireDenials()
            desk.foundDamage(findingsCount)
        case .verified(let isWhole): desk.verified(isWhole: isWhole)
        case .writable: isLogFull = false
        case .raised(let file, let format): upgrade.raised(file, to: format)
        }
        metrics.checkpointLag.set(Int(lastPersisted - min(lastPersisted, checkpointed)))
    }

    /// What came over a link: the Core decides upon it, the doors take what is theirs.
    private func heard(_ event: Event) {
        guard clocks.isOnTime(event) else { return }
        if case .received(_, let message) = event, !leaseGate().mayAnswer(message) { return }
        let event = judged(event)
        if case .received(let node, .doubted(let life)) = event, life.node == node {
            absences.waits(node, now: Clock.bootNanoseconds())
        }
        progress.heard(event, held: core.held)
        step(event)
        switch event {
        case .received(let node, let message):
            joiner.heard(message, from: node)
            desk.heard(message, from: node)
            if case .rollout(let message) = message { deploys.step(.received(node, message)) }
            if case .history(let number, let message) = message {
                if SettingsRepair.owns(number) {
                    settings.machine.received(message, number: number, from: node)
                } else {
                    histories.received(message, number: number, from: node)
                }
            }
            if case .departure(let message) = message { leaves.received(message, from: node) }
            if case .counts(let message) = message { counter.received(message, from: node) }
            if case .confirm(let answer) = message { confirmed(answer, by: node) }
        case .linked(let peer):
            histories.unlinked(peer.origin.node)
            settings.machine.unlinked(peer.origin.node)
            desk.relinked(peer.origin.node)
            deploys.step(.linked(peer.origin.node))
            state.linked(peer.origin.node)
            counter.linked(peer.origin.node)
        case .unlinked(let node):
            histories.unlinked(node)
            settings.machine.unlinked(node)
            desk.relinked(node)
            deploys.step(.unlinked(node))
            state.unlinked(node)
            counter.unlinked(node)
        default: break
        }
    }

    // MARK: effects

    func step(_ event: Event) {
        effects.removeAll(keepingCapacity: true)
        core.filterLoad = keeper.load
        core.step(event, now: now(), into: &effects)
        executeEffects()
        // A page read and a generation adopted are events of their own.
        while !pages.isEmpty || nextVoters != nil {
            effects.removeAll(keepingCapacity: true)
            if let voters = nextVoters.take() {
                evictReplaced(core.votersInForce, by: voters)
                core.step(.voters(voters), now: now(), into: &effects)
            } else {
                core.step(.page(pages.removeFirst()), now: now(), into: &effects)
            }
            executeEffects()
        }
    }

    /// Every effect that follows a setting, such as its acknowledgment, finds it in the catalog.
    private func executeEffects() {
        for effect in effects {
            if isCatalogBehind, !effect.showsRegister { renewCatalog() }
            execute(effect)
        }
        if isCatalogBehind { renewCatalog() }
    }

    private func execute(_ effect: Effect) {
        switch effect {
        case .persist(let sequence, let change):
            if batch.isEmpty { batchFirst = sequence }
            keeper.expect(change)
            let kept = filed(catalog.kept(change))
            batch.append(kept)
            enterFeed(sequence, kept)
            lastPersisted = sequence
            backlog.persist(sequence, change)
            progress.persisted(change) { Clock.bootNanoseconds() }
        case .show(let sequence, let change): show(sequence, change)
        case .vouch(let lease): proved(lease)
        case .acknowledge(let ticket, let durability, let dots):
            acknowledge(ticket, durability, dots)
        case .refuse(let ticket, let refusal):
            if let waiter = waiters.removeValue(forKey: ticket) { answer(waiter, refusal) }
        case .send(let node, let message):
            progress.said(message)
            peers.send(message, to: node)
        case .readPage(let request): readPage(request)
        case .halt: end(.failed("the disk failed: \(storeFailure)"))
        }
    }

    /// Hands whole marks to the Core's log; nil when there is no room now.
    func merge(_ rows: [RepairRow]) -> UInt64? {
        effects.removeAll(keepingCapacity: true)
        let through = core.merge(rows, into: &effects)
        executeEffects()
        return through
    }

    /// Stops or resumes the Core's confirmations of leases.
    func setAwaitsWitness(_ isWaiting: Bool) { core.awaitsWitness = isWaiting }

    /// Lets the Core doubt every voter.
    func accuseVoters() {
        effects.removeAll(keepingCapacity: true)
        core.accuseVoters(into: &effects)
        executeEffects()
    }

    /// Has a consent's mark told to readers of the feed; nil when there is no room now.
    func repeatMark(of consent: LateConsent) -> UInt64? {
        effects.removeAll(keepingCapacity: true)
        // A damaged mark suppresses, whatever was lifted.
        let mark = before(consent.key) ?? Mark()
        let place = core.repeatMark(consent.key, mark, for: consent.dot, into: &effects)
        executeEffects()
        return place
    }

    /// The answer comes back as an event, in this turn but not within this step.
    private func readPage(_ request: PageRequest) {
        do {
            let read = try view.page(for: request, isDamaged: core.isDamaged)
            let page = read.replacingRegisters { $0.unfiled }
            pages.append(PageRead(request, page))
        } catch {
            log.warning("a page for a peer could not be read", error)
            pages.append(PageRead(request, nil))
        }
    }

    /// The Core vouches; what nobody has accepted yet stands between that and the checks.
    private func proved(_ lease: Lease) {
        proof = lease.current
        witnesses.judgeAccusations()
        let gate: LeaseGate = leaseGate()
        if let asOf = proof.asOfNanos, gate.provesDiskComplete {
            let now = now()
            let age = (now.bootNanos - min(now.bootNanos, asOf)) / 1_000_000
            provenMillis = now.wallMillis - min(now.wallMillis, age)
        }
        show(gate.admit(lease))
    }

    /// Withdraws the lease from checks at once if they may no longer use it.
    func reviewLease() {
        if lease.asOfNanos != nil, !leaseGate().isOpen { show(.void) }
    }

    /// What this node knows against its lease.
    func leaseGate() -> LeaseGate {
        LeaseGate(
            eras: catalog.eras,
            isEvicted: peers.isEvicted,
            suspectsLostWrites: witnesses.suspectsLostWrites,
            hasLostTime: clocks.hasLostTime,
            isHeld: life.isHeld,
            isDoubted: core.isDoubted,
            hasDamagedSettings: settings.machine.isDamaged
        )
    }

    /// Gives a lease to every check of this node.
    private func show(_ lease: Lease) {
        self.lease = lease
        view.vouch(lease)
        let contact: Lease = leaseGate().admitToContact(proof)
        shown.append(.contact(contact, isRenewing: earlyConsents.awaitsLease()))
        shown.append(.vouch(lease))
        sites?.proved(contact)
        if hasGuests { guests.step(.did(.vouch(lease))) }
    }

    /// Memory first: then whoever hears of the change from a loop finds it on every loop.
    private func show(_ sequence: UInt64, _ change: Change) {
        defer { if hasGuests { guests.step(.did(.show(sequence: sequence, change))) } }
        keeper.insert(change)
        if change.isAudited { lastAudited = max(lastAudited, sequence) }
        probation.countBounce(change)
        recorder.countImport(change)
        shownThrough = max(shownThrough, sequence)
        // What people are called no check asks for; the feed hears of it by itself.
        if change.refs != nil, change.request == nil, change.feedback == nil { return }
        if change.isImport, !view.isForImports {
            recentImports.show(sequence, change)
            do {
                return try keeper.insertRecent(sequence, change)
            } catch {
                log.warning("not enough memory for the fast import path; using the slow one", error)
            }
        }
        view.show(sequence, change)
        shown.append(.show(sequence: sequence, change))
        guard let register = change.register else { return }
        apply(register, sequence: sequence)
    }

    /// Applies settings that repair has stored without the log.
    func adopt(repaired registers: [Register]) {
        for register in registers {
            apply(register, sequence: checkpointed)
            let change = Change(dot: .none, time: HybridTime(raw: 0), body: .register(register))
            if hasGuests { guests.step(.did(.show(sequence: shownThrough, change))) }
        }
        if isCatalogBehind { renewCatalog() }
        if nextVoters != nil { step(.ticked) }
    }

    private func apply(_ register: Register, sequence: UInt64) {
        adopt(register)
        sweeper.shown(register, sequence: sequence)
        if register.final || register.isDeletion { backups.revoked() }
    }

    /// What is believed has changed, or the keys that open it.
    func renewCatalog(from built: Catalog? = nil) {
        let before = catalog
        let previous = (catalog: built ?? before, changed: signatories.takeChanged())
        settings.machine.changed(previous.changed)
        catalog = Catalog(signatories, keyDesk.file, opened: before.secret, previous: previous)
        if confirmKeyFile() {
            let opened = catalog.secret
            catalog = Catalog(signatories, keyDesk.file, opened: opened, previous: (catalog, []))
        }
        isCatalogBehind = false
        founder.record()
        deploys.catalog = catalog
        sites?.catalogChanged(previous.changed, from: before)
        view.adopt(catalog)
        // Before any loop or caller hears of the era.
        life.learn(catalog.eras)
        reviewLease()
        if let key = catalog.sketchKey { store.adopt(key) }
        peers.belongs(to: catalog)
        let ids = catalog.clusterKeys.accepted.map(\.id)
        if ids != before.clusterKeys.accepted.map(\.id) {
            let words = ids.map { hexText($0) }.joined(separator: " ")
            log.notice("the accepted cluster keys changed; the first is in use", ["key.ids": words])
            acceptPeerKeys()
        }
        if catalog.clusterKeys.isRetired, !before.clusterKeys.isRetired {
            log.warning("this node's cluster key was retired; copy the new cluster.key here")
        }
        if let lock = catalog.recoveryLocks.first,
            before.recoveryLocks.contains(where: { $0 != lock })
        {
            log.warning("backups are now encrypted for another recovery key", ["key.id": lock.id])
        }
        if let voters = catalog.voters, voters.generation > core.votersInForce.generation {
            nextVoters = voters
        }
        for index in doors.indices { postCatalog(to: index) }
    }

    /// A loop that cannot take the catalog must not allow anything under the old one.
    private func postCatalog(to index: Int) {
        if doors[index].mailbox.post(.catalog(catalog)) {
            if catalogOwed.remove(index) != nil {
                doors[index].missedThrough.store(lastPersisted, ordering: .releasing)
            }
        } else {
            catalogOwed.insert(index)
            doors[index].missedThrough.store(.max, ordering: .releasing)
        }
    }

    func flushBatch() {
        guard !batch.isEmpty else { return }
        let last = batchFirst + UInt64(batch.count) - 1
        var logged: LogBatch = LogBatch(firstSequence: batchFirst, changes: batch)
        logged.expectsNext = pace.isBackToBack
        let isTaken = store.append(logged)
        batch = []
        if !isTaken { step(.refused(first: batchFirst, last: last)) }
    }

    /// Answers a serving loop at the end of this turn.
    func tell(_ loop: Int, _ message: LoopMessage) { answers[loop].append(message) }

    /// Hands the latest changes to every worker thread.
    func publishShown() {
        guard !shown.isEmpty else { return }
        for loop in doors.indices {
            doors[loop].show(shown, lacksCatalog: catalogOwed.contains(loop))
        }
        shown.removeAll(keepingCapacity: true)
    }

    /// Once a turn: first what is shown, to every loop, then the answers. What one loop's caller
    /// has heard of, every loop knows or knows that it missed it.
    private func flushDoors() {
        publishFeedEnd()
        publishShown()
        for loop in answers.indices where !answers[loop].isEmpty {
            // Where there is no room the callers time out and ask again.
            _ = doors[loop].mailbox.post(contentsOf: answers[loop])
            answers[loop].removeAll(keepingCapacity: true)
        }
        tellFollowed()
    }

    // MARK: time and end

    /// Tells who started this node that it answers. A cluster of one is founded first, as commands
    /// follow at once.
    private func tellReady() {
        guard !notifier.hasStarted, listening.count == doors.count else { return }
        if config.bootstrap, config.voters.count == 1, catalog.registers.isEmpty { return }
        notifier.reportStart()
    }

    private func tick() {
        tellReady()
        let now = Clock.bootNanoseconds()
        if lastTickNanos > 0 {
            let due = lastTickNanos + Limits.tickMillis * 1_000_000
            metrics.loopLag.record(nanoseconds: now - min(now, due))
        }
        lastTickNanos = now
        core.lines = peers.lines
        step(.ticked)
        storeLocalAcknowledgments()
        feedTick()
        probation.tick()
        if recorder.traffic.isDue(atNanos: now) { recorder.noteTraffic() }
        if hasGuests { guests.tick() }
        sites?.tick(now: now)
        holders?.tick()
        joiner.tick()
        lifeTick()
        witnesses.tick(now: now)
        clocks.tick()
        upgrade.tick()
        keysTick()
        purges.tick()
        sweeper.tick(now: now)
        counter.tick(now: now)
        desk.tick()
        settings.tick(now: now)
        backups.tick(now: now)
        deploys.tick(now: now)
        adminService.expireUploads(now: now)
        deploys.copyLogs(config.functionLog)
        state.tick(on: loop, peers, isSettled: !deploys.machine.isWaiting)
        founder.tick()
        do { try view.renew() } catch { log.warning("the state cannot be read", error) }
        for index in catalogOwed { postCatalog(to: index) }
        if let larger = keeper.grow(shown: shownThrough, expecting: core.expectedMarksCount) {
            log.notice("the recipient filter is growing", ["filter.bytes": "\(larger.bytes)"])
            store.fill(larger, through: shownThrough)
        }
        keeper.reclaim()
        metrics.filterBytes.set(keeper.bytes)
        tickPeers()
        handover.tick()
        leaves.tick(now: loop.clock.now)
        earlyConsents.tick()
        healthWatch.tick(committed: lastCommitted)
        dependencies.tick()
        // A restart cures a stalled thread, but would end the checks of a node whose disk hangs.
        if !healthWatch.isWorkerStalled { notifier.reportLife() }
        notices.tick(now: now, over: holders?.server ?? peers.server)
        let staleness = stalenessNanos(now: now)
        metrics.stalenessMillis.set(staleness.map { Int($0 / 1_000_000) } ?? -1)
        tryDisk(now: now)
        publishReadiness()
        finishIfOverdue()
        if now >= leaves.farewellNanos ?? .max { end(.signal) }
    }

    /// A full disk is tried with a commit of no content: a balancer that sends nothing here any
    /// more would never bring the write that shows that there is room again.
    private func tryDisk(now: UInt64) {
        guard isLogFull, now >= triedNanos + Limits.diskTrialNanos else { return }
        triedNanos = now
        store.tryLog()
    }

    /// Age of the proof that checks stand on, here or at the holders.
    func stalenessNanos(now: UInt64) -> UInt64? {
        if let holders { return holders.reachNanos(now: now) }
        return lease.stalenessNanos(now: now)
    }

    /// Begins to end: no new connections, what is in flight finishes.
    ///
    /// An orderly stop keeps the peer connections to the last, so that writes still get a quorum.
    func end(_ why: Ending) {
        guard ending == nil else { return }
        ending = why
        if why == .signal { notices.reports.announceStop() }
        publishReadiness()
        stopDeadline = StopDeadline(nowNanos: Clock.kernelNanoseconds())
        for door in doors { _ = door.mailbox.post(.drain) }
        admin?.drain()
        if why != .signal { peers.drain() }
    }

    /// The function calls that wait on all worker threads.
    var queuedCallsCount: Int { doors.reduce(0) { $0 + $1.metrics.queuedCalls.now } }

    private func finishIfOverdue() {
        // A node that has failed could not store what the calls write.
        let calls: Int = ending == .signal ? queuedCallsCount : 0
        let now: UInt64 = Clock.kernelNanoseconds()
        guard stopDeadline?.hasPassed(nowNanos: now, queuedCalls: calls) == true else { return }
        if queuedCallsCount > 0 {
            log.warning("queued function calls did not run", ["calls": "\(queuedCallsCount)"])
        }
        finish()
    }

    private func finishIfDrained() {
        guard ending != nil, loop.turn != nil else { return }
        guard drained.count == doors.count, admin?.isDrained ?? true else { return }
        if isClosingPeers {
            if peers.isDrained { finish() }
            return
        }
        // A node that has only just started may have stored an opt-out before it judged its file.
        witnesses.judgeAccusations()
        let stop = OrderlyStop(
            waitingCount: waiters.count,
            owedCount: holders?.owedCount ?? owedCount,
            isWitnessBehind: witnesses.file?.isBehindAtStop() ?? false,
            hasPeers: ending == .signal && (holders?.isLinked ?? !peers.peers.isEmpty)
        )
        guard stop.mayExit else { return }
        guard ending == .signal, !peers.peers.isEmpty else { return finish() }
        // Closing at once could reset a connection before the peer has read the last message.
        isClosingPeers = true
        step(.exiting)
        peers.drain()
        peers.flush()
    }

    private func finish() {
        loop.turn = nil
        keepFeed()
        counter.flush(all: false)
        holders?.flush()
        notices.close()
        backups.close()
        witnesses.file?.close()
        deploys.close()
        state.close()
        admin?.close()
        exporter?.close()
        peers.close()
        sites?.close()
        holders?.close()
        handover.close()
        ticker?.close()
        signals?.close()
        mailbox.close()
        reports.close()
        view.close()
        loop.stop()
    }
}
