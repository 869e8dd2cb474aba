// Backups on the node loop: what a copy must have before it is taken, and who gets its pieces.
//
//     POST /v1/backup ──► asked ──a lease younger than the wish──► settling
//                                         the state has all that was shown here then ──► run
//     GET /v1/backup/pieces?backup=ID&piece=N ──► N as it comes from the thread; N + 1 says that N
//                                                 is safe, and an empty one that there are no more
//
// The lease proves that every write that was durable before the wish is shown here. Once the state
// has what was shown by then, a snapshot of it has all of that. Without a majority no such proof
// comes: the backup is made all the same, since it may be the last that somebody can make, and
// names the moment of the last proof that there was.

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
import Token
import Wire

/// Makes one backup at a time; a second instance makes the interim increments (OwnBackups.swift).
final class BackupDriver: BackupControl {
    private enum Phase {
        case idle
        /// Without a caller it is one of the node's own.
        case asked(Exchange?, at: Instant)
        case settling(Exchange?, through: UInt64, wholeMillis: UInt64, isProved: Bool)
        case running(BackupRun, id: String)
    }

    private unowned let node: NodeLoop
    private var phase = Phase.idle
    /// The piece that was taken last, or is there to be taken.
    private var piece: (number: Int, bytes: [UInt8])?
    private var nextNumber = 0
    /// The last backup that a client has downloaded, and the number of its empty last piece.
    private var finished: (id: [UInt8], number: Int)?
    /// Who asked for a piece last.
    private var admin: AdminKey?
    /// Who waits for the next piece.
    private var waiting: Exchange?
    /// The thread has given its last piece.
    private var isWhole = false
    private var failure: String?
    private var heardAt: RunningTime = .distantPast
    /// Nil where the configuration names no directory.
    private(set) var schedule: BackupSchedule?
    private let place: BackupPlace
    /// Nil without an upload command, and until the node knows its cluster.
    private(set) var uploader: BackupUploader?
    private var isOwn = false
    /// What the one that is asked for adds to.
    private var parent: BackupHead?
    /// The node's own must be made, however young the last one is.
    private var isUrgent = false
    /// The running backup lacks records, because the node is damaged.
    private var isIncomplete = false
    /// When the node last finished such a backup of its own.
    private var incompleteNanos: UInt64?
    /// Why the last scheduled backup has failed; nil if it has not.
    private(set) var lastFailure: String?
    private var hasFullFailed: Bool = false
    /// When the state of this node last prevented a scheduled backup; nil once it is retried.
    private var preventedNanos: UInt64?
    /// Nil without scheduled increments, and in that second instance.
    private var interim: BackupDriver?
    /// Since when a full backup has held up the regular increments.
    private var delayedNanos: UInt64?
    private var isWatching: Bool = false
    /// The earliest time at which lost files start a backup ahead of the schedule.
    private var replacementNanos: UInt64 = 0

    init(on node: NodeLoop, interimPlace: BackupPlace? = nil) {
        self.node = node
        place = interimPlace ?? node.config.backupPlace
        guard !node.config.backupFolder.isEmpty, !node.config.isCache else { return }
        schedule = BackupSchedule(
            everyNanos: min(node.config.backupEveryNanos, node.config.backupIncrementNanos),
            nowMillis: Clock.wallMilliseconds()
        )
        if interimPlace == nil, node.config.backupIncrementNanos < node.config.backupEveryNanos {
            var beside: BackupPlace = place
            beside.isInterim = true
            interim = BackupDriver(on: node, interimPlace: beside)
        }
    }

    /// When the newest complete backup in the directory was made.
    var madeMillis: UInt64? { [schedule?.madeMillis, interim?.madeMillis].compactMap { $0 }.max() }

    /// The files in the directory that are damaged, or that record a missing backup.
    var lostNames: [String] { place.watch.lostNames }

    private var isIdle: Bool { if case .idle = phase { true } else { false } }

    /// Whether only uploaded files count as backups.
    var uploads: Bool { schedule != nil && !node.config.backupUploadCommand.isEmpty }

    // MARK: beginning

    /// Begins a backup; the answer names it once its snapshot can be taken.
    ///
    /// The head of the last one may come with it: as a witness, and as what an increment adds to.
    func begin(after last: BackupHead?, isIncrement: Bool, _ exchange: Exchange) throws(Refused) {
        if let last, let kept = node.witnesses.witnessSeal?.open(last.witness) {
            node.witnesses.hear(kept.testimony, from: .backup)
        }
        if let why = obstacle { throw Refused(.conflict, why) }
        node.adminService.linkSecretsGoIntoBackup()
        parent = isIncrement ? last : nil
        heardAt = node.now().running
        phase = .asked(exchange, at: node.now())
    }

    /// A setting has ended for ever, as a key does that is revoked, or other keys sign.
    func revoked() {
        schedule?.hurry()
        if delayedNanos != nil { interim?.revoked() }
    }

    /// What is against a backup from here.
    private var obstacle: String? {
        guard case .idle = phase else {
            return
                "This node is already making a backup; wait for it to finish, or try another node."
        }
        if node.catalog.recoveryLocks.isEmpty {
            return
                "This cluster has no recovery key to encrypt backups with. Create one with `quell "
                + "init --recovery DIR`, then register its public key with `quell recover lock "
                + "DIR/recovery.pub`."
        }
        if node.isClosed {
            return
                "This cluster was restored and may lack opt-outs: run `quell recover accept` first."
        }
        let isApart = node.peers.isEvicted || node.peers.isCloned
        // Where every node is damaged, an incomplete backup is better than none.
        let isDamaged = node.desk.isDamaged && !node.desk.isStranded
        if node.core.isJoining || node.core.isDoubted || isDamaged || isApart
            || node.witnesses.hearing.upheld != nil
        {
            return "This node may lack suppression records; try another node."
        }
        return nil
    }

    /// Once a tick.
    func tick(now: UInt64) {
        if !isWatching, schedule != nil, let history = BackupHistory(node.catalog) {
            place.follow(history)
        }
        if uploader == nil, uploads, node.catalog.sketchKey != nil {
            let cluster: UInt64 = node.catalog.clusterID
            uploader = BackupUploader(node.config, place: place, clusterID: cluster, log: node.log)
        }
        watchFiles(now: now)
        advance(now: now, mayBegin: interim?.isIdle ?? true)
        guard let interim else { return }
        // A client can stretch even an increment for as long as it likes.
        var isLong: Bool = false
        if case .running(let run, _) = phase { isLong = run.isFull || !isOwn }
        let isDelayed: Bool = isLong || hasFullFailed || uploader?.progress.isUploadingFull == true
        let isOverdue: Bool = delayedNanos.map { now >= $0 + Limits.interimBackupNanos } ?? false
        // The new full backup is as old as its snapshot, so its first increment may be due.
        if isOverdue, !isDelayed { schedule?.lookAgain() }
        delayedNanos = isDelayed ? delayedNanos ?? now : nil
        interim.uploader = uploader
        interim.advance(now: now, mayBegin: isDelayed && isOverdue && (isLong || isIdle))
    }

    private func watchFiles(now: UInt64) {
        if !isWatching, schedule != nil, node.catalog.sketchKey != nil {
            isWatching = true
            place.watch.start(place, clusterID: node.catalog.clusterID)
        }
        guard place.watch.isBackupNeeded, isIdle, now >= replacementNanos else { return }
        replacementNanos = now + Limits.replacementBackupNanos
        node.log.warning("the newest backup is missing or damaged; making another")
        schedule?.hurry()
    }

    /// Whether the backup has made no progress for too long.
    private var isStalled: Bool {
        node.now().running >= heardAt + Limits.backupSilenceNanos
    }

    private func advance(now: UInt64, mayBegin: Bool) {
        switch phase {
        case .idle: if mayBegin { beginOwn(now: now) }
        case .asked(let exchange, let asked):
            let isProved = node.proof.asOfNanos.map { $0 >= asked.bootNanos } ?? false
            let deadline = Deadline(after: Limits.backupLeaseNanos, from: asked.running)
            guard isProved || deadline.hasPassed(at: node.now().running) else { return }
            if exchange == nil, !isProved {
                preventedNanos = now
                return ownFailed("no majority of voters has confirmed that this node is up to date")
            }
            phase = .settling(
                exchange,
                through: node.lastPersisted,
                wholeMillis: node.desk.isDamaged ? 0 : node.wholeMillis,
                isProved: isProved
            )
            node.store.requestCheckpoint()
        case .settling(let exchange, let through, let wholeMillis, let isProved):
            guard node.checkpointed >= through else {
                guard isStalled else { return }
                let why =
                    "The checkpoint is not making progress. Check the node's log and free disk "
                    + "space."
                guard let exchange else { return ownFailed(why) }
                phase = .idle
                node.complete(exchange) { $0.unavailable(why) }
                return
            }
            start(exchange, wholeMillis: wholeMillis, isProved: isProved)
        case .running(let run, _):
            guard !isOwn, isStalled, waiting == nil else { return }
            run.abandon()
            phase = .idle
            piece = nil
            node.log.warning("a backup was abandoned: the client did not request the next piece")
        }
    }

    /// The log refused something that was shown: what is settled may lack it.
    func refused() {
        interim?.refused()
        guard case .settling(let exchange, _, _, _) = phase else { return }
        phase = .asked(exchange, at: node.now())
    }

    /// Once a tick, while none is made.
    private func beginOwn(now: UInt64) {
        if let since = preventedNanos, (node.proof.asOfNanos ?? 0) > since, obstacle == nil {
            preventedNanos = nil
            self.schedule?.lookAgain()
        }
        guard let schedule, schedule.isDue(nowMillis: Clock.wallMilliseconds()) else { return }
        // Every backup of a damaged node is a full one, too large for the pace of increments.
        if node.desk.isDamaged, !schedule.isHurried, let last = incompleteNanos,
            now < last + min(node.config.backupEveryNanos, Limits.incompleteBackupNanos)
        {
            return
        }
        if let why = obstacle {
            preventedNanos = now
            return ownFailed(why)
        }
        isUrgent = self.schedule?.begin() ?? false
        parent = nil
        heardAt = node.now().running
        phase = .asked(nil, at: node.now())
    }

    private func ownFailed(_ why: String) {
        phase = .idle
        schedule?.failed(nowMillis: Clock.wallMilliseconds())
        defer { lastFailure = why }
        guard !place.isInterim else {
            if why == lastFailure { return }
            return node.log.warning("increments wait for the full backup", ["cause": why])
        }
        node.log.warning("a scheduled backup failed and will be retried", ["cause": why])
    }

    /// What came of one of the node's own.
    private func heardOwn(_ news: BackupNews) {
        switch news {
        case .piece: return
        case .strange(let what):
            return node.log.warning("skipping a file in the backup directory", ["cause": what])
        case .ended where isIncomplete:
            incompleteNanos = Clock.bootNanoseconds()
            schedule?.made(atMillis: Clock.wallMilliseconds(), isComplete: false)
            node.log.warning("a scheduled backup is incomplete, because this node is damaged")
        case .ended:
            schedule?.made(atMillis: Clock.wallMilliseconds())
            node.log.notice("a scheduled backup was made and verified")
        case .young(let millis): schedule?.made(atMillis: millis)
        case .failed(let why): ownFailed(why)
        }
        if schedule?.failuresCount == 0 { (lastFailure, hasFullFailed) = (nil, false) }
        uploader?.wake()
        phase = .idle
    }

    private func start(_ exchange: Exchange?, wholeMillis: UInt64, isProved: Bool) {
        phase = .idle
        isOwn = exchange == nil
        isIncomplete = node.desk.isDamaged || wholeMillis == 0
        let id = hexText(UInt64.random(in: .min ... .max))
        do {
            // The lease that was waited for may have upheld an accusation.
            if let why = obstacle { throw Refused(.conflict, why) }
            var place: BackupPlace = place
            place.isUrgent = isUrgent
            guard let lock = node.catalog.recoveryLocks.first, let key = node.catalog.sketchKey,
                let seal = node.witnesses.witnessSeal,
                let history: BackupHistory = BackupHistory(node.catalog)
            else {
                throw Refused(.unavailable, "The recovery key is no longer available; try again.")
            }
            place.follow(history)
            let order = BackupOrder(
                store: node.store,
                directory: node.config.dataDirectory,
                testimony: node.witnesses.testimony,
                seal: seal,
                parent: parent,
                secret: try node.adminService.clusterSecret(),
                clusterID: node.catalog.clusterID,
                history: history,
                sketchKey: key,
                lock: lock,
                wholeMillis: wholeMillis,
                place: isOwn ? place : nil,
                isDamaged: node.desk.isDamaged,
                finishedPurges: node.finishedPurgesHash,
                recent: place.recent
            )
            let run = BackupRun(order) { [mailbox = node.mailbox] in mailbox.post(.backup($0, $1)) }
            phase = .running(run, id: id)
        } catch {
            let refused =
                error as? Refused
                ?? Refused(.unavailable, "The cluster secret cannot be decrypted.")
            guard let exchange else { return ownFailed(refused.detail) }
            node.complete(exchange) { $0.refuse(refused) }
            return
        }
        piece = nil
        nextNumber = 0
        isWhole = false
        failure = nil
        heardAt = node.now().running
        guard let exchange else { return }
        node.log.notice("a backup begins")
        node.complete(exchange) { answer in
            answer.json { json in
                json.beginObject()
                json.field("backup", id)
                json.field("whole", isProved)
                json.moment("whole_until", wholeMillis)
                json.field("marks", self.node.metrics.marks.now)
                json.endObject()
            }
        }
    }

    // MARK: pieces

    /// What came from a thread; one that was given up may still say something.
    func heard(_ run: BackupRun, _ news: BackupNews) {
        interim?.heard(run, news)
        guard case .running(let current, _) = phase, current === run else { return }
        if case .failed = news, isOwn { hasFullFailed = run.isFull }
        guard !isOwn else { return heardOwn(news) }
        switch news {
        case .young, .strange: return
        case .piece(let bytes):
            piece = (nextNumber, bytes)
            nextNumber += 1
        case .ended:
            isWhole = true
            node.log.notice("a backup was made and verified")
        case .failed(let why):
            failure = why
            node.log.warning("a backup failed", ["cause": why])
        }
        guard piece != nil || isWhole || failure != nil, let exchange = waiting.take() else {
            return
        }
        heardAt = node.now().running
        node.complete(exchange) { answer in
            do throws(Refused) { try self.write(into: &answer) } catch { answer.refuse(error) }
        }
    }

    /// Gives a piece away, now or once it is there.
    func give(
        piece number: Int?,
        of backup: [UInt8]?,
        by admin: AdminKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws(Refused) -> Disposition {
        if let finished, finished.id == backup, finished.number == number {
            answer.start(.ok)
            answer.send("application/octet-stream", "")
            return .answered
        }
        guard case .running(let run, let id) = phase, backup == Array(id.utf8) else {
            throw Refused(
                .notFound,
                "This backup is no longer in progress on this node; start again."
            )
        }
        guard let number, number >= 0 else {
            throw Refused(.badRequest, "`piece` must be the number of a piece, starting at 0.")
        }
        guard piece?.number == number || number == nextNumber else {
            throw Refused(
                .conflict,
                "Request the pieces in order. The current piece can be requested again."
            )
        }
        heardAt = node.now().running
        self.admin = admin
        // A caller that lost its connection asks again on another one.
        if let before = waiting.take() {
            node.complete(before) {
                $0.unavailable("A newer request for this backup replaced this one.")
            }
        }
        if number == nextNumber, piece != nil {
            piece = nil
            run.taken()
        }
        guard piece != nil || isWhole || failure != nil else {
            waiting = exchange
            return .later
        }
        try write(into: &answer)
        return .answered
    }

    /// The piece that is there; an empty one behind the last.
    private func write(into answer: inout HTTPAnswer) throws(Refused) {
        if let admin, !node.catalog.isAdmin(admin) { throw .retiredAdmin }
        if let piece {
            answer.start(.ok)
            return answer.send("application/octet-stream", piece.bytes.span)
        }
        if case .running(_, let id) = phase, failure == nil {
            finished = (Array(id.utf8), nextNumber)
        }
        phase = .idle
        if let failure { throw Refused(.unavailable, failure) }
        if let admin { node.adminService.linkSecretsAreBackedUp(by: admin) }
        noteBackup()
        answer.start(.ok)
        answer.send("application/octet-stream", "")
    }

    /// Tells all nodes that there is a backup; whoever took its last piece signs that.
    private func noteBackup() {
        let setting = Setting.backup(madeMillis: Clock.wallMilliseconds())
        guard let admin = admin.take(),
            let generation = node.nextGeneration(of: setting.registerName)
        else { return }
        let register = admin.signed(
            name: setting.registerName,
            generation: generation,
            final: false,
            value: setting.value
        )
        node.request([.register(register)], policy: .strict, waiter: .nobody)
    }

    /// The node ends.
    func close() {
        if case .running(let run, _) = phase { run.abandon() }
        interim?.close()
        uploader?.close()
    }
}
