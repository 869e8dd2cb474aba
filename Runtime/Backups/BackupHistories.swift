// Groups a cluster's backups by history (BackupHistory.swift), using only their headers.
//
// After a disaster, the old history has ended before the new one begins. A drill differs in that
// production goes on making backups. Two histories that overlap like this are *rivals*: only the
// operator knows which of them is real.

import Wire

extension Limits {
    /// Milliseconds without a new file after which another history's backups are deleted: 30 days.
    fileprivate static let idleHistoryMillis: UInt64 = 30 * 86_400_000
}

/// The backups of one cluster, grouped by history.
public struct BackupHistories {
    /// One history and its backups.
    public struct Group {
        /// The history that the backups belong to.
        public let history: BackupHistory
        /// Its backups, oldest first; never empty.
        public fileprivate(set) var links: [BackupChains.Link]

        var firstMillis: UInt64 { links[0].head.madeMillis }
        var lastMillis: UInt64 { links[links.count - 1].head.madeMillis }
    }

    /// The histories, in the order in which they began.
    public let groups: [Group]

    /// Groups backups; `own` is the history of the calling node, which may have no backup yet.
    public init(_ found: [BackupChains.Link], own: BackupHistory? = nil) {
        var known: [BackupHistory] = own.map { [$0] } ?? []
        for history in found.map(\.head.history)
        where !history.eras.isEmpty && !known.contains(history) {
            known.append(history)
        }
        var groups: [UInt64: Group] = [:]
        for link in found.sorted(by: { $0.head.madeMillis < $1.head.madeMillis }) {
            let stated: BackupHistory = link.head.history
            let history: BackupHistory = known.first { $0.includes(stated) } ?? stated
            groups[history.beganMillis, default: Group(history: history, links: [])].links
                .append(link)
        }
        self.groups = groups.sorted { $0.key < $1.key }.map(\.value)
    }

    /// Returns the backups of one history; nil if it has none.
    public func group(of history: BackupHistory) -> Group? {
        groups.first { $0.history.beganMillis == history.beganMillis }
    }

    /// Returns the newest history that had made a backup by this time.
    func newest(until millis: UInt64) -> Group? { groups.last { $0.firstMillis <= millis } }

    /// Whether an older history has a backup from after this one began.
    public func hasRival(_ group: Group) -> Bool {
        let began: UInt64 = group.history.beganMillis
        return groups.contains { $0.history.beganMillis < began && $0.lastMillis > began }
    }

    /// One line for each history, with the option that chooses it and the times of its backups.
    public var listing: String {
        groups.map { (group: Group) -> String in
            let event: String = group.history.eras.isEmpty ? "restored or recovered" : "restored"
            let origin: String =
                group.history.beganMillis == 0 ? "never restored" : "\(event) at that time"
            return "\n  --history \(group.history.name) (\(origin)): backups from "
                + "\(Timestamp.text(millis: group.firstMillis)) to "
                + Timestamp.text(millis: group.lastMillis)
        }.joined()
    }

    /// Returns the files to delete after the backup `newest` was made, newest first.
    ///
    /// Only the chains of its own history count toward `count`. Another history is deleted as a
    /// whole once it has had no new file for 30 days, so that erased data does not stay for ever.
    public func expired(keeping count: Int, after newest: BackupHead) -> [String] {
        groups.flatMap { (group: Group) -> [String] in
            if group.links.contains(where: { $0.head.identity == newest.identity }) {
                return BackupChains(group.links).expired(keeping: count)
            }
            let isIdle: Bool = group.lastMillis + Limits.idleHistoryMillis <= newest.madeMillis
            return isIdle && newest.wholeMillis > 0 ? group.links.reversed().map(\.path) : []
        }
    }
}
