// Commands about one hash slot, sent to a Redis server or to the right node of a Redis Cluster.
//
//     -MOVED SLOT HOST:PORT    that node owns the slot: use it from now on
//     -ASK SLOT HOST:PORT      the slot is migrating: send ASKING and this one command there
//
// When a node fails, the next command goes to the next known node, which redirects it. The nodes of
// a cluster are learned from CLUSTER NODES, so one address is enough to survive a failover.

internal import Suppression

/// A connection to whichever Redis node currently serves the caller's keys.
final class RedisConnection {
    /// Errors after which the same command may succeed, here or on another node.
    private static let passing: Set<Substring> = [
        "CLUSTERDOWN", "TRYAGAIN", "LOADING", "MASTERDOWN", "READONLY", "BUSY",
    ]

    private let given: [Endpoint]
    private let password: String
    private let limits: ClientLimits
    private var learned: [Endpoint] = []
    private var current: Endpoint
    private var dialogue: Dialogue?
    private var failuresCount: Int = 0

    /// Takes at least one node; the first command connects.
    init(nodes: [Endpoint], password: String, limits: ClientLimits) {
        given = nodes
        current = nodes[0]
        self.password = password
        self.limits = limits
    }

    /// Sends a command and returns its reply; nil for a null reply.
    func ask(_ command: [String]) throws(ClientError) -> String? {
        do throws(ClientError) { return try follow(command) } catch {
            if case .refused(_, _, let why) = error {
                guard RedisConnection.passing.contains(why.prefix { $0 != " " }) else {
                    throw error
                }
            }
            let failed: String = current.authority
            let all: [Endpoint] = given + learned.filter { !given.contains($0) }
            failuresCount += 1
            current = all[failuresCount % all.count]
            dialogue = nil
            guard case .refused(_, _, let why) = error else { throw error }
            throw .unreachable("\(failed): \(why)")
        }
    }

    private func follow(_ command: [String]) throws(ClientError) -> String? {
        var importing: Endpoint?
        for _ in 0...ClientLimits.redirectsCount {
            do throws(ClientError) {
                if let node = importing.take() {
                    let open: Dialogue = try connect(to: node)
                    _ = try exchange(["ASKING"], open)
                    return try exchange(command, open)
                }
                let open: Dialogue = try opened()
                // Kept only when the reply came: none of a later command is taken for it.
                dialogue = nil
                let reply: String? = try exchange(command, open)
                dialogue = open
                return reply
            } catch {
                guard case .refused(_, _, let why) = error else { throw error }
                let words: [Substring] = why.split(separator: " ")
                guard words.count == 3, words[0] == "MOVED" || words[0] == "ASK" else {
                    throw error
                }
                guard let node = endpoint(words[2]) else {
                    throw .unreachable("\(current.authority): redirects to no usable address")
                }
                if words[0] == "ASK" { importing = node } else { current = node }
            }
        }
        throw .unreachable("\(current.authority): too many redirects")
    }

    private func opened() throws(ClientError) -> Dialogue {
        if let dialogue { return dialogue }
        let open: Dialogue = try connect(to: current)
        let table: String
        do throws(ClientError) { table = try exchange(["CLUSTER", "NODES"], open) ?? "" } catch {
            // A standalone server refuses the command, and so may an ACL. Some proxies disconnect.
            guard case .refused = error else { return try connect(to: current) }
            return open
        }
        // A line is `ID IP:PORT@BUS,HOSTNAME FLAGS ...`. Certificates usually have the name.
        learned = table.split(separator: "\n").compactMap { line -> Endpoint? in
            guard let field = line.split(separator: " ").dropFirst().first else { return nil }
            let parts: [Substring] = field.split(separator: ",", omittingEmptySubsequences: false)
            let name: Substring = current.isSecure && parts.count > 1 ? parts[1] : ""
            return endpoint(field.prefix { $0 != "@" }, name: name)
        }
        return open
    }

    /// Reads `HOST:PORT`, where IPv6 has no brackets and an empty host means the current one.
    private func endpoint(_ text: Substring, name: Substring = "") -> Endpoint? {
        guard let place = HostAndPort(text) else { return nil }
        var host: String = name.isEmpty ? place.host : String(name)
        if host.isEmpty { host = current.host }
        if host.contains(":"), host.first != "[" { host = "[\(host)]" }
        let scheme: String = current.isSecure ? "https://" : ""
        do { return try Endpoint("\(scheme)\(host):\(place.port)") } catch { return nil }
    }

    private func connect(to node: Endpoint) throws(ClientError) -> Dialogue {
        let open = try Dialogue(to: node, limits: limits)
        if !password.isEmpty {
            let words: [String] = password.split(separator: ":", maxSplits: 1).map(String.init)
            _ = try exchange(["AUTH"] + words, open)
        }
        return open
    }

    private func exchange(_ command: [String], _ open: Dialogue) throws(ClientError) -> String? {
        var bytes: [UInt8] = Array("*\(command.count)\r\n".utf8)
        for word in command { bytes += Array("$\(word.utf8.count)\r\n\(word)\r\n".utf8) }
        open.deadline = Deadline(afterMillis: limits.answerMillis)
        try open.send(bytes)
        let line: [UInt8] = try open.line()
        let rest: String = String(decoding: line.dropFirst(), as: UTF8.self)
        switch line.first {
        case UInt8(ascii: "+"), UInt8(ascii: ":"): return rest
        case UInt8(ascii: "-"): throw .refused(status: 0, title: "Redis", detail: rest)
        case UInt8(ascii: "$"):
            guard let count = Int(rest), count >= 0 else { return nil }
            return String(decoding: try open.take(count), as: UTF8.self)
        default: throw .malformedAnswer("\(current.authority): is not a Redis server")
        }
    }
}
