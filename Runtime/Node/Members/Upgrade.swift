// Raises the format of the files on disk after `quell upgrade finalize`.

import Cluster
import EventLoop
import NodeCatalog
import NodeConfig
import Storage

/// Tracks the format of the two files, and asks the store to raise it.
final class UpgradeDriver {
    private unowned let node: NodeLoop
    private var stateFormat: UInt64
    private var logFormat: UInt64
    private var askedNanos: UInt64 = 0

    init(on node: NodeLoop) {
        self.node = node
        stateFormat = node.identity.format
        logFormat = node.identity.format
    }

    /// The format that both files have reached.
    var format: UInt64 { min(stateFormat, logFormat) }

    /// Once a tick: requests the cluster's format if this release knows it, and retries later.
    func tick() {
        let wanted: UInt16 = node.catalog.format
        guard wanted <= node.config.release.format else { return }
        let now: UInt64 = Clock.bootNanoseconds()
        guard format < wanted, now >= askedNanos + Limits.raiseNanos || askedNanos == 0 else {
            return
        }
        askedNanos = now
        node.store.raise(to: UInt64(wanted))
    }

    /// The store has raised the format of one file.
    func raised(_ file: StoreFile, to newer: UInt64) {
        let before: UInt64 = format
        switch file {
        case .state: stateFormat = newer
        case .log: logFormat = newer
        }
        guard format > before else { return }
        node.log.notice("the disk format was upgraded", ["disk.format": "\(format)"])
    }
}
