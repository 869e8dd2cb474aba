// A bounded buffer of log lines, and the thread that writes them.
//
// A pipe whose reader has stopped, or a file on a network share, blocks its writer for any length
// of time. Only this thread waits for that; lines that find the buffer full are dropped.

import EventLoop
import Foundation
import Synchronization

/// The lines on their way to one destination.
package final class LogQueue: Sendable {
    private let capacityBytes: Int
    private let buffer: Mutex<[UInt8]> = Mutex([])
    private let output: Mutex<LogOutput?>
    private let filled: DispatchSemaphore = DispatchSemaphore(value: 0)
    /// Counts the batches that have lines and are not written yet.
    private let unwritten: DispatchGroup = DispatchGroup()
    private let dropped: Atomic<Int> = Atomic(0)
    private let written: Atomic<UInt64> = Atomic(0)
    private let hasFailed: Atomic<Bool> = Atomic(false)

    /// Starts the thread; lines that arrive within `batchSeconds` share one write.
    init(threadName: String, to destination: LogOutput?, capacityBytes: Int, batchSeconds: Double) {
        self.capacityBytes = capacityBytes
        output = Mutex(destination)
        Thread { [self] in
            nameThread(threadName)
            while true { writeBatch(after: batchSeconds) }
        }.start()
    }

    /// The lines that were lost, because the destination was too slow or refused them.
    package var droppedCount: Int { dropped.load(ordering: .relaxed) }

    /// The writes that have returned, with or without success.
    package var writesCount: UInt64 { written.load(ordering: .relaxed) }

    /// Whether the destination refused the last write.
    package var isFailing: Bool { hasFailed.load(ordering: .relaxed) }

    /// Whether no line waits.
    package var isEmpty: Bool { unwritten.wait(timeout: .now()) == .success }

    /// Blocks until no line waits, so an event loop must not call it.
    package func waitUntilEmpty() { unwritten.wait() }

    /// Waits for the buffered lines, but not beyond the deadline.
    func flush(until deadline: DispatchTime) { _ = unwritten.wait(timeout: deadline) }

    func use(_ destination: LogOutput?) { output.withLock { $0 = destination } }

    /// Takes whole lines, and never waits for the destination.
    func append(_ lines: [UInt8]) {
        let isFirst: Bool = buffer.withLock { buffer in
            guard buffer.count < capacityBytes else {
                dropped.add(lines.count { $0 == 0x0A }, ordering: .relaxed)
                return false
            }
            defer { buffer += lines }
            if buffer.isEmpty { unwritten.enter() }
            return buffer.isEmpty
        }
        if isFirst { filled.signal() }
    }

    private func writeBatch(after seconds: Double) {
        filled.wait()
        defer { unwritten.leave() }
        if seconds > 0 { Thread.sleep(forTimeInterval: seconds) }
        var lines: [UInt8] = []
        buffer.withLock { swap(&$0, &lines) }
        let lostCount: Int = output.withLock { $0 }?.write(lines) ?? 0
        dropped.add(lostCount, ordering: .relaxed)
        hasFailed.store(lostCount > 0, ordering: .relaxed)
        written.add(1, ordering: .relaxed)
    }
}

/// Lets a log handler write to a queue; each call must bring one whole line.
struct LogQueueStream: TextOutputStream, Sendable {
    let queue: LogQueue

    func write(_ line: String) {
        if !line.isEmpty { queue.append(Array(line.utf8)) }
    }
}
