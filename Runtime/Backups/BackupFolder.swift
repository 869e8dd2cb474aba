// Names the files in a directory of backups, and lists them.

import EventLoop
import Foundation
import Suppression

/// A directory that backups are written into.
public enum BackupFolder {
    /// A file that cannot be read as a backup, and why.
    public typealias Strange = (path: String, fault: BackupFault)
    typealias Listing = (found: [BackupChains.Link], strange: [Strange])

    /// Whether the path is a directory.
    public static func isFolder(_ path: String) -> Bool {
        var isFolder: ObjCBool = false
        return unsafe FileManager.default.fileExists(atPath: path, isDirectory: &isFolder)
            && isFolder.boolValue
    }

    /// Returns a backup's file name, such as `quell-2026-12-22T03-30-00Z.qbk` or
    /// `quell-2026-12-22T04-30-00.123Z-increment.qbk`.
    ///
    /// If a full backup's name is already taken, the time gets milliseconds, so that the existing
    /// file is not replaced. If several nodes may upload to one place, the name has both
    /// milliseconds and the node's name.
    public static func name(of head: BackupHead, in folder: String, node: String? = nil) -> String {
        let time = head.madeText.replacingOccurrences(of: ":", with: "-")
        let long: String = "quell-" + time + (node.map { "-" + $0 } ?? "")
        guard head.parent == nil else { return long + "-increment.qbk" }
        let name: String = "quell-\(time.prefix(19))Z.qbk"
        let isTaken: Bool = FileManager.default.fileExists(atPath: "\(folder)/\(name)")
        return isTaken || node != nil ? long + ".qbk" : name
    }

    /// The last component of a path.
    static func fileName(_ path: String) -> String {
        path.utf8.lastIndex(of: UInt8(ascii: "/")).map { String(path[$0...].dropFirst()) } ?? path
    }

    /// Lists the backups of one cluster or of all, newest first, and the files that are unusable.
    ///
    /// With `trustsClock`, a backup that is dated in the future is unusable, because it would count
    /// as newer than all later backups.
    public static func backups(
        in folder: String,
        of clusterID: UInt64?,
        trustsClock: Bool = true,
        read: ((String) throws(BackupFault) -> BackupHead)? = nil
    ) throws -> (found: [BackupChains.Link], strange: [Strange]) {
        let names = try FileManager.default.contentsOfDirectory(atPath: folder)
        var found: [(path: String, head: BackupHead)] = []
        var strange: [Strange] = []
        let latest = trustsClock ? Clock.wallMilliseconds() + Limits.backupAheadMillis : .max
        for name in names where name.hasPrefix("quell-") && name.hasSuffix(".qbk") {
            let path = "\(folder)/\(name)"
            do throws(BackupFault) {
                let head: BackupHead
                if let read { head = try read(path) } else { head = try BackupFile(path).head }
                guard head.clusterID == clusterID ?? head.clusterID else { continue }
                guard max(head.madeMillis, head.wholeMillis) <= latest else { throw .future }
                found.append((path, head))
            } catch { strange.append((path, error)) }
        }
        return (found.sorted { $0.head.madeMillis > $1.head.madeMillis }, strange)
    }
}
