// Every sentence of the pages, in English. The node translates the sentences that it knows, and
// `quell pages --words` adds translations for others.
//
// Computed, not stored: a stored string would be made on the guest's arena at its first use and be
// gone after the call. `StaticString` lies in the data segment.

enum Words {
    static var language: StaticString { "en" }
    static var question: StaticString { "Unsubscribe" }
    static var about: StaticString { "This link is for mail from " }
    static var aboutTopic: StaticString { " about " }
    static var nothingYet: StaticString { "Nothing has changed yet. Choose what should stop:" }
    static var alreadyOne: StaticString { "You are already unsubscribed from " }
    static var alreadyAll: StaticString { "You are already unsubscribed from all mail from " }
    static var paused: StaticString { "Mail is paused until " }
    static var signUp: StaticString { "Sign up again" }
    static var buttonOne: StaticString { "Unsubscribe from " }
    static var buttonAll: StaticString { "Unsubscribe from all mail from " }
    static var preferences: StaticString { "Other choices: single topics, or a pause of 30 days" }
    static var forwarded: StaticString {
        """
        If this email was forwarded to you, these buttons stop mail to the original recipient, \
        not to you.
        """
    }
    static var done: StaticString { "You are unsubscribed" }
    static var doneOne: StaticString { "No more mail will be sent to you about " }
    static var doneBy: StaticString { " by " }
    static var doneAll: StaticString { "No more mail of this kind will be sent to you by " }
    static var doneRest: StaticString {
        "A message that is already on its way may still arrive. There is nothing else to do."
    }
    static var undoWhy: StaticString {
        "Pressed the wrong button? You have 15 minutes to undo this."
    }
    static var undo: StaticString { "Undo" }
    static var undone: StaticString { "Your opt-out has been undone" }
    static var undoneWhat: StaticString { "You may again receive mail from " }
    static var undoneStopped: StaticString {
        "Any other opt-out, pause or block still applies, so you may not get mail from "
    }
    static var tooLate: StaticString { "This can no longer be undone here" }
    static var tooLateWhy: StaticString {
        """
        You can undo an opt-out only on its confirmation page, and within 15 minutes. \
        Nothing has changed. To receive this mail again, sign up with the sender.
        """
    }
    static var broken: StaticString { "This link does not work" }
    static var brokenWhy: StaticString {
        """
        Part of it may have been lost when it was copied. Please open the link in the original \
        mail once more. Nothing has changed.
        """
    }
    static var askSender: StaticString {
        "If that does not help, reply to the email and ask the sender to unsubscribe you."
    }
    static var oneClick: StaticString { "You are unsubscribed.\n" }
    static var fullStop: StaticString { "." }
}
