// Why somebody is on a list, in the words of the service that the list comes from.
//
// A reason decides two things: whether receipts and password resets still go out, and whether the
// mark ends by itself. So a full mailbox must never become a dead one, nor the other way, and a
// text that is not understood is no reason: its person stays suppressed, for the reason that the
// import itself has.

internal import Suppression

/// What the cell of a reason says.
enum ReasonReading: Equatable {
    /// Nothing stands there.
    case none
    /// It says this.
    case reason(Reason)
    /// Something stands there that no table knows.
    case unreadable
}

enum ReasonCell {
    /// Reads a word of ours, a word of another service, or the answer of a mail server.
    static func read(_ cell: Span<UInt8>) -> ReasonReading {
        if let reason = words[cell] { return .reason(reason) }
        if let reason = MailAnswer.reason(cell) { return .reason(reason) }
        if isReportWithoutCode(cell) { return .reason(.hardBounce) }
        return CellWord.isNothing(cell) ? .none : .unreadable
    }

    /// A mail server's own report has no reply code: `unknown user: "ada"`.
    ///
    /// Unlike a note, it begins with a phrase of the table.
    private static func isReportWithoutCode(_ cell: Span<UInt8>) -> Bool {
        for at in cell.indices where cell[at] == 0x3a || cell[at] == 0x2e {
            return words[cell.extracting(0..<at)] == .hardBounce && MailAnswer.isHardBounce(cell)
        }
        return false
    }

    /// The reason that a word of the table names.
    static func word(_ cell: Span<UInt8>) -> Reason? { words[cell] }

    /// One line an entry, sorted by meaning and language; case, blanks, `-`, `_` and accents do not
    /// count.
    private static let words = WordTable<Reason>([
        // The person asked to stop.
        "unsubscribe": .unsubscribe,
        "unsubscribed": .unsubscribe,
        "unsubscription": .unsubscribe,
        "unsub": .unsubscribe,
        "unsubs": .unsubscribe,
        "list unsubscribe": .unsubscribe,
        "group unsubscribe": .unsubscribe,
        "global unsubscribe": .unsubscribe,
        "globally unsubscribed": .unsubscribe,
        "link unsubscribe": .unsubscribe,
        "one click": .unsubscribe,
        "opt out": .unsubscribe,
        "opted out": .unsubscribe,
        "opts out": .unsubscribe,
        "do not email": .unsubscribe,
        "do not mail": .unsubscribe,
        "user unsubscribed": .unsubscribe,
        "contact unsubscribed": .unsubscribe,
        "unsubscribed by contact": .unsubscribe,
        "unsubscribed via email": .unsubscribe,
        "normal": .unsubscribe,  // Mailchimp's UNSUB_REASON: by the link, no other reason given
        "manual suppression": .unsubscribe,  // Postmark's word for any unsubscribe
        "abgemeldet": .unsubscribe,
        "Abmeldung": .unsubscribe,
        "abbestellt": .unsubscribe,
        "ausgetragen": .unsubscribe,
        "Austragung": .unsubscribe,
        "Widerruf": .unsubscribe,
        "Widerspruch": .unsubscribe,
        "désabonné": .unsubscribe,
        "désabonnée": .unsubscribe,
        "désabonnement": .unsubscribe,
        "désinscrit": .unsubscribe,
        "désinscrite": .unsubscribe,
        "désinscription": .unsubscribe,
        "baja": .unsubscribe,
        "dado de baja": .unsubscribe,
        "dada de baja": .unsubscribe,
        "desuscrito": .unsubscribe,
        "cancelación de suscripción": .unsubscribe,
        "disiscritto": .unsubscribe,
        "disiscritta": .unsubscribe,
        "disiscrizione": .unsubscribe,
        "cancellazione iscrizione": .unsubscribe,
        "uitgeschreven": .unsubscribe,
        "uitschrijving": .unsubscribe,
        "afgemeld": .unsubscribe,
        "afmelding": .unsubscribe,
        "descadastrado": .unsubscribe,
        "descadastro": .unsubscribe,
        "cancelou a inscrição": .unsubscribe,
        "cancelamento de inscrição": .unsubscribe,
        "wypisany": .unsubscribe,
        "wypisana": .unsubscribe,
        "wypisano": .unsubscribe,
        "rezygnacja": .unsubscribe,

        // The person reported the mail.
        "complaint": .complaint,
        "complaints": .complaint,
        "complained": .complaint,
        "complainer": .complaint,
        "spam": .complaint,
        "spam complaint": .complaint,
        "spam report": .complaint,
        "spam reports": .complaint,
        "reported spam": .complaint,
        "reported as spam": .complaint,
        "marked as spam": .complaint,
        "flagged as spam": .complaint,
        "abuse": .complaint,
        "abuse complaint": .complaint,
        "abuse report": .complaint,
        "feedback loop": .complaint,
        "fbl": .complaint,
        "junk": .complaint,
        "Beschwerde": .complaint,
        "Spambeschwerde": .complaint,
        "Spam-Meldung": .complaint,
        "plainte": .complaint,
        "plainte pour spam": .complaint,
        "queja": .complaint,
        "queja de spam": .complaint,
        "reclamo": .complaint,
        "segnalazione spam": .complaint,
        "segnalato come spam": .complaint,
        "klacht": .complaint,
        "spamklacht": .complaint,
        "reclamação": .complaint,
        "denúncia de spam": .complaint,
        "skarga": .complaint,
        "zgłoszenie spamu": .complaint,

        // The mailbox does not exist. `bounce` alone is here because services export only what they
        // have stopped mailing for good under it (SES `BOUNCE`, Mailchimp's cleaned contacts); a
        // list of soft bounces says so.
        "hard bounce": .hardBounce,
        "hard bounces": .hardBounce,
        "hard bounced": .hardBounce,
        "hard": .hardBounce,
        "hard fail": .hardBounce,
        "bounce": .hardBounce,
        "bounces": .hardBounce,
        "bounced": .hardBounce,
        "bounced email": .hardBounce,
        "cleaned": .hardBounce,
        "permanent": .hardBounce,
        "permanent bounce": .hardBounce,
        "permanent failure": .hardBounce,
        "permanent fail": .hardBounce,
        "invalid": .hardBounce,
        "invalid email": .hardBounce,
        "invalid email address": .hardBounce,
        "invalid address": .hardBounce,
        "invalid recipient": .hardBounce,
        "bad mailbox": .hardBounce,
        "bad address": .hardBounce,
        "bad email address": .hardBounce,
        "invalid domain": .hardBounce,
        "undeliverable": .hardBounce,
        "unreachable": .hardBounce,
        "no such user": .hardBounce,
        "user unknown": .hardBounce,
        "unknown user": .hardBounce,
        "does not exist": .hardBounce,
        "mailbox does not exist": .hardBounce,
        "mailbox not found": .hardBounce,
        "no such domain": .hardBounce,
        "host or domain name not found": .hardBounce,
        "unzustellbar": .hardBounce,
        "ungültig": .hardBounce,
        "ungültige Adresse": .hardBounce,
        "rebond": .hardBounce,
        "rebond dur": .hardBounce,
        "rebond définitif": .hardBounce,
        "rebond permanent": .hardBounce,
        "invalide": .hardBounce,
        "adresse invalide": .hardBounce,
        "rebote": .hardBounce,
        "rebotado": .hardBounce,
        "rebote duro": .hardBounce,
        "rebote permanente": .hardBounce,
        "inválido": .hardBounce,
        "rimbalzo": .hardBounce,
        "rimbalzo permanente": .hardBounce,
        "non valido": .hardBounce,
        "indirizzo non valido": .hardBounce,
        "harde bounce": .hardBounce,
        "ongeldig": .hardBounce,
        "ongeldig adres": .hardBounce,
        "rejeição permanente": .hardBounce,
        "endereço inválido": .hardBounce,
        "twarde odbicie": .hardBounce,
        "odbicie twarde": .hardBounce,
        "nieprawidłowy": .hardBounce,
        "nieprawidłowy adres": .hardBounce,

        // The mailbox refused for now.
        "soft bounce": .softBounce,
        "soft bounces": .softBounce,
        "soft bounced": .softBounce,
        "soft": .softBounce,
        "soft fail": .softBounce,
        "temporary": .softBounce,
        "temporary bounce": .softBounce,
        "temporary failure": .softBounce,
        "temporary fail": .softBounce,
        "transient": .softBounce,
        "transient bounce": .softBounce,
        "deferred": .softBounce,
        "mailbox full": .softBounce,
        "full mailbox": .softBounce,
        "quota exceeded": .softBounce,
        "over quota": .softBounce,
        "Postfach voll": .softBounce,
        "rebond temporaire": .softBounce,
        "rebond mou": .softBounce,
        "boîte pleine": .softBounce,
        "rebote suave": .softBounce,
        "rebote blando": .softBounce,
        "rebote temporal": .softBounce,
        "buzón lleno": .softBounce,
        "rimbalzo temporaneo": .softBounce,
        "casella piena": .softBounce,
        "zachte bounce": .softBounce,
        "mailbox vol": .softBounce,
        "rejeição temporária": .softBounce,
        "caixa cheia": .softBounce,
        "miękkie odbicie": .softBounce,
        "odbicie miękkie": .softBounce,
        "skrzynka pełna": .softBounce,

        // Somebody at the sender said so.
        "manual": .manual,
        "manually": .manual,
        "manually suppressed": .manual,
        "manually added": .manual,
        "added manually": .manual,
        "admin": .manual,
        "by admin": .manual,
        "unsubscribed by admin": .manual,
        "do not contact": .manual,
        "dnc": .manual,
        "manuell": .manual,
        "manuel": .manual,
        "manuale": .manual,
        "handmatig": .manual,
        "ręcznie": .manual,

        // Suppressed over there, and the word does not say why. A block by reputation or policy is
        // no dead mailbox.
        "import": .imported,
        "imported": .imported,
        "block": .imported,
        "blocks": .imported,
        "blocked": .imported,
        "blocklist": .imported,
        "blocklisted": .imported,
        "blacklist": .imported,
        "blacklisted": .imported,
        "suppressed": .imported,
        "suppression": .imported,
        "user suppressed": .imported,
        "suppression list": .imported,
        "policy": .imported,
        "spam notification": .imported,  // Postmark: a filter refused the message
        "importiert": .imported,
        "gesperrt": .imported,
        "blockiert": .imported,
        "bloqué": .imported,
        "bloqueado": .imported,
        "bloccato": .imported,
        "geblokkeerd": .imported,
        "zablokowany": .imported,

        // Nothing may be sent.
        "legal": .legal,
        "legal hold": .legal,
        "legal request": .legal,
        "litigation": .legal,
        "court order": .legal,
        "minor": .legal,

        // The person may have asked to be forgotten: services note the laws' names for contacts
        // that they deleted on request. An import erases nobody unless its caller allows that.
        "erasure": .erasure,
        "erased": .erasure,
        "erasure request": .erasure,
        "forgotten": .erasure,
        "right to be forgotten": .erasure,
        "gdpr": .erasure,
        "gdpr delete": .erasure,
        "gdpr deleted": .erasure,
        "gdpr deletion": .erasure,
        "gdpr erasure": .erasure,
        "gdpr request": .erasure,
        "ccpa": .erasure,
        "DSGVO": .erasure,
        "DSGVO-Löschung": .erasure,
        "RGPD": .erasure,
        "AVG": .erasure,
        "RODO": .erasure,
        "LGPD": .erasure,

        // The person asked for some quiet.
        "pause": .pause,
        "paused": .pause,
        "snooze": .pause,
        "snoozed": .pause,
    ])
}
