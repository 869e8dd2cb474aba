// Bounds of the admin routes: unit in the name, derivation beside it.

package enum Limits {
    /// Tenants that are not deleted: every node verifies and opens all settings when it starts.
    static let tenantsCount: Int = 20_000
    /// Days after a tenant's deletion in which a purge needs `now`: links in sent mail must work
    /// for 60 days under Canada's CASL, and for 30 under CAN-SPAM.
    static let purgeDelayDays: UInt64 = 60
    /// Random bits at the end of a deletion's ID; the 44 bits before them are its time in ms.
    static let deletionRandomBits: UInt64 = 20
    /// Seconds that a log-in of the console counts: a working day.
    static let sessionSeconds: UInt64 = 28_800
    /// Nanoseconds between two words of a node that it is held or in doubt, and three times as long
    /// one of them counts.
    package static let doubtWordNanos: UInt64 = 1_000_000_000
    /// API keys kept for whoever asks again after a 503: somebody makes one, or a script some.
    static let unsaidKeysCount = 64
    /// Milliseconds by which the expiry of such a repeat may differ: `90d` is a new time each run.
    static let repeatedExpiryMillis: UInt64 = 600_000
    /// Minutes of traffic that a node keeps for its console: a day, 400 KB.
    static let trafficMinutesCount = 1_440
    /// Milliseconds without rows after which the console takes the next ones for another list.
    static let importPauseMillis: UInt64 = 60_000
    /// Rows of the history that the node loop reads for one page of facts or acts: about 2 ms.
    static let historyPageCount = 512
    /// Bytes of the place where such a page ends: a table and a key of 57.
    static let historyPlaceBytes = 64
    /// Bytes of a secret for functions: four certificates of Amazon's, 2 KB each.
    static let secretBytes = 8_192
    /// Paths below which functions may have their own: one for each function, and as many again.
    static let prefixesCount = 32
    /// Nanoseconds between two readings of cluster.key: a person copies it, and types on.
    package static let keyFileNanos: UInt64 = 500_000_000
    /// Nanoseconds that a change waits for a new lease, or for nodes to read their key file:
    /// a few readings, and with the write's own 2 s below a client's deadline.
    static let leaseWaitNanos: UInt64 = 2_500_000_000
    /// Milliseconds after which a request is abandoned if its client has closed the connection: a
    /// client that closes only its sending side gets a response well before.
    package static let abandonedMillis: UInt32 = 1_000
    /// Nanoseconds that a read of the audit log waits for a checkpoint; below a client's deadline.
    static let auditReadNanos: UInt64 = 4_000_000_000
    /// Changes that may wait at once; people make few, but scripts add existing topics again,
    /// many at a time, and one key or tenant gets half.
    static let waitingChangesCount = 512
    /// Registers that one request signs: 20 ms of the node loop, and one message to each peer.
    static let signedAtOnceCount = 256
    /// Link secrets in a cluster's life: a link of an unknown key is tried with each, 30 us a time.
    static let linkSecretsCount = 64
    /// Uploads in pieces at once, each up to 24 MiB; the operator has half as many on top.
    static let uploadsCount: Int = 8
    /// Nanoseconds without a piece after which an upload is dropped: three timeouts of a client.
    static let uploadIdleNanos: UInt64 = 30_000_000_000
    /// The age at which the report about a watched canary is missing: six rounds of reports.
    static let staleReportNanos: UInt64 = 3_000_000_000
    /// Receipt keys in a cluster's life: one a month for 20 years; `quell verify` tries each.
    static let receiptKeysCount = 256
    /// Milliseconds before an API key's expiry from which `quell doctor` warns: two weeks.
    package static let expiryWarningMillis: UInt64 = 14 * 86_400_000
}
