// Announces a forwarder to the cluster and repeats its status, for webhooks and `quell doctor`.

import Client
import Cluster
import CommandSupport
import Foundation
import Glibc
import Suppression
import Wire

/// Reports each change of the status, and otherwise at a fixed interval.
struct StatusReporter {
    /// Seconds between attempts that fail.
    private static let retrySeconds: TimeInterval = 10

    let id: UInt32
    let service: MailService
    let scope: ListScope
    let nodes: Endpoints
    /// What the cluster has stored; nil after a failure.
    var stored: ForwarderStatus?
    var next: Date = .distantPast

    /// Reads or creates STATE.id; a forwarder that loses the file gets the same ID on its host.
    static func savedID(state: String) throws(Failure) -> UInt32 {
        let path: String = state + ".id"
        if Files.size(path) > 0 {
            let bytes: [UInt8] = try Files.read(path, limitBytes: .max)
            if let id = UInt32(String(decoding: bytes.dropLast(), as: UTF8.self)) { return id }
        }
        var host: [CChar] = [CChar](repeating: 0, count: 256)
        _ = unsafe gethostname(&host, 255)
        var place: [UInt8] = host.map { UInt8(truncatingIfNeeded: $0) }
        if !state.hasPrefix("/") { place += Array(FileManager.default.currentDirectoryPath.utf8) }
        place += Array(state.utf8)
        let id: UInt32 = UInt32(truncatingIfNeeded: FNV1a(place).value)
        try Files.replace(path, Array("\(id)\n".utf8), mode: 0o600)
        return id
    }

    /// A failure does not hold up opt-outs; until the first success, webhooks may store echoes.
    mutating func report(_ status: ForwarderStatus) {
        guard Date() >= next || stored != nil && stored != status else { return }
        (stored, next) = (nil, Date() + Self.retrySeconds)
        do {
            try nodes.call { client throws(ClientError) in try send(status, with: client) }
            (stored, next) = (status, Date() + TimeInterval(ForwarderStatus.intervalSeconds))
        } catch { note("quell: cannot announce this forwarder yet: \(error)") }
    }

    private func send(_ status: ForwarderStatus, with client: QuellClient) throws(ClientError) {
        try client.announceForwarder { json in
            json.field("service", service.kind.rawValue)
            json.field("stream", scope.stream)
            json.field("topic", scope.topic)
            json.field("class", scope.mailClass)
            json.field("id", Int(id))
            json.field("repair", status.repairs)
            json.field("lagging", status.isLagging)
            json.field("overdue", status.isOverdue)
            json.field("conflicts", Int(status.conflictsCount))
            json.field("waiting", Int(status.waitingCount))
            json.field("undelivered", Int(status.undeliveredCount))
        }
    }
}
