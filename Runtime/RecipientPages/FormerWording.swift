// The English wording of releases up to 0.3.0.
//
// Tenants' stored translations are keyed by it, and pages deployed at that time still write it.

/// The sentences that `quell pages --words` also accepts as keys.
public var formerPageSentences: [String] {
    PageSentences.former.compactMap { $0 }.map { String(decoding: $0, as: UTF8.self) }
}

extension PageSentences {
    /// For each line of `english`, its former wording; nil if it has not changed.
    static let former: [[UInt8]?] = pageSentences.map { (sentence: String) -> [UInt8]? in
        var text: String = sentence
        for (now, before) in reworded { text = text.replacing(now, with: before) }
        return text == sentence ? nil : Array(text.utf8)
    }

    private static let reworded: [(now: String, before: String)] = [
        ("This link is for mail from", "This link belongs to mail from"),
        ("all mail from", "all mail by"),
        ("Your opt-out has been undone", "Your unsubscription is taken back"),
        ("Your change has been undone", "Your choice is taken back"),
        ("You may again receive mail from", "As before, mail may be sent to you by"),
        (
            "You can undo an opt-out only on its confirmation page, and within 15 minutes.",
            "Undoing works for 15 minutes and only on the page that reported the unsubscription."
        ),
        (
            "You can undo a change only on its confirmation page, and within 15 minutes.",
            "Undoing works for 15 minutes and only on the page that reported the change."
        ),
        (
            """
            If this email was forwarded to you, these buttons stop mail to the original \
            recipient,
            """,
            """
            If somebody forwarded this mail to you, the link is theirs: the buttons stop \
            mail to them,
            """
        ),
        ("You have 15 minutes to undo this.", "You can take this back for 15 minutes."),
        ("Any other opt-out,", "Any other unsubscription,"),
        ("can no longer be undone", "can no longer be taken back"),
        (
            "help, reply to the email and ask the sender to unsubscribe you.",
            "help, answer the mail and ask its sender to stop writing to you."
        ),
        ("It may resume after that.", "After that it may come again."),
        ("will stop sending you mail", "will send you no more mail"),
        ("will not send you mail", "will send you no mail"),
        (
            "We could not confirm that your choice is saved.",
            "It is not certain yet that your choice is kept."
        ),
        (
            "Part of it may have been lost when it was copied.",
            "It may have been cut or changed when it was copied."
        ),
    ]
}
