// Every bound of this module in one place: unit in the name, derivation beside it.

enum Limits {
    /// Parts of a mail that are looked at: a report has three, a newsletter that is quoted some
    /// ten.
    static let partsCount = 64
    /// Bytes of one text or field that are looked at: what a person or a server says of an address
    /// stands at the beginning, and Postfix quotes 50,000 bytes of a message behind it.
    static let textBytes = 65_536
    /// Fields of one header: large providers write some sixty.
    static let fieldsCount = 512
    /// Links that a mail may name: its own, and those of a mail that it quotes.
    static let linksCount = 16
    /// Characters of a sealed mailbox, as Token writes it.
    static let mailboxCharacters = 62
    /// Characters of a return path with a label.
    static let labelledPathCharacters: Int = 64
    /// Bytes of a character's name in HTML: `&#x1f600;` has nine.
    static let entityBytes = 10
    /// Prefixes of a subject, as in `Re: Fwd: AW:`: a long thread has some five.
    static let prefixesCount = 16
    /// Bytes at the beginning of a subject that can mark an automatic reply.
    static let subjectBytes = 128
    /// Characters from the beginning of a link on: a token has up to 522, a mail program folds and
    /// codes them, and as many are looked at in a click.
    static let linkCharacters = 1_024
    /// Bytes of a line that are searched for a request: a paragraph of some hundred words.
    static let stopLineBytes = 1_024
    /// Bytes from which a line is taken to be wrapped: mail programs wrap at 72 to 78 columns.
    static let wrappedLineBytes = 60
    /// Words after a request in which a negation applies to it, as in 配信停止はしないで.
    static let negationGapCount = 5
    /// Words of a sentence that says "unsubscribe": a longer one may be about something else.
    static let stopSentenceCount = 20
    /// The same of a subject, which has no greeting and no thanks.
    static let stopSubjectCount = 5
    /// Lines in which a person may say so: a greeting, the wish, thanks and a name.
    static let stopLinesCount = 4
    /// Servers whose word on the author is kept: each on the way may have said one.
    static let vouchersCount = 8
    /// Bytes of what a bounce says that are judged: four pages.
    static let bounceBytes = 16_384
    /// Lines of a quoted SMTP reply that are read: Gmail's take four.
    static let replyLinesCount = 4
    /// Addresses that a bounce may be about: beside the person it names sender and postmaster.
    static let bouncedCount = 8
    /// Bytes of an address, as Address has it.
    static let addressBytes = 254
}
