// The event loop of one worker thread: its listeners, its timers and its mailbox.
//
// The loop serves no request itself. It creates a service for each listener, passes the node
// loop's messages to them, and gives each its share of a turn, in a fixed order.

import ChangeFeed
import Cluster
import EventLoop
import FunctionRoutes
import Imports
import InboundMail
import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
import Records
import Servers
import Storage
import Suppression
import Synchronization
import Wire
import WorkerCore

/// Runs the services of one worker thread.
final class ServingLoop: Turn {
    private let loop: Loop
    private let door: LoopDoor
    private let worker: WorkerContext
    private let http: PublicService
    private let resp: RESPCommands
    private let mailChecks: MailCheckService
    private let inbound: InboundMailService
    private let relayed: RelayedRoutes
    /// One for each listener; empty before and after the loop serves.
    private var servers: [Server] = []
    /// The listener of each server.
    private let listeners: [PublicListener]
    private let live: LiveConfig
    /// The generation of `live` that the servers have.
    private var configGeneration: Int = 0
    private var httpServer: HTTPServer?
    /// The service of the ACME listener, if that is on.
    private var challenges: ChallengeService?
    private var sweeper: EventLoop.Timer?
    private var cacheTimer: EventLoop.Timer?
    /// Wakes an idle loop for the next slice of shadows.
    private var shadowTimer: EventLoop.Timer?
    private var messages: [LoopMessage] = []
    private var isDraining = false
    /// How much longer the jobs have run than the backlogs, while both had work.
    private var jobsLeadNanos: Int64 = 0
    private let budget: MemoryBudget?
    private var lastTurnNanos: UInt64 = 0

    init(index: Int, config: Config, loop: Loop, door: LoopDoor, _ start: ServingStart) throws {
        let view = View(
            reader: try start.store.reader(),
            shared: start.memory.reader(),
            door: door,
            boundNanos: config.stalenessBoundNanos
        )
        self.loop = loop
        self.door = door
        live = start.live
        budget = start.budget
        // The HTTP server exists even if it does not listen: a loop without servers takes no turn.
        listeners = PublicListener.allCases.filter {
            $0 == .http || config.address(of: $0.kind) != nil
        }
        worker = WorkerContext(
            index: index,
            config: config,
            metrics: door.metrics,
            node: start.node,
            nodeMetrics: start.metrics,
            functions: LoopFunctions(
                start.functions,
                stalenessBoundNanos: config.stalenessBoundNanos
            ),
            view: view,
            catalog: start.catalog,
            clock: loop.clock
        )
        http = PublicService(worker: worker, state: start.state, loop: loop)
        let (writes, checks) = (http.writes, http.checks)
        resp = RESPCommands(
            worker: worker,
            writes: writes,
            checks: checks,
            feed: http.feed,
            door: door
        )
        mailChecks = MailCheckService(worker: worker, checks: checks)
        inbound = InboundMailService(worker: worker, writes: writes, desk: start.desk, door: door)
        relayed = RelayedRoutes(worker: worker, checks: checks, records: http.records)
        writes.onPartCompleted = { [unowned self] in partCompleted($0, $1) }
    }

    /// Binds the public listeners and serves until drained; throws only before it waits for the
    /// other loops.
    func run(_ opening: Opening) throws {
        let share = ConnectionShare.each(
            descriptors: Descriptors.raised(),
            servers: listeners.count * worker.config.loops
        )
        do {
            for listener in listeners {
                let server = try open(listener, connections: share)
                servers.append(server)
                guard let (host, port) = worker.config.address(of: listener.kind) else { continue }
                if let state = live.listeners[listener.kind] { try server.serve(state) }
                try server.listen(host: host, port: port, sharePort: true)
            }
            worker.httpRecorder = httpServer?.recorder
            adoptConfig()
        } catch {
            closeServers()
            throw error
        }
        try http.imports.start(on: loop)
        let sweep = Limits.overdueSweepMillis
        sweeper = try EventLoop.Timer(on: loop, after: sweep, every: sweep) { [unowned self] in
            refuseOverdue()
        }
        if let cache = worker.cache {
            let millis = Limits.cacheTickMillis
            cacheTimer = try EventLoop.Timer(on: loop, after: millis, every: millis) {
                [functions = worker.functions] in
                cache.tick()
                functions.vouched(cache.lease)
            }
        }
        shadowTimer = try EventLoop.Timer(on: loop, after: 0) { [loop] in loop.again() }
        loop.turn = self
        _ = worker.node.post(.listening(loop: worker.index))
        opening.waitForOthers()
        loop.run()
        loop.close()
    }

    /// Gives the servers the keys that a reload can change.
    private func adoptConfig() {
        configGeneration = live.generation
        let config: Config = live.config
        for (listener, server) in zip(listeners, servers) { listener.configure(server, config) }
        worker.decisionLog = config.decisionLog == .off ? nil : live.decisions
    }

    /// Creates a listener's server, which may use this many of the process's descriptors.
    private func open(_ listener: PublicListener, connections: Int) throws(LoopError) -> Server {
        var bounds = ServerBounds()
        bounds.connections = connections
        bounds.memory = budget
        bounds.closesIdleForOthers = listener == .http || listener == .resp
        bounds.halvesForPeers = !bounds.closesIdleForOthers
        switch listener {
        case .http:
            var options = HTTPOptions()
            options.bounds = bounds
            let server = try HTTPServer(loop: loop, service: http, options: options)
            httpServer = server
            worker.http = server
            http.challenges?.server = server
            return server
        case .resp:
            var options = RESPOptions()
            options.version = Version.number
            options.bounds = bounds
            let server = try RESPServer(loop: loop, service: resp, options: options)
            worker.resp = server
            return server
        case .policy, .socketmap:
            let speech: MailSpeech = listener == .policy ? .policy : .socketmap
            let server = try MailServer(
                loop: loop,
                service: mailChecks,
                speech: speech,
                bounds: bounds
            )
            worker.mail[speech] = server
            return server
        case .lmtp:
            let server = try LMTPServer(loop: loop, service: inbound, bounds: bounds)
            worker.lmtp = server
            return server
        case .milter: return try MilterServer(loop: loop, service: http.checks, bounds: bounds)
        case .acme:
            guard let folder = worker.config.acmeFolder else { preconditionFailure("no acme_dir") }
            let service: ChallengeService = ChallengeService(folder: folder, loop: loop)
            var options = HTTPOptions()
            options.bounds = bounds
            options.idleMilliseconds = options.headMilliseconds
            let server = try HTTPServer(loop: loop, service: service, options: options)
            service.server = server
            challenges = service
            return server
        }
    }

    /// Drains the mailbox, serves small requests and then a slice of long work; then there is time
    /// for shadows.
    func turn(loop: Loop) {
        guard !servers.isEmpty else { return }
        if live.generation != configGeneration { adoptConfig() }
        door.mailbox.drain(into: &messages)
        for message in messages { take(message) }
        if worker.functions.withdrawOverdueRules() { rulesChanged() }
        http.checks.goOnChecking()
        http.checks.answerCounted()
        http.imports.shareImports()
        for server in servers { server.serveArrivals() }
        doLongWork()
        if http.feed.tellFollowers() { loop.again() }
        if http.imports.settleRepeats() { loop.again() }
        http.imports.goOnImporting(retries: false)
        send()
        worker.view.endTurn()
        runShadows()
        publishCounters()
        if isDraining, servers.allSatisfy(\.isDrained) { finish() }
    }

    private func runShadows() {
        if let nanos = worker.functions.compare() {
            shadowTimer?.start(after: nanos / 1_000_000 + 1)
        }
        guard let counts = worker.functions.takeShadowCounts() else { return }
        door.metrics.shadows.withLock { $0 = counts }
    }

    /// Gives one time slice to the backlogs or to the jobs, which get equal time.
    private func doLongWork() {
        let hasBacklog: Bool = servers.contains(where: \.hasBacklog)
        guard hasBacklog || hasJobs else { return }
        send()  // what is finished does not wait for the slice
        let isContended: Bool = hasBacklog && hasJobs
        let isForJobs: Bool = isContended ? jobsLeadNanos < 0 : !hasBacklog
        let began: UInt64 = worker.clock.nanoseconds()
        if isForJobs {
            http.jobs.step()
            relayed.jobs.step()
            http.checks.pausedRuns.step()
        } else {
            for server in servers { server.serveBacklog() }
        }
        let spent: Int64 = Int64(min(worker.clock.nanoseconds() - began, Limits.longestLeadNanos))
        jobsLeadNanos = isContended ? jobsLeadNanos + (isForJobs ? spent : -spent) : 0
        if hasJobs { loop.again() }
    }

    private var hasJobs: Bool {
        http.jobs.hasWork || relayed.jobs.hasWork || http.checks.pausedRuns.hasWork
    }

    /// Passes on the writes and questions for other threads, and the finished responses.
    private func send() {
        if worker.cache?.endTurn() == true { loop.again() }
        http.writes.flush()
        http.checks.askCounts()
        resp.broadcastChanges()
        for server in servers { server.flush() }
    }

    private func take(_ message: LoopMessage) {
        switch message {
        case .show(let sequence, let change):
            worker.view.show(sequence, change)
            resp.invalidate(change)
        case .contact(let lease, let isRenewing):
            (worker.contactLease, worker.isRenewingContact) = (lease, isRenewing)
        case .vouch(let lease):
            worker.view.vouch(lease)
            worker.functions.vouched(lease)
            trim()
            resp.reviewTracked()
            inbound.resumeMails()
            // The state may have reached what an export waits for.
            http.jobs.wakeWalks()
            relayed.jobs.wakeWalks()
        case .checkpointing(let caller, let through):
            let jobs: JobQueue = caller.door == .admin ? relayed.jobs : http.jobs
            (jobs[caller.exchange] as? StateJob)?.through = through
            http.imports.heard(checkpoint: through, for: caller)
        case .durable(let caller, let writes, let nanos):
            http.imports.heard(durable: writes, atNanos: nanos, for: caller)
        case .catalog(let newer):
            worker.adopt(newer)
            http.settingsChanged()
            resp.invalidateAll()
        case .acknowledged(let caller, let durability, let dots, let undoable):
            http.writes.acknowledge(caller, durability, dots, undoable: undoable)
        case .nodes(let caller, let names):
            http.writes.named(names, for: caller)
            (http.jobs[caller.exchange] as? ReportJob)?.nodes = names
        case .refused(let caller, let refusal): http.writes.refuse(caller, refusal)
        case .functions(let runtime):
            worker.functions.adopt(runtime)
            rulesChanged()
        case .probe(let number, let function, let version):
            let found = worker.functions.probe(function, version)
            _ = worker.node.post(
                .probed(number, digest: found?.digest, isWell: found?.isWell ?? true)
            )
        case .cache(let event): worker.cache?.take(event)
        case .resumeCache(let other): worker.cache?.resume(after: other)
        case .counted(let number, let verdicts): http.checks.counted(number, verdicts)
        case .capped(let caller, let count):
            (http.jobs[caller.exchange] as? ReportJob)?.take(cappedCount: count)
        case .feed(let news): http.feed.followers.take(news)
        case .read(let number, let question, let imports):
            let found = worker.view.answer(question, number: number, imports, now: worker.now())
            _ = worker.node.post(.found(number, found))
        case .mailRead(let exchange, let reading): inbound.mailWasRead(exchange, reading)
        case .relayed(let call): relayed.take(call)
        case .drain:
            isDraining = true
            http.feed.followers.isEnding = true
            if let count = httpServer?.queuedCallsCount, count > 0 {
                live.log.notice("stopping after the queued function calls", ["calls": "\(count)"])
            }
            for server in servers { server.drain() }
        }
    }

    private func rulesChanged() {
        resp.invalidateAll()
        let overdue: [String] = worker.functions.overdueRules
        door.metrics.overdueRules.withLock { $0 = overdue }
    }

    /// Passes the result of a write to the service whose request it is a part of.
    private func partCompleted(_ caller: Caller, _ outcome: WriteOutcome) {
        switch caller.door {
        case .imports: http.imports.importAnswered(caller, outcome)
        case .staged: http.functions.stagedAnswered(caller, outcome)
        case .lmtp: inbound.mailAnswered(caller, outcome)
        case .undo:
            let jobs: JobQueue = caller.part == RemovalJob.relayedPart ? relayed.jobs : http.jobs
            (jobs[caller.exchange] as? RemovalJob)?.written(outcome, in: jobs, on: worker)
        case .http, .resp, .admin, .mail, .milter: break
        }
    }

    /// An idle loop still lets its overlay go, once per lease.
    private func trim() {
        do { try worker.view.renew() } catch {
            // The next check finds the same fault and answers unknown; there is nothing to add
            // here.
            worker.view.vouch(.void)
        }
    }

    private func publishCounters() {
        guard let server = httpServer else { return }
        if isDraining { door.metrics.queuedCalls.set(server.queuedCallsCount) }
        door.metrics.requests.set(server.counters.requests)
        door.metrics.connections.set(server.traffic.open)
        door.metrics.refusedRequests.set(server.counters.refusedInAll)
        door.metrics.crowded.set(servers.map(\.traffic.crowded).reduce(0, +))
        door.metrics.overMemory.set(servers.map(\.traffic.overMemory).reduce(0, +))
        let turnedAway = servers.map(\.traffic.turnedAwayInAll).reduce(0, +)
        door.metrics.turnedAway.set(turnedAway + server.counters.overBudget)
    }

    private func closeServers() {
        for server in servers { server.close() }
        servers = []
        httpServer = nil
        worker.http = nil
        worker.resp = nil
        worker.mail = [:]
        worker.lmtp = nil
    }

    private func finish() {
        closeServers()
        sweeper?.close()
        http.imports.close()
        http.challenges?.close()
        challenges?.close()
        cacheTimer?.close()
        shadowTimer?.close()
        door.mailbox.close()
        worker.view.close()
        _ = worker.node.post(.drained(loop: worker.index))
        loop.stop()
    }

    /// Callers that the node loop never answered are told to come again.
    private func refuseOverdue() {
        resp.reviewTracked()
        let now = Clock.bootNanoseconds()
        let running: RunningTime = worker.clock.now
        http.writes.refuseOverdue(now: running)
        http.checks.refuseUncounted(now: running)
        inbound.resumeMails()
        inbound.refuseOverdueMails(now: running)
        inbound.eraseReviewedMails()
        http.forgetFinishedRequests()
        http.reviewRunningRequests()
        http.jobs.refuseOverdue(now: running)
        relayed.jobs.refuseOverdue(now: running)
        http.challenges?.refuseOverdue(now: running)
        challenges?.refuseOverdue(now: running)
        if lastTurnNanos > 0 {
            let due = lastTurnNanos + Limits.overdueSweepMillis * 1_000_000
            door.metrics.loopLag.record(nanoseconds: now - min(now, due))
        }
        lastTurnNanos = now
        door.metrics.sweeps.add()
        door.metrics.departedCalls.set(httpServer?.departedCallsCount ?? 0)
        door.metrics.queuedCalls.set(httpServer?.queuedCallsCount ?? 0)
        worker.watchNodeLoop()
        worker.decisionLog?.reportOutage()
        door.metrics.busyNanos.set(Int(clamping: Clock.threadNanoseconds()))
    }
}
