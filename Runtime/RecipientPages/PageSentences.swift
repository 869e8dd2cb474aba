// Every sentence of the built-in pages in English, by which translations are keyed.
//
// A sentence here must equal the one that a function in Functions/ or the node writes. Whole
// sentences have places for names, because the order of words is a language's own.

/// The sentences of the built-in pages, as `quell pages --words` keys them.
public var pageSentences: [String] {
    PageSentences.english.map { String(decoding: $0, as: UTF8.self) }
}

/// The built-in texts.
package enum PageSentences {
    static let help: String = "Need help?"
    package static let broken: String = "This link does not work"
    package static let expired: String = "This link has expired"
    package static let askForLink: String = "Ask the sender for a new link."
    package static let tryAgain: String = "Please try again"
    package static let notCertain: String = """
        We could not confirm that your choice is saved. Please go back and press the button again \
        in a moment.
        """
    package static let receipt: String = "Your receipt, to keep as proof:"
    static let essential: String = """
        Unsubscribing stops marketing mail. You will still get essential messages, such as \
        password resets.
        """
    static let allStopped: String = """
        You are unsubscribed from all mail from {sender}, except service messages such as \
        password resets.
        """

    static let english: [[UInt8]] = lines(earlier) + lines(newer)
    /// The first lines are sentences that the pages of release 0.2.0 had too.
    static let earlierCount: Int = lines(earlier).count

    /// By `LanguageTag.key`.
    static let translations: [String: [[UInt8]]] = [
        "ar": arabic, "de": german, "es": spanish, "fr": french, "it": italian, "ja": japanese,
        "nl": dutch, "pl": polish, "pt": portuguese, "pt-br": brazilianPortuguese,
    ].mapValues(lines)

    private static func lines(_ text: String) -> [[UInt8]] {
        text.utf8.split(separator: 0x0A).map(Array.init)
    }

    private static let earlier: String = """
        Unsubscribe
        This link is for mail from {sender} about {list}.
        This link is for mail from {sender}.
        Nothing has changed yet. Choose what should stop:
        Unsubscribe from {list}
        Other choices: single topics, or a pause of 30 days
        You are unsubscribed
        No more mail will be sent to you about {list} by {sender}.
        Part of it may have been lost when it was copied. Please open the link in the original \
        mail once more. Nothing has changed.
        If that does not help, reply to the email and ask the sender to unsubscribe you.
        Need help?
        No more mail of this kind will be sent to you by {sender}.
        Your opt-out has been undone
        You may again receive mail from {sender}.
        You can undo an opt-out only on its confirmation page, and within 15 minutes. \
        Nothing has changed. To receive this mail again, sign up with the sender.
        Unsubscribe from all mail from {sender}
        If this email was forwarded to you, these buttons stop mail to the original recipient, \
        not to you.
        A message that is already on its way may still arrive. There is nothing else to do.
        Pressed the wrong button? You have 15 minutes to undo this.
        Undo
        Any other opt-out, pause or block still applies, so you may not get mail from \
        {sender}.
        This can no longer be undone here
        This link does not work
        Choose which mail you get
        This page shows at most 32 topics.
        Take a break
        No mail from {sender} about {list} for 30 days. It may resume after that.
        No mail from {sender} for 30 days. It may resume after that.
        Pause for 30 days
        Stop everything
        Your choice is saved
        {sender} will stop sending you mail about:
        {sender} will not send you mail about {list} for 30 days.
        {sender} will not send you mail for 30 days.
        {sender} will stop sending you mail of this kind.
        Your change has been undone
        As before, {sender} may send you mail.
        You can undo a change only on its confirmation page, and within 15 minutes. Nothing has \
        changed. To receive this mail again, sign up with the sender.
        Back to the choices
        """

    private static let newer: String = """
        Send me these topics
        Save my choices
        Nothing has changed.
        Stopped
        This link cannot turn stopped topics back on.
        Sign up again
        This page cannot show your choices right now. What you have stopped stays stopped.
        You are already unsubscribed from {list}.
        You are already unsubscribed from all mail from {sender}.
        {sender} cannot deliver this mail to you at the moment.
        Mail is paused until {date}.
        End the pause now
        This link has expired
        Ask the sender for a new link.
        Please try again
        We could not confirm that your choice is saved. Please go back and press the button \
        again in a moment.
        Your receipt, to keep as proof:
        Your answer was not saved
        It is too long or incomplete. Please go back and shorten it.
        Please go back and send it again in a moment.
        This page does not accept answers.
        We save answers only after you unsubscribe.
        Your data was erased, and nothing more is kept about you.
        Your subscriptions have not changed.
        Unsubscribing stops marketing mail. You will still get essential messages, such as \
        password resets.
        This link is for marketing mail from {sender}.
        Unsubscribe from marketing mail
        {sender} will stop sending you marketing mail.
        You are already unsubscribed from marketing mail.
        No marketing mail from {sender} for 30 days. It may resume after that.
        {sender} will not send you marketing mail for 30 days.
        Marketing mail
        Take a break of 30 days instead
        Send me this mail
        This link cannot turn stopped mail back on.
        \(allStopped)
        """
}
