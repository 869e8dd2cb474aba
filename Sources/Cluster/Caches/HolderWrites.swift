// An upstream node assigns write IDs to the opt-outs of cache nodes, and keeps copies for them.
//
// For a `write` message, the node submits the write to `Core` under the request's ID, and reports
// the outcome: durable, `local` or refused. For a `keep` message, the node stores a copy on disk
// and confirms that. If the copy is still there after 10 s, the node submits the write itself. The
// copy is deleted once the write is durable.
//
// An answer can be lost, so a cache node repeats a write until it knows that the write is durable.
// The request's ID lets the upstream node recognize a repeat.

import Suppression

/// A copy of a write that a cache node has accepted and that is not yet durable.
struct KeptCopy: Sendable {
    let write: HandedWrite
    /// When this node received the copy, or last passed it to its replication state machine
    /// (`Core`) to be written.
    var sinceNanos: UInt64
    /// The connection to notify once the copy is on disk.
    var link: CacheLink?
}

extension Holder {
    /// The number of cache nodes' writes of which this node keeps a backup copy until they are
    /// durable.
    public var copiesCount: Int { copies.count }

    mutating func hand(
        _ write: HandedWrite,
        isAgain: Bool,
        _ link: CacheLink?,
        _ effects: inout [HolderEffect]
    ) {
        handedCount += 1
        handed[handedCount] = (link, write)
        effects.append(.write(handedCount, write, isAgain: isAgain))
    }

    mutating func wrote(
        _ number: UInt64,
        _ outcome: HandedOutcome,
        _ now: Instant,
        _ effects: inout [HolderEffect]
    ) {
        guard let (link, write) = handed.removeValue(forKey: number) else { return }
        if case .quorum = outcome, let at = copies.firstIndex(where: { $0.write.id == write.id }) {
            copies.remove(at: at)
            effects.append(.forget(write.id))
        }
        guard let link else { return }
        // Return no records for an import: the cache node needs only the write IDs, and the records
        // would be as large as the import.
        let isList = write.drafts.contains { if case .list = $0 { true } else { false } }
        let people = isList ? [] : Array(write.people.prefix(Limits.lookupPeopleCount))
        readWritten(write.id, outcome, people, link, &effects)
    }

    mutating func keep(
        _ write: HandedWrite,
        _ link: CacheLink,
        _ now: Instant,
        _ effects: inout [HolderEffect]
    ) {
        guard write.mayBeKept else { return effects.append(.end(link)) }
        if let at = copies.firstIndex(where: { $0.write.id == write.id }) {
            // This node already has a copy of the write, so the request is a repeat. Confirm now if
            // the copy is on disk; otherwise `stored` confirms later.
            if copies[at].link == nil { effects.append(.send(link, .kept(write.id))) }
            return
        }
        guard copies.count < Limits.owedWritesCount else { return }
        copies.append(KeptCopy(write: write, sinceNanos: now.bootNanos, link: link))
        effects.append(.keep(write))
    }

    mutating func stored(_ id: Recipient, _ effects: inout [HolderEffect]) {
        // The write became durable before its copy reached the disk, so delete the copy.
        guard let at = copies.firstIndex(where: { $0.write.id == id }) else {
            return effects.append(.forget(id))
        }
        if let link = copies[at].link { effects.append(.send(link, .kept(id))) }
        copies[at].link = nil
    }

    /// Applies the cache nodes' writes whose backup copies have waited here too long, because the
    /// cache node that should resend them may be gone for good.
    mutating func writeCopies(_ now: Instant, _ effects: inout [HolderEffect]) {
        if bugs.has(.copyWaitsForOwner) { return }
        for at in copies.indices where now.bootNanos > copies[at].sinceNanos + bounds.copyNanos {
            copies[at].sinceNanos = now.bootNanos
            hand(copies[at].write, isAgain: true, nil, &effects)
        }
    }
}
