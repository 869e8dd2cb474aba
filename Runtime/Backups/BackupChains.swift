// Which backups add to which, by their heads alone.
//
//     full ◄── increment ◄── increment          whole until the moment of the last one
//     full ◄── (gone) ◄───── increment          whole until the moment of the full one
//
// An increment says when everything was whole on its node. That is true of the files only where
// none before it is missing: Wednesday's must not hide that Tuesday's is gone. What lies behind a
// hole is merged all the same, since it claims no more than it adds.
//
// The newest is not always the best: a node that is cut off since Monday makes on Wednesday one
// that is whole until Monday. The chain that is whole the longest is always restored, and stays.

import Wire

/// Backups of one cluster, as they lie together.
public struct BackupChains {
    /// A file and its head.
    public typealias Link = (path: String, head: BackupHead)

    /// The oldest first.
    public let links: [Link]
    /// Of each link the full backup that it stands on; nil behind a hole.
    private let roots: [Int?]
    /// Links whose own parent is not among them.
    private let orphans: [Int]

    /// Sorts them.
    public init(_ found: [Link]) {
        let links = found.sorted { $0.head.madeMillis < $1.head.madeMillis }
        let names = links.enumerated().map { ($1.head.identity, $0) }
        let places = Dictionary(names) { first, _ in first }
        // Clocks of nodes differ, so a parent may be the younger one. Digests make no circles.
        // Each link is visited once: a day of increments is a chain of 1,440.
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

    /// The newest full one.
    var newestFull: Link? { links.last { $0.head.parent == nil } }

    /// The newest that has no hole before it: what the next increment adds to.
    public var newestWhole: Link? { links.indices.last { roots[$0] != nil }.map { links[$0] } }

    /// Those that have no hole before them.
    var wholeLinks: [Link] { links.indices.filter { roots[$0] != nil }.map { links[$0] } }

    /// Everything acknowledged before this moment is in them; 0 for not known.
    public var wholeMillis: UInt64 {
        links.indices.filter { roots[$0] != nil }.map { links[$0].head.wholeMillis }.max() ?? 0
    }

    /// The full one of the newest chain that is whole until then.
    private var bestRoot: Int? {
        let best = wholeMillis
        return links.indices.filter { links[$0].head.wholeMillis == best }
            .compactMap { roots[$0] }.max()
    }

    /// The same for people.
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

    /// Whether a missing backup matters: no complete chain reaches as far as the files after it.
    var hasOpenGap: Bool {
        let madeMillis: UInt64 = newestWhole?.head.madeMillis ?? 0
        let reachMillis: UInt64 = wholeMillis
        return links.indices.contains { at in
            let head: BackupHead = links[at].head
            return roots[at] == nil
                && (head.madeMillis > madeMillis || head.wholeMillis > reachMillis)
        }
    }

    /// What a restore needs: the best full one, all that came after it, and what those stand on.
    public var latest: BackupChains {
        let since = bestRoot.map { links[$0].head.madeMillis } ?? 0
        let later = links.indices.filter { links[$0].head.madeMillis >= since }
        let needed = Set(later.compactMap { roots[$0] })
        let taken = links.indices.filter { at in
            links[at].head.madeMillis >= since || roots[at].map(needed.contains) ?? false
        }
        return BackupChains(taken.map { links[$0] })
    }

    /// One of them, and those that it stands on, as far as they are there.
    public func chain(to last: Link) -> BackupChains {
        var chain = [last]
        while let parent = chain.last?.head.parent,
            let link = links.first(where: { $0.head.identity == parent.identity })
        {
            chain.append(link)
        }
        return BackupChains(chain)
    }

    /// The files that may go where so many full backups stay with their increments, and the best.
    ///
    /// The newest first, so that whoever is stopped halfway leaves no hole.
    public func expired(keeping count: Int) -> [String] {
        var kept = Array(links.indices.filter { links[$0].head.parent == nil }.suffix(count))
        if let bestRoot { kept.append(bestRoot) }
        guard let oldest = kept.min() else { return [] }
        return links.indices.reversed().filter { at in
            roots[at].map { !kept.contains($0) } ?? (at < oldest)
        }.map { links[$0].path }
    }
}
