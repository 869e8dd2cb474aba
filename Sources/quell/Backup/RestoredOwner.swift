// Gives the files that `quell restore` creates to the user who will run the node.
//
// An operator restores as root, but the service runs as `quell`, and systemd does not change the
// owner of files below a state directory that already has the right owner.

import CommandSupport
import Foundation
import Glibc

/// A directory before the restore, and the owner for what the restore adds to it.
struct RestoredOwner {
    typealias IDs = (user: uid_t, group: gid_t)

    private let directory: String
    /// Nil if the files already belong to the right user.
    let ids: IDs?
    private let namesBefore: Set<String>

    /// Without `named`, the owner is that of the directory, or else of its nearest parent.
    init(of directory: String, named: IDs?) {
        self.directory = directory
        namesBefore = Set((try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? [])
        var place: URL = URL(filePath: directory).absoluteURL
        var about = stat()
        while unsafe stat(place.path, &about) != 0, place.pathComponents.count > 1 {
            place = place.deletingLastPathComponent().standardized
        }
        let found: IDs? = about.st_uid == 0 ? nil : (about.st_uid, about.st_gid)
        ids = geteuid() == 0 ? named ?? found : nil
    }

    /// Reads `--owner`: a user's name, or `UID:GID`.
    static func ids(_ text: String) throws(Failure) -> IDs {
        let parts: [Substring] = text.split(separator: ":", omittingEmptySubsequences: false)
        let ids: IDs
        if parts.count == 2, let user = uid_t(parts[0]), let group = gid_t(parts[1]) {
            ids = (user, group)
        } else if let entry = unsafe getpwnam(text) {
            ids = unsafe (entry.pointee.pw_uid, entry.pointee.pw_gid)
        } else {
            throw Failure(.usage, "--owner: there is no user `\(text)`; give a name or UID:GID")
        }
        guard geteuid() == 0 || geteuid() == ids.user else {
            throw Failure(.usage, "--owner: only root can create files for another user")
        }
        return ids
    }

    /// Changes the owner of the new files, and then of the directory; follows no link inside it.
    func apply() throws(Failure) {
        guard let ids else { return }
        let files: FileManager = .default
        var isDone: Bool = true
        do {
            for name in try files.contentsOfDirectory(atPath: directory)
            where !namesBefore.contains(name) {
                let path: String = directory + "/" + name
                var about = stat()
                let isFolder: Bool =
                    unsafe lstat(path, &about) == 0 && about.st_mode & S_IFMT == S_IFDIR
                let below: [String] = isFolder ? try files.subpathsOfDirectory(atPath: path) : []
                for each in below.map({ path + "/" + $0 }) + [path]
                where unsafe lchown(each, ids.user, ids.group) != 0 {
                    isDone = false
                }
            }
        } catch { isDone = false }
        guard isDone, unsafe chown(directory, ids.user, ids.group) == 0 else {
            throw Failure(
                .configuration,
                "\(directory): was restored, but its owner cannot be changed; run `chown -R "
                    + "\(ids.user):\(ids.group) \(directory)` before you start the node"
            )
        }
    }
}
