// Changes as entries of a Redis stream, with the place behind them written in the same script.
//
//     EVAL  KEY:place has this batch already? ──► nothing
//           KEY:place is not what the last batch left? ──► nothing; the caller goes on from there
//           else XADD KEY * cursor .. person .. for each, then SET KEY:place "CURSOR BATCH"
//
// A script ends at its first error and never has a neighbour, so the place is written only behind
// all entries. MULTI would go on behind an XADD that fails. When the answer is lost the same batch
// comes again, and Redis knows it by its digest: the cursor alone may be that of the batch before.
// Fields are those of an entry of `XREAD` at a node; what is null there is empty.
//
// In a Redis Cluster, both keys of a script must be in one hash slot, so the place is `{KEY}:place`
// unless KEY has a hash tag. A failover can lose the last entries, but then it loses their place
// too.

internal import Suppression
internal import Wire

/// A stream of some Redis server.
public final class RedisStream {
    private let server: RedisConnection
    private let key: String
    private var placeKey: String
    /// The value under `placeKey`, as it was last read or written; empty for none.
    private var last: String = ""

    /// Names a stream; the first call connects.
    ///
    /// - Parameters:
    ///   - url: `redis://HOST:PORT/KEY`, or `rediss://` for TLS. Several nodes of a cluster are
    ///     separated by commas: `redis://HOST:PORT,HOST:PORT/KEY`.
    ///   - password: `PASSWORD` or `USER:PASSWORD`; empty for none.
    ///   - limits: what each call may take.
    /// - Throws: `.invalidAddress` only.
    public init(
        url: String,
        password: String,
        limits: ClientLimits = ClientLimits()
    ) throws(ClientError) {
        let schemes: [String: Int] = ["redis": 6_379, "rediss": 6_379]
        let parts = url.split(separator: "/", maxSplits: 3, omittingEmptySubsequences: false)
        var urls: [String] = [url]
        if parts.count == 4, !parts[2].contains("@"), parts[2].contains(",") {
            urls = parts[2].split(separator: ",", omittingEmptySubsequences: false)
                .map { "\(parts[0])/\(parts[1])/\($0)/\(parts[3])" }
        }
        var nodes: [Endpoint] = []
        var name: String = ""
        for one in urls {
            let (node, path) = try Endpoint.parts(of: one, schemes)
            nodes.append(node)
            name = path
        }
        server = RedisConnection(nodes: nodes, password: password, limits: limits)
        key = name
        placeKey = name + ":place"
    }

    /// Where the entries end, as `append` left it; nil before the first.
    public func place() throws(ClientError) -> String? {
        // A script with both keys, so that a cluster says if they are in different slots.
        let read: [String] = ["EVAL", "return redis.call('GET', KEYS[2])", "2", key]
        do throws(ClientError) { last = try server.ask(read + [placeKey]) ?? "" } catch {
            guard case .refused(_, _, let why) = error, why.hasPrefix("CROSSSLOT") else {
                throw error
            }
            guard !key.contains("}") else {
                throw .invalidAddress("\(key): in a Redis Cluster, use a key without `}`")
            }
            placeKey = "{\(key)}:place"
            last = try server.ask(read + [placeKey]) ?? ""
        }
        return last.isEmpty ? nil : String(last.prefix { $0 != " " })
    }

    /// Its keys are the stream and its place.
    ///
    /// Its words are the place as it will be and as it should be now, then for each entry how many
    /// words it has, and those. It returns the place that it leaves.
    private static let script = """
        local place = redis.call('GET', KEYS[2])
        if place and (place == ARGV[1] or place ~= ARGV[2]) then return place end
        local at = 3
        while at <= #ARGV do
          local last = at + tonumber(ARGV[at])
          redis.call('XADD', KEYS[1], '*', unpack(ARGV, at + 1, last))
          at = last + 1
        end
        redis.call('SET', KEYS[2], ARGV[1])
        return ARGV[1]
        """

    /// Appends changes, and notes the place behind them; a batch that is there already stays as it
    /// is.
    ///
    /// - Parameters:
    ///   - lines: objects of JSON, as a node tells them.
    ///   - place: behind the last of them.
    /// - Returns: nil if the stream has the changes. Otherwise nothing was appended, because the
    ///   stream ends at this other place, as it can after a failover.
    /// - Throws: also what Redis refuses; then the place stays where it was.
    public func append(_ lines: [[UInt8]], place: String) throws(ClientError) -> String? {
        var words: [String] = []
        var digest: FNV1a = FNV1a()
        for line in lines {
            let change: JSONValue
            do throws(JSONError) { change = try JSONValue(parsing: line) } catch {
                throw .malformedAnswer("a change that is not JSON: \(error)")
            }
            let members = change.members ?? []
            words.append("\(2 * members.count)")
            for member in members { words += [member.name, member.value.field] }
            for byte in line { digest.add(byte) }
        }
        let batch = "\(place) \(String(digest.value, radix: 16))"
        let call: [String] = ["EVAL", RedisStream.script, "2", key, placeKey, batch, last]
        guard let left = try server.ask(call + words) else {
            throw .malformedAnswer("Redis has not confirmed the entries")
        }
        last = left
        return left == batch ? nil : String(left.prefix { $0 != " " })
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
