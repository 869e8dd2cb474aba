// What mail servers write when they refuse, and what it says of the address.
//
// Three things decide, in this order: words that only a dead address gets, words of any other cause
// (a full mailbox, a policy, a reputation, a time-out), words of a dead address that others use,
// too. So "550 blocked, user unknown to our list" is no dead address.

/// What a refusal says.
enum Refusal: Equatable {
    /// Nobody is there, and nobody will be.
    case dead
    /// Anything else: somebody may be there.
    case other

    /// Reads a reply of a server, or what a program has made of it.
    ///
    /// - Parameters:
    ///   - words: of the reply.
    ///   - isPassing: the server called it temporary; a domain may come back then, and a user who
    ///     is unknown stays so.
    /// - Returns: nil where the words say nothing.
    static func read(_ words: Words, isPassing: Bool = false) -> Refusal? {
        if words.say(BouncePhrases.sure) { return .dead }
        if words.say(BouncePhrases.others) { return .other }
        if words.say(BouncePhrases.noUser) { return .dead }
        if words.end(with: " recipient address rejected ") { return .dead }
        guard !isPassing else { return nil }
        return words.say(BouncePhrases.noDomain) || words.say(BouncePhrases.codes) ? .dead : nil
    }
}

enum BouncePhrases {
    /// Whatever else is said.
    ///
    /// The first is Microsoft's word for an address that a domain does not have, the third that of
    /// Cisco's gateways.
    static let sure: [Phrase] = [
        "recipient address rejected access denied", "account or domain may not exist",
        "5.1.0 address rejected", "5.1.1 user unknown",
    ]

    static let noUser: [Phrase] = [
        "user unknown", "unknown user", "no such user", "no such recipient", "no such mailbox",
        "no such address", "no such person", "no such account", "does not exist", "doesn t exist",
        "unknown recipient", "recipient unknown", "recipient not found", "user not found",
        "unknown mailbox", "unknown address", "address unknown", "unknown or illegal",
        "invalid recipient", "invalid mailbox", "invalid final delivery userid", "invalid user",
        "unrouteable address", "no mailbox here", "not a registered", "not our user",
        "no longer on server", "no longer here", "no account", "doesn t have a",
        "not a valid recipient", "not a valid mailbox", "not a known user", "mailbox not found",
        "address not found", "not a user", "unknown local", "542 rejected",
        "not listed in", "name is not recognized", "no valid recipients for this mm",
    ]

    /// With a temporary code they are about a server or a mailbox that is busy.
    static let noDomain: [Phrase] = [
        "unrouteable mail domain", "host unknown", "unknown host", "invalid domain",
        "find any host named", "find a mail exchanger", "domain name not found",
        "domain does not exist", "domain is not reachable", "illegal host", "no mx record",
        "null mx", "mailbox unavailable",
    ]

    /// Bad mailbox, system or syntax; moved; a domain that takes no mail (RFC 3463, RFC 7505).
    static let codes: [Phrase] = [" 5.1.1 ", " 5.1.2 ", " 5.1.3 ", " 5.1.6 ", " 5.1.10 "]

    /// Beside those, what a status alone may say: no route to the domain.
    static let statuses: [Phrase] = codes + [" 5.4.4 "]

    static let others: [Phrase] = [
        "mailbox full", "is full", "mailbox size", "box full", "quota", "exceed", "too large",
        "too big", "disk space", "storage", "resources", "busy",
        "spam", "blocked", "block list", "blacklist", "black list", "reputation", "policy",
        "policies", "unsolicited", "dnsbl", " rbl ", "virus", "content rejected",
        "relay access", "relaying", "to relay", "authenticat", " spf ", " dkim ", " dmarc ",
        " helo ", "reverse dns", "sender address", "sender domain", "sender rejected", "mail from",
        "domain of sender", "not accepted", "access denied", "not have permission", "refused",
        "rate limit", "too many", "timed out", "timeout", "temporar", "later", "deferred",
        "greylist", "graylist", "expired", "loop", "hop count", "command output",
        "disabled", "inactive", "suspended",
    ]

    /// What a report says around the reply.
    ///
    /// A server that has taken the recipient and then calls it unknown has looked at the message:
    /// large Japanese providers answer so to what they filter.
    static let contexts: [Phrase] = [
        "after mail from", "account is disabled", "disk space", "host name lookup failure",
        "after end of data", "in reply to end of data", "smtp command data",
    ]

    /// Where the quoted message begins: at the beginning of a line.
    static let quotes: [Phrase] = [
        "below this line is a copy", "this is a copy of", "original message follows",
        "unsent message", "message text follows", "below is a copy", "returned message",
        "original mail info", "included is a copy",
    ]
}
