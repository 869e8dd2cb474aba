// One node, put together: configuration in, threads out.
//
//     keys ─► peer port ─► store (lock, replay) ─► catalog ─► serving loops ─► node loop (here)
//
// The peer port is bound first and without SO_REUSEPORT, so a second node on the same ports is
// refused before it touches anything. The order of the rest is the order in which a mistake is
// cheapest.

import Backups
import Cluster
import EventLoop
import Foundation
import FunctionHost
import InboundMail
import NodeAPI
import NodeCatalog
public import NodeConfig
import NodeShared
import Servers
import Serving
import Storage
import Suppression
import Synchronization
import Token

/// What the node loop needs from the start-up.
struct NodeParts {
    let config: Config
    let loop: Loop
    let store: Store
    let mailbox: Mailbox<NodeMessage>
    let reports: Mailbox<StoreEvent>
    let doors: [LoopDoor]
    let metrics: NodeMetrics
    let live: LiveConfig
    /// To what functions keep.
    let state = StateDoor()
    let opening: Opening
    let keyFile: ClusterKeyFile
    let signatories: Signatories
    let identity: Opened
    let log: NodeLog
    let catalog: Catalog
    /// Registers on the disk that nobody entitled has signed.
    let refused: [(register: Register, fault: RegisterFault)]
    let boot: Boot
    let life: DowntimeGuard
    let firstRegisters: [Register]

    init(
        config: Config,
        loop: Loop,
        mailbox: Mailbox<NodeMessage>,
        reports: Mailbox<StoreEvent>,
        doors: [LoopDoor],
        keyFile: ClusterKeyFile,
        identity: inout Opened,
        live: LiveConfig,
        metrics: NodeMetrics
    ) throws {
        self.config = config
        self.loop = loop
        store = identity.store
        self.mailbox = mailbox
        self.reports = reports
        self.doors = doors
        opening = Opening(loopsCount: doors.count + 1)
        self.keyFile = keyFile
        self.live = live
        self.metrics = metrics
        log = live.log
        var signatories = Signatories(trustsUpstream: config.isSite)
        refused = signatories.keep(identity.registers.map(\.unfiled)) { $0.isWhollySigned }
        _ = signatories.takeChanged()  // the first catalog is built from all of them
        self.signatories = signatories
        identity.releaseRegisters { signatories.isObsolete($0.unfiled) }
        self.identity = identity
        catalog = Catalog(signatories, keyFile, opened: nil)
        firstRegisters = try Keys.firstRegisters(config, identity, catalog.clusterKeys)
        let hasLostVoters: Bool = identity.damage.registers > 0 && catalog.voters == nil
        let voters: VoterSet =
            try hasLostVoters
            ? VoterSet(generation: 0, slots: []) : NodeParts.voters(config, catalog, firstRegisters)
        if config.peerHost == nil, !config.isCache, voters.slots.count > 1 {
            throw NodeFailure.configuration(
                "this cluster has other voters, so peer_listen cannot be off; set an IP address"
            )
        }
        life = DowntimeGuard(
            last: identity.lastNote,
            nowMillis: Clock.wallMilliseconds(),
            kernelNanos: Clock.kernelNanoseconds(),
            holds: config.holdsAfterDark,
            darkNanos: config.darkAfterNanos
        )
        var boot = Boot(
            own: Origin(node: identity.nodeID, epoch: identity.epoch),
            voters: voters,
            held: identity.heldSet,
            nextLocalSequence: identity.nextLocalSequence,
            // A copy may be an old one. A single voter has no peer to catch up with, and relies on
            // its witness file.
            isRestored: identity.restored != nil || identity.isCopied && voters.slots.count > 1,
            isDamaged: identity.damage.isOfState,
            seed: UInt64.random(in: .min ... .max)
        )
        boot.notes = identity.notes
        boot.isJoining = identity.isJoining && !config.isCache
        boot.isDark = life.wasOff
        boot.bounds.pullBytesPerSecond = config.pullBytesPerSecond
        self.boot = boot
        metrics.marks.set(identity.marksCount)
        metrics.adminOpen.set(config.isAdminOpen ? 1 : 0)
    }

    private static func voters(
        _ config: Config,
        _ catalog: Catalog,
        _ first: [Register]
    ) throws -> VoterSet {
        if let voters = catalog.voters { return voters }
        for register in first {
            if case .voters(let set) = try Setting(register) { return set }
        }
        // The voters come with the registers, from whoever founds the cluster or has it.
        if !config.join.isEmpty || config.isFounder && config.voters.count == 1 {
            return VoterSet(generation: 0, slots: [])
        }
        if config.bootstrap, !config.voters.contains(config.name) {
            throw NodeFailure.configuration(
                "`name` (\(config.name)) is not among `voters` "
                    + "(\(config.voters.joined(separator: ", "))); set `name` to one of them"
            )
        }
        throw NodeFailure.configuration(
            "\(config.dataDirectory): holds no voters; use --bootstrap in an empty directory"
        )
    }
}

/// A running node.
public enum Node {
    /// Runs a node on the calling thread until a signal ends it.
    ///
    /// - Throws: `.configuration` when it could not start, `.broken` when it had to stop.
    public static func run(_ config: Config) throws(NodeFailure) {
        var isDamaged: Bool = false
        do { try run(config, isDamaged: &isDamaged) } catch {
            LastFailure(in: config.dataDirectory).record(error.description)
            guard isDamaged, config.waitsIfDamaged else { throw error }
            waitUntilSetAside(config.dataDirectory, cause: error.description)
            throw .passing("the damaged data was set aside; start the node again")
        }
    }

    private static func run(_ config: Config, isDamaged: inout Bool) throws(NodeFailure) {
        ignoreBrokenPipe()
        // At a limit on file size, the write then fails and the node can report why.
        _ = signal(SIGXFSZ, SIG_IGN)
        Hangup.listen()
        StartSignals.listen()
        Crash.nameCorruption(markerPath: SuspectDirectory(config.dataDirectory).markerPath)
        boundLookups()
        let keyFile = try Keys.clusterKeys(config)
        let metrics = NodeMetrics()
        let live: LiveConfig
        do {
            try config.checkACMEFolder()
            live = try LiveConfig(config)
        } catch { throw .configuration(error.description) }
        defer { live.flushLogs() }
        do { try Reloader(live, metrics: metrics.listeners).start() } catch {
            throw .configuration(error.description)
        }
        metrics.listeners.listeners.withLock {
            $0 = ListenerKind.allCases.compactMap { live.listeners[$0] }
        }
        let ending: Ending?
        do {
            ending = try start(config, keyFile, live, metrics)
        } catch let failure as NodeFailure {
            throw failure
        } catch let error as LoopError {
            let line = portAdvice(error)
            switch error {
            case .addressInUse, .addressInvalid, .outOfFiles: throw .passing(line)
            case .addressDenied, .other: throw .configuration(line)
            }
        } catch let error as StorageError {
            let line = advice(error, config)
            switch error {
            case .inUse, .full, .other(_, EINTR): throw .passing(line)
            case .corrupt:
                // The next start, or a restore, then verifies every page.
                SuspectDirectory(config.dataDirectory).mark()
                isDamaged = true
                throw .configuration(line)
            default: throw .configuration(line)
            }
        } catch {
            throw .configuration("\(error)")
        }
        if case .failed(let why) = ending { throw .broken(why) }
        if case .refused(let why) = ending { throw .configuration(why) }
    }

    private static func start(
        _ config: Config,
        _ keyFile: ClusterKeyFile,
        _ live: LiveConfig,
        _ metrics: NodeMetrics
    ) throws -> Ending? {
        let loop = try Loop()
        let mailbox = try Mailbox<NodeMessage>(loop: loop, bound: Limits.nodeMailboxCount)
        let reports = try Mailbox<StoreEvent>(loop: loop, bound: Limits.storeReportsCount)
        do {
            return try serve(config, keyFile, live, metrics, loop, mailbox, reports)
        } catch {
            // A loop must close empty; on this path nothing but the mailboxes is open.
            mailbox.close()
            reports.close()
            loop.close()
            throw error
        }
    }

    private static func serve(
        _ config: Config,
        _ keyFile: ClusterKeyFile,
        _ live: LiveConfig,
        _ metrics: NodeMetrics,
        _ loop: Loop,
        _ mailbox: Mailbox<NodeMessage>,
        _ reports: Mailbox<StoreEvent>
    ) throws -> Ending? {
        // A cache node only dials its peers.
        for (kind, host, port) in config.listeners {
            try PortOwner.probe(host: host, port: port)
            if kind == .peer { try PortOwner.probe(host: host, port: port, SOCK_DGRAM) }
        }
        giveMemoryBack()
        var options = StoreOptions()
        options.format = config.release.format
        options.movesLog = !config.isCache
        options.provedBehindCount = Suppression.Limits.provedBehindCount
        options.mends = true
        options.denialBytes = config.isCache ? 0 : Int(config.denialBytes)
        options.wallMillis = { Clock.wallMilliseconds() }
        options.verifiedPerSecond = config.isCache ? 0 : config.verifiedPerSecond
        if let vigil = Vigil(micros: config.busyWaitMicros) {
            options.vigil = { vigil.keep(for: $0) }
        }
        options.verifiesPages = true
        let directory = SuspectDirectory(config.dataDirectory)
        if try directory.needsExamination() {
            live.log.notice("verifying every page of the data directory", [:])
            for table in try StorageChild.examine(config.dataDirectory, format: options.format) {
                live.log.warning("a damaged table was rebuilt; check the disk", ["table": table])
                metrics.corruptionFound.add(1)
            }
        }
        var opened = try Store.open(directory: config.dataDirectory, options: options) { event in
            switch event {
            case .failed(.corrupt), .failed(.other): directory.mark()
            default: break
            }
            // False only when the node loop has gone or stands still; see storeReportsCount.
            _ = reports.post(event)
        }
        do {
            // Of a backup that was cut off by the end of this node.
            try BackupRun.remove(BackupRun.proofPath(config.dataDirectory))
            try BackupRun.remove(BackupRun.proofPath(config.dataDirectory, isInterim: true))
            // Stored settings include encrypted secrets, which must not stay on a site's disk.
            let isSiteWithSettings: Bool = config.isSite && !opened.registers.isEmpty
            if config.isCache, !opened.isJoining || opened.marksCount > 0 || isSiteWithSettings {
                throw NodeFailure.configuration(
                    "\(config.dataDirectory): contains the data of a full node; give a cache node "
                        + "a directory of its own"
                )
            }
            if !config.isCache { try OutboxDriver.requireEmpty(in: config.dataDirectory) }
            let keeper = MarkKeeper(filter: try opened.takeFilter())
            let threads = try (0..<config.loops).map {
                try ServingThread(index: $0, config: config)
            }
            let parts = try NodeParts(
                config: config,
                loop: loop,
                mailbox: mailbox,
                reports: reports,
                doors: threads.map(\.door),
                keyFile: keyFile,
                identity: &opened,
                live: live,
                metrics: metrics
            )
            return try run(parts, threads, keeper)
        } catch {
            _ = opened.store.close(deadlineMillis: 0)
            throw error
        }
    }

    private static func run(
        _ parts: NodeParts,
        _ threads: [ServingThread],
        _ keeper: MarkKeeper
    ) throws -> Ending? {
        let view = View(
            reader: try parts.store.reader(),
            shared: keeper.published.reader(),
            door: nil,
            boundNanos: parts.config.stalenessBoundNanos
        )
        let functions = Functions.start(parts)
        parts.metrics.functions.withLock { $0 = functions.runtime }
        let node = NodeLoop(parts, keeper: keeper, view: view, functions: functions)
        report(parts)
        LastFailure(in: parts.config.dataDirectory).clear()
        let handled: [Signal] = [.terminate, .interrupt, .user1]
        node.signals = try Signals(on: parts.loop, handled) { [unowned node] received in
            if received == .user1 { node.leaveBalancer() } else { node.end(.signal) }
        }
        StartSignals.handOver()
        let desk = MailCoordinator(
            log: parts.log,
            review: ReviewFolder(parts.config.mailReviewFolder)
        )
        let limit: Int = Int(parts.config.memoryLimitBytes)
        let budget: MemoryBudget? =
            limit > 0 ? MemoryBudget(limitBytes: limit, trim: trimFreedMemory) : nil
        for thread in threads {
            thread.begin(
                ServingStart(
                    store: parts.store,
                    memory: keeper.published,
                    node: parts.mailbox,
                    metrics: parts.metrics,
                    catalog: parts.catalog,
                    functions: functions.runtime,
                    state: parts.state,
                    desk: desk,
                    live: parts.live,
                    opening: parts.opening,
                    budget: budget
                )
            )
        }
        try node.run(parts.opening)
        let isEmpty = parts.store.close(deadlineMillis: Limits.closeMillis)
        parts.log.notice("stopped", ["log.empty": "\(isEmpty)"])
        return node.ending
    }

    private static func report(_ parts: NodeParts) {
        let opened = parts.identity
        let log = parts.log
        log.notice(
            "started",
            [
                "node.id": hexText(opened.nodeID.raw), "node.epoch": hexText(opened.epoch.raw),
                "marks.count": "\(opened.marksCount)",
            ]
        )
        if let before: UInt64 = opened.raisedFrom {
            log.notice(
                "the disk format was upgraded; releases before 0.9.0 cannot open the data",
                ["disk.format": "\(opened.format)", "disk.format.before": "\(before)"]
            )
        }
        if Version.isQuick { log.notice(Version.quickNote) }
        if parts.config.isAdminOpen, let host = parts.config.adminHost {
            log.warning(
                "the admin port is open to other hosts: use TLS, or set admin_listen to 127.0.0.1",
                ["admin.address": "\(host):\(parts.config.adminPort)"]
            )
        }
        for cause in parts.config.warnings {
            log.warning("check the configuration", ["cause": cause])
        }
        if let why = opened.restored {
            log.warning("restored directory: no lease, checks return unknown", ["cause": why])
        }
        if opened.isProving { log.notice("verifying suppression records in the background", [:]) }
        let hasCount: Bool = opened.damage.marks > 0 || opened.damage.registers > 0
        if opened.damage.isUnequal { log.warning(RepairDoor.damageWarning, [:]) }
        if hasCount || !opened.damage.isEmpty && !opened.damage.isUnequal {
            log.warning(
                "damaged values: no lease, checks return unknown",
                [
                    "marks.damaged": "\(opened.damage.marks)",
                    "settings.damaged": "\(opened.damage.registers)",
                ]
            )
        }
        for (register, fault) in parts.refused {
            log.warning(
                "a stored setting is not trusted",
                ["register.name": register.printableName, "cause": fault.words]
            )
        }
        for name in parts.catalog.unusable {
            log.warning("a replicated setting cannot be used", ["register.name": name])
        }
    }

    /// The directory is named once, also by errors that do not know it.
    private static func advice(_ error: StorageError, _ config: Config) -> String {
        if case .corrupt(let what) = error {
            return """
                \(what). To refill this node from its peers, run `quell recover set-aside --data \
                \(config.dataDirectory)` and start it again. If no other node has the data, \
                salvage the directory with `quell restore`
                """
        }
        let line = "\(error)"
        if line.contains(config.dataDirectory) { return line }
        return "\(config.dataDirectory): \(line)"
    }

    private static func portAdvice(_ error: LoopError) -> String {
        if case .addressInUse(let address) = error {
            let owner = PortOwner.describe(address)
            return "\(address) is in use\(owner); stop that process or choose another --base-port"
        }
        return "\(error)"
    }
}
