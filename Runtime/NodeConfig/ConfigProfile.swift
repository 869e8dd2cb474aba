// What `quell doctor` examines of one node's configuration.

package import Cluster
import Foundation
import Glibc
import Token

extension Config {
    /// What links begin with, unless a tenant has its own.
    package var publicURL: String { listUnsubscribe.base }

    /// The profile, without the question about backups, which has to look at the disks.
    package var profile: NodeProfile {
        var profile: NodeProfile = NodeProfile(
            name: name,
            publicURL: publicURL,
            isAdminExposed: isAdminOpen,
            hasBackupsOnDataDisk: false
        )
        profile.hasKeylessMetrics = adminHost != nil && !adminMetricsNeedKey
        profile.mayServeSites = address(of: .site) != nil
        if address(of: .resp) != nil { profile.limitations.insert(.resp) }
        if address(of: .policy) != nil { profile.limitations.insert(.postfix) }
        if isCache { profile.limitations.insert(.cacheNode) }
        return profile
    }

    /// Whether one failed disk would take the data and all scheduled backups with it.
    ///
    /// Blocks for as long as a network file system with the backups does not respond.
    package func hasBackupsOnDataDisk() -> Bool {
        guard !backupFolder.isEmpty, backupUploadCommand.isEmpty,
            let backups = Config.disk(of: backupFolder)
        else { return false }
        return backups == Config.disk(of: dataDirectory)
    }

    /// Whether the data directory is on a file system that a reboot empties.
    package var isDataInMemory: Bool {
        ["tmpfs", "ramfs"].contains(Config.kind(of: dataDirectory))
    }

    /// The kind of file system, by the mount that is nearest above.
    private static func kind(of directory: String) -> String? {
        let above = KernelFile.text("/proc/self/mounts").split(separator: "\n").compactMap {
            line -> (point: Substring, kind: Substring)? in
            let words = line.split(separator: " ")
            guard words.count > 2 else { return nil }
            let point = words[1] == "/" ? "/" : words[1] + "/"
            return (directory + "/").hasPrefix(point) ? (words[1], words[2]) : nil
        }
        // The last one of equal length lies on top.
        return above.reversed().max { $0.point.count < $1.point.count }.map { String($0.kind) }
    }

    /// Names the device of a path, or of its nearest parent that exists; a partition's whole disk.
    private static func disk(of path: String) -> String? {
        var about = stat()
        var place: String = path
        while unsafe stat(place, &about) != 0 {
            guard errno == ENOENT, place.count > 1 else { return nil }
            place = (place as NSString).deletingLastPathComponent
        }
        // See makedev(3).
        let device = UInt64(about.st_dev)
        let major: UInt64 = (device >> 8) & 0xFFF | (device >> 32) & 0xFFFF_F000
        let minor: UInt64 = device & 0xFF | (device >> 12) & 0xFFFF_FF00
        let block: String = "/sys/dev/block/\(major):\(minor)"
        guard !KernelFile.text(block + "/partition").isEmpty else { return "\(major):\(minor)" }
        let whole: String = KernelFile.text(block + "/../dev")
        return whole.isEmpty ? "\(major):\(minor)" : String(whole.prefix { !$0.isWhitespace })
    }
}
