// Staying awake for what is about to come: waking a thread whose processor has gone idle takes 50
// to 90 us on a virtual machine, and a click has four such hand-overs beside a flush of 150.
//
//     look ─► nothing ─► let others run ─► look ... ─► it came in time: paid
//                                                  └─► time is up: sleep, and skip some waits
//
// Where it does not pay, because the disk is slow, writes are rare or others need the processor,
// a thread soon tries only one wait of 128 (Docs/decisions/0030).

internal import Glibc
internal import Synchronization

/// Whether staying awake has paid of late; a plain value.
struct VigilRecord: Equatable {
    private var missesCount: Int = 0
    private var skipsCount: Int = 0

    /// Whether to stay awake for the next wait.
    mutating func takesNext() -> Bool {
        guard skipsCount > 0 else { return true }
        skipsCount -= 1
        return false
    }

    /// Notes how a wait ended; one miss among hits costs nothing.
    mutating func note(hasPaid: Bool) {
        missesCount = hasPaid ? max(missesCount - 1, 0) : min(missesCount + 1, Limits.vigilMisses)
        if !hasPaid { skipsCount = 1 << (missesCount - 1) - 1 }
    }
}

/// One kind of wait of one thread.
public final class Vigil: Sendable {
    private let nanos: UInt64
    private let record: Mutex<VigilRecord> = Mutex(VigilRecord())

    /// Stays awake for so long at most; nil for no time at all.
    public init?(micros: Int) {
        guard micros > 0 else { return nil }
        nanos = UInt64(micros) * 1_000
    }

    /// Returns when a descriptor can be read, when the time is up, or at once; reads nothing.
    public func keep(for descriptor: Int32) {
        guard record.withLock({ $0.takesNext() }), !isReadable(descriptor) else { return }
        let end: UInt64 = Clock.kernelNanoseconds() + nanos
        var hasCome: Bool = false
        var isInTime: Bool = true
        while !hasCome, isInTime {
            sched_yield()
            hasCome = isReadable(descriptor)
            isInTime = Clock.kernelNanoseconds() < end
        }
        record.withLock { $0.note(hasPaid: isInTime) }
    }

    /// An error counts as well: the wait that follows meets it.
    private func isReadable(_ descriptor: Int32) -> Bool {
        var watched: pollfd = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        return unsafe poll(&watched, 1, 0) != 0
    }
}
