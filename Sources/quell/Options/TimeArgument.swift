// Lets a flag that takes a time also take a duration, which counts from now.

import Foundation
import NodeConfig

/// Converts a duration to an RFC 3339 time; other text is left for the caller to validate.
enum TimeArgument {
    /// For `--until 30d`; rounds up to a whole second.
    static func future(_ text: String) -> String {
        TimeSpan(text).map { time(Double($0.millis) / 1_000 + 1) } ?? text
    }

    /// For `--from 2h`.
    static func past(_ text: String) -> String {
        TimeSpan(text).map { time(-Double($0.millis) / 1_000) } ?? text
    }

    /// The same as a date in UTC.
    static func pastDay(_ text: String) -> String {
        TimeSpan(text) == nil ? text : String(past(text).prefix { $0 != "T" })
    }

    private static func time(_ secondsFromNow: Double) -> String {
        max(Date(timeIntervalSinceNow: secondsFromNow), Date(timeIntervalSince1970: 0))
            .ISO8601Format()
    }
}
