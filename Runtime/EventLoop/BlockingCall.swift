// Runs a call that can hang on a thread of its own, and returns its result to a loop.
//
// libuv's thread pool would not do. It has four threads for the whole process, so a few calls that
// hang hold up all others, and neither a loop nor the process can end before they return.

internal import Glibc
import Synchronization

/// One call in progress; each has a thread, so the owner must bound their number.
public final class BlockingCall {
    private final class Outcome<Value: Sendable>: Sendable {
        let value: Mutex<Value?> = Mutex(nil)
    }

    private final class Work: Sendable {
        let run: @Sendable () -> Void

        init(_ run: @escaping @Sendable () -> Void) { self.run = run }
    }

    private let wake: Wake

    /// Starts the call; the loop cannot close until it has returned or was abandoned.
    ///
    /// - Parameters:
    ///   - loop: the loop that gets the result.
    ///   - threadName: at most 15 bytes.
    ///   - work: runs on the new thread.
    ///   - done: called once on the loop's thread, unless the call was abandoned.
    /// - Throws: if the process has no descriptor or thread left.
    public init<Value: Sendable>(
        on loop: Loop,
        threadName: String,
        work: @escaping @Sendable () -> Value,
        done: @escaping (Value) -> Void
    ) throws(LoopError) {
        let wake: Wake = try Wake(loop: loop)
        let outcome: Outcome<Value> = Outcome()
        self.wake = wake
        wake.onRing = {
            guard let value: Value = outcome.value.withLock({ $0 }) else { return }
            wake.close()
            done(value)
        }
        let code: Int32 = BlockingCall.detach(
            Work {
                nameThread(threadName)
                let value: Value = work()
                outcome.value.withLock { $0 = value }
                wake.send()
            }
        )
        guard code == 0 else {
            wake.close()
            throw .other(call: "pthread_create", code: -code)
        }
    }

    /// Discards the result; the thread ends when its call returns.
    public func abandon() { wake.close() }

    /// Returns the error number of `pthread_create`.
    private static func detach(_ work: Work) -> Int32 {
        let retained: Unmanaged<Work> = unsafe Unmanaged.passRetained(work)
        var thread: pthread_t = pthread_t()
        let code: Int32 = unsafe pthread_create(
            &thread,
            nil,
            { context in
                guard let context = unsafe context else { return nil }
                unsafe Unmanaged<Work>.fromOpaque(context).takeRetainedValue().run()
                return nil
            },
            retained.toOpaque()
        )
        if code == 0 { _ = pthread_detach(thread) } else { unsafe retained.release() }
        return code
    }
}

@available(*, unavailable) extension BlockingCall: Sendable {}
