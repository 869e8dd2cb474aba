// The guests' time zones; test_time_zones.py compares every name with the IANA database.

import Foundation
import Testing

@testable import FunctionKit

@Suite struct ZoneTests {
    @Test("names are taken whole")
    func names() {
        for name in [
            "", "Europe/Berli", "Europe/Berlin ", "europe/berlin", "60", "UTC\n", "7Berlin",
            "Europe/", "Europe/UTC", "Berlin", "Zulu0", "\u{ff}",
        ] {
            #expect(Zone(named: bytes(name)) == nil, "\(name)")
        }
        for name in ["UTC", "Africa/Abidjan", "Asia/Calcutta", "Etc/GMT+1", "Etc/GMT+10", "Zulu"] {
            #expect(Zone(named: bytes(name)) != nil, "\(name)")
        }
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
