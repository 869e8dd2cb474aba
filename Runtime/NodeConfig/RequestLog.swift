// What listeners log: the access log, refused keys and failed handshakes.
//
// Any client can cause these lines, so none may slow a worker thread down. Access lines go through
// a bounded buffer to a thread of their own. The other two are limited to a few lines a second.

import EventLoop
import Foundation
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
    private let buffer = Mutex<[UInt8]>([])
    private let filled = DispatchSemaphore(value: 0)
    private let output = Mutex<LogOutput?>(nil)
    /// Counts the writes that have begun and not ended.
    private let writing = DispatchGroup()
    private let dropped = Atomic<Int>(0)
    private let keyLines = Mutex(Allowance())
    private let handshakeLines = Mutex(Allowance())

    /// Starts the thread that writes the access log; it sleeps while there is nothing to write.
    init(_ log: NodeLog) {
        self.log = log
        Thread { [self] in
            nameThread("access-log")
            while true { writeBuffered() }
        }.start()
    }

    /// Access lines that were lost, because the destination was too slow or refused them.
    package var droppedCount: Int { dropped.load(ordering: .relaxed) }

    /// Sets the destination of the access log.
    func use(_ destination: LogOutput?) { output.withLock { $0 = destination } }

    /// Waits, for a limited time, until the buffered lines are written.
    package func flush() { _ = writing.wait(timeout: .now() + Limits.accessFlushSeconds) }

    package func request(_ record: AccessRecord) {
        let line: [UInt8] = format(record)
        buffer.withLock { buffer in
            guard buffer.count < Limits.accessBufferBytes else {
                dropped.add(1, ordering: .relaxed)
                return
            }
            if buffer.isEmpty {
                writing.enter()
                filled.signal()
            }
            buffer += line
        }
    }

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

    private func writeBuffered() {
        filled.wait()
        defer { writing.leave() }
        // Lines that arrive meanwhile share one wake-up of this thread.
        Thread.sleep(forTimeInterval: Limits.accessBatchSeconds)
        var lines: [UInt8] = []
        buffer.withLock { swap(&$0, &lines) }
        dropped.add(output.withLock { $0 }?.write(lines) ?? 0, ordering: .relaxed)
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
