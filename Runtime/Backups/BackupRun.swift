// Makes one backup on a thread of its own, and verifies it with a test restore.
//
// The thread reads the rows of a database snapshot, encrypts them in chunks, and hands the file to
// its consumer piece by piece. The thread also decrypts each chunk and restores it into a new
// directory. At the end, the restored records must have the same digest as the snapshot.
//
// The last piece is written only after the test restore has succeeded, and a restore refuses a file
// without it. Every complete backup has therefore been restored once. All rows come from one
// snapshot. LMDB keeps that snapshot's pages, so state.mdb grows by whatever is written meanwhile,
// and reuses that space later. The thread waits for the consumer to take each piece, so a slow
// consumer keeps the snapshot open longer.
//
// An increment contains the rows of the writes that its parent does not cover (Addition.swift), and
// is verified in the same way. If no increment is possible, the thread makes a full backup.

package import Cluster
import EventLoop
import Foundation
import NodeCatalog
package import Storage
import Suppression
import Synchronization
package import Token

/// The inputs of one backup.
package struct BackupOrder: Sendable {
    package let store: Store
    /// The node's data directory.
    package let directory: String
    /// The writes that are known to be durable.
    package let testimony: Testimony
    package let seal: WitnessSeal
    /// The backup that this increment builds on; nil for a full backup, and for a scheduled backup,
    /// whose parent is chosen from the files in the backup directory.
    let parent: BackupHead?
    package let secret: ClusterSecret
    package let clusterID: UInt64
    let history: BackupHistory
    package let sketchKey: SketchKey
    let lock: RecoveryLock
    /// The database has every write that was acknowledged before this time; 0 if unknown.
    package let wholeMillis: UInt64
    /// The directory to write to; nil if a client downloads the backup.
    package let place: BackupPlace?
    /// Whether the database has lost records.
    ///
    /// A damaged node makes only full backups, and no later increment may build on them.
    package var isDamaged = false
    /// The hash of the purge orders, if the node has finished them all; otherwise 0.
    let finishedPurges: UInt64
    let recent: RecentBackups

    package init(
        store: Store,
        directory: String,
        testimony: Testimony,
        seal: WitnessSeal,
        parent: BackupHead?,
        secret: ClusterSecret,
        clusterID: UInt64,
        history: BackupHistory,
        sketchKey: SketchKey,
        lock: RecoveryLock,
        wholeMillis: UInt64,
        place: BackupPlace?,
        isDamaged: Bool = false,
        finishedPurges: UInt64 = 0,
        recent: RecentBackups = RecentBackups()
    ) {
        self.store = store
        self.directory = directory
        self.testimony = testimony
        self.seal = seal
        self.parent = parent
        self.secret = secret
        self.clusterID = clusterID
        self.history = history
        self.sketchKey = sketchKey
        self.lock = lock
        self.wholeMillis = wholeMillis
        self.place = place
        self.isDamaged = isDamaged
        self.finishedPurges = finishedPurges
        self.recent = recent
    }
}

/// A message from the backup thread to the node loop.
package enum BackupNews: Sendable {
    /// The next bytes of the file.
    case piece([UInt8])
    /// The backup is complete.
    case ended
    /// The backup has failed, for this reason.
    case failed(String)
    /// No backup was due, because a recent one was made at this time.
    case young(millis: UInt64)
    /// A warning about a file in the directory that is not a usable backup.
    case strange(String)
}

/// The handle of a backup thread, shared by that thread and the node loop.
package final class BackupRun: Sendable {
    private struct Abandoned: Error {}

    private let order: BackupOrder
    private let post: @Sendable (BackupRun, BackupNews) -> Bool
    /// Signaled when the backup thread may send the next piece of the file.
    ///
    /// The semaphore starts at 0 and is signaled in `init`, because Dispatch crashes if a semaphore
    /// is freed below its initial value, as it would be after an abandoned backup.
    private let room = DispatchSemaphore(value: 0)
    private let isAbandoned = Atomic(false)
    private let isMakingFull: Atomic<Bool> = Atomic(false)

    /// Whether the backup in progress has turned out to be a full backup rather than an increment.
    package var isFull: Bool { isMakingFull.load(ordering: .relaxed) }
    private var isInterim: Bool { order.place?.isInterim == true }

    /// Starts the backup thread, which calls `post` to send data and results to the node's event
    /// loop.
    ///
    /// `post` returns false if it cannot deliver the message.
    package init(_ order: BackupOrder, post: @escaping @Sendable (BackupRun, BackupNews) -> Bool) {
        self.order = order
        self.post = post
        room.signal()
        let thread = Thread { [self] in
            nameThread("backup")
            yieldToOthers()
            run()
        }
        thread.start()
    }

    /// Tells the backup thread that the client has received the previous piece of the file, so that
    /// the thread can send the next.
    package func taken() { room.signal() }

    /// Cancels the backup, because the client has stopped downloading it.
    package func abandon() {
        isAbandoned.store(true, ordering: .releasing)
        room.signal()
    }

    /// Returns the directory for the test restore.
    package static func proofPath(_ directory: String, isInterim: Bool = false) -> String {
        directory + (isInterim ? "/backup-proof-interim" : "/backup-proof")
    }

    private func run() {
        let proof = BackupRun.proofPath(order.directory, isInterim: isInterim)
        let chainInUse: NSLock? = isInterim ? order.place?.memory.chainInUse : nil
        chainInUse?.lock()
        defer { chainInUse?.unlock() }
        let news: BackupNews
        do {
            let now = Clock.wallMilliseconds()
            var parent = order.parent
            let due = try order.place?.due(of: order.clusterID, nowMillis: now) {
                tell(.strange($0))
            }
            switch due {
            case .young(let millis)?: return tell(.young(millis: millis))
            case .increment(let head)?: parent = head
            case .full?: try beginFull()
            case nil: break
            }
            try BackupRun.remove(proof)
            if let place = order.place {
                try place.write { hand in try make(after: parent, provingIn: proof, hand) }
            } else {
                try make(after: parent, provingIn: proof, handOver)
            }
            news = .ended
        } catch is Abandoned {
            news = .failed("The client did not fetch the pieces of this backup.")
        } catch let error as StorageError {
            news = .failed(BackupRun.advice(error))
        } catch let error as CocoaError {
            news = .failed("\(error.filePath ?? order.directory): \(error.localizedDescription)")
        } catch { news = .failed("The backup failed verification: \(error).") }
        // Delete the directory of the test restore. If that fails, the next backup tries again and
        // reports the error.
        do { try BackupRun.remove(proof) } catch { return tell(news) }
        tell(news)
    }

    private func beginFull() throws {
        if isInterim { throw StorageError.unsupported("an increment needs a new full backup") }
        isMakingFull.store(true, ordering: .relaxed)
    }

    /// Sends a message to the node loop, which fails only if that loop has stopped.
    private func tell(_ news: BackupNews) { _ = post(self, news) }

    private static func advice(_ error: StorageError) -> String {
        switch error {
        case .full:
            "A backup is verified by a test restore, which needs as much disk space as "
                + "`state.mdb`. Free some space on this node, or try another node."
        case .corrupt(let what):
            "\(what): run `quell repair`, or try another node."
        default: "\(error)"
        }
    }

    /// Throws if the test restore would use the disk space that new opt-outs need.
    private func leaveRoom(for addition: Addition?) throws {
        let disk = try FileManager.default.attributesOfFileSystem(forPath: order.directory)
        guard let free = (disk[.systemFreeSize] as? NSNumber)?.uint64Value else { return }
        let needed: UInt64 = UInt64(clamping: order.store.stateBytes)
        let part = addition.map { UInt64($0.marksCount) * Limits.incrementMarkBytes } ?? .max
        guard free > min(needed, part) + Limits.backupReserveBytes else { throw StorageError.full }
    }

    /// Deletes a directory if it exists.
    package static func remove(_ directory: String) throws {
        guard FileManager.default.fileExists(atPath: directory) else { return }
        try FileManager.default.removeItem(atPath: directory)
    }

    /// Returns the IDs of the writes that the parent backup and its chain already contain.
    ///
    /// The result is nil if a full backup is needed, for example because the cluster was restored
    /// or the recovery key has changed since the parent was made. A purge needs one as soon as it
    /// is finished; until then, a full backup would contain the tenant's records too.
    private func covered(by parent: BackupHead?, knowing held: HeldSet) -> HeldSet? {
        guard !order.isDamaged, let parent, let kept = order.seal.open(parent.witness),
            kept.testimony.era == order.testimony.era, kept.lock == order.lock.publicKey,
            order.finishedPurges == 0 || order.finishedPurges == kept.purges
        else { return nil }
        return kept.held?.writes(knowing: held)
    }

    /// Returns the rows of the latest backup in the parent's chain that this node has made.
    private func rememberedRows(upTo parent: BackupHead) -> RepeatedRows? {
        let near: [[UInt8]] = [parent.identity] + (parent.parent.map { [$0.identity] } ?? [])
        if let rows = order.recent.rows(ofFirst: near) { return rows }
        // Other nodes may write to the same directory. If it is unreadable, nothing is omitted.
        guard let found = try? order.place?.backups(of: order.clusterID).found else { return nil }
        let chain: BackupChains = BackupChains(found).chain(to: (path: "", head: parent))
        return order.recent.rows(ofFirst: chain.links.reversed().map(\.head.identity))
    }

    private func make(
        after parent: BackupHead?,
        provingIn path: String,
        _ hand: ([UInt8]) throws -> Void
    ) throws {
        var reader = try order.store.reader()
        try reader.renew()
        guard var digest = try reader.writtenDigest() else {
            throw StorageError.unsupported(
                "the records have no checksum yet: try again in a moment"
            )
        }
        if order.isDamaged { digest = try reader.foundDigest(under: order.sketchKey) }
        var held = try reader.heldSet()
        var addition: Addition?
        if let known = covered(by: parent, knowing: held) {
            let most = Limits.incrementKeysCount
            addition = try reader.addition(beyond: known, mostCount: most, order.sketchKey)
            if addition != nil { held.formUnion(known) }
            addition?.firstCountDay = CountKey.dayBefore(millis: parent?.madeMillis ?? 0)
        }
        if addition == nil { try beginFull() }
        try leaveRoom(for: addition)
        let allCount = try reader.marksCount()
        let marksCount = UInt64(addition?.marksCount ?? allCount)
        let proof = try Refilling(directory: path, collectsRegisters: false)
        var writer = try BackupWriter(
            order,
            marksCount: marksCount,
            after: addition == nil ? nil : parent,
            covering: held,
            proof
        )
        try hand(writer.headBytes)
        let ancestor: RepeatedRows? = addition == nil ? nil : parent.flatMap(rememberedRows)
        var repeated = RepeatedRows(isFull: addition == nil, nowMillis: Clock.wallMilliseconds())
        var chunk = BackupChunk()
        let (none, secret) = ([UInt8](), order.secret.bytes)
        chunk.add(BackupKind.secret, none.span, secret.span)
        for (name, bytes) in FunctionShelf(folder: order.directory + "/functions").copied() {
            guard repeated.needs(file: name, bytes, after: ancestor) else { continue }
            let key = Array(name.utf8)
            chunk.add(BackupKind.file, key.span, bytes.span)
            if chunk.isFull { try hand(writer.seal(chunk.take())) }
        }
        if let addition {
            try reader.forEachRow(of: addition) { table, key, value in
                guard repeated.needs(table, key, value, after: ancestor) else { return }
                chunk.add(table.rawValue, key.span, value.span)
                if chunk.isFull { try hand(writer.seal(chunk.take())) }
            }
        }
        let previous: RepeatedRows? = order.recent.newest
        for table in CopiedTable.allCases where addition == nil {
            var last: [UInt8] = []
            var isEnd = false
            while !isEnd {
                isEnd = try reader.forEachRow(of: table, after: last) { key, value in
                    chunk.add(table.rawValue, key, value)
                    repeated.remember(table, key, value, after: previous)
                    guard chunk.isFull else { return true }
                    last = chunk.lastKey
                    return false
                }
                if !isEnd { try hand(writer.seal(chunk.take())) }
            }
        }
        reader.reset()
        try hand(writer.seal(chunk.take()))
        let end = BackupEnd(
            wholeMillis: order.wholeMillis,
            marksCount: marksCount,
            digest: addition?.digest ?? digest
        )
        try hand(writer.finish(end, order.sketchKey))
        repeated.identity = writer.identity
        order.recent.add(repeated, after: ancestor)
    }

    /// Sends the next piece of the backup file to the node's event loop, after waiting until the
    /// client has taken the previous piece.
    private func handOver(_ bytes: [UInt8]) throws {
        room.wait()
        guard !isAbandoned.load(ordering: .acquiring) else { throw Abandoned() }
        guard post(self, .piece(bytes)) else { throw Abandoned() }
    }
}

/// Encrypts the chunks of a backup, and also restores each one into a temporary directory to verify
/// the backup.
private struct BackupWriter {
    let headBytes: [UInt8]
    let identity: [UInt8]
    private let cipher: FileCipher
    private var digest = FileDigest()
    private var nextNumber: UInt64 = 0
    private var proof: Refilling

    init(
        _ order: BackupOrder,
        marksCount: UInt64,
        after parent: BackupHead?,
        covering held: HeldSet,
        _ proof: Refilling
    ) throws {
        let coverage = BackupCoverage(held, intervalsCount: Limits.backupHeldIntervalsCount)
        let key = FileCipher.randomKey()
        let inherited: UInt64? = parent.flatMap { order.seal.open($0.witness)?.purges }
        let head = BackupHead(
            clusterID: order.clusterID,
            madeMillis: Clock.wallMilliseconds(),
            wholeMillis: order.wholeMillis,
            marksCount: marksCount,
            parent: parent.map { .init(identity: $0.identity, madeMillis: $0.madeMillis) },
            witness: order.seal.seal(
                order.testimony,
                held: order.isDamaged ? nil : coverage,
                lock: order.lock.publicKey,
                purges: inherited ?? order.finishedPurges
            ),
            sealedKey: try order.lock.seal(key),
            history: order.history
        )
        headBytes = head.encoded
        identity = head.identity
        cipher = FileCipher(fileKey: key, head: headBytes)
        digest.update(headBytes)
        self.proof = proof
    }

    mutating func seal(_ plain: [UInt8], isLast: Bool = false) throws -> [UInt8] {
        let number = nextNumber
        nextNumber += 1
        let chunk = SealedChunk(
            number: number,
            isLast: isLast,
            bytes: cipher.seal(plain, number: number, isLast: isLast)
        )
        try proof.take(cipher.open(chunk.bytes, number: number, isLast: isLast))
        let framed = chunk.framed
        digest.update(framed)
        return framed
    }

    /// Checks that the test restore has the record count and digest in `end`, and returns the
    /// backup file's last chunk and checksum.
    mutating func finish(_ end: BackupEnd, _ key: SketchKey) throws -> [UInt8] {
        let count = try proof.refill.finish(key, expecting: end.digest)
        guard UInt64(count) == end.marksCount else { throw BackupFault.damaged }
        var chunk = BackupChunk()
        let (none, value) = ([UInt8](), end.encoded)
        chunk.add(BackupKind.end, none.span, value.span)
        let last = try seal(chunk.take(), isLast: true)
        return last + digest.bytes
    }
}
