// A connection to a RESP listener: commands out, messages of RESP3 in, each wait with a deadline.
//
// No key that is asked about has a line's end in it, so every message can be read line by line.

internal import Foundation

/// The connection is of no use any more, for whatever reason: HTTP will name a cause if there is
/// one.
struct TrackingLost: Error {}

/// What a node says.
enum TrackingMessage: Equatable {
    case null
    case text([UInt8])
    /// With its sign: `+OK`, `:1`, `-NOAUTH ...`.
    case line(String)
    case list([TrackingMessage])
    /// Nobody asked for it.
    case push([TrackingMessage])
}

/// A connected socket; closed when it goes.
final class TrackingSocket {
    /// Bounds of one message: a node's longest has 10,000 keys in a list in a list.
    private static let lineBytes = 4_096
    private static let valuesCount = 20_000
    private static let depthCount = 4

    private let socket: Int32
    private var bytes: [UInt8] = []
    private var at = 0
    private var buffer = [UInt8](repeating: 0, count: 16_384)
    /// Until when the present exchange may take.
    var deadline: ContinuousClock.Instant

    /// Tries each address of the name in turn; resolving it has no deadline.
    static func open(
        _ host: String,
        _ port: Int,
        until deadline: ContinuousClock.Instant
    ) throws(TrackingLost) -> TrackingSocket {
        var hints = unsafe addrinfo()
        unsafe hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var found: UnsafeMutablePointer<addrinfo>?
        guard unsafe getaddrinfo(host, "\(port)", &hints, &found) == 0 else { throw TrackingLost() }
        defer { unsafe freeaddrinfo(found) }
        var next = unsafe found
        while let address = unsafe next?.pointee {
            if let made = unsafe TrackingSocket(address, deadline) { return made }
            unsafe next = address.ai_next
        }
        throw TrackingLost()
    }

    private init?(_ address: addrinfo, _ deadline: ContinuousClock.Instant) {
        let kind = Int32(SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
        let socket = unsafe Foundation.socket(address.ai_family, kind, 0)
        guard socket >= 0 else { return nil }
        self.socket = socket
        self.deadline = deadline
        var on: Int32 = 1
        let size = socklen_t(MemoryLayout<Int32>.size)
        guard unsafe setsockopt(socket, Int32(IPPROTO_TCP), TCP_NODELAY, &on, size) == 0,
            unsafe connect(socket, address.ai_addr, address.ai_addrlen) == 0
                || errno == EINPROGRESS,
            wait(for: POLLOUT, until: deadline) == POLLOUT
        else { return nil }
    }

    deinit { close(socket) }

    /// Whether something has come that was not read, if only the end.
    var hasUnread: Bool { at < bytes.count || wait(for: POLLIN, until: .now) != 0 }

    func send(_ words: [[UInt8]]) throws(TrackingLost) {
        var command = Array("*\(words.count)\r\n".utf8)
        for word in words {
            command += "$\(word.count)\r\n".utf8
            command += word
            command += [0x0D, 0x0A]
        }
        var rest = command[...]
        while !rest.isEmpty {
            guard wait(for: POLLOUT, until: deadline) != 0 else { throw TrackingLost() }
            let count = unsafe rest.withUnsafeBytes {
                unsafe Foundation.send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
            }
            guard count > 0 else { throw TrackingLost() }
            rest = rest.dropFirst(count)
        }
    }

    func receive() throws(TrackingLost) -> TrackingMessage {
        var room = TrackingSocket.valuesCount
        return try value(depth: 0, &room)
    }

    private func value(depth: Int, _ room: inout Int) throws(TrackingLost) -> TrackingMessage {
        room -= 1
        guard room >= 0, depth < TrackingSocket.depthCount else { throw TrackingLost() }
        let head = String(decoding: try line(), as: UTF8.self)
        switch (head.first, UInt16(head.dropFirst())) {
        case ("_", _): return .null
        case ("+", _), (":", _), ("-", _): return .line(head)
        case ("$", let count?):
            let text = try line()
            guard text.count == count else { throw TrackingLost() }
            return .text(text)
        case ("*", let count?), (">", let count?), ("%", let count?):
            var members: [TrackingMessage] = []
            for _ in 0..<Int(count) * (head.first == "%" ? 2 : 1) {
                members.append(try value(depth: depth + 1, &room))
            }
            return head.first == ">" ? .push(members) : .list(members)
        default: throw TrackingLost()
        }
    }

    /// The next line, without its CR and LF.
    private func line() throws(TrackingLost) -> [UInt8] {
        while true {
            if let end = bytes[at...].prefix(TrackingSocket.lineBytes).firstIndex(of: 0x0A) {
                defer { at = end + 1 }
                return Array(bytes[at..<end].dropLast())
            }
            bytes.removeFirst(at)
            at = 0
            guard bytes.count < TrackingSocket.lineBytes, ContinuousClock.now < deadline,
                wait(for: POLLIN, until: deadline) != 0
            else { throw TrackingLost() }
            let count = unsafe buffer.withUnsafeMutableBytes {
                unsafe recv(socket, $0.baseAddress, $0.count, 0)
            }
            guard count > 0 else { throw TrackingLost() }
            bytes += buffer[..<count]
        }
    }

    /// The events that came; 0 for none in time.
    private func wait(for event: Int32, until end: ContinuousClock.Instant) -> Int32 {
        var entry = pollfd(fd: socket, events: Int16(event), revents: 0)
        while true {
            let millis = (ContinuousClock.now.duration(to: end).seconds * 1_000).rounded(.up)
            let count = unsafe poll(&entry, 1, Int32(min(max(millis, 0), Double(Int32.max))))
            if count >= 0 { return Int32(entry.revents) }
            guard errno == EINTR else { return POLLERR }
        }
    }
}
