// What a list says of a person's state: many exports hold the whole audience, with a column that
// tells who has left.
//
// Only words that plainly allow or stop mail are listed, and `true` and `false` are read by what
// the column asks. `ListStates` decides what becomes of a row with any other value.

internal import Suppression

/// What the cell of a status says.
enum StatusReading: Equatable {
    /// Nothing stands there.
    case none
    /// The person may be written to: the row suppresses nobody.
    case writable
    /// The person may not be written to, and why, if the word says it.
    case suppressed(Reason?)
    /// Something stands there that no table knows.
    case unknown
}

enum StatusCell {
    /// Reads a word that names a state, or what a reason may be: a code as `5.2.2`.
    ///
    /// `true`, `1` or `yes` are unknown here: nobody can tell what they affirm.
    static func read(_ cell: Span<UInt8>) -> StatusReading {
        let letters = CellWord.letters(cell)
        if let state = plainWords[letters: letters] ?? words[letters: letters] { return state }
        switch ReasonCell.read(cell) {
        case .none: return .none
        case .reason(let reason): return .suppressed(reason)
        case .unreadable: return .unknown
        }
    }

    /// Reads a cell of a column that asks a question.
    ///
    /// `yes` is what `true` means: `.suppressed(nil)` under `unsubscribed`, `.writable` under
    /// `subscribed`. `active` under `opt out` may speak of the person or of the opt-out.
    static func read(_ cell: Span<UInt8>, yes: StatusReading) -> StatusReading {
        if let answer = answer(cell) {
            if answer { return yes }
            return yes == .writable ? .suppressed(nil) : .writable
        }
        let state = read(cell)
        let isOpen = state == .writable && yes != .writable && plainWords[cell] == nil
        return isOpen ? .unknown : state
    }

    /// Yes or no, in any of the languages; nil for other text.
    static func answer(_ cell: Span<UInt8>) -> Bool? {
        // `\N` is a database's null.
        cell.begins(with: [UInt8(ascii: "\\")]) ? nil : answers[cell]
    }

    /// Whether a word shows a subscription in a column of any name.
    static func isSubscribed(_ cell: Span<UInt8>) -> Bool { plainWords[cell] != nil }

    /// Whether a word allows mail in a status column.
    static func isAllowing(_ cell: Span<UInt8>) -> Bool {
        isSubscribed(cell) || words[cell] == .writable
    }

    /// Whether a word shows an opt-out in a column of any name.
    static func isUnsubscribed(_ cell: Span<UInt8>) -> Bool {
        ReasonCell.word(cell) == .unsubscribe
            && !["normal", "baja", "oneclick"].contains(CellWord.letters(cell))
    }

    /// Whether a word shows a complaint in a column of any name; `spam` alone may be a label.
    static func isComplaint(_ cell: Span<UInt8>) -> Bool {
        ReasonCell.word(cell) == .complaint && CellWord.letters(cell).hasSuffix("complaint")
    }

    /// Whether a cell describes a person who has left, unlike `unsubscribe`, which names an event.
    ///
    /// The word may be one of several tags, unless another shows a subscription.
    static func hasLeft(_ cell: Span<UInt8>) -> Bool {
        guard cell.count <= CellLimits.tagsBytes else { return false }
        let tags: [String] = cell.string.split { $0 == "," || $0 == ";" || $0 == "|" }
            .map { (tag: Substring) -> String in
                let text: String = String(tag)
                return CellWord.letters(text.utf8.span)
            }
        return tags.contains { leaverWords.contains($0) }
            && !tags.contains { plainWords[letters: $0] != nil }
    }

    private static let leaverWords: Set<String> = [
        "unsubscribed", "optedout", "abgemeldet", "desabonne", "desinscrit", "dadodebaja",
        "disiscritto", "uitgeschreven", "afgemeld", "descadastrado", "wypisany", "donotemail",
        "donotmail", "donotcontact",
    ]

    /// Whether a word may describe a block that is in effect as well as a subscriber.
    static func isActive(_ cell: Span<UInt8>) -> Bool {
        ["active", "enabled", "aktiv", "actif", "activo", "attivo", "actief", "ativo", "aktywny"]
            .contains(CellWord.letters(cell))
    }

    /// Whether a word ends a subscription; in `event` or `type` it may end something else.
    static func isEnded(_ cell: Span<UInt8>) -> Bool {
        ["cancelled", "canceled", "revoked", "withdrawn"].contains(CellWord.letters(cell))
            || isNeverSubscribed(cell)
    }

    /// Whether a word says that there never was a subscription; `not subscribed` may mean "left".
    static func isNeverSubscribed(_ cell: Span<UInt8>) -> Bool {
        ["neversubscribed", "nonsubscribed"].contains(CellWord.letters(cell))
    }

    /// Words that allow mail whatever the column asks.
    ///
    /// One line an entry, sorted by language.
    private static let plainWords = WordTable<StatusReading>([
        "subscribed": .writable,
        "subscriber": .writable,
        "active subscriber": .writable,
        "opt in": .writable,
        "opted in": .writable,
        "double opt in": .writable,
        "resubscribed": .writable,
        "not suppressed": .writable,
        "not unsubscribed": .writable,
        "not blocked": .writable,
        "angemeldet": .writable,
        "abonniert": .writable,
        "abonné": .writable,
        "abonnée": .writable,
        "inscrit": .writable,
        "inscrite": .writable,
        "suscrito": .writable,
        "suscrita": .writable,
        "iscritto": .writable,
        "iscritta": .writable,
        "ingeschreven": .writable,
        "aangemeld": .writable,
        "inscrito": .writable,
        "zapisany": .writable,
    ])

    /// One line an entry, sorted by meaning and language; what is a reason too stands in
    /// CellReason.
    private static let words = WordTable<StatusReading>([
        // May be written to, unless the column asks for the contrary.
        "active": .writable,
        "enabled": .writable,
        "confirmed": .writable,
        "deliverable": .writable,
        "delivered": .writable,
        "reachable": .writable,
        "mailable": .writable,
        "valid": .writable,
        "ok": .writable,
        "aktiv": .writable,
        "bestätigt": .writable,
        "actif": .writable,
        "activo": .writable,
        "attivo": .writable,
        "actief": .writable,
        "ativo": .writable,
        "aktywny": .writable,

        // May not be written to, without a reason. `inactive` and `disabled` are how services say
        // that they stopped mailing somebody (Postmark, listmonk); whoever uses them for people who
        // only do not read loses a reader, not a promise.
        "inactive": .suppressed(nil),
        "disabled": .suppressed(nil),
        "deactivated": .suppressed(nil),
        "removed": .suppressed(nil),
        "deleted": .suppressed(nil),
        "archived": .suppressed(nil),
        "not subscribed": .suppressed(nil),
        "not mailable": .suppressed(nil),
        "inaktiv": .suppressed(nil),
        "inactif": .suppressed(nil),
        "inactivo": .suppressed(nil),
        "inattivo": .suppressed(nil),
        "inactief": .suppressed(nil),
        "inativo": .suppressed(nil),
        "nieaktywny": .suppressed(nil),
    ])

    private static let answers = WordTable<Bool>([
        "true": true,
        "t": true,
        "yes": true,
        "y": true,
        "1": true,
        "x": true,
        "on": true,
        "ja": true,
        "oui": true,
        "vrai": true,
        "sí": true,
        "verdadero": true,
        "vero": true,
        "wahr": true,
        "waar": true,
        "sim": true,
        "verdadeiro": true,
        "tak": true,
        "prawda": true,
        "false": false,
        "f": false,
        "no": false,
        "n": false,
        "0": false,
        "off": false,
        "nein": false,
        "nee": false,
        "non": false,
        "faux": false,
        "falso": false,
        "falsch": false,
        "onwaar": false,
        "não": false,
        "nie": false,
        "fałsz": false,
    ])
}
