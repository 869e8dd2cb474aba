// What one seed simulates. Each seed draws its own mix of cluster, load and faults (Groce et al.,
// "Swarm testing", ISSTA 2012): with everything on at once, faults hide behind each other.

import Cluster

/// A class of fault.
enum Fault: String, CaseIterable {
    case crash, crashAtEffect, pause, cutOneWay, cutBoth, linkReset, diskFull, diskFail, slowDisk
    case wipe, restore, clockJump, loopStall, rollback, siege, damage
    case standStill, isolate
}

/// The options of one seed.
struct Swarm: CustomStringConvertible {
    var votersCount = 3
    var edgesCount = 0
    var faults: [Fault] = []
    var faultMillis: UInt64 = 300
    var boundMillis: UInt64 = 1_000
    var runMillis: UInt64 = 4_000
    var writeMillis: UInt64 = 40
    var checkMillis: UInt64 = 25
    var keysCount = 3
    var lossThousandths = 0
    var repeatThousandths = 0
    var reorders = false
    var delayMicros: UInt64 = 400
    var commitMicros: UInt64 = 600
    var checkpointMillis: UInt64 = 100
    /// Between two commands of the operator; 0 for none.
    var commandMillis: UInt64 = 0
    /// Between two comparisons of all marks with everybody; 0 for none.
    var repairMillis: UInt64 = 0
    /// Between two damages; 0 for none.
    var damageMillis: UInt64 = 0
    /// Whether comparisons are dry runs among disks that lose nothing, so that each must be clean.
    var comparesOnly = false
    /// Whether damage also flips bits and plants consents, on up to two nodes at once.
    var corrupts = false
    /// When nodes that are no voters start for the first time.
    var lateMillis: UInt64 = 0
    /// Whether people press the page's button, and take that back.
    var undoes = false
    /// Whether nodes get SIGTERM, and in which circumstances.
    var stops: Stops?
    /// Nodes that keep no marks.
    var cachesCount = 0
    /// Whether recoveries and corruption meet cache nodes, holds and evictions (Gating.swift).
    var reachesEdge: Bool = false
    var cacheBounds = CacheBounds()
    /// Frames that a link to them takes.
    var cacheRoom = 12
    /// Whether people write there: that changes the world of everybody.
    var cacheWrites = false
    /// Whether batches are checked at cache nodes too.
    var scans: Bool = false
    /// What besides happens to the nodes that they ask.
    var holderFaults: [Fault] = []
    /// Whether steps reach the lease clock, and timeouts omit pauses, as in the product.
    var hasRunningClocks: Bool = true
    /// When each of `World.purgedTenants` is purged; empty in a world without purges.
    var purgeMillis: [UInt64] = []
    /// Records of a purged tenant that a node deletes in one tick.
    var purgedRowsCount: Int = 1
    var purgeMistake: PurgeMistake?
    /// Half seconds after which healing fails, if that is sooner than its bound.
    var healingRoundsLimit: Int = .max
    var bounds = Bounds()
    var bugs: [SeededBugs.Bug] = []

    /// Draws the options of a seed.
    init(seed: UInt64) {
        var dice = Dice(seed: seed ^ 0x5347_5741_524d)
        votersCount = dice.one(of: [1, 3, 3, 3, 3, 5])
        edgesCount = dice.one(of: votersCount == 5 ? [0, 1] : [0, 0, 1, 2])
        let apart: [Fault] = [.rollback, .siege, .damage, .standStill, .isolate]
        faults = Fault.allCases.filter { !apart.contains($0) && dice.thousandths(450) }
        faultMillis = dice.one(of: [100, 250, 600])
        boundMillis = dice.one(of: [450, 600, 1_000])
        runMillis = dice.one(of: [1_500, 2_500, 4_500])
        writeMillis = dice.one(of: [5, 20, 60, 150])
        checkMillis = dice.one(of: [5, 15])
        keysCount = dice.one(of: [1, 2, 4, 8])
        lossThousandths = dice.one(of: [0, 0, 0, 10, 100])
        repeatThousandths = dice.one(of: [0, 0, 20, 100])
        reorders = dice.thousandths(250)
        delayMicros = dice.one(of: [100, 400, 5_000, 60_000])
        commitMicros = dice.one(of: [200, 600, 20_000])
        checkpointMillis = dice.one(of: [20, 100, 700])
        if dice.thousandths(500) {
            bounds.pendingChangesCount = dice.one(of: [16, 64])
            bounds.pushWindowCount = dice.one(of: [2, 8, 16])
            bounds.recentChangesCount = dice.one(of: [0, 4])
            bounds.pageDotsCount = dice.one(of: [1, 2, 5])
            bounds.pullDotsCount = dice.one(of: [7, 64])
            bounds.pullBacklogCount = dice.one(of: [16, 64])
            bounds.pullBorrowedCount = 0
            bounds.pullImportedCount = Int(bounds.pullBacklogCount) / 4
            bounds.heldStepsCount = dice.one(of: [1, 4])
        }
        drawVoters(seed)
        drawRepair(seed)
        var undo = Dice(seed: seed ^ 0x756e_646f)
        undoes = undo.thousandths(400) && !Self.worldsBeforeUndo.contains(seed)
        reachesEdge = Self.edgeSeeds.contains(seed)
        drawCaches(seed)
        drawStops(seed)
        drawVerdicts(seed)
        hasRunningClocks = !Self.worldsBeforeRunningClocks.contains(seed)
        if reachesEdge { prepareCachesForRecovery() }
    }

    /// The seeds that set `reachesEdge`; all others keep their worlds.
    static let edgeSeeds: Range<UInt64> = 100_000_000..<200_000_000

    /// Leaves two cache nodes that only check in a world of `edgeSeeds`, and none in any other.
    mutating func prepareCachesForRecovery() {
        (cachesCount, holderFaults) = (reachesEdge ? 2 : 0, [])
        guard reachesEdge else { return }
        (cacheWrites, cacheBounds.stalenessNanos) = (false, boundMillis * millisecond)
    }

    /// Seeds that failed before nodes had a running time: they keep the world that failed.
    private static let worldsBeforeRunningClocks: Set<UInt64> = worldsBeforeScans.union([
        5_006_979, 5_004_000, 5_012_719,
    ])

    /// Seeds below this one keep the worlds in which they find the seeded bugs of Seeds.txt.
    static let firstSeedWithVerdicts: UInt64 = 1_000

    /// Whether repair's verdicts are checked, in dry runs or with corrupt records.
    private mutating func drawVerdicts(_ seed: UInt64) {
        var dice = Dice(seed: seed ^ 0x6375_7473)
        guard repairMillis > 0, seed >= Self.firstSeedWithVerdicts,
            !Self.worldsBeforeUndo.contains(seed)
        else { return }
        guard dice.thousandths(850), votersCount + edgesCount > 1 else { return }
        guard dice.thousandths(350) else {
            corrupts = damageMillis > 0 && dice.thousandths(800)
            // Undos are judged by invariants that know of no corrupt records. Only `edgeSeeds` get
            // their cache nodes back.
            if corrupts { (cachesCount, holderFaults, undoes) = (0, [], false) }
            return
        }
        comparesOnly = true
        (repairMillis, damageMillis, lateMillis, writeMillis) = (100, 0, 0, 5)
        faults.removeAll { [.wipe, .restore, .rollback, .siege, .diskFail].contains($0) }
        (commandMillis, holderFaults) = (0, [])
    }

    /// Whether there are cache nodes. Without writes they change nothing about the others.
    private mutating func drawCaches(_ seed: UInt64) {
        var dice = Dice(seed: seed ^ 0x6361_6368_6573)
        guard dice.thousandths(400) || reachesEdge else { return }
        cachesCount = 1 + dice.below(2)
        cacheBounds.stalenessNanos = boundMillis * millisecond
        // An entry that may live longer than S ends by S.
        cacheBounds.entryNanos = dice.one(of: [boundMillis / 3, 2_000]) * millisecond
        cacheBounds.interestNanos = cacheBounds.entryNanos * 5 / 4
        cacheBounds.entriesCount = dice.one(of: [3, 1_000])
        cacheBounds.interestLinesCount = dice.one(of: [1, 16])
        cacheRoom = dice.one(of: [2, 4, 12])
        // As in production a link has room for them.
        cacheBounds.handedCount = cacheRoom
        // Answers that come very late are taken all the same: their time must tell.
        cacheBounds.lookupNanos = dice.one(of: [500, 3 * boundMillis]) * millisecond
        cacheBounds.hedgeNanos = dice.one(of: [50, boundMillis / 2]) * millisecond
        cacheBounds.handoverNanos = 300 * millisecond
        cacheBounds.outboxCount = seed % 5 == 0 ? 2 : 1_000
        cacheBounds.registersCount = 1 + Int(seed % 3)
        cacheBounds.scanQueriesCount = [3, 5, 100][Int(seed % 3)]
        cacheBounds.scanWindowCount = seed % 2 == 0 ? 8 : 1_000
        cacheBounds.scanRepeatNanos = 2 * cacheBounds.hedgeNanos
        scans = seed >= Self.firstSeedWithScans && !Self.worldsBeforeScans.contains(seed)
        cacheWrites = dice.thousandths(500) && !Self.worldsBeforeUndo.contains(seed)
        // Without any news S2 must hold by the time of the questions alone.
        if dice.thousandths(350) {
            cacheBounds.interestNanos = 0
            cacheBounds.silenceNanos = 1 << 60
        }
        guard !Self.worldsBeforeUndo.contains(seed) else { return }
        // As in production a holder may refuse a write while somebody still waits.
        if cacheWrites, seed % 4 == 1 { cacheBounds.handoverNanos = 1_200 * millisecond }
        holderFaults = dice.one(of: [[], [.isolate], [.isolate, .standStill]])
    }

    /// Seeds below this one keep the worlds in which they find the seeded bugs of Seeds.txt.
    static let firstSeedWithScans: UInt64 = 2_000

    /// Seeds that failed before there were scans: they keep the world that failed.
    private static let worldsBeforeScans: Set<UInt64> = worldsBeforeUndo.union([
        1_009_821, 1_011_130, 1_001_173, 1_001_577, 1_001_424, 1_103_101, 1_103_612, 1_102_372,
        1_309_656, 1_310_040,
    ])

    /// Seeds that failed before anybody took a click back: they keep the world that failed.
    static let worldsBeforeUndo = plainSeeds.union([
        3_000_034, 3_000_378, 4_002_066, 5_004_242, 5_100_340, 5_207_295, 5_106_424, 1_013_143,
        7_006_030, 7_029_510, 1_034_827,
    ])

    /// Whether and how often the voters change, and old disks that do not know that they are old.
    private mutating func drawVoters(_ seed: UInt64) {
        var dice = Dice(seed: seed ^ 0x766f_7465_7273)
        commandMillis = dice.one(of: [0, 0, 200, 500, 1_200])
        if commandMillis > 0 {
            runMillis += dice.one(of: [1_000, 3_000])
            if dice.thousandths(500), !faults.contains(.wipe) { faults.append(.wipe) }
            if edgesCount == 0, votersCount < 5 { edgesCount = dice.below(3) }
        }
        if votersCount == 3, commandMillis > 0, dice.thousandths(400) {
            faults.append(.siege)
            writeMillis = dice.one(of: [5, 20])
            commitMicros = dice.one(of: [600, 20_000])
            bounds.pageDotsCount = dice.one(of: [1, 2, 5])
        }
        guard dice.thousandths(250), votersCount > 1 else { return }
        // Such a disk is found by what is said first on a link: there frames are as TCP's are.
        faults.removeAll { $0 == .cutOneWay }
        faults.append(.rollback)
        lossThousandths = 0
        reorders = false
    }

    /// Whether marks are compared, vanish, and are pulled by who comes late; from chance of its
    /// own, so that every other world stays as it was.
    private mutating func drawRepair(_ seed: UInt64) {
        var dice = Dice(seed: seed ^ 0x7265_7061_6972)
        guard dice.thousandths(400), !Self.plainSeeds.contains(seed) else { return }
        repairMillis = dice.one(of: [300, 1_000, 3_000])
        if dice.thousandths(600) { damageMillis = dice.one(of: [400, 1_200]) }
        if edgesCount == 0, votersCount < 5, dice.thousandths(500) { edgesCount = 1 }
        if edgesCount > 0, dice.thousandths(600) { lateMillis = dice.within(300...1_500) }
    }

    /// Seeds that failed before there was repair here: they keep the world that failed.
    private static let plainSeeds: Set<UInt64> = [
        455, 929, 9, 28, 558, 75, 2_002_093, 5_000_171, 7_000_017, 7_000_793, 7_001_300,
        9_002_110, 9_003_205, 9_000_517, 9_000_477, 9_000_501, 9_006_548, 1_045_976, 1_003_299,
    ]

    /// Everything that a stranger needs to understand a failure.
    var description: String {
        """
        voters \(votersCount), edges \(edgesCount), S \(boundMillis) ms, run \(runMillis) ms, \
        write every \(writeMillis) ms, check every \(checkMillis) ms, keys \(keysCount), \
        loss \(lossThousandths)/1000, repeat \(repeatThousandths)/1000, reorders \(reorders), \
        delay \(delayMicros) us, commit \(commitMicros) us, checkpoint \(checkpointMillis) ms, \
        window \(bounds.pushWindowCount), page \(bounds.pageDotsCount), recent \
        \(bounds.recentChangesCount), a command every \(commandMillis) ms, \
        repair every \(repairMillis) ms, damage every \(damageMillis) ms, \
        dry \(comparesOnly), corrupts \(corrupts), \
        late by \(lateMillis) ms, undo \(undoes), caches \(cachesCount), told \
        \(cacheBounds.interestNanos > 0), written at \(cacheWrites), \
        stops \(stops.map { "\($0)" } ?? "none"), purges at \(purgeMillis) ms, \
        a fault every \(faultMillis) ms of \
        \((faults + holderFaults).map(\.rawValue).joined(separator: " "))
        """
    }
}

/// States that a campaign must have seen: one never reached is a campaign that proves less than it
/// says.
enum Rare: String, CaseIterable {
    case windowOverflow, pendingFull, manyPages, pullAbandoned, refusedWhatWasShown, answeredLocal
    case answeredNotDurable, localMadeDurable, toldEverything, pausedBeyondBound, crashedInsideStep
    case committedUnknown, votersRestored, votersWiped, pulledWithoutOrigin, pendingDuplicate
    case consented, diskRefused, diskFailed, unknownForLackOfLease, loopStalledBeyondBound
    case gaveFromMemory, oneWayCut, leaseHeld, requestRepeated, healed
    case jointGeneration, learnerSeated, twoProposers, valueFinished, doubtedBoundAgain
    case besieged, votersChanged, commandRefused, diskOfLost, oldDiskFound, twoGenerations
    case undone, undoWithheld
    case stoppedInOrder, stoppedAfterLocal
    case cacheHit, cacheAllowed, linkFilled, newsMissed, partsRead
    case cacheLocal
    case scanAllowed, scanDenied, scanLeftToLookup
    case damageFound, marksMended, trustedAgain, comparisonCut, joined, donorFailed
    case cleanUnderWrites, verdictUnknown, corruptWhileRunning, consentDropped, twoDamaged
    case purgeFinished, purgeResumed, orderPulled
}

/// What one run showed.
struct Outcome {
    var violation: String?
    var hash: UInt64 = 0
    var steps = 0
    var simulatedMillis: UInt64 = 0
    var faults: [Fault: Int] = [:]
    var reached: [Rare: Int] = [:]
    var nodesCount = 0
    /// Which faults and writes took place, by their numbers.
    var faultNumbers: [Int] = []
    var writes: [Int] = []
    var checks: [Int] = []
    var commands: [Int] = []
    /// Whether it failed before everything was mended.
    var failedEarly = false
    /// Half seconds until all agreed, the most bytes that a node sent meanwhile, and the hundredths
    /// of what it may send.
    var healingRounds = 0
    /// Of the time that healing may take, in hundredths.
    var healingShare = 0
    var healingBytes = 0
    var healingBytesShare = 0
}
