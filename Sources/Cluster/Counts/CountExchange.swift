// Keeps the table `counts` equal on all replicas.
//
//     every second      the rows that have risen here ──► every connected peer
//     on connecting,    summary of a page ──► peer ── want, if its own page differs ──► the page
//     and every 30 s
//
// A row that a peer has raised counts as risen, so it also reaches nodes that are not connected to
// that peer. This ends because a merge of an equal value raises nothing.

public import Suppression

/// Decides which rows go to which peer, and when.
public struct CountExchange: Sendable {
    /// Returns the first `Limits.countRowsCount` rows after a key; an empty key precedes all.
    public typealias Page = (_ after: [UInt8]) -> [CountRow]

    private struct Sweep {
        let peer: NodeID
        var after: [UInt8] = []
        var dueNanos: UInt64 = 0
    }

    private var risen: [[UInt8]: UInt64] = [:]
    private var sendNanos: UInt64 = 0
    /// One for each connected peer; the one whose turn was last comes last.
    private var sweeps: [Sweep] = []

    /// Starts without peers.
    public init() {}

    /// The connected peers.
    public var peers: [NodeID] { sweeps.map(\.peer) }

    /// Notes a new connection.
    public mutating func linked(_ peer: NodeID) {
        unlinked(peer)
        sweeps.append(Sweep(peer: peer))
    }

    /// Notes a closed connection.
    public mutating func unlinked(_ peer: NodeID) { sweeps.removeAll { $0.peer == peer } }

    /// Notes rows that have risen in this node's table.
    public mutating func raised(_ rows: [CountRow]) {
        for row in rows { risen[row.key] = max(row.value, risen[row.key] ?? 0) }
    }

    /// The messages that are due; reads at most one page.
    public mutating func ticked(now: UInt64, page: Page) -> [(peer: NodeID, CountMessage)] {
        var messages: [(peer: NodeID, CountMessage)] = []
        if now >= sendNanos, !risen.isEmpty {
            let rows: [CountRow] = risen.map { CountRow(key: $0.key, value: $0.value) }
                .sorted { $0.key.lexicographicallyPrecedes($1.key) }
            for message in CountMessage.pages(of: rows) {
                for sweep in sweeps { messages.append((sweep.peer, message)) }
            }
            risen = [:]
            sendNanos = now + Limits.countExchangeNanos
        }
        guard let at = sweeps.firstIndex(where: { now >= $0.dueNanos }) else { return messages }
        var sweep: Sweep = sweeps.remove(at: at)
        let rows: [CountRow] = page(sweep.after)
        if !rows.isEmpty {
            let digest: UInt64 = CountExchange.digest(of: rows)
            messages.append((sweep.peer, .summary(after: sweep.after, digest: digest)))
        }
        let isLast: Bool = rows.count < Limits.countRowsCount
        sweep.after = isLast ? [] : rows[rows.count - 1].key
        sweep.dueNanos = isLast ? now + Limits.countSweepNanos : now
        sweeps.append(sweep)
        return messages
    }

    /// The reply to a summary or a request for a page.
    public func reply(to message: CountMessage, page: Page) -> CountMessage? {
        switch message {
        case .summary(let after, let digest):
            CountExchange.digest(of: page(after)) == digest ? nil : .want(after: after)
        case .want(let after): .rows(page(after))
        case .rows: nil
        }
    }

    private static func digest(of rows: [CountRow]) -> UInt64 {
        var bytes: [UInt8] = []
        for row in rows { bytes.append(row: row) }
        return SipHash.checksum.hash(bytes.span)
    }
}

extension CountMessage {
    /// As many messages as these rows need.
    public static func pages(of rows: [CountRow]) -> [CountMessage] {
        stride(from: 0, to: rows.count, by: Limits.countRowsCount).map {
            .rows(Array(rows[$0...].prefix(Limits.countRowsCount)))
        }
    }
}
