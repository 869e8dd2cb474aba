// Bounds of checks, links and functions: unit in the name, derivation beside it.

enum Limits {
    /// Milliseconds after which a sender asks again about a message that a `check` has not answered
    /// for: the longest time for which a breaker stays open.
    static let checkRetryMillis: UInt64 = 60_000
    /// Nanoseconds that a caller's consecutive failed checks may take before they count toward its
    /// breaker: 25 timeouts at the default deadline.
    static let ruleWastedNanos: UInt64 = 250_000_000
    /// Callers whose failed checks a worker thread remembers, at about 100 bytes each.
    static let ruleBreakersCount: Int = 4_096
    /// Answers that clients of one loop keep and hear of: 100 MB, as each key has an address in it.
    ///
    /// With one more all are told to forget theirs.
    static let trackedKeysCount = 524_288
    /// Bytes of the longest of them: names of a stream and a topic, and an address of 254 bytes.
    ///
    /// What is longer clients are told not to keep.
    static let trackedKeyBytes = 400
    /// Links of a batch made in one turn: about 1 ms.
    static let linksPerTurnCount = 128
    /// Bytes of a usual result with all headers; the most that a response reserves for each.
    static let resultBytes: Int = 1_536
    /// Addresses of a piece, however slow the tenant's rule is: each call has a fixed cost.
    static let smallestPieceCount: Int = 8
    /// Addresses of a piece for rules that have not been timed yet: one pipelined run over RESP.
    static let firstPieceCount: Int = 64
    /// Addresses of a piece for the fastest rules: as many as one call takes.
    static let largestPieceCount: Int = 512
    /// Bytes of a function's window that path, query and body do not get: the header, the fields
    /// around them and two header values of 256 bytes.
    static let directOverheadBytes = 1_024
    /// Answers of one turn that are compared with a shadow's; those on top are not.
    ///
    /// With requests and answers of a window each, 32 KiB, they hold 8 MiB, and at 20 us a call
    /// 5 ms.
    static let comparisonsCount = 256
    /// Nanoseconds of a turn for shadows, and the deadline of one call on top: with 64 connections
    /// and a shadow just under the longest deadline it would be 3 s.
    static let comparisonsNanos: UInt64 = 5_000_000
    /// Long answers at once on one loop, 32 of them one tenant's at most: a batch holds 4 MiB, so
    /// 256 MiB at the very most.
    static let jobsCount = 64
}
