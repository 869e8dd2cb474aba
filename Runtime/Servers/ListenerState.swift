// What all servers of one listener share, whichever thread they run on: TLS, counters and the log.

internal import Synchronization
internal import Wire

/// One line of the access log.
///
/// It has no path, query, header or client address.
package struct AccessRecord: Sendable {
    package let listener: String
    package let requestID: String
    package let method: String
    /// The route's pattern, such as `/u/{token}`; `-` if there is none.
    package let route: String
    package let status: Int
    /// Empty if the request has none.
    package let tenant: String
    /// From the complete request to the head of the response.
    package let nanoseconds: UInt64
}

/// Why a key was refused.
package enum KeyRefusal: Int, CaseIterable, Sendable {
    /// Unknown, revoked or expired.
    case invalid
    /// Valid, but not for this request.
    case forbidden
}

/// Where the events of listeners are logged; called on their loops.
package protocol ListenerLog: Sendable {
    func request(_ record: AccessRecord)
    func refusedKey(_ cause: KeyRefusal, listener: String, client: String, requestID: String?)
    func failedHandshake(_ cause: String, listener: String, client: String)
}

/// The responses that one thread has sent to one tenant.
package final class TenantCounts: Sendable {
    /// The statuses that a node sends, 200 first.
    package static let statuses: [Int] = (200..<600).filter { HTTPStatus(code: $0) != nil }

    /// Empty for requests without a tenant.
    package let tenant: String
    private let counts = InlineArray<48, Atomic<UInt64>> { _ in Atomic<UInt64>(0) }

    init(tenant: String) { self.tenant = tenant }

    /// The count for the status at this index of `statuses`.
    package func total(at index: Int) -> UInt64 { counts[index].load(ordering: .relaxed) }

    /// Only the owning thread adds, so it needs no locked instruction.
    func add(_ amount: UInt64, at index: Int) {
        counts[index].store(counts[index].load(ordering: .relaxed) &+ amount, ordering: .relaxed)
    }
}

/// The shared state of one listener.
package final class ListenerState: Sendable {
    /// The label in logs and metrics, such as `http`.
    package let name: String
    /// Nil if the listener does not use TLS.
    package let tls: TLSAcceptor?
    let log: any ListenerLog
    private let registered = Mutex<[TenantCounts]>([])
    private let refusedKeys = InlineArray<2, Atomic<UInt64>> { _ in Atomic<UInt64>(0) }

    package init(name: String, tls: TLSAcceptor?, log: any ListenerLog) {
        self.name = name
        self.tls = tls
        self.log = log
    }

    /// One entry for each thread and each tenant that it has served.
    package var counts: [TenantCounts] { registered.withLock { $0 } }

    /// How many keys were refused for this cause.
    package func total(_ cause: KeyRefusal) -> UInt64 {
        refusedKeys[cause.rawValue].load(ordering: .relaxed)
    }

    func count(_ cause: KeyRefusal) {
        refusedKeys[cause.rawValue].wrappingAdd(1, ordering: .relaxed)
    }

    func newCounts(tenant: String) -> TenantCounts {
        let counts = TenantCounts(tenant: tenant)
        registered.withLock { $0.append(counts) }
        return counts
    }
}
