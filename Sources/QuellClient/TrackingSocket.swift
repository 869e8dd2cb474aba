// A connection to a RESP listener: commands out, messages of RESP3 in, each wait with a deadline.
//
// No key that is asked about has a line's end in it, so every message can be read line by line.

internal import Client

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

    private let connection: ByteConnection
    private var bytes: [UInt8] = []
    private var at = 0
    private var buffer = [UInt8](repeating: 0, count: 16_384)
    /// Until when the present exchange may take.
    var deadline: ContinuousClock.Instant

    /// Connects; resolving the name has no deadline.
    init(
        _ address: String,
        _ tls: ClientTLS,
        until deadline: ContinuousClock.Instant
    ) throws(TrackingLost) {
        self.deadline = deadline
        let millis: Int = TrackingSocket.millis(until: deadline)
        do { connection = try ByteConnection(to: address, tls: tls, millis: millis) } catch {
            throw TrackingLost()
        }
    }

    /// Whether something has come that was not read, if only the end.
    var hasUnread: Bool { at < bytes.count || connection.hasUnread }

    func send(_ words: [[UInt8]]) throws(TrackingLost) {
        var command = Array("*\(words.count)\r\n".utf8)
        for word in words {
            command += "$\(word.count)\r\n".utf8
            command += word
            command += [0x0D, 0x0A]
        }
        do { try connection.send(command, millis: TrackingSocket.millis(until: deadline)) } catch {
            throw TrackingLost()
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
            let millis: Int = TrackingSocket.millis(until: deadline)
            guard bytes.count < TrackingSocket.lineBytes, millis > 0 else { throw TrackingLost() }
            do {
                let count: Int = try connection.receive(into: &buffer, millis: millis)
                bytes += buffer[..<count]
            } catch { throw TrackingLost() }
        }
    }

    /// The time left, rounded up.
    private static func millis(until end: ContinuousClock.Instant) -> Int {
        let millis = (ContinuousClock.now.duration(to: end).seconds * 1_000).rounded(.up)
        return Int(min(max(millis, 0), Double(Int32.max)))
    }
}
