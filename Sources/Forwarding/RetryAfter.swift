// The times in a response: `Date`, and `Retry-After` (RFC 9110, 10.2.3) as seconds or a date.

import Foundation

extension WebResponse {
    /// The longest pause that a server can ask for: opt-outs wait behind it.
    private static let longestRetrySeconds: TimeInterval = 86_400
    /// The usual date, and the two obsolete forms that a client must accept (RFC 9110, 5.6.7).
    private static let dateReaders: [DateFormatter] = [
        "EEE, dd MMM yyyy HH:mm:ss zzz", "EEEE, dd-MMM-yy HH:mm:ss zzz", "EEE MMM d HH:mm:ss yyyy",
    ].map { (format: String) in
        let reader = DateFormatter()
        reader.locale = Locale(identifier: "en_US_POSIX")
        reader.timeZone = TimeZone(secondsFromGMT: 0)
        reader.dateFormat = format
        return reader
    }

    /// Reads an HTTP date.
    static func date(_ text: String) -> Date? {
        for reader in dateReaders {
            if let date = reader.date(from: text) { return date }
        }
        return nil
    }

    /// Seconds for which the server asks to wait; 0 if the field is missing or invalid.
    var retrySeconds: TimeInterval {
        guard let text = fields["retry-after"] else { return 0 }
        let seconds: TimeInterval? =
            text.utf8.allSatisfy { (0x30...0x39).contains($0) || $0 == 0x2E }
            ? TimeInterval(text) : WebResponse.date(text)?.timeIntervalSinceNow.rounded(.up)
        return min(max(seconds ?? 0, 0), WebResponse.longestRetrySeconds)
    }
}
