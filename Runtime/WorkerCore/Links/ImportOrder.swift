// POST /v1/import/order: where among all marks each of some addresses would lie.
//
// Marks lie in the order of digests, which only nodes can compute. A long list in any other order
// writes a page of the tree for each row; sent by these 256 buckets, it passes over the tree once.
// Nothing is stored, and a byte of a digest tells nothing about a person.

import Cluster
import EventLoop
package import NodeAPI
package import NodeCatalog
import NodeShared
package import Servers
import Suppression
import Token
package import Wire

extension AddressRoutes {
    package func importOrder(
        _ call: Call,
        of tenant: KnownTenant,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        guard call.mediaType == Array("text/plain".utf8) else {
            throw Refused(.unsupportedMediaType, "Send `Content-Type: text/plain`.")
        }
        guard jobs.hasRoom(for: tenant.id, into: &answer) else { return .answered }
        jobs[exchange] = OrderJob(exchange, call.body, of: tenant.id)
        return .later
    }
}

/// Digests the lines of a body, some in each turn.
private final class OrderJob: Job {
    let exchange: Exchange
    let tenant: TenantID
    var isWaiting: Bool = false
    var lastTurn: UInt64 = 0
    private let text: [UInt8]
    private var readBytes: Int = 0
    private var buckets: [UInt8] = []

    init(_ exchange: Exchange, _ text: [UInt8], of tenant: TenantID) {
        self.exchange = exchange
        self.text = text
        self.tenant = tenant
    }

    func step(on worker: WorkerContext) -> Bool {
        guard let tenant = worker.catalog.tenant(tenant), !tenant.isDeleted else {
            return refuse(.unauthorized, "The tenant was deleted.", on: worker)
        }
        let text = self.text
        let bytes = text.span
        for _ in 0..<NodeShared.Limits.checksPerTurnCount where readBytes < bytes.count {
            var end = readBytes
            while end < bytes.count, bytes[end] != 0x0A { end += 1 }
            let recipient = worker.recipient(bytes.extracting(readBytes..<end), tenant)
            buckets.append(UInt8(truncatingIfNeeded: (recipient?.high ?? 0) >> 56))
            readBytes = end + 1
        }
        guard buckets.count <= NodeAPI.Limits.batchAddressesCount else {
            let most = NodeAPI.Limits.batchAddressesCount
            return refuse(.badRequest, "Send at most \(most) addresses, one per line.", on: worker)
        }
        guard readBytes >= bytes.count else { return false }
        let digits = hexText(buckets)
        worker.completeHTTP(exchange) { answer in
            answer.json { json in
                json.beginObject()
                json.field("buckets", digits)
                json.endObject()
            }
        }
        return true
    }

    private func refuse(_ status: HTTPStatus, _ why: String, on worker: WorkerContext) -> Bool {
        worker.completeHTTP(exchange) { $0.problem(status, detail: why) }
        return true
    }
}
