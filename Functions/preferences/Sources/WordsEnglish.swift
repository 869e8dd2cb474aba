// The sentences of the pages: a line each, in the order of `Sentence` in Words.swift.

extension Words {
    static var english: StaticString {
        """
        Choose which mail you get
        This link is for mail from {1}.
        Send me these topics
        Save my choices
        Nothing has changed.
        This page shows at most 32 topics.
        Stopped
        This link cannot turn stopped topics back on.
        Sign up again
        This page cannot show your choices right now. What you have stopped stays stopped.
        You are already unsubscribed from all mail from {1}.
        {1} cannot deliver this mail to you at the moment.
        Mail is paused until {2}.
        End the pause now
        Take a break
        No mail from {1} about {2} for 30 days. It may resume after that.
        No mail from {1} for 30 days. It may resume after that.
        Pause for 30 days
        Stop everything
        Unsubscribe from all mail from {1}
        If this email was forwarded to you, these buttons stop mail to the original recipient, \
        not to you.
        Your choice is saved
        {1} will stop sending you mail about:
        {1} will not send you mail about {2} for 30 days.
        {1} will not send you mail for 30 days.
        {1} will stop sending you mail of this kind.
        A message that is already on its way may still arrive. There is nothing else to do.
        Pressed the wrong button? You have 15 minutes to undo this.
        Undo
        Your change has been undone
        As before, {1} may send you mail.
        Any other opt-out, pause or block still applies, so you may not get mail from {1}.
        This can no longer be undone here
        You can undo a change only on its confirmation page, and within 15 minutes. Nothing has \
        changed. To receive this mail again, sign up with the sender.
        This link does not work
        Please open the link in the original mail once more, or answer the mail and ask its \
        sender to stop writing to you.
        Back to the choices
        """
    }
}
