// The bounds of the milter protocol and of the messages that it carries.

enum Limits {
    /// One packet: a body chunk has 64 KiB, and Postfix cuts a header at 100 KiB by default.
    static let packetBytes: Int = 1 << 20
    /// A body chunk that we send; mail servers accept no larger one.
    static let chunkBytes: Int = 65_535
    /// Header and body of one message: the 40 MiB that Deploy/postfix accepts, with room for added
    /// headers, and less than the 64 MiB that one listener of a worker thread may hold.
    static let messageBytes: Int = 48 << 20
    /// From a denial at delivery until Postfix asks why it aborted, which is its next step.
    ///
    /// A later question may be about another copy; a missed denial only costs another attempt.
    static let denialMilliseconds: UInt64 = 2_000
    /// Header fields of a message or of one MIME part; bulk mail has about thirty.
    static let fieldsCount: Int = 1_000
    /// MIME parts of a message; a newsletter with inline images has a few dozen.
    static let partsCount: Int = 1_000
    /// Multiparts within each other; mixed, related and alternative make three.
    static let nestingCount: Int = 10
    /// Placeholders in one message; each grows to a link of up to 400 characters.
    static let placeholdersCount: Int = 100
    /// Decoded text that a message keeps while it is checked; more is decoded a second time.
    static let keptTextBytes: Int = 1 << 20
    /// A line of mail without its CRLF (RFC 5322, 2.1.1); Postfix breaks longer ones after signing.
    static let lineBytes: Int = 998
    /// A line of base64 or quoted-printable (RFC 2045, 6.7 and 6.8).
    static let encodedLineBytes: Int = 76
    /// The text of an SMTP reply, which has 512 bytes in all (RFC 5321, 4.5.3.1.5).
    static let replyBytes: Int = 400
    /// Rules of one node; they are tried in order for each message.
    static let rulesCount: Int = 1_000
}
