// The configuration of a running node, and the listeners' state that depends on it.
//
// One thread replaces it. Each event loop compares `generation` with the one it saw last, which
// costs one atomic load, and then copies the values that it uses.

import Foundation
package import Servers
import Synchronization

/// What a reload changes; any thread may read it.
package final class LiveConfig: Sendable {
    package let log: NodeLog
    package let requests: RequestLog
    package let decisions: DecisionLog
    /// One for each listener that is on and speaks HTTP or RESP.
    package let listeners: [ListenerKind: ListenerState]
    private let current: Mutex<Config>
    private let changes = Atomic<Int>(0)

    /// Starts the threads of the logs and of TLS handshakes; opens no port.
    package init(_ config: Config) throws(ConfigError) {
        let access: LogOutput? = try LogOutput.open(config.accessLog)
        let decided: LogOutput? = try LogOutput.open(config.decisionLog)
        log = NodeLog(name: config.name, level: config.logLevel, isJSON: config.logsJSON)
        requests = RequestLog(log, to: access)
        decisions = DecisionLog(log, to: decided)
        var states: [ListenerKind: ListenerState] = [:]
        for kind in ListenerKind.securable + [.acme] where config.address(of: kind) != nil {
            // Half as many as worker threads: a flood of handshakes leaves them most of the CPU.
            let threads: Int = kind == .http ? max(1, config.loops / 2) : 1
            let tls: TLSAcceptor? = config.usesTLS(kind) ? TLSAcceptor(threadsCount: threads) : nil
            states[kind] = ListenerState(name: kind.rawValue, tls: tls, log: requests)
        }
        listeners = states
        current = Mutex(config)
    }

    package var config: Config { current.withLock { $0 } }

    /// Increases with each reload.
    package var generation: Int { changes.load(ordering: .acquiring) }

    /// Waits, for a limited time, until the buffered lines of all logs are written.
    package func flushLogs() {
        let deadline: DispatchTime = .now() + Limits.logFlushSeconds
        log.queue.flush(until: deadline)
        requests.queue.flush(until: deadline)
        decisions.reportOutage(atOnce: true)
        decisions.queue.flush(until: deadline)
    }

    /// Switches to a checked configuration, unless one of its logs cannot be opened.
    package func adopt(_ config: Config) throws(ConfigError) {
        let access: LogOutput? = try LogOutput.open(config.accessLog)
        decisions.queue.use(try LogOutput.open(config.decisionLog))
        requests.queue.use(access)
        log.set(level: config.logLevel, isJSON: config.logsJSON)
        current.withLock { $0 = config }
        changes.add(1, ordering: .releasing)
    }

    /// Gives new connections of all TLS listeners these certificates.
    package func use(_ context: TLSContext, under tls: TLSConfig) {
        for (kind, listener) in listeners {
            listener.tls?.use(context, requiresCertificate: tls.authenticating.contains(kind))
        }
    }
}
