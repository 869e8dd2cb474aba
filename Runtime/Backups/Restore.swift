// `quell restore`: merges backups and surviving data directories into the data directory of a
// restored cluster's first node.
//
// The restore keeps the records, evidence, tenants, API keys and functions. It also keeps the
// cluster secret, so that links, hashing keys and function secrets still work. It replaces the node
// ID, the cluster key and the first admin key, and makes this node the only voter. No check returns
// `allow` until an operator accepts the restore (Era.swift).
//
// The new cluster key keeps out the old cluster's nodes, such as an evicted machine, a practice
// copy or a voter that was believed lost. A new admin key signs every setting again, because the
// old one may be lost or stolen. The settings get a higher version number (generation), so that no
// earlier setting can win over them.

import Cluster
import EventLoop
import Foundation
import FunctionHost
import NodeCatalog
import NodeConfig
import Storage
import Suppression
public import Token
import Wire

/// The sources of a restore, and the identity and keys of the restored node.
public struct RestoreOrder: Sendable {
    /// Backup files, directories of backups, and data directories of stopped nodes; all are merged.
    public let sources: [String]
    /// The new data directory, which must be empty or not exist.
    public let directory: String
    /// The key that decrypts the backups; nil if no source is a backup.
    public let recoveryKey: RecoveryKey?
    /// The cluster key of the old data directories; nil if all sources are backups.
    public let oldClusterKey: ClusterKeyFile?
    /// The new cluster key.
    public let clusterKey: ClusterKey
    /// The new admin key, which signs every setting.
    public let adminKey: AdminKey
    /// The name of the restored node, which becomes the cluster's only voter.
    public let name: String
    /// The node's zone.
    public let zone: String
    /// Whether to revoke the backup's admin keys permanently.
    public let endsAdminKeys: Bool
    /// Backups made after this time are left out.
    let untilMillis: UInt64?
    /// The history to restore; nil for the newest, unless it has a rival.
    let history: BackupHistory?

    /// Collects the parameters of a restore; `run` performs it.
    public init(
        sources: [String],
        directory: String,
        recoveryKey: RecoveryKey?,
        oldClusterKey: ClusterKeyFile?,
        clusterKey: ClusterKey,
        adminKey: AdminKey,
        name: String,
        zone: String,
        endsAdminKeys: Bool,
        untilMillis: UInt64? = nil,
        history: BackupHistory? = nil
    ) {
        self.sources = sources
        self.directory = directory
        self.recoveryKey = recoveryKey
        self.oldClusterKey = oldClusterKey
        self.clusterKey = clusterKey
        self.adminKey = adminKey
        self.name = name
        self.zone = zone
        self.endsAdminKeys = endsAdminKeys
        self.untilMillis = untilMillis
        self.history = history
    }
}

/// Why nothing was restored.
public struct RestoreFailure: Error, CustomStringConvertible {
    /// Whether the cause is a bad or missing backup.
    public let isOfBackup: Bool
    /// A message with the cause and what to do.
    public let description: String
}

/// The result of a restore.
public struct Restored: Sendable {
    /// The number of suppression records in the new directory.
    public let marksCount: Int
    /// The time from which opt-outs may be missing, as text for messages.
    public let wholeText: String
    /// Messages about missing, skipped and damaged sources.
    public internal(set) var remarks: [String] = []
    /// False if a backup was missing or unreadable, or a data directory was damaged.
    public internal(set) var isComplete: Bool = true
}

extension RestoreOrder {
    /// Parses the RFC 3339 time of `--until`; a time without a fraction means the end of that
    /// second.
    package static func untilMillis(_ text: String) -> UInt64? {
        Timestamp.parse(text).map { text.contains(".") ? $0 : $0 + 999 }
    }

    /// Restores the sources into the directory.
    ///
    /// - Throws: a `RestoreFailure`, after deleting the files that it has written.
    public func run() throws(RestoreFailure) -> Restored {
        let found = try RestoreSources(sources, until: untilMillis, history: history) {
            opened($0.sealedKey) != nil
        }
        var at = ""
        var isBegun = false
        do {
            var filling = try Refilling(directory: directory, collectsRegisters: true)
            isBegun = true
            filling.history = found.history
            var wholeMillis = found.backups.wholeMillis
            for link in found.backups.links {
                at = link.path
                try read(link.path, into: &filling)
            }
            var damaged: [String] = []
            var losses: [String] = []
            for path in found.directories {
                at = path
                let copied: OldDirectory.Copied = try copy(path, into: &filling)
                if copied.wholeMillis == nil { damaged.append(path) }
                losses += copied.losses.map { "\(path): \($0)" }
                wholeMillis = max(wholeMillis, copied.wholeMillis ?? 0)
            }
            // A backup's digest covers only its own records, so it cannot verify the result of
            // merging several sources. In that case, `goOn` discards the digest.
            if found.backups.links.count + found.directories.count > 1 { filling.goOn() }
            var restored = try self.found(&filling, wholeMillis: wholeMillis)
            restored.remarks = found.remarks + restored.remarks
            restored.remarks += damaged.map {
                "\($0) is damaged; its records and settings may be incomplete or outdated"
            }
            restored.remarks += losses
            restored.isComplete = found.isComplete && damaged.isEmpty
            return restored
        } catch {
            if isBegun { forget() }
            throw RestoreFailure(error, at)
        }
    }

    /// Merges a backup.
    private func read(_ path: String, into filling: inout Refilling) throws {
        var file = try BackupFile(path)
        guard let key = opened(file.head.sealedKey) else { throw BackupFault.otherKey }
        let cipher = FileCipher(fileKey: key, head: file.headBytes)
        filling.goOn()
        while let chunk = try file.next() {
            try filling.take(cipher.open(chunk.bytes, number: chunk.number, isLast: chunk.isLast))
        }
        guard filling.end != nil else { throw BackupFault.damaged }
    }

    private func copy(_ path: String, into filling: inout Refilling) throws -> OldDirectory.Copied {
        guard let oldClusterKey else {
            throw StorageError.unsupported("\(path) needs the cluster key that its node had")
        }
        return try OldDirectory(path: path, clusterKey: oldClusterKey)
            .copy(into: &filling, scratch: directory + "/salvage-\(filling.refill.nodeID.raw)")
    }

    private func opened(_ sealed: [UInt8]) -> [UInt8]? {
        do { return try recoveryKey?.open(sealed) } catch { return nil }
    }

    /// Writes the restored cluster's settings and functions, and completes the directory.
    private func found(_ filling: inout Refilling, wholeMillis: UInt64) throws -> Restored {
        guard let secret = filling.secret, let key = SketchKey(bytes: secret.derivedKey("sketch-1"))
        else { throw BackupFault.damaged }
        let own = Origin(node: filling.refill.nodeID, epoch: filling.refill.epoch)
        let old = filling.registers.values.sorted { $0.name.lexicographicallyPrecedes($1.name) }
        let inherited: Inheritance = Inheritance(old)
        let registers = try registers(
            after: old,
            inherited,
            secret: secret,
            own: own,
            wholeMillis: wholeMillis
        )
        for (at, register) in registers.enumerated() {
            let dot = Dot(origin: own, sequence: UInt64(at) + 1)
            try filling.refill.put(register, as: dot)
            // The whole restore gets a single audit log entry, which is attached to the first
            // setting that it writes.
            guard at == 0 else { continue }
            try filling.refill.putAct(register, as: dot, atMillis: Clock.wallMilliseconds())
        }
        try filling.refill.hold(through: UInt64(registers.count))
        try FunctionShelf(folder: directory + "/functions").fill(filling.files)
        let digest = filling.end?.digest
        let count = try filling.refill.finish(key, expecting: digest, recounts: true)
        return Restored(
            marksCount: count,
            wholeText: wholeMillis > 0 ? Timestamp.text(millis: wholeMillis) : "an unknown moment",
            remarks: inherited.sites.map {
                "the site \($0) needs a new key: run `quell site-key add`, and replace the key "
                    + "file on its nodes without restarting them"
            }
        )
    }

    private func registers(
        after stored: [Register],
        _ inherited: Inheritance,
        secret: ClusterSecret,
        own: Origin,
        wholeMillis: UInt64
    ) throws -> [Register] {
        let old = inherited.settings
        let admins = endsAdminKeys ? [] : inherited.admins
        let known = Eras(old).known
        let nowMillis: UInt64 = Clock.wallMilliseconds()
        guard let era = Era(after: known, nowMillis: nowMillis) else {
            throw StorageError.unsupported("the clock is wrong: set it, and restore again")
        }
        let slot = VoterSlot(name: name, node: own.node, lowestEpoch: own.epoch, zone: zone)
        // Label the new admin key with the restore's number, to tell it apart from the cluster's
        // original admin key, which is labelled `first`.
        let label = "restore-\(era.number)"
        let founding: UInt64 = BackupHistory.generation(opening: era, nowMillis: nowMillis)
        var first: [(Setting, UInt64)] = [
            (.era(era, wholeMillis: wholeMillis), era.base + 1),
            (.clusterSecret(sealed: clusterKey.seal(secret), admins: admins), founding),
            (.admin(publicKey: adminKey.publicKey, hash: adminKey.hash, name: label), era.base + 1),
            (.format(UInt16(Version.disk)), era.base + 1),
            (.voters(VoterSet(generation: 1, slots: [slot])), 1),
        ]
        if let key = inherited.recoveryKey {
            first.append((.recovery(after: adminKey.publicKey, key: key), era.base + 1))
        }
        var registers = first.map { setting, generation in
            adminKey.signed(
                name: setting.registerName,
                generation: generation,
                final: false,
                value: setting.value
            )
        }
        let names = Set(registers.map(\.name))
        for register in old where !names.contains(register.name) {
            // A purge order is valid only without a signature.
            if PurgeOrders.tenant(orderedBy: register.name) != nil {
                registers.append(register)
                continue
            }
            // A function's setting keeps its version number (generation). A new number would exceed
            // 2^32, and voters may write an automatic rollback only below that limit.
            let isOfVoters = register.name.starts(with: Array("function/".utf8))
            // The setting that records the undo of an import also keeps its generation, which holds
            // a timestamp.
            let isKept: Bool = isOfVoters || register.name.starts(with: UndoFence.namePrefix)
            registers.append(
                adminKey.signed(
                    name: register.name,
                    generation: isKept ? register.generation : era.base,
                    final: register.final,
                    value: register.value
                )
            )
        }
        // Store an empty placeholder for each setting that the restore drops. The restored index of
        // write IDs still refers to that setting, so a joining node will request it.
        let written = Set(registers.map(\.name))
        return registers + stored.filter { !written.contains($0.name) }.map(\.emptied)
    }

    /// Deletes the files that this restore has created, and no others.
    private func forget() {
        let names = [
            "state.mdb", "state.mdb-lock", "log.mdb", "log.mdb-lock", "owner.lock", "functions",
        ]
        for name in names {
            // If a file cannot be deleted, it stays, and opening the directory reports the problem.
            do { try BackupRun.remove(directory + "/" + name) } catch { return }
        }
    }
}

extension RestoreFailure {
    /// Refuses a source that belongs to another history than the one being restored.
    init(_ path: String, of own: BackupHistory, insteadOf chosen: BackupHistory) {
        self.init(
            isOfBackup: false,
            description: "\(path) belongs to the history \(own.name), not to \(chosen.name), and "
                + "one of the two may be a drill. Name only sources of the real cluster, and "
                + "choose its history with --history \(own.name) or --history \(chosen.name)"
        )
    }

    init(_ error: some Error, _ path: String) {
        switch error {
        case let failure as RestoreFailure: self = failure
        case let fault as BackupFault:
            self.init(isOfBackup: true, description: "\(path): \(fault)")
        case is TokenError, is DecodeError:
            self.init(isOfBackup: true, description: "\(path): \(BackupFault.damaged)")
        default: self.init(isOfBackup: false, description: "\(error)")
        }
    }
}
