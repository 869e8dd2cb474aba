// "Unsubscribe", as people and mail programs say it.
//
// The subject counts, and the first lines that a person wrote: short ones that ask for it. What is
// quoted below says "unsubscribe" in most newsletters, and a long sentence with that word in it may
// be about anything.

enum StopWords {
    /// A link's own token, as in `u1.TOKEN`.
    static let tokenMark = Array("u1.".utf8)

    /// Whether the subject asks to stop; `Re: unsubscribe` answers somebody who did.
    static func isStop(subject: [UInt8]) -> Bool {
        subject[...].trimmed.starts(with: tokenMark)
            || isStop(subject[...], words: Limits.stopSubjectCount)
    }

    /// Whether one of the first lines asks to stop: there may be a greeting.
    static func isStop(text: [UInt8]) -> Bool {
        var left = Limits.stopLinesCount
        for line in text.split(whereSeparator: { $0 == 0x0a || $0 == 0x0d }) {
            let line = line.trimmed
            guard !line.isEmpty else { continue }
            // Quoted, or a line above what is: `-----Original Message-----`.
            guard left > 0, line.first != 0x3e, !line.starts(with: [0x2d, 0x2d]) else { break }
            if isStop(line, words: Limits.stopLineCount) { return true }
            left -= 1
        }
        return false
    }

    private static func isStop(_ line: ArraySlice<UInt8>, words most: Int) -> Bool {
        let words = Words(line).without(asides)
        if words.count <= most, words.say(requests) || words.say(sentences), !words.say(denials) {
            return true
        }
        guard line.count <= 100 else { return false }
        // Other alphabets have no words of ASCII.
        let text = String(decoding: line.trimmed, as: UTF8.self).lowercased()
        return lines.contains(text.filter { !".!".contains($0) })
    }

    /// Letters with accents are blanks here, as in `Words`.
    private static let requests: [Phrase] = [
        " unsubscribe ", " opt out ", " optout ", " remove me ", " take me off ", " stop sending ",
        " stop emailing ", " stop mailing ", " cancel my subscription ", " be unsubscribed ",
        " unsub ", " unsubcribe ", " unsuscribe ", " unsubscibe ", " unsubsribe ", " unsubscrib ",
        " un subscribe ", " opt me out ", " delete me ", " be removed from ", " leave me alone ",
        " abmelden ", " abbestellen ", " austragen ", " d sabonner ", " d sabonnement ",
        " d sinscrire ", " d sinscription ", " darse de baja ", " dar de baja ", " darme de baja ",
        " cancelar suscripci", " cancellami ", " disiscri", " cancelar inscri",
        " cancelar subscri", " descadastrar ", " afmelden ", " uitschrijven ", " wypisz ",
        " avregistrera ", " avprenumerera ",
    ]

    /// Each beginning with each end.
    private static let sentences: [Phrase] = [
        (
            ["stop", "quit"],
            ["writing to me", "writing me", "contacting me", "spamming", "e mailing"]
        ),
        (
            ["do not", "don t", "dont", "never"],
            [
                "email me", "e mail me", "mail me", "contact me", "write to me", "write me",
                "send me any", "send me these", "want these", "wish to receive", "want to receive",
            ]
        ),
        (["no longer"], ["wish to receive", "want to receive", "want these"]),
        (["no more", "stop these", "stop the", "stop all"], ["emails", "e mails", "newsletters"]),
        (["remove my", "delete my"], ["email from", "email address", "address from"]),
    ].flatMap { (beginnings: [String], ends: [String]) in
        beginnings.flatMap { first in ends.map { Phrase(stringLiteral: " \(first) \($0) ") } }
    }

    private static let denials: [Phrase] = [
        " re ", " how ", " why did ", " not unsubscribe ", " don t unsubscribe ",
        " didn t unsubscribe ", " never unsubscribe ", " want to unsubscribe my ",
        " not want to unsubscribe ", " don t want to unsubscribe ", " nicht abmelden ",
        " ne pas me d sabonner ",
    ]

    /// These take their own words out of a line; the rest of it may still ask.
    private static let asides: [Phrase] = [
        " you re ", " not stop ", " don t stop ", " never stop ", " not remove ",
        " don t remove ", " not delete ", " don t delete ", " not want to be unsubscribed ",
        " don t want to be unsubscribed ", " not want to be removed ", " don t want to be removed ",
        " you never ", " you don t ", " you do not ",
    ]

    private static let lines: Set<String> = [
        "stop", "please stop", "stop please", "stop, please", "stop it", "stop now", "stop this",
        "stop all", "baja", "отписаться",
        "отпишите меня", "配信停止", "退订", "退訂", "수신거부",
    ]
}
