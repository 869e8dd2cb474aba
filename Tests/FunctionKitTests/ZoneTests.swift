// Clocks of the guests' own table, held against the system's.

import Foundation
import Testing

@testable import FunctionKit

@Suite struct ZoneTests {
    /// 2026-01-01, and four years from then on.
    private static let times = stride(from: 1_767_225_600, to: 1_893_456_000, by: 10_007)

    @Test("every place shows what the system's clock shows there")
    func table() throws {
        var count = 0
        for name in TimeZone.knownTimeZoneIdentifiers {
            // Ramadan is no rule that a table could have.
            guard let zone = Zone(named: bytes(name)), let own = TimeZone(identifier: name),
                !["Africa/Casablanca", "Africa/El_Aaiun"].contains(name)
            else { continue }
            count += 1
            let wrong = ZoneTests.times.first { time in
                let date = Date(timeIntervalSince1970: Double(time))
                let wall = time + own.secondsFromGMT(for: date)
                let clock = zone.clock(at: UInt64(time) * 1_000)
                return clock != (wall % 86_400 / 60, (wall / 86_400 + 4) % 7)
            }
            #expect(wrong == nil, "\(name)")
        }
        #expect(count > 400)
    }

    @Test("names are taken whole")
    func names() {
        for name in ["", "Europe/Berli", "Europe/Berlin ", "europe/berlin", "60", "UTC\n"] {
            #expect(Zone(named: bytes(name)) == nil, "\(name)")
        }
        #expect(Zone(named: bytes("UTC")) != nil)
    }

    @Test("quiet hours end when the clock says so, also on days when it is changed")
    func quiet() throws {
        let zone = Zone("Europe/Berlin")
        let night = QuietHours(from: 21 * 60, to: 8 * 60, in: zone)
        for (now, end) in [
            ("2026-01-05T20:59:59+01:00", nil),
            ("2026-01-05T21:00:00+01:00", "2026-01-06T08:00:00+01:00"),
            ("2026-01-06T07:59:59+01:00", "2026-01-06T08:00:00+01:00"),
            ("2026-01-06T08:00:00+01:00", nil),
            ("2026-03-28T23:00:00+01:00", "2026-03-29T08:00:00+02:00"),
            ("2026-10-24T23:00:00+02:00", "2026-10-25T08:00:00+01:00"),
        ] as [(String, String?)] {
            #expect(night.end(at: try millis(now)) == (try end.map(millis)), "\(now)")
        }
        let noon = QuietHours(from: 12 * 60, to: 13 * 60, in: zone)
        #expect(noon.end(at: try millis("2026-07-01T13:00:00+02:00")) == nil)
        #expect(noon.end(at: try millis("2026-07-01T12:59:00+02:00")) != nil)
        // 2:30 is left out that night: right after, never before.
        let gap = zone.next(minute: 150, after: try millis("2026-03-29T01:30:00+01:00"))
        #expect(gap == (try millis("2026-03-29T03:30:00+02:00")))
    }

    private func millis(_ text: String) throws -> UInt64 {
        let date = try #require(ISO8601DateFormatter().date(from: text))
        return UInt64(date.timeIntervalSince1970) * 1_000
    }
}
