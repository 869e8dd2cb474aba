// Every bound of the listeners, with its unit in its name and where the number comes from.

/// The listeners' bounds. What a route may differ in is asked of the service, not set here.
enum Limits {
    /// Method, target and version. Link tokens are up to 110 characters, but mailbox providers wrap
    /// URLs; 8 KiB is what RFC 9112 (3) asks every server to take at least (8,000 octets).
    static let requestLineBytes = 8_192

    /// All fields and their line ends; twice the request line, as in most proxies.
    static let headerBlockBytes = 16_384

    /// Fields of one request; browsers send 12 to 20, proxies add up to ten.
    static let headerFields = 64

    /// A client's `X-Request-Id`: a UUID has 36 characters, and a W3C trace parent 55.
    static let requestIDBytes = 64

    /// Hex digits of one chunk size: 8 reach 4 GiB, above any body we take.
    static let chunkSizeDigits = 8

    /// Chunk extensions of one request: nobody uses them; unbounded they were CVE-2024-22019.
    static let chunkExtensionBytes = 256

    /// Trailer fields of one request, read and dropped; a quarter of a header block.
    static let trailerBytes = 4_096

    /// The largest Content-Length that is a number to us: 2^50 - 1, a petabyte. An import is of any
    /// size, and sums of such numbers stay far below 2^63.
    static let contentLengthBytes = 1 << 50 - 1

    /// The largest body that is collected, whatever a route asks for: 1 GiB, so that offsets behind
    /// it fit an Int32.
    static let wholeBodyBytes = 1 << 30

    /// Bytes of unfinished requests of one server, beyond `unfinishedFreeBytes` each: 16 of the
    /// largest that a key may send, 4 MiB, and 160 of 1,000 addresses. A body counts until it is
    /// answered, with its Content-Length from the first byte on, so that what has begun can end.
    static let unfinishedBytes = 64 << 20

    /// What a connection may keep of an unfinished request in any case, whoever sends it: 4 KiB, a
    /// form, a one-click, a check of 50 addresses, all that a stranger says in RESP. So nobody can
    /// fill the server and have a small request refused because a packet cut it. 10,000 connections
    /// make 40 MB of it.
    static let unfinishedFreeBytes = 4_096

    /// Bytes read of one connection in a turn: one read buffer of the loop. 250 connections that
    /// send as fast as they can then cost a turn 16 MB of copying, 3 ms.
    static let readBytesPerTurn = 65_536

    /// Bytes of a streamed body offered in one turn of its connection: one read buffer. At the 1 to
    /// 2 us that a row of 30 bytes costs, another connection's request waits for 3 ms of it at
    /// most.
    static let streamBytesPerTurn = 65_536

    /// Bytes of requests that wait behind the one being served, before reading stops: one read
    /// buffer, as what one read brought has to be kept somewhere.
    static let pipelineBytes = 65_536

    /// Requests of one connection served in one turn, before the others' turn (pipelining depth).
    static let requestsPerTurn = 16

    /// Bytes of a connection's waiting requests above which they count as a batch: a browser's
    /// one-click request has about 800, and so have 25 addresses.
    static let smallRequestBytes: Int = 2_048

    /// Nanoseconds for which a branch of the backlog is served in one turn: a time slice.
    static let backlogTurnNanos: UInt64 = 1_000_000

    /// The most nanoseconds that one request is charged, so that a frozen process costs its tenant
    /// no more than a slow call does.
    static let backlogChargeNanos: UInt64 = 1_000_000_000

    /// Nanoseconds for which the newest call goes first after a caller has left. It is far
    /// below `overdueCallNanos`, so one impatient caller gets no patient one refused.
    static let newestFirstNanos: UInt64 = 5_000_000_000

    /// Nanoseconds after which a call is refused while newer ones go first: beyond the timeouts of
    /// providers, which are 10 to 15 s, and below the 60 s of common load balancers.
    static let overdueCallNanos: UInt64 = 30_000_000_000

    /// A client that closes its side within so many nanoseconds has only finished sending, and its
    /// leaving says nothing about load.
    static let halfCloseNanos: UInt64 = 100_000_000

    /// One of so many calls is that of a departed caller, so that those run under lasting load too.
    static let callsPerDepartedCall: Int = 16

    /// The calls of departed callers may hold this part of `unfinishedBytes`: 16 MiB. Beyond that,
    /// their queues take no more large bodies, and other requests still have room.
    static let departedBytesDivisor: Int = 4

    /// Bytes of memory from which a batch is large: a body of 64 KiB, or 170 prepared messages.
    static let largeBatchBytes: Int = 256 << 10

    /// Connections of a server up to which smaller batches need no reservation: 16 MiB in all.
    static let fewConnectionsCount: Int = 64

    /// Bytes of memory from which a batch is large on a server with more connections: above the
    /// largest body of a recipient's link.
    static let crowdedBatchBytes: Int = 65 << 10

    /// Bytes of memory of one address of a RESP command that waits; 470 were measured.
    static let waitingWordBytes: Int = 512

    /// Bytes that the budget admits before it reads the process's memory again, which takes 10 us.
    static let unmeasuredBytes: Int = 4 << 20

    /// Bytes of memory of a usual batch of 1,000 prepared messages.
    static let modestBatchBytes: Int = 2 << 20

    /// The bytes of memory that a byte of a batch takes: the body, the route's copy, the parsed
    /// addresses and their repetition in the response.
    static let bodyCopiesCount: Int = 4

    /// Percent of the memory limit up to which a tenant may add batches. At 512 MiB, a node that
    /// has 150 MiB without them admits 16 full ones.
    static let burstMemoryPercent: Int = 80

    /// The same for a tenant's only batch, and for a modest one.
    static let modestMemoryPercent: Int = 92

    /// Bytes of a connection that one flush encrypts and writes: about 0.3 ms.
    static let writeBytesPerTurn: Int = 262_144

    /// Answered bytes that may wait for a reader before its next request is served.
    static let writeQueueBytes = 65_536

    /// The largest answer, on top of the queue: a batch check repeats the addresses of a body of
    /// 4 MiB, where a control byte becomes six, and adds 100 bytes to each of 10,000: 26 MB. So it
    /// is never met by a reader that reads, and ends one that does not.
    static let answerBytes = 32 << 20

    /// From the first byte of a request to the end of its head.
    static let headMilliseconds: UInt64 = 5_000

    /// From the end of the head to the end of the body, plus the time that
    /// `bodyBytesPerMillisecond` allows for what has come.
    static let bodyMilliseconds: UInt64 = 10_000

    /// The slowest body: 16 bytes a millisecond (128 kbit/s); 8 MiB then has 9 minutes.
    static let bodyBytesPerMillisecond: UInt64 = 16

    /// Silence within a streamed body: a rate over the whole time would let a peer that sent 1 GB
    /// first be silent for 18 hours. Also the silence on a kept connection while more than half of
    /// a server's seats are taken.
    static let silenceMilliseconds: UInt64 = 30_000

    /// Silence on a kept connection: longer than balancers keep theirs, or one of them sends a
    /// request into a connection that ends at the same moment, and answers 502. The longest of the
    /// usual ones, Google's, keeps 600 s.
    static let idleMilliseconds: UInt64 = 620_000

    /// Silence on a connection of a mail server. Postfix ends its own after 300 s.
    static let mailIdleMilliseconds: UInt64 = 620_000

    /// Recipients of one mail over LMTP: as many as every server must take (RFC 5321, 4.5.3.1.8).
    static let mailRecipients = 100

    /// The largest message at the milter that takes nothing of its sender's share: usual mail.
    static let smallMessageBytes: Int = 1 << 20

    /// From the first byte of a mail server's question to its last; it comes in one packet.
    static let mailQuestionMilliseconds: UInt64 = 10_000

    /// A PROXY header of version 1: the most that its source names, in 3.
    static let proxyLineBytes = 107

    /// A header of version 2 with its options, of which we read none: a quarter of what a stranger
    /// may keep here. Proxies send 28 to 52 bytes, and some hundred with what they know of TLS.
    static let proxyHeaderBytes = 1_024

    /// Requests of one connection before it is closed with an answer. nginx says 1,000 to free what
    /// it allocates a connection; we allocate nothing that grows, and a sending worker with 1,000
    /// checks a second would connect anew every second. A million is a quarter of an hour of that
    /// worker: often enough that clients spread over nodes again that came back.
    static let requestsPerConnection: UInt64 = 1_000_000

    /// No byte of a queued answer taken by its reader.
    static let stallMilliseconds: UInt64 = 10_000

    /// After a last answer: time for the peer to read it before the socket is gone, since a close
    /// with unread bytes resets the connection and takes the answer along (RFC 9112, 9.6). A body
    /// that still comes has longer, at the rate of `bodyBytesPerMillisecond`.
    static let lingerMilliseconds: UInt64 = 2_000

    /// Bytes read and dropped meanwhile: many clients read no answer before they have sent all. The
    /// largest body that a route collects has 4 MiB; twice that is a mistake that hears of itself.
    static let lingerBytes = 8 << 20

    /// Between two looks at all deadlines; so much later than asked they may fire, never earlier.
    static let sweepMilliseconds: UInt64 = 500

    /// Connections of one server; at about 2 KiB each when idle this is 20 MB.
    static let connections = 10_000

    /// Milliseconds for which a full server leaves a new connection to send its first request.
    static let firstRequestMilliseconds: UInt64 = 1_000

    /// Milliseconds without room after which a full server closes new connections, so that a load
    /// balancer tries another node; the first requests have arrived by then.
    static let deferMilliseconds: UInt64 = 2_000

    /// Connections of one peer, an IPv4 address or an IPv6 /56: 40 such peers fill a server, and
    /// a worker's pool or a mailbox provider's egress address has been seen with tens.
    static let connectionsPerPeer = 256

    /// Descriptors of the process that connections may take, in percent; the rest is for the
    /// store, the peers and the admins.
    static let connectionPercent = 90

    /// A peer's faults (malformed requests, invalid tokens): one a 200 ms, as an egress address of
    /// a mailbox provider may bring somebody's cut or outdated link every second.
    static let faultNanoseconds: UInt64 = 200_000_000

    /// Faults at once: a page of 100 links in an old key.
    static let faultsAtOnce: UInt64 = 100

    /// Peers whose faults are remembered, in two generations. One is forgotten once 4,096 others
    /// have erred after it; to make us forget it before its own 20 s of debt are over, 200 peers a
    /// second must err for the first time, and against those a count by peer is no defence. At
    /// about 32 bytes each in a half-full table this is 512 KiB a server.
    static let faultPeers = 8_192

    /// Buffers kept for reuse, and the largest kept: 64 x 64 KiB = 4 MiB a server at most.
    static let spareBuffers = 64
    /// See `spareBuffers`.
    static let spareBufferBytes = 65_536
}
