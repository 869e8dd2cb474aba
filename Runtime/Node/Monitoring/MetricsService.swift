// The metrics listener: the admin listener's metrics and health checks, and no other route.

import AdminAPI
import NodeAPI
import Servers
import Wire

/// Serves the listener that `metrics_listen` opens, on the node loop.
final class MetricsService: HTTPService {
    private let admin: AdminService

    init(_ admin: AdminService) { self.admin = admin }

    func plan(head: borrowing RequestHead, bytes: Span<UInt8>) -> BodyPlan { .unread }

    func serve(
        head: borrowing RequestHead,
        bytes: Span<UInt8>,
        exchange: Exchange,
        into answer: inout HTTPAnswer
    ) -> Disposition {
        switch AdminRoute.find(bytes.extracting(head.path.range), head.method) {
        // Prometheus needs no admin key here, whatever `admin_metrics_auth` says.
        case .metrics where [.get, .head].contains(head.method):
            admin.metrics(into: &answer)
            return .answered
        case .metrics, .live, .ready:
            return admin.serve(head: head, bytes: bytes, exchange: exchange, into: &answer)
        default:
            answer.problem(.notFound, detail: "This listener serves /metrics, /livez and /readyz.")
            return .answered
        }
    }

    func routeName(head: borrowing RequestHead, bytes: Span<UInt8>) -> String {
        admin.routeName(head: head, bytes: bytes)
    }
}
