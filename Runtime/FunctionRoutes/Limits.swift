// Bounds of requests to functions: unit in the name, derivation beside it.

enum Limits {
    /// Spellings of one address of a function's effect: 128 people with as many fill half a write.
    static let spellingsCount = 4
    /// Bytes of a body that carries its own signature and so is read before anybody is known: one
    /// message of Amazon SNS, 256 KiB, with as much for quotes and line ends.
    static let signedMessageBytes = 524_288
    /// Bytes at the start of a webhook body in which the provider is recognized: Brevo's first
    /// event, with a long subject and tags.
    static let providerSearchBytes: Int = 4_096
    /// How many times a function's `request_bytes` a batch of Mandrill may have: for `webhook` that
    /// is 16 MiB: 1,000 events of 16 KiB, each with about 30 opens and clicks of its message.
    static let mandrillPartsCount: Int = 4
    /// Seconds for which a signature over a time counts: Mailgun repeats a report for 8 hours.
    static let signatureSeconds: UInt64 = 86_400
    /// Bytes of memory of one staged write until its answer: its effect, drafts and queue entries.
    static let stagedWriteBytes: Int = 2_048
}
