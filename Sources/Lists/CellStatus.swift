// What a list says of a person's state: many exports hold the whole audience, with a column that
// tells who has left.
//
// Two errors are possible. To skip somebody who said stop is the one that must not happen, so only
// words that plainly allow mail skip a row, and an unknown word suppresses. To suppress an audience
// is the other: hence the words that allow, and `true` and `false` read by what the column asks.

internal import Suppression

/// What the cell of a status says.
enum StatusReading: Equatable {
    /// Nothing stands there.
    case none
    /// The person may be written to: the row suppresses nobody.
    case writable
    /// The person may not be written to, and why, if the word says it.
    case suppressed(Reason?)
    /// Something stands there that no table knows; the row counts as suppressed.
    case unknown

    /// Of several words about a person, the one that stops mail counts; then the one that nobody
    /// understands, as it may say the same.
    mutating func see(_ other: StatusReading) {
        switch (self, other) {
        case (_, .none), (.suppressed(.some), _), (.suppressed, .writable), (.suppressed, .unknown),
            (.unknown, .writable):
            break
        default: self = other
        }
    }

    /// Of several cells that may be the one, a word that a table knows counts before others.
    mutating func seeMoved(_ other: StatusReading) {
        switch (self, other) {
        case (.writable, .unknown): break
        case (.unknown, .writable): self = .writable
        default: see(other)
        }
    }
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
        if let answer = answers[cell] {
            if answer { return yes }
            return yes == .writable ? .suppressed(nil) : .writable
        }
        let state = read(cell)
        let isOpen = state == .writable && yes != .writable && plainWords[cell] == nil
        return isOpen ? .unknown : state
    }

    /// Reads a text beside the state; what allows mail says nothing here.
    ///
    /// A text that no table knows counts if it `isSure` to be a reason.
    static func stop(_ cell: Span<UInt8>, isSure: Bool) -> StatusReading {
        let state = read(cell)
        return state == .writable || (state == .unknown && !isSure) ? .none : state
    }

    /// Reads when somebody was stopped: a date says that it happened, whether or not the day and
    /// the month can be told apart.
    static func stopDate(_ cell: Span<UInt8>) -> StatusReading {
        switch DateColumn().read(cell) {
        case .none: .none
        case .millis: .suppressed(nil)
        case .unreadable: answers[cell] == false ? .none : stop(cell, isSure: true)
        }
    }

    /// Reads the answer to whether somebody was stopped; a date there is one.
    static func stopAnswer(_ cell: Span<UInt8>) -> StatusReading {
        let state = read(cell, yes: .suppressed(nil))
        return state == .writable ? .none : state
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
