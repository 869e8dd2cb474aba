// A day of the fleet's traffic, minute by minute, and the lists that come in: for the console.
//
// In memory alone, and made of counters that are there anyway. Months are for Prometheus
// (Deploy/monitoring).

package import Suppression

/// What happened in each of the last minutes.
package struct TrafficHistory {
    /// What is counted; the words are those of `GET /v1/traffic`.
    package enum Series: String, CaseIterable {
        case clicks, acknowledged, refused, allowed, denied, unknown, seen, late
    }

    /// Rows of one tenant's lists that have come without a long pause.
    package struct Import: Equatable {
        let firstMillis: UInt64
        var lastMillis: UInt64
        package var rows: Int
    }

    /// The oldest first; the last one is not over.
    package private(set) var minutes: [[Series: UInt64]] = [[:]]
    /// The last of each tenant.
    package private(set) var imports: [TenantID: Import] = [:]
    private var totals: [Series: UInt64] = [:]
    private var minute: UInt64?

    package init() {}

    /// Whether another minute of the boot clock has begun.
    package func isDue(atNanos now: UInt64) -> Bool { minute != now / 60_000_000_000 }

    /// Takes what the counters say now: their growth belongs to the minute that ran so far.
    package mutating func note(_ latest: [Series: UInt64], atNanos now: UInt64) {
        for (series, total) in latest {
            minutes[minutes.count - 1][series, default: 0] += total - (totals[series] ?? 0)
        }
        totals = latest
        let present = now / 60_000_000_000
        let passed = min(present - (minute ?? present), UInt64(Limits.trafficMinutesCount))
        minute = present
        minutes += [[Series: UInt64]](repeating: [:], count: Int(passed))
        minutes.removeFirst(max(0, minutes.count - Limits.trafficMinutesCount))
    }

    /// Counts rows of a list.
    package mutating func imported(_ rows: Int, for tenant: TenantID, atMillis now: UInt64) {
        guard var known = imports[tenant], now < known.lastMillis + Limits.importPauseMillis else {
            imports[tenant] = Import(firstMillis: now, lastMillis: now, rows: rows)
            return
        }
        known.rows += rows
        known.lastMillis = max(known.lastMillis, now)
        imports[tenant] = known
    }
}
