// Classifies and verifies the arguments of `quell restore`, before anything is written.
//
//     a file                      a full or incremental backup
//     a directory with state.mdb  a node's data directory
//     any other directory         a directory of backups, of which the most complete chain and
//                                 all later files are used
//
// All sources must belong to one history (BackupHistories.swift). With `--until`, backups made
// after that time are excluded before the most complete chain is chosen.

import Foundation
import Wire

/// The sources of one restore.
struct RestoreSources {
    /// A backup file or a directory of backups, and the backups in it.
    private typealias Source = (path: String, found: [BackupChains.Link])

    /// The history to restore; nil if only the data directories can tell.
    let history: BackupHistory?
    /// The backups, whose checksums have been verified.
    let backups: BackupChains
    /// Data directories.
    let directories: [String]
    /// Messages for the operator about missing and skipped backups.
    let remarks: [String]
    /// False if a backup is known to be missing, or was skipped because it cannot be read.
    let isComplete: Bool

    /// Verifies all backups; `opens` says whether the recovery key can decrypt a given one.
    init(
        _ paths: [String],
        until: UInt64?,
        history named: BackupHistory?,
        opens: (BackupHead) -> Bool
    ) throws(RestoreFailure) {
        var cutoff = Cutoff(millis: until ?? .max)
        var directories: [String] = []
        var sources: [Source] = []
        var skipped: [BackupFolder.Strange] = []
        for path in paths {
            if !BackupFolder.isFolder(path) {
                let head: BackupHead
                do { head = try BackupFile(path).head } catch { throw RestoreFailure(error, path) }
                sources.append((path, [(path, head)]))
            } else if FileManager.default.fileExists(atPath: path + "/state.mdb") {
                guard until == nil else {
                    throw RestoreFailure(
                        isOfBackup: false,
                        description: "\(path) is a data directory; --until works only with backups"
                    )
                }
                directories.append(path)
            } else {
                sources.append((path, try RestoreSources.backups(in: path, &skipped)))
            }
        }
        let histories: BackupHistories = BackupHistories(sources.flatMap(\.found))
        let chosen: BackupHistories.Group? = try RestoreSources.choose(named, histories, cutoff)
        let own: Set<String> = Set(chosen?.links.map(\.path) ?? [])
        var files: [String] = []
        for (path, found) in sources {
            let admitted = found.filter { own.contains($0.path) && cutoff.admits($0.head) }
            files += BackupChains(admitted).latest.links.map(\.path)
            // Without --history, no source is left out as a whole, unless --until excludes it.
            if named == nil, let chosen, !found.contains(where: { own.contains($0.path) }),
                let other = found.first(where: { $0.head.madeMillis <= cutoff.millis })
            {
                throw RestoreFailure(path, of: other.head.history, insteadOf: chosen.history)
            }
        }
        var links: [BackupChains.Link] = []
        for path in files {
            do throws(BackupFault) {
                let head = try BackupFile.check(path)
                guard opens(head) else { throw .otherKey }
                links.append((path, head))
            } catch { throw RestoreFailure(error, path) }
        }
        let chains = BackupChains(links)
        if links.isEmpty, let first: UInt64 = cutoff.later.map(\.madeMillis).min() {
            throw RestoreFailure(
                isOfBackup: false,
                description:
                    "--until: the oldest backup was made at \(Timestamp.text(millis: first))"
                    + "; choose a later time"
            )
        }
        guard chains.newestFull != nil || !directories.isEmpty else {
            let why = chains.holes.first ?? "there is no backup"
            throw RestoreFailure(
                isOfBackup: true,
                description: "\(why); name a full backup as well"
            )
        }
        backups = chains
        self.directories = directories
        history = chosen?.history ?? named
        var choice: [String] = []
        if named == nil, let chosen, histories.groups.count > 1 {
            choice = [
                "restoring only the history \(chosen.history.name). If that was a drill, restore "
                    + "again with another:" + histories.listing
            ]
        }
        let missing: [String] = cutoff.missing(after: chains)
        remarks =
            choice + skipped.map { "\($0.path) \($0.fault)" } + chains.holes + missing
            + cutoff.remarks(about: chains)
        isComplete =
            !chains.hasOpenGap && missing.isEmpty && skipped.allSatisfy { $0.fault == .future }
    }

    /// Returns the history to restore and its backups; nil if no source is a backup.
    private static func choose(
        _ named: BackupHistory?,
        _ histories: BackupHistories,
        _ cutoff: Cutoff
    ) throws(RestoreFailure) -> BackupHistories.Group? {
        guard let oldest: BackupHistories.Group = histories.groups.first else { return nil }
        let why: String
        if let named {
            if let group: BackupHistories.Group = histories.group(of: named) { return group }
            why = "no backup belongs to the history \(named.name). These histories have backups:"
        } else {
            // Backups after the cutoff count too, because they show that a history was still live.
            let newest: BackupHistories.Group = histories.newest(until: cutoff.millis) ?? oldest
            guard histories.hasRival(newest) else { return newest }
            why =
                "the backups come from clusters that ran at the same time, as production and a "
                + "restore drill do. Choose the real one:"
        }
        throw RestoreFailure(isOfBackup: false, description: why + histories.listing)
    }

    private static func backups(
        in folder: String,
        _ skipped: inout [BackupFolder.Strange]
    ) throws(RestoreFailure) -> [BackupChains.Link] {
        let all: (found: [BackupChains.Link], strange: [BackupFolder.Strange])
        do { all = try BackupFolder.backups(in: folder, of: nil) } catch {
            throw RestoreFailure(error, folder)
        }
        if all.found.isEmpty, let (path, fault) = all.strange.first {
            throw RestoreFailure(fault, path)
        }
        guard Set(all.found.map(\.head.clusterID)).count == 1 else {
            let why =
                all.found.isEmpty
                ? "holds no data and no backups: name a node's data directory, or backups"
                : "has backups of several clusters: name the files"
            throw RestoreFailure(isOfBackup: false, description: "\(folder) \(why)")
        }
        skipped += all.strange
        return all.found
    }
}

/// The time given to `quell restore --until`, and the backups that are excluded because they were
/// made after it.
private struct Cutoff {
    let millis: UInt64
    var later: [BackupHead] = []

    mutating func admits(_ head: BackupHead) -> Bool {
        if head.madeMillis > millis { later.append(head.withoutWitness) }
        return head.madeMillis <= millis
    }

    /// Returns a message for each backup that was made by the `--until` time but is missing.
    ///
    /// Such a backup is detected when a later, excluded backup names it as its parent.
    func missing(after chains: BackupChains) -> [String] {
        let newest: UInt64 = chains.links.last?.head.madeMillis ?? 0
        let times: [UInt64] = later.compactMap(\.parent?.madeMillis)
        return Set(times.filter { $0 > newest && $0 <= millis }).sorted().map {
            "the backup of \(Timestamp.text(millis: $0)) is missing"
        }
    }

    func remarks(about chains: BackupChains) -> [String] {
        guard !later.isEmpty, let last: BackupHead = chains.links.last?.head else { return [] }
        return [
            "--until: restoring the state of \(last.madeText); the opt-outs in later backups "
                + "(\(later.count)) are not restored"
        ]
    }
}
