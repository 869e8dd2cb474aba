// What differs on a connection between a site and its upstream node: the hellos, and fewer frames.
//
//     "QLS1" | key ID u32 | length u16 | Noise message, whose payload is a `PeerIdentity`
//
// The first 8 bytes are Noise's prologue. A recorded first hello opens, so nothing counts before
// `ready`, as between members.

internal import Crypto
internal import EventLoop
internal import Suppression

/// The keys of one site's handshake.
public struct SiteSecret: Equatable, Sendable {
    let id: UInt32
    let preSharedKey: [UInt8]
    let staticKey: [UInt8]

    /// `staticKey` is the X25519 public key on a site, and the private key on its upstream node.
    public init(id: UInt32, preSharedKey: [UInt8], staticKey: [UInt8]) {
        self.id = id
        self.preSharedKey = preSharedKey
        self.staticKey = staticKey
    }

    fileprivate var prologue: [UInt8] {
        var bytes: [UInt8] = SiteRole.magic
        bytes.append(bigEndian: id)
        return bytes
    }

    fileprivate func hello(_ message: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = prologue
        bytes.append(field: message)
        return bytes
    }
}

/// The side of a `PeerServer` whose connections all use site keys.
public enum SiteRole: Equatable, Sendable {
    /// A site, which only dials.
    case site(SiteSecret)
    /// An upstream node, which only listens, and accepts these keys by their IDs.
    case upstream([UInt32: SiteSecret])

    fileprivate static let magic: [UInt8] = Array("QLS1".utf8)
    fileprivate static let headBytes: Int = 10

    var isUpstream: Bool { if case .upstream = self { true } else { false } }

    fileprivate func secret(_ id: UInt32) -> SiteSecret? {
        switch self {
        case .site(let own): own.id == id ? own : nil
        case .upstream(let all): all[id]
        }
    }
}

extension PeerLinkID {
    /// The site listener's connections are numbered from here, apart from the peer port's.
    static let firstOfSites: UInt64 = 1 << 62

    /// Whether the site listener has accepted this connection.
    public var isOfSite: Bool { raw >= PeerLinkID.firstOfSites }
}

extension PeerServer {
    /// Replaces the site keys, and closes every connection whose key is not among the new ones.
    public func accept(_ role: SiteRole) {
        precondition(role.isUpstream == site?.isUpstream, "a server keeps its side")
        guard role != site else { return }
        site = role
        for link in byID.values {
            if let used = link.siteSecret, role.secret(used.id) != used { link.fail(.wrongKey) }
        }
        for index in targets.indices { (targets[index].due, targets[index].failures) = (now, 0) }
    }
}

extension PeerLink {
    /// Sends a site's hello.
    func greet(asSite secret: SiteSecret) {
        var handshake: SiteHandshake = SiteHandshake(
            prologue: secret.prologue,
            upstream: secret.staticKey,
            preSharedKey: secret.preSharedKey
        )
        do {
            output += secret.hello(
                try handshake.write(server.identity.encoded(), to: secret.staticKey)
            )
        } catch { return fail(error) }
        (siteSecret, siteHandshake) = (secret, handshake)
        markDirty()
    }

    /// Takes the other side's hello, and returns its length; nil if more has to come.
    func takeSiteHello(_ bytes: Span<UInt8>, _ role: SiteRole) throws(PeerEnd) -> Int? {
        var head: [UInt8] = []
        for at in 0..<min(bytes.count, SiteRole.headBytes) { head.append(bytes[at]) }
        guard SiteRole.magic.starts(with: head.prefix(4)) else { throw .garbage }
        guard head.count == SiteRole.headBytes else { return nil }
        let length: Int = Int(head[8]) << 8 | Int(head[9])
        guard length <= Limits.peerHelloBytes else { throw .garbage }
        let id: UInt32 = head[4..<8].reduce(0) { $0 << 8 | UInt32($1) }
        guard let secret: SiteSecret = role.secret(id) else { throw .wrongKey }
        let end: Int = SiteRole.headBytes + length
        guard bytes.count >= end else { return nil }
        var message: [UInt8] = []
        for at in SiteRole.headBytes..<end { message.append(bytes[at]) }
        if role.isUpstream { try answerSite(message, secret) } else { try meetUpstream(message) }
        return end
    }

    private func answerSite(_ message: [UInt8], _ secret: SiteSecret) throws(PeerEnd) {
        guard let own = try? SiteHandshake.PrivateKey(rawRepresentation: secret.staticKey) else {
            throw .wrongKey
        }
        var handshake: SiteHandshake = SiteHandshake(
            prologue: secret.prologue,
            upstream: Array(own.publicKey.rawRepresentation),
            preSharedKey: secret.preSharedKey
        )
        var site: PeerIdentity = try identity(in: try handshake.read(message, with: own))
        guard !site.holdsAll, !site.isHandingOver else { throw .malformed }
        // A site can then report neither as a member nor as a node of another site.
        site.node = NodeID(raw: UInt64(secret.id) << 32 | site.node.raw & 0xFFFF_FFFF)
        site.address = []
        let theirs: [UInt8] = Array(message.prefix(PeerExchange.keyBytes))
        output += secret.hello(try handshake.write(server.identity.encoded(), to: theirs))
        markDirty()
        let (fromSite, toSite): (PeerCipher, PeerCipher) = handshake.split()
        seals = PeerSeals(sealer: FrameSealer(toSite), opener: FrameOpener(fromSite))
        (peer, siteSecret, phase) = (site, secret, .waiting)
        if let refusal: PeerEnd = server.identity.refusal(of: site) { leave(refusal, nil) }
    }

    private func meetUpstream(_ message: [UInt8]) throws(PeerEnd) {
        guard var handshake: SiteHandshake = siteHandshake.take() else { throw .malformed }
        let own: SiteHandshake.PrivateKey = handshake.fresh
        let upstream: PeerIdentity = try identity(in: try handshake.read(message, with: own))
        let (fromSite, toSite): (PeerCipher, PeerCipher) = handshake.split()
        seals = PeerSeals(sealer: FrameSealer(fromSite), opener: FrameOpener(toSite))
        (peer, phase) = (upstream, .waiting)
        propose(to: upstream)
    }

    private func identity(in payload: [UInt8]) throws(PeerEnd) -> PeerIdentity {
        var cursor: ByteCursor = ByteCursor()
        do { return try PeerIdentity.decode(payload.span, at: &cursor) } catch { throw .malformed }
    }
}

extension PeerFrameKind {
    /// Whether a site may send it; the others can stop a voter's writes, or reach its members.
    var isPermittedFromSite: Bool {
        switch self {
        case .ready, .frame, .ping, .pong, .farewell: true
        case .cloned, .aside, .keys, .packet, .packetsArrive: false
        }
    }
}
