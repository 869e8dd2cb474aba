// `quell backup --check`: whether backups can be restored, as far as that shows without a key.
//
//     a file       it is read to its end; of an increment also those beside it that it adds to
//     a directory  all backups in it, and whether any adds to one that is not there;
//                  also whether a drill has written into it

import Backups
import CommandSupport
import Foundation
import Node
import Wire

struct BackupCheck {
    let path: String
    let isJSON: Bool

    func run() throws {
        var (links, faults) = try named()
        let clusters: [BackupHistories] = Dictionary(grouping: links, by: \.head.clusterID)
            .sorted { $0.key < $1.key }.map { BackupHistories($0.value) }
        // A file's history is shown only where there are several.
        var histories: [String: String] = [:]
        for group in clusters.filter({ $0.groups.count > 1 }).flatMap(\.groups) {
            for link in group.links { histories[link.path] = group.history.name }
        }
        links.removeAll { link in
            do throws(BackupFault) {
                let head = try BackupFile.check(link.path)
                let history: String? = histories[link.path].map {
                    Terminal.words(" (history \($0))", piped: "\thistory \($0)")
                }
                if !isJSON { print(head.line(link.path, state: "is intact") + (history ?? "")) }
                return false
            } catch {
                faults.append("\(link.path) \(error)")
                return true
            }
        }
        let chains = BackupChains(links)
        faults += chains.holes
        let rivals: [BackupHistories] = clusters.filter { $0.groups.last.map($0.hasRival) ?? false }
        faults += rivals.map {
            "a second live history, such as a drill's, has written backups here. Stop that cluster "
                + "and delete its files; until then, `quell restore` needs one of:" + $0.listing
        }
        if isJSON {
            let rows: [JSONValue] = links.map { (link: BackupChains.Link) -> JSONValue in
                let history: [(String, JSONValue)]? = histories[link.path].map {
                    [("history", .string($0))]
                }
                return JSONValue(members: link.head.members(link.path) + (history ?? []))
            }
            print(
                JSONValue(members: [
                    ("backups", .array(rows)), ("whole_until", .time(chains.wholeText)),
                    ("faults", .texts(faults)),
                ]).text
            )
        }
        guard let last = faults.popLast() else { return }
        for fault in faults { note("quell: \(fault)") }
        let rest: String =
            links.contains { $0.head.parent == nil }
            ? "; the other backups are complete until \(chains.wholeText)"
            : "; increments alone cannot be restored"
        throw Failure(.no, last + (links.isEmpty || !rivals.isEmpty ? "" : rest))
    }

    /// The files to read, the oldest first, and what is wrong already.
    private func named() throws -> ([BackupChains.Link], [String]) {
        if BackupFolder.isFolder(path) {
            let (found, strange) = try BackupFolder.backups(in: path, of: nil)
            let faults = strange.map { "\($0.path) \($0.fault)" }
            let isEmpty = found.isEmpty && strange.isEmpty
            return (BackupChains(found).links, isEmpty ? ["\(path) contains no backup"] : faults)
        }
        let head: BackupHead
        do throws(BackupFault) { head = try BackupFile(path).head } catch {
            throw Failure(error == .unreadable ? .configuration : .no, "\(path) \(error)")
        }
        guard head.parent != nil else { return ([(path, head)], []) }
        let folder = path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
        let beside = try BackupFolder.backups(in: folder.isEmpty ? "/" : folder, of: nil).found
        return (BackupChains(beside).chain(to: (path, head)).links, [])
    }
}

extension BackupHead {
    /// Twice the minute that a backup's guarantee leaves for differences between clocks.
    private static let usualLagMillis: UInt64 = 120_000

    /// The JSON fields that describe its file.
    func members(_ path: String) -> [(String, JSONValue)] {
        [
            ("path", .string(path)), ("whole_until", .time(wholeText)),
            ("marks", .count(marksCount)), ("increment", .bool(parent != nil)),
        ]
    }

    /// What is printed of its file; only a terminal shows `state`.
    func line(_ path: String, state: String) -> String {
        let isFull: Bool = parent == nil
        let records: String = Terminal.count(marksCount, isFull ? "record" : "changed record")
        let lag: String = "\nIt may lack writes made after \(Table.time(wholeText))."
        return Terminal.words(
            "\(path.replacing("//", with: "/")) \(state): \(isFull ? "full" : "incremental") "
                + "backup, \(records), made at \(Table.time(madeText))"
                + (wholeMillis + BackupHead.usualLagMillis < madeMillis ? lag : ""),
            piped: "\(path)\twhole until \(wholeText)\t\(marksCount) marks"
                + (isFull ? "" : " changed")
        )
    }
}
