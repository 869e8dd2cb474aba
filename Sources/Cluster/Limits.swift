// Every bound of the machines in one place: unit in the name, derivation beside it.

import Suppression

/// Bounds of the machines.
public enum Limits {
    /// Writes that may wait for their acknowledgment at once on one node. 64 connections of 64
    /// mailbox-provider backends fit; at 30,000 acknowledgments a second it is 0.3 s of work, well
    /// inside the deadline, so a fuller gate could only answer too late.
    public static let waitingWritesCount = 8_192
    /// Changes that one write may stage: a run of pipelined RESP `SADD` shares one ticket, and the
    /// server ends a run at 1,024 words. Functions and undo tokens are bounded to 8 far below.
    public static let changesPerWriteCount = 1_024
    /// Deletions of one item beyond which a repeated deletion adds no setting: a script may repeat
    /// one for ever, and people retry a few times.
    public static let deletionsCount: Int = 16
    /// Changes handed to the log and not yet known to be committed.
    public static let pendingChangesCount = 16_384
    /// Voter slots; DESIGN 2 allows 1, 3 or 5.
    public static let votersCount = 5
    /// Slots of a joint generation: both parties, where they share none.
    public static let jointSlotsCount = 2 * votersCount
    /// Voters that a set may have (DESIGN 2).
    public static let voterCounts = [1, 3, 5]
    /// Generations that nobody signs end below this: a change a second for a century, and whoever
    /// signs one can go above it.
    public static let unsignedGenerationsEnd: UInt64 = 1 << 32
    /// Admin keys that a roster names, and retired ones that it remembers: 34 bytes each.
    public static let rosterKeysCount = 128
    /// Settings that a node reviews after a retirement, or hashes for repair, in one turn: 5 ms.
    static let reviewedSettingsCount: Int = 512
    /// Bytes of a setting's name: on a disk 68 more stand before it (Filing.swift).
    public static let settingNameBytes = Suppression.Limits.registerNameBytes - 68
    /// Bytes of a setting's value: with name and signature it fits a change on any disk.
    public static let settingBytes = Suppression.Limits.changeBytes - 1_024
    /// Milliseconds since 1970 in the register of a key end below this, the year 4199.
    public static let keyMillisEnd: UInt64 = 1 << 46
    /// Bytes of a charter: the register of ten voters with names and zones of 64 bytes.
    public static let charterBytes = 2_048
    /// Bytes of a mail domain or of the base URL of links, which has at most 300.
    static let domainBytes = 512
    /// Rounds of ballots end below this.
    public static let roundsEnd: UInt64 = 1 << 48
    /// Rounds that a ballot may lie above the highest that was seen: a week of two proposers that
    /// outbid each other without pause. More is no attempt, and would leave no room for the next.
    public static let roundsJump: UInt64 = 1 << 20
    /// Nanoseconds that a proposal of voters may take: a few attempts, each a round trip with two
    /// commits, and a person waits for it.
    public static let proposalNanos: UInt64 = 6_000_000_000
    /// Nanoseconds before an attempt is repeated under a higher ballot; up to twice as long by
    /// chance, so that two proposers part.
    public static let proposalRepeatNanos: UInt64 = 700_000_000
    /// Nanoseconds for which a peer may speak under an earlier generation before its register is
    /// said again, and between two words of such a peer: pushes, held sets and pulls take a second.
    public static let laggardPatienceNanos: UInt64 = 2_000_000_000
    /// Nanoseconds by which each slot waits longer than the one before it, before it proposes by
    /// itself what any of them could.
    public static let proposalTurnNanos: UInt64 = 600_000_000
    /// Nanoseconds for which a voter in the dark waits for links to all others before it asks to be
    /// bound anew: a dial a second, and what they hold.
    public static let darkPatienceNanos: UInt64 = 5_000_000_000
    /// Milliseconds by which a clock may be set back without a doubt.
    package static let clockSlackMillis: UInt64 = 10_000
    /// Nanoseconds between two words of a voter that it is in the dark.
    public static let darkWordNanos: UInt64 = 1_000_000_000
    /// Nodes whose latest writes a testimony names: 36 bytes each, and more than ever write.
    public static let testimonyNodesCount = 256
    /// Accusations that wait for a lease at once; one that is upheld is enough.
    public static let accusationsCount = 64
    /// Nanoseconds that a machine may lose without ending its life: more than a migration takes.
    public static let lostClockNanos: UInt64 = 10_000_000_000
    /// Votes that wait for the log: every node may try, and a commit takes a millisecond.
    public static let owedVotesCount = 64
    /// Nanoseconds that an acknowledgment may take before the policy decides (DESIGN 5).
    public static let acknowledgeDeadlineNanos: UInt64 = 2_000_000_000
    /// Nanoseconds for writes and connections to finish after SIGTERM; with the checkpoint it must
    /// stay below the 10 s of DESIGN 10.1.
    public static let stopNanos: UInt64 = 3_000_000_000
    /// The age in nanoseconds up to which a lease keeps a node in contact: 16 renewals, and less
    /// than the shortest staleness bound.
    public static let contactNanos: UInt64 = 4_000_000_000
    /// Nanoseconds that an export waits for a newer lease: twelve rounds of confirmations.
    public static let leaseWaitNanos: UInt64 = 3_000_000_000
    /// Idempotency keys kept in memory until the checkpoint has them on disk; each costs 64 bytes.
    /// Recipients' opt-outs may add as many again.
    public static let rememberedRequestsCount = 65_536
    /// Keys of own writes that the log refused, remembered for a life: 4 MB. At 1,000 writes a
    /// second that is a minute of a full disk, and the node loop's callers leave sooner.
    public static let forgoneKeysCount = 65_536
    /// Bytes of a sealed secret for functions: 8 KiB, four certificates, and what sealing adds.
    public static let sealedSettingBytes = 8_192 + 64
    /// Bytes of the look of a tenant's pages: a logo of 10 KiB, and words in a few languages.
    public static let pagesSettingBytes = 24_576
    /// Bytes of a human name of a tenant, stream, topic or key.
    public static let nameBytes = 64
}
