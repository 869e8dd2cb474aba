// Counts and logs the requests of one server, on its loop.
//
// The server knows a response's status, and only its service knows the tenant. The service
// therefore calls `attribute` while it serves a request, and the server reads `tenant` afterwards.

/// Records the requests of one server.
package final class RequestRecorder {
    /// Whether the access log is on.
    package var logsRequests: Bool = false
    let listener: ListenerState
    /// The tenant of the request being served, as an index of `rows`; 0 for none.
    var tenant: Int = 0

    /// One for each tenant that has authenticated here, so the cluster's tenants bound it.
    private var rows: [TenantCounts]
    private var indexes: [UInt64: Int] = [:]
    private var last: (id: UInt64, index: Int)?
    private let idPrefix: String = String(UInt64.random(in: 1 << 60 ... .max), radix: 16)
    private var idsCount: UInt64 = 0

    package init(_ listener: ListenerState) {
        self.listener = listener
        rows = [listener.newCounts(tenant: "")]
    }

    /// Names the tenant of the request that is being served.
    package func attribute(to id: UInt64, name: @autoclosure () -> [UInt8]) {
        if let last, last.id == id {
            tenant = last.index
            return
        }
        if indexes[id] == nil {
            indexes[id] = rows.count
            rows.append(listener.newCounts(tenant: String(decoding: name(), as: UTF8.self)))
        }
        tenant = indexes[id] ?? 0
        last = (id, tenant)
    }

    /// Counts RESP commands of the tenant that was named last.
    package func count(commands: Int) { rows[tenant].add(UInt64(commands), at: 0) }

    func count(status: Int, tenant: Int) {
        guard let index = status == 200 ? 0 : TenantCounts.statuses.firstIndex(of: status) else {
            return
        }
        rows[tenant].add(1, at: index)
    }

    func name(of tenant: Int) -> String { rows[tenant].tenant }

    /// An ID that no other request of any node has.
    func newRequestID() -> String {
        idsCount += 1
        return "\(idPrefix)-\(idsCount)"
    }

    func refusedKey(_ cause: KeyRefusal, client: PeerKey?, requestID: String? = nil) {
        listener.count(cause)
        let address: String = client?.text ?? "-"
        listener.log.refusedKey(
            cause,
            listener: listener.name,
            client: address,
            requestID: requestID
        )
    }

    func failedHandshake(_ cause: String, client: PeerKey?) {
        listener.log.failedHandshake(cause, listener: listener.name, client: client?.text ?? "-")
    }
}

@available(*, unavailable) extension RequestRecorder: Sendable {}
