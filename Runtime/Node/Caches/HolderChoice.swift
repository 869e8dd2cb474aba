// Which full nodes a cache node asks: two of those in `--join`, as near as can be.
//
//     a, b, c, d      a and b are linked; b ends ──► 1 s later c is dialed in its place
//
// Only a connection shows where a node is. So the first two of the list are dialed, and the worse
// one makes room for any that may rank higher. That happens only while the other one serves, and
// the worse one stays connected until its successor serves too.
//
// Nodes rank by distance, then replicas at the head of the list come first, and a hash with this
// node's ID decides among the nearest, so that cache nodes with one configuration spread out. A
// node that has failed is left alone for a while, because each move discards cache entries.
//
// The upstream nodes also send the addresses of all full nodes. The cache node dials those only
// while `--join` yields fewer than two working nodes.

import Cluster
import NodeConfig
import Suppression

/// Addresses that are dialed, and those in reserve; a plain value.
struct HolderChoice {
    /// The state of a dialed address.
    enum Reach: Equatable {
        case down
        /// Its first dial has not finished.
        case connecting
        /// This node answers there; `isProving` if it has reported a lease lately.
        case connected(NodeID, isProving: Bool)

        var node: NodeID? { if case .connected(let node, _) = self { node } else { nil } }
    }

    /// What a working connection has shown about an upstream node.
    struct Upstream {
        let name: String
        let distance: HolderDistance
        var isReplica: Bool = false
        var roundTripNanos: UInt64 = 0
    }

    /// The fitness of an upstream node for lookups; the lowest is the best.
    private struct Tier: Comparable {
        let distance: HolderDistance
        let standing: Standing

        static func < (a: Tier, b: Tier) -> Bool {
            (a.distance, a.standing) < (b.distance, b.standing)
        }
    }

    private enum Standing: Comparable { case leadingReplica, ordinary, slow }

    /// An address to dial, and the one that it replaces.
    typealias Exchange = (old: PeerAddress?, next: PeerAddress)

    private let join: [PeerAddress]
    private let hashes: [PeerAddress: UInt64]
    /// The voters in other zones than this node's.
    var distantVoters: Set<NodeID> = []
    /// The names of the nodes that the cluster reports as down or not ready.
    var unavailable: Set<String> = []
    private(set) var dialed: [PeerAddress]
    /// The working address that `improved` has replaced; its connection is still open.
    private(set) var retiring: PeerAddress?
    private var reserve: [PeerAddress]
    /// The full nodes, by the addresses that the upstream nodes have sent.
    private var learned: [PeerAddress: NodeID] = [:]
    /// The node that last answered at each address.
    private var answered: [PeerAddress: NodeID] = [:]
    private var downNanos: [PeerAddress: UInt64] = [:]
    /// Of those that have served.
    private var upstreams: [PeerAddress: Upstream] = [:]
    /// When each was last replaced for want of a link.
    private var failedNanos: [PeerAddress: UInt64] = [:]
    /// How long each is left alone after a failure, if an attempt to return to it has failed too.
    private var restNanos: [PeerAddress: UInt64] = [:]

    init(_ join: [PeerAddress], own: NodeID) {
        self.join = join
        hashes = join.reduce(into: [:]) { hashes, address in
            let text: [UInt8] = Array("\(own.raw) \(address.host) \(address.port)".utf8)
            hashes[address] = SipHash.checksum.hash(text.span)
        }
        dialed = Array(join.prefix(Cluster.Limits.holdersCount))
        reserve = Array(join.dropFirst(Cluster.Limits.holdersCount))
    }

    /// The addresses that this node is most likely to need during a DNS outage.
    var likely: [(host: String, port: Int)] {
        (dialed + reserve).prefix(Limits.spareNamesCount).map { (host: $0.host, port: $0.port) }
    }

    /// Replaces the addresses of the full nodes.
    mutating func learn(_ addresses: [NodeID: PeerAddress]) {
        learned = Dictionary(addresses.map { ($0.value, $0.key) }) { first, _ in first }
        reserve.removeAll { !join.contains($0) && learned[$0] == nil }
        reserve += learned.keys.filter { !reserve.contains($0) && !dialed.contains($0) }
    }

    /// Whether an address may lead to another node than `--join` and the open connections do.
    ///
    /// The operator's route to a node may be a tunnel, and its own address unreachable from here.
    private func isUseful(_ address: PeerAddress, _ states: [Reach]) -> Bool {
        guard !join.contains(address) else { return true }
        guard let node: NodeID = learned[address] else { return false }
        return !states.contains { $0.node == node } && !join.contains { answered[$0] == node }
    }

    /// Puts the next one in the place of one that has had no link, or no lease, for a while.
    ///
    /// - Parameters:
    ///   - states: for each of `dialed`.
    ///   - now: CLOCK_BOOTTIME.
    /// - Returns: nil while nothing needs to change.
    mutating func replaced(_ states: [Reach], now: UInt64) -> Exchange? {
        for (address, state) in zip(dialed, states) {
            if let node: NodeID = state.node { answered[address] = node }
            if case .connected(_, true) = state { downNanos[address] = nil }
        }
        let next: Int? = reserve.firstIndex { isUseful($0, states) }
        if let next, dialed.count < Cluster.Limits.holdersCount, states.first?.node != nil {
            dialed.append(reserve.remove(at: next))
            return (nil, dialed[dialed.count - 1])
        }
        for (at, state) in states.enumerated() {
            if case .connected(_, true) = state { continue }
            let since: UInt64 = downNanos[dialed[at]] ?? now
            downNanos[dialed[at]] = since
            // The last connection still takes opt-outs, although it has no lease.
            let isLast: Bool = state.node != nil && states.count { $0.node != nil } == 1
            guard let next, state != .connecting, !isLast, now >= since + Limits.holderDownNanos
            else { continue }
            failedNanos[dialed[at]] = now
            return exchange(at, for: next, now)
        }
        return nil
    }

    /// Records what the connection to a serving upstream node shows.
    mutating func observe(_ upstream: Upstream, at address: PeerAddress) {
        let shortest: UInt64 = upstreams[address]?.roundTripNanos ?? .max
        upstreams[address] = upstream
        upstreams[address]?.roundTripNanos = min(shortest, upstream.roundTripNanos)
        restNanos[address] = nil
    }

    /// An address that has not served yet gets the best tier that it could have.
    private func tier(_ address: PeerAddress) -> Tier {
        let isLeading: Bool = join.prefix { upstreams[$0]?.isReplica ?? true }.contains(address)
        var standing: Standing = isLeading ? .leadingReplica : .ordinary
        // The names of other regions do not say which of them is nearer.
        if !isLeading, let upstream: Upstream = upstreams[address], upstream.distance == .far {
            let isSlow: Bool = upstreams.values.contains {
                $0.distance == .far
                    && upstream.roundTripNanos > $0.roundTripNanos * 3 / 2 + Limits.equalTripNanos
            }
            if isSlow { standing = .slow }
        }
        return Tier(distance: upstreams[address]?.distance ?? .zone, standing: standing)
    }

    private func isBefore(_ one: PeerAddress, _ other: PeerAddress) -> Bool {
        (tier(one), hashes[one] ?? .max) < (tier(other), hashes[other] ?? .max)
    }

    /// Those of the connected addresses that share the lookups, the best first; none until all of
    /// them have served.
    func preferred(among connected: [PeerAddress]) -> [PeerAddress] {
        guard connected.allSatisfy({ upstreams[$0] != nil }) else { return [] }
        let best: Tier? = connected.map(tier).min()
        return connected.filter { tier($0) == best }.sorted(by: isBefore)
    }

    private func isUnavailable(_ address: PeerAddress) -> Bool {
        upstreams[address].map { unavailable.contains($0.name) } ?? false
    }

    private func isRested(_ address: PeerAddress, now: UInt64) -> Bool {
        guard let failed: UInt64 = failedNanos[address] else { return true }
        let rest: UInt64 = restNanos[address] ?? Limits.upstreamReturnNanos
        return now >= failed + (isUnavailable(address) ? Limits.holderRestNanos : rest)
    }

    /// Puts one of `--join` in the place of a learned address, or of the worse one if it may rank
    /// higher.
    ///
    /// - Parameters:
    ///   - serving: how many of `dialed` can answer now.
    ///   - now: CLOCK_BOOTTIME.
    /// - Returns: as `replaced`.
    mutating func improved(serving: Int, now: UInt64) -> Exchange? {
        guard serving == dialed.count else { return nil }
        let ranked: [PeerAddress] = dialed.sorted(by: isBefore)
        guard let best = ranked.first, let worst = ranked.last else { return nil }
        let standIn: PeerAddress? = dialed.first { !join.contains($0) }
        let leaving: PeerAddress = standIn ?? worst
        // Keep the only ready node: the other may stop before the new connection works.
        if !isUnavailable(leaving), dialed.contains(where: isUnavailable) { return nil }
        // With one node in the zone and a spare in the region, only another node of the zone would
        // be a gain. Untried addresses are then dialed only if the cluster may have such a node.
        let explores: Bool =
            tier(best).distance != .zone || tier(worst).distance != .region
            || learned.values.contains {
                !distantVoters.contains($0) && !answered.values.contains($0)
            }
        let candidates: [PeerAddress] = reserve.filter { address in
            guard join.contains(address), isRested(address, now: now) else { return false }
            if standIn != nil { return true }
            guard explores || upstreams[address] != nil else { return false }
            // The hash does not move a connection that is only a spare.
            return tier(worst) == tier(best)
                ? isBefore(address, worst) : tier(address) < tier(worst)
        }
        guard let address = candidates.min(by: isBefore),
            let next: Int = reserve.firstIndex(of: address),
            let at: Int = dialed.firstIndex(of: leaving)
        else { return nil }
        let rest: UInt64 = restNanos[address] ?? Limits.upstreamReturnNanos
        restNanos[address] = min(2 * rest, Limits.holderRestNanos)
        retiring = leaving
        return exchange(at, for: next, now)
    }

    /// Returns the `retiring` address once its connection is to be closed.
    ///
    /// - Parameters:
    ///   - serving: how many of `dialed` can answer now.
    ///   - isConnected: whether that connection is still open.
    /// - Returns: nil while it must stay open.
    mutating func retired(serving: Int, isConnected: Bool) -> PeerAddress? {
        serving == dialed.count || !isConnected ? retiring.take() : nil
    }

    private mutating func exchange(_ at: Int, for next: Int, _ now: UInt64) -> Exchange {
        let old = dialed[at]
        dialed[at] = reserve.remove(at: next)
        if dialed[at] == retiring { retiring = nil }
        reserve.append(old)
        downNanos[old] = nil
        downNanos[dialed[at]] = now
        return (old, dialed[at])
    }
}
