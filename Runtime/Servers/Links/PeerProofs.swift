// A link that stands shows further keys, so that the cluster's key changes and no link ends.
//
//     frame `keys`    for each key that the sender accepts: id u32 | u8 | proof 32 B
//     proof           HMAC-SHA-256(key, what this connection's keys come from | direction)
//     u8              1: all that are linked with the sender have shown this key as well
//
// A proof belongs to one direction of one connection: it can be neither recorded nor sent back, and
// whoever sits between two nodes with the old key has two connections. When a key is accepted no
// more, a link goes on if its peer has shown one that is. Frames and packets keep their keys, which
// came of fresh ones. A node with one key says nothing: its hello has shown it.

internal import Crypto
internal import Suppression

/// One key, as a peer shows it.
struct PeerProof: Equatable {
    static let bytes = 37

    let id: UInt32
    /// All that the sender is linked with have shown it.
    let isAround: Bool
    let code: [UInt8]

    /// Reads the body of a frame.
    static func read(_ body: Span<UInt8>) throws(PeerEnd) -> [PeerProof] {
        guard body.count % bytes == 0, body.count / bytes <= Limits.peerProofsCount else {
            throw .malformed
        }
        var proofs: [PeerProof] = []
        var cursor = ByteCursor()
        do {
            for _ in 0..<body.count / bytes {
                let id = try cursor.u32(body)
                let isAround = try cursor.u8(body) == 1
                let code = try cursor.take(32, of: body)
                proofs.append(PeerProof(id: id, isAround: isAround, code: code))
            }
        } catch { throw .malformed }
        return proofs
    }
}

/// Which keys the two ends of one connection have shown each other.
struct PeerProofs {
    private let ours: [UInt8]
    private let theirs: [UInt8]
    /// The key of the hellos.
    let greeted: UInt32
    /// What the peer has said last; nil while its hello stands for it.
    var heard: [PeerProof]?
    /// What was said last, without the proofs.
    var said: [UInt32: Bool]?

    init(_ schedule: PeerSchedule, ours direction: PeerDirection) {
        ours = schedule.binding(direction)
        theirs = schedule.binding(direction.reversed)
        greeted = schedule.secret.id
    }

    /// The body of a frame that shows these keys.
    func body(_ keys: [PeerSecret], around: [UInt32: Bool]) -> [UInt8] {
        var body: [UInt8] = []
        for key in keys {
            body.append(bigEndian: key.id)
            body.append(around[key.id] == true ? 1 : 0)
            body.append(contentsOf: key.proof(of: ours))
        }
        return body
    }

    /// Whether the peer has this key.
    func hasShown(_ key: PeerSecret) -> Bool {
        guard let heard else { return key.id == greeted }
        return heard.contains { $0.id == key.id && key.isProof($0.code, of: theirs) }
    }

    /// Whether the peer says that all its own peers have it; one with a single key has no others.
    func isAround(_ id: UInt32) -> Bool { heard?.first { $0.id == id }?.isAround ?? true }
}

/// What a linked peer has of one key.
public struct PeerHolding: Sendable {
    /// Who it is.
    public let peer: PeerIdentity
    /// It has shown the key.
    public let hasKey: Bool
    /// So have all that it is linked with, as it says.
    public let isAround: Bool
}

extension PeerServer {
    /// Accepts these keys from now on; connections whose peer has shown none of them end.
    public func accept(_ keys: PeerKeys) {
        self.keys = keys
        for link in byID.values {
            let isWelcome =
                link.proofs.map { keys.all.contains(where: $0.hasShown) }
                ?? link.secret.map { keys.accepted($0.id) != nil } ?? true
            if !isWelcome { link.fail(.wrongKey) }
        }
        // Whoever was refused under the keys of before is dialed at once.
        for index in targets.indices where targets[index].link == nil { targets[index].due = now }
        showKeys()
    }

    /// What each linked peer has of a key.
    public func holdings(of key: PeerSecret) -> [PeerHolding] {
        byID.values.compactMap { link in
            guard link.isLinked, let peer = link.peer, let proofs = link.proofs else { return nil }
            let hasKey = proofs.hasShown(key)
            return PeerHolding(peer: peer, hasKey: hasKey, isAround: proofs.isAround(key.id))
        }
    }

    /// Tells each peer what it has not heard of our keys.
    func showKeys() {
        var around: [UInt32: Bool] = [:]
        for key in keys.all {
            around[key.id] = keys.all.count == 1 || holdings(of: key).allSatisfy(\.hasKey)
        }
        for link in byID.values where link.isLinked {
            guard let proofs = link.proofs, proofs.said != around,
                proofs.said != nil || keys.all.map(\.id) != [proofs.greeted]
            else { continue }
            let body = proofs.body(keys.all, around: around)
            if link.say(.keys, body.span) { link.proofs?.said = around }
        }
    }
}

extension PeerLink {
    /// The peer says which keys it has now.
    func takeProofs(_ body: Span<UInt8>) throws(PeerEnd) {
        let heard = try PeerProof.read(body)
        proofs?.heard = heard
        guard let proofs, server.keys.all.contains(where: proofs.hasShown) else { throw .wrongKey }
    }
}
