// Classifies and verifies the arguments of `quell restore`, before anything is written.
//
//     a file                      a full or incremental backup
//     a directory with state.mdb  a node's data directory
//     any other directory         a directory of backups, of which the most complete chain and
//                                 all later files are used
//
// With `--until`, backups made after that time are excluded before the most complete chain is
// chosen.

import Foundation
import Wire

/// The sources of one restore.
struct RestoreSources {
    /// The backups, whose checksums have been verified.
    let backups: BackupChains
    /// Data directories.
    let directories: [String]
    /// Messages for the operator about missing and skipped backups.
    let remarks: [String]
    /// False if a backup is known to be missing, or was skipped because it cannot be read.
    let isComplete: Bool

    /// Verifies all backups; `opens` says whether the recovery key can decrypt a given one.
    init(_ paths: [String], until: UInt64?, opens: (BackupHead) -> Bool) throws(RestoreFailure) {
        var cutoff = Cutoff(millis: until ?? .max)
        var (files, directories) = ([String](), [String]())
        var skipped: [BackupFolder.Strange] = []
        for path in paths {
            if !BackupFolder.isFolder(path) {
                // Keep a file whose header cannot be read, so that the checksum pass below reports
                // the error.
                let head: BackupHead? = try? BackupFile(path).head
                if head.map({ cutoff.admits($0) }) ?? true { files.append(path) }
            } else if FileManager.default.fileExists(atPath: path + "/state.mdb") {
                guard until == nil else {
                    throw RestoreFailure(
                        isOfBackup: false,
                        description: "\(path) is a data directory; --until works only with backups"
                    )
                }
                directories.append(path)
            } else {
                files += try RestoreSources.latest(in: path, &cutoff, &skipped)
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
        let missing: [String] = cutoff.missing(after: chains)
        remarks =
            skipped.map { "\($0.path) \($0.fault)" } + chains.holes + missing
            + cutoff.remarks(about: chains)
        isComplete =
            !chains.hasOpenGap && missing.isEmpty && skipped.allSatisfy { $0.fault == .future }
    }

    private static func latest(
        in folder: String,
        _ cutoff: inout Cutoff,
        _ skipped: inout [BackupFolder.Strange]
    ) throws(RestoreFailure) -> [String] {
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
        return BackupChains(all.found.filter { cutoff.admits($0.head) }).latest.links.map(\.path)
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
