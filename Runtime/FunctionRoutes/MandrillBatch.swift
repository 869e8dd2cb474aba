// Splits a batch of Mandrill that is too large for one call of a function.
//
// Mandrill limits a batch to 1,000 events and not to a size, and each event repeats all opens and
// clicks of its message. It retries a refused batch unchanged.

import FunctionKit

/// The form `mandrill_events=[...]`.
enum MandrillBatch {
    private static let field: [UInt8] = Array("mandrill_events=".utf8)

    /// Forms that together have the same events; the body itself if it is not a complete list.
    ///
    /// Only a form with a single event can exceed `room` bytes.
    static func parts(of body: [UInt8], atMost room: Int) -> [[UInt8]] {
        guard body.starts(with: field), let events = events(in: body) else { return [body] }
        let (opening, closing): ([UInt8], [UInt8]) = (field + "%5B".utf8, Array("%5D".utf8))
        let most: Int = room - opening.count - closing.count
        var runs: [Range<Int>] = []
        for event in events {
            if let last = runs.last, event.upperBound - last.lowerBound <= most {
                runs[runs.count - 1] = last.lowerBound..<event.upperBound
            } else {
                runs.append(event)
            }
        }
        return runs.map { opening + Array(body[$0]) + closing }
    }

    /// Where the items of the list are in the encoded text.
    private static func events(in body: [UInt8]) -> [Range<Int>]? {
        var events: [Range<Int>] = []
        var (next, start, depth): (Int, Int, Int) = (field.count, 0, 0)
        var (isInString, isEscaped): (Bool, Bool) = (false, false)
        while next < body.count, events.count < FunctionKit.Limits.addressEffectsCount {
            let at: Int = next
            var byte: UInt8 = body[at]
            next += 1
            if byte == UInt8(ascii: "%") {
                guard at + 2 < body.count, let high = Percent.digit(body[at + 1]),
                    let low = Percent.digit(body[at + 2])
                else { return nil }
                (byte, next) = (high << 4 | low, at + 3)
            }
            if depth == 0 {
                guard byte == UInt8(ascii: "[") else { return nil }
                (start, depth) = (next, 1)
            } else if isInString {
                isInString = isEscaped || byte != UInt8(ascii: "\"")
                isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
            } else {
                switch Unicode.Scalar(byte) {
                case "\"": isInString = true
                case "[", "{": depth += 1
                case "]", "}": depth -= 1
                case "," where depth == 1:
                    events.append(start..<at)
                    start = next
                default: break
                }
                if depth == 0 { return next == body.count ? events + [start..<at] : nil }
            }
        }
        return nil
    }
}
