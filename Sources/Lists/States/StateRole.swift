// What a column can say about a subscription, judged by its name.
//
// Providers invent names faster than a table can list them, but they build them from few words:
//
//     subscribed_to_emails    subscribed, to, emails    `true` allows mail
//     email_disabled          email, disabled           `true` stops mail
//     sms_opt_out             sms, opt out              another channel: ignored
//     consent_code            consent, (unknown)        about consent, but `true` may mean either
//
// A name gets a polarity only if every word in it is known.

internal import Suppression

/// How the cells of a column are read for the subscription state.
struct StateRole: Equatable, Sendable {
    enum Kind: Sendable {
        /// A word such as `subscribed` or `bounced`.
        case status
        /// `state` or `estado`: a status, or a part of a postal address.
        case region
        /// A question whose `true` stops mail.
        case stopsIfYes
        /// A question whose `true` allows mail.
        case allowsIfYes
        /// `true` stops mail, but `false` does not show a subscription: `email_invalid`.
        case fault
        /// Any date stops mail.
        case stopDate
        /// The date of an opt-out, but perhaps from other mail: `weekly_digest_unsubscribed_at`.
        case unclearDate
        /// Any text stops mail.
        case stopReason
        /// Only a word that stops mail counts: `event`, `type`.
        case hint
        /// May be about a subscription; only a word for an opt-out counts.
        case related
        /// The name is unknown; the first rows may still show that it holds a state.
        case unfamiliar
        /// Known to hold no state of an email subscription.
        case ignored
    }

    /// A word for stopped mail in a name whose whole meaning is not known.
    enum Mention: Sendable {
        /// Describes the recipient, as in `bounced_campaigns`.
        case state
        /// Names an event, as in `unsubscribe_source`.
        case event
    }

    /// Which values suggest an opt-out, under a name that speaks of one but has unknown words.
    enum OptOutSign: Sendable {
        /// `true` or a check mark, as in `exclude_from_weekly_newsletter`.
        case yes
        /// Also a code, a date or text, as in `opt_out_channels`.
        case anyValue
    }

    var kind: Kind
    var mention: Mention?
    var optOutSign: OptOutSign?
    /// `active` or `enabled`: a contact who gets mail or, in a block list, a block in effect.
    var isBareActive: Bool = false
    /// The column `channel`, which says whether a row is about email.
    var isChannel: Bool = false
    /// The sign only denies an activity, as in `no_email_opens`.
    var isActivity: Bool = false
    /// The caller passes the column to the rules, which know its other values.
    var isAttribute: Bool = false
    /// What `reason(ofStopIn:)` returns for the column; set by `ListStates`.
    var reasonOfStop: Reason?
    /// What `isAboutDelivery(_:)` returns for the column; set by `ListStates`.
    var isAboutDelivery: Bool = false
    /// The column dates a stop and does not name its cause, as `blocked_at`; set by `ListStates`.
    var isDateWithoutCause: Bool = false
    /// The name leaves no doubt that the column is about a subscription or a consent.
    var isClear: Bool = false
    /// What an unfamiliar column is if it holds `true` and `false`: `marketing_on` may be a date.
    var kindIfAnswers: Kind?
    /// The reason that the name gives to a `true`, as `has_hard_bounced` does.
    var reasonIfYes: Reason?

    /// The role of a name that `ColumnName` lists; nil for other names.
    static func listed(_ name: String) -> StateRole? {
        let letters: String = CellWord.letters(name.utf8.span)
        if let kind = exceptions[letters: letters] {
            return StateRole(kind: kind, isBareActive: kind == .allowsIfYes)
        }
        switch ColumnName.meaning(name.utf8.span) {
        // `subscriber` may hold an address or an answer.
        case nil, .address(3): return nil
        case .status(let rank):
            return StateRole(kind: rank >= 2 ? .region : .status, isClear: rank == 0)
        case .suppressed: return StateRole(kind: .stopsIfYes, isClear: true)
        case .subscribed: return StateRole(kind: .allowsIfYes, isClear: true)
        case .reason(let rank): return StateRole(kind: rank <= 1 ? .stopReason : .hint)
        case .createdAt(0): return StateRole(kind: .stopDate)
        default: return StateRole(kind: .ignored)
        }
    }

    /// The role of any name.
    static func named(_ name: String) -> StateRole {
        if let role = listed(name) { return role }
        if CellWord.letters(name.utf8.span) == "channel" {
            return StateRole(kind: .unfamiliar, isChannel: true)
        }
        let words: NameWords = NameWords(name)
        var role: StateRole = words.role
        guard [.related, .unfamiliar, .ignored].contains(role.kind), !words.isAside else {
            return role
        }
        let letters: String = name.lowercased().filter(\.isLetter)
        func has(_ parts: String...) -> Bool { parts.contains { letters.contains($0) } }
        if has("unsubscribed", "unsubbed", "optedout", "bounced", "complained", "suppressed") {
            (role.kind, role.mention) = (.related, .state)
        } else if has("unsub", "optout", "bounce", "complain"), !has("url", "link", "token") {
            (role.kind, role.mention) = (.related, .event)
        }
        if role.kind != .ignored { role.optOutSign = words.optOutSign(in: name) }
        role.isActivity = role.optOutSign == .yes && role.mention == nil && words.isActivity(name)
        return role
    }

    /// The role of a member of a nested JSON object, such as `"consent":{"email":true}`.
    static func named(_ name: String, in parent: String) -> StateRole {
        let joined: String = "\(parent) \(name)"
        let words: NameWords = NameWords(joined)
        let role: StateRole = words.role
        let isState: Bool = role.kind != .unfamiliar && role.kind != .ignored
        if isState, !words.hasUnknown { return listed(joined) ?? role }
        var own: StateRole = named(name)
        own.isChannel = false
        // `"opt_outs":{"weekly":true}`
        if own.kind == .unfamiliar || own.kind == .related, words.optOutSign(in: joined) != nil {
            own.optOutSign = own.optOutSign ?? .yes
        }
        return own
    }

    /// What a stop in a column of this name is: `unsubscribe`, `manual`, or nil if it is unclear.
    func reason(ofStopIn name: String) -> Reason? {
        if kind == .allowsIfYes { return isBareActive ? nil : .unsubscribe }
        if let named = ReasonCell.word(name.utf8.span) { return named }
        let letters: String = CellWord.letters(name.utf8.span)
        let stems: [String] = [
            "unsub", "optout", "optedout", "abmeld", "abgemeld", "desabonn", "desinscri", "baja",
            "disiscri",
        ]
        return stems.contains { letters.contains($0) } ? .unsubscribe : nil
    }

    /// Whether a name speaks only of failed delivery, as `email_invalid` and `cleaned_at` do.
    static func isAboutDelivery(_ name: String) -> Bool {
        let letters: String = CellWord.letters(name.utf8.span)
        return ["bounc", "invalid", "undeliver", "clean"].contains { letters.contains($0) }
            && !["unsub", "complain"].contains { letters.contains($0) }
    }

    /// Whether a name begins with a word that stops mail and does not say why, such as `blocked`.
    static func omitsCause(_ name: String) -> Bool {
        let letters: String = CellWord.letters(name.utf8.span)
        return letters.indices.contains { (end: String.Index) -> Bool in
            let word: String = String(letters[...end])
            return ReasonCell.word(word.utf8.span) == .imported
        }
    }

    /// Whether a name is about another channel, billing or tracking.
    static func isAside(_ name: String) -> Bool { NameWords(name).isAside }

    /// Names that sound clearer than they are, and names that need no warning.
    private static let exceptions: WordTable<Kind> = WordTable([
        // Substack: whether the reader pays.
        "active subscription": .status,
        // Often the result of an address verification.
        "email status": .status,
        "active": .allowsIfYes,
        "is active": .allowsIfYes,
        "enabled": .allowsIfYes,
        "id": .ignored,
        "name": .ignored,
        "first name": .ignored,
        "last name": .ignored,
        "full name": .ignored,
    ])
}

/// The words that a column's name is made of.
private struct NameWords {
    enum Word: Sendable {
        case stop, allow, subscription, marketing, mail, fault
        case yes, no, negation
        case status, date, reason, filler
        /// A date in `subscribed_on`, and a yes in `marketing_on`.
        case on
        /// A classification, which may or may not tell whether mail is wanted.
        case category
        /// A fact about a subscription other than its state.
        case detail
        /// A detail in which 1 is not a yes: a count, an ID or the code of a source.
        case metadata
        /// A detail that may tell whether a consent is valid.
        case confirmation
        /// Whether mail arrives, which shows no subscription.
        case delivery
        /// A state that no longer holds.
        case former
        /// Another channel, billing or tracking.
        case aside
    }

    private var words: [Word] = []
    private(set) var hasUnknown: Bool = false
    /// `bounced` alone may be a soft bounce, and `spam` alone a false sign-up.
    private var reason: Reason?

    /// Finds the reading with the fewest unknown parts, then with the fewest words.
    ///
    /// Known words may run together, as in `donotbulkemail`. An unknown part always reaches from
    /// one separator or capital to the next.
    init(_ name: String) {
        guard name.utf8.count <= CellLimits.wordBytes else { return }
        let (letters, ends) = Self.parts(name)
        typealias Reading = (unknown: Int, words: [Word])
        var best: [Reading?] = Array(repeating: nil, count: letters.count + 1)
        best[0] = (0, [])
        func offer(_ reading: Reading, at end: Int) {
            if let old = best[end],
                (old.unknown, old.words.count) <= (reading.unknown, reading.words.count)
            {
                return
            }
            best[end] = reading
        }
        for start in letters.indices {
            guard let before = best[start] else { continue }
            for end in (start + 1)...min(letters.count, start + CellLimits.nameWordBytes) {
                let text: String = String(decoding: letters[start..<end], as: UTF8.self)
                guard let word = Self.vocabulary[text] else { continue }
                offer((before.unknown, before.words + [word]), at: end)
            }
            if start == 0 || ends.contains(start), let end = ends.first(where: { $0 > start }) {
                offer((before.unknown + 1, before.words), at: end)
            }
        }
        let joined: String = String(decoding: letters, as: UTF8.self)
        if joined.contains("hardbounce") { reason = .hardBounce }
        if ["complain", "asspam", "reportedspam"].contains(where: { joined.contains($0) }) {
            reason = .complaint
        }
        words = best[letters.count]?.words ?? []
        hasUnknown = (best[letters.count]?.unknown ?? 0) > 0
        // `Contact No` is a number.
        if words.last == .negation { words[words.count - 1] = .detail }
    }

    /// The letters of a name, and the offsets at which its parts end.
    private static func parts(_ name: String) -> (letters: [UInt8], ends: [Int]) {
        var spaced: String = ""
        let characters: [Character] = Array(name)
        for (at, character) in characters.enumerated() {
            let isAfterLower: Bool = at > 0 && characters[at - 1].isLowercase
            let isBeforeLower: Bool = at + 1 < characters.count && characters[at + 1].isLowercase
            if character.isUppercase, isAfterLower || isBeforeLower { spaced.append(" ") }
            spaced.append(character.isLetter ? character : " ")
        }
        var letters: [UInt8] = []
        var ends: [Int] = []
        for part in spaced.split(separator: " ") {
            let text: String = String(part)
            letters += CellWord.letters(text.utf8.span).utf8
            ends.append(letters.count)
        }
        return (letters, ends)
    }

    private func has(_ kinds: Word...) -> Bool { words.contains { kinds.contains($0) } }

    var isAside: Bool { has(.aside) && !has(.mail) }

    /// Whether the name that has these words describes what happened, and gives no instruction.
    func isActivity(_ name: String) -> Bool {
        let (letters, ends) = Self.parts(name)
        guard !has(.stop, .no, .fault), !letters.starts(with: "do".utf8) else { return false }
        let activities: [String] = ["opens", "opened", "clicks", "clicked", "activity", "yet"]
        return zip([0] + ends, ends).contains { start, end in
            activities.contains(String(decoding: letters[start..<end], as: UTF8.self))
        }
    }

    /// Which values suggest an opt-out in the column whose name has these words.
    func optOutSign(in name: String) -> StateRole.OptOutSign? {
        let letters: String = name.lowercased().filter(\.isLetter)
        func contains(_ parts: String...) -> Bool { parts.contains { letters.contains($0) } }
        if has(.metadata, .former) || isAside || contains("track", "notopted", "notunsub") {
            return nil
        }
        let isAboutMail: Bool = has(.mail, .marketing) || contains("send", "solicit", "market")
        // `blocked` alone may describe a login.
        let hasStop: Bool = has(.stop) && (isAboutMail || !contains("blocked"))
        if hasStop || contains("unsub", "optout", "optedout") {
            let isDetail: Bool = has(.detail, .reason, .confirmation) || contains("hash", "code")
            return isDetail ? .yes : .anyValue
        }
        let isNegated: Bool = words.first { $0 != .filler } == .negation || contains("donot")
        if isAboutMail, isNegated || has(.no, .fault) { return .yes }
        return contains("bounce", "complain", "abmeld", "werbeverbot", "widerspruch", "bajade")
            ? .yes : nil
    }

    var role: StateRole {
        guard has(.on) else { return plainRole }
        let dated: StateRole = role(readingOnAs: .date)
        let switched: StateRole = role(readingOnAs: .yes)
        guard [.ignored, .unfamiliar].contains(dated.kind),
            [.allowsIfYes, .status, .related].contains(switched.kind)
        else { return dated }
        return StateRole(kind: .unfamiliar, isClear: switched.isClear, kindIfAnswers: switched.kind)
    }

    private func role(readingOnAs word: Word) -> StateRole {
        var name: NameWords = self
        name.words = words.map { $0 == .on ? word : $0 }
        return name.plainRole
    }

    private var plainRole: StateRole {
        let isStrong: Bool = has(.stop, .allow, .subscription)
        let isFault: Bool = has(.fault) && (has(.mail) || !hasUnknown)
        let isSwitch: Bool = has(.mail) && has(.yes, .no, .negation) && !hasUnknown
        if has(.former) || isAside { return StateRole(kind: .ignored) }
        if has(.detail, .metadata, .confirmation) {
            if has(.stop), has(.date), !has(.allow) { return StateRole(kind: .unclearDate) }
            let isConsent: Bool =
                has(.allow) || has(.confirmation) && has(.subscription, .marketing)
            return StateRole(kind: .unfamiliar, kindIfAnswers: isConsent ? .related : nil)
        }
        if has(.delivery), !has(.date, .reason) { return StateRole(kind: .related) }
        guard isStrong || isFault || isSwitch || has(.marketing) else {
            // `excluded_from_sends` stops something, and that may be mail.
            let mayStop: Bool = has(.no, .fault) && !has(.date, .reason)
            return StateRole(kind: mayStop ? .related : .unfamiliar)
        }
        let negatives: Int = [has(.stop), has(.no), has(.fault), has(.negation)].count { $0 }
        let isNegative: Bool = negatives == 1
        let isExact: Bool = !hasUnknown && negatives <= 1 && !has(.aside, .category)
        if has(.date, .reason) {
            guard negatives > 0 else { return StateRole(kind: .ignored) }
            guard isExact else { return StateRole(kind: has(.reason) ? .unfamiliar : .unclearDate) }
            return StateRole(kind: has(.reason) ? .stopReason : .stopDate)
        }
        guard isExact else {
            let isClear: Bool = has(.allow, .subscription) && !has(.stop, .aside, .category)
            return StateRole(kind: isClear ? .status : .related, isClear: isClear)
        }
        if isFault { return StateRole(kind: .fault, reasonIfYes: reason) }
        if isNegative { return StateRole(kind: .stopsIfYes, isClear: true) }
        // `subscription` alone may be a paid plan, and `subscription_state` a numbered list.
        if has(.subscription), !has(.allow), has(.status) || !has(.mail, .marketing) {
            return StateRole(kind: .status, isClear: true)
        }
        return StateRole(kind: .allowsIfYes, isClear: isStrong || has(.yes))
    }

    /// Words as `CellWord` spells them: in lower case, without blanks and accents.
    private static let vocabulary: [String: Word] = {
        let groups: KeyValuePairs<Word, String> = [
            .stop: """
            unsubscribe unsubscribed unsubscribes unsubscription unsub unsubbed optout optouts \
            optedout suppress suppressed suppression suppressions blacklist blacklisted blocklist \
            blocklisted denylist denylisted blocked dnc abgemeldet abmeldung abbestellt \
            werbesperre desabonne desabonnement desinscrit desinscription disiscritto \
            uitgeschreven afgemeld descadastrado wypisany
            """,
            .allow: """
            subscribe subscribed optin optins optedin consent consents consented permission \
            permissions mailable emailable contactable marketable sendable einwilligung \
            zustimmung abonniert angemeldet consentement abonne consentimiento suscrito consenso \
            iscritto toestemming ingeschreven consentimento inscrito zgoda
            """,
            .subscription: "subscription subscriptions opt abonnement suscripcion iscrizione",
            .marketing: """
            marketing newsletter newsletters promotions promotional promo offers werbung \
            preference preferences pref prefs subscriber campaigns
            """,
            .mail: """
            email emails emailed emailing mail mails mailing mailings contact contacted \
            communication communications
            """,
            .fault: """
            bounce bounced invalid undeliverable complained complaint spam suspended quarantined \
            cleaned complaining
            """,
            .yes: """
            accept accepts accepted allow allows allowed can may ok okay receive receives wants \
            send enabled active agreed agrees given granted permitted erlaubt
            """,
            .no: """
            disabled disable stop stopped exclude excluded revoked withdrawn denied declined \
            refused rejected cancelled canceled inactive paused gesperrt widerrufen
            """,
            .negation: "not no non never dont cannot kein keine nicht",
            .status: "status state statut estado stato",
            .date: "at date time timestamp datetime since datum am",
            .on: "on",
            .reason: "reason reasons cause grund",
            .filler: """
            is has have was to of from for all any do be the as global globally user customer \
            buyer member lead person current flag value address bulk hard marked \
            reported list gdpr hs c utc gmt local zone timezone tz iso unix epoch cet cest est edt \
            cst cdt mst mdt pst pdt
            """,
            .category: "type level category kind channel basis",
            .former: "previous prev prior former old original",
            .detail: """
            ip name title campaign text key by via comment comments feedback note notes other \
            last first paid plan trial payment updated changed modified created \
            group form page version language frequency format tier \
            company city country tags detail details
            """,
            .metadata: """
            id ids uuid source method url link token count total number rate score soft bounces \
            complaints
            """,
            .delivery: "deliverability",
            .confirmation: "double confirmed confirmation verified pending",
            .aside: """
            sms mms push phone call calls fax mobile whatsapp post postal directmail postalmail \
            tracking cookie cookies analytics profiling terms privacy ads billing stripe \
            transactional
            """,
        ]
        var table: [String: Word] = [:]
        for (meaning, words) in groups {
            for word in words.split(separator: " ") { table[String(word)] = meaning }
        }
        return table
    }()
}
