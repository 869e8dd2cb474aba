// One connection with `CLIENT TRACKING`, and the allows that last as long as it does.
//
//     client   MGET a b                      PING
//     node               1 1  [forget b]           PONG   ...   [forget a]
//     here     a, b arriving   b is not            a is kept     a is not
//
// A node takes back what must not be kept, such as the word of a deployed function, *behind* its
// reply. So an allow is kept only after one more question, which left when that reply was here.

/// For one thread at a time; after an error, for nobody.
final class Tracking {
    /// Bytes, because two spellings that are equal as `String` are two keys to a node.
    typealias Key = [UInt8]

    private(set) var kept: Set<Key> = []
    /// When the last question left that the node answered with an allow.
    private(set) var provedAt: ContinuousClock.Instant?
    private var arriving: Set<Key> = []
    private let socket: TrackingSocket

    /// Says who asks, and that answers are kept.
    init(_ socket: TrackingSocket, key: String) throws(TrackingLost) {
        self.socket = socket
        // `HELLO` would need a user's name, and `default` may be that of another tenant.
        _ = try ask(["AUTH", key])
        _ = try ask(["HELLO", "3"])
        guard try ask(["CLIENT", "TRACKING", "ON"]) == .line("+OK") else { throw TrackingLost() }
    }

    /// Hears what the node has taken back meanwhile; the deadline holds for `fetch` as well.
    func catchUp(until deadline: ContinuousClock.Instant) throws(TrackingLost) {
        socket.deadline = deadline
        while socket.hasUnread {
            guard case .push(let push) = try socket.receive() else { throw TrackingLost() }
            take(push)
        }
    }

    /// Which keys are allowed; keeps those, up to `size` in all, and is empty for a wrong question.
    func fetch(_ keys: [Key], size: Int) throws(TrackingLost) -> [Bool] {
        let now = ContinuousClock.now
        arriving = Set(keys)
        let reply = try ask(["MGET"], keys)
        if case .line(let error) = reply, error.hasPrefix("-REFUSED") { return [] }
        guard case .list(let said) = reply, said.count == keys.count else { throw TrackingLost() }
        let allowed = said.map { $0 == .text([UInt8(ascii: "1")]) }
        for (key, isAllowed) in zip(keys, allowed) where !isAllowed { forget(key) }
        guard allowed.contains(true) else { return allowed }
        guard try ask(["PING"]) == .line("+PONG") else { throw TrackingLost() }
        provedAt = now
        if kept.count + arriving.count(where: { !kept.contains($0) }) > size { kept.removeAll() }
        kept.formUnion(arriving.prefix(size))
        return allowed
    }

    private func ask(_ words: [String], _ keys: [Key] = []) throws(TrackingLost) -> TrackingMessage
    {
        try socket.send(words.map { Array($0.utf8) } + keys)
        while true {
            let message = try socket.receive()
            guard case .push(let push) = message else { return message }
            take(push)
        }
    }

    /// A push that names no keys, or is not understood, takes back all.
    private func take(_ push: [TrackingMessage]) {
        guard push.count == 2, push[0] == .text(Array("invalidate".utf8)),
            case .list(let keys) = push[1]
        else { return forgetAll() }
        for key in keys {
            guard case .text(let key) = key else { return forgetAll() }
            forget(key)
        }
    }

    private func forget(_ key: Key) {
        kept.remove(key)
        arriving.remove(key)
    }

    private func forgetAll() {
        kept.removeAll()
        arriving.removeAll()
    }
}
