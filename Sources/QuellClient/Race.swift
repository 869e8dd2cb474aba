// One question to several nodes: the next one is asked when one fails, and as well when one is
// slow. The first usable answer counts; what comes behind it is dropped.

internal import Client
internal import Foundation
internal import Synchronization

/// The order in which nodes are asked.
final class NodeOrder: Sendable {
    private struct State {
        var turn = 0
        /// Until when a node that failed is asked last.
        var resting: [String: ContinuousClock.Instant] = [:]
        /// For each node, the address of its name at which connections begin.
        var firstAddresses: [String: Int] = [:]
    }

    private static let rest = Duration.seconds(5)

    /// How to connect to them.
    let tls: ClientTLS
    private let addresses: [String]
    private let state = Mutex(State())

    init(_ addresses: [String], tls: ClientTLS = ClientTLS()) {
        self.addresses = addresses
        self.tls = tls
    }

    var count: Int { addresses.count }

    /// Another node comes first each time; those that failed lately come last.
    func next() -> [String] {
        let now = ContinuousClock.now
        return state.withLock { state in
            state.turn += 1
            let turned = addresses.indices.map { addresses[($0 + state.turn) % addresses.count] }
            func isResting(_ one: String) -> Bool { state.resting[one].map { now < $0 } ?? false }
            return turned.filter { !isResting($0) } + turned.filter(isResting)
        }
    }

    func failed(_ address: String) {
        state.withLock { $0.resting[address] = ContinuousClock.now + NodeOrder.rest }
        rotateAddresses(of: address)
    }

    /// Makes later connections begin at the name's next address, which may reach another node.
    func rotateAddresses(of node: String) {
        state.withLock { $0.firstAddresses[node, default: 0] += 1 }
    }

    func firstAddress(of node: String) -> Int { state.withLock { $0.firstAddresses[node] ?? 0 } }
}

/// What came of a question.
enum RaceEnd<Value: Sendable>: Sendable {
    case answered(Value, by: String)
    /// By nobody: what went wrong, and the status if the request itself was refused.
    case failed([String], status: Int?)
}

/// Questions on their way.
final class Race<Value: Sendable>: Sendable {
    typealias Call = @Sendable (QuellClient) throws(ClientError) -> Value

    private let ends = Mutex<[(address: String, end: Result<Value, ClientError>)]>([])
    private let arrived = DispatchSemaphore(value: 0)
    private let key: String
    private let call: Call

    private init(_ key: String, _ call: @escaping Call) {
        self.key = key
        self.call = call
    }

    /// Asks nodes until one answers.
    ///
    /// - Parameters:
    ///   - nodes: in this order.
    ///   - order: hears of those that failed.
    ///   - key: an API key.
    ///   - patience: how long one is waited for alone.
    ///   - deadline: for all of it.
    ///   - call: puts the question.
    /// - Returns: the first usable answer, or all causes.
    static func run(
        _ nodes: [String],
        _ order: NodeOrder,
        key: String,
        patience: Duration,
        until deadline: ContinuousClock.Instant,
        _ call: @escaping Call
    ) -> RaceEnd<Value> {
        let race = Race(key, call)
        var waiting = nodes[...]
        var running: [String] = []
        // Who is still silent when it is over comes last in the next question.
        defer { for address in running { order.failed(address) } }
        var causes: [String] = []
        // A node may not know a new key yet, so the others are asked too.
        var keyStatus: Int?
        while true {
            if let address = waiting.popFirst() {
                race.start(address, order, until: deadline)
                running.append(address)
            } else if running.isEmpty {
                return .failed(causes, status: keyStatus)
            }
            let left = ContinuousClock.now.duration(to: deadline)
            guard left > .zero else {
                return .failed(causes + ["no answer in time"], status: keyStatus)
            }
            // With nobody left to ask, there is only the deadline.
            let time = waiting.isEmpty ? left : min(left, patience)
            guard race.arrived.wait(timeout: .now() + time.seconds) == .success else { continue }
            let next = race.ends.withLock { $0.removeFirst() }
            running.removeAll { $0 == next.address }
            switch next.end {
            case .success(let value): return .answered(value, by: next.address)
            case .failure(let error):
                order.failed(next.address)
                causes.append("\(error)")
                if case .notPermitted = error { keyStatus = 403 }
                if case .refused(let status, _, _) = error, (400..<429).contains(status),
                    !error.isProxyNotFound
                {
                    // The question is wrong; every node would say so.
                    return .failed(causes, status: status == 408 ? nil : status)
                }
            }
        }
    }

    private func start(_ address: String, _ order: NodeOrder, until end: ContinuousClock.Instant) {
        let tls: ClientTLS = order.tls
        let left = ContinuousClock.now.duration(to: end)
        Thread { [self] in
            var limits = ClientLimits()
            limits.answerMillis = max(Int(left.seconds * 1_000), 1)
            // A slow handshake keeps the whole deadline, as the next node does not wait for it.
            limits.connectMillis = limits.answerMillis
            limits.answerBytes *= 2  // 10,000 prepared messages have up to 2.5 kB each
            let end: Result<Value, ClientError>
            do throws(ClientError) {
                let client = try QuellClient(address: address, key: key, limits: limits, tls: tls)
                client.firstAddress = order.firstAddress(of: address)
                end = .success(try call(client))
            } catch { end = .failure(error) }
            ends.withLock { $0.append((address, end)) }
            arrived.signal()
        }.start()
    }
}

extension Duration {
    var seconds: Double {
        Double(components.seconds) + Double(components.attoseconds) / 1e18
    }
}
