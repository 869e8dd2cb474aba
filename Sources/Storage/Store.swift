// The store: two files, two threads, and the promise that "committed" means it.
//
//     append --> LogQueue --> LogWriter --> N.log            acknowledge here
//                                |
//                             Handover --> Checkpointer --> state.mdb --> readers
//
// Appends of an event log commit in 0.2 ms whatever the size of the data; random keys in a B-tree
// of 10 M marks take 27 ms for 256 (DESIGN 5). So a write is acknowledged from the log and shows in
// the marks later, and every loop bridges the time between with its overlay.

internal import CLMDB
public import Suppression
internal import Synchronization

/// How a store is opened. The defaults are the ones for production.
public struct StoreOptions: Sendable {
    /// Address space for `state.mdb`, the hard bound of its size.
    public var stateMapBytes = Limits.stateMapBytes
    /// The hard bound of the log's size, and address space for `log.mdb`.
    public var logMapBytes = Limits.logMapBytes
    /// The log moves into segments, which are made ahead of need and take 32 MiB; false for a node
    /// that logs next to nothing.
    public var movesLog = true
    /// For tests: bytes of a segment of the log, whole blocks.
    var segmentBytes = Limits.segmentBytes
    /// Wall clock in milliseconds, for forgetting idempotency keys.
    public var wallMillis: @Sendable () -> UInt64 = { wallClockMillis() }
    /// The newest format that this version reads and, once it is told to, writes.
    public var format = Format.newest
    /// Lines of the smallest recipient filter.
    public var filterLines = Limits.filterLinesCount
    /// The size of the `DenialTable`; 0 for none.
    public var denialBytes: Int = 0
    /// For tests: how long changes gather before a checkpoint.
    var lingerMillis = Limits.checkpointLingerMillis
    /// For tests: marks that are read for a larger filter at once.
    var scanPageCount = Limits.scanPageCount
    /// Marks from which a start ends before it has read them all; for whoever waits for `proved`.
    public var provedBehindCount = Int.max
    /// Whether corrupt marks are deleted, for repair to fetch them again.
    public var mends = false
    /// Whether a thread verifies the pages of all tables, in the background and in an audit.
    public var verifiesPages = false
    /// Marks that are verified each second in the background; 0 for none.
    public var verifiedPerSecond = 0
    /// Called on the log writer's thread after a small commit, before it sleeps on this descriptor.
    public var vigil: (@Sendable (Int32) -> Void)?

    /// The defaults.
    public init() {}
}

/// What the start found.
public struct Opened: Sendable {
    /// The running store.
    public let store: Store
    /// This node, the same for the life of the directory.
    public let nodeID: NodeID
    /// This life; never seen before.
    public let epoch: Epoch
    /// The directory was empty.
    public let created: Bool
    /// Why the directory counts as restored; nil when it does not.
    public let restored: String?
    /// The files are copies, perhaps old ones, of those that this node wrote.
    public let isCopied: Bool
    /// The directory began empty, in this life or an earlier one, and was not found whole since.
    public let isJoining: Bool
    /// The format in which both files are written.
    public let format: UInt64
    /// The format that the state had, if this start has raised it.
    public let raisedFrom: UInt64?
    /// What this node remembers of itself, but for its doubt.
    public let notes: [OwnNote]
    /// Every write committed here.
    public let heldSet: HeldSet
    /// Every readable register.
    public private(set) var registers: [Register]
    /// The member book as `keep` left it; nil if there is none that can be read.
    public let members: [UInt8]?
    /// When each API key was last used, as `keep(keyUses:)` left it.
    public let keyUses: [UInt8]?
    /// Where readers of the feed go on, as `keep(feedCuts:)` left it.
    public let feedCuts: [UInt8]?
    /// The feed has all that came after this local sequence.
    public let feedStart: UInt64
    /// Consents of which readers of the feed are still to be told.
    public let lateConsents: [LateConsent]
    /// What the life before noted last; nil for none.
    public let lastNote: LifeNote?
    /// Everything up to here shows in the marks; the log has been replayed.
    public let watermark: UInt64
    /// The number of the next change to append.
    public let nextLocalSequence: UInt64
    /// Keys in `marks`.
    public let marksCount: Int
    /// What all marks amount to, as found; nil before the cluster's sketch key was adopted.
    public let digest: MarkDigest?
    /// Every mark's fingerprint.
    public private(set) var filter: RecipientFilter
    /// The marks have yet to be read; `proved` follows.
    public let isProving: Bool
    /// What was broken.
    public let damage: Damage

    /// Hands the filter over and keeps an empty one, so that it ends once it is outgrown.
    public mutating func takeFilter() throws(StorageError) -> RecipientFilter {
        let taken = filter
        filter = try RecipientFilter(lineCount: 1)
        return taken
    }

    /// Removes settings from `registers`, and returns their memory to the system.
    package mutating func releaseRegisters(where isUnused: (Register) -> Bool) {
        let needed: [Register] = registers.filter { !isUnused($0) }
        guard needed.count < registers.count else { return }
        registers = needed
        malloc_trim(0)
    }
}

/// An open data directory with its two threads.
public final class Store: Sendable {
    /// What a running store has, and a closed one has given up.
    private struct Running: ~Copyable {
        let state: StateFile
        let log: LogFile
        let writer: Worker
        let checkpointer: Worker

        /// The writer first, so that all it commits can still be checkpointed.
        consuming func end(
            _ handover: Handover,
            deadline: UInt64
        ) -> (state: StateFile, log: LogFile) {
            let files = (state, log)
            writer.join()
            handover.close(deadline: deadline)
            checkpointer.join()
            return files
        }
    }

    let queue: LogQueue
    let handover: Handover
    private let outlet: Outlet
    private let digests: PartitionDigests
    private let pages: PageVerifier?
    private let running: Mutex<Running?>

    private init(
        _ opening: Opening,
        _ checkpoint: Checkpoint,
        _ segments: SegmentWriter?,
        _ pages: PageVerifier?,
        _ options: StoreOptions,
        _ sink: @escaping @Sendable (StoreEvent) -> Void
    ) throws(StorageError) {
        let queue = try LogQueue(vigil: options.vigil)
        let handover = try Handover(
            committedThrough: checkpoint.watermark,
            lingerMillis: options.lingerMillis
        )
        let outlet = Outlet(sink)
        let (state, log) = (opening.state, opening.log)
        let lastStored = checkpoint.watermark
        let lastKeyed = segments == nil ? nil : try log.extremes()?.upperBound ?? 0
        let writer = try Worker {
            var writer = LogWriter(
                log,
                segments: segments,
                lastKeyed: lastKeyed ?? .max,
                queue: queue,
                handover: handover,
                outlet: outlet,
                lastStored: lastStored
            )
            writer.run()
        }
        let checkpointer: Worker
        let (scanPageCount, verifiedPerSecond) = (options.scanPageCount, options.verifiedPerSecond)
        let digests = PartitionDigests(isVerified: !checkpoint.tally.isProving) {
            handover.ask(.suspect)
        }
        do {
            checkpointer = try Worker {
                var checkpointer = Checkpointer(
                    checkpoint,
                    state: state,
                    log: log,
                    queue: queue,
                    handover: handover,
                    outlet: outlet,
                    scanPageCount: scanPageCount,
                    digests: digests,
                    verifiedPerSecond: verifiedPerSecond
                )
                checkpointer.run()
            }
        } catch {
            queue.close()
            writer.join()
            throw error
        }
        self.queue = queue
        self.handover = handover
        self.outlet = outlet
        self.digests = digests
        self.pages = pages
        running = Mutex(
            Running(state: state, log: log, writer: writer, checkpointer: checkpointer)
        )
        queue.trim(through: checkpoint.watermark, now: false)
    }

    deinit { _ = close(deadlineMillis: 0) }

    /// Opens a data directory, creating it when missing, raises an old format, and replays its log.
    ///
    /// The new epoch is on the disk before this returns.
    /// - Parameters:
    ///   - directory: its last component is created when missing.
    ///   - sink: gets the events, from storage threads, one at a time; must not block or close.
    public static func open(
        directory: String,
        options: StoreOptions = StoreOptions(),
        sink: @escaping @Sendable (StoreEvent) -> Void
    ) throws(StorageError) -> Opened {
        let opening = try Opening.begin(directory, options)
        let (held, damagedOrigins) = try opening.state.heldSet()
        let written = try opening.state.writtenDigest()
        try opening.state.reviewPrints()
        var checkpoint = Checkpoint(
            opening.state,
            watermark: opening.watermark,
            held: held,
            digest: written,
            wallMillis: options.wallMillis
        )
        checkpoint.tally.mends = options.mends
        try checkpoint.openFeed()
        try checkpoint.mendLargeRecords()
        try checkpoint.readPurgeOrders()
        var isDone = false
        while !isDone {
            let page = try LogPage.read(opening.log, after: checkpoint.watermark)
            isDone = page.isLast
            if page.through == checkpoint.watermark, page.lostCount == 0 { continue }
            try checkpoint.merge(page.changes[...], through: page.through, lost: page.lostCount)
        }
        let segmentsFound =
            if let generation = opening.generation {
                try opening.log.segments.replay(
                    into: &checkpoint,
                    logEpoch: opening.logEpoch,
                    generation: generation
                )
            } else {
                try opening.log.segments.unused()
            }
        do {
            try checkpoint.sortProofs()
        } catch {
            // On a full disk it waits for the next start.
            guard case .full = error else { throw error }
        }
        var damage = checkpoint.damage
        damage.heldOrigins = damagedOrigins
        let registers = try opening.state.registers(&damage)
        let members = try opening.state.memberBook()
        let lastNote = try opening.state.lastNote()
        var restored = opening.restored ?? segmentsFound.doubt
        let (filter, isUnequal) = try checkpoint.firstFilter(
            key: written?.key,
            isSound: restored == nil && !opening.isCopied && damage.isEmpty,
            options
        )
        damage.isUnequal = isUnequal
        if damage.logRecords > 0 {
            restored = restored ?? "\(damage.logRecords) records of the log could not be read back"
        }
        if damagedOrigins > 0 {
            restored = restored ?? "the stored write IDs of \(damagedOrigins) origins are damaged"
        }
        if try opening.state.isStale(checkpoint.held, of: opening.nodeID) {
            restored = restored ?? "the stored write IDs are older than the records"
        }
        // What the log said of a doubt before this start does not take this start's back.
        if let restored { try opening.state.write(doubt: restored) }
        let (notes, areWhole) = try opening.state.notes()
        if !areWhole { restored = restored ?? "this node's stored votes are damaged" }
        let segments = try opening.beginSegments(
            segmentsFound,
            after: checkpoint.watermark,
            mayMove: options.movesLog
        )
        var pages: PageVerifier?
        if options.verifiesPages {
            pages = try PageVerifier(directory: directory, rowsPerSecond: options.verifiedPerSecond)
        }
        let store = try Store(opening, checkpoint, segments, pages, options, sink)
        try pages?.start(opening, store.handover, store.outlet)
        return Opened(
            store: store,
            nodeID: opening.nodeID,
            epoch: opening.epoch,
            created: opening.created,
            restored: restored,
            isCopied: opening.isCopied,
            isJoining: opening.isJoining,
            format: opening.format,
            raisedFrom: opening.raisedFrom,
            notes: notes,
            heldSet: checkpoint.held,
            registers: registers,
            members: members,
            keyUses: try opening.state.keyUses(),
            feedCuts: try opening.state.feedCuts(),
            feedStart: try opening.state.feedStart(),
            lateConsents: checkpoint.late.map { LateConsent(dot: $0.key, key: $0.value) },
            lastNote: lastNote,
            watermark: checkpoint.watermark,
            nextLocalSequence: checkpoint.watermark + 1,
            marksCount: try Snapshot(opening.state.environment).count(opening.state.tables.marks),
            digest: checkpoint.digest,
            filter: filter,
            isProving: checkpoint.tally.isProving,
            damage: damage
        )
    }

    /// Queues changes for the log; never waits. One thread only, numbers rising.
    ///
    /// - Returns: false when the queue is at its bound or the store has closed or failed; nothing
    ///   of the batch was taken.
    public func append(_ batch: LogBatch) -> Bool { outlet.isOpen && queue.append(batch) }

    /// A view of the state for one loop.
    ///
    /// It keeps the files open and locked: loops end before the next process may open them.
    public func reader() throws(StorageError) -> ReadTransaction {
        guard let files else { throw .unsupported("the store is closed: open it again") }
        return try ReadTransaction(files.state, digests: digests)
    }

    /// Both files while the store runs.
    var files: (state: StateFile, log: LogFile)? {
        running.withLock { running in
            switch running {
            case .some(let running): (running.state, running.log)
            case .none: nil
            }
        }
    }

    /// Checkpoints and trims without the usual linger; answered by `checkpointed`, in any case.
    public func requestCheckpoint() { handover.hurry() }

    /// Starts the checkpoint after the one that reached `watermark` as soon as it has any changes.
    public func skipRest(at watermark: UInt64) { handover.skipRest(at: watermark) }

    /// Keeps the digest of the marks under this key from now on; known keys change nothing.
    ///
    /// Answered by `checkpointed`.
    public func adopt(_ key: SketchKey) { handover.ask(.adopt(key)) }

    /// Keeps the member book for the next life; nothing answers, and nothing waits for it.
    public func keep(members: [UInt8]) { handover.ask(.keep(members: members)) }

    /// Keeps when each API key was last used; nothing answers, and nothing waits for it.
    public func keep(keyUses: [UInt8]) { handover.ask(.keyUses(keyUses)) }

    /// Keeps a note of this life for the next one; nothing answers, and nothing waits for it.
    public func keep(_ note: LifeNote) { handover.ask(.note(note)) }

    /// The size of `state.mdb` as the store has it open, even if the file was deleted; any thread.
    public var stateBytes: Int { files?.state.environment.mapping.pages?.byteCount ?? 0 }

    /// How many commits `state.mdb` has had, and whether one is under way; any thread.
    public var stateCommits: (count: UInt64, isUnderWay: Bool) {
        guard let file: Mapping = files?.state.environment.mapping else { return (0, false) }
        let steps: UInt64 = file.commitSteps.load(ordering: .relaxed)
        return (steps / 2, !steps.isMultiple(of: 2))
    }

    /// Keeps where readers of the feed go on after a restart; nothing answers.
    public func keep(feedCuts: [UInt8]) { handover.ask(.cuts(feedCuts)) }

    /// Forgets what the feed has up to this local sequence; nothing answers.
    public func trimFeed(through sequence: UInt64) { handover.ask(.trimFeed(sequence)) }

    /// Fills a filter with every mark; answered by `filled`. One at a time.
    ///
    /// Every change above `sequence` must reach the filter by another way.
    public func fill(_ filter: RecipientFilter, through sequence: UInt64) {
        handover.ask(.fill(Handover.Fill(filter: filter, through: sequence)))
    }

    /// Takes back `Damage.isUnequal`, once repair has found the marks equal to those of others.
    ///
    /// - Parameter findingsCount: of the last `damaged`; nothing is taken back after a later one.
    public func forgetDamage(findingsCount: Int? = nil) {
        handover.ask(.forgetDamage(findingsCount: findingsCount))
    }

    /// Removes consents from a damaged node's marks, before the next copy of the sketch.
    public func drop(_ consents: [UnconfirmedConsent]) { handover.ask(.drop(consents)) }

    /// Writes down that the marks are whole: the next life need not join again.
    public func joined() { handover.ask(.joined) }

    /// Reads every mark again, in pages beside other work, verifies its checksum and compares the
    /// whole with the sketch in memory; answered by `audited`.
    public func audit() {
        if let pages { pages.audit() } else { handover.ask(.audit) }
    }

    /// Checkpoints what is committed, then answers with `frozen`: a copy of the sketch that no
    /// later write changes.
    public func freeze() { handover.freeze() }

    /// Commits what is queued, checkpoints to the log's end, trims it, ends both threads and, once
    /// no reader is left, gives the directory up.
    ///
    /// - Parameter deadlineMillis: after this time what is left stays in the log; 0 commits what is
    ///   queued and checkpoints nothing.
    /// - Returns: true when the log is empty.
    public func close(deadlineMillis: UInt64) -> Bool {
        let deadline = monotonicNanoseconds() + deadlineMillis * 1_000_000
        guard let running = running.withLock({ $0.take() }) else { return false }
        pages?.close()
        queue.close()
        let (state, log) = running.end(handover, deadline: deadline)
        guard outlet.isOpen else { return false }
        do throws(StorageError) {
            let shown = try Snapshot(state.environment).watermark(state.tables)
            try log.trimAll(through: shown, before: deadline)
            return try log.extremes() == nil && log.segments.isShown(through: shown)
        } catch {
            outlet.send(.failed(error))
            return false
        }
    }
}

extension StateFile {
    /// What the state says it holds, and how many origins are unreadable.
    func heldSet() throws(StorageError) -> (HeldSet, damagedCount: Int) {
        var held = HeldSet()
        let damaged = try forEachValue(tables.held) { buffer in
            guard let (origin, intervals) = decodedIntervals(buffer) else { return false }
            for interval in intervals { held.insert(interval, of: origin) }
            return true
        }
        return (held, damaged)
    }

    /// Whether the index has a later write of this node than `held` lists, as with a stale page.
    func isStale(_ held: HeldSet, of node: NodeID) throws(StorageError) -> Bool {
        var buffer = Unsealed()
        let snapshot = try Snapshot(environment)
        for entry in held.entries where entry.origin.node == node {
            let next = Dot(origin: entry.origin, sequence: (entry.intervals.last?.last ?? 0) + 1)
            let found: Found = try snapshot.read(next.key, in: tables.index, into: &buffer)
            if found == .intact { return true }
        }
        return false
    }

    /// What the node remembers of itself; false when some of it is damaged.
    func notes() throws(StorageError) -> ([OwnNote], areWhole: Bool) {
        var notes: [OwnNote] = []
        var areWhole = true
        var buffer = Unsealed()
        let snapshot = try Snapshot(environment)
        for kind in [OwnNote.Kind.ballot, .seat, .local] {
            switch try snapshot.read(MetaName(kind).key, in: tables.meta, into: &buffer) {
            case .absent: break
            case .intact: notes.append(OwnNote(kind, Array(buffer.value)))
            // Only monitoring reads the note about `local` acknowledgments.
            case .damaged: areWhole = areWhole && kind == .local
            }
        }
        return (notes, areWhole)
    }

    /// Writes down why the directory counts as restored.
    func write(doubt: String) throws(StorageError) {
        let transaction = try WriteTransaction(environment)
        try transaction.set(.restored, to: doubt, in: tables.meta)
        try transaction.commit()
    }

    /// Opens the seal of every value of a table; returns how many are damaged.
    private func forEachValue(
        _ table: Table,
        _ body: (Unsealed) -> Bool
    ) throws(StorageError) -> Int {
        var damagedCount = 0
        var buffer = Unsealed()
        let take = { (key: Span<UInt8>, value: Span<UInt8>) in
            do {
                try buffer.open(key: key, value: value)
                if !body(buffer) { damagedCount += 1 }
            } catch {
                damagedCount += 1
            }
        }
        let snapshot = try Snapshot(environment)
        let cursor = try snapshot.cursor(table)
        var found = try cursor.first(take)
        while found { found = try cursor.next(take) }
        return damagedCount
    }
}

extension Snapshot {
    /// Changes up to here show in the marks.
    func watermark(_ tables: StateTables) throws(StorageError) -> UInt64 {
        var buffer = Unsealed()
        let found = try read(MetaName.watermark.key, in: tables.meta, into: &buffer)
        return try metaNumber(found, buffer, .watermark) ?? 0
    }
}
