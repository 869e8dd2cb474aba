// One event of any service, and what follows from it.
//
// Services differ in where they put five things: the name of the event, the kind of a bounce, why
// they did not even try, when it happened, and the address. `Event` notes where each stands,
// `meaning` decides. For a service's further names add its fields to `Field` and its words to
// Words.swift.
//
//     service      event                   kind of a bounce      reason        address
//     SendGrid     event                   type, status,         reason        email
//                                          bounce_classification
//     Mailgun      event-data.event        severity              reason        recipient
//     Postmark     RecordType              Type                                Email, Recipient
//     Brevo        event                   the event's name      reason        email
//     Mailjet      event                   hard_bounce           error         email
//     Amazon SES   notificationType,       bounceType            bounceSubType emailAddress in
//                  eventType                                                   bouncedRecipients[],
//                                                                              destination[]
//     SparkPost    msys.*_event.type       bounce_class          reason        rcpt_to
//
// A bounce counts as hard only while nothing in it says otherwise: a hard one stops receipts and
// password resets too, and never ends by itself.

import FunctionKit

/// The members that matter, in the order of `names`; all others are stepped over.
enum Field: UInt8 {
    // The event's name.
    case event, recordType, notificationType, eventType
    // The name too, where there is none of these; else the kind of a bounce.
    case type
    // The kind, whatever `type` says.
    case severity, bounceType, bounceClass, suppressionReason, complaintFeedbackType
    case email, recipient, rcptTo, emailAddress
    // Objects, and lists of them, that hold more of the same event.
    case mailgunEvent, msys, messageEvent, trackEvent, unsubscribeEvent, genEvent
    case bounce, bouncedRecipients, complaint, complainedRecipients, deliveryStatus
    case subscription, newTopicPreferences, topicSubscriptionStatus
    // Amazon's word on the message itself, read only for whom it was sent to.
    case mail, destination
    case hardBounce, blocked, status, retrySeconds, suppressSending
    case reason, error, bounceSubType, bounceClassification
    case unsubscribeAll, subscriptionStatus
    case timestamp, time, tsEvent, bouncedAt, changedAt
    // Another JSON text, in a notification of Amazon SNS.
    case message
    // A list of events, where the body is an object around it.
    case events

    static var names: StaticString {
        """
        event recordtype notificationtype eventtype \
        type \
        severity bouncetype bounceclass suppressionreason complaintfeedbacktype \
        email recipient rcptto emailaddress \
        eventdata msys messageevent trackevent unsubscribeevent genevent \
        bounce bouncedrecipients complaint complainedrecipients deliverystatus \
        subscription newtopicpreferences topicsubscriptionstatus \
        mail destination \
        hardbounce blocked status retryseconds suppresssending \
        reason error bouncesubtype bounceclassification \
        unsubscribeall subscriptionstatus \
        timestamp time tsevent bouncedat changedat \
        message \
        events
        """
    }

    /// Whether more of the event stands inside.
    var isOuter: Bool {
        rawValue >= Field.mailgunEvent.rawValue
            && rawValue <= Field.topicSubscriptionStatus.rawValue
    }
}

/// Where the parts of an event stand in its text; -1 for what it has not.
struct Event {
    private let words: Words
    private var name = -1
    private var type = -1
    private var kind = -1
    private var reason = -1
    private var mail = -1
    private var moment = -1
    /// The text of an SNS notification.
    private(set) var message = -1
    private var list = -1
    /// Whom it is about.
    ///
    /// Kept from event to event: the arena gives nothing back.
    private(set) var addresses: [Int] = []
    private var isSoft = false
    private var isBlocked = false
    private var isHard = false
    /// A topic, or everything, that the person wants no more.
    private var isOptOut = false
    /// The service tries again by itself.
    private var isRetried = false
    /// There is nothing to do: the service lifts something of its own, or asks whether we are
    /// there.
    private var isIdle = false
    // `event`, `timestamp` and `email` have been seen. SendGrid puts what its sender adds beside
    // them, under any name, so nothing else counts then.
    private var isNamed = false
    private var isTimed = false
    private var isAddressed = false

    init(_ words: Words) { self.words = words }

    /// Reads the event that comes next.
    mutating func read(_ walk: inout JSONWalk) {
        (name, type, kind, reason, mail, moment, message) = (-1, -1, -1, -1, -1, -1, -1)
        list = -1
        (isSoft, isBlocked, isHard) = (false, false, false)
        (isOptOut, isRetried, isIdle) = (false, false, false)
        (isNamed, isTimed, isAddressed) = (false, false, false)
        addresses.removeAll(keepingCapacity: true)
        _ = gather(&walk)
        if addresses.isEmpty, mail >= 0, words.event(name, in: walk.bytes) == .preferences {
            // Of the message itself whom it went to, and not when.
            var (inner, sent) = (walk.moved(to: mail), Event(words))
            _ = sent.gather(&inner)
            addresses = sent.addresses
        }
    }

    /// Notes what stands in an object, or in each one of a list; false for an empty one.
    private mutating func gather(_ walk: inout JSONWalk) -> Bool {
        let isList = walk.takes(0x5b)
        guard isList || walk.takes(0x7b) else {
            _ = walk.value()
            return true
        }
        if walk.takes(isList ? 0x5d : 0x7d) { return false }
        repeat {
            if isList { _ = gather(&walk) } else { take(&walk) }
        } while walk.goesOn()
        return true
    }

    private mutating func take(_ walk: inout JSONWalk) {
        let name = walk.name()
        guard let field = words.field(name, in: walk.bytes) else {
            _ = walk.value()
            return
        }
        let isAddress = field == .email || field == .recipient
        if field.isOuter || isAddress && walk.sees(0x7b) {
            // SparkPost asks once, with an empty `msys`, before it sends anything.
            if !gather(&walk), field == .msys { isIdle = true }
        } else if field == .destination {
            gatherAddresses(&walk)
        } else {
            note(field, walk.value(), walk.bytes)
        }
    }

    private mutating func gatherAddresses(_ walk: inout JSONWalk) {
        guard walk.takes(0x5b) else {
            _ = walk.value()
            return
        }
        if walk.takes(0x5d) { return }
        repeat { addresses.append(walk.value()) } while walk.goesOn()
    }

    private mutating func note(_ field: Field, _ value: Int, _ bytes: [UInt8]) {
        switch field {
        case .event: (name, isNamed) = (value, true)
        case .recordType, .notificationType, .eventType: if !isNamed { name = value }
        case .type: type = value
        case .severity, .bounceType, .bounceClass, .suppressionReason, .complaintFeedbackType:
            kind = value
        case .emailAddress: if !isAddressed { addresses.append(value) }
        case .email:
            isAddressed = true
            addresses.removeAll(keepingCapacity: true)
            addresses.append(value)
        case .recipient, .rcptTo: if addresses.isEmpty { addresses.append(value) }
        case .hardBounce: if bytes[value] == 0x74 { isHard = true } else { isSoft = true }
        case .blocked: isBlocked = bytes[value] == 0x74
        case .status: if bytes.hasPassingStatus(at: value) { isSoft = true }
        case .retrySeconds: isRetried = bytes[value] != 0x30
        case .suppressSending: if bytes[value] == 0x66 { isIdle = true }
        case .reason, .error, .bounceSubType:
            reason = value
            if bytes.hasPassingStatus(at: value) { isSoft = true }
        case .bounceClassification: if words.reason(value, in: bytes) == .soft { isSoft = true }
        case .unsubscribeAll: if bytes[value] == 0x74 { isOptOut = true }
        case .subscriptionStatus: if bytes.mentions("optout", at: value) { isOptOut = true }
        case .timestamp: (moment, isTimed) = (value, true)
        case .time, .tsEvent, .bouncedAt, .changedAt: if !isTimed { moment = value }
        case .mail: mail = value
        case .events: list = value
        case .message:
            message = value
            if bytes.hasPassingStatus(at: value) { isSoft = true }
        default: break
        }
    }

    /// Whether it is an envelope of Amazon SNS, with the event in `message`.
    func isEnvelope(_ bytes: [UInt8]) -> Bool {
        name < 0 && message >= 0 && type >= 0 && bytes.holds("\"Notification\"", at: type)
    }

    /// Where a list of events stands that this is only the envelope of; nil for an event.
    func inner(_ bytes: [UInt8]) -> Int? {
        name < 0 && type < 0 && list >= 0 && bytes[list] == 0x5b ? list : nil
    }

    /// When it happened, in milliseconds since 1970; 0 where nothing tells, or what tells is from
    /// before there were such services.
    func atMillis(_ bytes: [UInt8]) -> UInt64 {
        let millis = bytes.moment(at: moment)
        return millis > 1_000_000_000_000 ? millis : 0
    }

    /// Its name for the log, up to the first sign that no name of an event has: what a service puts
    /// there could be anything.
    func shownName(_ bytes: [UInt8]) -> [UInt8] {
        let start = name >= 0 ? name : type
        guard start >= 0, bytes[start] == 0x22 else { return [] }
        return Array(bytes[(start + 1)...].prefix(32).prefix { JSONWalk.isNaming($0) })
    }

    /// What follows from it.
    func meaning(_ bytes: [UInt8]) -> Meaning {
        if isIdle { return .nothing }
        let said = words.event(name >= 0 ? name : type, in: bytes)
        let finer = words.event(kind, in: bytes)
        switch said {
        case .hard: return bounce(bytes)
        case .bounce: return bounce(kind >= 0 || name < 0 ? kind : type, bytes)
        case .dropped: return words.reason(reason, in: bytes)
        case .blocked:
            let why = words.reason(reason, in: bytes)
            return why == .unknown ? .listed : why
        case .complaint where finer == .nothing: return .nothing
        case .change: return finer == .hard || finer == .complaint ? finer : .unsubscribe
        case .preferences: return isOptOut ? .unsubscribe : .nothing
        default: return said
        }
    }

    /// A bounce of a kind, which may also tell that it is none.
    private func bounce(_ kind: Int, _ bytes: [UInt8]) -> Meaning {
        // The service has not even tried: what its own list says is no bounce of today.
        switch words.reason(reason, in: bytes) {
        case .unsubscribe: return .unsubscribe
        case .complaint: return .complaint
        case .listed: return .listed
        default: break
        }
        guard kind >= 0 else { return bounce(bytes) }
        let finer = words.event(kind, in: bytes)
        switch finer {
        case .bounce, .hard: return bounce(bytes)
        // A kind that we do not know is no proof that the mailbox is gone.
        case .soft, .blocked, .unknown, .change, .dropped, .preferences:
            return isRetried ? .nothing : .soft
        default: return finer
        }
    }

    /// A bounce that its marks and its reason alone can soften.
    private func bounce(_ bytes: [UInt8]) -> Meaning {
        switch words.reason(reason, in: bytes) {
        case .soft: .soft
        case .nothing: .nothing
        default: isSoft || isBlocked && !isHard ? .soft : .hard
        }
    }
}
