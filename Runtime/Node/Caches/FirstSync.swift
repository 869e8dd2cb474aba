// Verifies a cache node's first settings and builds its catalog on another thread.
//
// With thousands of tenants that takes seconds. Meanwhile the last part of the settings, and every
// later message, waits here as it would on a slow network. The node therefore has no lease, and
// allows no mail, before it has the catalog.

import Cluster
import EventLoop
import Foundation
import NodeCatalog
import Suppression
import Synchronization
import Token

/// The messages that wait for a cache node's first catalog.
struct FirstSync {
    /// The verified settings and their catalog.
    typealias Built = (signatories: Signatories, catalog: Catalog)

    private final class Outcome: Sendable {
        let built: Mutex<Built?> = Mutex(nil)
    }

    private let outcome: Outcome
    /// In the order of their arrival.
    var delayed: [(link: CacheLink, message: CacheMessage)] = []

    /// Starts the thread.
    init(_ registers: [Register], after known: Signatories, _ file: ClusterKeyFile) {
        let outcome: Outcome = Outcome()
        self.outcome = outcome
        Thread {
            nameThread("first-sync")
            var signatories: Signatories = known
            // The node loop reports invalid settings when it handles the delayed messages.
            _ = signatories.keep(registers) { $0.isWhollySigned }
            _ = signatories.takeChanged()
            let built: Built = (signatories, Catalog(signatories, file, opened: nil))
            outcome.built.withLock { $0 = built }
        }.start()
    }

    /// Nil until the thread has finished.
    var built: Built? { outcome.built.withLock { $0 } }
}
