// CLIENT TRACKING: clients that keep answers, and messages that nobody asked for.
//
//     client   CLIENT TRACKING ON    GET allow:...
//     server   +OK                   $1 1             ... >2 invalidate *1 allow:...
//
// Which answers may have become others the service knows; here is how it says so. RESP3 lets such a
// message stand between two replies and never inside one, and the reply to EXEC has many parts. So
// a message waits while a run waits for its answer, or some command of a transaction for its turn.

internal import Wire

/// What a client that keeps answers wants to hear of.
public struct RESPTracking: Equatable, Sendable {
    /// Of all keys, and not of those that it has read.
    public internal(set) var isBroadcast = false
    /// With these beginnings alone, for a broadcast; empty for all.
    public internal(set) var prefixes: [[UInt8]] = []

    /// Reads the options behind `CLIENT TRACKING ON`; nil for one that is not known.
    init?(_ words: Span<RESPWord>, _ bytes: Span<UInt8>) {
        var at = 3
        while at < words.count {
            if words[at].reads("bcast", in: bytes) {
                isBroadcast = true
            } else if words[at].reads("prefix", in: bytes), at + 1 < words.count {
                at += 1
                prefixes.append(words[at].range.map { bytes[$0] })
            } else if !words[at].reads("noloop", in: bytes) {
                return nil
            }
            at += 1
        }
    }
}

/// A connection, whatever it asks.
public struct RESPSeat: Hashable, Sendable {
    let slot: UInt32
    let generation: UInt32

    /// The connection of a request.
    public init(_ exchange: Exchange) {
        slot = exchange.slot
        generation = exchange.generation
    }
}

extension RESPServer {
    /// Tells a client to forget what it keeps under these keys; nil: all of it.
    ///
    /// - Parameters:
    ///   - keys: as it has sent them.
    ///   - seat: the client's connection.
    /// - Returns: false if the connection is gone.
    @discardableResult
    public func invalidate(_ keys: [[UInt8]]?, of seat: RESPSeat) -> Bool {
        let place = Exchange(slot: seat.slot, generation: seat.generation, request: 0)
        // Whoever has ended it takes a message for the next reply.
        guard let connection = connection(of: place) as? RESPConnection, connection.isOpen,
            connection.isTold
        else { return false }
        connection.push(keys)
        return true
    }
}

extension RESPConnection {
    /// Answers `CLIENT TRACKING ON|OFF [BCAST] [PREFIX P ...] [NOLOOP]`.
    func track(
        _ words: Span<RESPWord>,
        _ bytes: Span<UInt8>,
        _ replies: inout RESPReplies
    ) {
        if words.count == 3, words[2].reads("off", in: bytes) {
            endTracking()
            return replies.simple("OK")
        }
        guard words.count > 2, words[2].reads("on", in: bytes) else {
            return replies.error("ERR syntax error")
        }
        guard let tracking = RESPTracking(words, bytes) else {
            return replies.error("ERR Quell supports CLIENT TRACKING ON with BCAST and PREFIX")
        }
        let size = tracking.prefixes.reduce(0) { $0 + $1.count + Limits.trackedPrefixBytes }
        guard size <= Limits.trackedPrefixesBytes else {
            return replies.error("ERR too many prefixes, or too long ones")
        }
        guard session.version == 3 else {
            return replies.error("ERR CLIENT TRACKING needs RESP3: send HELLO 3 first")
        }
        guard tracking.isBroadcast || tracking.prefixes.isEmpty else {
            return replies.error("ERR PREFIX option requires BCAST mode to be enabled")
        }
        guard tell(tracking) else {
            return replies.error(
                "REFUSED a cache node has no change feed; use a node that holds all data"
            )
        }
        self.tracking = tracking
        replies.simple("OK")
    }

    /// The client keeps nothing any more, or cannot be told.
    func endTracking() {
        guard tracking != nil else { return }
        tracking = nil
        dropPushes()
        tellNothing()
    }

    /// Nobody knows whose client this is: what it keeps it has to forget, and it hears no more.
    func pauseTracking() {
        guard isTold else { return }
        push(nil)
        tellNothing()
    }

    /// Somebody else asks from now on: what the client keeps are answers to another one.
    func renewTracking() {
        guard let tracking else { return }
        // Else it would go on keeping answers, and hear of nothing.
        guard tell(tracking) else { return leave() }
        push(nil)
    }

    private func tell(_ tracking: RESPTracking) -> Bool {
        guard server.service.track(tracking, exchange, session) else { return false }
        isTold = true
        session.isTracking = true
        return true
    }

    private func tellNothing() {
        guard isTold else { return }
        isTold = false
        session.isTracking = false
        _ = server.service.track(nil, exchange, session)
    }
}
