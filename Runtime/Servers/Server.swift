// A server on one loop, whatever it speaks: doors, seats, turns, times and ends.
//
//     accepted --admit--> place (slot, generation, peer) --> connection ... forget --> slot free
//                 |
//                 +--> turned away: the server is full, or this peer has its share
//
// A protocol adds a subclass of `Connection`, which reads and answers, and one of `Server`, which
// makes it. The server owns no turn: its node calls `serveReady` and `flush` from the loop's turn,
// in between whatever machines have to step. Small requests are answered in the iteration in which
// they came, for one time slice. Batches, and whatever did not fit, take turns in the backlog.
//
// A slot is reused, its generation never within 2^32 tenants, so a number from an earlier tenant
// names nobody. Deadlines are compared by one sweep twice a second instead of a timer a connection:
// time is a number that the sweep sets, never read while parsing. Empty buffers are lent from one
// stock.

public import EventLoop

/// How many may be connected to a server, and what they may keep there.
public struct ServerBounds: Sendable {
    /// Connections at once; more are closed as they come.
    public var connections = Limits.connections
    /// At the limit of the server or of a peer, its longest-idle connection makes room, if any.
    public var closesIdleWhenFull: Bool = false
    /// The same at the limit of the server alone; a new connection also waits a moment for room.
    public var closesIdleForOthers: Bool = false
    /// Connections at once of one IPv4 address or IPv6 /56; more are closed as they come.
    ///
    /// A server counts by itself, so K loops allow K times as many.
    public var connectionsPerPeer = Limits.connectionsPerPeer
    /// The half rule: such a peer may connect only while more connections are free than it has.
    public var halvesForPeers: Bool = false
    /// The bound for loopback and `proxies`, which speak for many: none but `connections`.
    public var connectionsFromLoopback = Int.max
    /// Whose word on their clients is believed: X-Forwarded-For.
    public var proxies = Networks.loopback
    /// Whose connections begin with a PROXY header; they are closed if they do not.
    public var proxyHeaders = Networks()
    /// Bytes of unfinished requests that all connections may keep together, beyond 4 KiB each; the
    /// request that would exceed it is refused, small ones go on.
    public var unfinishedBytes = Limits.unfinishedBytes
    /// The budget that large batches share with those of other servers; nil for none.
    public var memory: MemoryBudget?
    /// Milliseconds between two looks at all deadlines; 0 leaves them to calls of `sweep`.
    public var sweepMilliseconds = Limits.sweepMilliseconds

    /// The defaults.
    public init() {}
}

/// What a server has counted since its start, whatever it speaks; read it on its loop.
public struct Traffic: Sendable {
    /// Connections taken.
    public internal(set) var accepted = 0
    /// Connections closed at once because `ServerBounds.connections` were open.
    public internal(set) var turnedAway = 0
    /// Connections closed at once because their peer had its share.
    public internal(set) var turnedAwayPeers = 0
    /// Connections closed because they did not begin with the PROXY header that was due.
    public internal(set) var unproxied = 0
    /// Connections closed before anything was answered, for any of these causes.
    public var turnedAwayInAll: Int { turnedAway + turnedAwayPeers + unproxied }
    /// Connections open now.
    public internal(set) var open = 0
    /// Requests refused because all together would have kept more than
    /// `ServerBounds.unfinishedBytes`.
    public internal(set) var crowded = 0
    /// Large batches refused because they did not fit `ServerBounds.memory`.
    public internal(set) var overMemory: Int = 0
    /// Bytes read from peers.
    public internal(set) var receivedBytes = 0
    /// Bytes given to the kernel or queued for it.
    public internal(set) var sentBytes = 0
    /// Connections that ended because their reader stalled.
    public internal(set) var stalled = 0
}

/// Whose room an unfinished request takes.
enum Payer: Hashable {
    /// A caller that the service knows, by the service's number.
    case known(UInt64)
    case peer(PeerKey)
}

/// A seat of a server; a plain value.
struct Place {
    let slot: UInt32
    let generation: UInt32
    /// Nil if the peer was gone before it could be asked.
    var peer: PeerKey?
    /// The peer's word on its clients is believed.
    var isProxy = false
    /// False once the peer has left, while its call still waits.
    var countsForPeer: Bool = true
}

/// Names one request of one connection of one server; a plain value.
public struct Exchange: Hashable, Sendable {
    let slot: UInt32
    /// Tells the slot's tenants apart; it never repeats within 2^32 connections of one slot.
    let generation: UInt32
    let request: UInt64
}

/// What servers have in common.
public class Server: ListenerOwner {
    /// What has been counted since the start.
    public internal(set) final var traffic = Traffic()
    /// True after `drain`.
    public private(set) final var isDraining = false

    final let loop: Loop
    /// The loop's running time at the last sweep, in milliseconds.
    private(set) final var now: UInt64

    /// Nil for a server that neither counts nor logs its requests.
    package private(set) final var recorder: RequestRecorder?
    /// Nil without TLS.
    private(set) final var handshakes: Handshakes?

    private var bounds: ServerBounds
    private var activityCount: UInt64 = 0
    /// Idle connections, the longest-idle last; one search serves many new connections.
    private var idleOrder: [(exchange: Exchange, lastActivity: UInt64)] = []
    /// Since when the server is full and can close no connection; nil while it has room.
    private var fullSinceMillis: UInt64?
    private var timer: Timer?
    private var listeners: [Listener] = []
    private(set) var slots: [Connection?] = []
    private var generations: [UInt32] = []
    private var freeSlots: [UInt32] = []
    private var peers: [PeerKey: Int] = [:]
    private var ready: [Connection] = []
    private(set) final var backlog: Backlog<Connection> = Backlog()
    /// Whether the next turn looks at the waiting function calls.
    final var mustReviewCalls: Bool = false
    /// The bodies of departed callers' calls have taken all the room that they may.
    private(set) final var hasManyDepartedBytes: Bool = false
    /// The requests that wait for their response, by owner; see `countsWaiting`.
    final var waitingCounts: [Lane: Int] = [:]
    private var dirtied: [Connection] = []
    private var spare: [[UInt8]] = []
    private var unfinishedBytes = 0
    private var unfinished: [Payer: Int] = [:]

    /// Makes a server that listens nowhere yet; the loop keeps it until `close`.
    init(_ loop: Loop, _ bounds: ServerBounds) throws(LoopError) {
        self.loop = loop
        self.bounds = bounds
        now = loop.clock.nanoseconds() / 1_000_000
        guard bounds.sweepMilliseconds > 0 else { return }
        timer = try Timer(
            on: loop,
            after: bounds.sweepMilliseconds,
            every: bounds.sweepMilliseconds
        ) { [self] in sweep(now: self.loop.clock.nanoseconds() / 1_000_000) }
    }

    /// Makes the connection that speaks the server's protocol.
    func connection(at place: Place, _ stream: Stream) -> Connection {
        preconditionFailure("each protocol makes its own")
    }

    /// Gives the server its listener's TLS and counters; call it before `listen`.
    package final func serve(_ listener: ListenerState) throws(LoopError) {
        recorder = RequestRecorder(listener)
        if let acceptor = listener.tls { handshakes = try Handshakes(acceptor, on: loop) }
    }

    /// Changes which proxies are trusted; open connections keep what they began with.
    package final func trust(proxies: Networks, proxyHeaders: Networks) {
        bounds.proxies = proxies
        bounds.proxyHeaders = proxyHeaders
    }

    // MARK: doors

    /// Opens a door; may be called for several.
    ///
    /// With `sharePort` other loops listen on the same port (see `Listener`).
    public final func listen(host: String, port: Int, sharePort: Bool = false) throws(LoopError) {
        listeners.append(
            try Listener(on: loop, host: host, port: port, sharePort: sharePort, owner: self)
        )
    }

    /// The bound ports, in the order of `listen`.
    public final var ports: [Int] { listeners.map(\.port) }

    /// Gives an accepted stream a seat and begins to read, or closes it.
    public final func listener(_ listener: Listener, accepted stream: Stream) {
        // A stop exceeds the limit for the kernel's queue, but leaves descriptors for the store.
        let limit: Int = bounds.connections * (isDraining ? 2 : 1)
        guard traffic.open < limit || makeRoom() else {
            traffic.turnedAway += 1
            return stream.close()
        }
        let address = IPAddress(stream.peer.span)
        let peer = address.map { PeerKey($0) }
        let isProxy = address.map(bounds.proxies.contains) ?? false
        let isAnnounced = address.map(bounds.proxyHeaders.contains) ?? false
        guard admits(peer, isProxy: isProxy || isAnnounced) else { return stream.close() }
        traffic.accepted += 1
        traffic.open += 1
        let slot = freeSlots.popLast() ?? UInt32(slots.count)
        if slot == slots.count {
            slots.append(nil)
            generations.append(0)
        }
        generations[Int(slot)] &+= 1
        let place = Place(
            slot: slot,
            generation: generations[Int(slot)],
            peer: peer,
            isProxy: isProxy
        )
        let connection = connection(at: place, stream)
        if isAnnounced { connection.preface = [] }
        slots[Int(slot)] = connection
        if let handshakes {
            connection.handshake = Handshake(deadline: after(Limits.handshakeMilliseconds))
            handshakes.begin(connection, on: self)
        }
        stream.owner = connection
        stream.startReading()
    }

    /// A burst of new connections fills a server only until their requests are read and refused.
    public final func defersConnections() -> Bool {
        guard bounds.closesIdleForOthers, traffic.open >= bounds.connections, !hasManyHandshakes,
            !isDraining, longestIdle() == nil
        else {
            fullSinceMillis = nil
            return false
        }
        let since: UInt64 = fullSinceMillis ?? now
        fullSinceMillis = since
        return now < since + Limits.deferMilliseconds
    }

    private var hasManyHandshakes: Bool { handshakes?.count ?? 0 > bounds.connections / 4 }

    /// Closes a connection of a full server for a new one; false if none may be closed.
    private func makeRoom() -> Bool {
        if hasManyHandshakes { return handshakes?.closeOldest(on: self) == true }
        guard bounds.closesIdleWhenFull || bounds.closesIdleForOthers, let idle = longestIdle()
        else { return false }
        idle.closeIdle()
        return true
    }

    /// The same among the connections of a peer that has its share.
    private func closeLongestIdle(of peer: PeerKey) -> Bool {
        guard bounds.closesIdleWhenFull,
            let idle = idleConnections().last(where: {
                $0.place.peer == peer && !$0.stream.hasUnreadBytes
            })
        else { return false }
        idle.closeIdle()
        return true
    }

    private func longestIdle() -> Connection? {
        func next() -> Connection? {
            while let (exchange, lastActivity) = idleOrder.last {
                // The loop accepts a whole burst of connections before it reads any request.
                if let idle = connection(of: exchange), idle.lastActivity == lastActivity,
                    mayClose(idle), !idle.stream.hasUnreadBytes
                {
                    return idle
                }
                idleOrder.removeLast()
            }
            return nil
        }
        if let idle = next() { return idle }
        idleOrder = idleConnections().map { ($0.exchange, $0.lastActivity) }
        return next()
    }

    /// The connections that may be closed for a new one, the first choice last.
    private func idleConnections() -> [Connection] {
        func rank(_ idle: Connection) -> UInt64 { idle.isLingering ? 0 : idle.lastActivity }
        return slots.compactMap { $0 }.filter(mayClose).sorted { rank($0) > rank($1) }
    }

    private func mayClose(_ connection: Connection) -> Bool {
        guard bounds.closesIdleForOthers else { return connection.isBetweenRequests }
        let isNew: Bool =
            connection.request == 0
            && now < connection.acceptedMillis + Limits.firstRequestMilliseconds
        return connection.isLingering || connection.isBetweenRequests && !isNew
    }

    /// A rising number that orders connections by their last use; `now` is too coarse for that.
    final func nextActivity() -> UInt64 {
        activityCount += 1
        return activityCount
    }

    /// Counts a connection of a peer, unless it has its share.
    private func admits(_ peer: PeerKey?, isProxy: Bool) -> Bool {
        guard let peer else { return true }
        let count = peers[peer, default: 0]
        let isShared = isProxy || peer.isLoopback
        var limit: Int = isShared ? bounds.connectionsFromLoopback : bounds.connectionsPerPeer
        if bounds.halvesForPeers, !isShared, !isDraining {
            limit = min(limit, bounds.connections - traffic.open)
        }
        guard count < limit || closeLongestIdle(of: peer) else {
            traffic.turnedAwayPeers += 1
            return false
        }
        peers[peer] = count + 1
        return true
    }

    private func discount(_ peer: PeerKey?) {
        guard let peer, let count = peers[peer] else { return }
        peers[peer] = count > 1 ? count - 1 : nil
    }

    final func discount(_ place: inout Place) {
        if place.countsForPeer { discount(place.peer) }
        place.countsForPeer = false
    }

    /// The proxy has named its client: from now on the connection is the client's.
    ///
    /// - Returns: false if that client has its share.
    final func adopt(_ client: IPAddress, for place: inout Place) -> Bool {
        discount(place.peer)
        place.peer = nil
        place.isProxy = bounds.proxies.contains(client)
        guard admits(PeerKey(client), isProxy: place.isProxy) else { return false }
        place.peer = PeerKey(client)
        return true
    }

    /// True once more than half of the seats are taken: nobody may then keep one for long.
    final var isFilling: Bool { traffic.open > bounds.connections / 2 }

    /// Whether requests that begin to wait are counted; finding their owner takes time.
    final var countsWaiting: Bool { traffic.open > bounds.connections / 4 }

    /// Whether the server is filling, and this owner's counted requests take a quarter of it.
    final func hasManyWaiting(_ owner: Lane) -> Bool {
        isFilling && waitingCounts[owner, default: 0] > bounds.connections / 4
    }

    /// The address nearest to us that is none of `proxies`: the client, as they have noted it.
    ///
    /// - Parameter field: X-Forwarded-For, to which each proxy adds whom it was asked by.
    /// - Returns: nil where no address stands last.
    final func client(in field: Span<UInt8>) -> PeerKey? {
        var found: PeerKey?
        var end = field.count
        while end > 0 {
            var from = end
            while from > 0, field[from - 1] != 0x2C { from -= 1 }
            var (first, last) = (from, end)
            while first < last, field[first] == 0x20 { first += 1 }
            while first < last, field[last - 1] == 0x20 { last -= 1 }
            // What is no address was written by nobody whom we believe.
            guard let address = IPAddress(field.extracting(first..<last)) else { return found }
            found = PeerKey(address)
            if !bounds.proxies.contains(address) { return found }
            end = from - 1
        }
        return found
    }

    // MARK: turns

    /// `serveArrivals` and `serveBacklog`, for a node that has nothing to do in between.
    public final func serveReady() {
        serveArrivals()
        serveBacklog()
    }

    /// Serves new small requests for one time slice, and moves the others to the backlog.
    public final func serveArrivals() {
        handshakes?.deliver(on: self)
        if mustReviewCalls {
            mustReviewCalls = false
            let bytes: Int = reviewCalls()
            hasManyDepartedBytes = bytes > bounds.unfinishedBytes / Limits.departedBytesDivisor
        }
        guard !ready.isEmpty else { return }
        var arrivals: [Connection] = []
        swap(&ready, &arrivals)
        let slice: TimeSlice = TimeSlice(loop.clock)
        var isOver: Bool = false
        for connection in arrivals {
            let mustWait: Bool = isOver || connection.isBatch
            // The lane is looked up only under load.
            if mustWait || !backlog.isEmpty {
                let lane: Lane = connection.isBatch ? connection.lane.forBatch : connection.lane
                if mustWait || lane.isLong || backlog.contains(lane) {
                    if lane.work == .call { connection.queueCall() }
                    backlog.append(connection, to: lane, nowNanos: loop.clock.nanoseconds())
                    continue
                }
            }
            connection.takeTurn(in: slice)
            isOver = slice.isOver
        }
        arrivals.removeAll(keepingCapacity: true)
        if ready.isEmpty { swap(&ready, &arrivals) }
        if isFilling, hasBacklog, !isDraining { refuseCalls(beyond: bounds.connections / 2) }
    }

    /// Whether requests wait for `serveBacklog`.
    public final var hasBacklog: Bool { !backlog.isEmpty }

    /// Serves the backlog for one time slice, and at least one request of it.
    public final func serveBacklog() {
        guard hasBacklog else { return }
        let slice: TimeSlice = TimeSlice(loop.clock)
        var began: UInt64 = loop.clock.nanoseconds()
        while let connection = backlog.next(nowNanos: began) {
            connection.takeTurn(in: slice)
            let ended: UInt64 = loop.clock.nanoseconds()
            backlog.charge(nanos: ended - began)
            if slice.isOver { return }
            began = ended
        }
    }

    /// Writes to every connection that has answers; the end of the turn.
    public final func flush() {
        if !dirtied.isEmpty {
            var batch: [Connection] = []
            swap(&dirtied, &batch)
            for connection in batch { connection.flush() }
            batch.removeAll(keepingCapacity: true)
            if dirtied.isEmpty { swap(&dirtied, &batch) }
        }
        for listener in listeners { listener.resume() }
        if !ready.isEmpty || hasBacklog || !dirtied.isEmpty { loop.again() }
    }

    /// `serveReady` and `flush`, for a node that has nothing to do in between.
    public final func turn() {
        serveReady()
        flush()
    }

    /// Ends connections that are over time; the server's own timer calls it twice a second.
    ///
    /// - Parameter milliseconds: the new `now`; an argument, so that tests pass time by numbers.
    public final func sweep(now milliseconds: UInt64) {
        now = milliseconds
        mustReviewCalls = hasBacklog
        for connection in slots { connection?.sweep() }
    }

    /// The peer's `address:port` as ASCII; nil if the connection is gone.
    public final func peer(_ exchange: Exchange) -> [UInt8]? {
        connection(of: exchange)?.stream.peer
    }

    // MARK: ends

    /// Stops accepting, ends idle connections, and lets each other one end with its next answer.
    public final func drain() {
        isDraining = true
        // A connection in the kernel's queue may carry an opt-out whose caller has left.
        for listener in listeners { listener.acceptWaiting() }
        closeListeners()
        for connection in slots { connection?.drain() }
    }

    /// True once `drain` has nothing left to wait for.
    public final var isDrained: Bool { isDraining && traffic.open == 0 }

    /// Ends everything now; the close callbacks run with the loop.
    public final func close() {
        isDraining = true
        closeListeners()
        timer?.close()
        timer = nil
        handshakes?.results.close()
        for connection in slots { connection?.close() }
        ready.removeAll()
        backlog = Backlog()
        dirtied.removeAll()
        spare.removeAll()
    }

    private func closeListeners() {
        for listener in listeners { listener.close() }
        listeners.removeAll()
    }
}

@available(*, unavailable) extension Server: Sendable {}

/// What connections ask of their server.
extension Server {
    /// The time that lies this far ahead, seen from the last sweep, rounded up by one period.
    final func after(_ milliseconds: UInt64) -> UInt64 {
        now + milliseconds + bounds.sweepMilliseconds
    }

    /// Whose request this is; nil if that connection is gone.
    final func connection(of exchange: Exchange) -> Connection? {
        guard exchange.slot < slots.count, let connection = slots[Int(exchange.slot)],
            connection.place.generation == exchange.generation
        else { return nil }
        return connection
    }

    /// Frees the seat of a connection that has ended.
    final func forget(_ place: Place) {
        traffic.open -= 1
        fullSinceMillis = nil
        slots[Int(place.slot)] = nil
        freeSlots.append(place.slot)
        if place.countsForPeer { discount(place.peer) }
    }

    /// Notes that a connection has something to serve; once until its turn.
    final func list(_ connection: Connection) { ready.append(connection) }

    /// Has the loop come back for those who were listed outside of a turn.
    final func wake() { if !ready.isEmpty { loop.again() } }

    /// Notes that a connection has something to send; once until the next `flush`.
    final func dirty(_ connection: Connection) { dirtied.append(connection) }

    /// Counts what one connection keeps of an unfinished request.
    ///
    /// A payer may have more only while more is free than it has: alone it gets half of the room,
    /// the next one half of the rest, and so on.
    ///
    /// - Parameters:
    ///   - bytes: what it is to keep from now on.
    ///   - kept: what it kept before; what it keeps now, if that is possible.
    ///   - payer: the same in each call until it keeps nothing; nil for whom nothing bounds.
    /// - Returns: false if all connections together, or this payer's, would keep too much.
    final func keeps(_ bytes: Int, insteadOf kept: inout Int, of payer: Payer?) -> Bool {
        let rest = unfinishedBytes - kept
        let free = bounds.unfinishedBytes - rest
        let own = payer.map { unfinished[$0, default: 0] - kept } ?? 0
        guard bytes <= kept || own + bytes <= free else {
            traffic.crowded += 1
            return false
        }
        if let payer { unfinished[payer] = own + bytes > 0 ? own + bytes : nil }
        unfinishedBytes = rest + bytes
        kept = bytes
        return true
    }

    /// Lets a request's share of the process's memory grow to `bytes`; false if that does not fit.
    final func reserve(
        _ bytes: Int,
        in reservation: inout MemoryBudget.Reservation?,
        for tenant: UInt64
    ) -> Bool {
        let least: Int =
            traffic.open > Limits.fewConnectionsCount
            ? Limits.crowdedBatchBytes : Limits.largeBatchBytes
        guard bytes >= least, let budget = bounds.memory else { return true }
        if reservation == nil { reservation = MemoryBudget.Reservation(in: budget, for: tenant) }
        if reservation?.grow(to: bytes) == true { return true }
        reservation = nil  // at once, so that the next batch of this turn may fit
        traffic.overMemory += 1
        return false
    }

    /// An empty buffer.
    final func takeBuffer() -> [UInt8] { spare.popLast() ?? [] }

    /// Takes a buffer back once it is empty, and keeps it if it is worth keeping.
    final func giveBack(_ buffer: inout [UInt8]) {
        guard buffer.isEmpty, buffer.capacity > 0 else { return }
        let isWorthIt = buffer.capacity <= Limits.spareBufferBytes
        if isWorthIt, spare.count < Limits.spareBuffers, !isDraining { spare.append(buffer) }
        buffer = []
    }
}
