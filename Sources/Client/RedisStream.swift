// Changes as entries of a Redis stream, with the place behind them written in the same script.
//
//     EVAL  KEY:place has this batch already? ──► nothing
//           else XADD KEY * cursor .. person .. for each, then SET KEY:place "CURSOR BATCH"
//
// A script ends at its first error and never has a neighbour, so the place is written only behind
// all entries. MULTI would go on behind an XADD that fails. When the answer is lost the same batch
// comes again, and Redis knows it by its digest: the cursor alone may be that of the batch before.
// Fields are those of an entry of `XREAD` at a node; what is null there is empty.

internal import Wire

/// A stream of some Redis server.
public final class RedisStream {
    private let endpoint: Endpoint
    private let key: String
    private let password: String
    private let limits: ClientLimits
    private var dialogue: Dialogue?

    /// Names a stream; the first call connects.
    ///
    /// - Parameters:
    ///   - url: `redis://HOST:PORT/KEY`, or `rediss://` for TLS.
    ///   - password: `PASSWORD` or `USER:PASSWORD`; empty for none.
    ///   - limits: what each call may take.
    /// - Throws: `.invalidAddress` only.
    public init(
        url: String,
        password: String,
        limits: ClientLimits = ClientLimits()
    ) throws(ClientError) {
        (endpoint, key) = try Endpoint.parts(of: url, ["redis": 6_379, "rediss": 6_379])
        self.password = password
        self.limits = limits
    }

    /// Where the entries end, as `append` left it; nil before the first.
    public func place() throws(ClientError) -> String? {
        guard case .text(let place) = try ask(["GET", key + ":place"]) else { return nil }
        return String(decoding: place.prefix { $0 != 0x20 }, as: UTF8.self)
    }

    /// Its keys are the stream and its place.
    ///
    /// Its words are the place as it will be, then for each entry how many words it has, and those.
    private static let script = """
        if redis.call('GET', KEYS[2]) == ARGV[1] then return 0 end
        local at = 2
        while at <= #ARGV do
          local last = at + tonumber(ARGV[at])
          redis.call('XADD', KEYS[1], '*', unpack(ARGV, at + 1, last))
          at = last + 1
        end
        redis.call('SET', KEYS[2], ARGV[1])
        return 1
        """

    /// Appends changes, and notes the place behind them; a batch that is there already stays as it
    /// is.
    ///
    /// - Parameters:
    ///   - lines: objects of JSON, as a node tells them.
    ///   - place: behind the last of them.
    /// - Throws: also what Redis refuses; then the place stays where it was.
    public func append(_ lines: [[UInt8]], place: String) throws(ClientError) {
        var words: [String] = []
        var digest = 0xCBF2_9CE4_8422_2325 as UInt64
        for line in lines {
            let change: JSONValue
            do throws(JSONError) { change = try JSONValue(parsing: line) } catch {
                throw .malformedAnswer("a change that is not JSON: \(error)")
            }
            let members = change.members ?? []
            words.append("\(2 * members.count)")
            for member in members { words += [member.name, member.value.field] }
            for byte in line { digest = (digest ^ UInt64(byte)) &* 0x100_0000_01B3 }
        }
        let batch = "\(place) \(String(digest, radix: 16))"
        _ = try ask(["EVAL", RedisStream.script, "2", key, key + ":place", batch] + words)
    }

    private enum Reply {
        case text([UInt8])
        case null
    }

    private func ask(_ command: [String]) throws(ClientError) -> Reply {
        let open: Dialogue
        if let dialogue {
            open = dialogue
            open.deadline = Deadline(afterMillis: limits.answerMillis)
        } else {
            open = try Dialogue(to: endpoint, limits: limits)
            if !password.isEmpty {
                let words = password.split(separator: ":", maxSplits: 1).map(String.init)
                try open.send(RedisStream.bytes(["AUTH"] + words))
                _ = try reply(open)
            }
        }
        // Kept only when the reply came: none of a later question is taken for it.
        dialogue = nil
        try open.send(RedisStream.bytes(command))
        do throws(ClientError) {
            let reply = try reply(open)
            dialogue = open
            return reply
        } catch {
            if case .refused = error { dialogue = open }
            throw error
        }
    }

    private static func bytes(_ command: [String]) -> [UInt8] {
        var bytes = Array("*\(command.count)\r\n".utf8)
        for word in command { bytes += Array("$\(word.utf8.count)\r\n\(word)\r\n".utf8) }
        return bytes
    }

    private func reply(_ open: Dialogue) throws(ClientError) -> Reply {
        let line = try open.line()
        let rest = String(decoding: line.dropFirst(), as: UTF8.self)
        switch line.first {
        case UInt8(ascii: "+"), UInt8(ascii: ":"): return .text(Array(rest.utf8))
        case UInt8(ascii: "-"): throw .refused(status: 0, title: "Redis", detail: rest)
        case UInt8(ascii: "$"):
            guard let count = Int(rest), count >= 0 else { return .null }
            return .text(try open.take(count))
        default: throw .malformedAnswer("\(endpoint.authority): is not a Redis server")
        }
    }
}

extension JSONValue {
    /// As an entry of a stream has it.
    fileprivate var field: String {
        switch self {
        case .string(let text): text
        case .bool(let flag): flag ? "1" : "0"
        case .null: ""
        case .integer, .number, .array, .object: text
        }
    }
}

extension Endpoint {
    /// Cuts `SCHEME://HOST:PORT/NAME`; `rediss` means TLS.
    static func parts(
        of url: String,
        _ schemes: [String: Int]
    ) throws(ClientError) -> (Endpoint, name: String) {
        let wrong = ClientError.invalidAddress("\(url): write SCHEME://HOST:PORT/NAME")
        guard let end = url.firstRange(of: "://"),
            let port = schemes[String(url[..<end.lowerBound])]
        else { throw wrong }
        let rest = url[end.upperBound...]
        guard let slash = rest.firstIndex(of: "/"), rest.index(after: slash) < rest.endIndex,
            !rest.contains("@"), rest.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F })
        else { throw wrong }
        var host = String(rest[..<slash])
        if host.last == "]" || !host.contains(":") { host += ":\(port)" }
        let isSecure = url[..<end.lowerBound] == "rediss"
        let endpoint = try Endpoint(isSecure ? "https://\(host)" : host)
        return (endpoint, String(rest[rest.index(after: slash)...]))
    }
}
