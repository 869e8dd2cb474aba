// Arranges backups into chains of a full backup and its increments, using only their headers.
//
// A chain with no missing file is complete up to its last increment. If the first increment is
// missing, the chain is complete only up to the full backup.
//
// An increment's header gives the time up to which its node had all writes. A chain is complete up
// to that time only if none of its earlier files is missing. Trusting the header alone would let
// Wednesday's increment hide the loss of Tuesday's. A restore still merges the increments after a
// gap, because each lists only the writes that it contains.
//
// The newest backup is not always the most complete. A node that has been cut off since Monday
// makes a backup on Wednesday that is complete only up to Monday. The chain that is complete up to
// the latest time is always restored, and is never deleted.

import Wire

/// The backups of one cluster, arranged into chains.
public struct BackupChains {
    /// A backup's path and header.
    public typealias Link = (path: String, head: BackupHead)

    /// All backups, oldest first.
    public let links: [Link]
    /// For each backup, the index of the full backup that it builds on; nil if a file between the
    /// two is missing.
    private let roots: [Int?]
    /// The indices of the increments whose parent is missing.
    private let orphans: [Int]

    /// Sorts the backups, and finds the full backup of each.
    public init(_ found: [Link]) {
        let links = found.sorted { $0.head.madeMillis < $1.head.madeMillis }
        let names = links.enumerated().map { ($1.head.identity, $0) }
        let places = Dictionary(names) { first, _ in first }
        // Follows each backup's parents to its full backup. Sorting by time is not enough, because
        // the clocks of nodes differ. The search always ends, because parents are named by hashes,
        // which cannot form a cycle. `known` caches the results, because one day can add 1,440
        // increments to a chain.
        var known: [Int: Int?] = [:]
        func root(_ start: Int) -> Int? {
            var (at, visited): (Int?, [Int]) = (start, [])
            while let here: Int = at {
                if let found: Int? = known[here] {
                    at = found
                    break
                }
                visited.append(here)
                guard let parent = links[here].head.parent else { break }
                at = places[parent.identity]
            }
            for each in visited { known[each] = .some(at) }
            return at
        }
        self.links = links
        roots = links.indices.map(root)
        orphans = links.indices.filter { at in
            links[at].head.parent.map { places[$0.identity] == nil } ?? false
        }
    }

    /// The newest full backup.
    var newestFull: Link? { links.last { $0.head.parent == nil } }

    /// The newest backup for which all the files that it builds on exist.
    public var newestWhole: Link? { links.indices.last { roots[$0] != nil }.map { links[$0] } }

    /// Returns the last backup in the chain that starts at the full backup `identity`, or at the
    /// newest full backup if `identity` is nil or unknown.
    ///
    /// The result need not be the newest file, because the previous chain still gets increments
    /// while a new full backup is being made.
    func tip(ofFull identity: [UInt8]? = nil) -> Link? {
        let fulls: [Int] = links.indices.filter { links[$0].head.parent == nil }
        guard
            let root: Int = fulls.last(where: { links[$0].head.identity == identity }) ?? fulls.last
        else { return nil }
        return roots.lastIndex(of: root).map { links[$0] }
    }

    /// The newest full backup, and the increments that build on it without a gap.
    var newestChain: [Link] {
        guard let root: Int = links.lastIndex(where: { $0.head.parent == nil }) else { return [] }
        return links.indices.filter { roots[$0] == root }.map { links[$0] }
    }

    /// The backups for which all the files that they build on exist.
    var wholeLinks: [Link] { links.indices.filter { roots[$0] != nil }.map { links[$0] } }

    /// The backups have every write that was acknowledged before this time; 0 if unknown.
    public var wholeMillis: UInt64 {
        links.indices.filter { roots[$0] != nil }.map { links[$0].head.wholeMillis }.max() ?? 0
    }

    /// The index of the full backup whose chain is complete up to the latest time; on a tie, the
    /// newest such backup.
    private var bestRoot: Int? {
        let best = wholeMillis
        return links.indices.filter { links[$0].head.wholeMillis == best }
            .compactMap { roots[$0] }.max()
    }

    /// The time up to which the backups have every acknowledged write, as text for messages.
    public var wholeText: String { BackupHead.text(ofWhole: wholeMillis) }

    /// A sentence for each backup that is missing.
    public var holes: [String] {
        orphans.compactMap { at in
            links[at].head.parent.map {
                "the backup of \(Timestamp.text(millis: $0.madeMillis)) is missing; "
                    + "\(links[at].path) is an increment to it"
            }
        }
    }

    /// Whether a restore may lose data because a backup file is missing.
    ///
    /// A missing file is harmless if an unbroken chain is at least as recent and as complete as the
    /// increments that build on the missing file.
    var hasOpenGap: Bool {
        let madeMillis: UInt64 = newestWhole?.head.madeMillis ?? 0
        let reachMillis: UInt64 = wholeMillis
        return links.indices.contains { at in
            let head: BackupHead = links[at].head
            return roots[at] == nil
                && (head.madeMillis > madeMillis || head.wholeMillis > reachMillis)
        }
    }

    /// The backups that a restore needs: the full backup of the most complete chain, all later
    /// files, and the chains of those files.
    ///
    /// An older chain still gets increments while the next full backup is being made. Those
    /// increments are left out once the newer chain includes their writes, so that a restore need
    /// not read two full backups.
    public var latest: BackupChains {
        let (best, reachMillis): (Int?, UInt64) = (bestRoot, wholeMillis)
        let since: UInt64 = best.map { links[$0].head.madeMillis } ?? 0
        func isPassed(_ at: Int) -> Bool {
            guard let best, let root: Int = roots[at], root < best else { return false }
            let head: BackupHead = links[at].head
            // Leave an increment out of the restore only if the node that made it was in contact
            // with the voters. A node that was cut off may have backed up writes that no other node
            // has.
            return head.madeMillis < head.wholeMillis + Limits.backupLeaseAgeMillis
                && head.madeMillis + Limits.backupAheadMillis < reachMillis
        }
        let later: Set<Int> = Set(
            links.indices.filter { links[$0].head.madeMillis >= since && !isPassed($0) }
        )
        let needed = Set(later.compactMap { roots[$0] })
        let taken = links.indices.filter { at in
            later.contains(at) || roots[at].map(needed.contains) ?? false
        }
        return BackupChains(taken.map { links[$0] })
    }

    /// Returns one backup and those of its ancestors that exist.
    public func chain(to last: Link) -> BackupChains {
        var chain = [last]
        while let parent = chain.last?.head.parent,
            let link = links.first(where: { $0.head.identity == parent.identity })
        {
            chain.append(link)
        }
        return BackupChains(chain)
    }

    /// Returns the files to delete, keeping the newest `count` chains and the most complete one.
    ///
    /// The newest file comes first, so that an interrupted deletion leaves no gap in a chain.
    public func expired(keeping count: Int) -> [String] {
        var kept = Array(links.indices.filter { links[$0].head.parent == nil }.suffix(count))
        if let bestRoot { kept.append(bestRoot) }
        guard let oldest = kept.min() else { return [] }
        return links.indices.reversed().filter { at in
            roots[at].map { !kept.contains($0) } ?? (at < oldest)
        }.map { links[$0].path }
    }
}
