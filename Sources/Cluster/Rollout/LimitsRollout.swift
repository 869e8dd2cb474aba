// Bounds of what a node keeps and says about function versions.

extension Limits {
    /// Functions that a cluster has beside those of every node; a notice of another is not
    /// believed.
    public static let deployedFunctionsCount = 16
    /// Names that functions of a cluster have ever had: each keeps a small register for ever.
    public static let functionNamesCount = 256
    /// Functions that belong to tenants: a rule and both pages for each of 100, and some more.
    public static let ownedFunctionsCount: Int = 320
    /// Functions of one tenant, so that its keys cannot take the room of many others.
    public static let tenantFunctionsCount: Int = 8
    /// Names that one tenant's functions have ever had.
    public static let tenantFunctionNamesCount: Int = 64
    /// Functions that one key may deploy: all that there may be.
    public static let deployRightFunctionsCount = deployedFunctionsCount + 2
    /// Bytes of the register of such a key: its names, and 400 for keys, ids and signature.
    static let grantBytes = 400 + (deployRightFunctionsCount + 2) * (nameBytes + 2)
    /// Artifacts of one function that a node keeps: the newest, what serves, what served before.
    public static let versionsCount = 3
    /// Versions that a register remembers behind the one that served before: as many rollbacks in a
    /// row as somebody in trouble tries. All but the first are kept only while they are new.
    public static let olderVersionsCount = 4
    /// Artifacts in all: those of each function, and as many of the two that every node has; twice,
    /// since what registers name is kept whatever its age.
    static let sharedArtifactsCount: Int = 2 * versionsCount * (deployedFunctionsCount + 2)
    /// The same with tenants' functions; at 421 bytes for a notice, all fit into one frame.
    public static let artifactsCount: Int =
        sharedArtifactsCount + 2 * versionsCount * ownedFunctionsCount
    /// Bytes of an artifact without tables, as FunctionHost has it: 256 KiB and half as much again.
    public static let artifactBytes: UInt32 = 393_216
    /// Bytes of one version's lookup tables, as FunctionHost has it, and of one tenant's.
    public static let tablesBytes: UInt32 = 24 << 20
    /// Bytes of an artifact with its tables.
    public static let artifactFileBytes: UInt32 = artifactBytes + tablesBytes
    /// Bytes of the tables of all shared functions, and again of all tenants' functions: twelve
    /// lists of 500,000 addresses. A node usually keeps three versions of each in memory.
    package static let clusterTablesBytes: Int = 64 << 20
    /// Bytes of an artifact in one message: a sixteenth of a frame, so that writes pass between.
    public static let pieceBytes: UInt32 = 65_536
    /// Bytes of the reason for which a version cannot serve.
    public static let failureWordsBytes = 300
    /// The least nanoseconds to wait for a piece before another peer is asked.
    public static let pieceDeadlineNanos: UInt64 = 2_000_000_000
    /// A piece may take so many times as long as the one before it.
    static let pieceWaitFactor: UInt64 = 3
    /// The most nanoseconds to wait for a piece: 64 KiB at 26 kbit/s.
    static let longestPieceWaitNanos: UInt64 = 20_000_000_000
    /// Interrupted fetches whose bytes a node keeps in memory: at most 100 MB.
    static let pausedFetchesCount: Int = 4
    /// Nanoseconds for which it keeps them without a peer to ask.
    static let pausedFetchNanos: UInt64 = 600_000_000_000
    /// Nanoseconds after which peers that sent nothing, or something else, are asked again.
    public static let forgiveNanos: UInt64 = 5_000_000_000
    /// Nanoseconds after which a node tries again to prepare what registers name: a compilation
    /// takes up to a second of a core, and until one succeeds the function may be missing there.
    public static let retryNanos: UInt64 = 30_000_000_000
    /// Nanoseconds in which a majority of voters must say that they would run a version: a round
    /// trip; a person waits for it.
    public static let pollNanos: UInt64 = 2_000_000_000
    /// Activations that wait for their votes at once.
    public static let pollsCount = 16
    /// Nanoseconds for which a voter gives its vote on a function to one asker alone: the poll, and
    /// as much again for the register to become durable (`acknowledgeDeadlineNanos`).
    public static let promiseNanos: UInt64 = 2 * pollNanos
    /// Votes that a register keeps: of a joint set of voters, five and five.
    public static let faultVotesCount = 10
    /// Versions that a node reports on: what serves and what is tried, of each function.
    static let sharedTrialReportsCount: Int = 2 * (deployedFunctionsCount + 2)
    /// The same with tenants' functions.
    public static let trialReportsCount: Int = sharedTrialReportsCount + 2 * ownedFunctionsCount
    /// Nanoseconds between two reports that say nothing but larger numbers.
    public static let reportNanos: UInt64 = 1_000_000_000
    /// Nanoseconds for which a version that began to serve can be taken back by votes: bad versions
    /// show themselves in minutes; what has served for longer is an operator's to judge.
    public static let freshNanos: UInt64 = 600_000_000_000
    /// Nanoseconds by which each further voter waits before it writes what the first should have:
    /// half an acknowledgment's deadline.
    public static let revertTurnNanos: UInt64 = 1_000_000_000
}
