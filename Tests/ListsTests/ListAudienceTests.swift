// Lists of a whole audience: whoever said stop is never skipped because another cell says `active`,
// and whoever plainly subscribes is.

import Lists
import Testing

@Suite struct ListAudienceTests {
    /// A header and a row of somebody who said stop, beside a word that allows mail.
    static let stopped: [(header: String, row: String)] = [
        ("Email,Email Status,Subscription Status", "a@b.co,valid,unsubscribed"),
        ("Email,Subscription Status,Email Status", "a@b.co,unsubscribed,valid"),
        ("email,status,state", "a@b.co,active,unsubscribed"),
        ("email,state,status", "a@b.co,unsubscribed,active"),
        ("email,email status,contact status", "a@b.co,valid,gone for good"),
        ("email,status,unsubscribed_at", "a@b.co,active,2024-05-01"),
        ("email,status,unsubscribed_at", "a@b.co,active,03/04/2024"),
        ("email,status,UNSUB_TIME,CLEAN_TIME", "a@b.co,active,,2024-05-01 10:00:00"),
        ("email,created_at,status,unsubscribed_at", "a@b.co,2020-01-01,active,1711015200"),
        ("email,event,status", "a@b.co,unsubscribe,delivered"),
        ("email,reason,event,status", "a@b.co,,unsubscribe,delivered"),
        ("email,active,unsubscribe reason", "a@b.co,1,Too many mails"),
        ("email,bounce type,unsubscribe reason,active", "a@b.co,,Too many mails,1"),
        ("email,opt out", "a@b.co,active"), ("email,suppressed", "a@b.co,enabled"),
        ("email,do not email", "a@b.co,confirmed"), ("email,status,opt out", "a@b.co,active,ok"),
        // A comma without quotes moves the cells.
        ("email,status,state,name", "a@b.co,unsubscribed,active,Doe, Ann"),
        ("email,status,unsubscribed_at,name", "a@b.co,active,2024-05-01,Doe, Ann"),
        ("name,email,status,unsubscribe reason", "Doe, Ann,a@b.co,active,Too many mails"),
    ]

    /// Rows of an audience that say it without any column for the state.
    static let left: [(header: String, row: String)] = [
        ("email,unsubscribed_at", "a@b.co,2024-05-01"), ("email,reason", "a@b.co,unsubscribe"),
        ("email,unsubscribed_at", "a@b.co,03/04/2024"), ("email,reason", "a@b.co,Too many mails"),
        ("email,unsubscribed", "a@b.co,2024-05-01"), ("email,unsubscribed", "a@b.co,yes"),
        ("email,event", "a@b.co,unsubscribe"), ("email,type,name", "a@b.co,unsubscribe,Doe, Ann"),
    ]

    /// Rows of an audience whose state tells nothing about mail.
    static let unclear: [(header: String, row: String)] = [
        ("email,state", "a@b.co,CA"), ("email,created_at", "a@b.co,2024-05-01"),
        ("email,status", "a@b.co,gold"), ("email,unsubscribed", "a@b.co,false"),
        ("email,unsubscribed_at,reason", "a@b.co,,"), ("email,unsubscribed,name", "a@b.co,no,A, B"),
    ]

    private func audience(_ text: String) -> [String] {
        var options = ListOptions()
        options.isAudience = true
        return ReadList(text, options).rows
    }

    @Test("who left by any word of a row is told apart from who may be written to")
    func invited() {
        for (header, row) in Self.left + Self.stopped where !row.contains("gone for good") {
            let rows = audience("\(header)\n\(row)\n")
            #expect(rows.count == 1 && rows[0].hasSuffix(" left"), "\(header): \(row): \(rows)")
        }
        for (header, row) in Self.subscribed + Self.unclear {
            let rows = audience("\(header)\n\(row)\n")
            #expect(rows.count == 1 && !rows[0].hasSuffix(" left"), "\(header): \(row): \(rows)")
        }
        for members in [
            "\"unsubscribed_at\":\"2024-05-01\"", "\"reason\":\"unsubscribe\"",
            "\"unsubscribed\":1711015200", "\"lists\":[{\"status\":\"unsubscribed\"}]",
        ] {
            #expect(audience("{\"email\":\"a@b.co\",\(members)}").last?.hasSuffix(" left") == true)
        }
    }

    /// What a list begins with, its rows around an address, and the row of somebody who left.
    static let late: [(begin: String, before: String, after: String, last: String)] = [
        ("", "", "", "a@b.co,unsubscribed"), ("", "", ",Ann", "a@b.co,unsubscribed"),
        ("", "Ann,", "", "unsubscribed,a@b.co"), ("", "\"", "\"", "\"a@b.co\",unsubscribed"),
        ("email\n", "", "", "a@b.co,unsubscribed"), ("c@d.ee\nnobody\n", "", "", "a@b.co,opt out"),
    ]

    @Test("also far behind rows of addresses alone, which are read the short way", arguments: late)
    func invitedLate(begin: String, before: String, after: String, last: String) {
        let rows = audience(
            begin + (0..<1_200).map { "\(before)p\($0)@b.co\(after)\n" }.joined() + last + "\n"
        )
        #expect(rows.last?.hasSuffix("a@b.co left") == true, "\(rows.last ?? "")")
        let left = rows.filter { $0.hasSuffix(" left") }
        #expect(left.count == 1)
    }

    @Test("a word that allows mail never outweighs a stop in the same row", arguments: stopped)
    func stop(header: String, row: String) {
        let list = ReadList("\(header)\n\(row)\n")
        #expect(list.rows.count == 1 && list.skipped.count == 0)
        #expect(list.rows.first?.hasPrefix("2 a@b.co") ?? false)
    }

    @Test(
        "the same in JSON, at any level and in any order",
        arguments: [
            "\"status\":\"active\",\"subscription\":{\"status\":\"unsubscribed\"}",
            "\"subscription\":{\"status\":\"unsubscribed\"},\"status\":\"active\"",
            "\"state\":\"unsubscribed\",\"status\":\"active\"",
            "\"status\":\"active\",\"unsubscribed_at\":\"2024-05-01\"",
            "\"status\":\"active\",\"unsubscribed_at\":1711015200",
            "\"event\":\"unsubscribe\",\"status\":\"delivered\"",
            "\"active\":true,\"unsubscribe_reason\":\"Too many mails\"", "\"opt_out\":\"active\"",
            "\"status\":\"enabled\",\"lists\":[{\"id\":1},{\"status\":\"unsubscribed\"}]",
            "\"status\":\"enabled\",\"lists\":[{\"name\":\"news\",\"unsubscribed\":true}]",
            "\"status\":\"active\",\"a\":{\"b\":{\"c\":{\"unsubscribed_at\":\"2024-05-01\"}}}",
        ]
    )
    func json(members: String) {
        let list = ReadList("{\"email\":\"a@b.co\",\(members)}")
        #expect(list.rows.count == 1 && list.skipped.count == 0)
    }

    @Test("a column of consent tells who may be written to")
    func consent() {
        for header in ["Email,First Name,Email Marketing Consent", "Email,Name,Consent"] {
            let list = ReadList(
                header + "\na@b.co,A,SUBSCRIBED\nb@b.co,B,UNSUBSCRIBED\nc@b.co,C,NEVER_SUBSCRIBED\n"
            )
            #expect(list.rows.count == 1 && list.skipped.count == 1)
            #expect(list.doubt?.contains("never subscribed") == true)
        }
    }

    @Test("without a header, every column is looked at")
    func headerless() {
        let list = ReadList(
            "a@b.co,valid,unsubscribed\nc@d.ee,valid,subscribed\ne@f.gr,valid,pending\n"
        )
        #expect(list.rows == ["1 a@b.co (unsubscribe)"])
        #expect(list.doubt?.contains("`pending`") == true)
        let events = ReadList("a@b.co,active,unsubscribe\nc@d.ee,active,\n")
        #expect(events.rows == ["1 a@b.co (unsubscribe)"] && events.skipped.count == 1)
    }

    /// A header and a row of somebody who subscribes.
    static let subscribed: [(header: String, row: String)] = [
        (
            "Email Address,First Name,Status,MEMBER_RATING,OPTIN_TIME,CONFIRM_TIME,LAST_CHANGED,"
                + "UNSUB_TIME,UNSUB_REASON",
            "a@b.co,Ann,subscribed,2,2024-05-01 10:00:00,2024-05-01 10:00:00,2024-05-02 10:00:00,,"
        ),
        (
            "uuid,email,name,attributes,status,created_at,updated_at",
            "0d7e,a@b.co,Ann,{},enabled,2024-05-01T10:00:00Z,2024-05-02T10:00:00Z"
        ),
        ("email,status,created_at,confirmed at", "a@b.co,subscribed,2024-05-01,2024-05-01"),
        ("email,status,unsubscribed_at,reason", "a@b.co,active,0000-00-00 00:00:00,NULL"),
        ("email,status,unsubscribed_at", "a@b.co,active,0001-01-01T00:00:00Z"),
        ("email,status,unsubscribed_at", "a@b.co,active,0"),
        ("email,status,city,state", "a@b.co,subscribed,Fresno,CA"),
        ("email,email status,subscription status", "a@b.co,valid,subscribed"),
        ("email,status,event,description", "a@b.co,active,opened,likes blue"),
        ("email,opt out", "a@b.co,not unsubscribed"), ("email,opt out", "a@b.co,subscribed"),
        ("email,status,unsubscribed_at,name", "a@b.co,active,,Ann"),
    ]

    @Test("who plainly subscribes is skipped, whenever that began", arguments: subscribed)
    func audience(header: String, row: String) {
        let list = ReadList("\(header)\n\(row)\n")
        #expect(list.rows.isEmpty && list.skipped.count == 1 && list.refusals.isEmpty)
    }

    @Test("a subscriber in JSON is skipped, wherever they live")
    func jsonAudience() {
        let list = ReadList(
            "{\"email_address\":\"a@b.co\",\"status\":\"subscribed\",\"unsubscribe_reason\":\"\","
                + "\"timestamp_opt\":\"2024-05-01T10:00:00+00:00\",\"address\":{\"state\":\"CA\"},"
                + "\"lists\":[{\"status\":\"public\",\"unsubscribed\":false,"
                + "\"created_at\":\"2024-05-01\"}]}"
        )
        #expect(list.rows.isEmpty && list.skipped.count == 1)
    }

    @Test("a day in `until` counts to its last second, a time to itself")
    func until() {
        let list = ReadList(
            "email,reason,until\na@b.co,pause,2030-01-31\nc@d.ee,pause,31.01.2030\n"
                + "e@f.gr,pause,20300131\ng@h.is,pause,2030-01-31 00:00:00\n"
        )
        #expect(
            list.rows == [
                "2 a@b.co (pause) until 1896134399000", "3 c@d.ee (pause) until 1896134399000",
                "4 e@f.gr (pause) until 1896134399000", "5 g@h.is (pause) until 1896048000000",
            ]
        )
        let json = ReadList("{\"email\":\"a@b.co\",\"reason\":\"pause\",\"until\":\"2030-01-31\"}")
        #expect(json.rows == ["1 a@b.co (pause) until 1896134399000"])
    }
}
