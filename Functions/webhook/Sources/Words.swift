// The words of e-mail services, by what they mean.

import FunctionKit

/// What an event, the kind of a bounce, or the reason of either says.
enum Meaning: UInt8 {
    /// The person wants no more.
    case unsubscribe
    /// The person called it spam.
    case complaint
    /// The mailbox is gone.
    case hard
    /// The mailbox refused for now, or nobody knows for how long.
    case soft
    /// The service's own list stops this person, and does not say why.
    case listed
    /// Refused; something beside it says for how long.
    case bounce
    /// The service did not even try; something beside it says why.
    case dropped
    /// The same, and without a word beside it the person is on a list; of a bounce: for now.
    case blocked
    /// The service's own list has changed; something beside it says why.
    case change
    /// A choice of topics; something beside it says which way.
    case preferences
    /// Nothing for us: a delivery, an open, a return to a list. Only a consent lifts.
    case nothing
    /// Nobody has told us.
    case unknown

    /// Why to suppress; nil where there is nothing to do.
    var reason: Reason? {
        switch self {
        case .unsubscribe: .unsubscribe
        case .complaint: .complaint
        case .hard: .hardBounce
        case .soft: .softBounce
        case .listed: .imported
        case .bounce, .dropped, .blocked, .change, .preferences, .nothing, .unknown: nil
        }
    }
}

/// Every word, made once for a body.
struct Words {
    /// Names of members, by `Field`.
    private var fields = WordTable()
    /// Names of events, and kinds of bounces.
    private var events = WordTable()
    /// What stands as the reason of an event.
    private var reasons = WordTable()

    init() {
        fields.add(numbering: Field.names)
        events.add("bounce bounced failed outofband", Meaning.bounce.rawValue)
        events.add("dropped policyrejection generationrejection", Meaning.dropped.rawValue)
        events.add("subscriptionchange", Meaning.change.rawValue)
        events.add("subscription", Meaning.preferences.rawValue)
        // 10 and 30, 90 below, are SparkPost's classes.
        events.add(
            "hardbounce permanent invalidemail bademailaddress hard invalid 10 30",
            Meaning.hard.rawValue
        )
        events.add("softbounce soft temporary transient", Meaning.soft.rawValue)
        events.add("spamreport complaint complained spam spamcomplaint", Meaning.complaint.rawValue)
        events.add(
            "unsubscribe unsubscribed groupunsubscribe unsub listunsubscribe linkunsubscribe 90",
            Meaning.unsubscribe.rawValue
        )
        events.add("blocked", Meaning.blocked.rawValue)
        events.add("manuallydeactivated", Meaning.listed.rawValue)
        events.add(
            """
            delivered processed open click opened clicked delivery deferred sent send request \
            accepted uniqueopened proxyopen uniqueproxyopen loadedbyproxy firstopening \
            initialopen ampopen ampinitialopen ampclick injection delay deliverydelay smsstatus \
            stored reject rejected generationfailure renderingfailure error groupresubscribe \
            resubscribe resubscribed subscribe subscribed listaddition contactupdated \
            contactdeleted autoresponder addresschange challengeverification openrelaytest \
            unconfirmed smtpapierror inbounderror templaterenderingfailed accountstatuschange \
            notspam unsubscribeconfirmation 60 80 100
            """,
            Meaning.nothing.rawValue
        )
        addReasons()
    }

    /// Mailgun's `suppress-...`, SendGrid's and Mailjet's sentences, Amazon's subtypes.
    private mutating func addReasons() {
        reasons.add(
            """
            invalid noemail suppressed userunknown mailboxinactive invaliddomain nomailhost \
            invalidaddress
            """,
            Meaning.hard.rawValue
        )
        reasons.add(
            "suppressunsubscribe unsubscribedaddress unsubscribedrecipient",
            Meaning.unsubscribe.rawValue
        )
        reasons.add(
            "suppresscomplaint spamreportingaddress spamreporter",
            Meaning.complaint.rawValue
        )
        // The list remembers a bounce of some earlier day, and not of which kind: what was
        // soft when it was reported must not become hard by being dropped.
        reasons.add("suppressbounce bouncedaddress", Meaning.soft.rawValue)
        reasons.add("onaccountsuppressionlist preblocked blacklisted", Meaning.listed.rawValue)
        reasons.add(
            """
            old espblock greylisted quotaexceeded relayaccessdenied policyissue systemissue \
            protocolissue connectionissue mailboxfull messagetoolarge contentrejected \
            attachmentrejected technical content reputation frequencyvolume mailboxunavailable
            """,
            Meaning.soft.rawValue
        )
        // About the message or the sender: nobody's address is worse for it.
        reasons.add(
            """
            spamcontent spamcontentifspamcheckerappenabled recipientlistoverpackagequota \
            invalidsmtpapiheader senderblocked contentblocked duplicateincampaign typofix \
            badoremptytemplate \
            errorintemplatelanguage
            """,
            Meaning.nothing.rawValue
        )
    }

    /// The member whose name stands somewhere; nil for one that is stepped over.
    func field(_ name: Int, in bytes: [UInt8]) -> Field? {
        fields.number(of: name, in: bytes).flatMap { Field(rawValue: $0) }
    }

    /// What the name of an event, or the kind of a bounce, means.
    func event(_ word: Int, in bytes: [UInt8]) -> Meaning {
        events.number(of: word, in: bytes).flatMap { Meaning(rawValue: $0) } ?? .unknown
    }

    /// What the reason of an event means.
    func reason(_ word: Int, in bytes: [UInt8]) -> Meaning {
        if let known = reasons.number(of: word, in: bytes) {
            return Meaning(rawValue: known) ?? .unknown
        }
        // SparkPost says it in a sentence of the mail server's.
        return bytes.mentions("suppressed", at: word) ? .listed : .unknown
    }
}

extension [UInt8] {
    /// Whether a string holds a word of small letters, whatever its case there.
    func mentions(_ word: StaticString, at start: Int) -> Bool {
        guard start >= 0, self[start] == 0x22 else { return false }
        var at = start + 1
        while at < count, self[at] != 0x22 {
            if holds(ignoringCase: word, at: at) { return true }
            at += 1
        }
        return false
    }

    /// Whether a status (RFC 3463) in a string says that the mailbox may well be there.
    ///
    /// So say a passing failure, a full mailbox, a fault of the message, of the sender or of a
    /// system, and a policy. The first status counts; a string without one says nothing.
    func hasPassingStatus(at start: Int) -> Bool {
        guard start >= 0, self[start] == 0x22 else { return false }
        var at = start + 1
        while at + 4 < count, self[at] != 0x22 {
            let isFirst = !isDigit(at - 1) && self[at - 1] != 0x2e
            if isFirst, self[at] == 0x34 || self[at] == 0x35, self[at + 1] == 0x2e, isDigit(at + 2),
                self[at + 3] == 0x2e, isDigit(at + 4)
            {
                guard self[at] == 0x35 else { return true }
                let isLong = at + 5 < count && isDigit(at + 5)
                switch (self[at + 2], self[at + 4]) {
                case (0x31, 0x37...0x38), (0x32, 0x32...0x34): return !isLong
                case (0x33, _), (0x36, _), (0x37, _): return true
                default: return false
                }
            }
            at += 1
        }
        return false
    }

    private func isDigit(_ at: Int) -> Bool { self[at] >= 0x30 && self[at] <= 0x39 }
}
