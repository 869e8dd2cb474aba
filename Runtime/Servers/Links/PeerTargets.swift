// Whom to dial, and when again: each failure doubles the wait, and chance spreads it.
//
//     wait = least * 2^failures, at most most; of it between a half and all, by chance
//
// Half of the wait is never given to chance: a peer that refuses must not be dialed in a row. A
// link that lived for as long as the longest wait forgives the failures before it; one that fell at
// once does not, or two nodes that disagree would dial each other without pause.

internal import EventLoop
internal import Suppression

/// An address that is to be linked.
struct PeerTarget {
    let host: String
    let port: Int
    /// Nil if the host is an IP address.
    var name: PeerName?
    /// The result of a lookup that no dial has used yet.
    var resolved: [String]?
    /// The latest dial went to last good addresses, without the result of a lookup.
    var isFallback: Bool = false
    /// The IP address at which the latest dial connected.
    var linkHost: String?
    /// Dials since the last link that lasted.
    var failures = 0
    /// The position among the server's keys of the one that the first dial uses.
    var firstKey: Int = 0
    /// Milliseconds on the server's clock.
    var due: UInt64 = 0
    /// A dial that is under way.
    var dial: PeerDial?
    /// The connection that it became.
    var link: PeerLinkID?
    /// Who answered last.
    var peer: Origin?
    /// It is our own address: never dialed again.
    var isOurs = false

    /// `127.0.0.1:80`, `[::1]:80` or `n1.example.com:80`.
    var address: [UInt8] { PeerTarget.address(host, port) }

    static func address(_ host: String, _ port: Int) -> [UInt8] {
        Array(addressText(host, port).utf8)
    }

    /// Notes who has answered the latest dial.
    mutating func answered(by origin: Origin) {
        peer = origin
        resolved = nil
        if let linkHost { name?.noteAnswer(of: origin.node, at: linkHost) }
    }

    /// Notes an attempt or a link that ended.
    ///
    /// - Parameters:
    ///   - lived: milliseconds as a link; 0 if it never was one.
    ///   - random: any 64 bits.
    mutating func ended(now: UInt64, lived: UInt64, random: UInt64) {
        dial = nil
        link = nil
        if lived >= Limits.peerRedialMostMilliseconds { failures = 0 }
        due = now + PeerTarget.wait(failures: failures, random: random)
        failures += 1
    }

    /// Milliseconds before the next dial.
    static func wait(failures: Int, random: UInt64) -> UInt64 {
        let doublings = UInt64(min(failures, 10))
        let whole = min(
            Limits.peerRedialLeastMilliseconds << doublings,
            Limits.peerRedialMostMilliseconds
        )
        return whole / 2 + random % (whole / 2 + 1)
    }
}

/// A dial that is under way: a name that is looked up, then a stream before it is a link.
final class PeerDial: StreamOwner {
    let address: [UInt8]
    let port: Int
    /// When a connection must have come about.
    var deadline: UInt64 = .max
    /// The IP address that is being dialed; nil while the dial waits for a lookup.
    var host: String?
    var stream: Stream?
    /// Literals that are still to be tried.
    var hosts: [String] = []
    private let server: PeerServer

    init(_ server: PeerServer, _ target: PeerTarget) {
        self.server = server
        address = target.address
        port = target.port
    }

    /// Nobody waits for it any more.
    func close() {
        hosts = []
        stream?.close()
    }

    func streamConnected(_ stream: Stream) { server.connected(self, stream) }

    func stream(_ stream: Stream, received bytes: Span<UInt8>) {}

    func streamEnded(_ stream: Stream, reason: EndReason) {
        self.stream = nil
        server.failed(self, PeerEnd(reason))
    }
}

extension PeerEnd {
    /// What a stream's end means for a link.
    init(_ reason: EndReason) {
        switch reason {
        case .closedHere: self = .closedHere
        case .peerClosed: self = .peerClosed
        case .overflow: self = .overflow
        case .failed(let code): self = .failed(code: code)
        }
    }
}
