// Copies functions' failures and lines to the node's log, as far as `function_log` permits.
//
// Any caller can make a function log, so a thread of its own does the writing. It reads the
// versions' bounded buffers once a tick: a slow log loses lines, counts them, and delays nothing.

import AdminAPI
import Cluster
import EventLoop
import Foundation
import FunctionHost
import NodeConfig
import Synchronization

/// The thread that writes those entries.
final class FunctionLogCopier: Sendable {
    private struct Round {
        let versions: [FunctionVersion]
        let scope: FunctionLogScope
    }

    /// How much of one version's log has been copied.
    private struct Position {
        /// Tells a version from the same one loaded again, whose numbers start over.
        weak var version: FunctionVersion?
        var lineNumber: UInt64 = 0
        var failures: [FunctionLogEntry.Failure: UInt64] = [:]
        var nextFailuresNanos: UInt64 = 0
    }

    private let log: NodeLog
    private let next: Mutex<Round?> = Mutex(nil)
    private let isPosted: DispatchSemaphore = DispatchSemaphore(value: 0)

    /// Starts the thread, which runs until the process exits.
    init(_ log: NodeLog) {
        self.log = log
        Thread { [self] in
            nameThread("function-log")
            var positions: [ObjectIdentifier: Position] = [:]
            while true { copyRound(&positions) }
        }.start()
    }

    /// Copies what is new in these versions, unless the previous round is still waiting.
    func post(_ versions: [FunctionVersion], scope: FunctionLogScope) {
        let wasIdle: Bool = next.withLock { round in
            defer { round = Round(versions: versions, scope: scope) }
            return round == nil
        }
        if wasIdle { isPosted.signal() }
    }

    private func copyRound(_ positions: inout [ObjectIdentifier: Position]) {
        isPosted.wait()
        guard let round = next.withLock({ $0.take() }) else { return }
        positions = positions.filter { $0.value.version != nil }
        for version in round.versions {
            // Functions must not fill the buffer that the node's own lines need.
            log.queue.waitUntilEmpty()
            let id: ObjectIdentifier = ObjectIdentifier(version)
            var position: Position = positions[id] ?? Position(version: version)
            if round.scope == .all { copyLines(of: version, &position) }
            copyFailures(of: version, &position)
            positions[id] = position
        }
    }

    private func copyLines(of version: FunctionVersion, _ position: inout Position) {
        for line in version.log.lines where line.number > position.lineNumber {
            let dropped: UInt64 = line.number - position.lineNumber - 1
            if dropped > 0 {
                log.warning(
                    "function log lines were dropped",
                    facts(version, "count", "\(dropped)")
                )
            }
            position.lineNumber = line.number
            if line.text.hasPrefix("warning ") || line.text.hasPrefix("error ") {
                log.warning("a function logged", facts(version, "line", line.text))
            } else {
                log.notice("a function logged", facts(version, "line", line.text))
            }
        }
    }

    /// Leaves out the description of the request, since a caller chooses the names in it.
    private func copyFailures(of version: FunctionVersion, _ position: inout Position) {
        let now: UInt64 = Clock.bootNanoseconds()
        guard now >= position.nextFailuresNanos else { return }
        position.nextFailuresNanos = now + Limits.functionFailureLineNanos
        let before: [FunctionLogEntry.Failure: UInt64] = position.failures
        position.failures = [:]
        for entry in version.failureEntries {
            guard let failure = entry.failure else { continue }
            position.failures[failure] = entry.number
            guard before[failure] != entry.number else { continue }
            var fields: [String: String] = facts(version, "count", "\(entry.number)")
            fields["cause"] = failure.cause
            if !failure.detail.isEmpty { fields["detail"] = LogRing.shown(failure.detail.utf8) }
            log.warning("a function failed", fields)
        }
    }

    private func facts(_ of: FunctionVersion, _ key: String, _ value: String) -> [String: String] {
        ["function": of.spec.name, "function.digest": String(of.digest.prefix(12)), key: value]
    }
}
