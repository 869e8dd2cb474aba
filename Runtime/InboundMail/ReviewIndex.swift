// Lists who wrote the messages in the review folder, and deletes those that an erasure covers.
//
// The files are the only record, because people move and delete them with their mail programs.
// Each file is parsed once. All access to the folder happens on the queue, where it may hang.

import Foundation
import Glibc
import Mail
import NodeConfig
import Synchronization

/// A message in the review folder.
struct ReviewedMail: Sendable {
    let path: String
    var storedMillis: UInt64 = 0
    var recipients: [[UInt8]] = []
    /// Its author is the envelope's sender if `From` names no single address.
    var reading: MailReading = MailReading(kind: .other)
}

/// The latest listing of the review folder.
final class ReviewIndex: Sendable {
    private struct Listing {
        var mails: [String: ReviewedMail] = [:]
        var isRefreshing: Bool = false
        /// The files whose failed deletion has been logged.
        var undeletable: Set<String> = []
    }

    private let listing: Mutex<Listing> = Mutex(Listing())
    private let folder: ReviewFolder
    private let queue: DispatchQueue
    private let log: NodeLog

    init(_ folder: ReviewFolder, on queue: DispatchQueue, log: NodeLog) {
        self.folder = folder
        self.queue = queue
        self.log = log
    }

    /// Returns the listing, and deletes files and renews it in the background.
    ///
    /// While the previous call's work is unfinished, it does nothing and returns nil.
    func refresh(deleting paths: Set<String>) -> [ReviewedMail]? {
        let before: Listing = listing.withLock { current in
            let copy: Listing = current
            current.isRefreshing = true
            return copy
        }
        guard !before.isRefreshing else { return nil }
        queue.async { [self] in
            var after: Listing = Listing()
            after.undeletable = delete(paths, logged: before.undeletable)
            var reader: MailChild = MailChild()
            for path in folder.paths() {
                after.mails[path] = before.mails[path] ?? ReviewFolder.read(path, with: &reader)
            }
            reader.end()
            listing.withLock { [after] in $0 = after }
        }
        return Array(before.mails.values)
    }

    /// Returns the files whose failure has been logged.
    private func delete(_ paths: Set<String>, logged: Set<String>) -> Set<String> {
        var logged: Set<String> = logged
        for path in paths {
            let result: Int32 = unsafe unlink(path)
            if result != 0, errno != ENOENT, logged.insert(path).inserted {
                log.warning("an erased recipient's message cannot be deleted", ["file": path])
            }
        }
        return logged
    }
}
