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
    /// Bytes of a character's name in HTML: `&#x1f600;` has nine.
    static let entityBytes = 10
    /// Prefixes of a subject, as in `Re: Fwd: AW:`: a long thread has some five.
    static let prefixesCount = 16
    /// Words from who is missing to "does not exist": Gmail's "account that you tried to reach".
    static let subjectWordsCount = 6
    /// Characters from the beginning of a link on: a token has up to 176, a mail program folds and
    /// codes them, and as many are looked at in a click.
    static let linkCharacters = 1_024
    /// Words of a line that says "unsubscribe": more of them may be about something else.
    static let stopLineCount = 12
    /// The same of a subject, which has no greeting and no thanks.
    static let stopSubjectCount = 5
    /// Lines in which a person may say so: a greeting, the wish, thanks and a name.
    static let stopLinesCount = 4
    /// Servers whose word on the author is kept: each on the way may have said one.
    static let vouchersCount = 8
    /// Bytes of what a bounce says that are judged: four pages.
    static let bounceBytes = 16_384
    /// Addresses that a bounce may be about: beside the person it names sender and postmaster.
    static let bouncedCount = 8
    /// Bytes of an address, as Address has it.
    static let addressBytes = 254
}
