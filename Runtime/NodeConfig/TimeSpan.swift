// The parser for durations in the configuration, in flags, in settings files and in manifests.

/// A whole number with a unit, such as `500ms`, `60s`, `5m`, `12h` or `90d`.
package struct TimeSpan: Sendable {
    /// A unit, with its length in milliseconds.
    package enum Unit: UInt64, Sendable {
        case milliseconds = 1
        case seconds = 1_000
        case minutes = 60_000
        case hours = 3_600_000
        case days = 86_400_000
    }

    private static let units: [String: Unit] = [
        "ms": .milliseconds, "s": .seconds, "m": .minutes, "h": .hours, "d": .days,
    ]

    package let millis: UInt64

    /// Returns nil if the text is not a duration, or if its milliseconds overflow.
    package init?(_ text: String) {
        let number: Substring = text.prefix { !$0.isLetter }
        guard let count = UInt64(number),
            let unit = TimeSpan.units[String(text[number.endIndex...])],
            count <= UInt64.max / unit.rawValue
        else { return nil }
        millis = count * unit.rawValue
    }

    /// The length in nanoseconds; nil if that overflows.
    package var nanos: UInt64? { millis <= UInt64.max / 1_000_000 ? millis * 1_000_000 : nil }

    /// The length in a unit; nil if it would have to be rounded.
    package func whole(_ unit: Unit) -> Int? {
        millis.isMultiple(of: unit.rawValue) ? Int(exactly: millis / unit.rawValue) : nil
    }
}
