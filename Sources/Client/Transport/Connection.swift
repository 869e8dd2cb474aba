// One TCP connection, with TLS or without, whose every wait ends by a deadline.
//
// The socket never blocks; poll() waits, for the time that the call has left. So a node that
// accepts and then says nothing costs a worker its deadline and no more. Only name resolution
// blocks beyond it (getaddrinfo has no deadline); workers name their node by number or from
// /etc/hosts.

import Glibc

/// A point on CLOCK_MONOTONIC.
struct Deadline {
    private let nanos: UInt64

    init(afterMillis millis: Int) {
        nanos = Deadline.now() + UInt64(max(0, millis)) * 1_000_000
    }

    /// What is left, rounded up; 0 when it has passed.
    var millisLeft: Int32 {
        let now = Deadline.now()
        guard now < nanos else { return 0 }
        return Int32(clamping: (nanos - now + 999_999) / 1_000_000)
    }

    /// This or the other, whichever is sooner.
    func earlier(afterMillis millis: Int) -> Deadline {
        let other = Deadline(afterMillis: millis)
        return other.nanos < nanos ? other : self
    }

    private static func now() -> UInt64 {
        var time = timespec()
        let code = unsafe clock_gettime(CLOCK_MONOTONIC, &time)
        precondition(code == 0, "CLOCK_MONOTONIC exists on every Linux")
        return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
    }
}

/// Why bytes stopped.
enum Broken: Error {
    /// The deadline passed.
    case late
    /// The other side closed or reset before it said anything.
    case lost
    /// The other side closed or reset within its answer.
    case closed
    /// What it said is no answer.
    case malformed(String)
    /// It could not prove who it is, or speaks no TLS.
    case untrusted(String)
    /// Anything else, with the call that failed.
    case failed(call: StaticString, code: Int32)

    var text: String {
        switch self {
        case .late: "no answer in time"
        case .lost: "the connection was closed without an answer"
        case .closed: "the connection was closed within the answer"
        case .malformed(let why), .untrusted(let why): why
        case .failed(let call, let code): "\(call): \(errorText(code))"
        }
    }
}

/// The system's words for an error number.
package func errorText(_ code: Int32) -> String {
    guard let words = unsafe strerror(code) else { return "error \(code)" }
    return unsafe String(cString: words)
}

/// A connected socket; closed when it goes.
///
/// A class, not a `~Copyable` struct: Swift 6.3.1's move-only checker does not end on the loop in
/// `QuellClient.converse` when this is one.
final class Connection {
    private let socket: Int32
    /// What makes it TLS; nil for plain bytes.
    private var session: TLSSession?

    /// Resolves the name, and connects to the first of its addresses that responds.
    ///
    /// With TLS it also proves who is there. `firstAddress` rotates the resolver's order.
    init(
        to endpoint: Endpoint,
        deadline: Deadline,
        tls: ClientTLS = ClientTLS(),
        firstAddress: Int = 0
    ) throws(ClientError) {
        socket = try Connection.open(endpoint, deadline, firstAddress)
        if endpoint.isSecure { try startTLS(with: endpoint, deadline, tls) }
    }

    /// Continues with TLS, and verifies that the certificate is the endpoint's.
    func startTLS(
        with endpoint: Endpoint,
        _ deadline: Deadline,
        _ files: ClientTLS = ClientTLS()
    ) throws(ClientError) {
        let session = try TLSSession(host: endpoint.host, files)
        self.session = session
        do throws(Broken) {
            try shakeHands(session, deadline)
        } catch {
            let text = "\(endpoint.authority): \(error.text)"
            guard case .untrusted = error else { throw .unreachable(text) }
            throw .invalidAddress(text)
        }
    }

    private static func open(
        _ endpoint: Endpoint,
        _ deadline: Deadline,
        _ firstAddress: Int
    ) throws(ClientError) -> Int32 {
        var hints = unsafe addrinfo()
        unsafe hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        // AI_ADDRCONFIG would hide loopback on a machine without another address of its family.
        unsafe hints.ai_flags = AI_NUMERICSERV
        var found: UnsafeMutablePointer<addrinfo>?
        let code = unsafe getaddrinfo(endpoint.host, endpoint.port, &hints, &found)
        guard code == 0 else {
            let words = unsafe gai_strerror(code).map { unsafe String(cString: $0) }
            throw .unreachable("\(endpoint.authority): \(words ?? "name not found")")
        }
        defer { unsafe freeaddrinfo(found) }
        var addresses: [addrinfo] = unsafe []
        var next = unsafe found
        while let address = unsafe next {
            unsafe addresses.append(address.pointee)
            unsafe next = address.pointee.ai_next
        }
        let count: Int = unsafe addresses.count
        do throws(Broken) {
            return try firstToConnect(of: count, deadline) { (index: Int) throws(Broken) -> Int32 in
                unsafe try startConnecting(to: addresses[(firstAddress + index) % count])
            }
        } catch { throw .unreachable("\(endpoint.authority): \(error.text)") }
    }

    deinit { close(socket) }

    /// Starts the next address when one fails or is slow, and keeps waiting for the slow ones.
    private static func firstToConnect(
        of count: Int,
        _ deadline: Deadline,
        start: (Int) throws(Broken) -> Int32
    ) throws(Broken) -> Int32 {
        let share: Int = Int(deadline.millisLeft) / (count + 1)
        var pending: [pollfd] = []
        defer { for entry in pending { close(entry.fd) } }
        var started: Int = 0
        var last: Broken = .lost
        while started < count || !pending.isEmpty {
            if started < count {
                started += 1
                do throws(Broken) {
                    let socket: Int32 = try start(started - 1)
                    pending.append(pollfd(fd: socket, events: Int16(POLLOUT), revents: 0))
                } catch {
                    // An address of a family that the machine lacks must not hide an earlier cause.
                    if case .lost = last { last = error }
                    continue
                }
            }
            let next: Deadline = deadline.earlier(afterMillis: min(share, ClientLimits.dialMillis))
            let millis: Int32 = (started < count ? next : deadline).millisLeft
            let size: nfds_t = nfds_t(pending.count)
            if unsafe poll(&pending, size, millis) < 0, errno != EINTR {
                throw .failed(call: "poll", code: errno)
            }
            guard let ready = pending.firstIndex(where: { $0.revents != 0 }) else {
                if deadline.millisLeft == 0 { throw .late }
                continue
            }
            let socket: Int32 = pending.remove(at: ready).fd
            do throws(Broken) {
                try finishConnecting(socket)
                return socket
            } catch {
                close(socket)
                last = error
            }
        }
        throw last
    }

    private static func startConnecting(to address: addrinfo) throws(Broken) -> Int32 {
        let kind = Int32(SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
        let socket = unsafe Glibc.socket(address.ai_family, kind, address.ai_protocol)
        guard socket >= 0 else { throw .failed(call: "socket", code: errno) }
        if unsafe connect(socket, address.ai_addr, address.ai_addrlen) == 0 { return socket }
        let code: Int32 = errno
        if code == EINPROGRESS || code == EINTR { return socket }
        close(socket)
        throw .failed(call: "connect", code: code)
    }

    private static func finishConnecting(_ socket: Int32) throws(Broken) {
        var code: Int32 = 0
        var size = socklen_t(MemoryLayout<Int32>.size)
        guard unsafe getsockopt(socket, SOL_SOCKET, SO_ERROR, &code, &size) == 0, code == 0
        else { throw .failed(call: "connect", code: code == 0 ? errno : code) }
        // One small write a request: waiting to fill a segment would only add latency.
        var on: Int32 = 1
        guard unsafe setsockopt(socket, Int32(IPPROTO_TCP), TCP_NODELAY, &on, size) == 0 else {
            throw .failed(call: "setsockopt", code: errno)
        }
    }

    /// Waits until one of the events can happen; says which did.
    private static func wait(
        _ socket: Int32,
        for events: Int32,
        _ deadline: Deadline
    ) throws(Broken) -> Int32 {
        var entry = pollfd(fd: socket, events: Int16(events), revents: 0)
        while true {
            let left = deadline.millisLeft
            let count = unsafe poll(&entry, 1, left)
            if count > 0 { return Int32(entry.revents) }
            if count == 0 { throw .late }
            guard errno == EINTR else { throw .failed(call: "poll", code: errno) }
        }
    }
}

extension Connection {
    /// Whether an idle connection cannot carry another request: the node closed it, or said
    /// something that nobody asked for.
    func isStale() -> Bool {
        var entry = pollfd(fd: socket, events: Int16(POLLIN), revents: 0)
        guard unsafe poll(&entry, 1, 0) != 0 else { return false }
        // Most likely a ticket for the next session.
        return session.map { !bringsNothing($0) } ?? true
    }

    /// Whether `receive` has something to return, if only the end; also what TLS has buffered.
    func hasUnread() -> Bool {
        var entry = pollfd(fd: socket, events: Int16(POLLIN), revents: 0)
        while session?.hasSomethingToSay() != true {
            guard unsafe poll(&entry, 1, 0) != 0 else { return false }
            guard let session, bringsNothing(session) else { break }
        }
        return true
    }

    /// Sends all, unless the node answers first, as it does when it refuses a large body.
    ///
    /// - Returns: false when not all was sent; read the answer and then drop the connection.
    func send(_ bytes: [UInt8], _ deadline: Deadline) throws(Broken) -> Bool {
        try session?.write(bytes)
        let bytes = session?.takeOutput() ?? bytes
        var sent = 0
        while sent < bytes.count {
            let events = try Connection.wait(socket, for: POLLOUT | POLLIN, deadline)
            if events & POLLIN != 0 {
                guard let session, bringsNothing(session) else { return false }
                continue
            }
            let count = unsafe bytes[sent...].withUnsafeBytes {
                unsafe Glibc.send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
            }
            if count >= 0 {
                sent += count
                continue
            }
            switch errno {
            case EAGAIN, EINTR: continue
            case EPIPE, ECONNRESET: return false
            default: throw .failed(call: "send", code: errno)
            }
        }
        return true
    }

    /// Receives some bytes into the front of the buffer; 0 when the node has closed its side.
    ///
    /// - Parameter isSilent: nothing came yet, so that closing means `.lost`.
    func receive(
        into buffer: inout [UInt8],
        _ deadline: Deadline,
        isSilent: Bool
    ) throws(Broken) -> Int {
        while true {
            if let session, let count = try session.read(into: &buffer) {
                if count == 0, isSilent { throw .lost }
                return count
            }
            _ = try Connection.wait(socket, for: POLLIN, deadline)
            let count = unsafe buffer.withUnsafeMutableBytes {
                unsafe recv(socket, $0.baseAddress, $0.count, 0)
            }
            if let session, count > 0 {
                session.take(buffer[..<count])
                continue
            }
            // An end that TLS has not announced may have cut the answer short.
            if count == 0, session != nil { throw isSilent ? .lost : .closed }
            if count > 0 || count == 0 && !isSilent { return count }
            if count == 0 { throw .lost }
            switch errno {
            case EAGAIN, EINTR: continue
            case ECONNRESET: throw isSilent ? .lost : .closed
            default: throw .failed(call: "recv", code: errno)
            }
        }
    }
}

// MARK: TLS

extension Connection {
    /// Days for which the other side's certificate is still good; nil without TLS.
    var certificateDays: Int? { session?.certificateDays }

    private func shakeHands(_ session: TLSSession, _ deadline: Deadline) throws(Broken) {
        var isDone = false
        while !isDone {
            do throws(Broken) { isDone = try session.shakeHands() } catch {
                // The other side may want to know why.
                try sendAll(session.takeOutput(), deadline)
                throw error
            }
            try sendAll(session.takeOutput(), deadline)
            if !isDone, try !takeMore(session, deadline) { throw .lost }
        }
    }

    /// Sends all, whatever the other side says meanwhile; `receive` has that.
    func sendThrough(_ bytes: [UInt8], _ deadline: Deadline) throws(Broken) {
        try session?.write(bytes)
        try sendAll(session?.takeOutput() ?? bytes, deadline)
    }

    private func sendAll(_ bytes: [UInt8], _ deadline: Deadline) throws(Broken) {
        var rest = bytes[...]
        while !rest.isEmpty {
            _ = try Connection.wait(socket, for: POLLOUT, deadline)
            let count = unsafe rest.withUnsafeBytes {
                unsafe Glibc.send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
            }
            if count < 0, errno != EAGAIN, errno != EINTR {
                throw .failed(call: "send", code: errno)
            }
            rest = rest.dropFirst(max(0, count))
        }
    }

    /// Hands over what the socket has; false at its end.
    private func takeMore(_ session: TLSSession, _ deadline: Deadline) throws(Broken) -> Bool {
        _ = try Connection.wait(socket, for: POLLIN, deadline)
        var buffer = [UInt8](repeating: 0, count: 16_384)
        let count = unsafe buffer.withUnsafeMutableBytes {
            unsafe recv(socket, $0.baseAddress, $0.count, 0)
        }
        if count > 0 { session.take(buffer[..<count]) }
        return count > 0 || count < 0 && (errno == EAGAIN || errno == EINTR)
    }

    /// Takes what the socket has, and says whether all of it was TLS's own.
    private func bringsNothing(_ session: TLSSession) -> Bool {
        do throws(Broken) {
            return try takeMore(session, Deadline(afterMillis: 0)) && !session.hasSomethingToSay()
        } catch { return false }
    }
}
