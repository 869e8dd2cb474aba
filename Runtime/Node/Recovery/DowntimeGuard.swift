// How long nobody watched: what a node notes while it lives, and what its next life makes of that.
//
//     every 10 s ──► note: the wall clock, and the moment up to which all that was acknowledged is
//                    on this disk; written once the state has it
//     start, more than `dark_after` after the last note, or before it ──► off, say log and status
//                    ├─ a voter is in the dark (Sources/Cluster/Recovery/Dark.swift)
//                    ├─ the notes keep since when opt-outs may be missing, until that is accepted
//                    └─ with `after_dark: hold` ──► no lease before an operator has accepted that,
//                       and none for another node by a word of this one
//
// Disks that were put back from snapshots look like disks that were off: both are older than the
// clock. Where every voter was off, no majority can have lived meanwhile, so by default a cluster
// goes on at once and says since when nobody has watched; whoever restores by snapshots holds.
// Restarts end neither a hold nor the dark: such a node writes no notes.

import AdminAPI
import Cluster
import EventLoop
import NodeCatalog
import NodeConfig
import NodeShared
import Storage
import Suppression
import Wire

/// What one life knows of the time before it, and tells the next.
struct DowntimeGuard {
    /// The last note of the life before; nil for none.
    let last: LifeNote?
    private var downtime: Downtime
    /// Nobody is allowed before an operator has looked.
    private(set) var isHeld: Bool
    /// The absences that nobody has accepted, of this life and of those before: from the begin of
    /// the first to the end of the last.
    private(set) var dark: DarkTime?
    /// How long the machine has stood still in this life, as far as it was logged.
    var lostNanos: UInt64 = 0
    /// What to note once the state has everything up to a number.
    private var next: (wholeMillis: UInt64, through: UInt64)?
    private var notedNanos: UInt64 = 0
    private let noteNanos: UInt64

    /// - Parameters:
    ///   - last: the last note of the life before.
    ///   - nowMillis: the wall clock.
    ///   - kernelNanos: `Clock.kernelNanoseconds` at that moment.
    ///   - holds: the configuration's `after_dark`.
    ///   - darkNanos: the configuration's `dark_after`.
    init(
        last: LifeNote?,
        nowMillis: UInt64,
        kernelNanos: UInt64 = 0,
        holds: Bool,
        darkNanos: UInt64 = 600_000_000_000
    ) {
        self.last = last
        downtime = Downtime(
            notedMillis: last?.wallMillis,
            limitMillis: darkNanos / 1_000_000,
            wallMillis: nowMillis,
            nowNanos: kernelNanos
        )
        // A restart must find a note that is younger.
        noteNanos = min(NodeShared.Limits.noteNanos, darkNanos / 4)
        isHeld = holds && downtime.isLong
        recordDowntime()
    }

    /// When this life began.
    var beganMillis: UInt64 { downtime.beganMillis }

    /// Whether it began long after the last note, or before it.
    var wasOff: Bool { downtime.isLong }

    private mutating func recordDowntime() {
        dark = last?.dark
        guard wasOff, let last else { return }
        let wholeMillis = last.dark?.wholeMillis ?? last.wholeMillis
        dark = DarkTime(wholeMillis: wholeMillis, endedMillis: beganMillis)
    }

    /// Repeats the downtime test if the machine's clock was corrected; true if it was.
    mutating func retest(
        wallMillis: UInt64,
        kernelNanos: UInt64,
        clocks: MajorityClock,
        core: Core
    ) -> Bool {
        guard
            downtime.correct(
                wallMillis: wallMillis,
                nowNanos: kernelNanos,
                clocks: clocks,
                core: core
            )
        else { return false }
        isHeld = isHeld && wasOff
        // An operator may have accepted the downtime already.
        if dark != nil { recordDowntime() }
        return true
    }

    /// How long the node was off; 0 for a restart.
    var offMillis: UInt64 {
        guard wasOff, let last else { return 0 }
        return beganMillis - min(beganMillis, last.wallMillis)
    }

    /// The registers changed: what was accepted since an absence ended covers it.
    mutating func learn(_ eras: Eras) {
        guard let accepted = eras.lastAccepted else { return }
        if accepted.covers(beganMillis) { isHeld = false }
        if let dark, accepted.covers(dark.endedMillis) { self.dark = nil }
    }

    /// Once a tick.
    ///
    /// - Parameters:
    ///   - now: both clocks.
    ///   - provenMillis: everything acknowledged before this moment is shown here; nil: unknown.
    ///   - persisted: the last number in the log.
    ///   - checkpointed: the state has everything up to here.
    /// - Returns: what is to be written now.
    mutating func note(
        now: Instant,
        provenMillis: UInt64?,
        persisted: UInt64,
        checkpointed: UInt64
    ) -> LifeNote? {
        guard !isHeld else { return nil }
        if let next, checkpointed >= next.through {
            self.next = nil
            return LifeNote(
                wallMillis: now.wallMillis,
                wholeMillis: next.wholeMillis,
                dark: dark
            )
        }
        guard next == nil, now.bootNanos >= notedNanos + noteNanos else { return nil }
        notedNanos = now.bootNanos
        next = (max(provenMillis ?? 0, last?.wholeMillis ?? 0), persisted)
        return nil
    }
}

extension NodeLoop {
    /// Whether nobody may be allowed before an operator has accepted what may be missing.
    var isClosed: Bool { catalog.eras.closed != nil || life.isHeld }

    /// Once, before the loop runs.
    func lifeBegins() {
        guard life.wasOff, let last = life.last else { return }
        log.warning(
            "offline for long; see `quell recover`",
            [
                "off.from": Timestamp.text(millis: last.wallMillis),
                "off.until": Timestamp.text(millis: life.beganMillis),
                "off.held": "\(life.isHeld)",
            ]
        )
    }

    /// Once a tick.
    func lifeTick() {
        let lost = Clock.lostNanoseconds
        if lost > life.lostNanos {
            let seconds = Double(lost - life.lostNanos) / 1e9
            log.warning(
                "this machine was paused, or its time of day was set forward",
                ["paused.s": "\(seconds)"]
            )
            life.lostNanos = lost
            // Nobody has watched the others meanwhile.
            absences = Absences(beganNanos: Clock.bootNanoseconds())
        }
        guard !config.isCache else { return }
        retestDowntime()
        absencesTick(now: Clock.bootNanoseconds())
        guard !core.isDark, !clocks.hasLostTime else { return }
        // The next start compares the note with the machine's clock, before it hears any peer.
        let note = life.note(
            now: Instant(bootNanos: now().bootNanos, wallMillis: Clock.machineMilliseconds()),
            provenMillis: trustedMillis,
            persisted: lastPersisted,
            checkpointed: checkpointed
        )
        if let note { store.keep(note) }
    }

    private func retestDowntime() {
        guard life.wasOff else { return }
        let isCorrected: Bool = life.retest(
            wallMillis: Clock.machineMilliseconds(),
            kernelNanos: Clock.kernelNanoseconds(),
            clocks: clocks.majority,
            core: core
        )
        guard isCorrected else { return }
        life.learn(catalog.eras)
        guard !life.wasOff else { return }
        log.notice("by the corrected clock, the node was not offline for long", [:])
        step(.downtimeRefuted)
    }
}
