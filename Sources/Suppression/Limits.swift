// Every bound of this module in one place: unit in the name, derivation beside it.

/// Bounds of the vocabulary itself; both disk and wire rely on them.
public enum Limits {
    /// Node runs that one record tells apart; a record with more becomes `Mark.overfull`.
    ///
    /// The runs of all nodes count: three that restart daily and each write it reach this in 3.7
    /// years. A run takes 184 bytes at most, so a record fits in one message with a full page.
    public static let markOriginsCount = 4_096
    /// Bytes of a change on disk or wire: the largest is a register whose value is a function's
    /// manifest (16 KiB); a consent's evidence and dots stay far below.
    public static let changeBytes = 65_536
    /// People whom one list suppresses: with times 24 KB, well below `changeBytes`; what one turn
    /// of an import reads twice over.
    public static let listPeopleCount = 1_024
    /// Replaced writes that an imported suppression lists, 24 bytes each. A full list may lack
    /// some, so this is also how many imports of one record at one node can be undone separately.
    static let replacedWritesCount: Int = 4
    /// Bytes of evidence that a consent may carry: a few short JSON fields.
    public static let evidenceBytes = 4_096
    /// Bytes of a sender's reference: any customer number, also a UUID with a prefix.
    public static let refBytes = 64
    /// Bytes of a campaign tag: as many as a reference has.
    public static let tagBytes: Int = 64
    /// Days for which counts are kept: a year, and a month to compare it with.
    public static let countDays: UInt16 = 400
    /// Bytes that encryption adds to a text: version, key id, nonce and tag.
    public static let sealingBytes: Int = 33
    /// Bytes of an encrypted reference, whose length is stored in one byte.
    public static let sealedRefBytes = 255
    /// Bytes of the domain of a domain rule, which is stored as a reference behind an `@`.
    public static let ruleDomainBytes: Int = sealedRefBytes - sealingBytes - 1
    /// Bytes of a stored address, whose length takes one byte in a link.
    public static let storedAddressBytes: Int = 255
    /// Bytes of feedback on an opt-out: a chosen reason and some sentences.
    public static let feedbackBytes: Int = 1_024
    /// References of `refBytes` in one write: with their keys 59 KB, below `changeBytes`.
    public static let refsCount = 448
    /// Dots that one consent may name: as many as one mark can hold.
    public static let consentDotsCount = markOriginsCount
    /// Write IDs in one request for a consent: 40 KB of a body's 64 KiB.
    public static let observedIDsCount: Int = 512
    /// Bytes of a register's name: "stream/" + two ids in hex + a human name of 64 bytes.
    public static let registerNameBytes = 256
    /// Writes that one merged mark may stand for in a page: 12 KB. A key with more is sent again.
    public static let mergedDotsCount = 512
    /// Seconds past its expiry during which a dot still suppresses, for clocks that disagree.
    public static let expirySlackSeconds: UInt64 = 60
    /// Seconds ahead that somebody may name as the end of a soft bounce or a pause: 5 years. Nobody
    /// asks for a longer pause, and a year with a wrong digit lies further off.
    public static let namedLifeSeconds: UInt64 = 5 * 31_557_600
    /// Intervals of one origin in a held set; more means a peer feeds us garbage, not gaps.
    public static let heldIntervalsCount = 65_536
    /// Milliseconds that an idempotency key is remembered: 24 hours (DESIGN 4).
    public static let requestMemoryMillis: UInt64 = 86_400_000
    /// Failures in a row that open a breaker: one is chance, three are a fault.
    public static let breakerRunCount = 3
    /// Failures in one window that open it, if they are also `breakerPercent` of the calls.
    public static let breakerFailuresCount = 5
    /// Percent of the calls of a window that may fail.
    public static let breakerPercent = 2
    /// Nanoseconds of one window.
    public static let breakerWindowNanos: UInt64 = 10_000_000_000
    /// Nanoseconds that a breaker stays open the first time.
    public static let breakerOpenNanos: UInt64 = 5_000_000_000
    /// Nanoseconds that it stays open at most: what a person takes to look.
    public static let breakerLongestNanos: UInt64 = 60_000_000_000
    /// Good calls after which a trial is over.
    public static let breakerTrialCount = 20
    /// Senders whose failures a version remembers apart, 100 bytes each; of more, those that failed
    /// longest ago are forgotten. 256 is a flood from many addresses, and everybody's breaker
    /// counts that.
    public static let breakerSendersCount = 256
    /// Places for senders that were answered well: 8 KiB for each version on each loop, and more
    /// than come back within a breaker's longest time.
    public static let breakerRegularsCount = 1_024
}
