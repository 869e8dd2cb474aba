// Announces a forwarder to the cluster and repeats its status, for webhooks and `quell doctor`.

import Client
import Cluster
import CommandSupport
import Foundation
import Wire

/// Reports each change of the status, and otherwise at a fixed interval.
struct StatusReporter {
    /// Seconds between attempts that fail, such as before an upgrade is finalized.
    private static let retrySeconds: TimeInterval = 10

    let service: MailService
    let scope: ListScope
    let nodes: Endpoints
    /// What the cluster has stored; nil after a failure.
    var stored: ForwarderStatus?
    var next: Date = .distantPast

    /// A failure does not hold up opt-outs; until the first success, webhooks may store echoes.
    mutating func report(_ status: ForwarderStatus) {
        guard Date() >= next || stored != nil && stored != status else { return }
        (stored, next) = (nil, Date() + Self.retrySeconds)
        do {
            let isStored: Bool = try nodes.call { client throws(ClientError) in
                try client.announceForwarder { json in
                    json.field("service", service.kind.rawValue)
                    json.field("stream", scope.stream)
                    json.field("topic", scope.topic)
                    json.field("class", scope.mailClass)
                    json.field("repair", status.repairs)
                    json.field("lagging", status.isLagging)
                    json.field("overdue", status.isOverdue)
                    json.field("conflicts", Int(status.conflictsCount))
                    json.field("waiting", Int(status.waitingCount))
                }
            }
            guard isStored else { return }
            (stored, next) = (status, Date() + TimeInterval(ForwarderStatus.intervalSeconds))
        } catch { note("quell: cannot announce this forwarder yet: \(error)") }
    }
}
