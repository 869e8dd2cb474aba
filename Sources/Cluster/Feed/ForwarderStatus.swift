// What a forwarder to an email provider last reported about itself.
//
//     flags u8 (1 repairs, 2 lagging, 4 overdue) | conflicts u32 | waiting u32 | time u64
//     | undelivered u32, unless that is 0
//
// The register's generation cannot serve as the time, because it stays ahead after a wrong clock.

package import Suppression

/// One report.
package struct ForwarderStatus: Equatable, Sendable {
    /// A forwarder reports every change of its status, and repeats it this often.
    package static let intervalSeconds: UInt64 = 120

    package var repairs: Bool = false
    /// It has not reached the end of the feed for several minutes.
    package var isLagging: Bool = false
    /// Its repair rounds fail or do not finish.
    package var isOverdue: Bool = false
    package var conflictsCount: UInt32 = 0
    /// Changes in a plan that awaits confirmation.
    package var waitingCount: UInt32 = 0
    /// Recipients whose opt-out the provider has refused, or whose address is unknown.
    package var undeliveredCount: UInt32 = 0
    private var reportedMillis: UInt64 = 0

    package init() {}

    /// Nil for a register without a report.
    package init?(_ register: Register) {
        let bytes: [UInt8] = register.value
        guard bytes.count >= 17 else { return nil }
        repairs = bytes[0] & 1 != 0
        isLagging = bytes[0] & 2 != 0
        isOverdue = bytes[0] & 4 != 0
        conflictsCount = bytes[1..<5].reduce(0) { $0 << 8 | UInt32($1) }
        waitingCount = bytes[5..<9].reduce(0) { $0 << 8 | UInt32($1) }
        reportedMillis = bytes[9..<17].reduce(0) { $0 << 8 | UInt64($1) }
        undeliveredCount = bytes[17...].prefix(4).reduce(0) { $0 << 8 | UInt32($1) }
    }

    /// The register's value.
    package func bytes(atMillis millis: UInt64) -> [UInt8] {
        var bytes: [UInt8] = [repairs ? 1 : 0]
        if isLagging { bytes[0] |= 2 }
        if isOverdue { bytes[0] |= 4 }
        bytes.append(bigEndian: conflictsCount)
        bytes.append(bigEndian: waitingCount)
        bytes.append(bigEndian: millis)
        if undeliveredCount > 0 { bytes.append(bigEndian: undeliveredCount) }
        return bytes
    }

    /// Whether five reports in a row are missing, or the last is dated as far in the future.
    package func isStopped(nowMillis: UInt64) -> Bool {
        let distance: UInt64 = max(nowMillis, reportedMillis) - min(nowMillis, reportedMillis)
        return distance > 5_000 * Self.intervalSeconds
    }
}
