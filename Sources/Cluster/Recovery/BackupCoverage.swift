// Which writes a backup covers, in a size that does not grow with the number of restarts.
//
// The next incremental backup needs that set to know what to add. The set has one entry for each
// run of each node, from a start to an exit. An entry no longer changes once the run has ended and
// its writes have replicated. A long set is therefore stored as each node's latest run, plus a
// fingerprint of the earlier runs. The node that makes the next backup takes the earlier runs from
// its own list of committed writes. If their fingerprint differs, it makes a full backup.

package import Suppression

/// The writes that a backup and its predecessors contain.
package struct BackupCoverage: Equatable, Sendable {
    /// The writes that the backup's header lists explicitly.
    package let named: HeldSet
    /// A hash of the write IDs from earlier node runs that the header omits to save space; nil if
    /// the header lists all writes.
    package let earlierRuns: UInt64?

    /// Creates a coverage from the two fields of a backup's header.
    package init(named: HeldSet, earlierRuns: UInt64?) {
        self.named = named
        self.earlierRuns = earlierRuns
    }

    /// Summarizes a set of write IDs in at most `intervalsCount` ranges; nil if that is impossible.
    package init?(_ held: HeldSet, intervalsCount: Int) {
        guard held.intervalCount > intervalsCount else {
            self.init(named: held, earlierRuns: nil)
            return
        }
        var latest: HeldSet = HeldSet()
        for (at, entry) in held.entries.enumerated()
        where at + 1 == held.entries.count || held.entries[at + 1].origin.node != entry.origin.node
        {
            for interval in entry.intervals { latest.insert(interval, of: entry.origin) }
        }
        guard latest.intervalCount <= intervalsCount else { return nil }
        self.init(named: latest, earlierRuns: held.runs(before: latest).fingerprint())
    }

    /// Returns the IDs of all writes in the backup, taking the IDs that its header omits from
    /// `held`, the set of writes stored on this node.
    ///
    /// The result is nil if the filled-in IDs do not match the hash in the backup's header.
    package func writes(knowing held: HeldSet) -> HeldSet? {
        guard let earlierRuns else { return named }
        var all: HeldSet = held.runs(before: named)
        guard all.fingerprint() == earlierRuns else { return nil }
        all.formUnion(named)
        return all
    }
}

extension HeldSet {
    /// Returns the writes in this set that each node made before its run that appears in `latest`.
    ///
    /// A run (epoch) lasts from a node's start to its exit.
    fileprivate func runs(before latest: HeldSet) -> HeldSet {
        var epochs: [NodeID: Epoch] = [:]
        for entry in latest.entries { epochs[entry.origin.node] = entry.origin.epoch }
        var earlier: HeldSet = HeldSet()
        for entry in entries {
            guard let epoch = epochs[entry.origin.node], entry.origin.epoch < epoch else {
                continue
            }
            for interval in entry.intervals { earlier.insert(interval, of: entry.origin) }
        }
        return earlier
    }
}
