// Rereads a key file on a thread of its own, because it may be on a share that stops responding.

import EventLoop
import Foundation
import Glibc
import Synchronization

/// The latest content of one key file; any thread may ask for it without waiting.
package final class WatchedKeyFile: Sendable {
    private let content: Mutex<[UInt8]?> = Mutex(nil)
    private let reads: Atomic<UInt64> = Atomic(0)

    /// Starts the thread, which runs until the process exits.
    package init(path: String, periodNanos: UInt64) {
        Thread { [self] in
            nameThread("key-file")
            while true {
                read(path)
                Thread.sleep(forTimeInterval: Double(periodNanos) / 1e9)
            }
        }.start()
    }

    /// Nil until a read has succeeded; a file that is gone or unreadable keeps its last content.
    package var bytes: [UInt8]? { content.withLock { $0 } }

    /// The attempts to read that have returned, with or without success.
    package var readsCount: UInt64 { reads.load(ordering: .relaxed) }

    private func read(_ path: String) {
        defer { reads.add(1, ordering: .relaxed) }
        var about: stat = stat()
        // A pipe was emptied at the start, and opening it again would wait for a writer.
        guard unsafe stat(path, &about) == 0, about.st_mode & S_IFMT == S_IFREG,
            let text: [UInt8] = KeyFile.read(path)
        else { return }
        content.withLock { $0 = text }
    }
}
