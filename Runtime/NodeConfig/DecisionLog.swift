// The log of decisions that no suppression record explains: those of rules and caps, and `unknown`.
//
// A line names the recipient only by hash. During an outage every check is `unknown`, so those
// decisions are only counted, and one line a second has their number.

import EventLoop
package import Suppression
import Synchronization
import Wire

/// Formats and writes the decision log of a node; any thread may use it.
package final class DecisionLog: Sendable {
    /// The fields of a line, in order; those without a value are left out.
    package typealias Fields = [(name: StaticString, value: String?)]

    /// A line without its recipient hash; the lines of a batch mostly differ in nothing else.
    package struct Template {
        fileprivate let head: [UInt8]
        fileprivate let tail: [UInt8]

        package func appendLine(about recipient: Recipient, to lines: inout [UInt8]) {
            lines += head
            lines.appendJSON { $0.hex(high: recipient.high, low: recipient.low) }
            lines += tail
        }
    }

    /// The lines that are not written yet.
    package let queue: LogQueue
    private let log: NodeLog
    /// The `unknown` decisions of an outage that no line has counted yet, and the first one's time.
    private let outage: Mutex<(count: Int, sinceNanos: UInt64)> = Mutex((0, 0))

    init(_ log: NodeLog, to destination: LogOutput?) {
        self.log = log
        queue = LogQueue(
            threadName: "decision-log",
            to: destination,
            capacityBytes: Limits.accessBufferBytes,
            batchSeconds: Limits.accessBatchSeconds
        )
    }

    package func template(_ fields: Fields) -> Template {
        let whole: [UInt8] = line("decision", fields + [("recipient", "")])
        guard log.isJSON else { return Template(head: whole.dropLast(), tail: [0x0A]) }
        return Template(head: whole.dropLast(#"""}\#n"#.utf8.count), tail: whole.suffix(2))
    }

    package func write(_ lines: [UInt8]) { queue.append(lines) }

    package func countInOutage(_ count: Int) {
        outage.withLock {
            $0 = ($0.count + count, $0.count == 0 ? Clock.bootNanoseconds() : $0.sinceNanos)
        }
    }

    /// Writes the number of counted decisions once the first is a second old, or `atOnce`.
    package func reportOutage(atOnce: Bool = false) {
        let count: Int = outage.withLock {
            let ageNanos: UInt64 = Clock.bootNanoseconds() - $0.sinceNanos
            return atOnce || ageNanos >= Limits.outageLineNanos ? exchange(&$0.count, with: 0) : 0
        }
        if count > 0 { write(line("outage", [("decision", "unknown"), ("count", "\(count)")])) }
    }

    private func line(_ message: StaticString, _ fields: Fields) -> [UInt8] {
        var line: [UInt8] = []
        if log.isJSON {
            log.appendJSON(level: "info", message, to: &line) { json in
                for case (let name, let value?) in fields { json.field(name, value) }
            }
            return line
        }
        line += "\(Timestamp.text(millis: Clock.wallMilliseconds())) \(message)".utf8
        for case (let name, let value?) in [("node", log.name)] + fields {
            line += " \(name)=\(value)".utf8
        }
        return line + [0x0A]
    }
}

extension Limits {
    /// The time between two lines that count an outage's decisions.
    fileprivate static let outageLineNanos: UInt64 = 1_000_000_000
}
