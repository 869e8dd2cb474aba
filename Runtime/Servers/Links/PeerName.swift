// What a peer server remembers about an address with a host name, for the time when DNS fails.

internal import EventLoop
internal import Suppression

/// A peer's host name that does not resolve.
public struct UnresolvedName: Equatable, Sendable {
    /// The name with its port.
    public let address: String
    /// No name server answers; otherwise one says that the name does not exist.
    public let isUnanswered: Bool
    /// The node is connected to that peer all the same.
    public let isConnected: Bool
}

/// The lookups of one `host:port`, and the IP addresses at which its node was found.
final class PeerName {
    let host: String
    /// The lookup in progress, which is never cancelled while the server runs.
    var lookup: BlockingCall?
    /// When the last lookup began, in milliseconds on the server's clock.
    var askedAt: UInt64?
    /// Why the last finished lookup failed; nil if it succeeded.
    var failure: LookupFailure?
    /// The result of the last successful lookup.
    var addresses: [String] = []
    /// Where the last connection came from whose node advertised this name.
    var inbound: String?
    /// The node that answered the last successful dial, and its IP address.
    private var answered: (node: NodeID, host: String)?
    /// The dials of last good addresses since that dial.
    private var fallbacksCount: Int = 0

    init(host: String) { self.host = host }

    /// Whether a lookup has been in progress for at least so long.
    func hasWaited(milliseconds: UInt64, now: UInt64) -> Bool {
        lookup != nil && now >= (askedAt ?? now) + milliseconds
    }

    func noteAnswer(of node: NodeID, at host: String) {
        answered = (node, host)
        fallbacksCount = 0
    }

    /// Whether this node answered the last successful dial.
    func belongs(to node: NodeID) -> Bool { answered?.node == node }

    /// The last good addresses; each call begins with the next one.
    func nextFallbacks() -> [String] {
        var hosts: [String] = addresses
        // The other addresses of the name may belong to other nodes.
        if let host: String = answered?.host, hosts.contains(host) { hosts = [host] }
        if let inbound, !hosts.contains(inbound) { hosts.append(inbound) }
        guard !hosts.isEmpty else { return [] }
        defer { fallbacksCount += 1 }
        return hosts.rotated(by: fallbacksCount)
    }
}

extension [String] {
    /// The same elements, beginning at another one; the array must not be empty.
    func rotated(by steps: Int) -> [String] {
        Array(self[(steps % count)...] + self[..<(steps % count)])
    }
}
