// What listeners log: the access log, refused keys and failed handshakes.
//
// Any client can cause these lines, so none may slow a worker thread down. Access lines go through
// a bounded buffer to a thread of their own. The other two are limited to a few lines a second.

import EventLoop
package import Servers
import Synchronization
import Wire

/// Writes the log lines of all listeners of a node.
package final class RequestLog: ListenerLog {
    /// Counts the lines of one kind in the current interval, and those that were left out.
    private struct Allowance {
        var endNanos: UInt64 = 0
        var usedCount: Int = 0
        var skippedCount: Int = 0

        /// Nil if the line must be left out; else its fields, with the number left out before it.
        mutating func admit(_ facts: [String: String]) -> [String: String]? {
            let now: UInt64 = Clock.bootNanoseconds()
            if now >= endNanos { (endNanos, usedCount) = (now + Limits.refusalLinesNanos, 0) }
            guard usedCount < Limits.refusalLinesCount else {
                skippedCount += 1
                return nil
            }
            usedCount += 1
            defer { skippedCount = 0 }
            return skippedCount == 0 ? facts : facts.merging(["skipped": "\(skippedCount)"]) { $1 }
        }
    }

    private let log: NodeLog
    /// The access log's lines that are not written yet.
    package let queue: LogQueue
    private let keyLines = Mutex(Allowance())
    private let handshakeLines = Mutex(Allowance())

    /// Starts the thread that writes the access log; it sleeps while there is nothing to write.
    init(_ log: NodeLog, to destination: LogOutput?) {
        self.log = log
        queue = LogQueue(
            threadName: "access-log",
            to: destination,
            capacityBytes: Limits.accessBufferBytes,
            batchSeconds: Limits.accessBatchSeconds
        )
    }

    package func request(_ record: AccessRecord) { queue.append(format(record)) }

    package func refusedKey(
        _ cause: KeyRefusal,
        listener: String,
        client: String,
        requestID: String?
    ) {
        var facts: [String: String] = ["listener": listener, "client": client, "cause": "\(cause)"]
        facts["request.id"] = requestID
        guard let facts = keyLines.withLock({ $0.admit(facts) }) else { return }
        log.warning("a key was refused", facts)
    }

    package func failedHandshake(_ cause: String, listener: String, client: String) {
        let facts: [String: String] = ["listener": listener, "client": client, "cause": cause]
        guard let facts = handshakeLines.withLock({ $0.admit(facts) }) else { return }
        log.debug("a TLS handshake failed", facts)
    }

    private func format(_ record: AccessRecord) -> [UInt8] {
        let micros: UInt64 = record.nanoseconds / 1_000
        guard log.isJSON else {
            let tenant: String = record.tenant.isEmpty ? "-" : record.tenant
            let line: String =
                "\(Timestamp.text(millis: Clock.wallMilliseconds())) access node=\(log.name) "
                + "listener=\(record.listener) request.id=\(record.requestID) "
                + "method=\(record.method) route=\(record.route) status=\(record.status) "
                + "tenant=\(tenant) duration_us=\(micros)\n"
            return Array(line.utf8)
        }
        var line: [UInt8] = []
        log.appendJSON(level: "info", "access", to: &line) { json in
            json.field("listener", record.listener)
            json.field("request.id", record.requestID)
            json.field("method", record.method)
            json.field("route", record.route)
            json.field("status", record.status)
            json.field("tenant", record.tenant.isEmpty ? nil : record.tenant)
            json.field("duration_us", micros)
        }
        return line
    }
}
