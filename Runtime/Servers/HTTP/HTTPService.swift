// Where framing ends and policy begins: what a server asks of whoever knows the routes.
//
// The service sees a request as offsets into the connection's own bytes and appends its answer to
// the connection's own buffer; an answer that has to wait for a commit or a peer is promised with
// `.later` and given with an `Exchange`, which is a number, not a reference: it may travel to other
// threads and come back after its connection is gone, harmlessly.

public import Wire

/// How a route takes its body.
public enum BodyPlan: Sendable {
    /// Collected, then served; more than `limit` bytes is answered 413. 1 GiB is the most.
    /// `payer` is whoever the service knows to be behind it, by any number of its own: requests of
    /// one payer leave room for the others'.
    /// The body of a batch must also fit `ServerBounds.memory`.
    case whole(limit: Int, payer: UInt64? = nil, isBatch: Bool = false)
    /// Handed over piece by piece, without bound. A request without a body is served all the same.
    case streamed
    /// Not taken, as the head alone decides: who asks may not, or there is no such route. `serve`
    /// is asked at once, sees an empty body, and its answer ends the connection; a client that
    /// waits for `100 Continue` gets it instead. A small body (`RequestHead.isBodySmall`) is
    /// collected all the same, and the connection goes on.
    case unread
}

/// What a service did with a request.
public enum Disposition: Sendable {
    /// The answer is complete.
    case answered
    /// The answer comes with `HTTPServer.complete`; nothing was written yet.
    case later
}

/// Answers requests; all calls on the server's loop.
public protocol HTTPService: AnyObject {
    /// How this route takes its body, asked once the head is whole and a body follows; without
    /// effects, as it may be asked twice about one request.
    ///
    /// Who may ask is decided here: a body that is collected first and refused then costs memory
    /// that anybody could make us spend.
    /// - Parameter bytes: where `head`'s offsets point; valid during the call only.
    func plan(head: borrowing RequestHead, bytes: Span<UInt8>) -> BodyPlan

    /// The queue in which a request waits under load.
    func lane(head: borrowing RequestHead, bytes: Span<UInt8>) -> Lane

    /// The status with which this request is refused for load, so that its sender repeats it.
    func busyStatus(head: borrowing RequestHead, bytes: Span<UInt8>) -> HTTPStatus

    /// Tells of a function call that waited too long in its lane.
    func noteOverload(_ event: OverloadEvent, head: borrowing RequestHead, bytes: Span<UInt8>)

    /// Answers a whole request, or promises to.
    ///
    /// - Parameters:
    ///   - bytes: where `head`'s offsets point; valid during the call only, also for `.later`.
    ///   - exchange: what `HTTPServer.complete` wants for `.later`.
    ///   - answer: to be completed for `.answered`, to be left empty for `.later`.
    func serve(
        head: borrowing RequestHead,
        bytes: Span<UInt8>,
        exchange: Exchange,
        into answer: inout HTTPAnswer
    ) -> Disposition

    /// Begins a request whose body is streamed; called in the turn, with the head only.
    ///
    /// - Returns: `.later`, and the body follows through `receive`; or `.answered`, a refusal: the
    ///   connection answers, drops the body and closes.
    func begin(
        head: borrowing RequestHead,
        bytes: Span<UInt8>,
        exchange: Exchange,
        into answer: inout HTTPAnswer
    ) -> Disposition

    /// Takes the next bytes of a body, without chunk framing; at most 64 KiB a connection a turn.
    ///
    /// The answer may be completed from here, early: the connection sends it, drops the rest of the
    /// body and closes.
    /// - Parameter bytes: valid during the call only.
    /// - Returns: bytes taken, from the first on. With fewer than all nothing more is offered until
    ///   `HTTPServer.resume`; while reading has stopped for that, the peer's end goes unnoticed.
    func receive(_ exchange: Exchange, _ bytes: Span<UInt8>) -> Int

    /// The whole body was taken; called once, in the turn. The answer is owed from now on.
    func bodyEnded(_ exchange: Exchange)

    /// An exchange will never be answered: its connection ended or its framing broke.
    ///
    /// For every exchange that was begun streamed or whose answer is being streamed, at most once,
    /// and never after its answer was finished; at any time, also between turns.
    func abandoned(_ exchange: Exchange)

    /// A streamed answer may go on: less than 64 KiB of it wait now. In the turn, after a `send`
    /// that said false.
    func drained(_ exchange: Exchange)

    /// The pattern of a request's route for the access log, with no part of the request in it.
    func routeName(head: borrowing RequestHead, bytes: Span<UInt8>) -> String

    /// The value of `Quell-Unknown-Parameters` for the request that was just served or begun.
    ///
    /// The server adds the header to the response, whichever route writes it and however late.
    func takeUnknownParameters() -> String?

    /// Whether the node fails a health check, so that a load balancer prefers other nodes.
    var isUnready: Bool { get }
}

/// For services that stream nothing.
extension HTTPService {
    /// A programmer error: the plan of a route says `.streamed`.
    public func begin(
        head: borrowing RequestHead,
        bytes: Span<UInt8>,
        exchange: Exchange,
        into answer: inout HTTPAnswer
    ) -> Disposition {
        preconditionFailure("a service that plans streamed bodies begins them")
    }

    /// A programmer error, as `begin`.
    public func receive(_ exchange: Exchange, _ bytes: Span<UInt8>) -> Int {
        preconditionFailure("a service that plans streamed bodies receives them")
    }

    /// A programmer error, as `begin`.
    public func bodyEnded(_ exchange: Exchange) {
        preconditionFailure("a service that plans streamed bodies hears of their end")
    }

    /// A programmer error: a service that streams lets go what nobody waits for.
    public func abandoned(_ exchange: Exchange) {
        preconditionFailure("a service that streams hears of ends")
    }

    /// Nothing to do.
    public func drained(_ exchange: Exchange) {}

    /// The service has no tenants.
    public func lane(head: borrowing RequestHead, bytes: Span<UInt8>) -> Lane { .request(of: 0) }

    /// The service's clients all repeat a request after a 503.
    public func busyStatus(head: borrowing RequestHead, bytes: Span<UInt8>) -> HTTPStatus {
        .unavailable
    }

    /// The service has no functions.
    public func noteOverload(
        _ event: OverloadEvent,
        head: borrowing RequestHead,
        bytes: Span<UInt8>
    ) {}

    /// The service has no named routes.
    public func routeName(head: borrowing RequestHead, bytes: Span<UInt8>) -> String { "-" }

    /// The service does not examine parameters.
    public func takeUnknownParameters() -> String? { nil }

    /// The service never sends a client back to a load balancer.
    public var isUnready: Bool { false }
}

/// What a server may be told to do differently. The defaults are the module's limits.
public struct HTTPOptions: Sendable {
    /// How many may be connected, and what they may keep.
    public var bounds = ServerBounds()
    /// Requests of one connection, which then closes with an answer.
    public var requestsPerConnection = Limits.requestsPerConnection
    /// Faults of peers on loopback are counted too; a proxy there would be one peer.
    public var countsLoopbackFaults = false
    /// Milliseconds from a request's first byte to the end of its head.
    public var headMilliseconds = Limits.headMilliseconds
    /// Milliseconds from there to the end of its body, on top of the slowest rate.
    public var bodyMilliseconds = Limits.bodyMilliseconds
    /// Milliseconds of silence on a kept connection.
    public var idleMilliseconds = Limits.idleMilliseconds
    /// Milliseconds of silence within a streamed body, and on a kept connection of a server that
    /// fills.
    public var silenceMilliseconds = Limits.silenceMilliseconds

    /// The defaults.
    public init() {}
}

/// What an HTTP server has counted since its start; a plain value to read at any time on its loop.
public struct HTTPCounters: Sendable {
    /// Connections closed without an answer because their peer was over its budget of faults.
    public var overBudget = 0
    /// Requests given to the service.
    public var requests = 0
    private var refusals = [Int](repeating: 0, count: HTTPRefusal.allCases.count)

    init() {}

    /// Requests refused for this cause.
    public func refused(_ cause: HTTPRefusal) -> Int { refusals[Int(cause.rawValue)] }

    /// Requests refused for any cause.
    public var refusedInAll: Int { refusals.reduce(0, +) }

    mutating func refuse(_ cause: HTTPRefusal) { refusals[Int(cause.rawValue)] += 1 }
}
