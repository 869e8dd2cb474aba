// Bounds of the worker threads: unit in the name, derivation beside it.

import Cluster

enum Limits {
    /// The file of an ACME challenge, which has 87 bytes.
    static let challengeBytes: Int = 4_096
    /// Nanoseconds for which an undo offers a part again: a checkpoint makes room within seconds.
    static let undoPatienceNanos: UInt64 = 30_000_000_000
    /// Answers that follow the feed on one loop; each costs its place and what its client has not
    /// read, at most 256 KiB.
    static let followersCount = 256
    /// Lines of one answer, and then the reader asks again: 3 MB.
    static let feedLinesCount = 10_000
    /// Entries of one reply over RESP: 300 KB.
    static let feedEntriesCount = 1_000
    /// Marks told in one turn, all readers together: about 1 ms.
    static let feedTurnCount = 512
    /// Steps for one command of RESP in a turn: to its place, then through what is not told.
    static let feedStepsCount = 8
    /// Seconds that an answer may stay for more: proxies cut what is silent for longer.
    static let feedWaitSeconds: UInt64 = 300
    /// Nanoseconds between two words to somebody who takes events that nothing has changed.
    static let feedFreshNanos: UInt64 = 1_000_000_000
    /// Nanoseconds between two looks at readers who were told everything: how late an answer ends.
    static let feedLookNanos: UInt64 = 50_000_000
    /// Nanoseconds for a reader to get its place: ten rounds of questions to the voters.
    static let feedArrivalNanos: UInt64 = 5_000_000_000
    /// Nanoseconds without a reader after which a loop hears no more news.
    static let feedIdleNanos: UInt64 = 60_000_000_000
    /// Messages that wait for a serving loop: twice the writes that may wait for an acknowledgment,
    /// because each brings a change and an answer; 16,384 of 200 bytes are 3 MiB.
    static let loopMailboxCount = 2 * Cluster.Limits.waitingWritesCount
    /// Milliseconds after which a sender asks again about a message that a `check` has not answered
    /// for: the longest time for which a breaker stays open.
    static let checkRetryMillis: UInt64 = 60_000
    /// Nanoseconds that a caller's consecutive failed checks may take before they count toward its
    /// breaker: 25 timeouts at the default deadline.
    static let ruleWastedNanos: UInt64 = 250_000_000
    /// Callers whose failed checks a worker thread remembers, at about 100 bytes each.
    static let ruleBreakersCount: Int = 4_096
    /// Bytes behind a cursor that are looked at: a dot, and 60 bytes as hexadecimal digits.
    static let cursorSealBytes = 121
    /// Spellings of one address of a function's effect: 128 people with as many fill half a write.
    static let spellingsCount = 4
    /// Bytes of the stack of a serving loop's thread.
    static let threadStackBytes = 4 * 1_048_576
    /// Mails that wait for the process that reads them, of 256 KiB at most: half a second of it.
    static let mailOrdersCount = 256
    /// Nanoseconds that one mail may take to read: a thousand times what the largest does.
    static let mailReadNanos: UInt64 = 5_000_000_000
    /// Mails whose failure in the parser is remembered until the mail server delivers them again.
    static let failedMailsCount = 4_096
    /// Messages in the review folder: 1 GiB at most, so that strangers cannot fill the disk.
    static let reviewMailsCount = 4_096
    /// Mails that one process reads: what the library may forget to free stays small.
    static let mailsPerChildCount = 10_000
    /// Bytes between a node and that process: a mail as the listener keeps it, and its envelope.
    static let mailFrameBytes = 262_144 + 64
    /// Nanoseconds after which a mail is put off: the queue and its write; Postfix waits for ten
    /// minutes.
    static let mailAnswerNanos: UInt64 = 60_000_000_000
    /// Age of a lease with which a seal is called none of ours: twelve renewals, and a newer key
    /// has hardly been to a recipient and back.
    static let mailProofNanos: UInt64 = 3_000_000_000
    /// Tenants that a mailbox is tried with whose key no register names.
    static let mailTenantsCount = 64
    /// Answers that clients of one loop keep and hear of: 100 MB, as each key has an address in it.
    ///
    /// With one more all are told to forget theirs.
    static let trackedKeysCount = 524_288
    /// Bytes of the longest of them: names of a stream and a topic, and an address of 254 bytes.
    ///
    /// What is longer clients are told not to keep.
    static let trackedKeyBytes = 400
    /// Rows in one part of an import: one record of the log, 8 KB, and 0.1 ms of the node loop.
    static let importPartCount = 512
    /// Rejected rows that an answer lists, 100 bytes each; `invalid` counts all of them.
    static let importRejectedCount = 10_000
    /// Milliseconds between offers of a part that the node loop was too busy for.
    static let importRetryMillis: UInt64 = 20
    /// Nanoseconds without an acknowledged part after which an import is given up: a run of the
    /// checkpointer among 10 M marks takes seconds, a stalled disk tens of them.
    static let importSilenceNanos: UInt64 = 60_000_000_000
    /// API keys that a loop recognises without hashing them: senders beside one node are few.
    static let recognisedKeysCount = 8
    /// Links of a batch made in one turn: about 1 ms.
    static let linksPerTurnCount = 128
    /// Marks of an export read in one turn: about 0.5 ms, and 64 KiB of answer.
    static let exportPerTurnCount = 256
    /// Records that one page of recipients scans, in about 400 turns.
    static let recipientsScanCount: Int = 100_000
    /// Records after which such a page ends: about 600 KB of JSON.
    static let recipientsRowsCount: Int = 4_000
    /// Records that one request for opt-out totals reads: 1,024 turns, well within a client's 10 s.
    static let totalsPageCount: Int = 262_144
    /// Milliseconds between looks of a cache node's loop for late answers: less than half of what
    /// it waits before it asks the other holder.
    static let cacheTickMillis: UInt64 = 20
    /// Bytes of a body at /u/: providers send 26 to 300; a valid token is never answered 413, so
    /// there is room for whatever a proxy adds.
    static let optOutBodyBytes = 65_536
    /// Suppressions that the version of a recipient's preferences names: 45 KB of a PUT's 64 KiB.
    static let versionSuppressionsCount: Int = 1_024
    /// Suppressions that a manage link names: 44 characters each keep a URL below 2,600.
    ///
    /// With more it names records instead: at most 3 reasons in 34 scopes, 23 characters each.
    static let manageLinkSuppressionsCount: Int = 48
    /// Milliseconds for which a manage link works: 24 hours.
    static let manageLinkMillis: UInt64 = 86_400_000
    /// Drafts in one write of a change of preferences: with their evidence, at most 512 KiB.
    static let preferenceDraftsCount: Int = 128
    /// Bytes of a function's window that path, query and body do not get: the header, the fields
    /// around them and two header values of 256 bytes.
    static let directOverheadBytes = 1_024
    /// Bytes of a body that carries its own signature and so is read before anybody is known: one
    /// message of Amazon SNS, 256 KiB, with as much for quotes and line ends.
    static let signedMessageBytes = 524_288
    /// Bytes at the start of a webhook body in which the provider is recognized: Brevo's first
    /// event, with a long subject and tags.
    static let providerSearchBytes: Int = 4_096
    /// How many times a function's `request_bytes` a batch of Mandrill may have: for `webhook` that
    /// is 16 MiB: 1,000 events of 16 KiB, each with about 30 opens and clicks of its message.
    static let mandrillPartsCount: Int = 4
    /// Tenants whose secrets are held against one signature: a P-256 key takes 0.1 ms each.
    static let vouchingTenantsCount = 8
    /// Seconds for which a signature over a time counts: Mailgun repeats a report for 8 hours.
    static let signatureSeconds: UInt64 = 86_400
    /// Writes of one request to a function on their way at once: a tenth of a gate.
    static let stagedWritesCount = 512
    /// Answers of one turn that are compared with a shadow's; those on top are not.
    ///
    /// With requests and answers of a window each, 32 KiB, they hold 8 MiB, and at 20 us a call
    /// 5 ms.
    static let comparisonsCount = 256
    /// Nanoseconds of a turn for shadows, and the deadline of one call on top: with 64 connections
    /// and a shadow just under the longest deadline it would be 3 s.
    static let comparisonsNanos: UInt64 = 5_000_000
    /// Milliseconds between looks for callers that the node loop never answered: an eighth of what
    /// they have waited by then.
    static let overdueSweepMillis: UInt64 = 500
    /// Imports at once on one loop; one tenant has 16 of them at most, and fewer beside others.
    ///
    /// Each holds a window of its connection and `importPartsCount` parts of 8 KB at most: 4 MiB in
    /// all.
    static let importsCount = 32
    /// Parts of one tenant's imports on their way, all together.
    ///
    /// Four commits are filled while four are written. Each import has one at the least.
    static let importPartsCount = 8
    /// Rows that one turn of a loop reads, all imports together: about 0.5 ms, which is what a
    /// check of another client may have to wait for.
    static let importRowsPerTurnCount = 512
    /// Long answers at once on one loop, 32 of them one tenant's at most: a batch holds 4 MiB, so
    /// 256 MiB at the very most.
    static let jobsCount = 64
}
