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
    /// With one more, the tenants that keep most are told to forget theirs.
    static let trackedKeysCount = 524_288
    /// Bytes of the longest of them: names of a stream and a topic, and an address of 254 bytes.
    ///
    /// What is longer clients are told not to keep.
    static let trackedKeyBytes = 400
    /// Links of a batch made in one turn: about 1 ms.
    static let linksPerTurnCount = 128
    /// Bytes of a usual result with all headers; the most that a response reserves for each.
    static let resultBytes: Int = 1_536
    /// Bytes of a verdict and its result without links, in a buffer that doubles as it fills.
    static let plainResultBytes: Int = 256
    /// Addresses of a piece, however slow the tenant's rule is: each call has a fixed cost.
    static let smallestPieceCount: Int = 8
    /// Addresses of a piece for rules that have not been timed yet: one pipelined run over RESP.
    static let firstPieceCount: Int = 64
    /// Addresses of a piece for the fastest rules: as many as one call takes.
    static let largestPieceCount: Int = 512
    /// Bytes of a function's window that path, query and body do not get: the header, the fields
    /// around them and two header values of 256 bytes.
    static let directOverheadBytes = 1_024
    /// Bytes of the calls that wait for shadows on one worker thread; a tenant gets half.
    static let comparisonsBytes: Int = 32 << 20
    /// Bytes that a waiting call takes beside its bodies, so that at most 16,384 calls wait.
    static let comparisonOverheadBytes: Int = 2_048
    /// Bytes that a waiting call takes for each message or suppression, with a usual address.
    static let comparedItemBytes: Int = 192
    /// Nanoseconds of one slice of shadows, and one call on top; requests wait for that long.
    static let comparisonsNanos: UInt64 = 5_000_000
    /// Suppressions that a finding lists for one fixture, so that it stays a line or two.
    static let shownSuppressionsCount: Int = 5
    /// Long answers at once on one loop, 32 of them one tenant's at most: a batch holds 4 MiB, so
    /// 256 MiB at the very most.
    static let jobsCount = 64
}
