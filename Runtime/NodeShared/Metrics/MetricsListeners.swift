// The metrics of the listeners, their certificates, reloads, and the memory of the process.

package import Servers
package import Synchronization

/// The values behind those metrics.
package final class ListenerMetrics: Sendable {
    /// Set once, before any listener opens.
    package let listeners = Mutex<[ListenerState]>([])
    /// When each certificate expires, in seconds since 1970, by the path of its file.
    package let expiries = Mutex<[String: Int64]>([:])
    /// When each API key expires, in seconds since 1970.
    package let keyExpiries = Mutex<[(tenant: String, key: String, seconds: UInt64)]>([])
    package let sites: Mutex<[(site: String, nodesCount: Int, writesCount: UInt64)]> = Mutex([])
    package let certificatesFailed = Gauge()
    package let reloadFailed = Gauge()
    package let restartKeys = Gauge()
    package let droppedLines = Gauge()
    package let droppedLogLines: Gauge = Gauge()
    package let dependencies: Mutex<[(name: String, isFailing: Bool)]> = Mutex([])
    package let residentBytes = Gauge()
    package let anonymousBytes = Gauge()

    package init() {}
}

extension MetricsPage {
    mutating func listeners(_ metrics: ListenerMetrics) {
        let all: [ListenerState] = metrics.listeners.withLock { $0 }
        head(.responses, "counter")
        for listener in all where listener.name != "resp" {
            for (tenant, counts) in MetricsPage.byTenant(listener) {
                for (index, status) in TenantCounts.statuses.enumerated() {
                    let total: UInt64 = counts.reduce(0) { $0 + $1.total(at: index) }
                    // The first status is always there, so that a quiet listener shows as 0.
                    guard total > 0 || index == 0 else { continue }
                    let labels = "listener=\"\(listener.name)\",status=\"\(status)\",\(tenant)"
                    sample(.responses, labels: labels, "\(total)")
                }
            }
        }
        head(.respCommands, "counter")
        for (tenant, counts) in all.filter({ $0.name == "resp" }).flatMap(MetricsPage.byTenant) {
            sample(.respCommands, labels: tenant, "\(counts.reduce(0) { $0 + $1.total(at: 0) })")
        }
        head(.refusedKeys, "counter")
        for listener in all where ["http", "admin", "resp"].contains(listener.name) {
            for cause in KeyRefusal.allCases {
                let labels: String = "listener=\"\(listener.name)\",cause=\"\(cause)\""
                sample(.refusedKeys, labels: labels, "\(listener.total(cause))")
            }
        }
        head(.keyExpiry, "gauge")
        for (tenant, key, seconds) in metrics.keyExpiries.withLock({ $0 }) {
            let labels = MetricsPage.label("tenant", tenant) + "," + MetricsPage.label("key", key)
            sample(.keyExpiry, labels: labels, "\(seconds)")
        }
        let sites: [(site: String, nodesCount: Int, writesCount: UInt64)] =
            metrics.sites.withLock { $0 }
        head(.siteNodes, "gauge")
        for one in sites {
            sample(.siteNodes, labels: MetricsPage.label("site", one.site), "\(one.nodesCount)")
        }
        head(.siteWrites, "counter")
        for one in sites {
            sample(.siteWrites, labels: MetricsPage.label("site", one.site), "\(one.writesCount)")
        }
        tls(all, metrics)
        gauge(.reloadFailed, metrics.reloadFailed)
        gauge(.restartKeys, metrics.restartKeys)
        sum(.droppedLines, "counter", [UInt64(metrics.droppedLines.now)])
        sum(.droppedLogLines, "counter", [UInt64(metrics.droppedLogLines.now)])
        head(.dependencyFailing, "gauge")
        for (name, isFailing) in metrics.dependencies.withLock({ $0 }) {
            sample(.dependencyFailing, labels: "dependency=\"\(name)\"", isFailing ? "1" : "0")
        }
        gauge(.resident, metrics.residentBytes)
        gauge(.anonymous, metrics.anonymousBytes)
    }

    private mutating func tls(_ all: [ListenerState], _ metrics: ListenerMetrics) {
        head(.handshakes, "counter")
        for listener in all {
            guard let tls = listener.tls else { continue }
            for outcome in HandshakeOutcome.allCases {
                let word: String = outcome == .timedOut ? "timed_out" : "\(outcome)"
                let labels: String = "listener=\"\(listener.name)\",outcome=\"\(word)\""
                sample(.handshakes, labels: labels, "\(tls.total(outcome))")
            }
        }
        head(.certificateExpiry, "gauge")
        for (path, seconds) in metrics.expiries.withLock({ $0 }).sorted(by: <) {
            sample(.certificateExpiry, labels: MetricsPage.label("file", path), "\(seconds)")
        }
        gauge(.certificatesFailed, metrics.certificatesFailed)
    }

    /// The counts of all threads, under each tenant's label.
    private static func byTenant(_ listener: ListenerState) -> [(String, [TenantCounts])] {
        Dictionary(grouping: listener.counts, by: \.tenant)
            .sorted { $0.key < $1.key }.map { (label("tenant", $0.key), $0.value) }
    }

    /// A label whose value is escaped as the text format requires.
    private static func label(_ name: String, _ value: String) -> String {
        let escapes: [Unicode.Scalar: String] = ["\\": "\\\\", "\"": "\\\"", "\n": "\\n"]
        return "\(name)=\"\(value.unicodeScalars.map { escapes[$0] ?? String($0) }.joined())\""
    }
}
