// `quell backup`: one file with all that a cluster needs to begin again.
//
//     node ──pieces──► NAME.part ──synced, read back, digest compared──► NAME
//
// The node has restored the backup once, into a directory of its own, before it gives the last
// piece. What is compared here is the file: what lies on this disk, and not what was sent.

import ArgumentParser
import Client
import Foundation
import Glibc
import Node

struct Backup: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Write a backup of the whole cluster, or check one.",
        discussion: """
            One node gives the copy while it serves, and restores it once to prove it. The file is \
            sealed for the recovery key of `quell init`: without that nobody reads it. Exit code \
            0: everything that was acknowledged before the command is in it. 2: it is whole only \
            up to an earlier moment, since the node has no majority. 1: a checked file is \
            damaged, or one that it adds to is missing.

            EXAMPLE
              quell backup --to /mnt/backups --keep 14
              quell backup --to /mnt/backups --increment
              quell backup --to - | ssh vault 'cat > quell.qbk'
              quell backup --check /mnt/backups
            """
    )

    @Option(name: .long, help: "A file; a directory, for a file named by the time; - for output.")
    var to: String?
    @Flag(name: .long, help: "Write only what came since the last backup in that directory.")
    var increment = false
    @Option(name: .long, help: "Write only what came since this backup; its first 64 KiB will do.")
    var after: String?
    @Option(name: .long, help: "Keep so many full backups in that directory, and their increments.")
    var keep: Int?
    @Option(name: .long, help: "Read a backup, or a directory of them; needs no key and no node.")
    var check: String?
    @OptionGroup var target: Target

    func validate() throws {
        guard (to == nil) != (check == nil) else {
            throw ValidationError("Pass --to FILE, DIR or -, or --check FILE.")
        }
        guard keep.map({ $0 > 0 }) ?? true else {
            throw ValidationError("--keep takes a number from 1.")
        }
        guard !increment || to.map(BackupFolder.isFolder) ?? false else {
            throw ValidationError("--increment belongs to a directory that exists; or use --after.")
        }
        guard keep == nil || to.map(BackupFolder.isFolder) ?? false else {
            throw ValidationError("--keep belongs to a directory that exists.")
        }
    }

    func run() throws {
        if let check { return try BackupCheck(path: check).run() }
        guard let to else { return }
        let made = to == "-" ? try write(to: .standardOutput) : try write(toFileAt: to)
        if increment || after != nil, made.head.parent == nil {
            note("quell: this is a full backup: there is none to add to, or too much came since")
        }
        guard made.isWhole else {
            note(
                "quell: the node has no majority: opt-outs from \(made.head.wholeText) on may "
                    + "be missing in this backup" + (keep == nil ? "" : "; none was removed")
            )
            finish(.unknown)
        }
    }

    /// The head of the backup before this one; nil for none.
    private func last() throws -> BackupHead? {
        if let after {
            do throws(BackupFault) { return try BackupFile(after).head } catch {
                throw Failure(.configuration, "\(after) \(error)")
            }
        }
        guard let to, BackupFolder.isFolder(to) else { return nil }
        return BackupChains(try BackupFolder.backups(in: to, of: nil).found).newestWhole?.head
    }

    private func write(toFileAt path: String) throws -> (head: BackupHead, isWhole: Bool) {
        let isFolder = BackupFolder.isFolder(path)
        let beside = isFolder ? "\(path)/quell.qbk.part" : path + ".part"
        guard
            FileManager.default.createFile(
                atPath: beside,
                contents: nil,
                attributes: [.posixPermissions: 0o600]
            ), let file = FileHandle(forWritingAtPath: beside)
        else { throw Failure(.configuration, "\(beside): cannot be written; check the directory") }
        let head: BackupHead
        let isWhole: Bool
        do {
            isWhole = try write(to: file).isWhole
            try file.synchronize()
            // From the disk, and not from memory.
            _ = posix_fadvise(file.fileDescriptor, 0, 0, POSIX_FADV_DONTNEED)
            try file.close()
            head = try BackupFile.check(beside)
        } catch {
            unsafe unlink(beside)
            if let fault = error as? BackupFault {
                throw Failure(.internal, "what was written to \(path) \(fault)")
            }
            throw error
        }
        let name = isFolder ? "\(path)/\(BackupFolder.name(of: head))" : path
        guard unsafe rename(beside, name) == 0 else {
            unsafe unlink(beside)
            throw Failure(.configuration, "\(name): cannot be written; check the directory")
        }
        try Files.keepNames(of: name)
        print(head.line(name))
        if isFolder, isWhole, let keep {
            let (found, strange) = try BackupFolder.backups(in: path, of: head.clusterID)
            for (path, fault) in strange { note("quell: \(path) \(fault); it stays") }
            for old in BackupChains(found).expired(keeping: keep) {
                guard unsafe unlink(old) == 0 else {
                    throw Failure(.configuration, "\(old): cannot be removed; remove it by hand")
                }
                print("removed \(old)")
            }
        }
        return (head, isWhole)
    }

    /// Takes the pieces of a backup from the first node that makes one.
    private func write(to file: FileHandle) throws -> (head: BackupHead, isWhole: Bool) {
        let doors = try target.adminDoors()
        var limits = ClientLimits()
        limits.answerMillis = 600_000  // the last piece waits until the backup was restored once
        limits.answerBytes = 64 << 20
        let (before, adds) = (try last()?.hex, increment || after != nil)
        var refusal: Failure?
        for address in doors.ordered {
            let client: QuellClient
            let backup: BegunBackup
            do throws(ClientError) {
                client = try QuellClient(address: address, key: doors.key, limits: limits)
                backup = try client.beginBackup(after: before, isIncrement: adds)
            } catch {
                refusal = Failure(error)
                continue
            }
            return (try write(backup, from: client, to: file), backup.isWhole)
        }
        throw refusal ?? Failure(.configuration, "no node is named")
    }

    private func write(
        _ backup: BegunBackup,
        from client: QuellClient,
        to file: FileHandle
    ) throws -> BackupHead {
        var head: BackupHead?
        var (number, count) = (0, 0)
        // For a person alone: a timer's mail wants the one line at the end.
        let isWatched = isatty(STDERR_FILENO) == 1
        defer { if isWatched { FileHandle.standardError.write(Data("\r\u{1B}[K".utf8)) } }
        while true {
            let bytes: [UInt8]
            do throws(ClientError) { bytes = try client.piece(number, of: backup) } catch {
                let why = Failure(error)
                throw Failure(why.code, "\(why); what was written is no backup, so begin again")
            }
            if bytes.isEmpty { break }
            if head == nil { head = try BackupHead(whole: bytes) }
            do { try file.write(contentsOf: Data(bytes)) } catch {
                throw Failure(.configuration, "the backup cannot be written: \(error)")
            }
            number += 1
            count += bytes.count
            guard isWatched, let head else { continue }
            let line = "\r\(head.marksCount) marks: \(count >> 20) MiB written"
            FileHandle.standardError.write(Data(line.utf8))
        }
        guard let head else { throw Failure(.internal, "the node gave an empty backup") }
        return head
    }
}
