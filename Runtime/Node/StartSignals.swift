// Handles the signals that arrive while a node reads its data, before its loop can take them.
//
// The first process of a container discards a signal that has no handler. A pod that was deleted
// during its start would otherwise run, undrained, until the end of its grace period.

import Glibc
import Synchronization

/// SIGTERM, SIGINT and SIGUSR1 during a node's start.
enum StartSignals {
    private static let isDrained: Atomic<Bool> = Atomic(false)

    /// Installs the handlers, which the node loop later replaces.
    static func listen() {
        isDrained.store(false, ordering: .relaxed)  // initializes the flag outside of the handler
        _ = signal(SIGUSR1) { _ in StartSignals.isDrained.store(true, ordering: .relaxed) }
        // Any other process already ends at these signals.
        guard getpid() == 1 else { return }
        for number in [SIGTERM, SIGINT] { _ = signal(number) { _ in _exit(0) } }
    }

    /// Repeats an early SIGUSR1; call it once the node loop listens.
    static func handOver() {
        // A process may always signal itself.
        if isDrained.load(ordering: .relaxed) { _ = kill(getpid(), SIGUSR1) }
    }
}
