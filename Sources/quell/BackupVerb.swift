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
            up to an earlier moment, since the node has no majority. 1: a checked file is damaged.

            EXAMPLE
              quell backup --to /mnt/backups --keep 14
              quell backup --to - | ssh vault 'cat > quell.qbk'
              quell backup --check quell.qbk
            """
    )

    @Option(name: .long, help: "A file; a directory, for a file named by the time; - for output.")
    var to: String?
    @Option(name: .long, help: "Of a directory's backups of this cluster, keep only the newest.")
    var keep: Int?
    @Option(name: .long, help: "Read a backup and compare its digest; needs no key and no node.")
    var check: String?
    @OptionGroup var target: Target

    func validate() throws {
        guard (to == nil) != (check == nil) else {
            throw ValidationError("Pass --to FILE, DIR or -, or --check FILE.")
        }
        guard keep.map({ $0 > 0 }) ?? true else {
            throw ValidationError("--keep takes a number from 1.")
        }
        guard keep == nil || to.map(BackupFolder.isFolder) ?? false else {
            throw ValidationError("--keep belongs to a directory that exists.")
        }
    }

    func run() throws {
        if let check { return try say(check) }
        guard let to else { return }
        let made = to == "-" ? try write(to: .standardOutput) : try write(toFileAt: to)
        guard made.isWhole else {
            note(
                "quell: the node has no majority: opt-outs from \(made.head.wholeText) on may "
                    + "be missing in this backup"
            )
            finish(.unknown)
        }
    }

    private func say(_ path: String) throws {
        do throws(BackupFault) {
            let head = try BackupFile.check(path)
            print("\(path)\twhole until \(head.wholeText)\t\(head.marksCount) marks")
        } catch {
            throw Failure(error == .unreadable ? .configuration : .no, "\(path) \(error)")
        }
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
        print("\(name)\twhole until \(head.wholeText)\t\(head.marksCount) marks")
        if isFolder, let keep {
            let (found, strange) = try BackupFolder.backups(in: path, of: head.clusterID)
            for (path, fault) in strange { note("quell: \(path) \(fault); it stays") }
            for old in found.dropFirst(keep).map({ $0.path }) {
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
        var refusal: Failure?
        for address in doors.ordered {
            let client: QuellClient
            let backup: BegunBackup
            do throws(ClientError) {
                client = try QuellClient(address: address, key: doors.key, limits: limits)
                backup = try client.beginBackup()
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
        var number = 0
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
        }
        guard let head else { throw Failure(.internal, "the node gave an empty backup") }
        return head
    }
}
