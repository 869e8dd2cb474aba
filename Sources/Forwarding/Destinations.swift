// Where `quell forward` carries changes: what every destination does, and the small ones.

package import Client
package import CommandSupport
package import Foundation
import Suppression
import Token

/// What became of a batch.
package enum Delivery {
    /// It is there.
    case taken
    /// Not now, and why: it is sent again, and no sooner than the receiver has asked.
    case later(String, afterSeconds: TimeInterval = 0)
    /// Not taken: the destination's changes end at this other place.
    case elsewhere(String)
    /// So many of its changes never, and why: they lie in a file. The others are there.
    case buried(String, count: Int)
}

/// Takes batches of changes.
package protocol Destination: AnyObject {
    /// Changes of one batch.
    var marksCount: Int { get }
    /// Whether it keeps the place behind each batch.
    var keepsPlace: Bool { get }
    /// Whether its batches include exceptions.
    var takesExceptions: Bool { get }
    /// Changes that it has taken and could not pass on yet.
    var owedCount: Int { get }
    /// Changes of the current batch for which a function returned no request.
    var skippedCount: Int { get }
    /// Responses other than 2xx that a function has accepted, since the start.
    var acceptedErrorsCount: Int { get }
    /// Whether it wants a turn without any change.
    var hasWork: Bool { get }
    /// Where the last batch ended, if it keeps that; nil before the first.
    func place() throws(ClientError) -> String?
    /// Takes a batch; the same one may come again.
    ///
    /// - Parameters:
    ///   - marks: lines of JSON; none where the place alone has moved.
    ///   - place: behind them.
    /// - Returns: what became of it.
    /// - Throws: what no repetition mends.
    func deliver(_ marks: [[UInt8]], place: String) throws -> Delivery
    /// Removes the addresses and external IDs of erased recipients from its files.
    ///
    /// - Parameter people: their hashes. Their erasure may come in this batch or a later one.
    /// - Throws: a `Failure` with `.unreachable` if it is to be called again.
    func forget(_ people: Set<String>) throws(Failure)
    /// With the next batch it has heard all that has happened.
    func caughtUp()
    /// The next batch is another one.
    func settled()
}

extension Destination {
    package var keepsPlace: Bool { false }
    package var takesExceptions: Bool { false }
    package var owedCount: Int { 0 }
    package var skippedCount: Int { 0 }
    package var acceptedErrorsCount: Int { 0 }
    package var hasWork: Bool { false }
    package func place() throws(ClientError) -> String? { nil }
    package func forget(_ people: Set<String>) throws(Failure) {}
    package func caughtUp() {}
    package func settled() {}
}

/// Entries of a Redis stream.
package final class RedisDestination: Destination {
    private let stream: RedisStream

    package let marksCount = 500
    package let keepsPlace = true

    package init(stream: RedisStream) { self.stream = stream }

    package func place() throws(ClientError) -> String? { try stream.place() }

    package func deliver(_ marks: [[UInt8]], place: String) throws -> Delivery {
        do throws(ClientError) {
            guard let other = try stream.append(marks, place: place) else { return .taken }
            return .elsewhere(other)
        } catch { return .later("\(error)") }
    }
}

/// The same for the same words.
func wordsID(_ words: [UInt8]) -> String { String(FNV1a(words).value, radix: 16) }

/// Messages of a NATS subject.
package final class NATSDestination: Destination {
    private let subject: NATSSubject
    /// Which changes of this batch the stream has; it recognises a repeat for two minutes only.
    private var stored: Set<Int> = []

    package let marksCount = 500

    package init(subject: NATSSubject) { self.subject = subject }

    package func settled() { stored = [] }

    package func deliver(_ marks: [[UInt8]], place: String) throws -> Delivery {
        let people: [String] = try marks.map { try FeedLine($0).person }
        while stored.count < marks.count {
            // One change for each recipient at a time, so that none overtakes a refused one.
            var seen: Set<String> = []
            let next: [Int] = marks.indices.filter {
                !stored.contains($0) && seen.insert(people[$0]).inserted
            }
            let messages: [[UInt8]] = next.map { marks[$0] }
            // The same for the same words, however batches are cut after a start.
            let ids: [String] = messages.map(wordsID)
            do throws(ClientError) {
                try subject.publish(messages, ids: ids) { _ = stored.insert(next[$0]) }
            } catch { return .later("\(error)") }
        }
        return .taken
    }
}

/// Decides when something that a server keeps rejecting becomes a dead letter.
struct Rejections {
    /// Seconds for which it is retried: three days, as Standard Webhooks suggests.
    private static let retrySeconds: TimeInterval = 3 * 86_400
    /// Statuses that mean "not now", which are retried without an end.
    static let temporary: Set<Int> = [408, 425, 429, 502, 503, 504]

    /// How often it may be rejected; nil for as often as fits into three days.
    private let attempts: Int?
    private var count: Int = 0
    private var first: TimeInterval?

    init(attempts: Int?) { self.attempts = attempts }

    mutating func reset() { self = Rejections(attempts: attempts) }

    /// Counts a rejection; true if it is the last one.
    mutating func add() -> Bool {
        count += 1
        if let attempts { return count >= attempts }
        let now: TimeInterval = ProcessInfo.processInfo.systemUptime
        first = first ?? now
        return now - (first ?? now) >= Rejections.retrySeconds
    }
}

/// A server that is posted to.
package final class Webhook: Destination {
    private let server: WebServer
    private let key: [UInt8]
    private let dead: String
    private var rejections: Rejections
    private var timestamp: String?

    /// 30 KB, and a receiver does its work within the seconds that it has.
    package let marksCount = 100

    /// - Parameters:
    ///   - url: where to post.
    ///   - key: signs each message.
    ///   - attempts: how often one may be refused; nil for as often as fits into three days.
    ///   - dead: the file of those that were.
    /// - Throws: for what is no such URL.
    package init(url: String, key: [UInt8], attempts: Int?, dead: String) throws {
        server = try WebServer(url)
        self.key = key
        rejections = Rejections(attempts: attempts)
        self.dead = dead
    }

    /// The bytes of a secret as Standard Webhooks write it; nil for what is none.
    package static func key(_ text: String) -> [UInt8]? {
        guard text.hasPrefix("whsec_"), let bytes = Data(base64Encoded: String(text.dropFirst(6))),
            (24...64).contains(bytes.count)
        else { return nil }
        return Array(bytes)
    }

    package func settled() {
        rejections.reset()
        timestamp = nil
    }

    package func forget(_ people: Set<String>) throws(Failure) {
        try Files.edit(dead) { FeedLine.removingRefs(of: people, from: $0) }
    }

    package func deliver(_ marks: [[UInt8]], place: String) throws -> Delivery {
        if marks.isEmpty { return .taken }
        let time: String = timestamp ?? ISO8601DateFormatter().string(from: Date())
        timestamp = time
        let head = #"{"type":"marks.changed","timestamp":"\#(time)","data":{"marks":["#
        var body: [UInt8] = Array(head.utf8) + marks.joined(separator: [UInt8(ascii: ",")])
        body += Array("]}}".utf8)
        let response: WebResponse
        do throws(ClientError) {
            let id = Webhook.id(of: marks, place: place)
            response = try post(body, id: id, seconds: Int(Date().timeIntervalSince1970))
        } catch { return .later("\(error)") }
        if (200...299).contains(response.status) { return .taken }
        let cause: String = "status \(response.status)"
        guard !Rejections.temporary.contains(response.status), rejections.add() else {
            return .later(cause, afterSeconds: response.retrySeconds)
        }
        try Files.append(dead, body + [0x0A])
        let words: String = "\(cause); \(marks.count) records up to \(place) were saved to \(dead)"
        return .buried(words, count: marks.count)
    }

    /// The same for each repetition, and for no other message: several may end at one place, when
    /// opt-outs are told ahead of an import.
    static func id(of marks: [[UInt8]], place: String) -> String {
        "\(place)-\(wordsID(Array(marks.joined())))"
    }

    /// Posts a message once.
    private func post(
        _ body: [UInt8],
        id: String,
        seconds: Int
    ) throws(ClientError) -> WebResponse {
        let signed = Array("\(id).\(seconds).".utf8) + body
        let code = Data(ServiceSignature.hmac(of: signed, key: key)).base64EncodedString()
        return try server.send(
            "POST",
            server.path,
            fields: [
                ("webhook-id", id), ("webhook-timestamp", "\(seconds)"),
                ("webhook-signature", "v1,\(code)"),
            ],
            body: body
        )
    }
}
