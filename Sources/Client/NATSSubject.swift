// Changes as messages of a NATS subject that a JetStream stream keeps.
//
//     server   INFO {...}
//     client   CONNECT {...} | SUB _INBOX.X 1 | HPUB SUBJECT _INBOX.X.n  headers, change | ...
//     server   MSG _INBOX.X.n 1  {"stream":"...","seq":7}          one for each, when it is stored
//
// Each message has an id, so the stream drops one that was sent again (`Nats-Msg-Id`, for the two
// minutes that it remembers). Without a stream behind the subject nobody answers, and the server
// says so at once: then nothing is taken for delivered.

internal import Wire

/// A subject of some NATS server.
public final class NATSSubject {
    private let endpoint: Endpoint
    private let subject: String
    private let secret: String
    private let limits: ClientLimits
    private var dialogue: Dialogue?
    private var inbox = ""

    /// Names a subject; the first call connects.
    ///
    /// - Parameters:
    ///   - url: `nats://HOST:PORT/SUBJECT`.
    ///   - secret: `TOKEN` or `USER:PASSWORD`; empty for none.
    ///   - limits: what each call may take.
    /// - Throws: `.invalidAddress` only.
    public init(
        url: String,
        secret: String,
        limits: ClientLimits = ClientLimits()
    ) throws(ClientError) {
        (endpoint, subject) = try Endpoint.parts(of: url, ["nats": 4_222])
        self.secret = secret
        self.limits = limits
    }

    /// Publishes messages, and returns once the stream has stored all of them.
    ///
    /// - Parameters:
    ///   - messages: their bodies.
    ///   - ids: one for each, the same whenever it is sent again.
    /// - Throws: also when no stream takes the subject.
    public func publish(_ messages: [[UInt8]], ids: [String]) throws(ClientError) {
        let open = try opened()
        dialogue = nil
        var bytes: [UInt8] = []
        for (n, message) in messages.enumerated() {
            let head = "NATS/1.0\r\nNats-Msg-Id: \(ids[n])\r\n\r\n"
            let counts = "\(head.utf8.count) \(head.utf8.count + message.count)"
            bytes += Array("HPUB \(subject) \(inbox).\(n) \(counts)\r\n\(head)".utf8)
            bytes += message + [0x0D, 0x0A]
        }
        try open.send(bytes)
        var missing = Set(messages.indices)
        while !missing.isEmpty {
            let words = try next(open)
            guard words.count > 3, let count = Int(words[words.count - 1]) else { continue }
            let body = try open.take(count)
            guard let n = words[1].split(separator: ".").last.flatMap({ Int($0) }) else { continue }
            try check(body)
            missing.remove(n)
        }
        dialogue = open
    }

    /// Whether a stream has stored the message.
    private func check(_ body: [UInt8]) throws(ClientError) {
        let answer: JSONValue
        do throws(JSONError) { answer = try JSONValue(parsing: body) } catch {
            throw .unreachable("\(endpoint.authority): no stream takes the subject \(subject)")
        }
        guard answer["seq"]?.integer != nil else {
            let why = answer["error"]?["description"]?.string ?? "the message was not stored"
            throw .unreachable("\(endpoint.authority): \(why)")
        }
    }

    /// The next line that brings something, in words.
    private func next(_ open: Dialogue) throws(ClientError) -> [Substring] {
        while true {
            let line = String(decoding: try open.line(), as: UTF8.self)
            let words = line.split(separator: " ")
            switch words.first?.uppercased() {
            case "PING": try open.send(Array("PONG\r\n".utf8))
            case "-ERR":
                let why = "\(endpoint.authority): \(line.dropFirst(5))"
                throw line.contains("uthoriz") ? .notPermitted(why) : .unreachable(why)
            case "MSG", "HMSG", "INFO", "PONG": return words
            case "+OK": continue
            default: throw .malformedAnswer("\(endpoint.authority): is not a NATS server")
            }
        }
    }

    private func opened() throws(ClientError) -> Dialogue {
        if let dialogue {
            dialogue.deadline = Deadline(afterMillis: limits.answerMillis)
            return dialogue
        }
        let open = try Dialogue(to: endpoint, limits: limits)
        guard try next(open).first == "INFO" else {
            throw .malformedAnswer("\(endpoint.authority): is not a NATS server")
        }
        inbox = "_INBOX.\(String(UInt64.random(in: .min ... .max), radix: 36))"
        var hello: [UInt8] = []
        hello.appendJSON { json in
            json.beginObject()
            json.field("verbose", false)
            json.field("pedantic", false)
            json.field("headers", true)
            json.field("no_responders", true)
            json.field("name", "quell forward")
            json.field("lang", "swift")
            json.field("version", "0.1")
            if let colon = secret.firstIndex(of: ":") {
                json.field("user", String(secret[..<colon]))
                json.field("pass", String(secret[secret.index(after: colon)...]))
            } else if !secret.isEmpty {
                json.field("auth_token", secret)
            }
            json.endObject()
        }
        let words = "\r\nSUB \(inbox).* 1\r\nPING\r\n"
        try open.send(Array("CONNECT ".utf8) + hello + Array(words.utf8))
        while try next(open).first != "PONG" {}
        return open
    }
}
