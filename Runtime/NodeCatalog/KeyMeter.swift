// Enforces an API key's expiry and rate limit, and records its last use.
//
// All threads and listeners of a node share one meter for each key, and each new catalog takes the
// meters over. The limit is the generic cell rate algorithm (ITU-T I.371): a single time, up to
// which the key has used its allowance. A key without a limit writes to its meter once a minute.

package import Cluster
package import NodeAPI
import Synchronization
import Wire

/// The mutable state of one API key on one node.
package final class KeyMeter: Sendable {
    private let minute: Atomic<UInt32> = Atomic(0)
    private let usedUntilNanos: Atomic<UInt64> = Atomic(0)

    package init() {}

    /// The minute since 1970 of the key's last use on any node; 0 if none is known.
    package var lastMinute: UInt32 { minute.load(ordering: .relaxed) }

    /// Records a use, here or on another node.
    package func noteUse(inMinute used: UInt32) {
        if used > lastMinute { minute.max(used, ordering: .relaxed) }
    }

    /// Records a use on this node.
    package func noteUse(at now: Instant) { noteUse(inMinute: KeyMeter.minute(of: now)) }

    package static func minute(of time: Instant) -> UInt32 {
        UInt32(clamping: time.wallMillis / 60_000)
    }

    /// Counts requests if at least one is allowed; otherwise returns the nanoseconds until then.
    fileprivate func take(_ count: Int, of rate: RateLimit, now: UInt64) -> UInt64? {
        var until: UInt64 = usedUntilNanos.load(ordering: .relaxed)
        while true {
            if until > now + rate.burstNanos { return until - now - rate.burstNanos }
            let (isStored, found) = usedUntilNanos.compareExchange(
                expected: until,
                desired: max(until, now) + UInt64(count) * rate.intervalNanos,
                ordering: .relaxed
            )
            if isStored { return nil }
            until = found
        }
    }
}

/// Why a valid API key may not make a request now.
package enum KeyRefusal: Equatable, Sendable {
    case expired(atMillis: UInt64)
    case limited(RateLimit, waitNanos: UInt64)

    /// The HTTP response.
    package var refused: Refused {
        switch self {
        case .expired(let millis):
            let time: String = Timestamp.text(millis: millis)
            return Refused(.unauthorized, "This API key expired at \(time).")
        case .limited(let rate, let nanos):
            var refused = Refused(
                .tooManyRequests,
                "This API key is over its rate limit of \(rate.text) on this node. The request was "
                    + "not carried out; send it again later."
            )
            refused.retrySeconds = (nanos + 999_999_999) / 1_000_000_000
            return refused
        }
    }
}

extension KnownKey {
    /// Counts requests that arrived together, and admits all or none of them.
    ///
    /// - Returns: nil if they may be served. Refused requests do not count against the limit.
    package func refusal(of count: Int = 1, at now: Instant) -> KeyRefusal? {
        if let expiry = expiry(at: now) { return expiry }
        meter.noteUse(at: now)
        guard let rate = limits.rate, let wait = meter.take(count, of: rate, now: now.bootNanos)
        else { return nil }
        return .limited(rate, waitNanos: wait)
    }

    /// Nil unless the key has expired; counts nothing.
    package func expiry(at now: Instant) -> KeyRefusal? {
        guard let millis = limits.expiresMillis, now.wallMillis >= millis else { return nil }
        return .expired(atMillis: millis)
    }

    /// Continues with the meter of the previous catalog; another rate limit starts unused.
    mutating func continueMeter(of earlier: KnownKey) {
        if earlier.limits.rate == limits.rate {
            meter = earlier.meter
        } else {
            meter.noteUse(inMinute: earlier.meter.lastMinute)
        }
    }
}
