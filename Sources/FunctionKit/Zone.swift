// What clocks show somewhere, for rules such as "nothing between 21:00 and 8:00 in Berlin".
//
// A guest has no clock and no files: the time comes with the request, and the rules of all IANA
// names lie in ZoneTable.swift, 9 KB that only a handler which names one carries along. They are
// today's: when a country changes its clocks, build with a newer kit.

/// The clock of a place.
public struct Zone: Sendable {
    /// Minutes east of UTC, the shift, its two changes and a day (ZoneTable.swift); or zeros.
    private var rule = InlineArray<11, Int32>(repeating: 0)

    /// Looks a place up.
    ///
    /// One that is not there ends the call, so that a function with a mistyped name fails its first
    /// smoke request.
    ///
    /// - Parameter name: as in `Europe/Berlin`.
    public init(_ name: StaticString) {
        var bytes: [UInt8] = []
        bytes.append(name)
        guard let found = Zone(named: bytes) else { fatalError("no such time zone") }
        self = found
    }

    /// The same for a name from outside; nil for one that is not there.
    public init?(named name: [UInt8]) {
        guard let start = Zone.ruleOffset(of: name) else { return nil }
        Zone.rules.withUTF8Buffer { text in
            var at = start
            unsafe read(text, &at)
        }
    }

    /// What the clock shows at a time.
    ///
    /// - Parameter millis: since 1970, as a handler is told it.
    /// - Returns: minutes since midnight, and the weekday from 0, Sunday, to 6.
    public func clock(at millis: UInt64) -> (minute: Int, weekday: Int) {
        let seconds = Int64(truncatingIfNeeded: millis / 1_000)
        let wall = seconds &+ offset(seconds)
        return (Int(wall % 86_400 / 60), Int((wall / 86_400 &+ 4) % 7))
    }

    /// When the clock next shows a minute of the day; where it skips that one, right after.
    public func next(minute: Int, after millis: UInt64) -> UInt64 {
        let seconds = Int64(truncatingIfNeeded: millis / 1_000)
        let now = offset(seconds)
        let wall = seconds &+ now
        var wanted = wall &- wall % 86_400 &+ Int64(minute) &* 60
        if wanted <= wall { wanted = wanted &+ 86_400 }
        // Clocks may change on the way there.
        let first = wanted &- now
        let second = wanted &- offset(first)
        let isThere = second &+ offset(second) == wanted
        return UInt64(truncatingIfNeeded: isThere ? second : max(first, second)) &* 1_000
    }

    /// Seconds that the clock is ahead of UTC.
    private func offset(_ seconds: Int64) -> Int64 {
        let usual = Int64(rule[0]) &* 60
        let shift = Int64(rule[1]) &* 60
        guard shift != 0 else { return usual }
        if seconds < Int64(rule[10]) &* 86_400 { return usual &+ shift }
        let year = Zone.year(Int32(truncatingIfNeeded: seconds / 86_400))
        let begin = change(year, 2) &- usual
        let end = change(year, 6) &- usual &- shift
        let isShifted =
            begin < end ? begin <= seconds && seconds < end : seconds < end || begin <= seconds
        return isShifted ? usual &+ shift : usual
    }

    /// The wall clock's seconds since 1970 at a change, whose four numbers begin at `at`.
    private func change(_ year: Int32, _ at: Int) -> Int64 {
        let (month, week, weekday) = (rule[at], rule[at + 1], rule[at + 2])
        let first = Zone.days(year, month)
        let next = month == 12 ? Zone.days(year + 1, 1) : Zone.days(year, month + 1)
        var day = first + (weekday - (first + 4) % 7 + 7) % 7 + (week - 1) * 7
        if day >= next { day -= 7 }
        return Int64(day) &* 86_400 &+ Int64(rule[at + 3]) &* 60
    }

    /// Days from 1970 to the first of a month.
    ///
    /// Counted from March on, leap days come last.
    private static func days(_ year: Int32, _ month: Int32) -> Int32 {
        let shifted = month > 2 ? year : year - 1
        return 365 * shifted + shifted / 4 - shifted / 100 + shifted / 400
            + (153 * ((month + 9) % 12) + 2) / 5 - 719_468
    }

    private static func year(_ days: Int32) -> Int32 {
        // A year too late at most, on its last days.
        let guess = 1970 + days / 365
        var year = guess
        while Zone.days(year, 1) > days { year -= 1 }
        return year
    }

    /// Reads a rule's numbers; leaves `at` on the blank behind them.
    private mutating func read(_ text: UnsafeBufferPointer<UInt8>, _ at: inout Int) {
        rule = InlineArray(repeating: 0)
        var (place, isNegative) = (0, false)
        while unsafe text[at] > 0x20 {
            let letter = unsafe text[at]
            at += 1
            if letter == 0x2d {
                isNegative = true
            } else if letter == 0x2c {
                (place, isNegative) = (place + 1, false)
            } else {
                let digit = Int32(letter & 15)
                rule[place] = rule[place] * 10 + (isNegative ? -digit : digit)
            }
        }
    }

    /// Finds a name by binary search, without allocating.
    private static func ruleOffset(of name: [UInt8]) -> Int? {
        let (mark, skipped): (Int, Int) = area(of: name)
        return places.withUTF8Buffer { (text: UnsafeBufferPointer<UInt8>) -> Int? in
            var (low, high): (Int, Int) = (0, text.count)
            while low < high {
                var start: Int = (low + high) / 2
                while start > low, unsafe text[start - 1] > 0x20 { start -= 1 }
                var end: Int = start
                while unsafe text[end] > 0x20 { end += 1 }
                var order: Int = unsafe mark - Int(text[start])
                var (own, other): (Int, Int) = (skipped, start + 1)
                while order == 0, own < name.count || other < end - 2 {
                    let letter: Int = unsafe other < end - 2 ? Int(text[other]) : -1
                    order = (own < name.count ? Int(name[own]) : -1) - letter
                    (own, other) = (own + 1, other + 1)
                }
                if order == 0 {
                    return unsafe Int(text[end - 2] - 0x30) * 26 + Int(text[end - 1] - 0x41)
                }
                if order < 0 { high = start } else { low = end + 1 }
            }
            return nil
        }
    }

    /// The character that stands for the area of a name, and how many bytes it replaces.
    private static func area(of name: [UInt8]) -> (mark: Int, length: Int) {
        areas.withUTF8Buffer { (text: UnsafeBufferPointer<UInt8>) -> (Int, Int) in
            var (mark, length, isSame): (Int, Int, Bool) = (0x30, 0, true)
            for at in 0..<text.count {
                let letter: UInt8 = unsafe text[at]
                if letter > 0x20 {
                    if length >= name.count || name[length] != letter { isSame = false }
                    length += 1
                } else if isSame {
                    return (mark, length)
                } else {
                    (mark, length, isSame) = (mark + 1, 0, true)
                }
            }
            return (mark, 0)
        }
    }
}

/// Hours of a day in which no mail is sent.
public struct QuietHours: Sendable {
    private let zone: Zone
    private let begin: Int
    private let end: Int

    /// Sets the hours.
    ///
    /// - Parameters:
    ///   - begin: minutes since midnight, such as `21 * 60`.
    ///   - end: likewise; an earlier one is on the next day.
    ///   - zone: whose clock counts.
    public init(from begin: Int, to end: Int, in zone: Zone) {
        self.zone = zone
        self.begin = begin
        self.end = end
    }

    /// When they are over; nil while it is not quiet.
    public func end(at millis: UInt64) -> UInt64? {
        let minute = zone.clock(at: millis).minute
        let isQuiet =
            begin <= end ? begin <= minute && minute < end : begin <= minute || minute < end
        return isQuiet ? zone.next(minute: end, after: millis) : nil
    }
}
