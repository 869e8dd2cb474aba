// Bounds of inbound mail: unit in the name, derivation beside it.

enum Limits {
    /// Mails that wait for the process that reads them, of 256 KiB at most: a second of it.
    static let mailOrdersCount = 512
    /// Nanoseconds that one mail may take to read: a thousand times what the largest does.
    static let mailReadNanos: UInt64 = 5_000_000_000
    /// Mails whose failure in the parser is remembered until the mail server delivers them again.
    static let failedMailsCount = 4_096
    /// Messages in the review folder: 2 GiB at most, so that strangers cannot fill the disk.
    static let reviewMailsCount = 8_192
    /// Nanoseconds, twice a second, in which their authors are looked up: 0.2 % of one thread.
    static let reviewSliceNanos: UInt64 = 1_000_000
    /// Mails that one process reads: what the library may forget to free stays small.
    static let mailsPerChildCount = 10_000
    /// Bytes between a node and that process: a mail as the listener keeps it, and its envelope.
    static let mailFrameBytes = 262_144 + 64
    /// Nanoseconds after which a mail is put off: the queue and its write; Postfix waits for ten
    /// minutes.
    static let mailAnswerNanos: UInt64 = 60_000_000_000
    /// Tenants that are tried for an unknown link key whose ID has no hint: 0.25 ms each.
    static let mailTenantsCount = 64
}
