// Replaces general sentences of a page by ones that fit its stream.
//
// The node does this and not the page's function, because only the node knows whether a tenant has
// its own words for the general sentence. Those words stay.

/// A sentence of the built-in pages, and the sentence that replaces it.
struct PageWording {
    let general: [UInt8]
    let specific: [UInt8]

    private init(_ general: String, _ specific: String) {
        self.general = Array(general.utf8)
        self.specific = Array(specific.utf8)
    }

    /// The only name that a replaced sentence may have as its `{list}`.
    static let marketing: [UInt8] = Array("marketing".utf8)

    /// For a stream of that name, which is a kind of mail and not its subject.
    static let marketingMail: [PageWording] = [
        PageWording(
            "This link is for mail from {sender} about {list}.",
            "This link is for marketing mail from {sender}."
        ),
        PageWording("Unsubscribe from {list}", "Unsubscribe from marketing mail"),
        PageWording(
            "No more mail will be sent to you about {list} by {sender}.",
            "{sender} will stop sending you marketing mail."
        ),
        PageWording(
            "You are already unsubscribed from {list}.",
            "You are already unsubscribed from marketing mail."
        ),
        PageWording(
            "No mail from {sender} about {list} for 30 days. It may resume after that.",
            "No marketing mail from {sender} for 30 days. It may resume after that."
        ),
        PageWording(
            "{sender} will not send you mail about {list} for 30 days.",
            "{sender} will not send you marketing mail for 30 days."
        ),
    ]

    /// That stream's own checkbox, which a manage link shows in place of topics.
    static let marketingCheckbox: PageWording = PageWording("{list}", "Marketing mail")

    static let withoutTopics: [PageWording] = [
        PageWording(otherChoices, "Take a break of 30 days instead"),
        PageWording("Send me these topics", "Send me this mail"),
        PageWording(
            "This link cannot turn stopped topics back on.",
            "This link cannot turn stopped mail back on."
        ),
    ]

    /// For the result of an opt-out from all mail.
    static let allMail: [PageWording] = [
        "No more mail of this kind will be sent to you by {sender}.",
        "{sender} will stop sending you mail of this kind.",
    ].map { PageWording($0, PageSentences.allStopped) }

    static let withoutPause: PageWording = PageWording(otherChoices, "Choose which mail you get")

    private static let otherChoices: String = "Other choices: single topics, or a pause of 30 days"
}
