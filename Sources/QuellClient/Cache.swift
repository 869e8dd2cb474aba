// Allows that are kept in this process, for as long as a node proves that it would repeat them.
//
// A node allows only while it holds its lease, and has by then taken back, on the same connection,
// whatever has changed. So each allow that comes proves all that are kept, as of the moment when
// its question left. Where that is too long ago, one of the caller's own people is asked about
// again. A silence proves nothing, and neither does a PING, which needs no lease.
//
// The feed would not do: it tells of marks, but not of a deployed function, a setting or a key.
// Denies are not kept: RESP has no reason for them, and some end by themselves without a word.

internal import Client
internal import Foundation
internal import Synchronization

/// Has a client keep allows until a node takes them back.
public struct Cache: Sendable {
    let nodes: [String]
    let size: Int

    /// Names where allows come from.
    ///
    /// - Parameters:
    ///   - nodes: `redis://HOST:PORT` of RESP listeners of full nodes, or `rediss://` for TLS.
    ///   - size: how many allows are kept at most; with one more, it begins anew.
    public init(nodes: [String], size: Int = 100_000) {
        self.nodes = nodes
        self.size = size
    }
}

/// Says whom it can allow; about all others the caller asks as if there were no cache.
final class KeptAllows: Sendable {
    /// Places in the question.
    struct Found {
        var allowed: [Int] = []
        /// Since when those count.
        var asOf = ContinuousClock.now
        /// The node was asked, and did not allow.
        var withheld: [Int] = []
    }

    private typealias Question = (index: Int, key: Tracking.Key)

    /// For so long a proof counts: the longest that a node which stands still is believed.
    private static let proof = Duration.seconds(1)
    /// After a failure, before the next node is tried.
    private static let rest = Duration.seconds(1)
    /// For a connection and its first two replies; no caller waits for it.
    private static let greeting = Duration.seconds(2)
    /// A node tracks no longer key.
    private static let keyBytes = 400

    let hits = Atomic(0)
    /// As `ByteConnection` takes them.
    private let nodes: [String]
    private let tls: ClientTLS
    private let key: String
    private let size: Int
    private let proofLife: Duration
    private let link = Mutex<Tracking?>(nil)
    /// Taken before `link`, which cannot be waited for with a deadline.
    private let turn = DispatchSemaphore(value: 1)
    /// The node to try next, and from when; without a time while one is being tried.
    private let next = Mutex<(node: Int, due: ContinuousClock.Instant?)>((0, .now))
    private let isLeaving = Atomic(false)
    private let wroteAt = Mutex<ContinuousClock.Instant>(.now)

    init(_ cache: Cache, key: String, freshFor: Duration, tls: ClientTLS) throws(QuellError) {
        guard !cache.nodes.isEmpty, cache.size > 0 else {
            throw QuellError(["a cache needs at least one node and a size above 0"])
        }
        nodes = try cache.nodes.map { node throws(QuellError) in
            let url = URL(string: node.contains("//") ? node : "redis://" + node)
            guard let scheme = ["redis": "http", "rediss": "https"][url?.scheme ?? ""],
                let host = url?.host, let port = url?.port, (1...65_535).contains(port)
            else { throw QuellError(["a node of a cache is given as redis://HOST:PORT"]) }
            return "\(scheme)://\(host.contains(":") ? "[\(host)]" : host):\(port)"
        }
        self.tls = tls
        self.key = key
        size = cache.size
        // No answer is to be handed out with most of its life behind it.
        proofLife = min(KeptAllows.proof, freshFor / 2)
    }

    /// What is kept, and what the node says of the others within `patience`.
    func look(_ addresses: [String], _ stream: String, _ topic: String, patience: Duration) -> Found
    {
        let questions = KeptAllows.questions(addresses, stream, topic)
        // Half for each: a long wait for the turn must not make a sound node look slow.
        guard !questions.isEmpty, turn.wait(timeout: .now() + patience.seconds / 2) == .success
        else { return Found() }
        defer { turn.signal() }
        return link.withLock { link in
            let mustLeave = isLeaving.exchange(false, ordering: .relaxed)
            guard let tracking = link else {
                connect()
                return Found()
            }
            do throws(TrackingLost) {
                if mustLeave { throw TrackingLost() }
                try tracking.catchUp(until: .now + patience / 2)
                return try answer(questions, tracking)
            } catch {
                link = nil
                next.withLock { $0.due = .now + KeptAllows.rest }
                return Found()
            }
        }
    }

    /// The next question forgets all, and goes to another node.
    func leave() { isLeaving.store(true, ordering: .relaxed) }

    /// This client has suppressed somebody: no proof from before counts.
    func wrote() { wroteAt.withLock { $0 = .now } }

    private func answer(_ questions: [Question], _ link: Tracking) throws(TrackingLost) -> Found {
        let since = max(ContinuousClock.now - proofLife, wroteAt.withLock { $0 })
        var isProved: Bool { link.provedAt.map { $0 >= since } ?? false }
        var held = questions.filter { link.kept.contains($0.key) }
        var asked = questions.filter { !link.kept.contains($0.key) }
        if !isProved, !held.isEmpty { asked.append(held.removeFirst()) }
        var found = Found()
        if !asked.isEmpty {
            let said = zip(asked, try link.fetch(asked.map(\.key), size: size))
            found.allowed = said.filter(\.1).map(\.0.index)
            found.withheld = said.filter { !$0.1 }.map(\.0.index)
            held.removeAll { !link.kept.contains($0.key) }
        }
        guard isProved, let provedAt = link.provedAt else { return found }
        found.allowed += held.map(\.index)
        found.asOf = provedAt
        hits.add(held.count, ordering: .relaxed)
        return found
    }

    /// On a thread of its own, as resolving a name has no deadline; meanwhile HTTP answers.
    private func connect() {
        let place: Int? = next.withLock { next in
            guard let due = next.due, due <= .now else { return nil }
            defer { next = ((next.node + 1) % nodes.count, nil) }
            return next.node
        }
        guard let place else { return }
        Thread { [self] in
            do throws(TrackingLost) {
                let deadline: ContinuousClock.Instant = .now + KeptAllows.greeting
                let socket = try TrackingSocket(nodes[place], tls, until: deadline)
                let made = Mutex<Tracking?>(try Tracking(socket, key: key))
                link.withLock { $0 = made.withLock { $0.take() } }
            } catch { next.withLock { $0.due = .now + KeptAllows.rest } }
        }.start()
    }

    /// The questions that RESP reads as HTTP does.
    private static func questions(_ addresses: [String], _ stream: String, _ topic: String)
        -> [Question]
    {
        guard !stream.isEmpty, !topic.isEmpty, !(stream + topic).utf8.contains(UInt8(ascii: ":"))
        else { return [] }
        let start = Array("allow:\(stream):\(topic):".utf8)
        return addresses.enumerated().compactMap { index, address in
            let key = start + address.utf8
            let isPlain = key.contains(UInt8(ascii: "@")) && key.allSatisfy { $0 >= 0x20 }
            return isPlain && key.count <= keyBytes ? (index, key) : nil
        }
    }
}
