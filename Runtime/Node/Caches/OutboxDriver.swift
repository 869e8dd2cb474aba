// Keeps a cache node's outbox on disk.
//
// The state machine (Cluster/Caches/Outbox.swift) has the entries in memory. This driver notes
// which of them differ from the file, and commits the differences in batches on another thread.
// What cannot be committed, as on a full disk, stays noted and is tried again.

import Cluster
import EventLoop
import Foundation
import NodeCatalog
import NodeConfig
import NodeShared
import Storage
import Suppression
import Synchronization

/// The file, which only its own queue touches.
private final class OutboxDisk: Sendable {
    let queue: DispatchQueue = DispatchQueue(label: "outbox")
    /// The result of the last batch, until the node loop takes it.
    let outcome: Mutex<Result<Void, StorageError>?> = Mutex(nil)
    private let directory: String
    private let file: Mutex<OutboxFile?> = Mutex(nil)

    init(directory: String) { self.directory = directory }

    /// Commits a batch, or deletes the file if there is none.
    func commit(_ batch: [(key: [UInt8], value: [UInt8]?)]?, cluster: [UInt8]) {
        var result: Result<Void, StorageError> = .success(())
        do throws(StorageError) {
            if let batch {
                let open: OutboxFile
                if let known = file.withLock({ $0 }) {
                    open = known
                } else {
                    open = try OutboxFile(directory: directory)
                    file.withLock { $0 = open }
                }
                try open.write(batch, cluster: cluster)
            } else {
                file.withLock { $0 = nil }
                try OutboxFile.remove(from: directory)
            }
        } catch { result = .failure(error) }
        outcome.withLock { [result] in $0 = result }
    }
}

/// The node loop's side of `outbox.mdb`.
final class OutboxDriver {
    private static let setAsidePrefix: String = OutboxFile.name + ".set-aside-"

    private unowned let node: NodeLoop
    private let disk: OutboxDisk
    /// What the file contained at startup, until the node knows its cluster.
    private var found: (contents: OutboxFile.Contents, writes: [HandedWrite])?
    /// The IDs that the file may have.
    private var stored: Set<Recipient> = []
    /// The IDs whose entry differs from the file.
    private var changed: Set<Recipient> = []
    /// The IDs of entries whose outcome the state machine has not heard yet.
    private var unreported: Set<Recipient> = []
    /// The batch that is being committed, and those of its IDs that the file lacked.
    private var batch: (ids: Set<Recipient>, added: Set<Recipient>, deadline: Deadline)?
    private var hasFile: Bool
    /// The last commit's error and time, if it failed.
    private(set) var failure: (error: StorageError, nanos: UInt64)?
    private var setAsideNames: [String]

    /// Reads the file that an earlier run has left.
    init(on node: NodeLoop) throws(StorageError) {
        self.node = node
        let directory: String = node.config.dataDirectory
        disk = OutboxDisk(directory: directory)
        let names: [String] =
            (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
        setAsideNames = names.filter { $0.hasPrefix(OutboxDriver.setAsidePrefix) }.sorted()
        let contents: OutboxFile.Contents? = try OutboxFile.read(in: directory)
        hasFile = contents != nil
        guard var contents else { return }
        var writes: [HandedWrite] = []
        for bytes in contents.writes {
            var cursor: ByteCursor = ByteCursor()
            do { writes.append(try HandedWrite(bytes.span, at: &cursor)) } catch {
                contents.isDamaged = true
            }
        }
        contents.writes = []
        found = (contents, writes)
        node.log.notice("the outbox has opt-outs to resend", ["outbox.count": "\(writes.count)"])
    }

    /// Refuses the start of a full node, which would never send a former cache node's opt-outs.
    static func requireEmpty(in directory: String) throws {
        guard let contents: OutboxFile.Contents = try OutboxFile.read(in: directory),
            !contents.writes.isEmpty || contents.isDamaged
        else { return }
        throw NodeFailure.configuration(
            "\(directory)/\(OutboxFile.name) has opt-outs that only a cache node can send; move "
                + "the file into the data directory of a new cache node, or of a stopped one that "
                + "has none, and start that node. If this node has never run as a replica or "
                + "voter, you can instead run it with `storage_mode: cache` until "
                + "quell_cache_outbox_entries is 0"
        )
    }

    /// The entries from the disk that the state machine does not have yet.
    var unloaded: [HandedWrite] { found?.writes ?? [] }

    /// Whether a new entry would reach the disk.
    var canCommit: Bool {
        let isHung: Bool =
            batch?.deadline.hasPassed(at: node.now().running) ?? false
        return node.catalog.clusterID != 0 && failure == nil && found == nil && !isHung
    }

    /// The path of a file that was set aside and that no operator has deleted yet.
    var setAsidePath: String? {
        setAsideNames.lazy.map { self.node.config.dataDirectory + "/" + $0 }
            .first { FileManager.default.fileExists(atPath: $0) }
    }

    private var cluster: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(bigEndian: node.catalog.clusterID)
        return bytes
    }

    /// Returns the entries from the disk, once, as soon as they are known to be this cluster's.
    func load() -> [HandedWrite] {
        guard node.catalog.clusterID != 0, let (contents, writes) = found else { return [] }
        found = nil
        let isOwn: Bool = contents.cluster == cluster || writes.isEmpty
        if isOwn, !contents.isDamaged {
            stored = Set(writes.map(\.id))
            return writes
        }
        let name: String = OutboxDriver.setAsidePrefix + "\(node.now().wallMillis)"
        do throws(StorageError) {
            try OutboxFile.remove(from: node.config.dataDirectory, to: name)
        } catch {
            node.end(.failed("\(OutboxFile.name) cannot be set aside: \(error)"))
            return []
        }
        node.log.warning(
            "the outbox was set aside",
            [
                "cause": contents.isDamaged ? "it is damaged" : "it is another cluster's",
                "file": name,
            ]
        )
        setAsideNames.append(name)
        hasFile = false
        changed = isOwn ? Set(writes.map(\.id)) : []
        return isOwn ? writes : []
    }

    /// Notes an entry that is new or has changed.
    func keep(_ id: Recipient) {
        changed.insert(id)
        unreported.insert(id)
    }

    /// Notes an entry that is gone.
    func forget(_ id: Recipient) {
        unreported.remove(id)
        if stored.contains(id) { changed.insert(id) } else { changed.remove(id) }
    }

    /// The event that reports a finished batch, or entries that no batch will commit soon.
    func takeOutcome(now: UInt64) -> CacheEvent? {
        if let done = batch, let result = disk.outcome.withLock({ $0.take() }) {
            batch = nil
            guard case .failure(let error) = result else {
                failure = nil
                return .stored(done.ids, isCommitted: true)
            }
            if failure == nil { node.log.warning("the outbox is kept in memory only", error) }
            failure = (error, now)
            changed.formUnion(done.ids)
            stored.subtract(done.added)
            hasFile = true
            return .stored(done.ids, isCommitted: false)
        }
        guard !unreported.isEmpty, !canCommit else { return nil }
        defer { unreported = [] }
        return .stored(unreported, isCommitted: false)
    }

    /// Starts the next batch, unless one is under way.
    func commit(_ outbox: Outbox, now: UInt64) {
        guard batch == nil, found == nil, outbox.count == 0 ? hasFile : !changed.isEmpty,
            node.catalog.clusterID != 0,
            now >= failure.map({ $0.nanos + Limits.diskTrialNanos }) ?? 0
        else { return }
        let added: Set<Recipient> = changed.subtracting(stored)
        var changes: [(key: [UInt8], value: [UInt8]?)] = []
        for id in changed {
            var (key, value): ([UInt8], [UInt8]) = ([], [])
            key.append(bigEndian: id.high)
            key.append(bigEndian: id.low)
            outbox[id]?.encode(into: &value)
            changes.append((key, value.isEmpty ? nil : value))
            if value.isEmpty { stored.remove(id) } else { stored.insert(id) }
        }
        batch = (changed, added, Deadline(after: Limits.stalledDiskNanos, from: node.now().running))
        (changed, unreported, hasFile) = ([], [], outbox.count > 0)
        let work: [(key: [UInt8], value: [UInt8]?)]? = hasFile ? changes : nil
        disk.queue.async { [disk, cluster, mailbox = node.mailbox] in
            disk.commit(work, cluster: cluster)
            // The message only wakes the node loop; without room, the next tick finds the outcome.
            _ = mailbox.post(.outboxCommitted)
        }
    }

    /// Commits what is left before the node exits, unless the disk hangs.
    func close(_ outbox: Outbox) {
        for _ in 0..<2 {
            let done: DispatchSemaphore = DispatchSemaphore(value: 0)
            commit(outbox, now: .max)
            disk.queue.async { done.signal() }
            guard done.wait(timeout: .now() + .milliseconds(Limits.outboxEndMillis)) == .success
            else { break }
            _ = takeOutcome(now: 0)
        }
        let count: Int = outbox.count + unloaded.count
        guard count > 0 else { return }
        let isOnDisk: Bool = batch == nil && changed.isEmpty
        node.log.warning(
            isOnDisk
                ? "the outbox still has opt-outs; start this node again with the same directory"
                : "opt-outs are lost, because the outbox is not on disk",
            ["outbox.count": "\(count)"]
        )
    }
}
