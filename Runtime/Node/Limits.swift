// Every bound of the shell: unit in the name, derivation beside it.

import Cluster
import FunctionKit
import Storage
import Suppression

/// Bounds of the shell.
enum Limits {
    /// Between two looks for SIGHUP and for changed certificates; two looks load a renewal.
    static let reloadPollSeconds: Double = 0.25
    /// Messages that wait for the node loop: every serving loop may fill the gate at once.
    static let nodeMailboxCount = 4 * Cluster.Limits.waitingWritesCount
    /// Reports of the storage threads that wait for the node loop: one a commit, 2,000 a second, so
    /// this is half a minute of a stalled loop; `committed` is cumulative, so a lost one is made
    /// good.
    static let storeReportsCount = 65_536
    /// Nanoseconds for a proof of freshness to come that is younger than the wish for a backup:
    /// twenty rounds of questions.
    static let backupLeaseNanos: UInt64 = 5_000_000_000
    /// Nanoseconds without a wish for the next piece after which a backup is given up: its snapshot
    /// makes the state's file grow.
    static let backupSilenceNanos: UInt64 = 60_000_000_000
    /// How long a full backup may delay an increment: little of the 150 s that may be lost.
    static let interimBackupNanos: UInt64 = 5_000_000_000
    /// Between backups that replace lost files: an hour, in case a program keeps moving them away.
    static let replacementBackupNanos: UInt64 = 3_600_000_000_000
    /// Between the scheduled backups of a damaged node, which are full ones: an hour.
    static let incompleteBackupNanos: UInt64 = 3_600_000_000_000
    /// Nanoseconds between two looks at what is durable, and two words of the own clock.
    static let testimonyNanos: UInt64 = 1_000_000_000
    /// Nanoseconds for which a start waits for the witness file and the backups to be read: a file
    /// server that hangs must not stop the mail, unless `witness_required` is set.
    static let witnessPatienceNanos: UInt64 = 5_000_000_000
    /// Milliseconds by which the moment that a backup names is early: voters' clocks differ.
    static let wholeMarginMillis: UInt64 = 60_000
    /// Nanoseconds without a majority that vouches after which the log says what helps: links to
    /// all voters, and a new binding of one that was put back, take half as long.
    static let stuckNanos: UInt64 = 15_000_000_000
    /// Connections of the admin listener: 256 sign-ups that wait for a lease, and as many others.
    ///
    /// They come out of the tenth of the descriptors that public connections leave, less 64 for
    /// files and peers.
    static func adminConnectionsCount(descriptors: Int) -> Int {
        min(512, max(64, descriptors / 10 - 64))
    }
    /// Of those, from one client: all sign-ups may come from one server, and 128 remain for others.
    static let adminConnectionsPerPeerCount: Int = 384
    /// Connections of the metrics listener: scrapers are few.
    static let metricsConnectionsCount: Int = 64
    /// Looks at the kernel's tables for who holds a port: one in four misses it on a busy machine.
    static let portOwnerAttemptsCount = 8
    /// Nanoseconds before a file is asked again to raise its format: its disk may be full.
    static let raiseNanos: UInt64 = 5_000_000_000
    /// Settings of peers that wait to be told of in the log; more are counted at once.
    static let doubtedSettingsCount = 4_096
    /// Repairs that wait for each other: an operator and the background, twice.
    static let repairOrdersCount = 4
    /// Nanoseconds for which a consent waits for what it names: with its own write it stays within
    /// that deadline.
    static let earlyConsentNanos: UInt64 = Cluster.Limits.acknowledgeDeadlineNanos * 3 / 4
    /// Failed dials that the log is not told of again: four causes for each of 1,024 members.
    static let dialFailuresCount: Int = 4_096
    /// Consents that wait so, half of them one tenant's: each is looked at in every turn.
    static let earlyConsentsCount: Int = 512
    /// Own writes watched at a time on their way to every node: of 1,000 a second that take 5 ms
    /// each, more than all; at higher rates a sample of them.
    static let watchedWritesCount = 16
    /// Settings of a first sync that a cache node verifies on its loop: about 40 ms.
    static let inlineSyncCount: Int = 256
    /// Messages that wait for a cache node's first catalog: two upstream nodes send a few hundred
    /// parts of settings, and 8 heartbeats per second.
    static let delayedMessagesCount: Int = 4_096
    /// Nanoseconds between two trials of a full disk.
    static let diskTrialNanos: UInt64 = 1_000_000_000
    /// Milliseconds between ticks of the node loop, and how coarse lease age and deadlines are: a
    /// tenth of the target staleness of 1 s.
    static let tickMillis: UInt64 = 100
    /// Ticks without progress after which a disk or a worker thread is stalled: 5 s, where a write
    /// times out after 2 s and an idle worker thread wakes twice a second.
    static let stalledTicks: UInt64 = 50
    /// Seconds that a failed node waits for standard error to take its last line.
    static let lastLineSeconds: UInt32 = 3
    /// Seconds that the node loop waits, once, for the founding marker: a few flushes of a disk.
    static let markerWaitSeconds: Double = 1
    /// Ticks between two looks for lost log lines and for names that do not resolve: a second.
    static let dependencyCheckTicks: UInt64 = 10
    /// The addresses whose names a cache node keeps resolved: five voters and some replicas.
    static let spareNamesCount: Int = 16
    /// Ticks between two checks that the data files exist: 0.5 s.
    static let dataCheckTicks: UInt64 = 5
    /// Ticks that a starting cache node waits for a nearer source of functions: 2 s.
    static let firstSourceTicks: UInt64 = 20
    /// Ticks between two checks of whether a node that is behind advances: one second.
    static let advanceCheckTicks: UInt64 = 10
    /// Checks without progress before `doctor` notes it; a page takes 8 s at 256 kbit/s.
    static let notAdvancingChecksCount: UInt64 = 30
    /// The most ticks between two messages to the watchdog: 0.5 s, so that slow ticks suffice too.
    static let watchdogTicks: UInt64 = 5
    /// Nanoseconds that a turn of the node loop reads for cache nodes: a fiftieth of the time
    /// between two leases, and enough for 2,000 database lookups.
    static let guestNanosPerTurn: UInt64 = 5_000_000
    /// Nanoseconds for which a starting node delays its readiness for the active functions: enough
    /// to fetch 5 MB from 100 ms away, and to compile the JavaScript engine.
    static let startingFunctionsNanos: UInt64 = 15_000_000_000
    /// Links of cache nodes that get a part of the registers in one turn: 1 MiB.
    static let guestsFedPerTurnCount = 8
    /// Nanoseconds without a link after which a cache node asks another holder: a restart is
    /// longer, a lost connection is back sooner.
    static let holderDownNanos: UInt64 = 1_000_000_000
    /// Milliseconds that a stopping cache node waits for each of its outbox's last two commits.
    static let outboxEndMillis: Int = 1_000
    /// The age in seconds at which an entry of the outbox is a finding: longer than a restart of
    /// the voters.
    static let oldOutboxSeconds: Int = 60
    /// The round trip to an upstream node that earns a note: half the time that a check may take.
    static let farUpstreamNanos: UInt64 = Cluster.Limits.lookupNanos / 2
    /// Nanoseconds with one upstream node after which a cache node reports that: it has dialed two
    /// other addresses by then, for 5 s each.
    static let loneUpstreamNanos: UInt64 = 12_000_000_000
    /// Nanoseconds by which a round trip may exceed 1.5 times another, and still count as equal.
    static let equalTripNanos: UInt64 = 20_000_000
    /// Nanoseconds after which a cache node returns to a failed upstream node that the cluster
    /// reports as healthy: longer than failure detection takes.
    ///
    /// Each failed attempt doubles it.
    static let upstreamReturnNanos: UInt64 = 10_000_000_000
    /// Nanoseconds after which a near holder that failed is tried again at the latest.
    ///
    /// A try in vain leaves one link for a second: 0.3 % of the time.
    static let holderRestNanos: UInt64 = 300_000_000_000
    /// Packets of peers that wait for the next turn: 32 peers that tell their whole table at once
    /// send 256, and a turn comes after every poll; more is a flood.
    static let memberPacketsCount = 1_024
    /// Nanoseconds between a node's farewell and its end: each of a few peers probes it once a
    /// second, and hears it with the answer.
    static let farewellNanos: UInt64 = 4_000_000_000
    /// Jobs that wait for the functions' thread: every artifact there may be, to keep and prepare.
    static let functionJobsCount = 2 * Cluster.Limits.artifactsCount
    /// Frames of state that wait for the node loop: one to each of 128 links, some ticks long.
    static let stateWordsCount = 1_024
    /// Records on the disk that a write looks at, for whether they are over.
    static let stateDiskSweepCount = 1_024
    /// Records on the disk that are held against the erasures each second: about 5 ms, and a
    /// million in eight minutes.
    static let stateErasedSweepCount = 2_048
    /// Milliseconds that functions' state may take to write its last second down at the end.
    static let stateEndMillis = 1_000
    /// Nanoseconds between two lines of the log about events that a function did not understand.
    static let unreadEventsNanos: UInt64 = 60_000_000_000
    /// Nanoseconds for which a webhook without a clear tenant is a finding: an hour, so that the
    /// provider's first retries keep it raised.
    static let ambiguousWebhookNanos: UInt64 = 3_600_000_000_000
    /// Nanoseconds for which a finding names an overloaded function: the window of its alert.
    static let overloadNoteNanos: UInt64 = 600_000_000_000
    /// Nanoseconds between two lines of the log about strangers at the peer port: 1,440 a day.
    static let strangersNanos: UInt64 = 60_000_000_000
    /// Nanoseconds for every serving loop to answer a probe: a turn each.
    static let probeNanos: UInt64 = 2_000_000_000
    /// Milliseconds that a closing store may take for its last checkpoint: with `stopNanos` it
    /// stays below the 10 s of DESIGN 10.1.
    static let closeMillis: UInt64 = 5_000
    /// Between two passes over what has expired; rules count in days.
    static let expiryEveryNanos: UInt64 = 3_600_000_000_000
    /// Between two looks for rows of erased tenants; a look is two seeks for each of them.
    static let tenantErasureEveryNanos: UInt64 = 1_000_000_000
}
