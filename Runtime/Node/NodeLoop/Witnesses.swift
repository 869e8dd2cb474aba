// Who remembers what was durable, on the node loop (Sources/Cluster/Recovery/Testimony.swift).
//
//     every second, with a lease ──► cache nodes, the witness file, the end of cursors
//     a start ──► the witness file and the newest backup are read; no lease is shown before
//     a cache node links, a reader comes, a backup is asked for ──► heard ──► upheld ──► all voters
//                                                   are doubted until `quell recover accept`

import Backups
import Cluster
import EventLoop
import NodeCatalog
import NodeConfig
import NodeShared
import Storage
import Suppression
import Token
import Wire

/// Reports which writes are durable, and detects from such reports that voters lost writes.
final class Witnesses {
    private unowned let node: NodeLoop

    private(set) var hearing = Hearing()
    /// What this node has said last.
    private(set) var said: Testimony?
    /// Nil where the configuration names neither a file nor backups.
    private(set) var thread: WitnessThread?
    /// `Clock.kernelNanoseconds` when the thread began to read; nil once it has finished.
    private var readingNanos: UInt64?
    private var lookedNanos: UInt64 = 0
    /// The voters were told of the accusation that stands.
    private var isTold = false

    init(on node: NodeLoop) { self.node = node }

    /// The latest that is known; 0 in a cluster that has had none.
    private var era: Era { node.catalog.eras.latest?.era ?? Era(number: 0) }

    /// Seals what leaves the cluster; nil while this node does not know which that is.
    var witnessSeal: WitnessSeal? { WitnessSeal(node.catalog) }

    /// What is durable now, and was before in this era.
    var testimony: Testimony {
        let present = Testimony(era: era, millis: node.now().wallMillis, durable: node.core.durable)
        return said?.joined(present) ?? present
    }

    /// Once, before the loop runs.
    func begin() {
        guard !node.config.isCache,
            !node.config.witnessFile.isEmpty || !node.config.backupFolder.isEmpty
        else {
            return
        }
        readingNanos = Clock.kernelNanoseconds()
        thread = WitnessThread(
            file: node.config.witnessFile,
            backups: node.config.backupFolder,
            clusterID: node.catalog.clusterID,
            log: node.log
        )
    }

    /// Somebody says that these writes were durable.
    func hear(_ testimony: Testimony, from source: Hearing.Source) {
        hearing.hear(testimony, from: source, nowNanos: Clock.bootNanoseconds())
        node.reviewLease(suspectsLostWrites: judgeAccusations())
    }

    /// A reader has come with this behind its cursor; what no node has sealed is passed over.
    func heardCursor(_ text: [UInt8]) {
        guard let bytes = bytesOfHex(text.dropFirst()),
            let kept = witnessSeal?.open(bytes)
        else { return }
        hear(kept.testimony, from: .cursor)
    }

    /// Decides what can be; true while checks must do without a lease.
    func judgeAccusations() -> Bool {
        var isReading = false
        if let began = readingNanos {
            if let seal = witnessSeal, let found = thread?.takeFound() {
                readingNanos = nil
                for (bytes, source) in found {
                    guard let kept = seal.open(bytes) else {
                        if source == .file { thread?.setAside() }
                        continue
                    }
                    let now = Clock.bootNanoseconds()
                    hearing.hear(kept.testimony, from: source, nowNanos: now)
                }
            } else {
                isReading = Clock.kernelNanoseconds() < began + Limits.witnessPatienceNanos
            }
        }
        guard !hearing.isQuiet else { return isReading }
        let (era, beganMillis) = (era, node.life.beganMillis)
        hearing.judge(by: node.core, in: era)
        return isReading || hearing.withholds(beganMillis: beganMillis)
    }

    /// Once a turn.
    func accuseIfUpheld() {
        guard let upheld = hearing.upheld else { return isTold = false }
        guard !isTold else { return }
        isTold = true
        node.log.warning(
            "the voters have lost writes: checks fail closed; run `quell recover`",
            [
                "witness": upheld.source.rawValue,
                "witness.said": Timestamp.text(millis: upheld.testimony.millis),
            ]
        )
        node.accuseVoters()
    }

    /// Once a tick.
    func tick(now: UInt64) {
        guard now >= lookedNanos + Limits.testimonyNanos else { return }
        if hearing.upheld != nil {
            lookedNanos = now
            return node.accuseVoters()  // some link later
        }
        // What is not decided yet must not be written over.
        guard node.lease.asOfNanos != nil, hearing.isQuiet, readingNanos == nil
        else { return }
        lookedNanos = now
        let (before, present) = (said, testimony)
        guard present.era != before?.era || present.durable != before?.durable,
            let seal = witnessSeal
        else { return }
        said = present
        if node.hasGuests { node.guests.tell(present) }
        thread?.keep(seal.seal(present))
        node.feed.seal = "." + hexText(seal.seal(present.news(since: before)))
    }
}
