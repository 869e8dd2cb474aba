// The files that may read the lease clock or the kernel's, or turn a number into a running time.
//
// They deal with leases, schedules or measurements. A wait that gives up needs none of this: it
// takes a `Deadline` from its loop's `now().running` (Docs/decisions/0091).

/// The list, and the rule that keeps it exact.
enum ClockReaders {
    private static let readings: [String] = [
        "Clock.bootNanoseconds(", "Clock.kernelNanoseconds(", "Clock.both(", "RunningTime(nanos",
        "Instant(bootNanos", "Instant(\n",
    ]

    private static let paths: Set<String> = [
        "Runtime/AdminAPI/Cluster/LostMajority.swift",
        "Runtime/AdminAPI/Cluster/RecoveryRoute.swift",
        "Runtime/AdminAPI/Keys/ClusterKeysRoute.swift",
        "Runtime/AdminAPI/WaitingChanges.swift",
        "Runtime/Backups/BackupWatch.swift",
        "Runtime/Backups/UploadCommand.swift",
        "Runtime/Backups/WitnessThread.swift",
        "Runtime/EventLoop/RunningClock.swift",
        "Runtime/EventLoop/Standstill.swift",
        "Runtime/EventLoop/Vigil.swift",
        "Runtime/Node/Caches/CacheDownstream.swift",
        "Runtime/Node/Caches/CacheUpstream.swift",
        "Runtime/Node/Caches/SiteService.swift",
        "Runtime/Node/Functions/FunctionLogCopier.swift",
        "Runtime/Node/Members/LeaveRelay.swift",
        "Runtime/Node/Members/Upgrade.swift",
        "Runtime/Node/Monitoring/EdgeFindings.swift",
        "Runtime/Node/Monitoring/TrafficRecorder.swift",
        "Runtime/Node/Node.swift",
        "Runtime/Node/NodeLoop/NodeLoop.swift",
        "Runtime/Node/NodeLoop/NodeLoopFeed.swift",
        "Runtime/Node/NodeLoop/NodeLoopReadiness.swift",
        "Runtime/Node/NodeLoop/NodeLoopRegisters.swift",
        "Runtime/Node/NodeLoop/NodeLoopWrites.swift",
        "Runtime/Node/Peers/PeerDoor.swift",
        "Runtime/Node/Recovery/BackupDriver.swift",
        "Runtime/Node/Recovery/ClockWatch.swift",
        "Runtime/Node/Recovery/DistrustAdvice.swift",
        "Runtime/Node/Recovery/DowntimeGuard.swift",
        "Runtime/Node/Recovery/WitnessFileDriver.swift",
        "Runtime/Node/Recovery/Witnesses.swift",
        "Runtime/Node/Repair/RepairDoor.swift",
        "Runtime/Node/State/StateThread.swift",
        "Runtime/NodeConfig/DecisionLog.swift",
        "Runtime/NodeConfig/RequestLog.swift",
        "Runtime/NodeShared/ClockReadings.swift",
        "Runtime/NodeShared/Records/View.swift",
        "Runtime/Records/StateJob.swift",
        "Runtime/Servers/HTTP/HTTPRecording.swift",
        "Runtime/Servers/Links/PeerHandshake.swift",
        "Runtime/Serving/ServingLoop/ServingLoop.swift",
        "Runtime/WorkerCore/Checks/CheckService.swift",
        "Runtime/WorkerCore/Checks/PlainChecks.swift",
        "Runtime/WorkerCore/Functions/Comparison.swift",
        "Runtime/WorkerCore/Functions/OverdueRules.swift",
        "Runtime/WorkerCore/Functions/ServedFunction.swift",
        "Runtime/WorkerCore/WorkerContext.swift",
        "Runtime/WorkerCore/Writes/WriteQueue.swift",
        "Sources/Cluster/RunningTime.swift",
    ]

    static func findings(in file: SourceFile) -> [Finding] {
        let isListed: Bool = paths.contains(file.path)
        guard file.text.mentions(readings) != isListed else { return [] }
        let problem: String =
            isListed
            ? "reads no clock; remove it from ClockReaders.swift"
            : "reads a clock; use a Deadline for a timeout, or list the file in ClockReaders.swift"
        return [Finding(path: file.path, line: 1, problem: problem)]
    }
}
