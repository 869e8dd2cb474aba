// How a process of ours dies when it must: at once, and without telling.
//
// Swift's runtime answers a crash with a helper process that prints registers and the memory that
// they point to. In this process such memory holds addresses, tokens and keys, which no log may
// have (DESIGN 11), and a node that lingers for half a minute holds its data directory for as long.
// A read of a page that the disk cannot give (SIGBUS) is no bug of ours at all. So the default
// actions are put back, unless the operator asked for backtraces that leave the memory out, with
// SWIFT_BACKTRACE=registers=none. The kernel leaves no core dump either.

import EventLoop
import Foundation
import Glibc
import Synchronization

/// What every process of ours does first, the command line included: it holds keys as well.
public enum Crash {
    /// Restores the default action of the signals that mean a crash, and ends core dumps.
    public static func tellNothing() {
        keepMemorySecret()
        guard !wantsBacktraces else { return }
        for crash in [SIGBUS, SIGSEGV, SIGILL, SIGTRAP, SIGFPE, SIGABRT, SIGQUIT] {
            // SIG_ERR is impossible for these numbers.
            _ = signal(crash, SIG_DFL)
        }
    }

    /// Ends the process with this code shortly, even if its last message blocks on standard error.
    public static func exitSoon(code: Int32) {
        Thread {
            sleep(Limits.lastLineSeconds)
            _exit(code)
        }.start()
    }

    /// The address of the marker's path as a C string, because a signal cannot allocate one.
    private static let marker = Atomic<UInt>(0)

    /// Makes a node create the marker and print one fixed line before it dies: LMDB trusts its
    /// pages, and crashes on a corrupt one.
    static func nameCorruption(markerPath: String) {
        guard !wantsBacktraces else { return }
        marker.store(unsafe UInt(bitPattern: strdup(markerPath)), ordering: .releasing)
        for crash in [SIGBUS, SIGSEGV, SIGILL, SIGTRAP, SIGFPE, SIGABRT] {
            _ = signal(crash) { number in
                let address: UInt = Crash.marker.load(ordering: .acquiring)
                if let path = unsafe UnsafePointer<CChar>(bitPattern: address) {
                    _ = unsafe creat(path, 0o600)
                }
                let line: StaticString = """
                    quell: the node crashed. Its next start verifies the data directory, and says \
                    what to do if that is damaged

                    """
                // Standard error may be a pipe that is no longer read.
                _ = signal(SIGALRM) { _ in _exit(EXIT_FAILURE) }
                _ = alarm(Limits.lastLineSeconds)
                _ = unsafe write(STDERR_FILENO, line.utf8Start, line.utf8CodeUnitCount)
                _ = signal(number, SIG_DFL)
                _ = raise(number)
            }
        }
    }

    private static var wantsBacktraces: Bool {
        let asked = ProcessInfo.processInfo.environment["SWIFT_BACKTRACE"]?.split(separator: ",")
        return asked?.contains("registers=none") == true
    }
}
