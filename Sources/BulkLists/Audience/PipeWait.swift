// Waits until a pipe has its first byte or has ended, and reads nothing from it.

import CommandSupport
import Foundation
import Synchronization

/// Blocks in `init` until a pipe has data or its writer has closed it.
///
/// SIGHUP, SIGINT and SIGTERM interrupt the wait, but terminate the process only when the caller
/// calls `end`, so that it can clean up first.
struct PipeWait {
    private static let caught: Atomic<Int32> = Atomic(0)
    /// How late a signal is noticed that arrives just before `poll`, or on another thread.
    private static let roundMillis: Int32 = 200

    /// Where to read the pipe from now on; `-` is standard input.
    private(set) var path: String
    private var signals: [Int32] = []

    /// Waits without a deadline, as reading the pipe would.
    init(_ path: String) {
        self.path = path
        PipeWait.caught.store(0, ordering: .relaxed)
        for number in [SIGHUP, SIGINT, SIGTERM] {
            let before: sig_t? = signal(number) { PipeWait.caught.store($0, ordering: .relaxed) }
            // Under `nohup`, the signal stays ignored.
            if before == nil { signals.append(number) } else { _ = signal(number, before) }
        }
        if path == "-" || Files.isSame(path, "/dev/stdin") {
            PipeWait.wait(for: STDIN_FILENO)
            return
        }
        let pipe: Int32 = unsafe open(path, O_RDONLY | O_NONBLOCK)
        guard pipe >= 0 else { return }
        PipeWait.wait(for: pipe)
        // Opening a named pipe again would wait for a second writer.
        if !path.hasPrefix("/dev/fd/"), !path.hasPrefix("/proc/") {
            _ = fcntl(pipe, F_SETFL, O_RDONLY)
            if dup2(pipe, STDIN_FILENO) >= 0 {
                self.path = "-"
                ListFile.nameStandardInput(after: path)
            }
        }
        if pipe != STDIN_FILENO { close(pipe) }
    }

    /// Ends the process if a signal has arrived.
    func end() {
        for number in signals { _ = signal(number, SIG_DFL) }
        let number: Int32 = PipeWait.caught.load(ordering: .relaxed)
        if number != 0 { raise(number) }
    }

    private static func wait(for pipe: Int32) {
        var entry: pollfd = pollfd(fd: pipe, events: Int16(POLLIN), revents: 0)
        while entry.revents == 0, caught.load(ordering: .relaxed) == 0 {
            if unsafe poll(&entry, 1, roundMillis) < 0, errno != EINTR { return }
        }
    }
}
