// Caches the headers of the files in a node's backup directory, so that each is read only once.
//
// Two weeks of increments, one a minute, are 20,000 files, and every scheduled backup and every
// upload looks at all of them. A file is read again when its inode, size or time has changed.

import Glibc
import Synchronization

/// Caches the headers of backup files, without the `witness` field, which can be large.
final class HeadCache: Sendable {
    private struct Entry {
        let stamp: [Int]
        let head: BackupHead
    }

    private let entries: Mutex<[String: Entry]> = Mutex([:])

    /// Returns a file's inode, size and modification time, which reveal changes to the file.
    static func stamp(of path: String) -> [Int]? {
        var about = stat()
        guard unsafe stat(path, &about) == 0 else { return nil }
        return [
            Int(truncatingIfNeeded: about.st_ino), about.st_size, about.st_mtim.tv_sec,
            about.st_mtim.tv_nsec,
        ]
    }

    /// Returns a backup file's header, with the `witness` field left empty.
    func head(of path: String) throws(BackupFault) -> BackupHead {
        guard let stamp: [Int] = HeadCache.stamp(of: path) else { throw .unreadable }
        if let known: Entry = entries.withLock({ $0[path] }), known.stamp == stamp {
            return known.head
        }
        let head: BackupHead = try BackupFile(path).head.withoutWitness
        entries.withLock { $0[path] = Entry(stamp: stamp, head: head) }
        return head
    }

    /// Drops the cached headers of files that no longer exist.
    func keep(only links: [BackupChains.Link]) {
        entries.withLock { entries in
            guard entries.count > links.count else { return }
            let paths: Set<String> = Set(links.map(\.path))
            entries = entries.filter { paths.contains($0.key) }
        }
    }
}
