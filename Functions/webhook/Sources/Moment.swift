// When something happened, as services write it: seconds since 1970, whole or not, as a number or a
// text; the same in milliseconds; or `2020-02-01T10:53:34.416071Z`.

extension [UInt8] {
    /// Milliseconds since 1970 of the value that stands somewhere in a JSON text; 0 for what is no
    /// time.
    func moment(at start: Int) -> UInt64 {
        guard start >= 0 else { return 0 }
        var at = self[start] == 0x22 ? start + 1 : start
        let first = number(&at)
        // Five digits at most are a year.
        if at < count, self[at] == 0x2d, first < 100_000 { return date(year: first, &at) }
        // In seconds this is the year 5138.
        return first < 100_000_000_000 ? first &* 1_000 : first
    }

    /// Reads the digits that come next; 0 without any, and for more than fit.
    private func number(_ at: inout Int) -> UInt64 {
        var value: UInt64 = 0
        while at < count, self[at] >= 0x30, self[at] <= 0x39 {
            value = value < 1_000_000_000_000_000 ? value &* 10 &+ UInt64(self[at] & 15) : 0
            at += 1
        }
        return value
    }

    /// Reads the rest of an RFC 3339 time; 0 for any other.
    private func date(year: UInt64, _ at: inout Int) -> UInt64 {
        var parts: InlineArray<5, UInt64> = [0, 0, 0, 0, 0]
        for index in 0..<5 {
            at += 1
            parts[index] = number(&at)
        }
        let (month, day) = (parts[0], parts[1])
        guard year >= 1970, (1...12).contains(month), (1...31).contains(day) else { return 0 }
        // Days from a March to the next make the leap day the last of its year. Nothing here may
        // trap, and a checked product of 64 bits needs a function that no guest has.
        let shifted = month > 2 ? year : year - 1
        let days =
            365 &* shifted &+ shifted / 4 &- shifted / 100 &+ shifted / 400
            &+ (153 &* ((month + 9) % 12) &+ 2) / 5 &+ day &- 719_469
        var seconds = ((days &* 24 &+ parts[2]) &* 60 &+ parts[3]) &* 60 &+ parts[4]
        while at < count, self[at] == 0x2e || self[at] >= 0x30 && self[at] <= 0x39 { at += 1 }
        guard at < count, self[at] == 0x2b || self[at] == 0x2d else { return seconds &* 1_000 }
        let isAhead = self[at] == 0x2b
        at += 1
        let hours = number(&at)
        at += 1
        let offset = (hours &* 60 &+ number(&at)) &* 60
        seconds = isAhead ? seconds &- offset : seconds &+ offset
        return seconds &* 1_000
    }
}
