// The empty files outside the data directory that let a cluster be founded only once.
//
//     permit          from `quell init`; `bootstrap: once` needs it
//     unused-INODE    the keys are new; the directory's inode makes a copy of the file invalid
//     founded-HASH    the marker: the data directory with this path has belonged to a cluster
//
// They are in `founding` beside the configuration file, or else beside the keys. A node that
// belongs to a cluster writes the marker and deletes the other two.

import Cluster
import Disk
import Foundation
import Glibc
package import NodeConfig
import Suppression

/// Reads and writes those files for one node.
package struct FoundingFiles {
    private static let markerPrefix: String = "founded-"
    private let config: Config
    private let folders: [String]
    private let marker: String

    /// Finds the directories; `file` is the configuration file, if `config` was not read from it.
    package init(_ config: Config, file: String? = nil) {
        self.config = config
        let directory: String = URL(fileURLWithPath: config.dataDirectory).standardized.path
        let bytes: [UInt8] = Array(directory.utf8)
        marker = FoundingFiles.markerPrefix + hexText(SipHash.checksum.hash(bytes.span))
        var all: [String] = [config.clusterKeyFile, config.adminKeyFile].map(FoundingFiles.parent)
        if let path = file ?? config.file {
            all.insert(Config.foundingFolder(beside: path), at: 0)
        }
        folders = all
    }

    /// Notes that no cluster uses the keys in a directory.
    package static func noteUnusedKeys(in folder: String) {
        let names: [String] = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
        for name in names where name.hasPrefix(markerPrefix) { remove(name, in: folder) }
        // Without the file, the first start only takes longer.
        _ = create(unusedName(in: folder), in: folder)
    }

    /// Throws if the node has belonged to a cluster and its data is gone.
    package func requireNoLostCluster() throws(ConfigError) {
        guard let markerPath, !hasState else { return }
        throw ConfigError(
            """
            \(config.dataDirectory): is empty, but this node has belonged to a cluster. Check that \
            the disk is mounted. To join the cluster, pass --join. If no node has the data, run \
            `quell restore` first. To create a new cluster without any opt-outs, delete \
            \(markerPath)
            """
        )
    }

    private var hasState: Bool {
        FileManager.default.fileExists(atPath: config.dataDirectory + "/state.mdb")
    }

    /// Creates the directory `founding`, which also holds the default witness file.
    ///
    /// `user` is the account that runs the node, if that is not the caller's.
    package func createFolder(for user: String?) throws(ConfigError) {
        let folder: String = folders[0]
        guard unsafe mkdir(folder, 0o755) == 0 else {
            if errno == EEXIST { return }
            throw ConfigError("\(folder): cannot be created; check the directory")
        }
        _ = unsafe chmod(folder, 0o755)
        if let user, let account = unsafe getpwnam(user) {
            _ = unsafe chown(folder, account.pointee.pw_uid, account.pointee.pw_gid)
        }
    }

    /// Permits one founding, unless the data directory is already in use, as after a restore.
    package func authorize() throws(ConfigError) {
        let folder: String = folders[0]
        if hasState { return }
        let hasUnusedKeys: Bool = evidence.hasUnusedKeys
        for each in folders {
            FoundingFiles.remove(FoundingFiles.unusedName(in: each), in: each)
        }
        // Under systemd, the node sees only copies of the key files.
        if hasUnusedKeys { FoundingFiles.noteUnusedKeys(in: folder) }
        guard FoundingFiles.create("permit", in: folder) else {
            throw ConfigError("\(folder)/permit: cannot be created; check the directory")
        }
    }

    /// The marker, if it exists.
    var markerPath: String? { path(of: marker) }

    var evidence: Founding.Evidence {
        var found: Founding.Evidence = Founding.Evidence()
        found.isAuthorized = !config.needsPermit || path(of: "permit") != nil
        found.hasMarker = markerPath != nil
        // A file that the node cannot delete would still be there after a founding.
        found.hasUnusedKeys = folders.contains {
            FileManager.default.isWritableFile(atPath: $0)
                && FileManager.default.fileExists(
                    atPath: $0 + "/" + FoundingFiles.unusedName(in: $0)
                )
        }
        return found
    }

    /// Records that the cluster exists, as far as the directories are writable.
    func noteFounded() {
        // These would lose the marker with the data, or at the next boot.
        let passing: [String] = [config.dataDirectory + "/", "/run/", "/var/run/"]
        for folder in folders {
            let lasts: Bool = folder != "/dev" && !passing.contains { (folder + "/").hasPrefix($0) }
            if lasts, markerPath == nil { _ = FoundingFiles.create(marker, in: folder) }
            FoundingFiles.remove("permit", in: folder)
            FoundingFiles.remove(FoundingFiles.unusedName(in: folder), in: folder)
        }
    }

    private func path(of name: String) -> String? {
        folders.map { $0 + "/" + name }.first { FileManager.default.fileExists(atPath: $0) }
    }

    private static func parent(of path: String) -> String {
        URL(fileURLWithPath: path).deletingLastPathComponent().path
    }

    private static func unusedName(in folder: String) -> String {
        var about = stat()
        _ = unsafe stat(folder, &about)
        return "unused-\(about.st_ino)"
    }

    private static func create(_ name: String, in folder: String) -> Bool {
        let flags: Int32 = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC
        let file: Int32 = unsafe open(folder + "/" + name, flags, 0o600)
        guard file >= 0 else { return errno == EEXIST }
        close(file)
        flush(folder)
        return true
    }

    private static func remove(_ name: String, in folder: String) {
        if unsafe unlink(folder + "/" + name) == 0 { flush(folder) }
    }

    private static func flush(_ folder: String) {
        try? DurableFile.syncDirectory(of: folder + "/")
    }
}

extension Founding {
    /// The decision for a configuration, from the files as they are now.
    init(_ config: Config) {
        self.init(
            FoundingFiles(config).evidence,
            votersCount: config.voters.count,
            acceptsPeers: config.peerHost != nil
        )
    }
}
