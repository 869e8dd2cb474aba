// What mail servers write when they refuse, and what it says of the address (decision 0034).
//
//     1  a status of another cause (RFC 3463): 5.7.x, 5.2.2, 5.1.8 ...      no dead address
//     2  words about the sender, or our own return path in the reply        no dead address
//     3  words of another cause: a full mailbox, a policy, a time-out       no dead address
//     4  words that say who is not there, or a status that does             dead
//
// The first that applies decides. So "5.7.1 user unknown" and "sender does not exist" are no dead
// address, and neither is "does not exist" without a word of who.

/// What a refusal says.
enum Refusal: Equatable {
    /// Nobody is there, and nobody will be.
    case dead
    /// Anything else: somebody may be there.
    case other

    /// Reads a reply of a server.
    static func read(reply: [UInt8], isPassing: Bool) -> Refusal? {
        // A server that asks back whether the sender exists repeats what it was told.
        guard reply.sealedMailboxes.isEmpty else { return .other }
        // KDDI names the recipient that it does not know. Without one, this answers the message.
        guard reply.place(of: Array("550 : User unknown".utf8)) == nil else { return .other }
        return read(Words(reply), isPassing: isPassing)
    }

    /// Reads a reply of a server, or what a program has made of it.
    ///
    /// - Parameters:
    ///   - said: words of the reply.
    ///   - isPassing: the server called it temporary; a domain may come back then, and a user who
    ///     is unknown stays so.
    /// - Returns: nil where the words say nothing.
    static func read(_ said: Words, isPassing: Bool = false) -> Refusal? {
        let words = said.without(BouncePhrases.wrappings)
        if isOtherCause(words) || words.say(BouncePhrases.sender) { return .other }
        if words.say(BouncePhrases.sure) { return .dead }
        if words.say(BouncePhrases.others) { return .other }
        if words.say(BouncePhrases.noUser) || isSomebodyMissing(words) { return .dead }
        guard !isPassing else { return nil }
        if words.end(with: " recipient address rejected ") || isHotmails(words) { return .dead }
        return words.say(BouncePhrases.noDomain) || words.say(BouncePhrases.codes) ? .dead : nil
    }

    /// Whether there is a status that no dead address gets.
    static func isOtherCause(_ words: Words) -> Bool {
        words.statuses.contains { !BouncePhrases.possible.contains(String($0.dropFirst(2))) }
    }

    /// "Does not exist", a few words behind who does not.
    private static func isSomebodyMissing(_ words: Words) -> Bool {
        BouncePhrases.missing.contains { phrase in
            words.before(phrase, most: Limits.subjectWordsCount)
                .contains(where: BouncePhrases.subjects.contains)
        }
    }

    /// "Mailbox unavailable" is RFC 5321's text for every 550; with three numbers behind it, it is
    /// Hotmail's for a mailbox that it does not have.
    private static func isHotmails(_ words: Words) -> Bool {
        let last = words.list.suffix(5)
        return last.count == 5 && last.starts(with: ["mailbox", "unavailable"])
            && last.suffix(3).allSatisfy { $0.allSatisfy(\.isNumber) }
    }
}

enum BouncePhrases {
    /// Subject and detail of the statuses that servers give to a dead address.
    ///
    /// Those of a bad destination, those that name no cause, and Microsoft's 1.351 and 4.1. 5.1 is
    /// the answer to DATA once every recipient was refused.
    static let possible: Set<String> = [
        "0.0", "1.0", "1.1", "1.2", "1.3", "1.6", "1.10", "1.351", "2.0", "2.1", "3.0", "4.0",
        "4.1", "4.4", "5.0", "5.1",
    ]

    /// What stands around any cause; the first is how Cisco's gateways quote every reply.
    static let wrappings: [Phrase] = [
        " unknown address error ", " to sender ", " to the sender ", " original sender ",
    ]

    /// Whatever is unknown here, it is not the recipient.
    static let sender: [Phrase] = [
        " sender", " sending ", " client ", " your ip", " your domain ", " your host",
        " your server ", " your mail server ", " your address ", " your email address ",
        " your account ", " from address ", " from domain ", " from header ", " return path ",
        " return address ", " reverse ", " ptr ", " rdns ", " helo ", " ehlo ", " mail from ",
        " verification failed ", " callout ", " callback ", " allow list", " allowlist",
        " white list", " whitelist",
    ]

    /// Although they have a word of another cause.
    ///
    /// Microsoft's word for an address that a domain does not have, and cPanel's for one without a
    /// route.
    static let sure: [Phrase] = [
        " 5.4.1 recipient address rejected access denied ", "account or domain may not exist",
        " 5.1.1 user unknown ",
    ]

    /// Each names who is not there.
    static let noUser: [Phrase] = [
        "user unknown", "unknown user", "no such user", "no such recipient", "no such mailbox",
        "no such address", "no such person", "no such account", "unknown recipient",
        "recipient unknown", "recipient not found", "user not found", "unknown mailbox",
        "unknown address", "address unknown", "unknown or illegal user",
        "unknown or illegal alias", "invalid recipient", "invalid mailbox",
        "invalid final delivery userid", "invalid user ", "unrouteable address",
        "no mailbox here", "not our user", "not a valid recipient", "not a valid mailbox",
        "not a known user", "mailbox not found", "address not found", "unknown local part",
        "unknown local user", "no account by that name", "542 rejected",
        "no valid recipients for this mm", " 5.1.0 address rejected ",
        "not listed in domino directory", "not listed in public name",
    ]

    /// These are said of anything; they count behind one of `subjects`.
    static let missing: [Phrase] = [
        " does not exist ", " doesn t exist ", " no longer on server ", " no longer here ",
        " doesn t have a ", " not a registered ", " is not recognized ",
    ]

    static let subjects: Set<String> = ["user", "recipient", "mailbox", "account", "address"]

    /// With a temporary code they are about a server that is away.
    static let noDomain: [Phrase] = [
        "unrouteable mail domain", "host unknown", "unknown host", "invalid domain",
        "find any host named", "find a mail exchanger", "domain name not found",
        "domain does not exist", "domain is not reachable", "illegal host", "no mx record",
        "null mx",
    ]

    /// Bad mailbox, system or syntax; moved; a domain that takes no mail (RFC 3463, RFC 7505).
    static let codes: [Phrase] = [" 5.1.1 ", " 5.1.2 ", " 5.1.3 ", " 5.1.6 ", " 5.1.10 "]

    /// Beside those, what a status alone may say: no route to the domain.
    static let statuses: [Phrase] = codes + [" 5.4.4 "]

    static let others: [Phrase] = [
        "mailbox full", "is full", "mailbox size", "box full", "quota", "exceed", "too large",
        "too big", "disk space", "storage", "resources", "busy",
        "spam", "blocked", "block list", "blocklist", "blacklist", "black list", "reputation",
        "policy", "policies", "unsolicited", "dnsbl", " rbl ", "virus", "content rejected",
        "relay access", "relaying", "to relay", "authenticat", " spf ", " dkim ", " dmarc ",
        "not accepted", "access denied", "permission", "not authori", "refused",
        "rate limit", "too many", "timed out", "timeout", "temporar", "later", "deferred",
        "greylist", "graylist", "expired", "loop", "hop count", "command output",
        "disabled", "inactive", "suspended",
    ]

    /// What a report says around the reply.
    ///
    /// A server that has taken the recipient and then calls it unknown has looked at the message:
    /// large Japanese providers answer so to what they filter. A warning is no bounce yet.
    static let contexts: [Phrase] = [
        "after mail from", "in reply to mail from", "after initial connection", "sender verify",
        "account is disabled", "disk space", "host name lookup failure", "after end of data",
        "in reply to end of data", "smtp command data", "not yet been delivered",
        "this is a warning", "will be retried", "will keep trying",
    ]

    /// In the subject of a bounce.
    static let titles: [Phrase] = [
        " undeliver", " delivery fail", " failure notice ", " returned mail ", " mail failed ",
        " delivery status ", " not be delivered ", " delivery has failed ", " non delivery ",
    ]

    /// Where the quoted message begins: at the beginning of a line.
    static let quotes: [Phrase] = [
        "below this line is a copy", "this is a copy of", "original message follows",
        "unsent message", "message text follows", "below is a copy", "returned message",
        "original mail info", "included is a copy",
    ]
}
