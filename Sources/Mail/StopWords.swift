// "Unsubscribe", as people and mail programs say it.
//
// The subject counts, and the first lines that a person wrote: short ones that ask for it. What is
// quoted says "unsubscribe" in most newsletters, and a long sentence with that word in it may be
// about anything.

enum StopWords {
    /// A link's own token, as in `u1.TOKEN`.
    static let tokenMark = Array("u1.".utf8)

    /// Whether a person asks to stop, in the subject or in the text.
    static func isStop(subject: Subject, text: [UInt8]) -> Bool {
        let own = OwnWords.lines(of: text)
        if isStop(lines: own) { return true }
        if !subject.isRepeated, isStop(subject.rest, words: Limits.stopSubjectCount) { return true }
        // Among the sender's words, a request is the author's where it stands apart at an end.
        guard !own.contains(where: { Words($0).say(refusals) }) else { return false }
        let parts = subject.parts
        let isShouted =
            subject.rest.split(separator: 0x20).last?.elementsEqual("UNSUBSCRIBE".utf8) == true
        return (parts.prefix(1) + parts.suffix(1)).contains(where: isBare)
            || isShouted && !Words(subject.rest).say(refusals + questions)
    }

    /// Whether one of the first lines asks to stop: there may be a greeting.
    static func isStop(text: [UInt8]) -> Bool { isStop(lines: OwnWords.lines(of: text)) }

    static func isStop(line: ArraySlice<UInt8>) -> Bool {
        isStop(line, words: Limits.stopLineCount)
    }

    /// Whether it is a request and nothing else.
    static func isBare(_ text: ArraySlice<UInt8>) -> Bool {
        if isWholeLine(text) { return true }
        let words = Words(text)
        let rest = words.without(requests)
        return rest != words && rest.list.allSatisfy(fillers.contains)
    }

    /// A footer tells how to stop, and does not ask for it.
    private static func isStop(lines own: [ArraySlice<UInt8>]) -> Bool {
        own.enumerated().contains { number, line in
            let words = Words(line)
            let hasLink = words.say([" http ", " https "])
            let isFooter = footers.contains { words.place(of: $0) == 0 } || number > 0 && hasLink
            return !isFooter && isStop(line: line)
        }
    }

    private static func isStop(_ line: ArraySlice<UInt8>, words most: Int) -> Bool {
        let words = Words(line).without(asides)
        if words.count <= most, words.say(requests) || words.say(sentences),
            !words.say(refusals), !words.say(questions)
        {
            return true
        }
        return isWholeLine(line)
    }

    private static func isWholeLine(_ line: ArraySlice<UInt8>) -> Bool {
        guard line.count <= 100 else { return false }
        // Other alphabets have no words of ASCII.
        let text = String(decoding: line.trimmed, as: UTF8.self).lowercased()
        return lines.contains(text.filter { !".!。！".contains($0) })
    }

    private static let fillers: Set<String> = [
        "-", "please", "me", "now", "thanks", "bitte", "re", "aw", "from", "this", "your", "the",
        "all", "mailing", "list", "newsletter", "emails", "thank", "you",
    ]

    private static let footers: [Phrase] = [
        " to unsubscribe ", " to opt out ", " if you no longer ", " if you do not ",
        " if you don t ", " if you wish ", " click ", " you can ", " you may ",
    ]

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
        " avregistrera ", " avprenumerera ", " d sabonnez moi ", " d sinscrivez moi ",
        " keine mails mehr ", " keine e mails mehr ", " keine newsletter mehr ",
        " mich aus dem verteiler ",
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

    private static let refusals: [Phrase] = [
        " not unsubscribe ", " don t unsubscribe ", " didn t unsubscribe ", " never unsubscribe ",
        " not want to unsubscribe ", " don t want to unsubscribe ", " nicht abmelden ",
        " ne pas me d sabonner ", " mich nicht aus dem ",
        " bekomme keine ", " erhalte keine ",
    ]

    private static let questions: [Phrase] = [
        " how do ", " how to ", " how can ", " how does ", " how did ", " how would ", " why did ",
        " want to unsubscribe my ",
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
        "отпишите меня", "配信停止", "退订", "退訂", "수신거부", "stopp", "bitte stopp",
        "配信停止をお願いします", "配信停止お願いします", "配信停止希望", "配信を停止してください",
        "请退订", "請退訂", "取消订阅", "取消訂閱", "수신거부 합니다", "수신거부합니다", "수신 거부",
    ]
}
