// `quell backup`: one file with all that a cluster needs to begin again.
//
//     node ──pieces──► NAME.part ──synced, read back, digest compared──► NAME
//
// The node has restored the backup once, into a directory of its own, before it gives the last
// piece. What is compared here is the file: what lies on this disk, and not what was sent.

import ArgumentParser
import Backups
import Client
import CommandSupport
import Disk
import Foundation
import Glibc
import Node
import Wire

struct Backup: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Back up the cluster, or check existing backups.",
        discussion: """
            One node creates the backup while it keeps serving, and tests it with a trial restore. \
            The file is encrypted and can be read only with the recovery key from `quell init`.

            Exit code 0: the backup has every write that was acknowledged before the command \
            started. 1: --check found a damaged file, an increment whose parent is missing, or a \
            second live history, such as a drill's. 2: the node is damaged or cannot reach a \
            majority of voters, so opt-outs may be missing. Such a backup replaces no file; it is \
            written beside it, as FILE.incomplete.

            With --json, the result has path, whole_until (null if unknown), marks, increment, \
            complete (false with exit code 2) and removed. With --check, it has whole_until, \
            faults and backups. These are the intact files, each with path, whole_until, marks, \
            increment, and history if there are several.

            EXAMPLE
              quell backup --to /mnt/backups --keep 14
              quell backup --to /mnt/backups --increment
              quell backup --to - | ssh vault 'cat > quell.qbk'
              quell backup --check /mnt/backups
            """
    )

    @Option(
        name: .long,
        help: """
            Where to write: a file, a directory (the file is named by time), or - for standard \
            output.
            """
    )
    var to: String?
    @Flag(
        name: .long,
        help: "Write only the changes since the latest backup in the --to directory."
    )
    var increment = false
    @Option(
        name: .long,
        help: "Write only the changes since this backup file; its first 64 KiB are enough."
    )
    var after: String?
    @Option(
        name: .long,
        help: """
            Keep this many full backups and their increments in the --to directory; delete older \
            ones. Backups of another history are deleted after 30 days without a new one.
            """
    )
    var keep: Int?
    @Option(
        name: .long,
        help: "Verify a backup file or a directory of backups; needs no key and no node."
    )
    var check: String?
    @OptionGroup var target: Target
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func validate() throws {
        guard (to == nil) != (check == nil) else {
            throw ValidationError("Pass --to FILE, DIR or -, or --check FILE.")
        }
        guard !json || to != "-" else {
            throw ValidationError("--json and --to - both write to standard output; use only one.")
        }
        guard keep.map({ $0 > 0 }) ?? true else {
            throw ValidationError("--keep takes a number from 1.")
        }
        guard !increment || to.map(BackupFolder.isFolder) ?? false else {
            throw ValidationError(
                "--increment requires --to with an existing directory; otherwise use --after."
            )
        }
        guard keep == nil || to.map(BackupFolder.isFolder) ?? false else {
            throw ValidationError("--keep requires --to with an existing directory.")
        }
    }

    func run() throws {
        if let check { return try BackupCheck(path: check, isJSON: json).run() }
        guard let to else { return }
        let output: ([UInt8]) throws -> Void = {
            try FileHandle.standardOutput.write(contentsOf: Data($0))
        }
        let made = to == "-" ? try write(to: output) : try write(toFileAt: to)
        if increment || after != nil, made.head.parent == nil {
            note(
                "note: this is a full backup: there is no earlier backup, or too much has "
                    + "changed since"
            )
        }
        guard made.isWhole else {
            note(
                "quell: the node is damaged or cannot reach a majority of voters: opt-outs since "
                    + "\(made.head.wholeText) may be missing from this backup"
                    + (keep == nil ? "" : "; no old backup was removed")
            )
            finish(.unknown)
        }
    }

    /// The head of the backup before this one, if possible of the node's history; nil for none.
    private func last(of client: QuellClient) throws -> BackupHead? {
        if let after {
            do throws(BackupFault) { return try BackupFile(after).head } catch {
                throw Failure(.configuration, "\(after) \(error)")
            }
        }
        guard let to, BackupFolder.isFolder(to) else { return nil }
        var found: [BackupChains.Link] = try BackupFolder.backups(in: to, of: nil).found
        let histories: BackupHistories = BackupHistories(found)
        if histories.groups.count > 1, let name: String = try client.recovery().history,
            let own: BackupHistories.Group = BackupHistory(name: name).flatMap(histories.group)
        {
            found = own.links
        }
        return BackupChains(found).newestWhole?.head
    }

    private func write(toFileAt path: String) throws -> (head: BackupHead, isWhole: Bool) {
        let isFolder = BackupFolder.isFolder(path)
        // A missing directory is not created: it may be a volume that is not mounted.
        guard isFolder || !path.hasSuffix("/") && !path.hasSuffix("/.") else {
            throw Failure(.configuration, "\(path): no such directory; create or mount it first")
        }
        let draft: String = isFolder ? "\(path)/quell.qbk.part" : path + ".part"
        let lock: BackupLock? = BackupLock.acquire(draft: draft) {
            note("quell: waiting for another backup to \(path)")
        }
        guard let lock else {
            throw Failure(.passing, "another backup to \(path) is still running; try again later")
        }
        defer { lock.release() }
        let head: BackupHead
        let name: String
        var isWhole: Bool = false
        do {
            (head, name) = try BackupFile.store(
                draft: draft,
                name: { made in
                    if isFolder { return "\(path)/\(BackupFolder.name(of: made, in: path))" }
                    // The earlier backup may have opt-outs that an incomplete one lacks.
                    let exists: Bool = FileManager.default.fileExists(atPath: path)
                    return exists && !isWhole ? path + ".incomplete" : path
                },
                make: { hand in isWhole = try write(to: hand).isWhole }
            )
        } catch let fault as BackupFault {
            throw Failure(.internal, "what was written to \(path) \(fault)")
        } catch let error as DiskError {
            throw Failure(.configuration, "\(error); check the directory")
        }
        if !isFolder, name != path {
            note("quell: \(path) was not replaced, because the new backup is incomplete")
        } else if !isFolder, URL(filePath: path).pathExtension.isEmpty {
            note(
                "quell: \(path) is not a directory, so the backup is a file of that name, which "
                    + "the next backup replaces; create the directory to keep several"
            )
        }
        if !json { print(head.line(name, state: "was written")) }
        var removed: [String] = []
        // The backup exists, so report it even if an old one cannot be removed.
        defer {
            let rest: [(String, JSONValue)] = [
                ("complete", .bool(isWhole)), ("removed", .texts(removed)),
            ]
            if json { print(JSONValue(members: head.members(name) + rest).text) }
        }
        if isFolder, isWhole, let keep {
            let (found, strange) = try BackupFolder.backups(in: path, of: head.clusterID)
            for (path, fault) in strange { note("quell: \(path) \(fault); it was not removed") }
            for old in BackupHistories(found).expired(keeping: keep, after: head) {
                guard unsafe unlink(old) == 0 else {
                    throw Failure(.configuration, "\(old): cannot be removed; remove it by hand")
                }
                removed.append(old)
                if !json { print("removed \(old)") }
            }
        }
        return (head, isWhole)
    }

    /// Takes the pieces of a backup from the first node that makes one.
    private func write(
        to hand: ([UInt8]) throws -> Void
    ) throws -> (head: BackupHead, isWhole: Bool) {
        let doors = try target.adminDoors()
        var limits = ClientLimits()
        limits.answerMillis = 600_000  // the last piece waits until the backup was restored once
        limits.answerBytes = 64 << 20
        let adds: Bool = increment || after != nil
        var refusal: Failure?
        for address in doors.ordered {
            let client: QuellClient
            let backup: BegunBackup
            do {
                client = try QuellClient(address: address, key: doors.key, limits: limits)
                backup = try client.beginBackup(after: last(of: client)?.hex, isIncrement: adds)
            } catch let error as ClientError {
                refusal = Failure(error)
                continue
            }
            return (try write(backup, from: client, to: hand), backup.isWhole)
        }
        throw refusal ?? Failure(.configuration, "no node address is configured")
    }

    /// Requests a piece again, for up to 15 seconds, if its connection fails.
    private func piece(
        _ number: Int,
        of backup: BegunBackup,
        from client: QuellClient
    ) throws(ClientError) -> [UInt8] {
        var retries: Polling?
        while true {
            do { return try client.piece(number, of: backup) } catch {
                retries = retries ?? Polling(for: .seconds(15), every: .milliseconds(500))
                guard case .unreachable = error, retries?.next() != nil else { throw error }
            }
        }
    }

    private func write(
        _ backup: BegunBackup,
        from client: QuellClient,
        to hand: ([UInt8]) throws -> Void
    ) throws -> BackupHead {
        var head: BackupHead?
        var (number, count) = (0, 0)
        // For a person alone: a timer's mail wants the one line at the end.
        let isWatched = Terminal.showsNotes
        defer { if isWatched { FileHandle.standardError.write(Data("\r\u{1B}[K".utf8)) } }
        while true {
            let bytes: [UInt8]
            do throws(ClientError) { bytes = try piece(number, of: backup, from: client) } catch {
                let why = Failure(error)
                throw Failure(
                    why.code,
                    "\(why); the backup is incomplete, so run the command again"
                )
            }
            if bytes.isEmpty { break }
            if head == nil { head = try BackupHead(whole: bytes) }
            do { try hand(bytes) } catch {
                throw Failure(.configuration, "the backup cannot be written: \(error)")
            }
            number += 1
            count += bytes.count
            guard isWatched, let head else { continue }
            let line = "\r\(Terminal.count(head.marksCount, "record")): \(count >> 20) MiB written"
            FileHandle.standardError.write(Data(line.utf8))
        }
        guard let head else { throw Failure(.internal, "the node returned an empty backup") }
        return head
    }
}
