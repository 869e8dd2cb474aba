// The log: constant messages and dotted metadata, never an address, a token or a key. The one
// exception is what functions log, if the operator has set `function_log: all`.
//
// Error pages somebody, warning waits for today, notice is the life of the node, info is change.

import EventLoop
import Logging
import Synchronization
import Wire

/// What the node writes to standard output; a reload changes its level and format.
package final class NodeLog: Sendable {
    /// The word in brackets in each line; by default it would be the name of this module.
    private static let source: String = "Node"
    let name: String
    /// The lines that are not written yet; no method of the log waits for them.
    package let queue: LogQueue
    private let text: Logger
    private let settings: Mutex<(level: Logger.Level, isJSON: Bool)> = Mutex((.info, false))

    /// - Parameter level: one of the configuration's words.
    package init(name: String, level: String, isJSON: Bool = false) {
        let queue: LogQueue = LogQueue(
            threadName: "node-log",
            to: LogOutput.standard,
            capacityBytes: Limits.logBufferBytes,
            batchSeconds: 0
        )
        self.queue = queue
        var logger = Logger(label: "quell") { (label: String) in
            StreamLogHandler(label: label, stream: LogQueueStream(queue: queue))
        }
        logger.logLevel = .trace
        logger[metadataKey: "node"] = "\(name)"
        text = logger
        self.name = name
        set(level: level, isJSON: isJSON)
    }

    func set(level: String, isJSON: Bool) {
        settings.withLock { $0 = (Logger.Level(rawValue: level) ?? .info, isJSON) }
    }

    var isJSON: Bool { settings.withLock { $0.isJSON } }

    package func error(_ message: StaticString, _ cause: some Error) {
        write(.error, message, ["cause": "\(cause)"])
    }

    package func warning(_ message: StaticString, _ cause: some Error) {
        write(.warning, message, ["cause": "\(cause)"])
    }

    package func warning(_ message: StaticString, _ facts: [String: String] = [:]) {
        write(.warning, message, facts)
    }

    package func notice(_ message: StaticString, _ facts: [String: String] = [:]) {
        write(.notice, message, facts)
    }

    package func debug(_ message: StaticString, _ facts: [String: String] = [:]) {
        write(.debug, message, facts)
    }

    private func write(_ level: Logger.Level, _ message: StaticString, _ facts: [String: String]) {
        let (least, isJSON) = settings.withLock { $0 }
        guard level >= least else { return }
        guard isJSON else {
            let metadata: Logger.Metadata = facts.mapValues { "\($0)" }
            return text.log(level: level, "\(message)", metadata: metadata, source: Self.source)
        }
        var line: [UInt8] = []
        appendJSON(level: level.rawValue, message, to: &line) { json in
            for (key, value) in facts.sorted(by: { $0.key < $1.key }) {
                // A fact must not repeat a member that every line has.
                json.key(["time", "level", "node", "message"].contains(key) ? "fact." + key : key)
                json.string(value)
            }
        }
        queue.append(line)
    }

    /// Appends one line with the members that every line has, followed by those of `members`.
    func appendJSON(
        level: String,
        _ message: StaticString,
        to line: inout [UInt8],
        members: (inout JSONWriter) -> Void
    ) {
        line.appendJSON { json in
            json.beginObject()
            json.key("time")
            json.time(millis: Clock.wallMilliseconds())
            json.field("level", level)
            json.field("node", name)
            json.field("message", message)
            members(&json)
            json.endObject()
        }
        line.append(0x0A)
    }
}
